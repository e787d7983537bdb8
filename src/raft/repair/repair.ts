/**
 * Knows whether a running server is damaged, and repairs it. stored-log.ts repairs what a server
 * finds at its start.
 *
 *     a snapshot or an applied entry is corrupt ─► take a new snapshot
 *     an entry throws ─► rebuild the state locally (applier.ts) ─► it throws again ─┐
 *     a majority has another state ─────────────────────────────────────────────────┴► once another server leads: discard all, restart
 *     the leader has continued without the backup that this server has restored ─► discard all, restart
 *
 * A server that has discarded its log is like a new one to its leader, also to one of Consul. The
 * server that leads never discards, so one complete copy remains even if all servers have the same
 * fault.
 */
import { messageOf } from "../../errors/index.ts";
import { RepeatLimit, SerialQueue } from "../../platform/index.ts";
import type { RaftOptions } from "../api.ts";
import type { Applier } from "../applier.ts";
import { votersOf, type Configuration, type ServerId } from "../core/configuration.ts";
import type { RaftCore } from "../core/core.ts";
import { clearDamageMark, NO_DAMAGE, saveDamageMark, type DamageMark } from "./damage-mark.ts";
import { damagedDirectoryOf } from "../snapshots/snapshot-store.ts";
import { latestOf } from "../core/entry.ts";
import { saveKnownVoters } from "./known-voters.ts";
import type { Snapshotter } from "../snapshots/snapshotter.ts";

const VERIFY_INTERVAL_MS = 24 * 3_600_000;
/**
 * The time, in election timeouts, for which a damaged server waits before it discards its state. A
 * leader with the same fault resigns within it. It grows fourfold with each discard.
 */
const LEADER_TIMEOUTS = 2;
const LEADER_WAIT_MAX_MS = 3_600_000;
const VOTERS_RETRY_MS = 10_000;

export interface RepairParts {
  readonly core: RaftCore;
  readonly applier: Pick<Applier<unknown>, "failure">;
  readonly snapshotter: Pick<Snapshotter, "takeThrough">;
  /** Stops Raft, runs the function, and asks the owner for a new start. */
  readonly restart: (prepare: () => Promise<void>) => void;
}

export class Repair implements Disposable {
  readonly #options: RaftOptions<unknown>;
  readonly #parts: RepairParts;
  readonly #warnings: RepeatLimit;
  #mark: DamageMark | undefined;
  /** The writes of the mark and the voters, which must not overtake each other. */
  readonly #writes = new SerialQueue();
  /** The leader that this server has followed without a break while it needs a copy. */
  #source: { readonly term: number; readonly since: number } | undefined;
  #savedConfiguration: Configuration | undefined;
  /** When to retry a failed write of `voters.json`; Infinity if no retry is pending. */
  #votersRetryAt = Number.POSITIVE_INFINITY;
  #hasFailedToSaveVoters = false;
  /** Files that were already set aside at the last daily pass. */
  #oldFiles: readonly string[] = [];
  #timer: Disposable;

  constructor(options: RaftOptions<unknown>, parts: RepairParts, mark: DamageMark | undefined) {
    this.#options = options;
    this.#parts = parts;
    this.#mark = mark;
    this.#warnings = new RepeatLimit(options.clock);
    this.#timer = this.#verifyLater();
  }

  /** Whether a majority has another state. */
  get isStateWrong(): boolean {
    return this.#mark?.isStateWrong === true;
  }

  /** Why the server is damaged; undefined if it is not. */
  get damage(): string | undefined {
    const { applier, core } = this.#parts;
    const { failure } = applier;
    if (failure !== undefined) return `log entry ${failure.index} cannot be applied`;
    if (core.state.hasFailedRestore) return "it has the backup of a restore that has failed";
    const mark = this.#mark;
    if (mark === undefined) return undefined;
    return mark.isStateWrong || !core.hasRecoveredLostEntries ? mark.reason : undefined;
  }

  /**
   * Marks this server as damaged, because its state differs from that of a majority. The mark takes
   * effect at once. Resolves once the mark is on disk.
   */
  markStateWrong(reason: string): Promise<void> {
    const mark = { ...(this.#mark ?? NO_DAMAGE), reason, isStateWrong: true };
    this.#mark = mark;
    return this.#writes.run(() => saveDamageMark(this.#options, mark));
  }

  /** Takes the next step of a repair, if one is needed. Call it after each step of the core. */
  review(hasState: boolean): void {
    const { damage } = this;
    if (damage !== undefined) return this.#reviewDamage(damage);
    const { logger } = this.#options;
    const warn = (error: unknown): void =>
      logger.warn("failed to write to the raft directory", { error: messageOf(error) });
    const { configuration, state } = this.#parts.core;
    // The voters on a disk without a term would look like the remains of a lost log.
    const isKnown = configuration.servers.length > 0 && state.durableTerm > 0;
    const isDue = configuration !== this.#savedConfiguration || state.now >= this.#votersRetryAt;
    if (isDue && isKnown) {
      this.#savedConfiguration = configuration;
      this.#votersRetryAt = Number.POSITIVE_INFINITY;
      const voters = votersOf(configuration).map(({ id }) => id);
      this.#writes
        .run(() => this.#saveVoters(voters))
        .catch((error: unknown) => {
          // Until the first snapshot, only this file shows that a server without a log has run.
          this.#votersRetryAt = state.now + VOTERS_RETRY_MS;
          warn(error);
        });
    }
    if (this.#mark === undefined || !hasState) return;
    this.#mark = undefined;
    logger.info("the repair is complete");
    this.#writes.run(() => clearDamageMark(this.#options)).catch(warn);
  }

  /** Resolves once no file is being written. */
  get idle(): Promise<void> {
    return this.#writes.idle;
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
  }

  async #saveVoters(voters: readonly ServerId[]): Promise<void> {
    try {
      await saveKnownVoters(this.#options, voters, { isRetry: this.#hasFailedToSaveVoters });
      this.#hasFailedToSaveVoters = false;
    } catch (error) {
      this.#hasFailedToSaveVoters = true;
      throw error;
    }
  }

  #reviewDamage(reason: string): void {
    const { clock, logger, electionTimeoutMs } = this.#options;
    const { core, applier } = this.#parts;
    const { leader, term, lastContactAt = 0, state } = core;
    // Usually a server follows a leader for a while before it discards its state. After a failed
    // restore it refuses the requests of that leader, so it discards its state at once.
    if (state.hasFailedRestore) return this.#startDiscard(reason);
    if (leader === undefined) {
      this.#source = undefined;
      if (state.now < state.refuseVotesUntil || this.#warnings.admit() === undefined) return;
      const advice =
        applier.failure === undefined
          ? 'Start the other servers. If their data is lost, run "rollcall recover"'
          : 'If it fails on all servers, add its index to "raft/skipped-entries" on each one and restart them';
      logger.error(`this server is damaged, and no leader can repair it. ${advice}`, { reason });
      return;
    }
    if (!this.isStateWrong && applier.failure?.isRepeated !== true) return;
    if (this.#source?.term !== term) this.#source = { term, since: clock.now() };
    const waitMs = LEADER_TIMEOUTS * electionTimeoutMs * 4 ** (this.#mark?.discards ?? 0);
    const hasLedMs = lastContactAt - this.#source.since;
    if (hasLedMs >= Math.min(waitMs, LEADER_WAIT_MAX_MS)) this.#startDiscard(reason);
  }

  /**
   * Begins to discard this server's state, unless a snapshot is arriving. The server still votes as
   * if it had the log that it discards.
   */
  #startDiscard(reason: string): void {
    const { core, restart } = this.#parts;
    const { installing, log, lost: lostBefore } = core.state;
    if (installing > 0) return;
    const { logger } = this.#options;
    logger.warn("setting this server's state aside to fetch the leader's", { reason });
    const lost = latestOf(lostBefore, log.last);
    const discards = (this.#mark?.discards ?? 0) + 1;
    restart(() => this.#discard({ reason, lost, isStateWrong: true, discards }));
  }

  /**
   * Discards all snapshots and the log. The damage mark is saved first, so that a server that
   * crashes halfway discards the rest at its next start.
   */
  async #discard(mark: DamageMark): Promise<void> {
    const { snapshots, wal } = this.#options;
    await saveDamageMark(this.#options, mark);
    for (let stored = snapshots.newest; stored !== undefined; stored = snapshots.newest) {
      await snapshots.setAside(stored);
    }
    await wal.resetTo(0, 0);
    await saveDamageMark(this.#options, { ...mark, isStateWrong: false });
  }

  #verifyLater(): Disposable {
    const { clock, logger, verifyIntervalMs = VERIFY_INTERVAL_MS } = this.#options;
    return clock.after(verifyIntervalMs, () => {
      this.#timer = this.#verifyLater();
      this.#verifyFiles().catch((error: unknown) => {
        logger.error("failed to verify the raft directory", { error: messageOf(error) });
      });
    });
  }

  /**
   * Reads all files, so that damage is found while the state in memory and the other copies are
   * good.
   */
  async #verifyFiles(): Promise<void> {
    const { snapshots, wal, disk, directory } = this.#options;
    const { core, snapshotter } = this.#parts;
    for (const stored of snapshots.all) await snapshots.verify(stored);
    snapshotter.takeThrough(core.state.log.snapshot.index);
    snapshotter.takeThrough(await wal.verify());
    if (this.damage !== undefined) return;
    const aside = damagedDirectoryOf(directory);
    for (const name of this.#oldFiles) await disk.remove(`${aside}/${name}`);
    this.#oldFiles = ((await disk.list(aside)) ?? []).map(({ name }) => name);
  }
}
