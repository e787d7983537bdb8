/**
 * The state store: the state that the Raft log produces. Commands enter through `apply`; reads
 * return cached results that know when they become stale.
 *
 * Synchronous and single-threaded: a read sees the state between two commands. The store uses no
 * clock, no network and no log.
 *
 * Invariants:
 *
 * 1. A command takes effect completely or not at all.
 * 2. ModifyIndex of a record is the index of the last command that changed it.
 * 3. No index that a read returns ever decreases, except after tombstones were reaped or a snapshot
 *    was restored.
 * 4. A command makes exactly those cached results stale whose dependencies it changed.
 */
import { RollcallError } from "../../errors/index.ts";
import type { Command, TxnOp, TxnResponse } from "../../model/index.ts";
import type { CommandStamp } from "./command-stamp.ts";
import { applyCommand, type ApplyValue } from "./log-command.ts";
import { IndexView, ReadView } from "./read-view.ts";
import { CachedResult, ResultCache, estimateResultBytes } from "./result-cache.ts";
import { updateSessionChecks } from "./kv/session-checks.ts";
import { cloneTables, emptyTables, listTables, sizeOfTables, type Tables } from "./tables.ts";
import { applyTxn } from "./txn-write.ts";
import { ValueArena } from "./kv/value-arena.ts";
import { dependency, WatchRegistry } from "./watch-registry.ts";
import { WriteTx, type ApplyEffects, type RecordChange } from "./write-tx.ts";

export type ApplyResult =
  | Readonly<{ kind: "done"; value: ApplyValue; effects: ApplyEffects }>
  | Readonly<{ kind: "refused"; error: RollcallError }>;

/** The state from a snapshot. The store takes ownership of the tables. */
export interface RestoredState {
  readonly tables: Tables;
  readonly lastIndex: number;
}

/** Sees every change, just before the blocking queries that depend on it. */
export interface StoreObserver {
  /**
   * Called with the changes of each command that was applied.
   *
   * @param stamp undefined under a leader that writes none, and beside servers that close the gate
   *   `stamps`
   * @returns whether results that contain the recorded changes are stale
   */
  applied(
    tables: Tables,
    index: number,
    changes: readonly RecordChange[],
    stamp?: CommandStamp,
  ): boolean;
  /** Called after a snapshot has replaced the state. */
  restored(index: number): void;
}

/**
 * The number of copies of a cache key that the size of a result includes. The key contains texts of
 * the request, and the dependencies repeat them.
 */
const CACHE_KEY_COPIES = 4;
/**
 * The base of the size limit for one generation of cached results, to which a multiple of the
 * state's size is added. On a large machine, the cache's share of the memory is far more than the
 * reads of a small state need. Results that nobody reads again would fill it, and make each full
 * garbage collection longer.
 */
const CACHE_BASE_BYTES = 24 * 1024 * 1024;
const CACHE_STATE_MULTIPLE = 4;

export class Store {
  readonly #tables: Tables;
  /**
   * All tables as a list, which is kept because the storage quota sums their sizes after each
   * command.
   */
  #listed: ReturnType<typeof listTables>;
  readonly #values = new ValueArena();
  readonly #watches = new WatchRegistry();
  readonly #results: ResultCache;
  /** The current index table. */
  readonly indexes: IndexView;
  #lastIndex = 0;
  readonly #observers = new Map<StoreObserver, (error: unknown) => void>();
  #restoreCount = 0;
  #cacheMaxBytes: number;

  /**
   * Creates a store, which is empty unless it gets tables.
   *
   * @param cacheBytes see `limitCache`
   */
  constructor(tables: Tables = emptyTables(), cacheBytes = Infinity) {
    this.#tables = tables;
    this.#listed = listTables(tables);
    this.#cacheMaxBytes = cacheBytes;
    this.#results = new ResultCache(this.#watches, cacheBytes);
    this.indexes = new IndexView(tables);
  }

  /** The index of the last applied command. */
  get lastIndex(): number {
    return this.#lastIndex;
  }

  /** The current records. Only `apply` and `restore` may change them. */
  get tables(): Tables {
    return this.#tables;
  }

  /** The estimated memory of all records. */
  get sizeBytes(): number {
    return sizeOfTables(this.#tables, this.#listed);
  }

  /**
   * Reports each applied command and each restore to an observer, until the result is disposed.
   *
   * @param onFailure gets the errors of `applied`; without it, `apply` throws them. The command
   *   takes effect in both cases.
   */
  observe(observer: StoreObserver, onFailure: (error: unknown) => void = rethrow): Disposable {
    this.#observers.set(observer, onFailure);
    return { [Symbol.dispose]: () => void this.#observers.delete(observer) };
  }

  /** How often a snapshot has replaced the state. */
  get restoreCount(): number {
    return this.#restoreCount;
  }

  /**
   * Applies a committed command: all of its changes, or none if it is refused.
   *
   * @param index of the command in the log; increases with each call
   * @param stamp for the observers. Its presence also shows that the leader was a Rollcall server
   */
  apply(index: number, command: Command, stamp?: CommandStamp): ApplyResult {
    this.#lastIndex = index;
    const tx = new WriteTx(this.#tables, this.#values, this.#watches, index);
    tx.isStamped = stamp !== undefined;
    let value: ApplyValue;
    try {
      value = applyCommand(tx, command);
      updateSessionChecks(tx);
    } catch (error) {
      tx.rollback();
      if (error instanceof RollcallError) return { kind: "refused", error };
      throw error;
    }
    const failures: (() => void)[] = [];
    for (const [observer, onFailure] of this.#observers) {
      try {
        if (observer.applied(this.#tables, index, tx.changes, stamp)) {
          tx.invalidate(dependency.changes());
        }
      } catch (error) {
        failures.push(() => onFailure(error));
      }
    }
    const effects = tx.commit();
    // Report the failures last, because cached results become stale only after the commit.
    for (const report of failures) report();
    return { kind: "done", value, effects };
  }

  /** Runs a transaction without writes on the current state. */
  readTxn(ops: readonly TxnOp[]): TxnResponse {
    const tx = new WriteTx(this.#tables, this.#values, this.#watches, this.#lastIndex);
    const response = applyTxn(tx, ops);
    tx.rollback();
    return response;
  }

  /** Returns a view for reads whose results are not cached. */
  view(): ReadView {
    return new ReadView(this.#tables);
  }

  /**
   * Returns the cached result for a key, or evaluates the read and caches its result until a
   * dependency changes.
   *
   * @param cacheKey identifies the read and all of its arguments
   */
  read<T extends object>(cacheKey: string, evaluate: (view: ReadView) => T): CachedResult<T> {
    const cached = this.#results.get(cacheKey);
    if (cached !== undefined) return cached as CachedResult<T>;
    const view = this.view();
    const value = evaluate(view);
    const result = new CachedResult(value, view.dependencies);
    const usefulBytes = CACHE_BASE_BYTES + CACHE_STATE_MULTIPLE * this.sizeBytes;
    this.#results.maxBytes = Math.min(this.#cacheMaxBytes, usefulBytes);
    const valueBytes = estimateResultBytes(value, this.#results.maxBytes) + view.copiedBytes;
    this.#results.add(cacheKey, result, valueBytes + CACHE_KEY_COPIES * cacheKey.length);
    return result;
  }

  /** Sets the largest size of one generation of the result cache. Call it before the first read. */
  limitCache(maxBytes: number): void {
    this.#cacheMaxBytes = maxBytes;
  }

  clearCache(): void {
    this.#results.clear();
  }

  /** Returns a copy of the state that later commands do not change, in constant time. */
  snapshot(): Tables {
    return cloneTables(this.#tables);
  }

  /** Replaces the whole state, and wakes all blocking queries. */
  restore({ tables, lastIndex }: RestoredState): void {
    Object.assign(this.#tables, tables);
    this.#listed = listTables(tables);
    this.#lastIndex = lastIndex;
    this.#restoreCount += 1;
    for (const observer of this.#observers.keys()) observer.restored(lastIndex);
    this.#results.invalidateAll();
  }

  /** The number of dependencies that cached results watch, for leak tests and telemetry. */
  get watchedDependencyCount(): number {
    return this.#watches.size;
  }
}

function rethrow(error: unknown): never {
  throw error;
}
