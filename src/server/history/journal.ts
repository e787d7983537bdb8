/**
 * A journal holds the changes of some kinds of records, ordered by Raft index. `JournalFiles`
 * copies its segments to the disk; adding a change never waits for that.
 *
 *     add ─► rate limit ─► queue of entries that are not yet encoded ─► encodeNext ─► segments in memory ─► files
 *
 * A segment is a run of successive entries that is stored as one file. A writer is the ACL token
 * that made a change, or the agent if there is no token. All writers share a journal. When it is
 * full, `shrink` rewrites its oldest segments, and drops details from the changes of the writers
 * that use the most bytes, such as the previous values of their keys.
 */
import { runInPortions, mapInSteps, runSteps, type Steps } from "../../collections/index.ts";
import type { ChangeKind } from "../../model/index.ts";
import type { Clock, Logger, Meter } from "../../platform/index.ts";
import { chooseReduction, type Reduction } from "./choose-reduction.ts";
import {
  decodeEntries,
  encodeBlock,
  encodeInAdvance,
  encodeName,
  type JournalEntry,
  type QueuedEntry,
  writerOf,
} from "./journal-format.ts";
import { SegmentUsage } from "./segment-usage.ts";
import { WriteBudget } from "./write-budget.ts";

/**
 * The size at which a segment (one file of the history) gets no further entries. It is small,
 * because a reader decodes a whole segment without yielding to the event loop.
 */
const SEGMENT_BYTES = 256 * 1024;
/**
 * The limits on how fast a journal accepts data, as fractions of its maximum size. `BURST_SHARE`
 * may arrive at once, and must fit into memory until it is written. `MINUTE_SHARE` may arrive per
 * minute. A journal of 128 MiB accepts 32 MiB at once, and 64 MiB per minute.
 */
const BURST_SHARE = 1 / 4;
const MINUTE_SHARE = 1 / 2;
/**
 * The fraction of `history.retention` after which a segment (one file of the history) gets no
 * further entries. Segments are deleted as a whole, so the entries of one segment must have about
 * the same age.
 */
export const SEGMENT_AGE_SHARE = 1 / 16;
/**
 * The factor by which a journal can exceed its limits of size and of memory if changes arrive
 * faster than `shrink` frees space, for example on a slow disk. Beyond that, `trim` deletes the
 * oldest segments.
 */
const OVERRUN_FACTOR = 2;
const WARNING_INTERVAL_MS = 3_600_000;

const LOST = "a file of the history is damaged, or could not be written or read";

/** A run of successive entries of a journal, which is stored as one file. */
export interface Segment {
  /**
   * A number in the name of the segment's file, by which the files sort from oldest to newest. It
   * is about the sum of the original sizes of all earlier segments, including deleted segments.
   */
  readonly offset: number;
  /** The Raft index after which this segment starts. */
  readonly afterIndex: number;
  readonly startMs: number;
  sizeBytes: number;
  /**
   * The content of this segment's file, held in memory. Undefined if it is only on disk, and must
   * be read from there.
   */
  bytes: Uint8Array | undefined;
  writtenBytes: number;
  /** Whether the file still has the content from before a purge, and must be replaced. */
  isRewritten?: boolean;
  /**
   * How many bytes of this segment each writer (a token, or an agent without ACLs) has caused. The
   * files do not store these numbers, so after a restart they are undefined until `shrink` has read
   * the segment.
   */
  usage: SegmentUsage | undefined;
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
  /**
   * Reads the file of a segment from disk. Returns an empty array if the file is missing or
   * unreadable.
   */
  readonly readFile: (segment: Segment) => Promise<Uint8Array>;
}

type CommandChanges = Omit<QueuedEntry, "afterIndex" | "gap">;
/** Yields to other work, if there is any. */
export type Pause = () => Promise<void> | undefined;

interface ReadRange {
  readonly afterIndex: number;
  readonly throughIndex: number;
  /**
   * The name of a record, such as a key. If it is set, segments without a change of that record are
   * skipped. The caller must then ignore the reported gaps (ranges of Raft indexes whose changes
   * are missing), because a skipped segment is reported as a gap too.
   */
  readonly name?: string;
}

export class Journal {
  readonly name: string;
  readonly kinds: readonly ChangeKind[];
  /**
   * The parts of this journal, oldest first. Each holds a run of successive entries, and is stored
   * as one file.
   */
  segments: Segment[] = [];
  /**
   * The Raft index of the last entry. Undefined while the journal is not recording, that is, until
   * `begin` or `resume`, and after `clear`.
   */
  lastIndex: number | undefined;
  readonly #options: JournalOptions;
  #queue: QueuedEntry[] = [];
  /**
   * When `#queue`, in which new entries wait until they are encoded, last went from empty to not
   * empty, in milliseconds since 1970. The next new segment (file) uses it as its start time.
   */
  #queuedMs = 0;
  #offset = 0;
  readonly #budget: WriteBudget;
  #isShrinking = false;
  /**
   * The time at which each warning about discarded history was last logged, so that it is logged at
   * most once per `WARNING_INTERVAL_MS`. The key is the message followed by what was discarded,
   * such as "previous values".
   */
  readonly #warnedAt = new Map<string, number>();

  constructor(options: JournalOptions) {
    this.name = options.name;
    this.kinds = options.kinds;
    this.#options = options;
    const { clock, maxBytes } = options;
    this.#budget = new WriteBudget(clock, maxBytes * BURST_SHARE, maxBytes * MINUTE_SHARE);
  }

  /**
   * The Raft index and the wall-clock time from which on this journal has recorded changes.
   * Undefined if it has no entries.
   */
  get start(): Pick<Segment, "afterIndex" | "startMs"> | undefined {
    const [first] = this.#queue;
    return this.segments[0] ?? (first && { afterIndex: first.afterIndex, startMs: this.#queuedMs });
  }

  /**
   * Restores the journal after a restart from its files on disk (`segments`), and continues to
   * record after the Raft index `lastIndex`.
   */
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

  /**
   * Adds the changes that one Raft command made. Does nothing if the journal has already reached
   * the command's index, as happens when the log is replayed after a restart.
   */
  add(command: CommandChanges): void {
    if (this.#lacks(command.index)) runSteps(this.prepare(command))();
  }

  /** Does the long part of `add`, which readers do not see. Returns a function for the rest. */
  *prepare(command: CommandChanges): Steps<() => void> {
    const { index, wallMs, author, changes } = command;
    // The journal can begin, advance or be cleared before the returned function is called.
    if (!this.#lacks(index)) return () => this.add(command);

    const entry = { afterIndex: index - 1, index, wallMs, gap: "", author, changes };
    const admitted = yield* this.#budget.admit(entry);
    if (admitted !== entry) {
      const lost = admitted.gap === "" ? "previous values" : "names";
      this.#warn(
        "changes are arriving too fast for the history to record in full",
        lost,
        writerOf(author),
      );
    }
    yield* encodeInAdvance(admitted);

    return () => {
      if (!this.#lacks(index)) return;
      if (admitted.gap !== "") this.#startGap(index - 1);
      const afterIndex = this.lastIndex ?? 0;
      this.#enqueue(afterIndex === admitted.afterIndex ? admitted : { ...admitted, afterIndex });
    };
  }

  /** Returns whether the journal is recording, and has not reached a Raft index. */
  #lacks(index: number): boolean {
    return index > (this.lastIndex ?? Infinity);
  }

  /**
   * Records that nothing changed between the last entry and the Raft index `index`, so that readers
   * do not report these indexes as lost.
   */
  advance(index: number): void {
    if (this.#lacks(index)) this.#push(index, "");
  }

  /**
   * Records that the changes after `afterIndex`, up to and including `index`, are missing.
   *
   * @param changes the changes at `index` that are known nevertheless, such as the event "snapshot
   *   restored"
   */
  addGap(
    afterIndex: number,
    index: number,
    reason: string,
    changes?: QueuedEntry["changes"],
  ): void {
    if (!this.#lacks(index)) return;
    this.#startGap(afterIndex);
    this.#push(index, reason, changes);
  }

  /**
   * Encodes a batch of the entries that `add` has queued, and appends the bytes to the newest
   * segment (file), or to a new segment.
   *
   * @returns whether more entries wait to be encoded
   */
  encodeNext(): boolean {
    const [first] = this.#queue;
    if (first === undefined) return false;
    let segment = this.segments.at(-1);
    // A crash can leave half a block at the end of a file, and a reader stops at such a block.
    // Entries appended after it would be unreadable, so a segment from before the restart is never
    // extended.
    if (
      segment?.bytes === undefined ||
      segment.sizeBytes >= SEGMENT_BYTES ||
      this.#isOld(segment, this.#queuedMs)
    ) {
      segment?.usage?.close();
      const start = { offset: this.#offset, afterIndex: first.afterIndex, startMs: this.#queuedMs };
      segment = { ...start, sizeBytes: 0, bytes: undefined, writtenBytes: 0, usage: undefined };
      this.segments.push(segment);
    }
    const usage = (segment.usage ??= new SegmentUsage());
    const { block, count } = encodeBlock(this.#queue, SEGMENT_BYTES - segment.sizeBytes, usage);
    this.#queue = this.#queue.slice(count);
    segment.bytes = segment.bytes === undefined ? block : Buffer.concat([segment.bytes, block]);
    segment.sizeBytes += block.length;
    this.#offset += block.length;
    return this.#queue.length > 0;
  }

  /**
   * Deletes the segments (files) that are older than `history.retention`. If `shrink` is running
   * but frees space too slowly, also deletes the oldest segments, so that the journal stays within
   * twice its limits (`OVERRUN_FACTOR`).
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
   * Frees space until the journal fits its limits of size and of memory, by rewriting old segments
   * (files) with less detail, or by deleting them.
   *
   * @param pause called between the steps, to yield to other work
   * @param save writes the files. It is called after each step, because rewritten segments that
   *   piled up would exceed the memory, and a crash would lose all of them.
   */
  async shrink(pause: Pause, save: () => Promise<unknown>): Promise<void> {
    if (this.#isShrinking || this.#findExcess().length === 0) return;
    this.#isShrinking = true;
    try {
      for (let segments; (segments = this.#findExcess()).length > 0; await pause()) {
        const unmeasured = segments.find(({ usage }) => usage === undefined);
        await (unmeasured === undefined
          ? this.#reduce(segments, pause)
          : this.#measure(unmeasured, pause));
        // A segment was just rewritten or deleted. The loop waits until the files reflect that, but
        // only if some of these segments are on disk. If all are only in memory, the disk is slow
        // or not used at all, and waiting for it would free no memory.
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
    // A journal stores how far it has recorded only in its entries, and old entries are deleted
    // after `history.retention`. On an idle cluster no entry would be left, so the journal could
    // not show that it was recording and that nothing changed. To prevent that, an entry without
    // changes is added whenever the newest segment (file) is old or gone.
    const needsEntry = last === undefined || this.#isOld(last, this.#options.clock.wallMs());
    if (needsEntry && this.#queue.length === 0 && this.lastIndex !== undefined) {
      this.#push(this.lastIndex, "");
    }
  }

  /**
   * Yields the entries for a range of Raft indexes in batches, newest first. Where entries are
   * lost, for example in a damaged file, yields a placeholder whose `gap` gives the reason. Such an
   * entry can end after the range.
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
        if (entry.index > lowestIndex && (entry.index <= nextIndex || entry.gap !== "")) {
          entries.push(entry);
        }
        nextIndex = entry.afterIndex;
      }
      return entries;
    };
    yield { entries: chain(this.#queue), sizeBytes: 0 };
    // While this loop waits for a file, `shrink` can rewrite or delete segments to free space. So
    // each round looks up the next older segment in the current list, instead of iterating over a
    // copy that may be outdated.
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
    if (nextIndex > lowestIndex) {
      yield { entries: [lostEntry(lowestIndex, nextIndex)], sizeBytes: 0 };
    }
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
   * Returns the segments to shrink: the unwritten segments if they exceed the limit of memory, all
   * segments if the journal exceeds its size, and otherwise none. The last segment is always left
   * out, because it still grows.
   */
  #findExcess(): readonly Segment[] {
    const { maxBytes } = this.#options;
    const closed = this.segments.slice(0, -1);
    const unwritten = closed.filter(isUnwritten);
    if (sizeOf(unwritten) > maxBytes * BURST_SHARE) return unwritten;
    return sizeOf(this.segments) > maxBytes ? closed : [];
  }

  async #measure(segment: Segment, pause: Pause): Promise<void> {
    const file = await this.#contentOf(segment);
    segment.sizeBytes = file.length;
    segment.usage = (await runInPortions(rewrite([file]), pause)).usage;
  }

  /**
   * Frees space in a full journal. Picks the writers (ACL tokens, or agents without a token) whose
   * changes use the most bytes, and rewrites the oldest segment with much of their data in less
   * detail, for example without the previous values of their keys. If no writers stand out, deletes
   * the oldest segment instead.
   */
  async #reduce(segments: readonly Segment[], pause: Pause): Promise<void> {
    const reduction = chooseReduction(segments);
    const message = "the history is full, so it covers less than history.retention";
    this.#warn(message, reduction?.lost ?? "oldest changes", reduction?.heaviestWriter ?? "");
    if (reduction === undefined) {
      return this.retain(this.segments.filter((one) => one !== segments[0]));
    }
    // A rewrite costs the same however little it frees, so segments with far less of the chosen
    // writers' data than the average are skipped.
    const savings = segments.map((one) => reduction.savedBytesOf(one));
    const averageBytes = savings.reduce((sum, bytes) => sum + bytes) / savings.length;
    const target = segments[savings.findIndex((bytes) => bytes >= averageBytes / 2)] as Segment;
    const at = this.segments.indexOf(target);
    const [previous, next] = [this.segments[at - 1], this.segments[at + 1] as Segment];
    // The segment `target` is about to be rewritten with less data. It can end up nearly empty, and
    // many such segments would make many tiny files. So its remaining entries are appended to the
    // previous segment if they fit there.
    const isJoined =
      previous !== undefined &&
      segments.includes(previous) &&
      sizeOf([previous, target]) - reduction.savedBytesOf(target) <= SEGMENT_BYTES &&
      // A segment is deleted as a whole once its oldest entry exceeds `history.retention`. Much
      // newer entries would be deleted too early with it, so two segments are merged only if they
      // are close in time.
      !this.#isOld(previous, next.startMs);
    const group = isJoined ? [previous, target] : [target];
    const files = await Promise.all(group.map((one) => this.#contentOf(one)));
    const { bytes, usage } = await runInPortions(rewrite(files, reduction.apply), pause);
    // An operator may have purged (deleted) the history while these files were read. Storing a
    // rewritten copy would bring the purged data back, so the rewrite is abandoned.
    if (!group.every((one) => this.segments.includes(one))) return;
    const [first = target] = group;
    // The offset is part of a segment's file name. Adding 1 sends the rewritten segment to a new
    // file, so that a crash cannot leave a file with a mix of old and new bytes.
    const changed = { offset: first.offset + 1, sizeBytes: bytes.length, writtenBytes: 0 };
    const reduced = { ...first, ...changed, bytes, usage };
    this.segments = this.segments.toSpliced(this.segments.indexOf(first), group.length, reduced);
  }

  async #contentOf(segment: Segment): Promise<Uint8Array> {
    return segment.bytes ?? (await this.#options.readFile(segment));
  }

  /**
   * Reports that the journal has discarded data: increments the metric `history.reductions`, and
   * logs a warning at most once an hour for each pair of `message` and `lost`.
   *
   * @param lost what was discarded: "previous values", "names" or "oldest changes"
   * @param writer the token's accessor ID or the agent's address whose changes were affected; "" if
   *   there is none
   */
  #warn(message: string, lost: string, writer: string): void {
    const { clock, logger, meter } = this.#options;
    meter.count("history.reductions", 1, [["journal", this.name]]);
    if (clock.now() - (this.#warnedAt.get(message + lost) ?? -Infinity) < WARNING_INTERVAL_MS) {
      return;
    }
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

export type EncodedSegment = Readonly<{ bytes: Uint8Array; usage: SegmentUsage }>;

/** Decodes files, and encodes their entries as one block, with less detail if `reduce` is given. */
function* rewrite(
  files: readonly Uint8Array[],
  reduce?: Reduction["apply"],
): Steps<EncodedSegment> {
  const decoded: QueuedEntry[] = [];
  for (const entry of files.flatMap(decodeEntries)) {
    decoded.push({ ...entry, changes: yield* mapInSteps(entry.changes, (change) => change) });
  }

  const encoded = yield* encodeSegment(reduce === undefined ? decoded : yield* reduce(decoded));
  encoded.usage.close();
  return encoded;
}

export function* encodeSegment(entries: readonly QueuedEntry[]): Steps<EncodedSegment> {
  for (const entry of entries) yield* encodeInAdvance(entry);
  const usage = new SegmentUsage();
  const { block } = encodeBlock(entries, Infinity, usage);
  return { bytes: block, usage };
}

const lostEntry = (afterIndex: number, index: number): JournalEntry => ({
  afterIndex,
  index,
  wallMs: 0,
  gap: LOST,
  author: undefined,
  changes: [],
});
