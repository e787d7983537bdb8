/**
 * CRC-32C (Castagnoli, as in iSCSI, RFC 3720 §12.1). Detects every error of up to three bits in the
 * records of this log, and every burst of up to 32.
 *
 *     "123456789"  ▶  e3069283
 */
import castagnoli from "crc-32/crc32c.js";

/**
 * Returns the checksum of the bytes from `start` to before `end`, as an unsigned number of 32 bits.
 *
 * @param seed the checksum of the preceding bytes, or a number that ties the checksum to a location
 */
export function crc32c(bytes: Uint8Array, start = 0, end = bytes.length, seed = 0): number {
  return castagnoli.buf(bytes.subarray(start, end), seed) >>> 0;
}
