/**
 * The write-ahead log on disk.
 *
 *     append ─► terms, recent entries ──────────► lastIndex, term, read
 *         └───► WalWriter (queue) ─► SegmentChain (files) ─► the promise resolves
 *
 * segment-format.ts describes the files, segment-scan.ts how they are read after a crash.
 */
import { strict as assert } from "node:assert";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { DamagedRanges, EntryBuffer, TermIndex } from "./log-index.ts";
import { Manifest } from "./manifest.ts";
import { recoverSegments, type Recovered } from "./recover-segments.ts";
import { SegmentChain } from "./segment-chain.ts";
import { STALL_MS, StallWatch } from "./stall-watch.ts";
import { WalWriter } from "./wal-writer.ts";
import type { HardState, Wal, WalEntry, WalOptions, WalState } from "./wal.ts";

const SEGMENT_BYTES_MAX = 16 * 1024 * 1024;
/**
 * The largest value of `segmentMaxBytes`: half the range of 32-bit offsets, because one batch can
 * exceed the maximum size of a segment.
 */
const SEGMENT_BYTES_LIMIT = 2 ** 31;
/** The size of the newest durable entries that stay in memory until they are read. */
const RECENT_BYTES_MAX = 4 * 1024 * 1024;
/** The size to which they shrink once they were read. Only a lagging follower needs them again. */
const READ_BYTES_MAX = 64 * 1024;
const VERIFY_BYTES = 256 * 1024;
const STALLED = {
  kind: "failed",
  reason: `a disk operation has not returned for ${STALL_MS / 1000} s`,
} as const;

/**
 * Opens the log in a directory, and recovers it from a crash if necessary.
 *
 * @throws {RollcallError} `disk/failed` for I/O errors, or if term and vote are missing, since the
 *   server could then vote twice. Corrupt entries are reported by `state`.
 */
export async function openWal(options: WalOptions): Promise<Wal> {
  const { directory, logger, segmentMaxBytes = SEGMENT_BYTES_MAX } = options;
  assert(segmentMaxBytes <= SEGMENT_BYTES_LIMIT, "offsets have 32 bits");
  const watch = new StallWatch(options.clock);
  const disk = watch.watch(options.disk);
  try {
    await disk.makeDirectory(directory);
    const manifest = await Manifest.open({ disk, directory, logger });
    const recovered = await recoverSegments({ disk, directory, logger, extent: manifest.extent });
    const chain = new SegmentChain({ disk, directory, segmentMaxBytes, manifest }, recovered);
    try {
      if (recovered.damaged.length === 0) {
        await chain.seal();
        await chain.saveExtent();
      }
      await chain.deleteObsolete();
    } catch (error) {
      logger.warn("failed to update the log files", { error: messageOf(error) });
    }
    return new SegmentedWal(options, { chain, recovered, manifest, watch });
  } catch (error) {
    watch[Symbol.dispose]();
    throw error;
  }
}

class SegmentedWal implements Wal {
  readonly #options: WalOptions;
  readonly #chain: SegmentChain;
  readonly #writer: WalWriter;
  /** The newest entries, including all that are not yet durable. */
  readonly #recent = new EntryBuffer();
  readonly #damaged = new DamagedRanges();
  readonly #listeners = new Set<(state: WalState) => void>();
  /** The index after the last entry that was read from `#recent`. */
  #firstUnreadIndex = 0;
  #terms: TermIndex;
  #firstIndex: number;
  readonly #manifest: Manifest;
  readonly #watch: StallWatch;
  #closed: Promise<void> | undefined;
  #state: WalState = "ok";

  constructor(
    options: WalOptions,
    found: {
      readonly chain: SegmentChain;
      readonly recovered: Recovered;
      readonly manifest: Manifest;
      readonly watch: StallWatch;
    },
  ) {
    this.#options = options;
    this.#chain = found.chain;
    this.#terms = found.recovered.terms;
    this.#firstIndex = found.chain.firstIndex;
    this.#manifest = found.manifest;
    this.#watch = found.watch;
    this.#watch.onChange = () => this.#updateState();
    for (const index of found.recovered.damaged) this.#damaged.add(index);
    this.#writer = new WalWriter({
      disk: {
        write: (entries, segmentStart) => this.#chain.write(entries, segmentStart),
        saveHardState: (hardState) => this.#manifest.saveHardState(hardState),
        settled: () => this.#trimRecent(),
      },
      clock: options.clock,
      logger: options.logger,
      onOutage: () => this.#updateState(),
    });
    this.#updateState();
  }

  get firstIndex(): number {
    return this.#firstIndex;
  }

  get lastIndex(): number {
    return this.#terms.lastIndex;
  }

  get hardState(): HardState {
    return this.#manifest.hardState;
  }

  get state(): WalState {
    return this.#state;
  }

  get isBehind(): boolean {
    return this.#writer.isBehind;
  }

  get sizeBytes(): number {
    return this.#chain.sizeBytes;
  }

  term(index: number): number | undefined {
    return this.#terms.term(index);
  }

  subscribe(listener: (state: WalState) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  async append(entries: readonly WalEntry[]): Promise<void> {
    const bytes = entries.reduce((sum, entry) => sum + entry.bytes.length, 0);
    this.#writer.requireCapacity();
    for (const entry of entries) {
      assert(entry.index === this.lastIndex + 1, "entries must be consecutive");
      assert(Number.isSafeInteger(entry.term) && entry.term > 0, "terms start at 1");
      this.#terms.push(entry.term);
      this.#recent.push(entry);
    }
    if (entries.length > 0) await this.#writer.submit({ kind: "append", entries, bytes });
  }

  async truncateFrom(index: number): Promise<void> {
    assert(index >= this.#firstIndex, "cannot truncate deleted entries");
    if (index > this.lastIndex) return;
    const previousIndex = index - 1;
    const previousTerm = this.term(previousIndex) ?? 0;
    this.#terms.truncateFrom(index);
    this.#recent.truncateFrom(index);
    this.#damaged.truncateFrom(index);
    this.#writer.rejectFrom(index);
    this.#updateState();
    const segmentStart = { previousIndex, previousTerm, isReset: false };
    await this.#writer.submit({ kind: "startSegment", segmentStart });
  }

  async resetTo(index: number, term: number): Promise<void> {
    assert(Number.isSafeInteger(index) && index >= 0, "invalid index");
    this.#terms = new TermIndex(index, term);
    this.#recent.clear();
    this.#damaged.truncateFrom(0);
    this.#firstIndex = index + 1;
    this.#writer.rejectFrom(0);
    this.#updateState();
    const segmentStart = { previousIndex: index, previousTerm: term, isReset: true };
    await this.#writer.submit({ kind: "startSegment", segmentStart });
  }

  async dropThrough(index: number): Promise<void> {
    const terms = this.#terms;
    const run = (): Promise<void> => {
      // Entries that have replaced truncated ones since the call must not be deleted.
      const removed = this.#chain.dropThrough(Math.min(index, this.lastIndex));
      const wasReset = terms !== this.#terms;
      if (!wasReset) this.#dropBefore(this.#chain.firstIndex);
      return removed;
    };
    await this.#writer.submit({ kind: "withoutRetry", run });
  }

  async closeSegment(index: number): Promise<number> {
    // The entry may still be in the queue.
    await this.#writer.submit({ kind: "withoutRetry", run: () => Promise.resolve() });
    if (this.#chain.closedEndOf(index) === undefined) {
      const previousIndex = this.lastIndex;
      const previousTerm = this.term(previousIndex) ?? 0;
      const segmentStart = { previousIndex, previousTerm, isReset: false };
      await this.#writer.submit({ kind: "startSegment", segmentStart });
    }
    return this.#chain.closedEndOf(index) ?? this.lastIndex;
  }

  async verify(): Promise<number> {
    await this.#chain.findLostFiles();
    let hasNew = false;
    for (let next = this.#firstIndex; next <= this.#chain.lastIndex;) {
      const from = Math.max(next, this.#chain.firstIndex);
      const entries = await this.#chain.read(from, this.#chain.lastIndex, VERIFY_BYTES);
      if (entries.length === 0 && from >= this.#firstIndex && from <= this.lastIndex) {
        this.#damaged.add(from);
        hasNew = true;
      }
      next = from + Math.max(1, entries.length);
    }
    this.#updateState();
    // Writes `hard-state` and `manifest` again, whether or not they are intact.
    const run = async (): Promise<void> => this.#manifest.saveHardState(this.hardState);
    await this.#writer.submit({ kind: "withoutRetry", run });
    // An empty write starts a new segment, which shows where a damaged last one ends.
    if (hasNew) await this.#writer.submit({ kind: "append", entries: [], bytes: 0 });
    return this.#damaged.highestIndex;
  }

  async copyFiles(index: number, directory: string): Promise<void> {
    const { disk, logger } = this.#options;
    try {
      await disk.makeDirectory(directory);
      for (const { name, path } of this.#chain.filesFrom(index)) {
        const bytes = await disk.read(path);
        if (bytes !== undefined) await disk.replace(`${directory}/${name}`, bytes);
      }
    } catch (error) {
      logger.warn("failed to keep a copy of the damaged log", { error: messageOf(error) });
    }
  }

  async read(from: number, through: number, maxBytes: number): Promise<readonly WalEntry[]> {
    assert(from >= this.#firstIndex && from <= this.lastIndex, "no such entry");
    if (from >= this.#recent.firstIndex) {
      const recent = this.#recent.read(from, through, maxBytes);
      this.#firstUnreadIndex = from + recent.length;
      return recent;
    }
    const stored = Math.min(through, this.#recent.firstIndex - 1);
    try {
      const entries = await this.#chain.read(from, stored, maxBytes);
      if (entries.length > 0) return this.#withoutRemoved(entries);
    } catch (error) {
      if (this.#isOnDiskOnly(from)) throw error;
    }
    if (!this.#isOnDiskOnly(from)) return [];
    this.#damaged.add(from);
    this.#updateState();
    throw new RollcallError("disk/failed", `entry ${from} of the log is corrupt`);
  }

  async saveHardState(hardState: HardState): Promise<void> {
    await this.#writer.submit({ kind: "hardState", hardState });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return (this.#closed ??= this.#close());
  }

  async #close(): Promise<void> {
    this.#watch[Symbol.dispose]();
    await this.#writer[Symbol.asyncDispose]();
    // Remove the preallocated space. If that fails, the files are only as they would be after a
    // crash.
    if (this.#state === "ok") await this.#chain.trim().catch(() => undefined);
    await this.#chain[Symbol.asyncDispose]();
  }

  #trimRecent(): void {
    const { firstPendingIndex } = this.#writer;
    this.#recent.trimBefore(firstPendingIndex, RECENT_BYTES_MAX);
    this.#recent.trimBefore(Math.min(firstPendingIndex, this.#firstUnreadIndex), READ_BYTES_MAX);
  }

  #dropBefore(index: number): void {
    this.#firstIndex = index;
    this.#terms.dropBefore(index - 1);
    this.#damaged.dropBefore(index);
    this.#updateState();
  }

  /** Whether the entry exists, and only on disk. */
  #isOnDiskOnly(index: number): boolean {
    return (
      index >= this.#firstIndex && index < Math.min(this.#recent.firstIndex, this.lastIndex + 1)
    );
  }

  /** Omits the entries that were truncated during the read. */
  #withoutRemoved(entries: readonly WalEntry[]): readonly WalEntry[] {
    const gone = entries.findIndex(({ index, term }) => {
      return index < this.#firstIndex || this.term(index) !== term;
    });
    return gone === -1 ? entries : entries.slice(0, gone);
  }

  #updateState(): void {
    const { lowest } = this.#damaged;
    const corrupt = lowest === undefined ? "ok" : ({ kind: "corrupt", ...lowest } as const);
    const state = this.#watch.isStalled ? STALLED : (this.#writer.outage ?? corrupt);
    if (isSame(state, this.#state)) return;
    this.#state = state;
    if (corrupt !== "ok") this.#options.logger.error("log entries are corrupt", { ...lowest });
    for (const listener of this.#listeners) listener(state);
  }
}

function isSame(a: WalState, b: WalState): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}
