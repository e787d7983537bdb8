/**
 * Cached results of reads. A result stays valid until one of its dependencies changes. Until then
 * all callers with the same cache key share one object, so a frequent read is evaluated once, and
 * encoded once by the layers above. Blocking queries wait on the cached result.
 *
 * The cache has a size in bytes, and two generations. When the young one is full, the old one is
 * dropped and the young one takes its place: results that are read again survive, without a counter
 * per hit. Results with waiters are never dropped, but moved to a map of their own, up to a size.
 * Beyond it, they keep only their dependencies. Dropping and sweeping are incremental: adding a
 * result costs work in proportion to its size, never to the size of the cache. A generation also
 * ends with each `dropUnused`, so that a cache which never fills does not keep unused results.
 */
import type { Steps } from "../../collections/index.ts";
import { memoryUpTo } from "../../limits/index.ts";
import type { Watch, WatchRegistry } from "./watch-registry.ts";

/** Waits for a cached result to become stale. */
export interface ResultWaiter {
  /**
   * Called once, while the command that changed a dependency commits, or after a snapshot has
   * replaced the state.
   */
  wake(): void;
}

export class CachedResult<T extends object> implements Watch {
  readonly dependencies: readonly string[];
  /**
   * The queries that wait for this result to change. The set is created for the first one, because
   * most results never have a waiter.
   */
  #waiters: Set<ResultWaiter> | undefined;
  #isStale = false;
  #value: T | undefined;
  #onUnused: (() => void) | undefined;

  constructor(value: T, dependencies: readonly string[]) {
    this.#value = value;
    this.dependencies = dependencies;
  }
  /**
   * The value of the result. Reading it throws after `release` and `expire`: a waiter gets the
   * result from the cache again.
   */
  get value(): T {
    if (this.#value === undefined) throw new Error("the value of the result was released");
    return this.#value;
  }
  get isStale(): boolean {
    return this.#isStale;
  }
  get hasWaiters(): boolean {
    return this.#waiters !== undefined && this.#waiters.size > 0;
  }

  /**
   * Registers a waiter, which wakes when the result becomes stale. The result must not be stale
   * already, or the waiter would never wake.
   */
  addWaiter(waiter: ResultWaiter): void {
    (this.#waiters ??= new Set()).add(waiter);
  }
  removeWaiter(waiter: ResultWaiter): void {
    this.#waiters?.delete(waiter);
    if (this.#waiters?.size === 0) this.#onUnused?.();
  }
  /**
   * Frees the value.
   *
   * @param onUnused called when the result has no more waiters
   */
  release(onUnused: () => void): void {
    this.#value = undefined;
    this.#onUnused = onUnused;
  }
  expire(): void {
    this.#isStale = true;
    // The value can refer to records that the store has replaced, and its size does not count them.
    this.#value = undefined;
  }
  wake(): void {
    const waiters = this.#waiters;
    this.#waiters = undefined;
    this.#onUnused?.();
    // Until V8 has optimized it, `for … of` allocates for each of thousands of waiters (see
    // `LinkedQueue`).
    waiters?.forEach((waiter) => waiter.wake());
  }
}

/**
 * The estimated memory of a result with its cache entry and dependencies, and also of one item of a
 * list with its share of the short encodings.
 */
const RECORD_BYTES = 1024;
const TEXT_BYTES = 128;
const REFERENCE_BYTES = 8;
/** The size of a longer list is estimated from evenly spaced items, to keep that work short. */
const SAMPLED_ITEMS_MAX = 256;

/**
 * Estimates the memory that a result needs besides the state. The items of its lists are stored
 * records or joins of them, so only their own lists count. Other parts can be copies. Measuring
 * these stops at `maxBytes`.
 */
export function estimateResultBytes(value: object, maxBytes: number): number {
  let sizeBytes = RECORD_BYTES;
  for (const part of Array.isArray(value) ? [value] : Object.values(value)) {
    sizeBytes += Array.isArray(part) ? estimateListBytes(part) : memoryUpTo(part, maxBytes);
  }
  return sizeBytes;
}

function estimateListBytes(list: readonly unknown[]): number {
  const stride = Math.ceil(list.length / SAMPLED_ITEMS_MAX);
  let sizeBytes = 0;
  for (let at = 0; at < list.length; at += stride) {
    const item = list[at];
    if (Array.isArray(item)) sizeBytes += estimateListBytes(item);
    else if (typeof item !== "object") sizeBytes += TEXT_BYTES;
    else {
      sizeBytes += RECORD_BYTES;
      for (const name in item) {
        const field = (item as Readonly<Record<string, unknown>>)[name];
        if (Array.isArray(field)) sizeBytes += REFERENCE_BYTES * field.length;
      }
    }
  }
  return stride * sizeBytes;
}

interface Entry {
  readonly result: CachedResult<object>;
  readonly sizeBytes: number;
}
type Generation = Map<string, Entry>;

/**
 * The number of added bytes for which the cache sweeps one entry. The smallest result has twice
 * this size.
 */
const BYTES_PER_STEP = 512;
/**
 * The limit for the results that were dropped from the cache but keep their values for waiters, as
 * a multiple of one generation's size.
 */
const WATCHED_GENERATIONS = 4;

export class ResultCache {
  readonly #watches: WatchRegistry;
  /** The size limit of one generation of results. The cache holds up to two generations. */
  maxBytes: number;
  #young: Generation = new Map();
  #old: Generation = new Map();
  #youngBytes = 0;
  #oldBytes = 0;
  /**
   * The rest of the generation that is being dropped. It shrinks only as the young one needs its
   * space.
   */
  #dropping: Generation = new Map();
  #droppingBytes = 0;
  #dropper: Iterator<readonly [string, Entry]> = this.#dropping.entries();
  /**
   * The results that were dropped from the cache while queries waited on them. A change must still
   * wake those queries, and other callers can share the result.
   */
  readonly #watched: Generation = new Map();
  #watchedBytes = 0;
  /** Dropped results with waiters that did not fit into `#watched`. */
  readonly #released = new Set<CachedResult<object>>();
  /** The position of the current sweep through `#watched`. */
  #sweep: Iterator<readonly [string, Entry]> | undefined;

  constructor(watches: WatchRegistry, maxBytes: number) {
    this.#watches = watches;
    this.maxBytes = maxBytes;
  }

  get(cacheKey: string): CachedResult<object> | undefined {
    const young = this.#young.get(cacheKey);
    if (young !== undefined) {
      if (!young.result.isStale) return young.result;
      this.#young.delete(cacheKey);
      this.#youngBytes -= young.sizeBytes;
      return undefined;
    }
    const entry = this.#takeOlder(cacheKey);
    if (entry !== undefined) {
      if (entry.result.isStale) return undefined;
      this.#insert(cacheKey, entry);
      return entry.result;
    }
    const watched = this.#watched.get(cacheKey);
    if (watched?.result.isStale !== true) return watched?.result;
    this.#removeWatched(cacheKey, watched);
    return undefined;
  }

  add(cacheKey: string, result: CachedResult<object>, sizeBytes: number): void {
    this.#watches.add(result);
    this.#insert(cacheKey, { result, sizeBytes });
  }

  /** Drops all results without waiters. */
  clear(): void {
    this.#rotate();
    this.#rotate();
    while (this.#dropNext());
  }

  /**
   * Drops the results without waiters that were not read since the previous call. The cache may be
   * used between the steps.
   */
  *dropUnused(): Steps {
    while (this.#dropNext()) yield;
    this.#rotate();
    while (this.#dropNext()) yield;
    while (this.#sweepNext()) yield;
  }

  /** Invalidates every result, after a restore. */
  invalidateAll(): void {
    const generations = [this.#young, this.#old, this.#dropping, this.#watched];
    const entries = generations.flatMap((generation) => [...generation.values()]);
    const all = [...entries.map(({ result }) => result), ...this.#released];
    for (const generation of generations) generation.clear();
    this.#youngBytes = this.#oldBytes = this.#droppingBytes = this.#watchedBytes = 0;
    for (const result of all) {
      this.#watches.remove(result);
      result.expire();
    }
    for (const result of all) result.wake();
  }

  #takeOlder(cacheKey: string): Entry | undefined {
    const entry = this.#old.get(cacheKey) ?? this.#dropping.get(cacheKey);
    if (entry === undefined) return undefined;
    if (this.#old.delete(cacheKey)) this.#oldBytes -= entry.sizeBytes;
    else if (this.#dropping.delete(cacheKey)) this.#droppingBytes -= entry.sizeBytes;
    return entry;
  }

  #insert(cacheKey: string, entry: Entry): void {
    if (this.#youngBytes + entry.sizeBytes > this.maxBytes) this.#rotate();
    this.#putYoung(cacheKey, entry);
    let steps = entry.sizeBytes / BYTES_PER_STEP;
    while (steps > 0 && this.#sweepNext()) steps -= 1;
    while (this.#youngBytes + this.#droppingBytes > this.maxBytes && this.#dropNext());
  }

  #putYoung(cacheKey: string, entry: Entry): void {
    this.#young.set(cacheKey, entry);
    this.#youngBytes += entry.sizeBytes;
  }

  #rotate(): void {
    // Finish dropping the oldest generation. This is little work, because its remaining entries are
    // together smaller than the result that did not fit.
    while (this.#dropNext());
    this.#dropping = this.#old;
    this.#droppingBytes = this.#oldBytes;
    this.#dropper = this.#dropping.entries();
    this.#old = this.#young;
    this.#oldBytes = this.#youngBytes;
    this.#young = new Map();
    this.#youngBytes = 0;
  }

  /**
   * Drops the next result of the generation that is being discarded.
   *
   * @returns false if there is nothing left to drop
   */
  #dropNext(): boolean {
    // One iterator for the whole generation: a new one would have to skip all deleted entries.
    const { done, value } = this.#dropper.next();
    if (done === true) return false;
    const [cacheKey, entry] = value;
    this.#dropping.delete(cacheKey);
    this.#droppingBytes -= entry.sizeBytes;
    if (entry.result.isStale) return true;
    if (entry.result.hasWaiters) this.#addWatched(cacheKey, entry);
    else this.#watches.remove(entry.result);
    return true;
  }

  #addWatched(cacheKey: string, entry: Entry): void {
    const { result, sizeBytes } = entry;
    if (this.#watchedBytes + sizeBytes <= WATCHED_GENERATIONS * this.maxBytes) {
      this.#watched.set(cacheKey, entry);
      this.#watchedBytes += sizeBytes;
      return;
    }
    this.#released.add(result);
    result.release(() => {
      if (this.#released.delete(result)) this.#watches.remove(result);
    });
  }

  #removeWatched(cacheKey: string, { sizeBytes }: Entry): void {
    this.#watched.delete(cacheKey);
    this.#watchedBytes -= sizeBytes;
  }

  /**
   * Checks the next watched result for waiters.
   *
   * @returns false at the end of a sweep
   */
  #sweepNext(): boolean {
    this.#sweep ??= this.#watched.entries();
    const { done, value } = this.#sweep.next();
    if (done === true) {
      this.#sweep = undefined;
      return false;
    }
    const [cacheKey, entry] = value;
    if (!entry.result.isStale && entry.result.hasWaiters) return true;
    this.#removeWatched(cacheKey, entry);
    if (!entry.result.isStale) this.#putYoung(cacheKey, entry);
    return true;
  }
}
