/**
 * Cached results of reads. A result stays valid until one of its dependencies changes. Until then all callers with the
 * same cache key share one object, so a frequent read is evaluated once, and encoded once by the layers above. Blocking
 * queries wait on the cached result.
 *
 * The cache is bounded by weight and has two generations. When the young one is full, the old one is dropped and the
 * young one takes its place: results that are read again survive, without a counter per hit. Results with waiters are
 * never dropped, but moved to a map of their own, up to a weight. Beyond it, they keep only their dependencies. Dropping and sweeping are
 * incremental: adding a result costs work in proportion to its weight, never to the size of the cache.
 */
import type { Watch, WatchRegistry } from "./watch-registry.ts";

/** Waits for a cached result to become stale. */
export interface ResultWaiter {
  /** Called once, while the command that changed a dependency commits, or after a snapshot has replaced the state. */
  wake(): void;
}

export class CachedResult<T extends object> implements Watch {
  readonly dependencies: readonly string[];
  /** Created for the first waiter: most results never have one. */
  #waiters: Set<ResultWaiter> | undefined;
  #isStale = false;
  #value: T | undefined;
  #onUnused: (() => void) | undefined;

  constructor(value: T, dependencies: readonly string[]) {
    this.#value = value;
    this.dependencies = dependencies;
  }
  /** Throws after `release` and `expire`: a waiter gets the result from the cache again. */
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

  /** Must not be called on a stale result: the waiter would never wake. */
  addWaiter(waiter: ResultWaiter): void {
    (this.#waiters ??= new Set()).add(waiter);
  }
  removeWaiter(waiter: ResultWaiter): void {
    this.#waiters?.delete(waiter);
    if (this.#waiters?.size === 0) this.#onUnused?.();
  }
  /** Frees the value. @param onUnused called when the result has no more waiters */
  release(onUnused: () => void): void {
    this.#value = undefined;
    this.#onUnused = onUnused;
  }
  expire(): void {
    this.#isStale = true;
    // The value can refer to records that the store has replaced, and its weight does not count them.
    this.#value = undefined;
  }
  wake(): void {
    const waiters = this.#waiters;
    this.#waiters = undefined;
    this.#onUnused?.();
    // Until V8 has optimized it, `for … of` allocates for each of thousands of waiters (see `LinkedQueue`).
    waiters?.forEach((waiter) => waiter.wake());
  }
}

interface Entry {
  readonly result: CachedResult<object>;
  readonly weight: number;
}
type Generation = Map<string, Entry>;

/** Entries to sweep for each unit of weight that is added. */
const STEPS_PER_WEIGHT = 2;
/** Weight of the dropped results that keep their values for waiters, in generations. */
const WATCHED_GENERATIONS = 4;

export class ResultCache {
  readonly #watches: WatchRegistry;
  readonly #maxWeight: number;
  #young: Generation = new Map();
  #old: Generation = new Map();
  #youngWeight = 0;
  #oldWeight = 0;
  #rotationCount = 0;
  /** The rest of the generation that is being dropped. It shrinks only as the young one needs its space. */
  #dropping: Generation = new Map();
  #droppingWeight = 0;
  #dropper: Iterator<readonly [string, Entry]> = this.#dropping.entries();
  /** Dropped results that had waiters: a change must still wake them, and other callers can share the result. */
  readonly #watched: Generation = new Map();
  #watchedWeight = 0;
  /** Dropped results with waiters that did not fit into `#watched`. */
  readonly #released = new Set<CachedResult<object>>();
  /** The position of the current sweep through `#watched`. */
  #sweep: Iterator<readonly [string, Entry]> | undefined;

  /** @param maxWeight of one generation; the cache holds up to two */
  constructor(watches: WatchRegistry, maxWeight: number) {
    this.#watches = watches;
    this.#maxWeight = maxWeight;
  }

  /** How often the young generation was full. */
  get rotationCount(): number {
    return this.#rotationCount;
  }

  get(cacheKey: string): CachedResult<object> | undefined {
    const young = this.#young.get(cacheKey);
    if (young !== undefined) {
      if (!young.result.isStale) return young.result;
      this.#young.delete(cacheKey);
      this.#youngWeight -= young.weight;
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

  /** @param weight approximate size of the value in kilobytes; at least 1 */
  add(cacheKey: string, result: CachedResult<object>, weight: number): void {
    this.#watches.add(result);
    this.#insert(cacheKey, { result, weight });
  }

  /** Invalidates every result, after a restore. */
  invalidateAll(): void {
    const generations = [this.#young, this.#old, this.#dropping, this.#watched];
    const entries = generations.flatMap((generation) => [...generation.values()]);
    const all = [...entries.map(({ result }) => result), ...this.#released];
    for (const generation of generations) generation.clear();
    this.#youngWeight = this.#oldWeight = this.#droppingWeight = this.#watchedWeight = 0;
    for (const result of all) {
      this.#watches.remove(result);
      result.expire();
    }
    for (const result of all) result.wake();
  }

  #takeOlder(cacheKey: string): Entry | undefined {
    const entry = this.#old.get(cacheKey) ?? this.#dropping.get(cacheKey);
    if (entry === undefined) return undefined;
    if (this.#old.delete(cacheKey)) this.#oldWeight -= entry.weight;
    else if (this.#dropping.delete(cacheKey)) this.#droppingWeight -= entry.weight;
    return entry;
  }

  #insert(cacheKey: string, entry: Entry): void {
    if (this.#youngWeight + entry.weight > this.#maxWeight) this.#rotate();
    this.#putYoung(cacheKey, entry);
    let steps = entry.weight * STEPS_PER_WEIGHT;
    while (steps > 0 && this.#sweepNext()) steps -= 1;
    while (this.#youngWeight + this.#droppingWeight > this.#maxWeight && this.#dropNext());
  }

  #putYoung(cacheKey: string, entry: Entry): void {
    this.#young.set(cacheKey, entry);
    this.#youngWeight += entry.weight;
  }

  #rotate(): void {
    this.#rotationCount += 1;
    // The entries that are left weigh less than the result that did not fit.
    while (this.#dropNext());
    this.#dropping = this.#old;
    this.#droppingWeight = this.#oldWeight;
    this.#dropper = this.#dropping.entries();
    this.#old = this.#young;
    this.#oldWeight = this.#youngWeight;
    this.#young = new Map();
    this.#youngWeight = 0;
  }

  /** @returns false if there is nothing left to drop */
  #dropNext(): boolean {
    // One iterator for the whole generation: a new one would have to skip all deleted entries.
    const { done, value } = this.#dropper.next();
    if (done === true) return false;
    const [cacheKey, entry] = value;
    this.#dropping.delete(cacheKey);
    this.#droppingWeight -= entry.weight;
    if (entry.result.isStale) return true;
    if (entry.result.hasWaiters) this.#addWatched(cacheKey, entry);
    else this.#watches.remove(entry.result);
    return true;
  }

  #addWatched(cacheKey: string, entry: Entry): void {
    const { result, weight } = entry;
    if (this.#watchedWeight + weight <= WATCHED_GENERATIONS * this.#maxWeight) {
      this.#watched.set(cacheKey, entry);
      this.#watchedWeight += weight;
      return;
    }
    this.#released.add(result);
    result.release(() => {
      if (this.#released.delete(result)) this.#watches.remove(result);
    });
  }

  #removeWatched(cacheKey: string, { weight }: Entry): void {
    this.#watched.delete(cacheKey);
    this.#watchedWeight -= weight;
  }

  /** Checks the next watched result for waiters. @returns false at the end of a sweep */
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
