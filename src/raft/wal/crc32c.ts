/**
 * CRC-32C (Castagnoli: reflected polynomial 82F63B78, as in iSCSI, RFC 3720 §12.1). Processes eight
 * bytes per step ("slicing by 8"; Kounavis and Berry, 2005). Detects every error of up to three
 * bits in the records of this log, and every burst of up to 32.
 *
 *     "123456789"  ▶  e3069283
 */
const POLYNOMIAL = 0x82f6_3b78;
const SLICES = 8;

/** Entry [256 k + byte] is the effect of a byte on the checksum when k more bytes follow. */
const TABLE = makeTable();

/**
 * @param seed the checksum of the preceding bytes, or a number that ties the checksum to a location
 * @returns unsigned, 32 bits
 */
export function crc32c(bytes: Uint8Array, start = 0, end = bytes.length, seed = 0): number {
  const words = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let sum = ~seed;
  let at = start;
  for (const last = end - SLICES; at <= last; at += SLICES) {
    const low = sum ^ words.getInt32(at, true);
    const high = words.getInt32(at + 4, true);
    sum =
      entry(1792 + (low & 0xff)) ^
      entry(1536 + ((low >>> 8) & 0xff)) ^
      entry(1280 + ((low >>> 16) & 0xff)) ^
      entry(1024 + (low >>> 24)) ^
      entry(768 + (high & 0xff)) ^
      entry(512 + ((high >>> 8) & 0xff)) ^
      entry(256 + ((high >>> 16) & 0xff)) ^
      entry(high >>> 24);
  }
  for (; at < end; at += 1) sum = (sum >>> 8) ^ entry((sum ^ (bytes[at] ?? 0)) & 0xff);
  return ~sum >>> 0;
}

function entry(at: number): number {
  return TABLE[at] ?? 0;
}

function makeTable(): Int32Array {
  const table = new Int32Array(256 * SLICES);
  for (let byte = 0; byte < 256; byte += 1) {
    let sum = byte;
    for (let bit = 0; bit < 8; bit += 1) sum = (sum >>> 1) ^ (sum & 1 ? POLYNOMIAL : 0);
    table[byte] = sum;
  }
  for (let at = 256; at < table.length; at += 1) {
    const before = table[at - 256] ?? 0;
    table[at] = (before >>> 8) ^ (table[before & 0xff] ?? 0);
  }
  return table;
}
