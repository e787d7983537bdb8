/**
 * Messages between servers, as in hashicorp/raft: a request gets one response or none. Servers are
 * identified by ID; the transport adds addresses.
 */
import type { Configuration, ServerId } from "./configuration.ts";
import type { Entry, Index, Term } from "./entry.ts";

interface Origin {
  /**
   * The request came from another IP address than that of its sender: translated on the way, or
   * forged.
   */
  readonly isForeign?: boolean;
  /**
   * The owner of this server knows, from a source other than the log, that the request came from a
   * server of this cluster. That server may have joined after the latest configuration in the log.
   */
  readonly isFromCluster?: boolean;
}
/** A heartbeat has no previous entry, no entries and no commit index. */
export interface AppendEntriesRequest extends Origin {
  readonly kind: "appendEntries";
  readonly term: Term;
  readonly leader: ServerId;
  readonly previousIndex: Index;
  readonly previousTerm: Term;
  readonly entries: readonly Entry[];
  readonly commitIndex: Index;
  /**
   * The index up to which a state must be applied to contain all writes that were acknowledged
   * before this request. hashicorp/raft does not send it.
   */
  readonly readIndex?: Index;
}
/**
 * A request for a vote. The kind `preVote` only asks how the server would vote in `term`, and
 * changes no state (thesis §9.6).
 */
export interface VoteRequest extends Origin {
  readonly kind: "requestVote" | "preVote";
  readonly term: Term;
  readonly candidate: ServerId;
  readonly lastIndex: Index;
  readonly lastTerm: Term;
  /**
   * Why the election takes place. With "transfer", the leader has requested it, so voters do not
   * refuse because they have a leader.
   */
  readonly reason: "timeout" | "transfer";
}
export interface InstallSnapshotRequest extends Origin {
  readonly kind: "installSnapshot";
  readonly term: Term;
  readonly leader: ServerId;
  readonly lastIndex: Index;
  readonly lastTerm: Term;
  readonly configuration: Configuration;
  readonly configurationIndex: Index;
  readonly sizeBytes: number;
}
/**
 * The leader's request to start an election at once (thesis §3.10). Its `term` is 0 if it is
 * unknown, as from hashicorp/raft.
 */
export interface TimeoutNowRequest extends Origin {
  readonly kind: "timeoutNow";
  readonly leader: ServerId;
  readonly term: Term;
}
export type Request =
  | AppendEntriesRequest
  | VoteRequest
  | InstallSnapshotRequest
  | TimeoutNowRequest;

/** Returns the ID of the server that has sent a request. */
export function senderOf(request: Request): ServerId {
  return "candidate" in request ? request.candidate : request.leader;
}

/**
 * Where a follower's log contradicts the leader's: the term of the follower's entry at the
 * request's previous index, and the first index of that term in its log.
 */
export interface Conflict {
  readonly term: Term;
  readonly firstIndex: Index;
}
export interface AppendEntriesResponse {
  readonly kind: "appendEntries";
  readonly term: Term;
  readonly success: boolean;
  /** The follower's last index before the request. */
  readonly lastIndex: Index;
  /**
   * The term at which the logs conflict, and where that term starts in the follower's log.
   * hashicorp/raft does not send it.
   */
  readonly conflict?: Conflict;
  /**
   * Whether the follower is stalled or damaged, and so must not become leader. Only responses to
   * heartbeats have this field, and hashicorp/raft does not send it.
   */
  readonly isImpaired?: boolean;
}
export interface VoteResponse {
  readonly kind: "requestVote" | "preVote";
  readonly term: Term;
  readonly granted: boolean;
  /**
   * Whether the voter follows the candidate as the leader of `term`, and lets it campaign at once
   * after a restart. Only granted pre-votes have this field, and hashicorp/raft does not send it.
   */
  readonly isFollower?: boolean;
}
export interface InstallSnapshotResponse {
  readonly kind: "installSnapshot";
  readonly term: Term;
  readonly success: boolean;
}
export interface TimeoutNowResponse {
  readonly kind: "timeoutNow";
}
export type Response =
  | AppendEntriesResponse
  | VoteResponse
  | InstallSnapshotResponse
  | TimeoutNowResponse;

export function isHeartbeat(request: AppendEntriesRequest): boolean {
  const { previousIndex, previousTerm, entries, commitIndex } = request;
  return previousIndex === 0 && previousTerm === 0 && entries.length === 0 && commitIndex === 0;
}
