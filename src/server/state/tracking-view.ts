/**
 * The only way from a read to the records of the state store. Each method that returns a table
 * records a dependency, so a cached result cannot use a table without depending on it.
 */
import { IndexView, catalogOf } from "./index-view.ts";
import { foldCase } from "./keys.ts";
import { indexRow, TABLE_NAMES, type TableName, type Tables } from "./tables.ts";
import { dependency, tablesOfNodeDependency } from "./watch-registry.ts";

/**
 * The number of dependencies above which a result depends on whole tables instead of single nodes,
 * because each dependency of a blocking query needs memory.
 */
const SEPARATE_DEPENDENCIES_MAX = 64;

/** The number of dependencies above which a result depends on whole tables instead of parts. */
const PARTS_MAX = 512;
/** The estimated memory of a watched dependency on a part of a table, without its name. */
const PART_BYTES = 256;

/** The tables are private, so that the reads in the subclass `ReadView` cannot reach them. */
export class TrackingView extends IndexView {
  /**
   * Size of the copies that a read has made of stored records, and of its dependencies on parts of
   * tables. It adds to the size of the cached result.
   */
  copiedBytes = 0;
  readonly #tables: Tables;
  readonly #dependencies = new Set<string>();
  /** The views that `ofPeer` has returned, by the name of the peer in lower case. */
  #peers: Map<string, this> | undefined;
  /** The service for which `joined` has last found a dependency. */
  #joinedService: string | undefined;

  constructor(tables: Tables) {
    super(tables);
    this.#tables = tables;
  }

  /**
   * Returns a table for reading. The result depends on all of its records, unless it names a part.
   *
   * @param part a primary key, or one of `TableSchema.parts`. The read must not use other records.
   */
  table<N extends TableName>(name: N, part?: string): Tables[N] {
    const table = this.#tables[name];
    const dependencies = this.#dependencies;
    const { size } = dependencies;
    if (part === undefined || size >= PARTS_MAX) dependencies.add(table.dependency);
    else if (!dependencies.has(table.dependency)) {
      const isNew = dependencies.add(table.dependencyOn(part)).size > size;
      if (isNew) this.copiedBytes += PART_BYTES + part.length;
    }
    return table;
  }

  /**
   * Returns a table for a read of some of its records.
   *
   * @param part a dependency that every write of these records invalidates
   */
  protected partOf<N extends TableName>(name: N, part: string): Tables[N] {
    this.#dependencies.add(part);
    return this.#tables[name];
  }

  /**
   * Returns a table for a read of an instance's node or checks. The index row of a service changes
   * with these records, so a result that depends on that row needs no further dependency. Any other
   * result gets one on the node, or on its checks.
   */
  protected joined<N extends "nodes" | "checks">(
    name: N,
    node: string,
    service: string,
  ): Tables[N] {
    const table = this.#tables[name];
    if (service === this.#joinedService || this.#dependencies.has(table.dependency)) return table;

    if (this.#dependencies.has(dependency.row(indexRow.service(service)))) {
      this.#joinedService = service;
    } else {
      const partOfNode = name === "nodes" ? dependency.node : dependency.nodeChecks;
      this.#dependencies.add(partOfNode(foldCase(node)));
    }
    return table;
  }

  /** All records. The result depends on all of them, also on those of imported catalogs. */
  get tables(): Tables {
    for (const name of TABLE_NAMES) this.table(name);
    this.#dependencies.add(dependency.imported());
    return this.#tables;
  }

  /**
   * Returns a view of the nodes, services and checks that were imported from a peer. Its other
   * tables are empty. Its dependencies count as those of this view.
   *
   * @param peer "" for the local catalog
   */
  override ofPeer(peer = ""): this {
    if (peer === "") return this;
    const View = this.constructor as new (tables: Tables) => this;
    const view = this.#peers?.get(foldCase(peer)) ?? new View(catalogOf(this.#tables, peer));
    (this.#peers ??= new Map()).set(foldCase(peer), view);
    return view;
  }

  /** Returns the views of all imported catalogs, sorted by peer. */
  importedCatalogs(): readonly this[] {
    this.#dependencies.add(dependency.imported());
    return [...this.#tables.imported.keys()].toSorted().map((peer) => this.ofPeer(peer));
  }

  /**
   * Makes the result depend on the changes that a `StoreObserver` records, for results that contain
   * such changes.
   */
  dependOnRecordedChanges(): void {
    this.#dependencies.add(dependency.changes());
  }

  /**
   * Makes the result depend on all nodes, services and checks. That is cheaper than a dependency on
   * each of their records.
   */
  dependOnCatalog(): void {
    this.table("nodes");
    this.table("services");
    this.table("checks");
  }

  get dependencies(): readonly string[] {
    if (this.#peers === undefined) return this.#ownDependencies();
    const imported = [...this.#peers].flatMap(([peer, view]) =>
      view.dependencies.map((name) => dependency.ofPeer(peer, name)),
    );
    return [...this.#ownDependencies(), ...imported];
  }

  #ownDependencies(): readonly string[] {
    if (this.#dependencies.size <= SEPARATE_DEPENDENCIES_MAX) return [...this.#dependencies];

    const merged = new Set<string>();
    for (const name of this.#dependencies) {
      const tables = tablesOfNodeDependency(name);
      if (tables === undefined) merged.add(name);
      else for (const table of tables) merged.add(this.#tables[table].dependency);
    }
    return [...merged];
  }
}
