/**
 * The changes of some kinds, in the order of their indexes. `JournalFiles` copies the segments to the disk; nothing here waits for that.
 *
 *     add ─► queue of references ─► encodeNext ─► segments in memory ─► files
 */
import type { ChangeKind } from "../../model/index.ts";
import type { Clock, Meter } from "../../platform/index.ts";
import type { RecordedChange } from "../state/index.ts";
import {
  decodeEntries,
  encodeBlock,
  encodeName,
  type JournalEntry,
  type QueuedEntry,
} from "./journal-format.ts";

/** A reader decodes a segment in one step. */
const SEGMENT_BYTES = 256 * 1024;
/** Parts of a journal's size: the changes at once, which must fit into memory until they are written, and those in a minute. */
const BURST_SHARE = 1 / 4;
const MINUTE_SHARE = 1 / 2;
/** The part of the retention after which a segment gets no further entries. */
export const SEGMENT_AGE_SHARE = 1 / 16;
/** Estimated size of a change besides its name and value. */
const CHANGE_BYTES = 64;

const OVERLOAD = "more changes arrived than the server records";
const LOST = "a file of the history is damaged, or could not be written or read";

export interface Segment {
  /** The size of all earlier segments, also of deleted ones. */
  readonly offset: number;
  /** That of its first entry. */
  readonly afterIndex: number;
  readonly startMs: number;
  sizeBytes: number;
  /** Undefined if only its file has the content. */
  bytes: Uint8Array | undefined;
  writtenBytes: number;
}

export interface JournalOptions {
  readonly name: string;
  readonly kinds: readonly ChangeKind[];
  readonly maxBytes: number;
  /** 0: no limit. */
  readonly retentionMs: number;
  readonly clock: Clock;
  readonly meter: Meter;
  /** Returns no bytes for an unreadable file. */
  readonly readFile: (segment: Segment) => Promise<Uint8Array>;
}

interface ReadRange {
  readonly afterIndex: number;
  readonly throughIndex: number;
  /** Skips most entries without a change of this name. The gaps are then meaningless. */
  readonly name?: string;
}

export class Journal {
  readonly name: string;
  readonly kinds: readonly ChangeKind[];
  /** Oldest first. */
  segments: Segment[] = [];
  /** That of the last entry; undefined while the journal records nothing. */
  lastIndex: number | undefined;
  readonly #options: JournalOptions;
  #queue: QueuedEntry[] = [];
  /** Time at which the first entry of the queue was added. */
  #queuedMs = 0;
  #offset = 0;
  /** A token bucket. */
  #creditBytes = Infinity;
  #creditAt = 0;

  constructor(options: JournalOptions) {
    this.name = options.name;
    this.kinds = options.kinds;
    this.#options = options;
  }

  /** The journal has no changes up to this index and time. */
  get start(): Pick<Segment, "afterIndex" | "startMs"> | undefined {
    const [first] = this.#queue;
    return this.segments[0] ?? (first && { afterIndex: first.afterIndex, startMs: this.#queuedMs });
  }

  /** Continues after the last entry of existing files. */
  resume(segments: Segment[], lastIndex: number): void {
    this.segments = segments;
    this.lastIndex = lastIndex;
    this.#offset = Math.max(...segments.map(({ offset, sizeBytes }) => offset + sizeBytes + 1));
  }

  /** Starts to record the changes after an index, unless the journal has started. */
  begin(index: number): void {
    if (this.lastIndex !== undefined) return;
    this.lastIndex = index;
    this.#push(index, "");
  }

  /** Deletes all entries, and records none until `begin`. */
  clear(): void {
    this.segments = [];
    this.#queue = [];
    this.lastIndex = undefined;
  }

  /** Adds the changes of a command. Like the next two methods, it ignores an index that the journal has already. */
  add({ index, wallMs, author, changes }: Omit<QueuedEntry, "afterIndex" | "gap">): void {
    const afterIndex = this.lastIndex ?? Infinity;
    if (index <= afterIndex) return;
    if (this.#admits(changes))
      this.#enqueue({ afterIndex, index, wallMs, gap: "", author, changes });
    else this.addGap(index - 1, index, OVERLOAD);
  }

  /** Notes that no further changes happened through an index. */
  advance(index: number): void {
    if (index > (this.lastIndex ?? Infinity)) this.#push(index, "");
  }

  /** @param changes those at `index` that are known all the same */
  addGap(
    afterIndex: number,
    index: number,
    reason: string,
    changes?: QueuedEntry["changes"],
  ): void {
    if (index <= (this.lastIndex ?? Infinity)) return;
    const last = this.#queue.at(-1);
    if (reason === OVERLOAD && last?.gap === OVERLOAD) {
      this.#queue.pop();
      this.lastIndex = last.afterIndex;
    } else {
      this.advance(afterIndex);
      this.#options.meter.count("history.gaps", 1, [["journal", this.name]]);
    }
    this.#push(index, reason, changes);
  }

  /** Moves entries from the queue into the last segment, or into a new one. @returns whether the queue has more */
  encodeNext(): boolean {
    const [first] = this.#queue;
    if (first === undefined) return false;
    let segment = this.segments.at(-1);
    // A file of an earlier process can end with a torn write, and so is never extended.
    if (
      segment?.bytes === undefined ||
      segment.sizeBytes >= SEGMENT_BYTES ||
      this.#isOld(segment, this.#queuedMs)
    ) {
      const start = { offset: this.#offset, afterIndex: first.afterIndex, startMs: this.#queuedMs };
      segment = { ...start, sizeBytes: 0, bytes: undefined, writtenBytes: 0 };
      this.segments.push(segment);
    }
    const { block, count } = encodeBlock(this.#queue, SEGMENT_BYTES - segment.sizeBytes);
    this.#queue = this.#queue.slice(count);
    segment.bytes = segment.bytes === undefined ? block : Buffer.concat([segment.bytes, block]);
    segment.sizeBytes += block.length;
    this.#offset += block.length;
    return this.#queue.length > 0;
  }

  /** Deletes the segments that exceed the size, the memory or the retention. */
  trim(): void {
    const { maxBytes, retentionMs, clock } = this.#options;
    const oldestMs = retentionMs === 0 ? 0 : clock.wallMs() - retentionMs * (1 + SEGMENT_AGE_SHARE);
    let [sizeBytes, memoryBytes] = [0, 0];
    const newestFirst = this.segments.toReversed().filter((segment, at) => {
      if (at > 0 && segment.writtenBytes === segment.sizeBytes) segment.bytes = undefined;
      sizeBytes += segment.sizeBytes;
      if (sizeBytes > maxBytes || segment.startMs < oldestMs) return false;
      if (at === 0 || segment.bytes === undefined) return true;
      memoryBytes += segment.sizeBytes;
      return memoryBytes <= maxBytes * BURST_SHARE;
    });
    this.retain(newestFirst.toReversed());
  }

  /** Deletes all other segments. */
  retain(segments: Segment[]): void {
    this.segments = segments;
    const last = segments.at(-1);
    // A restart finds the last index only in an entry. And the start of an idle journal must keep its distance from the present.
    const needsEntry = last === undefined || this.#isOld(last, this.#options.clock.wallMs());
    if (needsEntry && this.#queue.length === 0 && this.lastIndex !== undefined)
      this.#push(this.lastIndex, "");
  }

  /**
   * Returns the entries that overlap a range, with a gap for each loss, in batches. Each batch and its entries are older than the
   * previous ones. A gap can end after the range.
   */
  async *read({ afterIndex, throughIndex, name }: ReadRange) {
    const wanted = name === undefined ? undefined : encodeName(name);
    const segments = this.segments.map((segment) => ({ ...segment })).toReversed();
    const lowestIndex = Math.max(afterIndex, this.start?.afterIndex ?? Infinity);
    let nextIndex = Math.min(throughIndex, this.lastIndex ?? 0);
    const chain = (stored: readonly JournalEntry[]): JournalEntry[] => {
      const entries: JournalEntry[] = [];
      for (const entry of stored.toReversed()) {
        if (entry.afterIndex >= nextIndex || nextIndex <= lowestIndex) continue;
        if (entry.index < nextIndex) entries.push(lostEntry(entry.index, nextIndex));
        if (entry.index > lowestIndex && (entry.index <= nextIndex || entry.gap !== ""))
          entries.push(entry);
        nextIndex = entry.afterIndex;
      }
      return entries;
    };
    yield { entries: chain(this.#queue), sizeBytes: 0 };
    for (const segment of segments) {
      if (nextIndex <= lowestIndex) return;
      if (segment.afterIndex >= nextIndex) continue;
      const file = segment.bytes ?? (await this.#options.readFile(segment));
      const isSkipped =
        wanted !== undefined &&
        !Buffer.from(file.buffer, file.byteOffset, file.length).includes(wanted);
      yield { entries: isSkipped ? [] : chain(decodeEntries(file)), sizeBytes: file.length };
    }
    if (nextIndex > lowestIndex)
      yield { entries: [lostEntry(lowestIndex, nextIndex)], sizeBytes: 0 };
  }

  #push(index: number, gap: string, changes: QueuedEntry["changes"] = []): void {
    const wallMs = Math.floor(this.#options.clock.wallMs());
    this.#enqueue({
      afterIndex: this.lastIndex ?? 0,
      index,
      wallMs,
      gap,
      author: undefined,
      changes,
    });
  }

  #enqueue(entry: QueuedEntry): void {
    if (this.#queue.length === 0) this.#queuedMs = Math.floor(this.#options.clock.wallMs());
    this.#queue.push(entry);
    this.lastIndex = entry.index;
  }

  /** A flood of large values gets gaps, and so displaces older changes only slowly. */
  #admits(changes: readonly RecordedChange[]): boolean {
    const { maxBytes, clock } = this.#options;
    let sizeBytes = 0;
    for (const { Name, previous } of changes)
      sizeBytes += CHANGE_BYTES + Name.length + (previous?.Value?.length ?? 0);
    const now = clock.now();
    const earnedBytes = ((now - this.#creditAt) / 60_000) * maxBytes * MINUTE_SHARE;
    this.#creditBytes = Math.min(maxBytes * BURST_SHARE, this.#creditBytes + earnedBytes);
    this.#creditAt = now;
    if (sizeBytes > this.#creditBytes) return false;
    this.#creditBytes -= sizeBytes;
    return true;
  }

  #isOld({ startMs }: Segment, wallMs: number): boolean {
    const { retentionMs } = this.#options;
    return retentionMs > 0 && wallMs - startMs > retentionMs * SEGMENT_AGE_SHARE;
  }
}

const lostEntry = (afterIndex: number, index: number): JournalEntry => ({
  afterIndex,
  index,
  wallMs: 0,
  gap: LOST,
  author: undefined,
  changes: [],
});
