/**
 * Each test damages the bytes of a segment in one way. It is the last segment unless stated
 * otherwise.
 */
import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import {
  ALIGNMENT_BYTES,
  FILL,
  HEADER_BYTES,
  readBody,
  readRecordHead,
  recordBytes,
  SECTOR_BYTES,
  writeRecord,
} from "./segment-format.ts";
import { scanSegment } from "./segment-scan.ts";
import { contentOf, entry, formatModel, openWithSmallSegments } from "./testkit.ts";
import type { WalEntry } from "./wal.ts";

const PLACE = { sequence: 7, start: 0 };
const body = (length: number) => new Uint8Array(length).fill(3);
const record = (index: number, length = 20): WalEntry => ({
  index,
  term: 2,
  bytes: body(length),
});

/** Writes batches, followed by zeros. */
function segment(...batches: readonly (readonly WalEntry[])[]): {
  readonly bytes: Buffer;
  readonly at: readonly number[];
} {
  const bytes = Buffer.alloc(8192);
  const at: number[] = [];
  let next = HEADER_BYTES;
  for (const batch of batches) {
    const sizes = batch.map((one) => recordBytes(one.bytes.length));
    const all = { start: next, end: sizes.reduce((end, size) => end + size, next) };
    for (const one of batch) {
      at.push(next);
      next = writeRecord(bytes, PLACE, next, one, all);
    }
  }
  return { bytes, at: [...at, next] };
}

const scan = (bytes: Uint8Array, lastIndex?: number) =>
  scanSegment(bytes, { sequence: PLACE.sequence, firstIndex: 1, lastIndex, filledBytes: 0 });

function flip(bytes: Buffer, offset: number, bits = 1): void {
  bytes[offset] = (bytes[offset] ?? 0) ^ bits;
}

test("reads valid records up to the zeros or the end of the file", () => {
  const { bytes, at } = segment([record(1)], [record(2), record(3)]);
  const [, second = 0, , end = 0] = at;
  const found = {
    offsets: at.slice(0, 3),
    terms: [2, 2, 2],
    end,
    lastBatch: { start: second, end },
    tornBytes: 0,
  };
  expect(scan(bytes)).toEqual(found);
  expect(scan(bytes.subarray(0, end))).toEqual(found);
  expect(scan(bytes, 2)).toMatchObject({ offsets: at.slice(0, 2) });
});

test("treats a last batch that ends early as torn, at any length", () => {
  const { bytes, at } = segment([record(1)], [record(2, 700), record(3, 700)]);
  const [, second = 0, third = 0, end = 0] = at;
  for (let length = second + 1; length < end; length += 1) {
    const zeroed = Buffer.concat([bytes.subarray(0, length), Buffer.alloc(8192 - length)]);
    for (const torn of [bytes.subarray(0, length), zeroed]) {
      const validCount = length < third ? 1 : 2;
      const { offsets, lastBatch, tornBytes } = scan(torn);
      expect(offsets, `at ${length}`).toEqual(at.slice(0, validCount));
      expect(tornBytes > 0).toBe(length !== third);
      expect(lastBatch.end).toBe(validCount === 1 ? second : end);
    }
  }
});

test("treats a last batch with any missing sector as torn", () => {
  for (const length of [1500, 3000]) {
    const { bytes, at } = segment([record(1)], [record(2, length), record(3, 700)]);
    const [, second = 0, third = 0, end = 0] = at;
    for (let sector = 0; sector < end; sector += 512) {
      const torn = Buffer.from(bytes);
      const from = Math.max(second, sector);
      if (from >= Math.min(end, sector + 512)) continue;
      torn.fill(0, from, Math.min(end, sector + 512));
      const { offsets, tornBytes } = scan(torn);
      expect(offsets.length, `without sector ${sector}`).toBe(sector < third ? 1 : 2);
      expect(offsets.includes(0)).toBe(false);
      expect(tornBytes).toBeGreaterThan(0);
    }
  }
});

test("treats a flipped bit in the last batch as corruption", () => {
  const { bytes, at } = segment([record(1)], [record(2, 700), record(3)]);
  const [first = 0, , third = 0] = at;
  for (let offset = third; offset < third + 60; offset += 1) {
    const corrupted = Buffer.from(bytes);
    flip(corrupted, offset);
    expect(scan(corrupted).offsets, `at ${offset}`).toEqual([first, at[1], 0]);
  }
});

test("reports corruption before a later batch, even if only the end of that batch exists", () => {
  const { bytes, at } = segment([record(1)], [record(2)], [record(3, 1500)]);
  const [first = 0, second = 0, third = 0] = at;
  bytes.fill(0, third, 1024);
  expect(scan(bytes)).toMatchObject({ offsets: [first, second], end: third });
  for (const offset of [second + 5, second + 45]) {
    const corrupted = Buffer.from(bytes);
    flip(corrupted, offset);
    const { offsets, tornBytes } = scan(corrupted);
    expect(offsets, `at ${offset}`).toEqual([first, 0]);
    expect(tornBytes).toBeGreaterThan(0);
  }
});

test("finds the next record after a head that cannot be repaired", () => {
  const { bytes, at } = segment([record(1)], [record(2), record(3)], [record(4)]);
  const [first = 0, second = 0, third = 0, fourth = 0] = at;
  flip(bytes, second + 4, 3);
  expect(scan(bytes)).toMatchObject({ offsets: [first, 0, third, fourth], terms: [2, 0, 2, 2] });
  flip(bytes, third + 4, 3);
  expect(scan(bytes)).toMatchObject({ offsets: [first, 0, 0, fourth], terms: [2, 0, 0, 2] });
  flip(bytes, fourth + 4, 3);
  expect(scan(bytes).offsets).toEqual([first, 0]);
  expect(scan(bytes, 4).offsets).toEqual([first, 0, 0, 0]);
});

test("ignores a record inside an entry", () => {
  const inner = segment([record(1)], [record(2)]);
  const bytes = inner.bytes.subarray(inner.at[1], inner.at[2]);
  const outer = segment([{ index: 1, term: 2, bytes }], [record(2)]);
  const [first = 0, second = 0] = outer.at;
  expect(readRecordHead(inner.bytes, PLACE, inner.at[1] ?? 0)).toBeDefined();
  flip(outer.bytes, first + 4, 3);
  expect(scan(outer.bytes).offsets).toEqual([0, second]);
});

test("ignores a flipped bit in the unwritten part", () => {
  const { bytes, at } = segment([record(1)]);
  const [first, end = 0] = at;
  for (let offset = end; offset < 3000; offset += 1) {
    const corrupted = Buffer.from(bytes);
    flip(corrupted, offset);
    expect(scan(corrupted).offsets, `at ${offset}`).toEqual([first]);
  }
});

test("reports corruption in entries that were recovered from a torn batch", async () => {
  const { disk, clock } = simPlatform({ seed: 1 });
  const written = await openWithSmallSegments(disk, clock, "/wal");
  await written.append([entry(1, 1)]);
  await written.append([entry(2, 1), entry(3, 1), entry(4, 1)]);
  await written[Symbol.asyncDispose]();
  const [path = ""] = ((await disk.list("/wal")) ?? []).map(({ name }) => `/wal/${name}`);
  const bytes = Buffer.from((await disk.read(path)) ?? []);
  await disk.replace(path, bytes.fill(FILL, bytes.indexOf("entry 4 of")));

  const opened = await openWithSmallSegments(disk, clock, "/wal");
  expect(opened.lastIndex).toBe(3);
  await opened[Symbol.asyncDispose]();
  const again = Buffer.from((await disk.read(path)) ?? []);
  disk.flipBit(path, again.indexOf("entry 2 of"), 0);
  const wal = await openWithSmallSegments(disk, clock, "/wal");
  expect(wal.state).toEqual({ kind: "corrupt", fromIndex: 2, throughIndex: 2 });
  expect(wal.lastIndex).toBe(3);
});

test("does not write to a segment with the rest of a torn batch", async () => {
  const { disk, clock } = simPlatform({ seed: 1 });
  const written = await openWithSmallSegments(disk, clock, "/wal");
  await written.append([entry(1, 1)]);
  await written[Symbol.asyncDispose]();
  const [path = ""] = ((await disk.list("/wal")) ?? []).map(({ name }) => `/wal/${name}`);
  const bytes = Buffer.from((await disk.read(path)) ?? []);
  await disk.replace(path, Buffer.concat([bytes, Buffer.alloc(1000), Buffer.alloc(500, 9)]));
  const wal = await openWithSmallSegments(disk, clock, "/wal");
  const torn = await disk.read(path);
  await wal.append([entry(2, 1)]);
  disk.crash();
  expect(await disk.read(path)).toEqual(torn?.subarray(0, bytes.length));
  await wal[Symbol.asyncDispose]();
  const again = await openWithSmallSegments(disk, clock, "/wal");
  expect(formatModel((await contentOf(again)).found)).toEqual([
    "@0:0",
    "1:1 entry 1 of term 1",
    "2:1 entry 2 of term 1",
  ]);
});

// The last two entries have a sector that the first mask would make look unwritten.
test.each([[[0]], [[FILL]], [[0, 1]], [[0, FILL ^ 1]]])(
  "stores no sector that looks unwritten for an entry whose sectors have the bytes %j",
  (sectors) => {
    // The first entry moves the second one to each position in a sector. The second one can end
    // exactly with a sector.
    for (let shift = 0; shift < SECTOR_BYTES; shift += ALIGNMENT_BYTES) {
      const blank = {
        ...record(2),
        bytes: Buffer.concat(sectors.map((byte) => Buffer.alloc(SECTOR_BYTES, byte))),
      };
      const { bytes, at } = segment([record(1, shift), blank]);
      const [, start = 0, end = 0] = at;
      for (let sector = 0; sector + SECTOR_BYTES <= end; sector += SECTOR_BYTES) {
        const stored = new Set(bytes.subarray(sector, sector + SECTOR_BYTES));
        expect(stored.size > 1 || !(stored.has(0) || stored.has(FILL)), `shift ${shift}`).toBe(
          true,
        );
      }
      const head = readRecordHead(bytes, PLACE, start) ?? expect.fail("no head");
      expect(Buffer.compare(readBody(bytes, PLACE, start, head), blank.bytes)).toBe(0);
    }
  },
);
