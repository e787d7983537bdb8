/**
 * Applies committed entries to the state machine in log order and resolves the calls that wait for them.
 *
 * Yields to the event loop every few milliseconds, so that a long backlog does not delay heartbeats. Snapshots are
 * restored in order with the entries.
 */
import type { Clock } from "../platform/index.ts";
import { RaftError, type SnapshotStore, type StateMachine, type StoredSnapshot } from "./api.ts";
import { fromWalEntry, type Entry, type Index, type Position, type Term } from "./entry.ts";
import { nonBlocking, YIELD_INTERVAL_MS } from "./snapshot-stream.ts";
import type { Wal } from "./wal/index.ts";

/** Entries that a running server reads from the log at once. */
export const READ_BYTES_MAX = 256 * 1024;
/** After an entry of this duration, a pause of a tenth of it follows: Node accepts only one new connection in each iteration. */
const LONG_ENTRY_MS = 50;
const PAUSE_FRACTION = 0.1;

export interface ApplierOptions<Result> {
  readonly clock: Clock;
  readonly wal: Wal;
  readonly snapshots: SnapshotStore;
  readonly stateMachine: StateMachine<Result>;
  /** The log or a snapshot is unreadable: the server must stop. */
  readonly onFailure: (error: Error) => void;
}

interface PendingResult<Result> {
  readonly term: Term;
  readonly resolve: (result: Result | undefined) => void;
  readonly reject: (error: Error) => void;
}
interface IndexWaiter {
  readonly index: Index;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

interface PendingSnapshot extends StoredSnapshot {
  readonly install: (() => void) | undefined;
}

export class Applier<Result> {
  readonly #options: ApplierOptions<Result>;
  /** Time taken to apply the latest entry. A pause follows a slow one. */
  #lastEntryMs = 0;
  /** Calls that wait for the result of an entry, by its index. */
  readonly #results = new Map<Index, PendingResult<Result>>();
  #waiters: IndexWaiter[] = [];
  #applied: Position;
  #commitIndex: Index;
  #snapshot: PendingSnapshot | undefined;
  #isRunning = false;
  #stopReason: Error | undefined;

  constructor(options: ApplierOptions<Result>, applied: Position) {
    this.#options = options;
    this.#applied = applied;
    this.#commitIndex = applied.index;
  }

  get applied(): Position {
    return this.#applied;
  }

  /** Resolves with the result of the entry; undefined if it is not a command. */
  waitForResult({ index, term }: Position): Promise<Result | undefined> {
    if (this.#stopReason !== undefined) return Promise.reject(this.#stopReason);
    return new Promise((resolve, reject) => this.#results.set(index, { term, resolve, reject }));
  }

  async waitForIndex(index: Index): Promise<void> {
    if (this.#stopReason !== undefined) throw this.#stopReason;
    if (this.#applied.index >= index) return;
    await new Promise<void>((resolve, reject) => this.#waiters.push({ index, resolve, reject }));
  }

  commit(index: Index): void {
    this.#commitIndex = Math.max(this.#commitIndex, index);
    this.#run();
  }

  /** @param install updates the state machine directly, so that the snapshot need not be read */
  restore(snapshot: StoredSnapshot, install?: () => void): void {
    this.#snapshot = { ...snapshot, install };
    this.#run();
  }

  /** Rejects all calls that wait for a result: the outcome of their entries is unknown, or replaced by a snapshot. */
  rejectPending(
    reason: "leadershipLost" | "restored" | "diskOutage" | "stopped",
    detail?: string,
  ): void {
    const error = new RaftError(reason, detail);
    for (const { reject } of this.#results.values()) reject(error);
    this.#results.clear();
  }

  stop(error: Error): void {
    if (this.#stopReason !== undefined) return;
    this.#stopReason = error;
    this.rejectPending("stopped");
    for (const { reject } of this.#waiters) reject(error);
    this.#waiters = [];
  }

  #run(): void {
    if (this.#isRunning || this.#stopReason !== undefined) return;
    this.#isRunning = true;
    this.#loop().catch((error: unknown) => {
      if (this.#stopReason === undefined) this.#options.onFailure(error as Error);
    });
  }

  async #loop(): Promise<void> {
    const { clock } = this.#options;
    let startedAt = clock.now();
    while (this.#stopReason === undefined) {
      if (this.#snapshot !== undefined) await this.#restoreSnapshot(this.#snapshot);
      else if (this.#applied.index < this.#commitIndex) await this.#applyBatch();
      else {
        // There is no await before the return, so a later commit starts a new run.
        this.#isRunning = false;
        return;
      }
      if (clock.now() - startedAt < YIELD_INTERVAL_MS) continue;
      const pauseMs = this.#lastEntryMs < LONG_ENTRY_MS ? 0 : PAUSE_FRACTION * this.#lastEntryMs;
      this.#lastEntryMs = 0;
      await new Promise<void>((resume) => clock.after(pauseMs, resume));
      startedAt = clock.now();
    }
  }

  async #restoreSnapshot(snapshot: PendingSnapshot): Promise<void> {
    const { clock, snapshots, stateMachine } = this.#options;
    if (snapshot.index > this.#applied.index) {
      if (snapshot.install !== undefined) snapshot.install();
      else await stateMachine.restore(nonBlocking(snapshots.read(snapshot), clock));
      this.#advanceTo(snapshot);
    }
    if (this.#snapshot === snapshot) this.#snapshot = undefined;
  }

  async #applyBatch(): Promise<void> {
    const { clock, wal } = this.#options;
    const from = this.#applied.index + 1;
    const stored = await wal.read(from, this.#commitIndex, READ_BYTES_MAX);
    let now = clock.now();
    const yieldAt = now + YIELD_INTERVAL_MS;
    for (const entry of stored) {
      // A snapshot may have arrived in the meantime.
      if (this.#stopReason !== undefined || this.#snapshot !== undefined) return;
      this.#applyOne(fromWalEntry(entry));
      const before = now;
      now = clock.now();
      this.#lastEntryMs = now - before;
      if (now >= yieldAt) return;
    }
  }

  #applyOne(entry: Entry): void {
    const { index, term } = entry;
    const result = entry.type === "command" ? this.#options.stateMachine.apply(entry) : undefined;
    const pending = this.#results.get(index);
    this.#results.delete(index);
    if (pending?.term === term) pending.resolve(result);
    else pending?.reject(new RaftError("leadershipLost"));
    this.#advanceTo(entry);
  }

  #advanceTo({ index, term }: Position): void {
    this.#applied = { index, term };
    if (this.#waiters.length > 0) {
      const due = this.#waiters.filter((waiter) => waiter.index <= index);
      this.#waiters = this.#waiters.filter((waiter) => waiter.index > index);
      for (const { resolve } of due) resolve();
    }
  }
}
