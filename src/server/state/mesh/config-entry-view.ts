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
    return record && (decodeStoredEntry(record) as ConfigEntryOf<K>);
  };

  /** Returns all entries of a kind, sorted by name. */
  list<K extends ConfigEntryKind>(kind: K): readonly ConfigEntryOf<K>[] {
    return decodeAll(this.#recordsOf(kind)) as unknown as readonly ConfigEntryOf<K>[];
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
    const records = this.#recordsOf(kind, part.linked(kind, service));
    return decodeAll(records) as unknown as readonly ConfigEntryOf<K>[];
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
    return decodeAll(this.#table("configEntries").rows.values());
  }

  /** Returns the entries of a kind that name a service in any spelling, in no particular order. */
  referrers<K extends ConfigEntryKind>(kind: K, service: string): readonly ConfigEntryOf<K>[] {
    const records = this.#table("configEntries")
      .index("byService")
      .values(referencePrefixOf(kind, service));
    return records.map((record) => decodeStoredEntry(record) as ConfigEntryOf<K>);
  }

  #recordsOf(kind: ConfigEntryKind, used = part.kind(kind)): readonly OpaqueRecord[] {
    return this.#table("configEntries", used).rows.values(joinKey(kind, ""));
  }
}

const decodeAll = (records: readonly OpaqueRecord[]): readonly ConfigEntry[] =>
  records.flatMap((record) => decodeStoredEntry(record) ?? []);
