/**
 * Applies committed entries to the state machine in log order and resolves the calls that wait for them.
 *
 * Yields to the scheduler, so that a long backlog does not delay heartbeats. Snapshots are
 * restored in order with the entries.
 */
import { paced, type Scheduler } from "../platform/index.ts";
import { RaftError, type SnapshotStore, type StateMachine, type StoredSnapshot } from "./api.ts";
import { fromWalEntry, type Entry, type Index, type Position, type Term } from "./entry.ts";
import type { Wal } from "./wal/index.ts";

/** Entries that a server reads from the log at once. */
export const READ_BYTES_MAX = 256 * 1024;

export interface ApplierOptions<Result> {
  readonly scheduler: Scheduler;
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
    while (this.#stopReason === undefined) {
      if (this.#snapshot !== undefined) await this.#restoreSnapshot(this.#snapshot);
      else if (this.#applied.index < this.#commitIndex) await this.#applyBatch();
      else {
        // There is no await before the return, so a later commit starts a new run.
        this.#isRunning = false;
        return;
      }
    }
  }

  async #restoreSnapshot(snapshot: PendingSnapshot): Promise<void> {
    const { scheduler, snapshots, stateMachine } = this.#options;
    if (snapshot.index > this.#applied.index) {
      if (snapshot.install !== undefined) snapshot.install();
      else await stateMachine.restore(paced(snapshots.read(snapshot), scheduler, "snapshots"));
      this.#advanceTo(snapshot);
    }
    if (this.#snapshot === snapshot) this.#snapshot = undefined;
  }

  async #applyBatch(): Promise<void> {
    const { scheduler, wal } = this.#options;
    const from = this.#applied.index + 1;
    const stored = await wal.read(from, this.#commitIndex, READ_BYTES_MAX);
    for (const entry of stored) {
      const turn = scheduler.yield("liveness", "log");
      if (turn !== undefined) await turn;
      // A snapshot may have arrived in the meantime.
      if (this.#stopReason !== undefined || this.#snapshot !== undefined) return;
      this.#applyOne(fromWalEntry(entry));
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
