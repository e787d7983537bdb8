/**
 * Takes snapshots of the local state machine, and yields to the event loop between slices. Checks
 * at random intervals whether one is due, so that servers do not take them at the same time.
 */
import { messageOf } from "../../errors/index.ts";
import {
  paced,
  type Clock,
  type Logger,
  type Random,
  type Scheduler,
} from "../../platform/index.ts";
import { RaftError, type SnapshotStore, type StateMachine, type StoredSnapshot } from "../api.ts";
import type { Index, Position } from "../core/entry.ts";
import type { RaftLog } from "../core/raft-log.ts";
import { writeSnapshot } from "./snapshot-stream.ts";

/** The fewest new entries for an early snapshot. Applying fewer adds little to a restart. */
const EARLY_ENTRIES_MIN = 256;
/**
 * The size of a typical entry. Entries are counted instead of their bytes, because the time to
 * apply a log depends mostly on its length.
 */
const TYPICAL_ENTRY_BYTES = 256;

export interface SnapshotterOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
  readonly snapshots: SnapshotStore;
  readonly stateMachine: StateMachine<unknown>;
  /**
   * The least time between two checks whether a snapshot is due. The actual time is random, and up
   * to twice as long.
   */
  readonly intervalMs: number;
  /** The number of entries that must be applied after a snapshot before the next one is due. */
  readonly threshold: number;
  /** Whether a snapshot is also due before `threshold`, once the log has outgrown the state. */
  readonly takesEarly: boolean;
  /** Returns `BEFORE_FIRST` while the state must not be stored. */
  readonly applied: () => Position;
  readonly log: Pick<RaftLog, "configurationAt" | "configurationIndex">;
  readonly onTaken: (snapshot: StoredSnapshot) => void;
}

export class Snapshotter implements Disposable {
  readonly #options: SnapshotterOptions;
  #timer: Disposable | undefined;
  #taking: Promise<StoredSnapshot> | undefined;
  #isStopped = false;
  /** The index that the next snapshot must cover, because damaged files lack entries up to it. */
  #requiredIndex: Index = 0;

  constructor(options: SnapshotterOptions) {
    this.#options = options;
    this.#scheduleCheck();
  }

  /**
   * Takes a snapshot now. Concurrent calls share one.
   *
   * @throws {RaftError} if there is nothing new, or a configuration is not applied yet
   */
  take(): Promise<StoredSnapshot> {
    this.#taking ??= this.#take().finally(() => (this.#taking = undefined));
    return this.#taking;
  }

  /** Takes a snapshot, now or at the next checks, until one contains this index. */
  takeThrough(index: Index): void {
    this.#requiredIndex = Math.max(this.#requiredIndex, index);
    if (this.#isRequired && this.#taking === undefined) void this.#takeIfDue();
  }

  /** Resolves once no snapshot is being taken. */
  async idle(): Promise<void> {
    await this.#taking?.catch(() => undefined);
  }

  get #isRequired(): boolean {
    return (this.#options.snapshots.newest?.index ?? 0) < this.#requiredIndex;
  }

  [Symbol.dispose](): void {
    this.#isStopped = true;
    this.#timer?.[Symbol.dispose]();
  }

  #scheduleCheck(): void {
    const { clock, random, intervalMs } = this.#options;
    if (this.#isStopped) return;
    this.#timer = clock.after(intervalMs * (1 + random.float()), () => {
      void this.#takeIfDue().finally(() => this.#scheduleCheck());
    });
  }

  /**
   * Returns the number of new entries at which a snapshot is due. A restart loads a small state
   * faster than it applies a long log. An early snapshot takes nothing from a slow follower,
   * because the log keeps its trailing entries.
   */
  #dueCount(): number {
    const { snapshots, threshold, takesEarly } = this.#options;
    if (this.#isRequired) return 1;
    if (!takesEarly) return threshold;

    const outgrownCount = (snapshots.newest?.sizeBytes ?? 0) / TYPICAL_ENTRY_BYTES;
    return Math.min(threshold, Math.max(EARLY_ENTRIES_MIN, outgrownCount));
  }

  async #takeIfDue(): Promise<void> {
    const { applied, snapshots, logger } = this.#options;
    if (applied().index - (snapshots.newest?.index ?? 0) < this.#dueCount()) return;
    try {
      await this.take();
    } catch (error) {
      logger.warn("failed to take snapshot", { error: messageOf(error) });
    }
  }

  async #take(): Promise<StoredSnapshot> {
    const { snapshots, stateMachine, applied, log, onTaken } = this.#options;
    const { index, term } = applied();
    if (index <= (snapshots.newest?.index ?? 0)) throw new RaftError("nothingToSnapshot");
    // Usually no snapshot is taken while a configuration change is not applied yet. A required
    // snapshot is the exception, because the change can wait for a new voter that needs it.
    if (log.configurationIndex > index && !this.#isRequired) {
      throw new RaftError("configurationPending");
    }
    const { configuration, index: configurationIndex } = log.configurationAt(index);
    // Capture the state before any await, because only now is it the state at `index`.
    const slices = this.#untilStopped(stateMachine.snapshot());
    const meta = { index, term, configuration, configurationIndex };
    const snapshot = await writeSnapshot(snapshots, meta, slices);
    if (!this.#isStopped) onTaken(snapshot);
    return snapshot;
  }

  async *#untilStopped(
    slices: ReturnType<StateMachine<unknown>["snapshot"]>,
  ): AsyncGenerator<Uint8Array, void> {
    for await (const slice of paced(slices, this.#options.scheduler, "snapshots")) {
      if (this.#isStopped) throw new RaftError("shutdown");
      yield slice;
    }
  }
}
