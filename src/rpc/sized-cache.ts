/** A map with a size in bytes. When it is full, it deletes the least recently used entries. */

/** A full cache shrinks to this share. Each search for the oldest entry has to skip the deleted ones, so it must be rare. */
const KEPT_SHARE = 7 / 8;

export class SizedCache<V> {
  readonly maxBytes: number;
  /** Least recently used first. */
  readonly #entries = new Map<string, { readonly value: V; readonly sizeBytes: number }>();
  #sizeBytes = 0;

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes;
  }

  get(key: string): V | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined) return undefined;
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    return entry.value;
  }

  /** Only deletes the key if the value is larger than the cache. */
  set(key: string, value: V, sizeBytes: number): void {
    this.#delete(key);
    if (sizeBytes > this.maxBytes) return;
    if (this.#sizeBytes + sizeBytes > this.maxBytes) {
      for (const oldest of this.#entries.keys()) {
        if (this.#sizeBytes + sizeBytes <= KEPT_SHARE * this.maxBytes) break;
        this.#delete(oldest);
      }
    }
    this.#entries.set(key, { value, sizeBytes });
    this.#sizeBytes += sizeBytes;
  }

  clear(): void {
    this.#entries.clear();
    this.#sizeBytes = 0;
  }

  #delete(key: string): void {
    this.#sizeBytes -= this.#entries.get(key)?.sizeBytes ?? 0;
    this.#entries.delete(key);
  }
}
