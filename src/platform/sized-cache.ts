/**
 * A map with a capacity. When it is full, it evicts the least recently used entries. No other file
 * keeps such an order.
 */
import type { Steps } from "../collections/index.ts";
import { LinkedQueue, type Linked } from "./linked-queue.ts";

interface Entry<K, V> extends Linked<Entry<K, V>> {
  readonly key: K;
  readonly value: V;
  size: number;
  /** The value of `#sweepCount` at the last use. */
  usedInSweep: number;
}

export class SizedCache<V, K = string> {
  /**
   * The limit for the sizes of all entries together. Its unit is that of the sizes: bytes, or
   * entries if each has the size 1.
   */
  readonly capacity: number;
  readonly #onEvicted: ((value: V) => void) | undefined;
  readonly #entries = new Map<K, Entry<K, V>>();
  /** The entries, the least recently used first. */
  readonly #order = new LinkedQueue<Entry<K, V>>();
  #usedSize = 0;
  #sweepCount = 0;

  /**
   * @param onEvicted called after a value was removed for lack of room, by `sweep` or by `clear`;
   *   not if it is deleted or replaced
   */
  constructor(capacity: number, onEvicted?: (value: V) => void) {
    this.capacity = capacity;
    this.#onEvicted = onEvicted;
  }

  /** Returns the value of a key. Unlike `peek`, it marks the entry as the most recently used. */
  get(key: K): V | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined) return undefined;
    entry.usedInSweep = this.#sweepCount;
    if (entry.next !== undefined && this.#order.remove(entry)) this.#order.push(entry);
    return entry.value;
  }

  peek(key: K): V | undefined {
    return this.#entries.get(key)?.value;
  }

  /** Returns a copy of the values, least recently used first. */
  values(): V[] {
    const values: V[] = [];
    for (let entry = this.#order.first; entry; entry = entry.next) values.push(entry.value);
    return values;
  }

  /**
   * Stores a value as the most recently used entry. A value that is larger than the cache is
   * evicted at once, and the other entries stay.
   */
  set(key: K, value: V, size = 1): void {
    this.delete(key);
    const entry = {
      key,
      value,
      size: 0,
      usedInSweep: this.#sweepCount,
      queue: undefined,
      previous: undefined,
      next: undefined,
    };
    this.#entries.set(key, entry);
    this.#order.push(entry);
    this.resize(key, size);
  }

  /** Changes the size of an entry, and evicts as `set` does. It does not count as a use. */
  resize(key: K, size: number): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    // A caller that has stopped measuring passes Infinity. That size must not reach the sum, which
    // would stay NaN after the eviction.
    if (size > this.capacity) return this.#evict(entry);
    this.#usedSize += size - entry.size;
    entry.size = size;
    while (this.#usedSize > this.capacity && this.#order.first) this.#evict(this.#order.first);
  }

  /**
   * Removes the entry of a key.
   *
   * @returns false if the key has no entry
   */
  delete(key: K): boolean {
    const entry = this.#entries.get(key);
    if (entry === undefined) return false;
    this.#usedSize -= entry.size;
    this.#order.remove(entry);
    return this.#entries.delete(key);
  }

  /**
   * Evicts the entries that were not used since the previous sweep began. The cache may be used
   * between the steps.
   *
   * @param isNeeded whether an entry counts as used now
   */
  *sweep(isNeeded?: (value: V) => boolean): Steps {
    const previous = this.#sweepCount++;
    for (let entry = this.#order.first; entry; entry = this.#order.first) {
      if (entry.usedInSweep >= previous) return;
      if (isNeeded?.(entry.value) === true) this.get(entry.key);
      else this.#evict(entry);
      yield;
    }
  }

  clear(): void {
    while (this.#order.first) this.#evict(this.#order.first);
  }

  #evict({ key, value }: Entry<K, V>): void {
    this.delete(key);
    this.#onEvicted?.(value);
  }
}
