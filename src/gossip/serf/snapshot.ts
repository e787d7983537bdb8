/**
 * Serf's snapshot file: the members to rejoin after a restart, and the last seen Lamport times
 * (serf: snapshot.go).
 *
 * Lines are appended within half a second. A file that is too long is rewritten from memory. Only a
 * leave is synced: losing other lines in a power failure makes a rejoin slower, but without the
 * leave a removed node would rejoin. After a disk error the file is rewritten half a minute later.
 */
import { dirname } from "node:path";
import { messageOf } from "../../errors/index.ts";
import {
  everyAligned,
  SerialQueue,
  type Clock,
  type Disk,
  type DiskFile,
  type Instant,
  type Logger,
  type Meter,
} from "../../platform/index.ts";
import { decodeSnapshotLine, encodeSnapshotLine, type SnapshotLine } from "./wire/index.ts";
import { checkStoredTime } from "./lamport-clock.ts";

/** The state described by the file. Clocks hold the last seen time. */
class SnapshotState {
  readonly alive = new Map<string, string>();
  clock = 0;
  eventClock = 0;
  queryClock = 0;

  apply(line: SnapshotLine, afterLeave: "clear" | "rejoin"): void {
    switch (line.kind) {
      case "alive":
        this.alive.set(line.name, line.address);
        break;
      case "not-alive":
        this.alive.delete(line.name);
        break;
      case "clock":
        this.clock = line.time;
        break;
      case "event-clock":
        this.eventClock = line.time;
        break;
      case "query-clock":
        this.queryClock = line.time;
        break;
      case "leave":
        if (afterLeave === "rejoin") break;
        this.alive.clear();
        this.clock = 0;
        this.eventClock = 0;
        this.queryClock = 0;
        break;
      case "skipped":
        break;
    }
  }

  /** Returns the shortest file with this state. */
  lines(): string {
    let lines = "";
    for (const [name, address] of this.alive) {
      lines += encodeSnapshotLine({ kind: "alive", name, address });
    }
    return (
      lines +
      encodeSnapshotLine({ kind: "clock", time: this.clock }) +
      encodeSnapshotLine({ kind: "event-clock", time: this.eventClock }) +
      encodeSnapshotLine({ kind: "query-clock", time: this.queryClock })
    );
  }
}

export interface Replayed {
  readonly state: SnapshotState;
  /** Length up to the last complete line. A crash may have cut off the rest. */
  readonly validBytes: number;
}

/**
 * Reads the lines of a snapshot file, and returns the state that they describe.
 *
 * @param warn called for an invalid line, which is skipped
 */
export function replaySnapshot(
  bytes: Uint8Array,
  afterLeave: "clear" | "rejoin",
  warn: (error: unknown) => void,
): Replayed {
  const state = new SnapshotState();
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let start = 0;
  for (let end = text.indexOf(0x0a); end >= 0; end = text.indexOf(0x0a, start)) {
    try {
      const line = decodeSnapshotLine(text.toString("utf8", start, end + 1));
      if ("time" in line) checkStoredTime(line.time);
      state.apply(line, afterLeave);
    } catch (error) {
      warn(error);
    }
    start = end + 1;
  }
  return { state, validBytes: start };
}

const FLUSH_DELAY_MS = 500;
/**
 * The interval at which the Lamport clock of member events is read, because that clock does not
 * report its changes.
 */
const CHECK_INTERVAL_MS = 1000;
const RETRY_AFTER_MS = 30_000;
const BYTES_PER_MEMBER = 128;
/** The file is rewritten when it exceeds its expected minimum size by this factor. */
const GROWTH_FACTOR = 2;
const COMPACT_FROM_BYTES = 128 * 1024;
/**
 * Maximum size of lines waiting for a slow disk. Beyond it they are dropped, and the file is
 * rewritten.
 */
const PENDING_MAX_CHARS = 256 * 1024;

export interface SnapshotOptions {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly logger: Logger;
  readonly metrics: Meter;
  readonly path: string;
  /** Whether to rejoin if the file ends with a leave. */
  readonly afterLeave: "clear" | "rejoin";
  /** Returns the latest Lamport time that the clock for member intents has seen. */
  readonly lastSeenTime: () => number;
}

/**
 * The state that the snapshot file has from before the restart: the members to join again, and the
 * last seen values of the three Lamport clocks.
 */
export interface Recovered {
  readonly members: readonly { readonly name: string; readonly address: string }[];
  readonly clock: number;
  readonly eventClock: number;
  readonly queryClock: number;
}

/**
 * Opens the snapshot, and creates the file and its directory if necessary.
 *
 * @throws {RollcallError} `disk/failed`
 */
export async function openSnapshot(options: SnapshotOptions): Promise<Snapshot> {
  const { disk, path, logger, afterLeave } = options;
  await disk.makeDirectory(dirname(path));
  const bytes = (await disk.read(path)) ?? new Uint8Array(0);
  const replayed = replaySnapshot(bytes, afterLeave, (error) =>
    logger.warn(`serf: Unrecognized snapshot line: ${messageOf(error)}`),
  );
  const file = await disk.open(path);
  await file.truncate(replayed.validBytes);
  return new Snapshot(options, file, replayed);
}

export class Snapshot implements AsyncDisposable {
  readonly recovered: Recovered;
  readonly #options: SnapshotOptions;
  readonly #state: SnapshotState;
  #file: DiskFile | undefined;
  #sizeBytes: number;
  #pending = "";
  #isComplete = true;
  #retryAt: Instant | undefined;
  #hasLeft = false;
  #isClosed = false;
  readonly #checks: Disposable;
  /**
   * The timer that writes the pending lines. It is set from a change until the end of that write.
   */
  #flushTimer: Disposable | undefined;
  readonly #writes = new SerialQueue();

  constructor(options: SnapshotOptions, file: DiskFile, { state, validBytes }: Replayed) {
    this.#options = options;
    this.#file = file;
    this.#state = state;
    this.#sizeBytes = validBytes;
    const { clock, eventClock, queryClock } = state;
    const members = Array.from(state.alive, ([name, address]) => ({ name, address }));
    this.recovered = { members, clock, eventClock, queryClock };
    this.#checks = everyAligned(options.clock, CHECK_INTERVAL_MS, () => {
      this.#recordTime();
      this.#flushSoon();
    });
  }

  recordAlive(name: string, address: string): void {
    // Each record is one line, so a name with a line break cannot be recorded.
    if (name.includes("\n")) return;
    this.#record({ kind: "alive", name, address });
  }

  recordNotAlive(name: string): void {
    if (name.includes("\n")) return;
    this.#record({ kind: "not-alive", name });
  }

  recordEventTime(time: number): void {
    if (time > this.#state.eventClock) this.#record({ kind: "event-clock", time });
  }

  recordQueryTime(time: number): void {
    if (time > this.#state.queryClock) this.#record({ kind: "query-clock", time });
  }

  /** Records a leave and syncs it. Nothing is recorded afterwards. */
  async leave(): Promise<void> {
    this.#record({ kind: "leave" });
    this.#hasLeft = true;
    await this.#flush("sync");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#isClosed) return this.#writes.idle;
    this.#recordTime();
    this.#isClosed = true;
    this.#checks[Symbol.dispose]();
    this.#flushTimer?.[Symbol.dispose]();
    await this.#flush("sync");
    await this.#file?.[Symbol.asyncDispose]();
  }

  #record(line: Exclude<SnapshotLine, { kind: "skipped" }>): void {
    if (this.#hasLeft || this.#isClosed) return;
    this.#state.apply(line, this.#options.afterLeave);
    if (!this.#isComplete) return;
    this.#pending += encodeSnapshotLine(line);
    if (this.#pending.length > PENDING_MAX_CHARS) this.#discardPending();
    this.#flushSoon();
  }

  #recordTime(): void {
    const time = this.#options.lastSeenTime();
    if (time > this.#state.clock) this.#record({ kind: "clock", time });
  }

  /**
   * Drops the lines that are not written yet. The file is then incomplete until it is rewritten.
   */
  #discardPending(): void {
    this.#pending = "";
    this.#isComplete = false;
  }

  get #needsRewrite(): boolean {
    const expectedBytes = BYTES_PER_MEMBER * GROWTH_FACTOR * this.#state.alive.size;
    return !this.#isComplete || this.#sizeBytes > Math.max(expectedBytes, COMPACT_FROM_BYTES);
  }

  #flushSoon(): void {
    if (this.#isClosed || (this.#pending === "" && !this.#needsRewrite)) return;
    this.#flushTimer ??= this.#options.clock.after(FLUSH_DELAY_MS, () => {
      this.#recordTime();
      void this.#flush("buffer").then(() => {
        this.#flushTimer = undefined;
        this.#flushSoon();
      });
    });
  }

  #flush(mode: "buffer" | "sync"): Promise<void> {
    return this.#writes.run(() => this.#write(mode));
  }

  async #write(mode: "buffer" | "sync"): Promise<void> {
    const { clock, logger } = this.#options;
    if (mode === "buffer" && this.#retryAt !== undefined && clock.now() < this.#retryAt) return;
    try {
      if (this.#needsRewrite) await this.#rewrite();
      else await this.#append();
      if (mode === "sync") await this.#file?.sync();
      this.#retryAt = undefined;
    } catch (error) {
      logger.error(`serf: Failed to update snapshot: ${messageOf(error)}`);
      this.#discardPending();
      this.#retryAt = (clock.now() + RETRY_AFTER_MS) as Instant;
    }
  }

  async #append(): Promise<void> {
    if (this.#pending === "") return;
    const { clock, metrics } = this.#options;
    const startedAt = clock.now();
    const bytes = Buffer.from(this.#pending);
    this.#pending = "";
    await this.#file?.write(this.#sizeBytes, bytes);
    this.#sizeBytes += bytes.length;
    metrics.sample("serf.snapshot.appendLine", clock.now() - startedAt);
  }

  async #rewrite(): Promise<void> {
    const { clock, disk, metrics, path } = this.#options;
    const startedAt = clock.now();
    const left = this.#hasLeft ? encodeSnapshotLine({ kind: "leave" }) : "";
    const bytes = Buffer.from(this.#state.lines() + left);
    this.#pending = "";
    this.#isComplete = true;
    await disk.replace(path, bytes);
    await this.#file?.[Symbol.asyncDispose]();
    this.#file = undefined;
    this.#file = await disk.open(path);
    this.#sizeBytes = bytes.length;
    metrics.sample("serf.snapshot.compact", clock.now() - startedAt);
  }
}
