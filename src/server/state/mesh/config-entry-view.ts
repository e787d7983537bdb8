/**
 * Reads of config entries. The state store keeps them as opaque records, which are decoded once.
 * Before the migration of intentions, the entries of kind `service-intentions` follow from the
 * table of Consul 1.8.
 */
import { derivedEntriesOf, derivedEntryOf } from "../../../mesh/intentions/index.ts";
import type {
  ConfigEntry,
  ConfigEntryKind,
  ConfigEntryOf,
  Intention,
} from "../../../model/index.ts";
import type { IntentionView } from "./intention-view.ts";
import { foldCase, joinKey } from "../keys.ts";
import { decodeStoredEntry } from "../record-decoder.ts";
import type { Tables } from "../tables.ts";

const INTENTIONS = "service-intentions";

export class ConfigEntryView {
  readonly #table: () => Tables["configEntries"];
  readonly #intentions: IntentionView | undefined;

  /**
   * Creates a view of the stored entries, and of those that follow from `intentions`.
   *
   * @param table returns the table, and adds the dependency on it
   */
  constructor(table: () => Tables["configEntries"], intentions: IntentionView | undefined) {
    this.#table = table;
    this.#intentions = intentions;
  }

  /** The case of the name is ignored. */
  find = <K extends ConfigEntryKind>(kind: K, name: string): ConfigEntryOf<K> | undefined => {
    const table = this.#derivedFrom(kind);
    if (table !== undefined) return derivedEntryOf(table, name) as ConfigEntryOf<K> | undefined;
    const record = this.#table().get(joinKey(kind, foldCase(name)));
    return record && (decodeStoredEntry(record) as ConfigEntryOf<K>);
  };

  /** Returns all entries of a kind, sorted by name. */
  list<K extends ConfigEntryKind>(kind: K): readonly ConfigEntryOf<K>[] {
    const table = this.#derivedFrom(kind);
    const found = table ? derivedEntriesOf(table) : this.#decodeAll(joinKey(kind, ""));
    return found as unknown as readonly ConfigEntryOf<K>[];
  }

  /**
   * Returns the number of stored entries. It decodes none, so an entry that this version cannot
   * read is no error.
   */
  storedCount(kind: ConfigEntryKind): number {
    return this.#table().rows.values(joinKey(kind, "")).length;
  }

  /**
   * Returns the stored entries of all kinds that this version supports, sorted by kind and name.
   */
  stored(): readonly ConfigEntry[] {
    return this.#decodeAll("");
  }

  /**
   * Returns a view with only the stored entries, as Consul's state machine sees them. It lacks the
   * `service-intentions` entries that are derived from the table of Consul 1.8.
   */
  withoutDerived(): ConfigEntryView {
    return new ConfigEntryView(this.#table, undefined);
  }

  /**
   * Returns the intentions from which the entries of a kind follow; undefined if these are stored.
   */
  #derivedFrom(kind: string): readonly Intention[] | undefined {
    const isDerived = kind === INTENTIONS && this.#intentions?.origin === "legacy";
    return isDerived ? this.#intentions.all() : undefined;
  }

  #decodeAll(keyPrefix: string): readonly ConfigEntry[] {
    return this.#table()
      .rows.values(keyPrefix)
      .flatMap((record) => decodeStoredEntry(record) ?? []);
  }
}
