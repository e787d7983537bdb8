/** Reads of config entries. The store keeps them as opaque records, which are decoded once. */
import type {
  ConfigEntry,
  ConfigEntryKind,
  ConfigEntryOf,
  OpaqueRecord,
} from "../../../model/index.ts";
import { foldCase, joinKey } from "../keys.ts";
import { decodeStoredEntry } from "../record-decoder.ts";
import { part } from "../record-parts.ts";
import type { TableReader } from "../tables.ts";
import { referencePrefixOf } from "../entry-references.ts";

export class ConfigEntryView {
  readonly #table: TableReader<"configEntries">;

  constructor(table: TableReader<"configEntries">) {
    this.#table = table;
  }

  /** The case of the name is ignored. */
  find = <K extends ConfigEntryKind>(kind: K, name: string): ConfigEntryOf<K> | undefined => {
    const key = joinKey(kind, foldCase(name));
    const record = this.#table("configEntries", key).get(key);
    return record && decodeAs<K>(record);
  };

  /** Returns all entries of a kind, sorted by name. */
  list<K extends ConfigEntryKind>(kind: K): readonly ConfigEntryOf<K>[] {
    return this.#recordsOf(kind).map(decodeAs<K>);
  }

  /**
   * Returns the entries of the gateways of a kind, for a result that uses only those which name a
   * service or have a wildcard.
   */
  gatewaysFor<K extends "ingress-gateway" | "terminating-gateway">(
    kind: K,
    service: string,
  ): readonly ConfigEntryOf<K>[] {
    this.#table("configEntries", part.linked(kind, "*"));
    return this.#recordsOf(kind, part.linked(kind, service)).map(decodeAs<K>);
  }

  /**
   * Returns the number of stored entries. It decodes none, so an entry that this version cannot
   * read is no error.
   */
  storedCount(kind: ConfigEntryKind): number {
    return this.#recordsOf(kind).length;
  }

  /**
   * Returns the stored entries of all kinds that this version supports, sorted by kind and name.
   */
  stored(): readonly ConfigEntry[] {
    return this.#table("configEntries")
      .rows.values()
      .flatMap((record) => decodeStoredEntry(record) ?? []);
  }

  /** Returns the entries of a kind that name a service in any spelling, in no particular order. */
  referrers<K extends ConfigEntryKind>(kind: K, service: string): readonly ConfigEntryOf<K>[] {
    const records = this.#table("configEntries")
      .index("byService")
      .values(referencePrefixOf(kind, service));
    return records.map(decodeAs<K>);
  }

  #recordsOf(kind: ConfigEntryKind, used = part.kind(kind)): readonly OpaqueRecord[] {
    return this.#table("configEntries", used).rows.values(joinKey(kind, ""));
  }
}

/** Decodes a record that was found by its kind. */
const decodeAs = <K extends ConfigEntryKind>(record: OpaqueRecord): ConfigEntryOf<K> =>
  decodeStoredEntry(record) as ConfigEntryOf<K>;
