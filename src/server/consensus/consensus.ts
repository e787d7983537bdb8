/**
 * The replicated log as the rest of the server uses it: commands in one order for all servers, and
 * the leader. Raft implements it (raft-consensus.ts); a development agent uses
 * `inMemoryConsensus`.
 */
import { refused, RollcallError } from "../../errors/index.ts";
import { formatLastContact } from "../../encoding/go/index.ts";
import type { Command } from "../../model/index.ts";
import {
  CURRENT,
  type Change,
  type Condition,
  type Peer,
  type ReadIndexRequest,
} from "../../raft/index.ts";
import type { RaftStats } from "../../rpc/index.ts";
import type { ApplyResult, CommandStamp, Store } from "../state/index.ts";

export interface RaftMember {
  readonly id: string;
  /** The address of the server's RPC port, as `host:port`. */
  readonly address: string;
  readonly isVoter: boolean;
}

export interface Consensus extends AsyncDisposable {
  readonly isLeader: boolean;
  /** Whether this server is in an election, or in the pre-vote before it. */
  readonly isCandidate?: boolean;
  /** The leader known to this server. */
  readonly leader: Peer | undefined;
  readonly term: number;
  /** Index of the last entry in this server's log. */
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly appliedTerm: number;
  /**
   * Milliseconds since the last message from a leader: 0 on the leader, undefined if there never
   * was one.
   */
  readonly lastContactMs: number | undefined;
  /**
   * Milliseconds since the store was last known to have all committed entries; undefined if never.
   */
  readonly stateAgeMs: number | undefined;
  readonly condition: Condition;
  readonly members: readonly RaftMember[];
  /** Index of the configuration entry that defines `members`. */
  readonly membersIndex: number;
  readonly snapshot: { readonly index: number; readonly term: number };
  /** The lowest index whose entry, or the state before it, is still on this server's disk. */
  readonly oldestIndex: number;
  /**
   * Returns the milliseconds since a follower's last response to this leader; Infinity if there was
   * none.
   */
  lastResponseMs(id: string): number;

  /**
   * Resolves once the command is applied to this server's store.
   *
   * @throws {RollcallError} with Raft's message, if this server is not the leader or loses
   *   leadership. In the second case the command may still be applied.
   */
  apply(command: Command, stamp?: CommandStamp): Promise<ApplyResult>;
  /** Resolves once all commands proposed earlier are applied here. */
  barrier(): Promise<void>;
  /**
   * Resolves once this server has confirmed its leadership after the call, and its store contains
   * all acknowledged writes.
   *
   * @param safety "lease" needs no messages while the leader's lease is valid; default: "round"
   */
  confirm(safety?: ReadIndexRequest["safety"]): Promise<void>;
  /**
   * Waits until a server that does not lead can answer a linearizable read from its own state.
   * Resolves to false if no leader responds, or this server is too far behind.
   */
  followerRead(safety: ReadIndexRequest["safety"]): Promise<boolean>;
  /**
   * Returns the index that a follower must apply before it reads.
   *
   * @throws {RollcallError} `raft/no-leader`
   */
  serveReadIndex(request: ReadIndexRequest): Promise<number>;
  /** Resolves once the configuration change is committed. */
  change(change: Change): Promise<void>;
  transferLeadership(to?: string): Promise<void>;
  /**
   * Replaces the state of the whole cluster.
   *
   * @param slices the encoded state, known to be decodable
   * @param index the snapshot's index in its original cluster
   * @param install installs the decoded state in this server's store
   */
  restore(slices: AsyncIterable<Uint8Array>, index: number, install: () => void): Promise<void>;
  /** The number of restores that this process has completed as the leader. */
  readonly restoreCount?: number;
  /** Raises `oldestIndex` beyond an applied index. See `Raft.eraseThrough`. */
  eraseThrough(index: number): Promise<void>;
  /** Whether this server leads, and is `behind` only because it gets too little processor time. */
  readonly isStarved?: boolean;
  /** Calls the listener after each change of the leader. */
  subscribe(listener: () => void): Disposable;
  /** Calls the listener after each change of the condition's `kind` or `hasState`. */
  onCondition(listener: () => void): Disposable;
  /**
   * Reports that a majority has another state. This server gives up the lead, and repairs itself.
   * Resolves once that is durable.
   */
  markDamaged(reason: string): Promise<void>;
}

/**
 * The only term of the log in memory. Term 1 is that of the bootstrap, and the first election
 * succeeds.
 */
const TERM = 2;

interface InMemoryConsensusOptions {
  readonly store: Pick<Store, "lastIndex">;
  readonly self: Peer;
  readonly apply: Store["apply"];
}

export function inMemoryConsensus({ store, self, apply }: InMemoryConsensusOptions): Consensus {
  let lastIndex = store.lastIndex;
  let isOpen = true;
  const snapshot = { index: 0, term: 0 };
  const refuse = (): Promise<never> => {
    const text = "need at least one voter in configuration";
    return Promise.reject(refused(text));
  };

  return {
    get isLeader() {
      return isOpen;
    },
    leader: self,
    term: TERM,
    get lastIndex() {
      return lastIndex;
    },
    lastTerm: TERM,
    get commitIndex() {
      return lastIndex;
    },
    get appliedIndex() {
      return lastIndex;
    },
    appliedTerm: TERM,
    lastContactMs: 0,
    stateAgeMs: 0,
    condition: CURRENT,
    members: [{ ...self, isVoter: true }],
    membersIndex: 1,
    snapshot,
    oldestIndex: Infinity,
    eraseThrough: () => Promise.resolve(),
    lastResponseMs: () => Infinity,
    async apply(command, stamp) {
      if (!isOpen) throw new RollcallError("raft/no-leader");
      lastIndex += 1;
      return apply(lastIndex, command, stamp);
    },
    barrier: () => Promise.resolve(),
    confirm: () => Promise.resolve(),
    followerRead: () => Promise.resolve(false),
    serveReadIndex: () => Promise.resolve(lastIndex),
    change: refuse,
    transferLeadership: refuse,
    async restore(_slices, index, install) {
      // As in Raft: one index for the snapshot, one for the noop after it.
      Object.assign(snapshot, { index: Math.max(lastIndex, index) + 1, term: TERM });
      install();
      lastIndex = snapshot.index + 1;
    },
    subscribe: () => ({ [Symbol.dispose]: () => {} }),
    onCondition: () => ({ [Symbol.dispose]: () => {} }),
    markDamaged: refuse,
    async [Symbol.asyncDispose]() {
      isOpen = false;
    },
  };
}

/**
 * The longest time between two heartbeats of a leader. Each wakes all servers. Followers that run
 * Consul have an autopilot too, which reports a server as unhealthy after 200 ms without contact.
 */
export const HEARTBEAT_INTERVAL_MS = 180;

/**
 * The last contact to a leader that a read replica reports: a year ago. Consul ignores its tag, and
 * would promote it once it is healthy. Consul 1.16 reads "never" as 0. Our autopilot measures that
 * contact itself.
 */
export const REPLICA_CONTACT_MS = 365 * 86_400_000;

/**
 * Returns the state of this server's log, as `Status.RaftStats` reports it.
 *
 * @param excess why the state does not fit this server. Autopilot then promotes it no more than one
 *   that is behind
 */
export function raftStatsOf(
  consensus: Consensus,
  isReadReplica: boolean,
  excess?: string,
): RaftStats {
  const isFull = consensus.condition.kind === "current" && excess !== undefined;
  const { kind, reason } = isFull ? { kind: "full", reason: excess } : consensus.condition;
  const isCurrent = kind === "current";
  return {
    LastContact: formatLastContact(isReadReplica ? REPLICA_CONTACT_MS : consensus.lastContactMs),
    // Consul ignores `Condition`. For its autopilot, a server with another term is unhealthy.
    LastTerm: isCurrent ? consensus.lastTerm : 0,
    LastIndex: consensus.lastIndex,
    Condition: isCurrent ? "" : kind,
    Reason: reason,
    WallMs: 0,
    ID: "",
  };
}
