/**
 * The state of the core. Emits effects, and defers those that depend on writes that are not yet
 * durable.
 *
 * The other files of the core are functions over this state. Only they change it.
 *
 * A field whose name ends in `At`, `Until` or `Since` is a time on the monotonic clock, in
 * milliseconds. -Infinity means that the event has not happened.
 *
 * Invariants:
 *
 * 1. `term` never decreases. Within a term, `vote` does not change once it is set.
 * 2. `commitIndex` never decreases, and committed entries are never truncated.
 * 3. `leadership` is defined exactly while this server is leader, and belongs to `term`.
 * 4. A reply is sent only after everything that it promises is durable.
 */
import type { Instant, Random } from "../../platform/index.ts";
import {
  isVoter,
  quorumValue,
  serverOf,
  type Change,
  type Server,
  type ServerId,
} from "./configuration.ts";
import type {
  CallId,
  Effect,
  HardState,
  Impairment,
  RefusalReason,
  Role,
  SentRequest,
  Ticket,
} from "./effects.ts";
import type { Entry, Index, Position, Term } from "./entry.ts";
import { RaftLog, type SnapshotMeta, type StoredLog } from "./raft-log.ts";
import type { Rules } from "./rules.ts";

/** The timeouts of the core, all in milliseconds. */
export interface RaftTimings {
  /**
   * The time without contact to a leader after which a follower campaigns. A random part of up to
   * 50 % is added.
   */
  readonly heartbeatTimeoutMs: number;
  /**
   * The time after which a candidate without a result campaigns again. A random part of up to 50 %
   * is added. It also limits a leadership transfer.
   */
  readonly electionTimeoutMs: number;
  /**
   * The time without contact to a majority after which a leader steps down, unless its followers
   * are known to be slow. It is also the length of the leader's lease.
   *
   * Invariant: `leaseTimeoutMs <= heartbeatTimeoutMs`.
   */
  readonly leaseTimeoutMs: number;
  /**
   * The longest time for which the leader waits for new entries, which would carry a new commit
   * index to the followers, before it sends that index in a request of its own.
   */
  readonly commitTimeoutMs: number;
  /**
   * The pause in writes after which followers learn of the next commit at once. In a series of
   * writes without such a pause, the next entries carry the commit index. By default, no pause has
   * this effect.
   */
  readonly commitPauseMs?: number;
  /**
   * The longest time for which entries wait for a follower that the commits don't need. By default,
   * all followers get each entry at once. See late-followers.ts.
   */
  readonly lateFollowerMs?: number;
  /**
   * The longest interval between two heartbeats. Without this limit, the interval is one to two
   * tenths of the heartbeat timeout.
   */
  readonly contactMs?: number;
}
/** The limits on the messages and the memory of the core. */
export interface RaftLimits {
  /** The largest number of entries in one AppendEntries request. */
  readonly batchEntriesMax: number;
  /** The limit for the size of the entries in one AppendEntries request, in bytes. */
  readonly batchBytesMax: number;
  /** The largest number of AppendEntries requests that one follower may leave unanswered. */
  readonly inflightMax: number;
  /**
   * The size of the newest entries that stay in memory for lagging followers after they are
   * durable, in bytes. The leader reads older entries from the disk.
   */
  readonly recentBytesMax: number;
  /** The largest number of uncommitted entries. The leader refuses proposals beyond it. */
  readonly uncommittedEntriesMax: number;
  /**
   * The number of entries that stay in the log although a snapshot covers them, so that a follower
   * that lags a little needs no snapshot.
   */
  readonly trailingLogs: number;
}
/** Everything about a core that stays the same while it runs. */
export interface CoreOptions extends RaftTimings, RaftLimits {
  /** The ID of this server. */
  readonly id: ServerId;
  /** The source of the random part of timeouts. */
  readonly random: Random;
  /** Raft's safety rules. Simulations pass broken rules, to prove that they detect the effects. */
  readonly rules: Rules;
  /** Whether a server supports pre-votes. A server that does not is assumed to grant them. */
  readonly supportsPreVote: (id: ServerId) => boolean;
  /** Returns why a command from the leader must not be stored, or undefined. */
  readonly faultOfCommand?: ((entry: Entry) => string | undefined) | undefined;
}

/**
 * The leader's view of one follower: how much of the log it has, what is in flight to it, and when
 * it last responded. Each new leader starts with a fresh `Progress` for each follower.
 */
export interface Progress {
  /**
   * The highest index up to which the follower's log is known to match the leader's, or 0. An entry
   * of the leader's term is committed once a majority has reached it, and earlier entries are
   * committed with it (paper §5.4.2). Unlike in the paper, this index can decrease, because a
   * follower can lose entries when its disk is damaged.
   */
  matchIndex: Index;
  /**
   * The index of the next entry to send. Entries above `matchIndex` and below this index are in
   * flight, or are assumed to match.
   *
   * Invariant: `matchIndex < nextIndex`.
   */
  nextIndex: Index;
  /**
   * How the leader sends entries to the follower:
   *
   * - `probe`: one request at a time, to find the index at which the logs diverge.
   * - `pipeline`: without waiting for responses. `nextIndex` advances with each request.
   * - `snapshot`: not at all, until the snapshot in flight has succeeded or failed.
   *
   * A successful probe starts the pipeline. A rejection or a failure returns to `probe`.
   */
  mode: "probe" | "pipeline" | "snapshot";
  /**
   * The number of AppendEntries requests, other than heartbeats, that the follower has not answered
   * yet.
   *
   * Invariant: `0 <= inflight <= inflightMax`.
   */
  inflight: number;
  /**
   * The number of heartbeats that the follower has not answered yet. At `HEARTBEATS_MAX`, the
   * leader sends no further ones.
   */
  heartbeats: number;
  /**
   * Whether the entries from `nextIndex` on are being read from the disk, because they are no
   * longer in memory. The leader sends the follower no entries meanwhile.
   */
  isLoading: boolean;
  /**
   * The commit index in the latest request with which the leader replicated to the follower. Reset
   * to 0 after a rejection or a failure, so that the commit index is sent again.
   *
   * Invariant: `sentCommit <= commitIndex`.
   */
  sentCommit: Index;
  /** When `sentCommit` was sent. An idle follower gets it again after a heartbeat timeout. */
  sentCommitAt: number;
  /** How often in a row the follower has acknowledged entries that were committed already. */
  lateResponses: number;
  /** The value of `Leadership.round` when the latest heartbeat or entries were sent. */
  sentRound: number;
  /**
   * The highest round of any request that the follower has answered in this term. A read completes
   * once a majority has reached its round. Never decreases.
   */
  acceptedRound: number;
  /**
   * The latest time at which a request was sent that the follower has answered in this term. The
   * leader's lease counts from the time that a majority has reached. Never decreases.
   */
  acceptedAt: number;
  /**
   * When the follower's latest response arrived.
   *
   * Invariant: `acceptedAt <= answeredAt`.
   */
  answeredAt: number;
  /**
   * The time since which the leader has waited for the follower: when the oldest unanswered
   * heartbeat was sent, or when the latest response arrived, if that is later. A response that
   * leaves no heartbeat unanswered resets it to Infinity.
   */
  unansweredSince: number;
  /**
   * The time until which the follower counts as slow, because it took long to answer a heartbeat.
   * The leader waits longer for a slow follower before it steps down. See `quorumTimeoutAt`.
   */
  slowUntil: number;
  /**
   * The number of failed or rejected attempts to replicate since the last success. Each one doubles
   * the delay before a retry.
   */
  failures: number;
  /**
   * The number of requests that the follower has rejected since the last success, because the logs
   * did not match. If the follower does not say where they diverge, each one doubles the step by
   * which `nextIndex` goes back.
   */
  mismatches: number;
  /**
   * The time before which the leader does not retry after a failure. A response to a heartbeat ends
   * the wait.
   */
  retryAt: number;
  /**
   * The index of the entry that removed the follower from the configuration, or undefined while it
   * is a member. Replication continues until the follower knows that this entry is committed, or is
   * unreachable.
   */
  removedBy: Index | undefined;
  /** Whether the follower's latest response to a heartbeat said that it is stalled or damaged. */
  isImpaired: boolean;
  /**
   * When the follower last reported that it is stalled or damaged. A stalled leader does not choose
   * a successor that reported this recently.
   */
  impairedAt: number;
}

/** A linearizable read that waits until a majority has confirmed the leader (thesis §6.4). */
export interface PendingRead {
  /** The call that receives the read index. */
  readonly call: CallId;
  /**
   * The round of heartbeats that started after the read arrived, and that a majority must answer.
   */
  readonly round: number;
}
/** A change of the configuration that waits for its turn (thesis §4.1). */
export interface PendingChange {
  /** The call that receives the result. */
  readonly call: CallId;
  /** The server to add, demote or remove. */
  readonly change: Change;
  /**
   * The index of the configuration on which the caller based the change. The change is refused if
   * the configuration has another index by then. 0 accepts any configuration.
   */
  readonly latestIndex: Index;
}
/** A leadership transfer in progress (thesis §3.10). Proposals are refused meanwhile. */
export interface Transfer {
  /** The call that receives the result, or `NO_CALL` if the core started the transfer itself. */
  readonly call: CallId;
  /** The target: the server that is to become leader. */
  readonly to: ServerId;
  /** When the leader gives up the transfer, and accepts proposals again. */
  readonly deadline: number;
  /** Whether the target was sent TimeoutNow, which happens once it has the whole log. */
  isTargetNotified: boolean;
}
/** A backup that is being stored. Proposals are refused meanwhile. */
export interface PendingRestore {
  /** The call that receives the result. */
  readonly call: CallId;
  /** The position in the log and the configuration with which the backup is stored. */
  readonly snapshot: SnapshotMeta;
}

/**
 * The state that only a leader has. It is created by an election, and lasts for one term at most.
 */
export interface Leadership {
  /** When this server became leader. */
  readonly since: Instant;
  /**
   * The index of the no-op entry that starts the term. Until this entry is committed, the leader
   * does not know the cluster's commit index, so reads and changes of the configuration wait.
   */
  readonly firstIndex: Index;
  /**
   * The progress of each other member, and of each removed server that does not know of its removal
   * yet. Has no entry for the leader itself.
   */
  readonly progress: Map<ServerId, Progress>;
  /**
   * The number of the latest round of heartbeats. Each batch of reads that cannot use the lease
   * starts a new round, and each request remembers the round in which it was sent.
   */
  round: number;
  /** The reads that wait for a majority to confirm their round, in ascending order of rounds. */
  reads: PendingRead[];
  /**
   * The changes of the configuration that are not in the log yet, oldest first. The next one is
   * appended only after the previous one is committed.
   */
  changes: PendingChange[];
  /** The leadership transfer in progress, if there is one. */
  transfer: Transfer | undefined;
  /** The restore of a backup in progress, if there is one. */
  restoring: PendingRestore | undefined;
  /**
   * The index of the no-op entry after the latest backup that this leader has restored, or 0.
   * Changes of the configuration wait until it is committed.
   */
  restoreIndex: Index;
  /**
   * Whether this leader has sent TimeoutNow to the target of any transfer. That server can then
   * campaign at any time, so reads no longer use the lease. Stays true even if the transfer fails.
   */
  hasSentTimeoutNow: boolean;
  /** The earliest time at which this leader, if it is stalled, starts its next transfer. */
  handOverAt: number;
  /** When the next heartbeats are due. */
  heartbeatAt: number;
  /**
   * When the commit index is sent to the followers that lack it, unless new entries carry it there
   * first. Infinity if no update is due.
   */
  commitAt: number;
  /**
   * The time from which a new commit index is sent at once, without waiting for entries that could
   * carry it. See `RaftTimings.commitPauseMs`.
   */
  promptCommitFrom: number;
  /**
   * When a follower last asked for a read index. For a while after that, commit indexes are sent
   * sooner, because blocking queries may wait for them on that follower.
   */
  followerReadAt: number;
}

/** A leader that sent an invalid request. */
export interface RefusedLeader {
  /** The sender of the invalid request. */
  readonly leader: ServerId;
  /** The term of that request. The refusal does not apply to other terms. */
  readonly term: Term;
  /** Why the request was invalid. */
  readonly fault: string;
  /**
   * The time until which the leader's heartbeats are refused too, so that this server does not
   * count as being in contact.
   */
  readonly until: number;
}

/** The attempt of a restarted server to learn whether it was the leader. See resume.ts. */
export interface Resumption {
  /** The voters that have not been sent a pre-vote yet. */
  readonly unasked: readonly ServerId[];
  /** When the server next tries to ask them. Infinity if none is left. */
  readonly askAt: number;
}

/** An effect, such as a reply, that must not be emitted before a write is durable. */
interface Deferred {
  /** The write for which the effect waits. */
  readonly ticket: Ticket;
  readonly effect: Effect;
}
/** A write that the core has requested, and that is not durable yet. */
interface Unsynced {
  /** The sequence number of the write. */
  readonly ticket: Ticket;
  /** The term that the write stores, or undefined if it stores no hard state. */
  readonly term: Term | undefined;
  /** The index up to which the log is durable after the write. A later truncation lowers it. */
  lastIndex: Index;
}
/** The changes of the current step, which `flush` turns into one "persist" effect. */
interface Unsaved {
  /** The new term and vote, or undefined if neither has changed. */
  hardState: HardState | undefined;
  /** The first index to delete before `entries` are appended, or undefined to delete nothing. */
  truncateFrom: Index | undefined;
  /** The entries to append, with consecutive indexes. */
  entries: Entry[];
}

/** The other voter of a cluster that has exactly two. See ../repair/voting-partner.ts. */
export interface Partner {
  /** The ID of that voter. */
  readonly id: ServerId;
  /**
   * An entry that the partner is known to have: a committed one, at or after the entry that made
   * the two servers the only voters.
   */
  readonly has: Position;
}

/** The state that a server has read from its disk, and from which its core starts. */
export interface CoreStart {
  /** The stored term and vote. */
  readonly hardState: HardState;
  /** The stored snapshot and entries. */
  readonly log: StoredLog | RaftLog;
  /**
   * The last entry that this server may have acknowledged and then lost. Until it is replicated
   * again, the server votes as if it had it, and does not campaign. The index is `UNKNOWN_INDEX` if
   * the end of the log is lost.
   */
  readonly lost: Position;
  /** The server that has all committed entries among the lost ones, if that is known. */
  readonly partner?: Partner | undefined;
  /** The index up to which entries were committed before this start, if it is known. */
  readonly committedBefore?: Index;
}

/** Term of the entry that bootstraps a cluster. */
const BOOTSTRAP_TERM = 1;
/** Divides the first election timeout of a new cluster. */
const NEW_CLUSTER_SPEEDUP = 4;

/**
 * The random part of election timeouts, as a share of their fixed part. It prevents split votes
 * (paper §5.2). hashicorp/raft uses 1. Less is sufficient here, since pre-votes are randomized too,
 * and a candidate that detects a split vote does not wait.
 */
export const TIMEOUT_SPREAD = 0.5;

/** Returns a random factor for an election timeout, from 1 to 1.5. */
export function randomTimeoutFactor(random: Random): number {
  return 1 + TIMEOUT_SPREAD * random.float();
}

/** The variables of one Raft server (paper, figure 2), and its writes that are not durable yet. */
export class CoreState {
  /** The settings of this server, which never change. */
  readonly options: CoreOptions;
  /** The time of the current step. */
  now: Instant;
  /** The effects of the current step, in the order in which the driver must perform them. */
  effects: Effect[] = [];

  /** The latest term that this server has seen: `currentTerm` in the paper. Never decreases. */
  term: Term;
  /** The candidate for which this server has voted in `term`, or "": `votedFor` in the paper. */
  vote: string;
  /** The log, including the entries that are not durable yet. */
  readonly log: RaftLog;
  /**
   * The last entry that this server may have acknowledged and then lost. Its index is 0 if nothing
   * was lost. See `CoreStart.lost`.
   */
  lost: Position;
  /** The server that has all committed entries among the lost ones, if that is known. */
  readonly partner: Partner | undefined;
  /**
   * The highest index that is known to be committed. It starts at the index of the snapshot, and
   * never decreases.
   *
   * Invariant: `commitIndex <= log.lastIndex`.
   */
  commitIndex: Index;
  /**
   * The index up to which entries were committed before this start, or 0 if it is unknown. It
   * counts only while there is no leader, because a leader whose cluster was recovered without
   * these entries must be able to replace them.
   */
  readonly committedBefore: Index;

  /** The role of this server in `term`. election.ts has a drawing of the transitions. */
  role: Role = "follower";
  /** The leader of `term`, or undefined while this server knows none. */
  leader: ServerId | undefined;
  /**
   * Whether the leader's latest request came from the leader's own address. Only then does this
   * server protect that leader against requests from other addresses. See check-message.ts.
   */
  isLeaderAtItsAddress = false;
  /**
   * The time until which this server assumes that a leader exists, and refuses to vote for another
   * server (thesis §4.2.3): one heartbeat timeout after the last contact. Leases rely on this.
   */
  refuseVotesUntil: number;
  /**
   * When this server last had contact with a leader, or stopped being one. Undefined if it has had
   * no contact since its start.
   */
  lastContactAt: Instant | undefined;
  /**
   * When a majority last accepted this server as leader, in the latest of its past terms in which
   * it committed an entry. No leader of a later term can have accepted a write before this time.
   */
  ledUntil = Number.NEGATIVE_INFINITY;
  /** Why this server should not lead, or undefined if it is healthy. */
  impairment: Impairment | undefined;
  /** The last leader that sent an invalid request, if there was one. */
  refusedLeader: RefusedLeader | undefined;
  /**
   * Whether the snapshot is a backup whose restore has failed: the cluster has continued without
   * it. The owner of the core must then discard the snapshot.
   */
  hasFailedRestore = false;
  /**
   * Defined from the start of a server that may have been the leader, at most until it campaigns.
   */
  resumption: Resumption | undefined;
  /** The last leader that asked this server, its follower, to elect it again, and when it did. */
  returnedLeader: Readonly<{ id: ServerId; at: number }> | undefined;
  /** When the election timeout ends, and this server campaigns. A leader ignores this time. */
  electionAt: number;
  /**
   * The results of the current election or pre-vote, by voter: true for a granted vote. Includes
   * this server's own vote. A voter without support for pre-votes counts as granting a pre-vote,
   * and a failed vote request counts as a refusal. A voter without a result has no entry.
   */
  votes = new Map<ServerId, boolean>();
  /** The state of the leader. Defined exactly while `role` is "leader". */
  leadership: Leadership | undefined;

  /** The sequence number of the latest write that the core has requested, or 0. */
  lastTicket: Ticket = 0;
  /**
   * The sequence number up to which all writes are durable.
   *
   * Invariant: `durableTicket <= lastTicket`.
   */
  durableTicket: Ticket = 0;
  /** The effects that wait for a write. Each has a ticket above `durableTicket`. */
  deferred: Deferred[] = [];
  /** The writes above `durableTicket`, in ascending order of their tickets. */
  unsynced: Unsynced[] = [];
  /**
   * The changes that the current step has made to the log and the hard state. Undefined between
   * steps.
   */
  unsaved: Unsaved | undefined;
  /**
   * The index up to which the log is durable. A leader counts its own copy of an entry toward the
   * majority only up to here. A truncation lowers it.
   *
   * Invariant: `durableIndex <= log.lastIndex`.
   */
  durableIndex: Index;
  /**
   * The highest term that is durable. A candidate counts its own vote only once this equals `term`.
   *
   * Invariant: `durableTerm <= term`.
   */
  durableTerm: Term;
  /** The number of snapshots that are being received. The server campaigns only while it is 0. */
  installing = 0;
  /** When `term` or `vote` last changed. */
  hardStateAt = Number.NEGATIVE_INFINITY;
  /** The sequence number of the latest write that contains the term and the vote. */
  #hardStateTicket: Ticket = 0;

  constructor(
    options: CoreOptions,
    { hardState, log, lost, partner, committedBefore = 0 }: CoreStart,
    now: Instant,
  ) {
    this.options = options;
    this.now = now;
    this.log = log instanceof RaftLog ? log : new RaftLog(log);
    // After a crash, the log can contain entries of a newer term than the hard state.
    const { term } = this.log.last;
    this.term = Math.max(hardState.term, term);
    this.vote = hardState.term === this.term ? hardState.vote : "";
    this.lost = lost;
    this.partner = partner;
    this.commitIndex = this.log.snapshot.index;
    this.committedBefore = committedBefore;
    this.durableIndex = this.log.lastIndex;
    this.durableTerm = this.term;
    const { heartbeatTimeoutMs, random, rules } = options;
    // A server without history has not accepted any leader, so no lease depends on it.
    const isNew = this.term <= BOOTSTRAP_TERM;
    const assumesLeader = rules.refusesVotesAfterRestart() && !isNew;
    this.refuseVotesUntil = assumesLeader ? now + heartbeatTimeoutMs : now;
    // A single voter campaigns at once, and a new cluster after a short timeout.
    const [first, second] = this.voters;
    const isOnlyVoter =
      first?.id === options.id && second === undefined && !this.#mayHaveOtherLeader;
    const timeouts = isNew ? random.float() / NEW_CLUSTER_SPEEDUP : randomTimeoutFactor(random);
    this.electionAt = isOnlyVoter ? now : now + heartbeatTimeoutMs * timeouts;
    if (this.vote === options.id && term === this.term) {
      const unasked = this.voters.map(({ id }) => id).filter((id) => id !== options.id);
      this.resumption = { unasked, askAt: now };
    }
  }

  /**
   * Whether a server that the latest change removed may still lead until the change is committed.
   */
  get #mayHaveOtherLeader(): boolean {
    const { configurationIndex, snapshot } = this.log;
    if (configurationIndex <= snapshot.index) return false;
    const { servers } = this.log.configurationAt(configurationIndex - 1).configuration;
    return servers.some(({ id }) => id !== this.options.id);
  }

  /** Returns an independent copy; only between two steps. */
  clone(): CoreState {
    const { term, vote, lost } = this;
    const log = this.log.clone();
    const copy = new CoreState(this.options, { hardState: { term, vote }, log, lost }, this.now);
    copy.#hardStateTicket = this.#hardStateTicket;
    return Object.assign(copy, this, {
      log,
      votes: new Map(this.votes),
      leadership: this.leadership && cloneLeadership(this.leadership),
      deferred: [...this.deferred],
      unsynced: this.unsynced.map((write) => ({ ...write })),
    });
  }

  emit(effect: Effect): void {
    this.effects.push(effect);
  }

  /** Emits an effect once all changes so far are durable. */
  emitWhenDurable(effect: Effect): void {
    this.#defer(effect, this.unsaved === undefined ? this.lastTicket : this.lastTicket + 1);
  }

  /** Emits an effect once term and vote are durable, without waiting for appended entries. */
  emitWhenTermIsDurable(effect: Effect): void {
    const isUnsaved = this.unsaved?.hardState !== undefined;
    this.#defer(effect, isUnsaved ? this.lastTicket + 1 : this.#hardStateTicket);
  }

  /** Whether a write of the term and the vote is not durable yet. Valid only between two steps. */
  get isSavingHardState(): boolean {
    return this.#hardStateTicket > this.durableTicket;
  }

  /** Changes the term and the vote, and adds them to the write of this step. */
  setHardState(term: Term, vote: string): void {
    this.term = term;
    this.vote = vote;
    this.hardStateAt = this.now;
    this.#unsavedChanges().hardState = { term, vote };
  }

  /** Appends entries to the log, and adds them to the write of this step. */
  append(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    this.log.append(entries);
    this.#unsavedChanges().entries.push(...entries);
  }

  /**
   * Deletes the entries from `index` on. Writes in progress no longer make these indexes durable.
   * A step must call this before it appends entries.
   */
  truncateFrom(index: Index): void {
    this.log.truncateFrom(index);
    this.durableIndex = Math.min(this.durableIndex, index - 1);
    for (const write of this.unsynced) write.lastIndex = Math.min(write.lastIndex, index - 1);
    this.#unsavedChanges().truncateFrom = index;
  }

  /** Discards the log, including pending writes, which the snapshot replaces. */
  resetLogTo(snapshot: SnapshotMeta): void {
    this.log.resetTo(snapshot);
    this.durableIndex = snapshot.index;
    for (const write of this.unsynced) write.lastIndex = Math.min(write.lastIndex, snapshot.index);
  }

  /** Returns a ticket for a write other than "persist", in order with the others. */
  takeTicket(): Ticket {
    this.flush();
    this.lastTicket += 1;
    this.unsynced.push({ ticket: this.lastTicket, term: undefined, lastIndex: this.log.lastIndex });
    return this.lastTicket;
  }

  /** Emits the changes of this step as one "persist" effect. */
  flush(): void {
    const unsaved = this.unsaved;
    if (unsaved === undefined) return;
    this.unsaved = undefined;
    this.lastTicket += 1;
    const ticket = this.lastTicket;
    if (unsaved.hardState !== undefined) this.#hardStateTicket = ticket;
    this.unsynced.push({ ticket, term: unsaved.hardState?.term, lastIndex: this.log.lastIndex });
    this.emit({ kind: "persist", ticket, ...unsaved });
  }

  /** Marks writes up to `ticket` as durable and emits the effects that waited for them. */
  persisted(ticket: Ticket): void {
    this.durableTicket = Math.max(this.durableTicket, ticket);
    while (this.unsynced[0] !== undefined && this.unsynced[0].ticket <= ticket) {
      const { lastIndex, term } = this.unsynced.shift() as Unsynced;
      this.durableIndex = Math.max(this.durableIndex, lastIndex);
      this.durableTerm = Math.max(this.durableTerm, term ?? 0);
    }
    if (this.deferred.length === 0) return;
    const waiting = this.deferred;
    this.deferred = waiting.filter((deferred) => deferred.ticket > ticket);
    for (const deferred of waiting) if (deferred.ticket <= ticket) this.emit(deferred.effect);
  }

  /** Raises the commit index to `index`. A lower index has no effect. */
  commitThrough(index: Index): void {
    this.commitIndex = Math.max(this.commitIndex, index);
  }

  /** The servers that count toward a majority in the latest configuration, committed or not. */
  get voters(): readonly Server[] {
    const { servers } = this.log.configuration;
    return servers.filter(({ suffrage }) => this.options.rules.countsForMajority(suffrage));
  }

  /** Returns the highest value that a majority of the voters has reached. */
  quorumValue(value: (id: ServerId) => number): number {
    const { rules } = this.options;
    const values: number[] = [];
    for (const { id, suffrage } of this.log.configuration.servers) {
      if (rules.countsForMajority(suffrage)) values.push(value(id));
    }
    return quorumValue(values, rules.quorumSize(values.length));
  }

  /** The latest time at which this leader sent a request that a majority has accepted. */
  get acceptedAt(): number {
    const progress = this.leadership?.progress;
    return this.quorumValue((id) =>
      id === this.options.id
        ? this.now
        : (progress?.get(id)?.acceptedAt ?? Number.NEGATIVE_INFINITY),
    );
  }

  /** Whether this server has lost entries, and its log is not yet as up to date as before. */
  get lacksLostEntries(): boolean {
    return this.lost.index > 0 && !this.options.rules.isUpToDate(this.log.last, this.lost);
  }

  /** The reason why proposals are refused now, or undefined if they are accepted. */
  get refusal(): RefusalReason | undefined {
    if (this.leadership === undefined) return "notLeader";
    if (this.leadership.transfer !== undefined) return "transferring";
    return this.leadership.restoring && "restored";
  }

  /** Whether a server is in the latest configuration, with or without a vote. */
  isMember(id: ServerId): boolean {
    return serverOf(this.log.configuration, id) !== undefined;
  }

  /**
   * Whether this server may campaign. A voter may. So may a voter of the previous configuration
   * until the change is known to be committed, because it may be the only server with the entry
   * that removes it.
   */
  get isElectable(): boolean {
    const { id } = this.options;
    if (isVoter(this.log.configuration, id)) return true;
    const isSettled = this.log.configurationIndex <= this.commitIndex;
    return (
      !isSettled &&
      isVoter(this.log.configurationAt(this.log.configurationIndex - 1).configuration, id)
    );
  }

  /**
   * Returns the record of a request that is sent now. The driver hands it back with the response.
   */
  sentRequest(
    kind: SentRequest["kind"],
    previousIndex: Index = 0,
    lastIndex: Index = 0,
  ): SentRequest {
    const round = this.leadership?.round ?? 0;
    return { kind, term: this.term, at: this.now, round, previousIndex, lastIndex };
  }

  #defer(effect: Effect, ticket: Ticket): void {
    if (ticket <= this.durableTicket) this.effects.push(effect);
    else this.deferred.push({ ticket, effect });
  }

  #unsavedChanges(): Unsaved {
    this.unsaved ??= { hardState: undefined, truncateFrom: undefined, entries: [] };
    return this.unsaved;
  }
}

function cloneLeadership(leadership: Leadership): Leadership {
  const { progress, reads, changes, transfer } = leadership;
  return {
    ...leadership,
    progress: new Map([...progress].map(([id, peer]) => [id, { ...peer }])),
    reads: [...reads],
    changes: [...changes],
    transfer: transfer && { ...transfer },
  };
}
