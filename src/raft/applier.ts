/**
 * Applies committed entries to the state machine in log order and resolves the calls that wait for
 * them.
 *
 * Yields to the scheduler, so that neither a long backlog nor a long command delays heartbeats.
 * Snapshots are restored in order with the entries.
 *
 * An entry that throws may have changed a part of the state. The applier rebuilds the state from
 * the newest snapshot and the log, and tries again. After a second exception it rebuilds the state
 * before that entry, and applies nothing further.
 */
import { strict as assert } from "node:assert";
import type { Steps } from "../collections/index.ts";
import { messageOf, RollcallError } from "../errors/index.ts";
import { paced, type Logger, type Scheduler } from "../platform/index.ts";
import { RaftError, type SnapshotStore, type StateMachine, type StoredSnapshot } from "./api.ts";
import {
  BEFORE_FIRST,
  fromWalEntry,
  type Entry,
  type Index,
  type Position,
  type Term,
} from "./core/entry.ts";
import type { Caller } from "./pending-calls.ts";
import { restoreNewestSnapshot } from "./snapshots/snapshot-stream.ts";
import type { Wal } from "./wal/index.ts";

/** The size of the entries that a server reads from the log at once. */
export const READ_BYTES_MAX = 256 * 1024;

export interface ApplierOptions<Result> {
  readonly scheduler: Scheduler;
  readonly wal: Wal;
  readonly snapshots: SnapshotStore;
  readonly stateMachine: StateMachine<Result>;
  readonly logger: Logger;
  /** The indexes of the entries that the operator has excluded from being applied. */
  readonly skipped: ReadonlySet<Index>;
  /**
   * Resolves once no snapshot is being taken, since that would compact the log, and the newest one
   * is no backup of a failed restore.
   */
  readonly beforeRebuild: () => Promise<void>;
  /** Called when `failure` or `hasState` has changed. */
  readonly onChange: () => void;
  /** Called when there is nothing more to apply. */
  readonly onIdle: () => void;
  /** The log or a snapshot is unreadable: the server must stop. */
  readonly onFailure: (error: Error) => void;
}

/** An entry that has thrown. */
export interface ApplyFailure {
  readonly index: Index;
  readonly isRepeated: boolean;
}

interface PendingResult<Result> {
  readonly term: Term;
  readonly caller: Caller<Result | undefined>;
}
interface IndexWaiter extends Caller<void> {
  readonly index: Index;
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
  #failure: ApplyFailure | undefined;
  #needsRebuild = false;
  /** The highest applied index before an exception. A rebuild can fail at an earlier entry. */
  #rebuildTo: Index = 0;
  #isRunning = false;
  #isInCommand = false;
  #idle: Promise<void> = Promise.resolve();
  #stopReason: Error | undefined;

  constructor(options: ApplierOptions<Result>, applied: Position) {
    this.#options = options;
    this.#applied = applied;
    this.#commitIndex = applied.index;
  }

  get applied(): Position {
    return this.#applied;
  }

  /**
   * A promise to await after `stop`. It resolves once the applier no longer changes the state
   * machine.
   */
  get idle(): Promise<void> {
    return this.#idle;
  }

  /**
   * The entry that has thrown an exception, if any. It is cleared when that entry is applied, or
   * when a snapshot replaces the entry.
   */
  get failure(): ApplyFailure | undefined {
    return this.#failure;
  }

  /**
   * Whether the state machine has a usable state. After an entry has thrown an exception, this is
   * false until the state before that entry is rebuilt.
   */
  get hasState(): boolean {
    return !this.#needsRebuild && this.#applied.index >= this.#rebuildTo;
  }

  /** Whether a long command makes progress, although `applied` does not change. */
  get isInCommand(): boolean {
    return this.#isInCommand;
  }

  get #lastToApply(): Index {
    return this.#failure?.isRepeated === true ? this.#failure.index - 1 : this.#commitIndex;
  }

  /** Gives a caller the result of an entry once it is applied; undefined if it is not a command. */
  reportResult({ index, term }: Position, caller: Caller<Result | undefined>): void {
    if (this.#stopReason !== undefined) caller.reject(this.#stopReason);
    else this.#results.set(index, { term, caller });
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

  /**
   * Schedules the replacement of the state by a snapshot.
   *
   * @param install updates the state machine directly, so that the snapshot need not be read
   */
  restore(snapshot: StoredSnapshot, install?: () => void): void {
    this.#snapshot = { ...snapshot, install };
    this.#run();
  }

  /**
   * Rejects all calls that wait for a result: the outcome of their entries is unknown, or replaced
   * by a snapshot.
   */
  rejectPending(
    reason: "leadershipLost" | "restored" | "diskOutage" | "stopped",
    detail?: string,
  ): void {
    const error = new RaftError(reason, detail);
    for (const { caller } of this.#results.values()) caller.reject(error);
    this.#results.clear();
  }

  stop(error: Error): void {
    if (this.#stopReason !== undefined) return;
    this.#stopReason = error;
    this.rejectPending("stopped");
    this.#rejectWaiters(error);
  }

  #rejectWaiters(error: Error): void {
    for (const { reject } of this.#waiters) reject(error);
    this.#waiters = [];
  }

  #run(): void {
    if (this.#isRunning || this.#stopReason !== undefined) return;
    this.#isRunning = true;
    this.#idle = this.#loop().catch((error: unknown) => {
      if (this.#stopReason === undefined) this.#options.onFailure(error as Error);
    });
  }

  async #loop(): Promise<void> {
    while (this.#stopReason === undefined) {
      if (this.#snapshot !== undefined) await this.#restoreSnapshot(this.#snapshot);
      else if (this.#needsRebuild) await this.#rebuild();
      else if (this.#applied.index < this.#lastToApply) await this.#applyBatch();
      else {
        // There is no await before the return, so a later commit starts a new run.
        this.#isRunning = false;
        return this.#options.onIdle();
      }
    }
  }

  async #restoreSnapshot(snapshot: PendingSnapshot): Promise<void> {
    const { scheduler, snapshots, stateMachine } = this.#options;
    if (snapshot.index > this.#applied.index) {
      if (snapshot.install !== undefined) snapshot.install();
      else await stateMachine.restore(paced(snapshots.read(snapshot), scheduler, "snapshots"));
      this.#needsRebuild = false;
      this.#advanceTo(snapshot);
    }
    if (this.#snapshot === snapshot) this.#snapshot = undefined;
  }

  async #rebuild(): Promise<void> {
    const { wal, stateMachine, beforeRebuild } = this.#options;
    await beforeRebuild();
    const snapshot = await restoreNewestSnapshot(this.#options);
    if (snapshot === undefined) stateMachine.reset();
    const { index, term } = snapshot ?? BEFORE_FIRST;
    if (wal.firstIndex > index + 1 && this.#snapshot === undefined) {
      throw new RollcallError("disk/failed", `the log does not continue after entry ${index}`);
    }
    this.#needsRebuild = false;
    this.#applied = BEFORE_FIRST;
    this.#advanceTo({ index, term });
  }

  async #applyBatch(): Promise<void> {
    const { scheduler, wal } = this.#options;
    const from = this.#applied.index + 1;
    const stored = await wal.read(from, this.#lastToApply, READ_BYTES_MAX);
    for (const entry of stored) {
      const turn = scheduler.yield("liveness", "log");
      if (turn !== undefined) await turn;
      // A snapshot may have arrived in the meantime.
      if (this.#stopReason !== undefined || this.#snapshot !== undefined) return;
      const steps = this.#applyOne(fromWalEntry(entry));
      while ((this.#isInCommand = steps.next().done !== true)) {
        await scheduler.wait("liveness", "long commands");
        if (this.#stopReason !== undefined) return;
      }
      if (this.#needsRebuild) return;
    }
  }

  *#applyOne(entry: Entry): Steps {
    const { index, term } = entry;
    const { stateMachine, skipped, logger } = this.#options;
    assert(index === this.#applied.index + 1, "entries are applied in order");
    assert(index <= this.#commitIndex, "only committed entries are applied");
    const isSkipped = skipped.size > 0 && skipped.has(index);
    if (isSkipped) logger.warn("skipped a log entry listed in raft/skipped-entries", { index });
    let result: Result | undefined;
    try {
      if (entry.type === "command" && !isSkipped) {
        result = stateMachine.applyInSteps
          ? yield* stateMachine.applyInSteps(entry)
          : stateMachine.apply(entry);
      }
    } catch (error) {
      return this.#onException(index, error);
    }
    const pending = this.#results.get(index);
    this.#results.delete(index);
    if (pending?.term === term && !isSkipped) pending.caller.resolve(result);
    else pending?.caller.reject(new RaftError("leadershipLost"));
    this.#advanceTo(entry);
  }

  #onException(index: Index, error: unknown): void {
    const { logger, onChange } = this.#options;
    const isRepeated = this.#failure !== undefined;
    this.#failure = { index, isRepeated };
    this.#needsRebuild = true;
    this.#rebuildTo = Math.max(this.#rebuildTo, index - 1);
    const next = isRepeated ? "applying no further entries" : "rebuilding the state";
    const stack = error instanceof Error ? error.stack : messageOf(error);
    logger.error(`failed to apply a log entry; ${next}`, { index, error: stack });
    this.#rejectWaiters(new RaftError("notLeader"));
    onChange();
  }

  #advanceTo({ index, term }: Position): void {
    assert(index >= this.#applied.index, "only a rebuild lowers the applied index");
    this.#applied = { index, term };
    if (this.#failure !== undefined && this.hasState) {
      if (index >= this.#failure.index) this.#failure = undefined;
      this.#options.onChange();
    }
    if (this.#waiters.length > 0) {
      const due = this.#waiters.filter((waiter) => waiter.index <= index);
      this.#waiters = this.#waiters.filter((waiter) => waiter.index > index);
      for (const { resolve } of due) resolve();
    }
  }
}
