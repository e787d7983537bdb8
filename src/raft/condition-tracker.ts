/**
 * Computes a server's condition (current, behind, stalled or damaged) and the age of its state,
 * from Raft's components.
 */
import { messageOf } from "../errors/index.ts";
import type { RaftOptions } from "./api.ts";
import type { Applier } from "./applier.ts";
import { CatchUp } from "./catch-up.ts";
import { conditionOf, type Condition } from "./condition.ts";
import type { RaftCore } from "./core/core.ts";
import type { Impairment, Role } from "./core/effects.ts";
import type { Index } from "./core/entry.ts";
import { saveLastContact, type LastContact } from "./last-contact.ts";
import type { Request } from "./core/messages.ts";
import type { Repair } from "./repair/repair.ts";

/**
 * The age of its state, in election timeouts, above which a server reports the condition `behind`.
 * The age is the time since it was last known to have all acknowledged writes.
 */
const OLD_TIMEOUTS = 2;
const STALL_TEXTS = { full: "its disk is full", failed: "its disk fails or hangs" } as const;

export interface TrackedParts {
  readonly core: RaftCore;
  readonly applier: Pick<Applier<unknown>, "applied" | "failure" | "hasState" | "isInCommand">;
  readonly repair: Pick<Repair, "damage" | "isStateWrong">;
  /** The last contact with a leader before the server was restarted, as stored on disk. */
  readonly earlierContact: LastContact | undefined;
}

export class ConditionTracker {
  /**
   * The reason why the server temporarily cannot keep up with the log, if the cause is outside of
   * Raft, such as a full heap. Undefined otherwise.
   */
  stall: string | undefined;
  /**
   * Whether the server has stopped Raft in order to repair itself, for example after it has found a
   * corrupt file.
   */
  isRestarting = false;
  readonly #options: RaftOptions<unknown>;
  readonly #parts: TrackedParts;
  readonly #catchUp: CatchUp;
  /**
   * Whether this server has tried to start an election since its start, which means that it found
   * no leader for an election timeout.
   */
  #hasCampaigned = false;
  /**
   * The time until which a majority accepted this server as leader, as of the last time that it
   * stopped leading. `onRole` compares it with the core's `ledUntil` to notice that another period
   * of leadership has ended.
   */
  #ledUntil = Number.NEGATIVE_INFINITY;

  constructor(options: RaftOptions<unknown>, parts: TrackedParts) {
    this.#options = options;
    this.#parts = parts;
    this.#catchUp = new CatchUp(options.electionTimeoutMs, parts.earlierContact?.commitIndex);
  }

  get condition(): Condition {
    const { core, repair } = this.#parts;
    return conditionOf({
      damage: repair.damage ?? (this.isRestarting ? "a stored file is corrupt" : undefined),
      stall: this.#stall,
      hasState: this.#hasState,
      hasLeader: core.leader !== undefined,
      isOld: (this.stateAgeMs ?? Infinity) > OLD_TIMEOUTS * this.#options.electionTimeoutMs,
    });
  }

  /**
   * The fault of this server that the Raft algorithm must be told about: `damaged` if its state is
   * wrong or it failed to apply an entry, `stalled` if its disk or memory keeps it from working,
   * and otherwise undefined. Lost log entries are not reported here, because the core tracks them
   * itself.
   */
  get impairment(): Impairment | undefined {
    const { applier, repair } = this.#parts;
    if (repair.isStateWrong || applier.failure !== undefined) return "damaged";
    return this.#stall === undefined ? undefined : "stalled";
  }

  get isStateCorrect(): boolean {
    const { applier, repair, core } = this.#parts;
    return applier.hasState && !repair.isStateWrong && !core.state.hasFailedRestore;
  }

  /**
   * The milliseconds since this server last had contact with a leader; 0 on the leader, and
   * undefined if it is unknown.
   */
  get lastContactMs(): number | undefined {
    const { role, lastContactAt } = this.#parts.core;
    if (role === "leader") return 0;
    if (lastContactAt !== undefined) return this.#options.clock.now() - lastContactAt;
    return this.#msSinceEarlierContact();
  }

  /**
   * The milliseconds since this server's state was last known to have all acknowledged writes;
   * undefined if it is unknown.
   */
  get stateAgeMs(): number | undefined {
    const { clock, heartbeatTimeoutMs } = this.#options;
    const { core, applier } = this.#parts;
    const { state } = core;
    const now = clock.now();
    // Followers use the time at which their state was last known to be current. So does a new
    // leader until it has applied its own first entry, because until then it can lack writes that
    // the previous leader acknowledged.
    if (state.leadership === undefined || applier.applied.index < state.leadership.firstIndex) {
      const at = this.#catchUp.currentAt(applier.applied.index);
      return at === undefined ? this.#msSinceEarlierContact() : now - at;
    }
    // A leader that was paused may have lost its majority without having noticed. So if its
    // heartbeat is overdue, its state counts as aging, instead of having the age 0.
    const isLate =
      now - state.leadership.heartbeatAt > heartbeatTimeoutMs / 2 && state.voters.length > 1;
    return isLate ? now - Math.max(state.acceptedAt, state.leadership.since) : 0;
  }

  /**
   * Reads the leader's commit index from one of its requests, to learn how far this server is
   * behind. The index is valid even if the Raft core refuses the entries of the request.
   */
  onRequest(request: Request): void {
    if (request.kind !== "appendEntries" && request.kind !== "installSnapshot") return;
    if (request.term < this.#parts.core.term) return;
    const { index } = this.#parts.applier.applied;
    const now = this.#options.clock.now();
    // The leader may have committed further entries since it took the snapshot, so a snapshot does
    // not prove that the state is current.
    if (request.kind === "installSnapshot") this.#catchUp.report(request.lastIndex, index, now);
    else this.#catchUp.receive(request.readIndex ?? request.commitIndex, index, now);
  }

  onCommit(index: Index): void {
    const { core, applier } = this.#parts;
    if (core.role === "leader") this.#catchUp.report(index, applier.applied.index, core.state.now);
  }

  onRole(role: Role): void {
    const { core, applier } = this.#parts;
    const { ledUntil, commitIndex, log } = core.state;
    if (ledUntil > this.#ledUntil) {
      this.#ledUntil = ledUntil;
      // This server has just stopped leading, and records that its state had all acknowledged
      // writes at the time `ledUntil`. That is true of the applied index, because a leader applies
      // a write before it acknowledges it. The exception is a new leader that has applied no entry
      // of the commit index's term. It can lack writes that its predecessor acknowledged, so the
      // record takes effect only once it has applied the log up to the commit index.
      const { index, term } = applier.applied;
      this.#catchUp.confirm(
        term === log.termAt(commitIndex) ? index : commitIndex,
        ledUntil,
        index,
      );
    }
    if (role !== "preCandidate" && role !== "candidate") return;
    this.#hasCampaigned = true;
    void this.saveLastContact();
  }

  /**
   * Writes to `last-contact.json` when this server's state last had all acknowledged writes, so
   * that it can report the age of its state after a restart. Keeps the existing file if the server
   * has had no contact with a leader since its start, or has not caught up.
   */
  async saveLastContact(): Promise<void> {
    const { clock, logger } = this.#options;
    const { role, lastContactAt, commitIndex, state } = this.#parts.core;
    const ageMs = this.stateAgeMs;
    if (role !== "leader" && lastContactAt === undefined) return;
    if (ageMs === undefined || !this.#hasState) return;
    const { index, term } = state.log.last;
    const contact = { commitIndex, last: { index, term }, wallMs: clock.wallMs() - ageMs };
    try {
      await saveLastContact(this.#options, contact);
    } catch (error) {
      logger.warn("failed to write last-contact.json", { error: messageOf(error) });
    }
  }

  get #stall(): string | undefined {
    const { state } = this.#options.wal;
    return state === "ok" || state.kind === "corrupt" ? this.stall : STALL_TEXTS[state.kind];
  }

  /**
   * Whether reads may be answered from the local state. A server that has stopped applying the log
   * does not answer them while there is a leader, because the leader can answer stale reads with
   * newer data.
   */
  get #hasState(): boolean {
    const { core, applier } = this.#parts;
    const { index } = applier.applied;
    if (this.isRestarting || !this.isStateCorrect || !this.#catchUp.hasCaughtUp(index)) {
      return false;
    }
    const { leader, refusedLeader, term } = core.state;
    const hasLeader = leader !== undefined || (refusedLeader?.term ?? -1) >= term;
    return !hasLeader || applier.isInCommand || this.#catchUp.isApplying(index);
  }

  /**
   * Returns the time since the last contact with a leader before the restart, as stored on disk.
   * Returns undefined until this server has given up waiting for a leader and tried to start an
   * election, and until it has applied all entries that were committed at that contact.
   */
  #msSinceEarlierContact(): number | undefined {
    const { earlierContact: contact, applier } = this.#parts;
    if (contact === undefined || !this.#hasCampaigned) return undefined;
    if (applier.applied.index < contact.commitIndex) return undefined;
    return Math.max(0, this.#options.clock.wallMs() - contact.wallMs);
  }
}
