/**
 * The state of the core. Emits effects, and defers those that depend on writes that are not yet
 * durable.
 *
 * The other files of the core are functions over this state. Only they change it.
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

export interface RaftTimings {
  /** A follower without contact to a leader campaigns after this time plus up to 50 %. */
  readonly heartbeatTimeoutMs: number;
  /**
   * A candidate without a result campaigns again after this time plus up to 50 %. Also limits a
   * leadership transfer.
   */
  readonly electionTimeoutMs: number;
  /**
   * A leader without contact to a majority for this time steps down, unless its followers are known
   * to be slow. Not above the heartbeat timeout.
   */
  readonly leaseTimeoutMs: number;
  /** Maximum delay until followers learn of a new commit index. */
  readonly commitTimeoutMs: number;
  /**
   * Followers learn of a commit at once if no proposal followed the previous commit for this time.
   * In a series of writes, the next entries carry the commit index. Default: never.
   */
  readonly commitPauseMs?: number;
  /**
   * Limits the interval of heartbeats, which is otherwise one to two tenths of the heartbeat
   * timeout.
   */
  readonly contactMs?: number;
}
export interface RaftLimits {
  /** Per AppendEntries request. */
  readonly batchEntriesMax: number;
  readonly batchBytesMax: number;
  /** Unanswered AppendEntries requests per follower. */
  readonly inflightMax: number;
  /** Recent entries cached in memory. */
  readonly recentBytesMax: number;
  /** Uncommitted entries; further proposals are refused. */
  readonly uncommittedEntriesMax: number;
  /** Entries kept behind a snapshot for lagging followers. */
  readonly trailingLogs: number;
}
export interface CoreOptions extends RaftTimings, RaftLimits {
  readonly id: ServerId;
  readonly random: Random;
  readonly rules: Rules;
  /** Whether a server supports pre-votes. Others are assumed to grant them. */
  readonly supportsPreVote: (id: ServerId) => boolean;
  /** Returns why a command from the leader must not be stored, or undefined. */
  readonly faultOfCommand?: ((entry: Entry) => string | undefined) | undefined;
}

/** The replication state of a follower, tracked by the leader. */
export interface Progress {
  /** Highest index at which its log is known to match the leader's. */
  matchIndex: Index;
  nextIndex: Index;
  /**
   * "probe": one request at a time, to find where the logs diverge. "pipeline": without waiting for
   * responses.
   */
  mode: "probe" | "pipeline" | "snapshot";
  inflight: number;
  heartbeats: number;
  /** Older entries are being read from the disk. */
  isLoading: boolean;
  sentCommit: Index;
  sentCommitAt: number;
  sentRound: number;
  /**
   * The latest heartbeat round that it confirmed, and the send time of the latest request that it
   * answered.
   */
  acceptedRound: number;
  acceptedAt: number;
  answeredAt: number;
  /**
   * Send time of the oldest heartbeat without a response, or the arrival of a later response;
   * Infinity without one.
   */
  unansweredSince: number;
  /** It counts as slow until then, because a heartbeat has taken long. See `quorumTimeoutAt`. */
  slowUntil: number;
  /** Consecutive failures. */
  failures: number;
  /** Consecutive rejections because the logs do not match. */
  mismatches: number;
  retryAt: number;
  /** Index of the entry that removed it. Replication ends once the server knows that. */
  removedBy: Index | undefined;
  /**
   * Whether its last response to a heartbeat said that it is stalled or damaged, and when one last
   * did.
   */
  isImpaired: boolean;
  impairedAt: number;
}

export interface PendingRead {
  readonly call: CallId;
  readonly round: number;
}
export interface PendingChange {
  readonly call: CallId;
  readonly change: Change;
  readonly latestIndex: Index;
}
export interface Transfer {
  readonly call: CallId;
  readonly to: ServerId;
  readonly deadline: number;
  /**
   * Until then, a target that may be Consul 1.8 gets no heartbeats. One that arrives while it
   * stores its new term would end its campaign. The pause is too short to cost the leader its
   * quorum.
   */
  readonly pauseEndsAt: number;
  isTargetNotified: boolean;
}
/** A backup that is being stored. Proposals are refused meanwhile. */
export interface PendingRestore {
  readonly call: CallId;
  readonly snapshot: SnapshotMeta;
}

export interface Leadership {
  readonly since: Instant;
  /** Index of the no-op entry that starts the term. */
  readonly firstIndex: Index;
  readonly progress: Map<ServerId, Progress>;
  round: number;
  reads: PendingRead[];
  changes: PendingChange[];
  transfer: Transfer | undefined;
  restoring: PendingRestore | undefined;
  /**
   * Index of the no-op entry after the latest backup that this leader has restored; 0 without one.
   */
  restoreIndex: Index;
  /** The target of a transfer received TimeoutNow, and can campaign at any time. */
  hasSentTimeoutNow: boolean;
  /** A stalled leader starts no transfer before this time. */
  handOverAt: number;
  heartbeatAt: number;
  commitAt: number;
  /** From this time on, the next commit index is sent at once. */
  promptCommitFrom: number;
  /** When a follower last asked for a read index. */
  followerReadAt: number;
}

/** A leader that sent an invalid request. */
export interface RefusedLeader {
  readonly leader: ServerId;
  readonly term: Term;
  readonly fault: string;
  /**
   * Its heartbeats are refused until then, so that this server does not count as being in contact.
   */
  readonly until: number;
}

interface Deferred {
  readonly ticket: Ticket;
  readonly effect: Effect;
}
interface Unsynced {
  readonly ticket: Ticket;
  readonly term: Term | undefined;
  lastIndex: Index;
}
interface Unsaved {
  hardState: HardState | undefined;
  truncateFrom: Index | undefined;
  entries: Entry[];
}

/** The other voter of a cluster that has exactly two. See voting-partner.ts. */
export interface Partner {
  readonly id: ServerId;
  /** A committed entry, at or after the one that has made the two the only voters. */
  readonly has: Position;
}

export interface CoreStart {
  readonly hardState: HardState;
  readonly log: StoredLog | RaftLog;
  /**
   * The last entry that this server may have acknowledged and then lost. Until it is replicated
   * again, the server votes as if it had it, and does not campaign. The index is `UNKNOWN_INDEX` if
   * the end of the log is lost.
   */
  readonly lost: Position;
  /** The server that has all committed entries among the lost ones, if that is known. */
  readonly partner?: Partner | undefined;
  /** Index up to which entries were committed before this start, if known. */
  readonly committedBefore?: Index;
}

/** Term of the entry that bootstraps a cluster. */
const BOOTSTRAP_TERM = 1;
/** Divides the first election timeout of a new cluster. */
const NEW_CLUSTER_SPEEDUP = 4;

/**
 * Random part of election timeouts, which prevents split votes (paper §5.2). hashicorp/raft uses 1.
 * Less is sufficient here, since pre-votes are randomized too, and a candidate that detects a split
 * vote does not wait.
 */
export const TIMEOUT_SPREAD = 0.5;

export function randomTimeoutFactor(random: Random): number {
  return 1 + TIMEOUT_SPREAD * random.float();
}

export class CoreState {
  readonly options: CoreOptions;
  /** Time of the current step. */
  now: Instant;
  effects: Effect[] = [];

  term: Term;
  vote: string;
  readonly log: RaftLog;
  lost: Position;
  readonly partner: Partner | undefined;
  commitIndex: Index;
  /**
   * Index up to which entries were committed before this start; 0 if unknown. Counts only while
   * there is no leader: a leader whose cluster was recovered without these entries must be able to
   * replace them.
   */
  readonly committedBefore: Index;

  role: Role = "follower";
  leader: ServerId | undefined;
  /** The leader's requests come from its own address. */
  isLeaderAtItsAddress = false;
  /** A leader is assumed to exist until then (thesis §4.2.3). */
  refuseVotesUntil: number;
  /** Last contact with a leader, for status reports. */
  lastContactAt: Instant | undefined;
  /** When a majority last accepted this server, in its last leadership that committed an entry. */
  ledUntil = Number.NEGATIVE_INFINITY;
  impairment: Impairment | undefined;
  refusedLeader: RefusedLeader | undefined;
  /**
   * The snapshot is a backup without which the cluster has continued. The owner of the core must
   * discard it.
   */
  hasFailedRestore = false;
  electionAt: number;
  votes = new Map<ServerId, boolean>();
  leadership: Leadership | undefined;

  lastTicket: Ticket = 0;
  durableTicket: Ticket = 0;
  deferred: Deferred[] = [];
  unsynced: Unsynced[] = [];
  unsaved: Unsaved | undefined;
  durableIndex: Index;
  durableTerm: Term;
  /** Number of snapshots being received. */
  installing = 0;
  /** When term or vote have last changed. */
  hardStateAt = Number.NEGATIVE_INFINITY;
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

  /** Only between two steps. */
  get isSavingHardState(): boolean {
    return this.#hardStateTicket > this.durableTicket;
  }

  setHardState(term: Term, vote: string): void {
    this.term = term;
    this.vote = vote;
    this.hardStateAt = this.now;
    this.#unsavedChanges().hardState = { term, vote };
  }

  append(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    this.log.append(entries);
    this.#unsavedChanges().entries.push(...entries);
  }

  truncateFrom(index: Index): void {
    this.log.truncateFrom(index);
    this.durableIndex = Math.min(this.durableIndex, index - 1);
    for (const write of this.unsynced) write.lastIndex = Math.min(write.lastIndex, index - 1);
    const unsaved = this.#unsavedChanges();
    unsaved.truncateFrom = index;
    unsaved.entries = unsaved.entries.filter((entry) => entry.index < index);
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

  commitThrough(index: Index): void {
    this.commitIndex = Math.max(this.commitIndex, index);
  }

  get voters(): readonly Server[] {
    const { servers } = this.log.configuration;
    return servers.filter(({ suffrage }) => this.options.rules.countsForMajority(suffrage));
  }

  /** Returns the highest value that a majority of the voters has reached. */
  quorumValue(value: (id: ServerId) => number): number {
    const deciders = this.voters;
    const majority = this.options.rules.quorumSize(deciders.length);
    return quorumValue(
      deciders.map(({ id }) => value(id)),
      majority,
    );
  }

  /** Leader: the send time of the latest request that a majority has accepted. */
  get acceptedAt(): number {
    const progress = this.leadership?.progress;
    return this.quorumValue((id) =>
      id === this.options.id
        ? this.now
        : (progress?.get(id)?.acceptedAt ?? Number.NEGATIVE_INFINITY),
    );
  }

  get lacksLostEntries(): boolean {
    return this.lost.index > 0 && !this.options.rules.isUpToDate(this.log.last, this.lost);
  }

  /** Why proposals are refused now, if they are. */
  get refusal(): RefusalReason | undefined {
    if (this.leadership === undefined) return "notLeader";
    if (this.leadership.transfer !== undefined) return "transferring";
    return this.leadership.restoring && "restored";
  }

  isMember(id: ServerId): boolean {
    return serverOf(this.log.configuration, id) !== undefined;
  }

  /**
   * A voter may campaign. So may a voter of the previous configuration until the change is known to
   * be committed: it may be the only server with the entry that removes it.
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
