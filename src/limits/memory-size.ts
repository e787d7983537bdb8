/** Estimates the memory of decoded values, for the memory budget and the storage quota. */

const VALUE_BYTES = 16;
const OBJECT_BYTES = 64;
/**
 * The size of one character. A single character beyond Latin-1 makes V8 use this size for a whole
 * string.
 */
const CHAR_BYTES = 2;
/**
 * The estimated size of an empty hash table. Decoded maps have no prototype, so V8 stores them as
 * hash tables. Keys that are integers need a second table.
 */
const TABLE_BYTES = 192;
const TABLE_ENTRY_BYTES = 48;
const DIGIT_NINE = 0x39;
/** Measuring all of a larger value would block the event loop. */
const MEASURED_BYTES_MAX = 32 * 1024 * 1024;
const SAMPLED_ITEMS_MAX = 8192;

/**
 * Does the same as `memoryUpTo`, but estimates a very large value from samples of its lists.
 * Samples can miss all large items, so the result is never less than the part that was measured.
 */
export function sampledMemoryUpTo(value: unknown, maxBytes: number): number {
  const measuredBytes = memoryUpTo(value, Math.min(maxBytes, MEASURED_BYTES_MAX));
  if (measuredBytes <= MEASURED_BYTES_MAX) return measuredBytes;
  return Math.max(measuredBytes, memoryUpTo(value, maxBytes, SAMPLED_ITEMS_MAX));
}

/**
 * Returns the approximate memory of a deep copy of a value, in bytes. Stops as soon as it exceeds
 * `maxBytes`.
 *
 * @param itemsMax a longer list is estimated from this many evenly spaced items
 */
export function memoryUpTo(value: unknown, maxBytes: number, itemsMax?: number): number {
  if (typeof value === "string") return VALUE_BYTES + CHAR_BYTES * value.length;
  if (typeof value !== "object" || value === null) return VALUE_BYTES;
  if (value instanceof Uint8Array) return OBJECT_BYTES + value.length;
  let sizeBytes = OBJECT_BYTES;
  if (Array.isArray(value)) {
    const stride = itemsMax === undefined ? 1 : Math.ceil(value.length / itemsMax);
    for (let at = 0; at < value.length; at += stride) {
      const item: unknown = value[at];
      sizeBytes += stride * memoryUpTo(item, maxBytes - sizeBytes, itemsMax);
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
    sizeBytes += CHAR_BYTES * key.length + memoryUpTo(item, maxBytes - sizeBytes, itemsMax);
    if (sizeBytes > maxBytes) break;
  }
  return sizeBytes;
}

/**
 * Returns JSON for a size or a hash. Free-form values from RPC can contain bigints, which
 * `JSON.stringify` alone refuses.
 */
export function stringifyFreeForm(value: unknown): string {
  try {
    return JSON.stringify(value);
  } catch {
    // Only values with bigints get a replacer, which is several times slower.
    return JSON.stringify(value, (_, item: unknown) =>
      typeof item === "bigint" ? Number(item) : item,
    );
  }
}
