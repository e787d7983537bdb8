/** Inputs and effects of the core. Read this before core.ts. */
import type { Instant } from "../../platform/index.ts";
import type { Change, ServerId } from "./configuration.ts";
import type { Entry, Index, Position, Term } from "./entry.ts";
import type { InstallSnapshotRequest, Request, Response } from "./messages.ts";
import type { SnapshotMeta } from "./raft-log.ts";
import type { LogType } from "../wire/index.ts";

export type Role = "follower" | "preCandidate" | "candidate" | "leader";
export interface RaftStatus {
  readonly role: Role;
  readonly term: Term;
  readonly leader: ServerId | undefined;
}

/** The conditions (condition.ts) in which a server should not lead. */
export type Impairment = "stalled" | "damaged";

/** The number by which the result of a local call is matched to that call. Calls count from 1. */
export type CallId = number;
/** The call ID of work that the core starts itself, and for whose result no caller waits. */
export const NO_CALL: CallId = 0;
/** The number by which a reply is matched to the request of another server. */
export type RpcId = number;
/**
 * The sequence number of a write to the disk, starting at 1. The driver reports it back when the
 * write is durable.
 */
export type Ticket = number;

export interface HardState {
  readonly term: Term;
  /** The candidate that has this server's vote in `term`; "" for none. */
  readonly vote: string;
}

/** The facts about a sent request that the core needs again when the response arrives. */
export interface SentRequest {
  readonly kind: "append" | "heartbeat" | "vote" | "preVote" | "snapshot" | "timeoutNow";
  readonly term: Term;
  readonly at: Instant;
  /** The latest heartbeat round at the time when the request was sent. */
  readonly round: number;
  /**
   * The last index that the follower has if this append or snapshot succeeds. `previousIndex` is
   * the index at which the two logs must match before.
   */
  readonly lastIndex: Index;
  readonly previousIndex: Index;
}

export interface Proposal {
  readonly call: CallId;
  readonly type: LogType;
  readonly data: Uint8Array;
  readonly extensions?: Uint8Array;
}

/**
 * The method that verifies a read. "lease": by the leader's lease if it is valid, else as "round".
 * "round": a majority confirms the leader.
 */
export type ReadSafety = "lease" | "round";

export type Input =
  | Readonly<{ kind: "tick" }>
  | Readonly<{ kind: "request"; rpc: RpcId; request: Request }>
  | Readonly<{ kind: "response"; from: ServerId; sent: SentRequest; response: Response }>
  /**
   * Reports that a request will get no response. Every "send" effect ends in either "response" or
   * "failed".
   */
  | Readonly<{ kind: "failed"; to: ServerId; sent: SentRequest }>
  | Readonly<{ kind: "propose"; proposals: readonly Proposal[] }>
  /**
   * Asks the leader to add, demote or remove a server.
   *
   * @param latestIndex if not 0, the change is refused unless the current configuration has this
   *   index
   */
  | Readonly<{ kind: "change"; call: CallId; change: Change; latestIndex: Index }>
  | Readonly<{ kind: "read"; calls: readonly CallId[]; safety: ReadSafety }>
  | Readonly<{
      kind: "followerRead";
      call: CallId;
      follower: ServerId;
      term: Term;
      safety: ReadSafety;
    }>
  | Readonly<{ kind: "transfer"; call: CallId; to: ServerId | undefined }>
  | Readonly<{ kind: "impairment"; impairment: Impairment | undefined }>
  | Readonly<{ kind: "persisted"; ticket: Ticket }>
  /** The entries that the effect "load" asked for. The list is empty if they no longer exist. */
  | Readonly<{ kind: "loaded"; to: ServerId; entries: readonly Entry[] }>
  | Readonly<{ kind: "snapshotTaken"; snapshot: SnapshotMeta }>
  /** Reports that the driver deletes entries that the snapshot covers, even trailing ones. */
  | Readonly<{ kind: "erase"; through: Index }>
  /**
   * Replaces the state with a backup.
   *
   * @param index of the backup; the new index is greater
   */
  | Readonly<{ kind: "restore"; call: CallId; index: Index }>
  /** Reports whether the backup of a "storeSnapshot" effect was stored. */
  | Readonly<{ kind: "restoreStored"; call: CallId; outcome: "stored" | "failed" }>
  /** Reports whether the snapshot of a "receiveSnapshot" effect was stored. */
  | Readonly<{
      kind: "snapshotReceived";
      rpc: RpcId;
      request: InstallSnapshotRequest;
      outcome: "stored" | "failed";
    }>;

export type RefusalReason =
  | "notLeader"
  | "transferring"
  | "busy"
  | "leadershipLost"
  | "restored"
  | "restoreFailed"
  | "configurationPending"
  | "configurationChanged"
  | "invalidConfiguration"
  | "noTarget"
  | "impairedTarget"
  | "timeout";

export type Effect =
  /**
   * Persist the hard state first, then the change of the log. Answered by "persisted", in the order
   * of the tickets. Several writes can be in progress.
   */
  | Readonly<{
      kind: "persist";
      ticket: Ticket;
      hardState: HardState | undefined;
      truncateFrom: Index | undefined;
      entries: readonly Entry[];
    }>
  /** The snapshot replaces the state and, with "reset", the log. In order with "persist". */
  | Readonly<{ kind: "restore"; ticket: Ticket; snapshot: SnapshotMeta; log: "reset" | "keep" }>
  /** Store the backup of this call as a snapshot. Answered by "restoreStored". */
  | Readonly<{ kind: "storeSnapshot"; call: CallId; snapshot: SnapshotMeta }>
  /** Reject the calls whose entries are not applied: a "restore" follows. */
  | Readonly<{ kind: "abortPending" }>
  | Readonly<{ kind: "send"; to: ServerId; request: Request; sent: SentRequest }>
  | Readonly<{ kind: "reply"; rpc: RpcId; response: Response }>
  /**
   * Leave a request from another server unanswered.
   *
   * @param fault why the request is invalid, if it is
   */
  | Readonly<{ kind: "drop"; rpc: RpcId; fault?: string }>
  /** Read entries from the disk for a lagging follower. Answered by "loaded". */
  | Readonly<{ kind: "load"; to: ServerId; from: Index; through: Index }>
  /** Send the newest snapshot. Answered like "send", with the snapshot's last index in `sent`. */
  | Readonly<{ kind: "sendSnapshot"; to: ServerId; term: Term; sent: SentRequest }>
  | Readonly<{ kind: "receiveSnapshot"; rpc: RpcId; request: InstallSnapshotRequest }>
  /** Entries up to `index` can be applied. */
  | Readonly<{ kind: "commit"; index: Index }>
  /** Entries up to `through` can be deleted. */
  | Readonly<{ kind: "compact"; through: Index }>
  /** The proposal or change was appended. Its outcome is known when it is applied. */
  | Readonly<{ kind: "accepted"; call: CallId; at: Position }>
  | Readonly<{ kind: "refused"; call: CallId; reason: RefusalReason }>
  /** The read can be answered once `index` is applied; the transfer is complete. */
  | Readonly<{ kind: "done"; call: CallId; index: Index }>
  /** This server has learned that it led before its restart, and campaigns at once. For the log. */
  | Readonly<{ kind: "resuming" }>
  | Readonly<{ kind: "role" } & RaftStatus>;
export type EffectOf<Kind extends Effect["kind"]> = Extract<Effect, { kind: Kind }>;
