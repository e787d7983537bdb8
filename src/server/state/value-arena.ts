/**
 * Stores the values of many keys in few ArrayBuffers. V8 visits every ArrayBuffer after a full
 * collection, and the next minor one waits for that: freeing 62,000 after a restore blocked a
 * leader for 160 ms.
 *
 * One value keeps its whole chunk in memory. So large chunks contain only the values of a snapshot,
 * and those of keys that raise the highest number of keys. Writing or creating the same keys again
 * uses no further chunks.
 */
import type { DirEntry } from "../../model/index.ts";
import { ByteArena, KEPT_FIELDS } from "../../encoding/msgpack/index.ts";

export const VALUE_CHUNK_BYTES = 65_536;
/**
 * The size of the longest value that is stored in a large chunk. Longer values need few
 * ArrayBuffers for their size anyway.
 */
const VALUE_MAX_BYTES = 4096;

export class ValueArena {
  readonly #largeChunks = new ByteArena(VALUE_CHUNK_BYTES);
  readonly #smallChunks = new ByteArena();
  #highestKeyCount = 0;

  /**
   * Returns a copy for the table. The value itself can be a view into a much larger request or log
   * entry.
   *
   * @param keyCount the number of keys after creating this key; 0 for an update
   */
  copy(value: Uint8Array | null, keyCount: number): Uint8Array | null {
    const isHighest = keyCount > this.#highestKeyCount;
    if (isHighest) this.#highestKeyCount = keyCount;
    if (value === null) return null;
    const arena =
      isHighest && value.length <= VALUE_MAX_BYTES ? this.#largeChunks : this.#smallChunks;
    const copy = arena.allocate(value.length);
    copy.set(value);
    return copy;
  }
}

/**
 * Returns an entry for the table. V8 stores the fields of a literal in one object, and those of a
 * copy in two larger ones.
 */
export function compactEntry(
  given: DirEntry,
  { Value, Session, CreateIndex, ModifyIndex }: Omit<DirEntry, "LockIndex" | "Key" | "Flags">,
): DirEntry {
  const { LockIndex, Key, Flags, ExpiresAt } = given;
  if (KEPT_FIELDS in given) return { ...given, Value, Session, CreateIndex, ModifyIndex };
  return ExpiresAt === undefined
    ? { LockIndex, Key, Flags, Value, Session, CreateIndex, ModifyIndex }
    : { LockIndex, Key, Flags, Value, Session, CreateIndex, ModifyIndex, ExpiresAt };
}
