/**
 * Stores the values of many keys in few ArrayBuffers. V8 visits every ArrayBuffer after a full collection, and the next minor one waits
 * for that: freeing 62,000 after a restore blocked a leader for 160 ms.
 *
 * One value keeps its whole chunk in memory. So large chunks contain only the values of a snapshot, and those of keys that raise the
 * highest number of keys. Writing or creating the same keys again uses no further chunks.
 */
import { ByteArena } from "../../msgpack/index.ts";

export const VALUE_CHUNK_BYTES = 65_536;
/** Longer values are not copied: they need few ArrayBuffers for their size. */
const VALUE_MAX_BYTES = 4096;

export class ValueArena {
  readonly #arena = new ByteArena(VALUE_CHUNK_BYTES);
  #highestKeyCount = 0;

  /**
   * Returns the value of a new key for the table: itself or a copy.
   * @param keyCount includes the new key
   */
  add(value: Uint8Array | null, keyCount: number): Uint8Array | null {
    if (keyCount <= this.#highestKeyCount) return value;
    this.#highestKeyCount = keyCount;
    if (value === null || value.length > VALUE_MAX_BYTES) return value;
    const copy = this.#arena.allocate(value.length);
    copy.set(value);
    return copy;
  }
}
