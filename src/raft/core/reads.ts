/**
 * Linearizable reads without log entries (thesis §6.4), and the leader's quorum check.
 *
 * By round: a read starts a round of heartbeats. Once a majority has confirmed the leader in this
 * round or a later one, no other leader can have been elected before the read. This needs no
 * clocks.
 *
 * By lease: followers refuse votes for the heartbeat timeout after contact with their leader. A
 * leader that a majority has accepted less than the lease timeout ago is therefore the only one,
 * unless one clock runs twice as fast as another.
 *
 * For a follower: its request shows that it had not left the leader's term when its reads arrived,
 * as its response to a heartbeat would. If the two servers are a majority, as with three voters, no
 * round is needed.
 */
import type { CoreState, Leadership } from "./core-state.ts";
import type { CallId, Input, ReadSafety } from "./effects.ts";
import { becomeFollower } from "./election.ts";
import { sendCommitIndex, sendHeartbeat } from "./replication.ts";

/** Reads that wait for a round. */
const READS_MAX = 16_384;

export function onRead(core: CoreState, calls: readonly CallId[], safety: ReadSafety): void {
  const { leadership, options } = core;
  if (leadership === undefined || leadership.reads.length + calls.length > READS_MAX) {
    const reason = leadership === undefined ? "notLeader" : "busy";
    for (const call of calls) core.emit({ kind: "refused", call, reason });
    return;
  }
  const { commitIndex } = core;
  const knowsCommitted = options.rules.knowsCommitIndex(commitIndex, leadership.firstIndex);
  if (safety === "lease" && knowsCommitted && hasLease(core, leadership)) {
    for (const call of calls) core.emit({ kind: "done", call, index: commitIndex });
    return;
  }
  leadership.round += 1;
  const { round } = leadership;
  leadership.reads.push(...calls.map((call) => ({ call, round })));
  for (const { id } of core.voters) sendHeartbeat(core, id);
}

export function onFollowerRead(
  core: CoreState,
  { call, follower, term, safety }: Extract<Input, { kind: "followerRead" }>,
): void {
  const { leadership, options, commitIndex } = core;
  if (leadership === undefined || term !== core.term) {
    core.emit({ kind: "refused", call, reason: "notLeader" });
    return;
  }
  // Send the commit index now, because the follower must apply it before it reads. The next commit
  // is sent at once too, because a blocking query on the follower may wait for it.
  sendCommitIndex(core);
  leadership.promptCommitFrom = core.now;
  leadership.followerReadAt = core.now;
  const isMajority = core.quorumValue((id) => Number(id === options.id || id === follower)) === 1;
  if (isMajority && options.rules.knowsCommitIndex(commitIndex, leadership.firstIndex)) {
    core.emit({ kind: "done", call, index: commitIndex });
  } else onRead(core, [call], safety);
}

export function completeReads(core: CoreState): void {
  const { leadership, options, commitIndex } = core;
  if (leadership === undefined || leadership.reads.length === 0) return;
  const { progress, firstIndex, round } = leadership;
  const { rules } = options;
  const accepted = core.quorumValue((id) =>
    id === options.id ? round : (progress.get(id)?.acceptedRound ?? 0),
  );
  const knowsCommitted = rules.knowsCommitIndex(commitIndex, firstIndex);
  leadership.reads = leadership.reads.filter((read) => {
    if (!knowsCommitted || !rules.isRoundConfirmed(accepted, read.round)) return true;
    core.emit({ kind: "done", call: read.call, index: commitIndex });
    return false;
  });
}

/**
 * Returns when the leader steps down if no majority responds: the lease timeout after the oldest
 * heartbeat without a response. A leader that was suspended therefore keeps its role if its
 * followers respond to the next heartbeat.
 *
 * The lease timeout does not apply to a follower that was slow recently, or has not responded in
 * this term. With a small CPU quota, a process pauses for seconds, and a TLS handshake takes as
 * long. An election would only add to that load.
 *
 * In any case it steps down the heartbeat timeout after the last responses, because its followers
 * can have elected another leader by then. Unlike the lease, both count from the arrival of
 * responses: those that arrived during a pause are valid.
 */
export function quorumTimeoutAt(core: CoreState, { progress, since }: Leadership): number {
  const { id: self, leaseTimeoutMs, heartbeatTimeoutMs } = core.options;
  return core.quorumValue((id) => {
    if (id === self) return Number.POSITIVE_INFINITY;
    const peer = progress.get(id);
    const electionAt = Math.max(peer?.answeredAt ?? since, since) + heartbeatTimeoutMs;
    if (peer === undefined || peer.answeredAt < since || peer.unansweredSince < peer.slowUntil) {
      return electionAt;
    }
    return Math.min(peer.unansweredSince + leaseTimeoutMs, electionAt);
  });
}

/**
 * Makes a leader step down if it has lost contact with a majority ("check quorum", thesis §6.2).
 */
export function checkQuorum(core: CoreState): void {
  const { leadership } = core;
  if (leadership === undefined || core.now < quorumTimeoutAt(core, leadership)) return;
  becomeFollower(core, core.term, undefined);
}

function hasLease(core: CoreState, { hasSentTimeoutNow }: Leadership): boolean {
  const { rules, leaseTimeoutMs } = core.options;
  if (hasSentTimeoutNow && !rules.keepsLeaseAfterTransfer()) return false;
  return rules.isLeaseValid(core.now, core.acceptedAt, leaseTimeoutMs);
}
