/** Reads of the index table, which has the Raft index of the last change of each table. */
import { foldCase, joinKey } from "./keys.ts";
import { earlyReapedIndexOf } from "./kv/early-reaping.ts";
import { emptyTables, indexRow, type Tables } from "./tables.ts";

let noTables: Tables | undefined;
/** Returns the catalog that was imported from a peer; empty tables if there is none. */
export const catalogOf = ({ imported }: Tables, peer: string): Tables =>
  imported.get(foldCase(peer)) ?? (noTables ??= emptyTables());

/**
 * Reads of the index table. They are not recorded as dependencies: an index is the version of a
 * result, not part of it.
 */
export class IndexView {
  readonly #tables: Tables;

  constructor(tables: Tables) {
    this.#tables = tables;
  }
  /**
   * Returns the indexes of the catalog that was imported from a peer.
   *
   * @param peer "" for the local catalog
   */
  ofPeer(peer = ""): IndexView {
    return peer === "" ? this : new IndexView(catalogOf(this.#tables, peer));
  }
  /** Returns the highest of these rows in all imported catalogs. */
  importedIndex(...rows: readonly string[]): number {
    const peers = [...this.#tables.imported.keys()];
    return Math.max(0, ...peers.map((peer) => this.ofPeer(peer).index(...rows)));
  }
  /** Returns the highest of these rows of the index table; 0 if none is set. */
  index(...rows: readonly string[]): number {
    return Math.max(0, ...rows.map((name) => this.#tables.indexes.get(name) ?? 0));
  }
  /** Returns the lowest index that a prefix of keys can have. */
  earlyReapedIndex(): number {
    return earlyReapedIndexOf(this.#tables);
  }
  /**
   * Returns the index of a service's instances; for a service without any, the index at which it
   * may have disappeared.
   */
  serviceIndex(service: string, fallback: readonly string[]): number {
    if (this.#tables.services.index("byName").hasPrefix(joinKey(foldCase(service), ""))) {
      return this.index(indexRow.service(service));
    }
    return (
      this.index(indexRow.extinction) ||
      this.index(indexRow.service(service)) ||
      this.index(...fallback)
    );
  }
}
