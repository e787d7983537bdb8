/**
 * Performs changes on the disk one after the other, in the order of the calls.
 *
 * Entries that arrive during a sync are combined into the next write. While the disk is full or
 * failing, the first change is retried and all others wait, so that nothing is acknowledged.
 */
import { messageOf, RollcallError } from "../../errors/index.ts";
import { pause, type Clock, type Logger } from "../../platform/index.ts";
import type { SegmentStart } from "./segment-chain.ts";
import type { HardState, WalEntry } from "./wal.ts";

/** Maximum size of the entries in one write, unless a single call has more. */
const BATCH_BYTES_MAX = 1024 * 1024;
/** Maximum size of the entries in the queue. */
export const WAITING_BYTES_MAX = 64 * 1024 * 1024;
/** Maximum number of changes in the queue. */
const WAITING_MAX = 65_536;
const RETRY_MS = 250;

export interface WalDisk {
  write(entries: readonly WalEntry[], segmentStart: SegmentStart | undefined): Promise<void>;
  saveHardState(hardState: HardState): Promise<void>;
  /** Called after each change, or group of changes, that has become durable. */
  settled(): void;
}

export type Outage = Readonly<{ kind: "full" | "failed"; reason: string }>;

type Change =
  | Readonly<{ kind: "append"; entries: readonly WalEntry[]; bytes: number }>
  | Readonly<{ kind: "startSegment"; segmentStart: SegmentStart }>
  | Readonly<{ kind: "hardState"; hardState: HardState }>
  /** A change that is not retried after a failure. Its caller can repeat the call. */
  | Readonly<{ kind: "withoutRetry"; run: () => Promise<void> }>;

interface PendingChange {
  readonly change: Change;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

export interface WalWriterOptions {
  readonly disk: WalDisk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly onOutage: () => void;
}

export class WalWriter implements AsyncDisposable {
  readonly #options: WalWriterOptions;
  readonly #closing = new AbortController();
  #queue: PendingChange[] = [];
  /** The changes in progress, which are no longer in the queue. */
  #group: readonly PendingChange[] = [];
  #waitingBytes = 0;
  #running: Promise<void> | undefined;
  #outage: Outage | undefined;

  constructor(options: WalWriterOptions) {
    this.#options = options;
  }

  get outage(): Outage | undefined {
    return this.#outage;
  }

  get isBehind(): boolean {
    return this.#waitingBytes > WAITING_BYTES_MAX / 2 || this.#queue.length > WAITING_MAX / 2;
  }

  /** The lowest index that may not be durable; Infinity if all are. */
  get firstPendingIndex(): number {
    let lowest = Number.POSITIVE_INFINITY;
    for (const { change } of this.#all()) {
      if (change.kind === "append") lowest = Math.min(lowest, change.entries[0]?.index ?? lowest);
    }
    return lowest;
  }

  /**
   * Checks that the queue accepts another change.
   *
   * @throws {RollcallError} `disk/failed` if the queue is full; the last addition can exceed the
   *   limit
   */
  requireCapacity(): void {
    if (this.#closing.signal.aborted) throw closed();
    if (this.#waitingBytes < WAITING_BYTES_MAX && this.#queue.length < WAITING_MAX) return;
    const detail = `the disk is too slow: ${this.#waitingBytes} bytes are waiting to be written`;
    throw new RollcallError("disk/failed", detail);
  }

  /** Resolves once `change` and all earlier ones are durable. */
  submit(change: Change): Promise<void> {
    if (this.#closing.signal.aborted) return Promise.reject(closed());
    return new Promise((resolve, reject) => {
      this.#queue.push({ change, resolve, reject });
      if (change.kind === "append") this.#waitingBytes += change.bytes;
      this.#running ??= this.#run();
    });
  }

  /** Rejects the appends whose entries were truncated at `index`. */
  rejectFrom(index: number): void {
    for (const { change, reject } of this.#all()) {
      if (change.kind !== "append" || (change.entries.at(-1)?.index ?? 0) < index) continue;
      reject(
        new RollcallError("disk/failed", "the entries were truncated before they were durable"),
      );
    }
  }

  /** Completes the queue, unless the disk fails. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    // Wait for one microtask, so that all appends from the same synchronous code share the first
    // sync.
    await Promise.resolve();
    while (this.#queue.length > 0) {
      this.#group = this.#takeGroup();
      await this.#complete(this.#group);
      this.#group = [];
      this.#options.disk.settled();
    }
    this.#running = undefined;
  }

  async #complete(group: readonly PendingChange[]): Promise<void> {
    for (let failures = 0; ; failures += 1) {
      try {
        await this.#perform(group);
        if (group[0]?.change.kind !== "withoutRetry") this.#setOutage(undefined);
        for (const { resolve } of group) resolve();
        break;
      } catch (error) {
        if (group[0]?.change.kind === "withoutRetry") {
          for (const { reject } of group) reject(error);
          break;
        }
        this.#setOutage(outageOf(error));
        // The first retry is immediate, since another file may work.
        if (failures > 0) await pause(this.#options.clock, RETRY_MS, this.#closing.signal);
        if (!this.#closing.signal.aborted) continue;
        for (const { reject } of [...group, ...this.#queue.splice(0)]) reject(error);
        break;
      }
    }
    for (const { change } of group) {
      if (change.kind === "append") this.#waitingBytes -= change.bytes;
    }
  }

  #perform(group: readonly PendingChange[]): Promise<void> {
    const { disk } = this.#options;
    const first = group[0]?.change;
    const last = group.at(-1)?.change;
    if (first?.kind === "withoutRetry") return first.run();
    if (last?.kind === "hardState") return disk.saveHardState(last.hardState);

    const entries: WalEntry[] = [];
    for (const { change } of group) {
      if (change.kind === "append") for (const entry of change.entries) entries.push(entry);
    }
    return disk.write(entries, first?.kind === "startSegment" ? first.segmentStart : undefined);
  }

  /** Removes from the queue the first change and those that can be combined with it. */
  #takeGroup(): readonly PendingChange[] {
    let bytes = 0;
    let count = 0;
    for (const { change } of this.#queue) {
      if (change.kind === "append") bytes += change.bytes;
      if (count > 0 && (bytes > BATCH_BYTES_MAX || !this.#canJoin(change))) break;
      count += 1;
    }
    return this.#queue.splice(0, count);
  }

  #canJoin(change: Change): boolean {
    const first = this.#queue[0]?.change.kind;
    if (change.kind === "append") return first === "append" || first === "startSegment";
    return change.kind === "hardState" && first === "hardState";
  }

  #setOutage(outage: Outage | undefined): void {
    const before = this.#outage;
    if (before?.kind === outage?.kind && before?.reason === outage?.reason) return;
    this.#outage = outage;
    if (outage === undefined) this.#options.logger.info("the disk is accepting writes again");
    else this.#options.logger.error("the disk is not accepting writes", { error: outage.reason });
    this.#options.onOutage();
  }

  #all(): readonly PendingChange[] {
    return this.#group.length === 0 ? this.#queue : [...this.#group, ...this.#queue];
  }
}

function outageOf(error: unknown): Outage {
  const cause = error instanceof Error ? error.cause : undefined;
  const code = cause instanceof Error && "code" in cause ? cause.code : undefined;
  const kind = code === "ENOSPC" || code === "EDQUOT" ? "full" : "failed";
  return { kind, reason: messageOf(error) };
}

function closed(): RollcallError {
  return new RollcallError("disk/failed", "the log is closed");
}
