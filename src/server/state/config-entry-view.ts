/**
 * Reads of config entries. The state store keeps them as opaque records, which are decoded once. Entries of kind
 * `service-intentions` are not stored: they follow from the intentions.
 */
import { entriesOf, entryOf } from "../../connect/intentions/index.ts";
import type { ConfigEntry, ConfigEntryKind, ConfigEntryOf } from "../../model/index.ts";
import type { IntentionView } from "./intention-view.ts";
import { foldCase, joinKey } from "./keys.ts";
import type { OpaqueTables } from "./opaque-tables.ts";
import { decodeStoredEntry } from "./record-decoder.ts";

const INTENTIONS = "service-intentions";

export class ConfigEntryView {
  readonly #table: OpaqueTables["configEntries"];
  readonly #intentions: IntentionView;
  readonly #addDependency: () => void;

  constructor(
    table: OpaqueTables["configEntries"],
    intentions: IntentionView,
    addDependency: () => void,
  ) {
    this.#table = table;
    this.#intentions = intentions;
    this.#addDependency = addDependency;
  }

  /** The case of the name is ignored. */
  find = <K extends ConfigEntryKind>(kind: K, name: string): ConfigEntryOf<K> | undefined => {
    if (kind === INTENTIONS) {
      return entryOf(this.#intentions.all(), name) as ConfigEntryOf<K> | undefined;
    }
    this.#addDependency();
    const record = this.#table.get(joinKey(kind, foldCase(name)));
    return record && (decodeStoredEntry(record) as ConfigEntryOf<K>);
  };

  /** Sorted by name. */
  list<K extends ConfigEntryKind>(kind: K): readonly ConfigEntryOf<K>[] {
    const found =
      kind === INTENTIONS ? entriesOf(this.#intentions.all()) : this.#decodeAll(joinKey(kind, ""));
    return found as unknown as readonly ConfigEntryOf<K>[];
  }

  /** Returns the entries of all kinds that this version supports except `service-intentions`, sorted by kind and name. */
  stored(): readonly ConfigEntry[] {
    return this.#decodeAll("");
  }

  #decodeAll(keyPrefix: string): readonly ConfigEntry[] {
    this.#addDependency();
    return this.#table.rows.values(keyPrefix).flatMap((record) => decodeStoredEntry(record) ?? []);
  }
}
