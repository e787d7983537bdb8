/**
 * The segments on disk. Supports one write at a time.
 *
 * A batch is written and synced once, at the end of the last segment. The space there is preallocated with zeros,
 * so that a sync does not have to update the size of the file. A new segment is created atomically.
 *
 * After a failed write or sync, the file is not written again: the system may have dropped the unwritten data, and
 * report the next sync as successful. The next attempt starts a new segment after the last synced batch.
 */
import { RollcallError } from "../../errors/index.ts";
import type { Disk } from "../../platform/index.ts";
import {
  HEADER_BYTES,
  recordBytes,
  segmentName,
  writeRecord,
  writeSegmentHeader,
  type BufferPosition,
  type RecordData,
  type SegmentHeader,
} from "./segment-format.ts";
import { readEntry, Segment } from "./segment.ts";
import type { WalEntry } from "./wal.ts";

/** Step of the preallocation. */
const PREALLOCATED_BYTES = 1024 * 1024;
/** A larger buffer is not reused. */
const REUSED_BYTES_MAX = 2 * 1024 * 1024;

export type SegmentStart = Pick<SegmentHeader, "previousIndex" | "previousTerm" | "isReset">;

export interface ChainOptions {
  readonly disk: Disk;
  readonly directory: string;
  readonly segmentMaxBytes: number;
}

export interface FoundSegments {
  /** In order. The last one is the active one. */
  readonly segments: Segment[];
  /** Whether the last segment can be appended to. If not, `makeAppendable` rewrites it. */
  readonly isAppendable: boolean;
  /** Files that later segments have replaced. */
  readonly obsolete: Segment[];
  readonly nextSequence: number;
  /** Term of the last entry; 0 if unknown. */
  readonly lastTerm: number;
}

export class SegmentChain implements AsyncDisposable {
  readonly #options: ChainOptions;
  readonly #segments: Segment[];
  /** Deleted in the order of the sequence, so that an old segment is never left without its replacement. */
  #obsolete: Segment[];
  #nextSequence: number;
  #lastTerm: number;
  #isAppendable: boolean;
  /** False for a segment that follows a failure, since the disk may be full. */
  #preallocates = true;
  #scratch: Buffer = Buffer.alloc(0);

  constructor(options: ChainOptions, found: FoundSegments) {
    this.#options = options;
    this.#segments = found.segments;
    this.#isAppendable = found.isAppendable;
    this.#obsolete = found.obsolete;
    this.#nextSequence = found.nextSequence;
    this.#lastTerm = found.lastTerm;
  }

  get firstIndex(): number {
    return this.#segments[0]?.firstIndex ?? 1;
  }

  get lastIndex(): number {
    return this.#segments.at(-1)?.lastIndex ?? 0;
  }

  get sizeBytes(): number {
    return [...this.#segments, ...this.#obsolete].reduce(
      (sum, { file }) => sum + file.sizeBytes,
      0,
    );
  }

  /**
   * Resolves once `entries` are durable. After a failure they may or may not be durable: repeat the call.
   * @param segmentStart truncates the log first, by starting a segment there
   */
  async write(entries: readonly WalEntry[], segmentStart?: SegmentStart): Promise<void> {
    const active = this.#segments.at(-1);
    const bytes = entries.reduce((sum, entry) => sum + sizeOf(entry), 0);
    // An empty segment accepts a batch of any size.
    const fits =
      active !== undefined &&
      (active.end + bytes <= this.#options.segmentMaxBytes || active.lastIndex < active.firstIndex);
    if (active !== undefined && fits && this.#isAppendable && segmentStart === undefined) {
      await this.#appendTo(active, entries, bytes);
    } else {
      await this.#rotate(segmentStart ?? this.#nextStart(), entries, bytes);
    }
    this.#lastTerm = entries.at(-1)?.term ?? segmentStart?.previousTerm ?? this.#lastTerm;
  }

  /**
   * Removes the segments whose entries all have an index up to `index`, but never the last one. They are no
   * longer part of the log when this returns. The promise resolves once their files are deleted.
   */
  async dropThrough(index: number): Promise<void> {
    const firstKept = this.#segments.findIndex(({ lastIndex }) => lastIndex > index);
    const dropCount = firstKept === -1 ? this.#segments.length - 1 : firstKept;
    this.#obsolete.push(...this.#segments.splice(0, Math.max(0, dropCount)));
    await this.deleteObsolete();
  }

  /** @throws {RollcallError} `disk/failed`; the next call tries again */
  async deleteObsolete(): Promise<void> {
    this.#obsolete.sort((a, b) => a.sequence - b.sequence);
    for (let [oldest] = this.#obsolete; oldest !== undefined; [oldest] = this.#obsolete) {
      await oldest[Symbol.asyncDispose]();
      await this.#options.disk.remove(oldest.path);
      this.#obsolete.shift();
    }
  }

  /**
   * Rewrites segments that contain corrupt entries, with `entries` as replacements.
   * @returns the entries that were used
   */
  async repair(
    entries: readonly WalEntry[],
    termOf: (index: number) => number | undefined,
  ): Promise<readonly WalEntry[]> {
    const byIndex = new Map(entries.map((entry) => [entry.index, entry]));
    const isWanted = ({ index }: WalEntry): boolean => this.#isDamaged(index);
    const wanted = entries.filter(isWanted);
    for (const segment of new Set(wanted.map(({ index }) => this.#segmentOf(index)))) {
      if (segment !== undefined) await this.#rewrite(segment, byIndex, termOf);
    }
    return wanted.filter((entry) => !isWanted(entry));
  }

  /** Rewrites the last segment if it cannot be appended to. */
  async makeAppendable(termOf: (index: number) => number | undefined): Promise<void> {
    const active = this.#segments.at(-1);
    if (active !== undefined && !this.#isAppendable) await this.#rewrite(active, new Map(), termOf);
  }

  /** Returns at least the first entry, or none if it is corrupt. */
  async read(from: number, through: number, maxBytes: number): Promise<readonly WalEntry[]> {
    const segment = this.#segmentOf(from);
    if (segment === undefined)
      throw new RollcallError("disk/failed", `entry ${from} does not exist`);
    const offset = segment.offsetOf(from);
    const entries = await segment.read(from, through, maxBytes);
    if (entries.length === 0 && offset !== 0 && segment.offsetOf(from) === offset) {
      segment.markDamaged(from);
      if (segment === this.#segments.at(-1)) this.#isAppendable = false;
    }
    return entries;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const segment of [...this.#segments, ...this.#obsolete]) {
      await segment[Symbol.asyncDispose]();
    }
  }

  async #appendTo(active: Segment, entries: readonly WalEntry[], bytes: number): Promise<void> {
    if (entries.length === 0) return;
    const { end, sequence, file } = active;
    const fileBytes =
      end + bytes > file.sizeBytes ? this.#preallocatedEnd(end + bytes) : end + bytes;
    const batch = this.#buffer(fileBytes - end);
    const place = { sequence, start: end };
    const offsets = writeRecords(batch, { place, at: end, records: entries, batches: "one" });
    batch.fill(0, bytes);
    try {
      await file.write(end, batch);
      await file.sync();
    } catch (error) {
      this.#isAppendable = false;
      throw error;
    }
    for (const offset of offsets) active.push(offset);
    active.end = end + bytes;
  }

  async #rotate(start: SegmentStart, entries: readonly WalEntry[], bytes: number): Promise<void> {
    const sequence = this.#nextSequence;
    const end = HEADER_BYTES + bytes;
    this.#preallocates = this.#isAppendable;
    const content = this.#buffer(this.#preallocatedEnd(end));
    const header = { ...start, sequence };
    writeSegmentHeader(content, header);
    const place = { sequence, start: 0 };
    const batch = { place, at: HEADER_BYTES, records: entries, batches: "one" } as const;
    const offsets = writeRecords(content, batch);
    content.fill(0, end);
    this.#isAppendable = false;
    const path = `${this.#options.directory}/${segmentName(header)}`;
    await this.#options.disk.replace(path, content);
    const file = await this.#options.disk.open(path, { syncsEachWrite: true });
    const segment = new Segment({ path, file, header });
    for (const offset of offsets) segment.push(offset);
    segment.end = end;
    this.#nextSequence += 1;
    await this.#trimLast();
    this.#truncateAfter(start.isReset ? 0 : start.previousIndex);
    this.#segments.push(segment);
    this.#isAppendable = true;
  }

  #nextStart(): SegmentStart {
    return { previousIndex: this.lastIndex, previousTerm: this.#lastTerm, isReset: false };
  }

  /** Releases the preallocated space of the last segment. */
  async #trimLast(): Promise<void> {
    const last = this.#segments.at(-1);
    // A failure only wastes space.
    await last?.file.truncate(last.end).catch(() => undefined);
  }

  #truncateAfter(index: number): void {
    for (let last = this.#segments.at(-1); last !== undefined && last.firstIndex > index;) {
      this.#obsolete.push(last);
      this.#segments.pop();
      last = this.#segments.at(-1);
    }
    this.#segments.at(-1)?.truncateAfter(index);
  }

  async #rewrite(
    segment: Segment,
    replacements: ReadonlyMap<number, WalEntry>,
    termOf: (index: number) => number | undefined,
  ): Promise<void> {
    const { path, header, firstIndex, lastIndex } = segment;
    const place = { sequence: header.sequence, start: 0 };
    const old = await segment.file.read(0, segment.end);
    const records: RecordData[] = [];
    for (let index = firstIndex; index <= lastIndex; index += 1) {
      const existing = readEntry(old, place, segment.offsetOf(index), index)?.entry;
      records.push(existing ?? replacements.get(index) ?? { index, term: termOf(index) ?? 0 });
    }
    const bytes = records.reduce((sum, record) => sum + sizeOf(record), 0);
    const content = Buffer.alloc(HEADER_BYTES + bytes);
    writeSegmentHeader(content, header);
    const offsets = writeRecords(content, { place, at: HEADER_BYTES, records, batches: "each" });
    const isActive = segment === this.#segments.at(-1);
    // Until the new file is open, writes to the old one would be lost.
    if (isActive) this.#isAppendable = false;
    await this.#options.disk.replace(path, content);
    const file = await this.#options.disk.open(path, { syncsEachWrite: true });
    await segment[Symbol.asyncDispose]();
    const replaced = offsets.map((offset, at) => (records[at]?.bytes === undefined ? 0 : offset));
    segment.replaceFile(file, replaced, content.length);
    if (isActive) this.#isAppendable = true;
  }

  /** Returns the size up to which the file is preallocated. */
  #preallocatedEnd(end: number): number {
    if (!this.#preallocates) return end;
    const ahead = end + PREALLOCATED_BYTES;
    return Math.max(
      end,
      Math.min(this.#options.segmentMaxBytes, ahead - (ahead % PREALLOCATED_BYTES)),
    );
  }

  #buffer(bytes: number): Buffer {
    if (bytes > REUSED_BYTES_MAX) return Buffer.alloc(bytes);
    if (bytes > this.#scratch.length) this.#scratch = Buffer.alloc(bytes);
    return this.#scratch.subarray(0, bytes);
  }

  #segmentOf(index: number): Segment | undefined {
    return this.#segments.findLast(({ firstIndex }) => firstIndex <= index);
  }

  #isDamaged(index: number): boolean {
    const segment = this.#segmentOf(index);
    return segment !== undefined && index <= segment.lastIndex && segment.offsetOf(index) === 0;
  }
}

interface RecordBatch {
  readonly place: BufferPosition;
  /** Offset of the first record in the segment. */
  readonly at: number;
  readonly records: readonly RecordData[];
  /** "one": all records belong to one batch. "each": each is a batch, for files that are written atomically. */
  readonly batches: "one" | "each";
}

function writeRecords(
  into: Buffer,
  { place, at, records, batches }: RecordBatch,
): readonly number[] {
  const all = { start: at, end: records.reduce((end, record) => end + sizeOf(record), at) };
  const offsets: number[] = [];
  let next = at;
  for (const record of records) {
    offsets.push(next);
    const batch = batches === "one" ? all : { start: next, end: next + sizeOf(record) };
    next = writeRecord(into, place, next, record, batch);
  }
  return offsets;
}

function sizeOf({ bytes }: RecordData): number {
  return recordBytes(bytes?.length ?? 0);
}
