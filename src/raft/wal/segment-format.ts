/**
 * Format of the segment files, `<sequence>-<first index>.wal`. Numbers are little-endian.
 *
 *     0          40               80
 *     +----------+----------------+----------+----------+- - - -+-----------------------------+
 *     | header   | second copy    | record   | record   |       | preallocated, filled with 2e|
 *     +----------+----------------+----------+----------+- - - -+-----------------------------+
 *
 *     header   0              8            12      16               24          32   36       40
 *              +--------------+------------+-------+----------------+-----------+----+--------+
 *              | "ROLLWAL" 01 | sequence   | flags | previousIndex  | ..Term    | 0  | sum    |
 *              +--------------+------------+-------+----------------+-----------+----+--------+
 *
 *     record   0    1    2 4        8       16     24           28         32        36        40
 *              +----+----+-+--------+-------+------+------------+----------+---------+---------+-------------+---------+
 *              |kind|mask|0| length | index | term | batchStart | batchEnd | bodySum | headSum | body ^ mask | ff, 1-8 |
 *              +----+----+-+--------+-------+------+------------+----------+---------+---------+-------------+---------+
 *
 * A segment starts after `previousIndex`: it replaces the later entries of earlier segments, or all
 * of them with the flag `reset`. The log is truncated only by starting a segment, so that files are
 * written only at their end.
 *
 * Checksums are CRC-32C; those of heads also depend on the location of the record. A record is
 * padded with ff to a multiple of 8 bytes. A batch (given by its offsets in the file) was written
 * and synced at once, before any later byte was written. The body is XORed with `mask`, so that no
 * sector of a record is all zeros or all 2e. Sectors that were never written are, which
 * distinguishes a torn write from corruption (segment-scan.ts).
 */
import { crc32c } from "./crc32c.ts";
import type { WalEntry } from "./wal.ts";

export const SECTOR_BYTES = 512;
/** The size of the two copies of a segment's header together. */
export const HEADER_BYTES = 80;
export const RECORD_HEAD_BYTES = 40;
export const ALIGNMENT_BYTES = 8;
/**
 * The byte that fills preallocated space. It is not zero, because zeros could not be distinguished
 * from a block that the disk has lost.
 */
export const FILL = 0x2e;

const MAGIC = Buffer.from("ROLLWAL\x01", "latin1");
const COPY_BYTES = HEADER_BYTES / 2;
const COPY_SUM_AT = COPY_BYTES - 4;
const RESET_FLAG = 1;
const PADDING = 0xff;
const TWO_TO_32 = 0x1_0000_0000;

/** The only kind of record. */
const ENTRY_KIND = 0x65;
const HEAD_SUM_AT = RECORD_HEAD_BYTES - 4;

export interface SegmentHeader {
  readonly sequence: number;
  /** The entry before the first one of this segment. Term 0: unknown, or there is none. */
  readonly previousIndex: number;
  readonly previousTerm: number;
  /** Whether this segment replaces all entries of earlier ones. */
  readonly isReset: boolean;
}

/** The range of bytes that one batch of entries occupies in its segment. */
export interface Batch {
  readonly start: number;
  readonly end: number;
}

export interface RecordHead {
  readonly batch: Batch;
  readonly index: number;
  readonly term: number;
  readonly length: number;
  /** Offset of the next record. */
  readonly end: number;
  readonly mask: number;
  readonly bodySum: number;
}

export function segmentName({ sequence, previousIndex }: SegmentHeader): string {
  const firstIndex = previousIndex + 1;
  return `${String(sequence).padStart(10, "0")}-${String(firstIndex).padStart(16, "0")}.wal`;
}

/**
 * Parses the name of a segment file.
 *
 * @returns the fields that the name contains; undefined for other files
 */
export function parseSegmentName(name: string): SegmentHeader | undefined {
  const [, sequence, firstIndex] = /^(\d{10})-(\d{16})\.wal$/.exec(name) ?? [];
  if (sequence === undefined || firstIndex === undefined) return undefined;
  const previousIndex = Number(firstIndex) - 1;
  return { sequence: Number(sequence), previousIndex, previousTerm: 0, isReset: false };
}

/** Writes both copies to the start of `into`. */
export function writeSegmentHeader(into: Buffer, header: SegmentHeader): void {
  for (const at of [0, COPY_BYTES]) {
    into.set(MAGIC, at);
    into.writeUInt32LE(header.sequence, at + 8);
    into.writeUInt32LE(header.isReset ? RESET_FLAG : 0, at + 12);
    writeUint64(into, at + 16, header.previousIndex);
    writeUint64(into, at + 24, header.previousTerm);
    into.writeUInt32LE(0, at + 32);
    into.writeUInt32LE(crc32c(into, at, at + COPY_SUM_AT), at + COPY_SUM_AT);
  }
}

/**
 * Decodes the header of a segment from the first of its two copies that is intact.
 *
 * @returns undefined if both copies are corrupt
 */
export function readSegmentHeader(bytes: Uint8Array): SegmentHeader | undefined {
  return [0, COPY_BYTES].flatMap((at) => readCopy(bytes, at) ?? [])[0];
}

function readCopy(bytes: Uint8Array, at: number): SegmentHeader | undefined {
  if (bytes.length < at + COPY_BYTES) return undefined;
  if (!MAGIC.every((byte, i) => bytes[at + i] === byte)) return undefined;
  if (crc32c(bytes, at, at + COPY_SUM_AT) !== uint32(bytes, at + COPY_SUM_AT)) return undefined;
  return {
    sequence: uint32(bytes, at + 8),
    previousIndex: uint64(bytes, at + 16),
    previousTerm: uint64(bytes, at + 24),
    isReset: uint32(bytes, at + 12) === RESET_FLAG,
  };
}

export function recordBytes(bodyBytes: number): number {
  const sizeBytes = RECORD_HEAD_BYTES + bodyBytes + ALIGNMENT_BYTES;
  return sizeBytes - (sizeBytes % ALIGNMENT_BYTES);
}

export interface BufferPosition {
  readonly sequence: number;
  /** Offset in the segment of the first byte of the buffer. */
  readonly start: number;
}

/**
 * Encodes an entry as a record into the buffer.
 *
 * @param at offset in the segment
 * @returns the offset of the next record
 */
export function writeRecord(
  into: Buffer,
  { sequence, start }: BufferPosition,
  at: number,
  { index, term, bytes }: WalEntry,
  batch: Batch,
): number {
  const head = at - start;
  const body = head + RECORD_HEAD_BYTES;
  const length = bytes.length;
  const end = head + recordBytes(length);
  const mask = maskFor(bytes, at + RECORD_HEAD_BYTES);
  writeMasked(into, body, bytes, mask);
  for (let padded = body + length; padded < end; padded += 1) into[padded] = PADDING;
  into[head] = ENTRY_KIND;
  into[head + 1] = mask;
  into.writeUInt16LE(0, head + 2);
  into.writeUInt32LE(length, head + 4);
  writeUint64(into, head + 8, index);
  writeUint64(into, head + 16, term);
  into.writeUInt32LE(batch.start, head + 24);
  into.writeUInt32LE(batch.end, head + 28);
  into.writeUInt32LE(crc32c(into, body, body + length), head + 32);
  into.writeUInt32LE(sumOfHead(into, head, seedOf(sequence, at)), head + HEAD_SUM_AT);
  return start + end;
}

/**
 * Decodes the head of the record at an offset in the segment.
 *
 * @returns undefined if there is no valid head
 */
export function readRecordHead(
  bytes: Uint8Array,
  { sequence, start }: BufferPosition,
  at: number,
): RecordHead | undefined {
  const head = at - start;
  if (bytes[head] !== ENTRY_KIND) return undefined;
  if (bytes.length < head + RECORD_HEAD_BYTES) return undefined;
  const sum = sumOfHead(bytes, head, seedOf(sequence, at));
  if (sum !== uint32(bytes, head + HEAD_SUM_AT)) return undefined;
  const length = uint32(bytes, head + 4);
  return {
    mask: bytes[head + 1] ?? 0,
    length,
    index: uint64(bytes, head + 8),
    term: uint64(bytes, head + 16),
    batch: { start: uint32(bytes, head + 24), end: uint32(bytes, head + 28) },
    bodySum: uint32(bytes, head + 32),
    end: at + recordBytes(length),
  };
}

/** Corrects a single flipped bit. Valid heads differ in at least six. */
export function repairRecordHead(
  bytes: Uint8Array,
  { sequence, start }: BufferPosition,
  at: number,
): RecordHead | undefined {
  const copy = Uint8Array.prototype.slice.call(bytes, at - start, at - start + RECORD_HEAD_BYTES);
  for (let bit = 0; bit < 8 * copy.length; bit += 1) {
    const flip = 1 << (bit & 7);
    copy[bit >> 3] = (copy[bit >> 3] ?? 0) ^ flip;
    const head = readRecordHead(copy, { sequence, start: at }, at);
    if (head !== undefined) return head;
    copy[bit >> 3] = (copy[bit >> 3] ?? 0) ^ flip;
  }
  return undefined;
}

/** Whether the checksum of the entry matches. */
export function isBodyValid(
  bytes: Uint8Array,
  { start }: BufferPosition,
  at: number,
  { length, bodySum }: RecordHead,
): boolean {
  const body = at - start + RECORD_HEAD_BYTES;
  if (body + length > bytes.length) return false;
  return crc32c(bytes, body, body + length) === bodySum;
}

/** Returns a copy of the entry in a valid record. */
export function readBody(
  bytes: Uint8Array,
  { start }: BufferPosition,
  at: number,
  { length, mask }: RecordHead,
): Uint8Array {
  const body = at - start + RECORD_HEAD_BYTES;
  const copy = Uint8Array.prototype.slice.call(bytes, body, body + length);
  if (mask !== 0) for (let i = 0; i < length; i += 1) copy[i] = (copy[i] ?? 0) ^ mask;
  return copy;
}

function sumOfHead(bytes: Uint8Array, head: number, seed: number): number {
  return crc32c(bytes, head, head + HEAD_SUM_AT, seed);
}

/**
 * Checksums with different seeds never match, so that a record is valid only at its own location.
 */
function seedOf(sequence: number, at: number): number {
  return (Math.imul(sequence, 0x9e37_79b1) ^ at) >>> 0;
}

/**
 * Returns a mask with which no sector of the body looks unwritten: nearly always 0. A body of more
 * than 64 kB can have a sector for each mask; it is then stored unchanged.
 */
function maskFor(body: Uint8Array, at: number): number {
  const first = (SECTOR_BYTES - (at % SECTOR_BYTES)) % SECTOR_BYTES;
  let hasBlank = false;
  for (let sector = first; sector + SECTOR_BYTES <= body.length; sector += SECTOR_BYTES) {
    hasBlank ||= (body[sector] === 0 || body[sector] === FILL) && isUniform(body, sector);
  }
  if (!hasBlank) return 0;
  const taken = new Set<number>();
  for (let sector = first; sector + SECTOR_BYTES <= body.length; sector += SECTOR_BYTES) {
    const byte = body[sector] ?? 0;
    if (isUniform(body, sector)) taken.add(byte).add(byte ^ FILL);
  }
  for (let mask = 1; mask < 256; mask += 1) if (!taken.has(mask)) return mask;
  return 0;
}

/** Whether all bytes of a sector are equal. */
function isUniform(bytes: Uint8Array, start: number): boolean {
  const byte = bytes[start];
  for (let at = start + 1; at < start + SECTOR_BYTES; at += 1) if (bytes[at] !== byte) return false;
  return true;
}

function writeMasked(into: Uint8Array, at: number, body: Uint8Array, mask: number): void {
  into.set(body, at);
  if (mask === 0) return;
  for (let i = at; i < at + body.length; i += 1) into[i] = (into[i] ?? 0) ^ mask;
}

function writeUint64(into: Buffer, at: number, value: number): void {
  into.writeUInt32LE(value % TWO_TO_32, at);
  into.writeUInt32LE(Math.floor(value / TWO_TO_32), at + 4);
}

function uint64(bytes: Uint8Array, at: number): number {
  return uint32(bytes, at) + TWO_TO_32 * uint32(bytes, at + 4);
}

function uint32(bytes: Uint8Array, at: number): number {
  const low = (bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8);
  return low + ((bytes[at + 2] ?? 0) | ((bytes[at + 3] ?? 0) << 8)) * 0x1_0000;
}
