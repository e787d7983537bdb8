/**
 * A journal holds the changes of some kinds of records, ordered by Raft index. `JournalFiles` copies its segments to the disk;
 * adding a change never waits for that.
 *
 *     add ─► write budget ─► queue of entries that are not yet encoded ─► encodeNext ─► segments in memory ─► files
 *
 * All writers share a journal. When the journal is full, `shrink` rewrites its oldest segments with less data of the heaviest
 * writers.
 */
import type { ChangeKind } from "../../model/index.ts";
import type { Clock, Logger, Meter } from "../../platform/index.ts";
import { chooseReduction } from "./choose-reduction.ts";
import {
  decodeEntries,
  encodeBlock,
  encodeName,
  type JournalEntry,
  type QueuedEntry,
  type Usage,
  writerOf,
} from "./journal-format.ts";
import { WriteBudget } from "./write-budget.ts";

/** The size at which a segment is closed. It is small, because a reader decodes a whole segment without yielding. */
const SEGMENT_BYTES = 256 * 1024;
/**
 * The limits on how fast a journal accepts data, as fractions of its maximum size. `BURST_SHARE` may arrive at once, and must fit
 * into memory until it is written. `MINUTE_SHARE` may arrive per minute.
 */
const BURST_SHARE = 1 / 4;
const MINUTE_SHARE = 1 / 2;
/**
 * A segment gets no further entries once its age exceeds this fraction of `history.retention`. Segments are deleted as a whole,
 * so the entries of one segment must have about the same age.
 */
export const SEGMENT_AGE_SHARE = 1 / 16;
/**
 * If changes arrive faster than `shrink` frees space, for example on a slow disk, a journal can exceed its limits of size and of
 * memory by this factor. Beyond that, `trim` deletes the oldest segments.
 */
const OVERRUN_FACTOR = 2;
const WARNING_INTERVAL_MS = 3_600_000;

const LOST = "a file of the history is damaged, or could not be written or read";

/** A run of successive entries of a journal, which is stored as one file. */
export interface Segment {
  /**
   * A number in the name of the segment's file, by which the files sort from oldest to newest. It is about the sum of the
   * original sizes of all earlier segments, including deleted segments.
   */
  readonly offset: number;
  /** The Raft index after which this segment starts. */
  readonly afterIndex: number;
  readonly startMs: number;
  sizeBytes: number;
  /** The encoded entries. Undefined if they are only in the segment's file. */
  bytes: Uint8Array | undefined;
  writtenBytes: number;
  /**
   * How many bytes of this segment each writer (a token, or an agent without ACLs) has caused, for the writers with the most
   * bytes. The files do not store these numbers, so after a restart they are undefined until `shrink` has read the segment.
   */
  usage: Usage | undefined;
}

export interface JournalOptions {
  readonly name: string;
  readonly kinds: readonly ChangeKind[];
  readonly maxBytes: number;
  /** How long changes are kept; 0 sets no limit of age. */
  readonly retentionMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly meter: Meter;
  /** Returns no bytes for an unreadable file. */
  readonly readFile: (segment: Segment) => Promise<Uint8Array>;
}

interface ReadRange {
  readonly afterIndex: number;
  readonly throughIndex: number;
  /**
   * The name of a record, such as a key. If it is set, segments without a change of that record are skipped. The caller must then
   * ignore the reported gaps, because a skipped segment is reported as lost.
   */
  readonly name?: string;
}

export class Journal {
  readonly name: string;
  readonly kinds: readonly ChangeKind[];
  /** Oldest first. */
  segments: Segment[] = [];
  /** The Raft index of the last entry. Undefined while the journal is not recording. */
  lastIndex: number | undefined;
  readonly #options: JournalOptions;
  #queue: QueuedEntry[] = [];
  /** The wall-clock time at which an entry was last added to an empty queue. A new segment takes this time as its `startMs`. */
  #queuedMs = 0;
  #offset = 0;
  readonly #budget: WriteBudget;
  #isShrinking = false;
  /**
   * The time at which each warning about discarded history was last logged, so that it is logged at most once per
   * `WARNING_INTERVAL_MS`. The key is the message followed by what was discarded, such as "previous values".
   */
  readonly #warnedAt = new Map<string, number>();

  constructor(options: JournalOptions) {
    this.name = options.name;
    this.kinds = options.kinds;
    this.#options = options;
    const { clock, maxBytes } = options;
    this.#budget = new WriteBudget(clock, maxBytes * BURST_SHARE, maxBytes * MINUTE_SHARE);
  }

  /** The index and the time at which the journal starts. It has no earlier changes. */
  get start(): Pick<Segment, "afterIndex" | "startMs"> | undefined {
    const [first] = this.#queue;
    return this.segments[0] ?? (first && { afterIndex: first.afterIndex, startMs: this.#queuedMs });
  }

  /** Takes over the segments that were found on disk at the start, and continues to record after their last entry. */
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

  /** Adds the changes of a command. Like `advance` and `addGap`, it ignores an index that the journal already covers. */
  add({ index, wallMs, author, changes }: Omit<QueuedEntry, "afterIndex" | "gap">): void {
    const afterIndex = this.lastIndex ?? Infinity;
    if (index <= afterIndex) return;
    const entry = { afterIndex, index, wallMs, gap: "", author, changes };
    const admitted = this.#budget.admit(entry);
    if (admitted !== entry) {
      const lost = admitted.gap === "" ? "previous values" : "names";
      this.#warn("more changes arrive than the history records completely", lost, writerOf(author));
    }
    if (admitted.gap !== "") this.#startGap(admitted.afterIndex);
    this.#enqueue(admitted);
  }

  /** Records that no further changes happened up to and including an index. */
  advance(index: number): void {
    if (index > (this.lastIndex ?? Infinity)) this.#push(index, "");
  }

  /**
   * Records that the changes after `afterIndex`, up to and including `index`, are missing.
   * @param changes the changes at `index` that are known despite the gap
   */
  addGap(
    afterIndex: number,
    index: number,
    reason: string,
    changes?: QueuedEntry["changes"],
  ): void {
    if (index <= (this.lastIndex ?? Infinity)) return;
    this.#startGap(afterIndex);
    this.#push(index, reason, changes);
  }

  /** Moves entries from the queue into the last segment, or into a new one. @returns whether the queue has more */
  encodeNext(): boolean {
    const [first] = this.#queue;
    if (first === undefined) return false;
    let segment = this.segments.at(-1);
    // A crash can leave half a block at the end of a file, and a reader stops at such a block. Entries appended after it would be
    // unreadable, so a segment from before the restart is never extended.
    if (
      segment?.bytes === undefined ||
      segment.sizeBytes >= SEGMENT_BYTES ||
      this.#isOld(segment, this.#queuedMs)
    ) {
      const start = { offset: this.#offset, afterIndex: first.afterIndex, startMs: this.#queuedMs };
      segment = { ...start, sizeBytes: 0, bytes: undefined, writtenBytes: 0, usage: undefined };
      this.segments.push(segment);
    }
    const usage = (segment.usage ??= new Map());
    const { block, count } = encodeBlock(this.#queue, SEGMENT_BYTES - segment.sizeBytes, usage);
    this.#queue = this.#queue.slice(count);
    segment.bytes = segment.bytes === undefined ? block : Buffer.concat([segment.bytes, block]);
    segment.sizeBytes += block.length;
    this.#offset += block.length;
    return this.#queue.length > 0;
  }

  /**
   * Deletes the segments that are older than the retention. While `shrink` is running, also deletes the oldest segments that
   * exceed the limit of size or of memory by `OVERRUN_FACTOR`.
   */
  trim(): void {
    const { retentionMs, clock } = this.#options;
    const maxBytes = this.#isShrinking ? this.#options.maxBytes * OVERRUN_FACTOR : Infinity;
    const oldestMs = retentionMs === 0 ? 0 : clock.wallMs() - retentionMs * (1 + SEGMENT_AGE_SHARE);
    let [sizeBytes, memoryBytes] = [0, 0];
    const newestFirst = this.segments.toReversed().filter((segment, at) => {
      if (at > 0 && segment.writtenBytes === segment.sizeBytes) segment.bytes = undefined;
      if (segment.usage !== undefined) sizeBytes += segment.sizeBytes;
      if (sizeBytes > maxBytes || segment.startMs < oldestMs) return false;
      if (at === 0 || segment.bytes === undefined) return true;
      memoryBytes += segment.sizeBytes;
      return memoryBytes <= maxBytes * BURST_SHARE;
    });
    this.retain(newestFirst.toReversed());
  }

  /**
   * Reduces or deletes segments until the journal fits its limits of size and of memory.
   * @param pause called between the steps, to yield to other work
   * @param save writes the files. It is called after each step, because rewritten segments that piled up would exceed the memory,
   * and a crash would lose all of them.
   */
  async shrink(
    pause: () => Promise<void> | undefined,
    save: () => Promise<unknown>,
  ): Promise<void> {
    if (this.#isShrinking || this.#findExcess().length === 0) return;
    this.#isShrinking = true;
    try {
      for (let segments; (segments = this.#findExcess()).length > 0; await pause()) {
        const unmeasured = segments.find(({ usage }) => usage === undefined);
        await (unmeasured === undefined ? this.#reduce(segments) : this.#measure(unmeasured));
        // `save` is awaited only if some of these segments are on disk. If all are only in memory, the disk is slow or not used
        // at all, and waiting for it would free no memory.
        if (unmeasured === undefined && segments.some((one) => !isUnwritten(one))) {
          await save();
          this.trim();
        }
      }
    } finally {
      this.#isShrinking = false;
    }
    await save();
  }

  /** Keeps only the given segments, and deletes all others. */
  retain(segments: Segment[]): void {
    this.segments = segments;
    const last = segments.at(-1);
    // If nothing changes for a long time, all segments expire. A restart could then not tell up to which index the journal is
    // complete, because only entries store that index. The journal would also appear to begin with its next change, although it
    // has recorded the quiet time before that. So a journal without a recent segment gets an entry without changes.
    const needsEntry = last === undefined || this.#isOld(last, this.#options.clock.wallMs());
    if (needsEntry && this.#queue.length === 0 && this.lastIndex !== undefined)
      this.#push(this.lastIndex, "");
  }

  /**
   * Yields the entries that overlap a range in batches, newest first, with a gap in place of any lost entries. A gap can end
   * after the range.
   */
  async *read({ afterIndex, throughIndex, name }: ReadRange) {
    const wanted = name === undefined ? undefined : encodeName(name);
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
    // `shrink` can replace segments meanwhile, so each one is looked up when it is needed.
    for (let belowIndex = Infinity; ;) {
      if (nextIndex <= lowestIndex) return;
      const endIndex = Math.min(belowIndex, nextIndex);
      const segment = this.segments.findLast((one) => one.afterIndex < endIndex);
      if (segment === undefined) break;
      const file = await this.#contentOf(segment);
      if (file.length === 0 && !this.segments.includes(segment)) continue;
      belowIndex = segment.afterIndex;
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

  #startGap(afterIndex: number): void {
    this.advance(afterIndex);
    this.#options.meter.count("history.gaps", 1, [["journal", this.name]]);
  }

  /**
   * Returns the segments to shrink: the unwritten segments if they exceed the limit of memory, all segments if the journal
   * exceeds its size, and otherwise none. The last segment is always left out, because it still grows.
   */
  #findExcess(): readonly Segment[] {
    const { maxBytes } = this.#options;
    const closed = this.segments.slice(0, -1);
    const unwritten = closed.filter(isUnwritten);
    if (sizeOf(unwritten) > maxBytes * BURST_SHARE) return unwritten;
    return sizeOf(this.segments) > maxBytes ? closed : [];
  }

  async #measure(segment: Segment): Promise<void> {
    const file = await this.#contentOf(segment);
    segment.sizeBytes = file.length;
    encodeBlock(decodeAll(file), Infinity, (segment.usage = new Map()));
  }

  /**
   * Finds the oldest of these segments that has data of the writers who use the most space, and rewrites it with less of their
   * data. If that cannot help, because no writer stands out, deletes the oldest segment.
   */
  async #reduce(segments: readonly Segment[]): Promise<void> {
    const reduction = chooseReduction(segments);
    const message = "the history is full, and so is shorter than history.retention";
    this.#warn(message, reduction?.lost ?? "oldest changes", reduction?.heaviestWriter ?? "");
    if (reduction === undefined)
      return this.retain(this.segments.filter((one) => one !== segments[0]));
    const target = segments.find((one) => reduction.savedBytesOf(one) > 0) as Segment;
    const at = this.segments.indexOf(target);
    const [previous, next] = [this.segments[at - 1], this.segments[at + 1] as Segment];
    // Dropping a large value can leave a nearly empty segment, and many such segments would make many tiny files. So the
    // remaining data is merged into the previous segment if it fits there.
    const isJoined =
      previous !== undefined &&
      segments.includes(previous) &&
      sizeOf([previous, target]) - reduction.savedBytesOf(target) <= SEGMENT_BYTES &&
      // A segment expires by the time of its start, so much newer entries must not join it: they would expire too early.
      !this.#isOld(previous, next.startMs);
    const group = isJoined ? [previous, target] : [target];
    const files = await Promise.all(group.map((one) => this.#contentOf(one)));
    // A purge may have deleted the segments while they were read. A reduced copy would bring the purged data back, so none is
    // made.
    if (!group.every((one) => this.segments.includes(one))) return;
    const usage: Usage = new Map();
    const { block: bytes } = encodeBlock(
      reduction.apply(files.flatMap(decodeAll)),
      Infinity,
      usage,
    );
    const [first = target] = group;
    // The rewritten segment gets another offset, and so another file name. That way no file holds a mix of old and new bytes.
    const changed = { offset: first.offset + 1, sizeBytes: bytes.length, writtenBytes: 0 };
    const reduced = { ...first, ...changed, bytes, usage };
    this.segments = this.segments.toSpliced(this.segments.indexOf(first), group.length, reduced);
  }

  async #contentOf(segment: Segment): Promise<Uint8Array> {
    return segment.bytes ?? (await this.#options.readFile(segment));
  }

  /** Counts in a metric that the journal has dropped data, and logs each kind of loss at most once an hour. */
  #warn(message: string, lost: string, writer: string): void {
    const { clock, logger, meter } = this.#options;
    meter.count("history.reductions", 1, [["journal", this.name]]);
    if (clock.now() - (this.#warnedAt.get(message + lost) ?? -Infinity) < WARNING_INTERVAL_MS)
      return;
    this.#warnedAt.set(message + lost, clock.now());
    logger.warn(message, { journal: this.name, lost, writer });
  }

  #isOld({ startMs }: Segment, wallMs: number): boolean {
    const { retentionMs } = this.#options;
    return retentionMs > 0 && wallMs - startMs > retentionMs * SEGMENT_AGE_SHARE;
  }
}

const sizeOf = (segments: readonly Segment[]): number =>
  segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);

const isUnwritten = ({ bytes, writtenBytes, sizeBytes }: Segment): boolean =>
  bytes !== undefined && writtenBytes < sizeBytes;

const decodeAll = (file: Uint8Array): QueuedEntry[] =>
  decodeEntries(file).map((entry) => ({ ...entry, changes: [...entry.changes] }));

const lostEntry = (afterIndex: number, index: number): JournalEntry => ({
  afterIndex,
  index,
  wallMs: 0,
  gap: LOST,
  author: undefined,
  changes: [],
});
