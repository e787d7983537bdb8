/**
 * CRC-64 (ECMA-182, reflected), the checksum of hashicorp/raft's snapshots. Processes eight bytes
 * per step ("slicing by 8"; Kounavis and Berry, 2005). Uses two 32-bit halves, since numbers have
 * only 53 bits and BigInt is slow.
 *
 *     "123456789"  ▶  995dc9bbdf1939fa
 */
const POLYNOMIAL_HIGH = 0xc96c5795;
const POLYNOMIAL_LOW = 0xd7870f42;
const SLICES = 8;

/**
 * The high halves of the lookup table. Its entry 256 k + byte is the effect of a byte on the
 * checksum when k more bytes follow.
 */
const HIGH = new Int32Array(256 * SLICES);
const LOW = new Int32Array(256 * SLICES);
for (let byte = 0; byte < 256; byte += 1) {
  let high = 0;
  let low = byte;
  for (let bit = 0; bit < 8; bit += 1) {
    const isOdd = (low & 1) === 1;
    low = (low >>> 1) | ((high & 1) << 31);
    high >>>= 1;
    if (isOdd) {
      high ^= POLYNOMIAL_HIGH;
      low ^= POLYNOMIAL_LOW;
    }
  }
  HIGH[byte] = high;
  LOW[byte] = low;
}
for (let at = 256; at < HIGH.length; at += 1) {
  const high = HIGH[at - 256] as number;
  const low = LOW[at - 256] as number;
  HIGH[at] = (high >>> 8) ^ (HIGH[low & 0xff] as number);
  LOW[at] = ((low >>> 8) | (high << 24)) ^ (LOW[low & 0xff] as number);
}

export class Crc64 {
  #high = -1;
  #low = -1;

  update(bytes: Uint8Array): void {
    let high = this.#high;
    let low = this.#low;
    const words = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    let at = 0;
    for (const last = bytes.length - SLICES; at <= last; at += SLICES) {
      const first = low ^ words.getInt32(at, true);
      const second = high ^ words.getInt32(at + 4, true);
      const a = 1792 + (first & 0xff);
      const b = 1536 + ((first >>> 8) & 0xff);
      const c = 1280 + ((first >>> 16) & 0xff);
      const d = 1024 + (first >>> 24);
      const e = 768 + (second & 0xff);
      const f = 512 + ((second >>> 8) & 0xff);
      const g = 256 + ((second >>> 16) & 0xff);
      const h = second >>> 24;
      high = of(HIGH, a) ^ of(HIGH, b) ^ of(HIGH, c) ^ of(HIGH, d);
      high ^= of(HIGH, e) ^ of(HIGH, f) ^ of(HIGH, g) ^ of(HIGH, h);
      low = of(LOW, a) ^ of(LOW, b) ^ of(LOW, c) ^ of(LOW, d);
      low ^= of(LOW, e) ^ of(LOW, f) ^ of(LOW, g) ^ of(LOW, h);
    }
    for (; at < bytes.length; at += 1) {
      const place = (low ^ (bytes[at] as number)) & 0xff;
      low = ((low >>> 8) | (high << 24)) ^ of(LOW, place);
      high = (high >>> 8) ^ of(HIGH, place);
    }
    this.#high = high;
    this.#low = low;
  }

  /** Returns the checksum of all bytes so far, as eight bytes in big-endian order. */
  digest(): Uint8Array {
    const digest = new Uint8Array(8);
    const view = new DataView(digest.buffer);
    view.setInt32(0, ~this.#high);
    view.setInt32(4, ~this.#low);
    return digest;
  }
}

function of(table: Int32Array, at: number): number {
  return table[at] as number;
}
