/**
 * The state store: the state that the Raft log produces. Commands enter through `apply`; reads
 * return cached results that know when they become stale.
 *
 * Synchronous and single-threaded: a read sees the state between two commands. A long command
 * pauses, and reads then see the state before it. The store uses no clock, no network and no log.
 *
 * Invariants:
 *
 * 1. A command takes effect completely or not at all.
 * 2. ModifyIndex of a record is the index of the last command that changed it.
 * 3. No index that a read returns ever decreases, except after tombstones were reaped or a snapshot
 *    was restored.
 * 4. A command makes exactly those cached results stale whose dependencies it changed.
 */
import { ITEMS_PER_STEP, runSteps, type Steps } from "../../collections/index.ts";
import { RollcallError } from "../../errors/index.ts";
import type { Command, TxnOp, TxnResponse } from "../../model/index.ts";
import type { CommandStamp } from "./command-stamp.ts";
import { applyCommand, type ApplyValue } from "./log-command.ts";
import { IndexView } from "./index-view.ts";
import { ReadView } from "./read-view.ts";
import { CachedResult, ResultCache, estimateResultBytes } from "./result-cache.ts";
import { earlyReapedIndexOf, recordEarlyReaping } from "./kv/early-reaping.ts";
import { updateSessionChecks } from "./catalog/session-checks.ts";
import {
  cloneTables,
  emptyTables,
  listTables,
  sizeOfTables,
  type TableName,
  type Tables,
} from "./tables.ts";
import { applyTxn } from "./txn-write.ts";
import { ValueArena } from "./value-arena.ts";
import { dependency, WatchRegistry, type ChangedDependencies } from "./watch-registry.ts";
import { WriteTx, type ApplyEffects, type RecordChange } from "./write-tx.ts";

/**
 * The number of steps between a command's later pauses. They cost less than the first, which undoes
 * the changes. `STEPS_PER_PORTION` explains why they must be frequent.
 */
const LATER_STEPS_PER_PAUSE = 32;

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
  /** The only table that concerns this observer, which is spared short commands on other tables. */
  readonly table?: TableName;
  /**
   * Called with the changes of each command that was applied.
   *
   * @param stamp undefined under a leader that writes none, and beside servers that close the gate
   *   `stamps`
   * @returns whether results that contain the recorded changes are stale
   */
  applied?(
    tables: Tables,
    index: number,
    changes: readonly RecordChange[],
    stamp?: CommandStamp,
  ): boolean;
  /** Called after a snapshot has replaced the state. */
  restored(index: number): void;
}

/** An observer that needs more than a comparison or two for each of a million changes. */
export interface PreparingObserver extends Pick<StoreObserver, "table" | "restored"> {
  /**
   * Examines the changes of a command before readers see them. Each step sees the changed tables,
   * so it must not call `Store.read`, whose results are shared.
   *
   * @returns the function that is called in place of `StoreObserver.applied`
   */
  prepare(...applied: Parameters<Required<StoreObserver>["applied"]>): Steps<() => boolean>;
}

type Observer = StoreObserver | PreparingObserver;

/** A command that has made its changes, but has not yet shown them to readers. */
interface PreparedCommand {
  readonly value: ApplyValue;
  readonly notices: readonly Notice[];
}

/** An observer, and the function that tells it about the changes of a command. */
interface Notice {
  readonly observer: Observer;
  readonly notify: () => boolean;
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
  /**
   * The number of steps after which a command first pauses. One step takes some tens of
   * microseconds. The number has no effect on the result, and simulations lower it.
   */
  stepsPerPause = 256;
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
  readonly #observers = new Map<Observer, (error: unknown) => void>();
  #restoreCount = 0;
  #discardedIndex = 0;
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
  observe(observer: Observer, onFailure: (error: unknown) => void = rethrow): Disposable {
    this.#observers.set(observer, onFailure);
    return { [Symbol.dispose]: () => void this.#observers.delete(observer) };
  }

  /** How often a snapshot has replaced the state. */
  get restoreCount(): number {
    return this.#restoreCount;
  }

  /**
   * The highest index of a state that `restore` has replaced with an older state, or else 0. A
   * follower that catches up with a snapshot discards nothing.
   */
  get discardedIndex(): number {
    return this.#discardedIndex;
  }

  /**
   * Applies a committed command: all of its changes, or none if it is refused.
   *
   * @param index of the command in the log; increases with each call
   * @param stamp for the observers. Its presence also shows that the leader was a Rollcall server
   */
  apply(index: number, command: Command, stamp?: CommandStamp): ApplyResult {
    return runSteps(this.applyInSteps(index, command, stamp));
  }

  /**
   * Does the same as `apply`, and yields every few milliseconds of a long command. The command
   * takes effect in the last step. Until then, the store can be read but not changed.
   */
  *applyInSteps(index: number, command: Command, stamp?: CommandStamp): Steps<ApplyResult> {
    const tx = new WriteTx(this.#tables, this.#values, this.#watches, index);
    tx.isStamped = stamp !== undefined;
    const steps = this.#prepare(tx, command, stamp);

    for (let left = this.stepsPerPause; ;) {
      const step = steps.next();
      if (step.done === true) {
        this.#lastIndex = index;
        if (step.value instanceof RollcallError) return { kind: "refused", error: step.value };
        return this.#commit(tx, step.value);
      }
      if (--left > 0) continue;

      yield* this.#pause(tx);
      left = Math.min(this.stepsPerPause, LATER_STEPS_PER_PAUSE);
    }
  }

  *#pause(tx: WriteTx): Steps {
    const { lastIndex, restoreCount } = this;
    for (const _ of tx.pause()) {
      yield;
      const isUnchanged = lastIndex === this.#lastIndex && restoreCount === this.#restoreCount;
      if (!isUnchanged) throw new Error("the state must not change while a command pauses");
    }
  }

  /** Does all the work of a command that can take long. Returns the error if it is refused. */
  *#prepare(
    tx: WriteTx,
    command: Command,
    stamp: CommandStamp | undefined,
  ): Steps<PreparedCommand | RollcallError> {
    let value: ApplyValue;
    try {
      value = yield* applyCommand(tx, command);
      yield* updateSessionChecks(tx);
    } catch (error) {
      tx.rollback();
      if (error instanceof RollcallError) return error;
      throw error;
    }
    yield* tx.prepareCommit();

    // This loop also visits the observers that are added during its pauses, so it must come last.
    const { tables, index, changes } = tx;
    const isShort = changes.length <= ITEMS_PER_STEP;
    const notices: Notice[] = [];
    for (const observer of this.#observers.keys()) {
      const own = isShort && observer.table !== undefined ? tables[observer.table] : undefined;
      if (own !== undefined && !changes.some(({ table }) => table === own)) continue;
      try {
        if ("prepare" in observer) {
          notices.push({
            observer,
            notify: yield* observer.prepare(tables, index, changes, stamp),
          });
        } else if (observer.applied !== undefined) {
          const notify = (): boolean => observer.applied?.(tables, index, changes, stamp) === true;
          notices.push({ observer, notify });
        }
      } catch (error) {
        notices.push({ observer, notify: () => rethrow(error) });
      }
    }
    return { value, notices };
  }

  #commit(tx: WriteTx, { value, notices }: PreparedCommand): ApplyResult {
    const failures: (() => void)[] = [];
    for (const { observer, notify } of notices) {
      const onFailure = this.#observers.get(observer);
      if (onFailure === undefined) continue;
      try {
        if (notify()) tx.invalidate(dependency.changes());
      } catch (error) {
        failures.push(() => onFailure(error));
      }
    }
    const effects = tx.commit();
    // Report the failures last, because cached results become stale only after the commit.
    for (const report of failures) report();
    return { kind: "done", value, effects };
  }

  /** Runs a transaction without writes on the state of a view. */
  *readTxn(ops: readonly TxnOp[], view = this.view()): Steps<TxnResponse> {
    const tx = new WriteTx(view.tables, this.#values, this.#watches, this.#lastIndex);
    const response = yield* applyTxn(tx, ops);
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
    const cached = this.findResult<T>(cacheKey);
    if (cached !== undefined) return cached;
    const view = this.view();
    return this.addResult(cacheKey, evaluate(view), view);
  }

  findResult<T extends object>(cacheKey: string): CachedResult<T> | undefined {
    return this.#results.get(cacheKey) as CachedResult<T> | undefined;
  }

  /**
   * Caches a value for a key that has no result.
   *
   * @param view has read the value. None of its dependencies may have changed since.
   */
  addResult<T extends object>(cacheKey: string, value: T, view: ReadView): CachedResult<T> {
    const result = new CachedResult(value, view.dependencies);
    const usefulBytes = CACHE_BASE_BYTES + CACHE_STATE_MULTIPLE * this.sizeBytes;
    this.#results.maxBytes = Math.min(this.#cacheMaxBytes, usefulBytes);
    const valueBytes = estimateResultBytes(value, this.#results.maxBytes) + view.copiedBytes;
    this.#results.add(cacheKey, result, valueBytes + CACHE_KEY_COPIES * cacheKey.length);
    return result;
  }

  /** Returns a view of the current state that later commands do not change, in constant time. */
  frozenView(): ReadView {
    const tables = this.snapshot();
    recordEarlyReaping(tables, earlyReapedIndexOf(this.#tables));
    return new ReadView(tables);
  }

  /** Records what commands change from now on. See `WatchRegistry.recordChanges`. */
  recordChanges(expected: readonly string[]): ChangedDependencies {
    return this.#watches.recordChanges(expected);
  }

  /** Sets the largest size of one generation of the result cache. Call it before the first read. */
  limitCache(maxBytes: number): void {
    this.#cacheMaxBytes = maxBytes;
  }

  /** Drops the cached results that were not read since the previous call. */
  sweepCache(): Steps {
    return this.#results.dropUnused();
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
    if (lastIndex < this.#lastIndex) {
      this.#discardedIndex = Math.max(this.#discardedIndex, this.#lastIndex);
    }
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
