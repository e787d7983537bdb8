/** Reads of config entries. The store keeps them as opaque records, which are decoded once. */
import type { ConfigEntry, ConfigEntryKind, ConfigEntryOf } from "../../../model/index.ts";
import { foldCase, joinKey } from "../keys.ts";
import { decodeStoredEntry } from "../record-decoder.ts";
import type { Tables } from "../tables.ts";

export class ConfigEntryView {
  readonly #table: () => Tables["configEntries"];

  /**
   * Creates a view of the stored entries.
   *
   * @param table returns the table, and adds the dependency on it
   */
  constructor(table: () => Tables["configEntries"]) {
    this.#table = table;
  }

  /** The case of the name is ignored. */
  find = <K extends ConfigEntryKind>(kind: K, name: string): ConfigEntryOf<K> | undefined => {
    const record = this.#table().get(joinKey(kind, foldCase(name)));
    return record && (decodeStoredEntry(record) as ConfigEntryOf<K>);
  };

  /** Returns all entries of a kind, sorted by name. */
  list<K extends ConfigEntryKind>(kind: K): readonly ConfigEntryOf<K>[] {
    return this.#decodeAll(joinKey(kind, "")) as unknown as readonly ConfigEntryOf<K>[];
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

  #decodeAll(keyPrefix: string): readonly ConfigEntry[] {
    return this.#table()
      .rows.values(keyPrefix)
      .flatMap((record) => decodeStoredEntry(record) ?? []);
  }
}
