/** Measures values that refer to the same records many times: they are small in memory, and large once they are encoded. */
import { entriesOf } from "../msgpack/index.ts";

/** Each value counts as this number of characters, besides those of its text. */
const VALUE_CHARS = 32;

/**
 * Returns the approximate size of a value's encoding, in characters. The time depends only on its size in memory.
 *
 * @param known sizes of records that earlier calls have measured; they must not have changed since
 */
export function expandedSize(value: unknown, known = new WeakMap<object, number>()): number {
  if (typeof value === "string" || value instanceof Uint8Array) return VALUE_CHARS + value.length;
  if (typeof value !== "object" || value === null) return VALUE_CHARS;
  let size = known.get(value);
  if (size !== undefined) return size;
  size = VALUE_CHARS;
  if (Array.isArray(value)) for (const item of value) size += expandedSize(item, known);
  else {
    const isDecodedMap = Object.getPrototypeOf(value) === null;
    for (const [key, item] of entriesOf(value as Readonly<Record<string, unknown>>)) {
      // Most fields of records are empty, and encodings omit them. Maps keep their empty values.
      if (item || isDecodedMap) size += key.length + expandedSize(item, known);
    }
  }
  known.set(value, size);
  return size;
}

/** Two quotes, and a comma or colon. */
const PUNCTUATION_BYTES = 3;

/** Returns the approximate length of a value as JSON, without escapes. Stops as soon as it exceeds `maxBytes`. */
export function sizeUpTo(value: unknown, maxBytes: number): number {
  if (typeof value === "string" || value instanceof Uint8Array)
    return value.length + PUNCTUATION_BYTES;
  let sizeBytes = PUNCTUATION_BYTES;
  if (typeof value !== "object" || value === null) return sizeBytes;
  if (Array.isArray(value)) {
    for (const item of value) {
      sizeBytes += sizeUpTo(item, maxBytes - sizeBytes);
      if (sizeBytes > maxBytes) break;
    }
    return sizeBytes;
  }
  for (const key in value) {
    const item = (value as Record<string, unknown>)[key];
    sizeBytes += key.length + PUNCTUATION_BYTES + sizeUpTo(item, maxBytes - sizeBytes);
    if (sizeBytes > maxBytes) break;
  }
  return sizeBytes;
}

const VALUE_BYTES = 16;
const OBJECT_BYTES = 64;
/** One character beyond Latin-1 makes V8 use this size for a whole string. */
const CHAR_BYTES = 2;
/** Decoded maps have no prototype, so V8 stores them as hash tables. Keys that are integers need a second table. */
const TABLE_BYTES = 192;
const TABLE_ENTRY_BYTES = 48;
const DIGIT_NINE = 0x39;

/** Returns the approximate memory of a deep copy of a value, in bytes. Stops as soon as it exceeds `maxBytes`. */
export function memoryUpTo(value: unknown, maxBytes: number): number {
  if (typeof value === "string") return VALUE_BYTES + CHAR_BYTES * value.length;
  if (typeof value !== "object" || value === null) return VALUE_BYTES;
  if (value instanceof Uint8Array) return OBJECT_BYTES + value.length;
  let sizeBytes = OBJECT_BYTES;
  if (Array.isArray(value)) {
    for (const item of value) {
      sizeBytes += memoryUpTo(item, maxBytes - sizeBytes);
      if (sizeBytes > maxBytes) break;
    }
    return sizeBytes;
  }
  const isTable = Object.getPrototypeOf(value) === null;
  if (isTable) sizeBytes = TABLE_BYTES;
  for (const key in value) {
    const item = (value as Record<string, unknown>)[key];
    if (isTable) sizeBytes += TABLE_ENTRY_BYTES;
    if (key.charCodeAt(0) <= DIGIT_NINE) sizeBytes += TABLE_BYTES + TABLE_ENTRY_BYTES;
    sizeBytes += CHAR_BYTES * key.length + memoryUpTo(item, maxBytes - sizeBytes);
    if (sizeBytes > maxBytes) break;
  }
  return sizeBytes;
}

/** Returns JSON for a size or a hash. Free-form values from RPC can contain bigints, which `JSON.stringify` alone refuses. */
export function stringifyFreeForm(value: unknown): string {
  try {
    return JSON.stringify(value);
  } catch {
    // A replacer is several times slower.
    return JSON.stringify(value, (_, item: unknown) =>
      typeof item === "bigint" ? Number(item) : item,
    );
  }
}
