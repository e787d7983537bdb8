/**
 * The segments on disk. Supports one write at a time.
 *
 * A batch is written and synced once, at the end of the last segment. The space there is
 * preallocated, so that a sync does not have to update the size of the file. A new segment is
 * created atomically. The manifest records a new segment or a larger size after they are durable,
 * and before the write resolves.
 *
 * After a failed write or sync, the file is not written again: the system may have dropped the
 * unwritten data, and report the next sync as successful. The next attempt starts a new segment
 * after the last synced batch.
 */
import { RollcallError } from "../../errors/index.ts";
import type { Disk } from "../../platform/index.ts";
import type { Manifest } from "./manifest.ts";
import {
  ALIGNMENT_BYTES,
  FILL,
  HEADER_BYTES,
  recordBytes,
  segmentName,
  writeRecord,
  writeSegmentHeader,
  type BufferPosition,
  type SegmentHeader,
} from "./segment-format.ts";
import { Segment } from "./segment.ts";
import type { WalEntry } from "./wal.ts";

/** The step in which space is allocated ahead of the writes to a segment. */
const PREALLOCATED_BYTES = 1024 * 1024;
/**
 * The number of batches of the current size for which space is preallocated, if they are large.
 * Each preallocation also writes the manifest.
 */
const PREALLOCATED_BATCHES = 8;
/** The size of the largest buffer that is reused. */
const REUSED_BYTES_MAX = 2 * 1024 * 1024;

export type SegmentStart = Pick<SegmentHeader, "previousIndex" | "previousTerm" | "isReset">;

export interface ChainOptions {
  readonly disk: Disk;
  readonly directory: string;
  readonly segmentMaxBytes: number;
  readonly manifest: Manifest;
}

export interface FoundSegments {
  /** The segments, oldest first. New entries are appended to the last one. */
  readonly segments: Segment[];
  /** Whether the last segment can be appended to. If not, the next write starts a new one. */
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
  /**
   * The segments that await their deletion. They are deleted in the order of their sequence
   * numbers, so that an old segment is never left without its replacement.
   */
  #obsolete: Segment[];
  #nextSequence: number;
  #lastTerm: number;
  #isAppendable: boolean;
  /**
   * Whether a write has failed. The disk may then be full, so space is preallocated only if it is
   * free.
   */
  #hasFailed = false;
  /** The number of bytes of the last segment that are written or preallocated. See `Extent`. */
  #filledBytes: number;
  /** The entries of the last call of `write` are durable, but the manifest has failed. */
  #isWritten = false;
  #scratch: Buffer = Buffer.alloc(0);

  constructor(options: ChainOptions, found: FoundSegments) {
    this.#options = options;
    this.#segments = found.segments;
    this.#isAppendable = found.isAppendable;
    this.#obsolete = found.obsolete;
    this.#nextSequence = found.nextSequence;
    this.#lastTerm = found.lastTerm;
    const { segments, filledBytes } = options.manifest.extent;
    const active = found.segments.at(-1);
    const recorded = active?.name === segments.at(-1) ? filledBytes : 0;
    this.#filledBytes = Math.max(active?.end ?? 0, Math.min(recorded, active?.file.sizeBytes ?? 0));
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
   * Resolves once `entries` are durable. After a failure they may or may not be durable: repeat the
   * call.
   *
   * @param segmentStart truncates the log first, by starting a segment there
   */
  async write(entries: readonly WalEntry[], segmentStart?: SegmentStart): Promise<void> {
    try {
      if (!this.#isWritten) await this.#writeBatch(entries, segmentStart);
      this.#lastTerm = entries.at(-1)?.term ?? segmentStart?.previousTerm ?? this.#lastTerm;
      this.#isWritten = true;
      if (!this.#isRecorded) await this.saveExtent();
      this.#isWritten = false;
    } catch (error) {
      this.#hasFailed = true;
      throw error;
    }
  }

  /**
   * Starts an empty segment after a torn one. The valid part of its last batch then counts as
   * completely written.
   */
  async seal(): Promise<void> {
    if (this.#isAppendable) return;
    await this.#rotate(this.#nextStart(), [], 0).catch((error: unknown) => {
      // The file may exist, and the next write can start its segment at another index.
      this.#nextSequence += 1;
      throw error;
    });
  }

  /**
   * Writes the manifest, unless it is up to date. That erases the evidence of a truncated last
   * segment.
   */
  async saveExtent(): Promise<void> {
    if (this.#isRecorded) return;
    const segments = this.#segments.map(({ name }) => name);
    await this.#options.manifest.saveExtent({ segments, filledBytes: this.#filledBytes });
  }

  /** Releases the preallocated space before a stop. Any version can then continue the segment. */
  async trim(): Promise<void> {
    const active = this.#segments.at(-1);
    if (active === undefined || !this.#isAppendable) return;
    this.#filledBytes = active.end;
    await this.saveExtent();
    await this.#trimLast();
  }

  get #isRecorded(): boolean {
    const { segments, filledBytes } = this.#options.manifest.extent;
    return filledBytes === this.#filledBytes && segments.at(-1) === this.#segments.at(-1)?.name;
  }

  #writeBatch(entries: readonly WalEntry[], segmentStart?: SegmentStart): Promise<void> {
    const active = this.#segments.at(-1);
    const bytes = entries.reduce((sum, entry) => sum + sizeOf(entry), 0);
    // An empty segment accepts a batch of any size.
    const fits =
      active !== undefined &&
      (active.end + bytes <= this.#options.segmentMaxBytes || active.lastIndex < active.firstIndex);
    if (active !== undefined && fits && this.#isAppendable && segmentStart === undefined) {
      return this.#appendTo(active, entries, bytes);
    }
    return this.#rotate(segmentStart ?? this.#nextStart(), entries, bytes);
  }

  /**
   * Removes the segments whose entries all have an index up to `index`, but never the last one.
   * They are no longer part of the log when this returns. The promise resolves once their files are
   * deleted.
   */
  async dropThrough(index: number): Promise<void> {
    const firstKept = this.#segments.findIndex(({ lastIndex }) => lastIndex > index);
    const dropCount = firstKept === -1 ? this.#segments.length - 1 : firstKept;
    this.#obsolete.push(...this.#segments.splice(0, Math.max(0, dropCount)));
    await this.deleteObsolete();
  }

  /**
   * Deletes the files of the obsolete segments, oldest first.
   *
   * @throws {RollcallError} `disk/failed`; the next call tries again
   */
  async deleteObsolete(): Promise<void> {
    this.#obsolete.sort((a, b) => a.sequence - b.sequence);
    for (let [oldest] = this.#obsolete; oldest !== undefined; [oldest] = this.#obsolete) {
      await oldest[Symbol.asyncDispose]();
      await this.#options.disk.remove(oldest.path);
      this.#obsolete.shift();
    }
  }

  /**
   * Marks the entries of segments whose files no longer exist as corrupt. The open files would hide
   * that until a restart.
   */
  async findLostFiles(): Promise<void> {
    const segments = [...this.#segments];
    const files = (await this.#options.disk.list(this.#options.directory)) ?? [];
    for (const segment of segments) {
      if (files.some(({ name }) => name === segment.name)) continue;
      for (let index = segment.firstIndex; index <= segment.lastIndex; index += 1) {
        segment.markDamaged(index);
      }
      if (segment === this.#segments.at(-1)) this.#isAppendable = false;
    }
  }

  /**
   * Returns the last index of the segment that has `index`, or `index` if that segment is gone.
   * Returns undefined if new entries are still appended to it.
   */
  closedEndOf(index: number): number | undefined {
    const segment = this.#segmentOf(index);
    if (segment === undefined) return index;
    return segment === this.#segments.at(-1) ? undefined : segment.lastIndex;
  }

  /** Returns the files of the segments that contain `index` or later entries. */
  filesFrom(index: number): readonly Pick<Segment, "name" | "path">[] {
    return this.#segments.filter(({ lastIndex }) => lastIndex >= index);
  }

  /** Returns at least the first entry, or none if it is corrupt. */
  async read(from: number, through: number, maxBytes: number): Promise<readonly WalEntry[]> {
    const segment = this.#segmentOf(from);
    if (segment === undefined) {
      throw new RollcallError("disk/failed", `entry ${from} does not exist`);
    }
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
    const grows = end + bytes > this.#filledBytes;
    const fileBytes = grows ? await this.#preallocatedEnd(end + bytes, bytes) : end + bytes;
    const batch = this.#buffer(fileBytes - end);
    const place = { sequence, start: end };
    const offsets = writeRecords(batch, { place, at: end, entries });
    if (grows) batch.fill(FILL, bytes);
    try {
      await file.write(end, batch);
      await file.sync();
    } catch (error) {
      this.#isAppendable = false;
      throw error;
    }
    for (const offset of offsets) active.push(offset);
    active.end = end + bytes;
    if (grows) this.#filledBytes = fileBytes;
  }

  async #rotate(start: SegmentStart, entries: readonly WalEntry[], bytes: number): Promise<void> {
    const sequence = this.#nextSequence;
    const end = HEADER_BYTES + bytes;
    const content = this.#buffer(await this.#preallocatedEnd(end, bytes));
    const header = { ...start, sequence };
    writeSegmentHeader(content, header);
    const place = { sequence, start: 0 };
    const offsets = writeRecords(content, { place, at: HEADER_BYTES, entries });
    content.fill(FILL, end);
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
    this.#filledBytes = content.length;
    this.#isAppendable = true;
  }

  #nextStart(): SegmentStart {
    return { previousIndex: this.lastIndex, previousTerm: this.#lastTerm, isReset: false };
  }

  /** Releases the preallocated space of the last segment. */
  async #trimLast(): Promise<void> {
    const last = this.#segments.at(-1);
    // A failure to cut off the preallocated space only wastes that space, and is ignored.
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

  /**
   * Returns the size up to which the file should be preallocated for a batch that ends at `end`.
   * The result is `end` itself if nothing should be preallocated, as after a failed write.
   */
  async #preallocatedEnd(end: number, batchBytes: number): Promise<number> {
    const { disk, directory, segmentMaxBytes } = this.#options;
    const ahead = end + Math.max(PREALLOCATED_BYTES, PREALLOCATED_BATCHES * batchBytes);
    const size = Math.max(end, Math.min(segmentMaxBytes, ahead - (ahead % PREALLOCATED_BYTES)));
    if (this.#hasFailed) {
      const freeBytes = await disk.freeBytes(directory).catch(() => 0);
      if (freeBytes < 2 * size) return end;
    }
    // The first attempt after a failed write never preallocates, even if the disk has free space,
    // because a disk quota can be lower than that space.
    const allocates = !this.#hasFailed || this.#isAppendable;
    this.#hasFailed &&= !allocates;
    return allocates ? size - ((size - end) % ALIGNMENT_BYTES) : end;
  }

  #buffer(bytes: number): Buffer {
    if (bytes > REUSED_BYTES_MAX) return Buffer.alloc(bytes);
    if (bytes > this.#scratch.length) this.#scratch = Buffer.alloc(bytes);
    return this.#scratch.subarray(0, bytes);
  }

  #segmentOf(index: number): Segment | undefined {
    return this.#segments.findLast(({ firstIndex }) => firstIndex <= index);
  }
}

interface RecordBatch {
  readonly place: BufferPosition;
  /** Offset of the first record in the segment. */
  readonly at: number;
  readonly entries: readonly WalEntry[];
}

function writeRecords(into: Buffer, { place, at, entries }: RecordBatch): readonly number[] {
  const batch = { start: at, end: entries.reduce((end, entry) => end + sizeOf(entry), at) };
  const offsets: number[] = [];
  let next = at;
  for (const entry of entries) {
    offsets.push(next);
    next = writeRecord(into, place, next, entry, batch);
  }
  return offsets;
}

function sizeOf({ bytes }: WalEntry): number {
  return recordBytes(bytes.length);
}
