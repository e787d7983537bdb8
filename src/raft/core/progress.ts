/**
 * Updates the followers' progress from their responses, and the commit index from that progress.
 */
import { isVoter, type ServerId } from "./configuration.ts";
import type { CoreState, Leadership, Progress } from "./core-state.ts";
import type { SentRequest } from "./effects.ts";
import { becomeFollower } from "./election.ts";
import type { Entry } from "./entry.ts";
import { countLateResponse, hasFollowerReads } from "./late-followers.ts";
import type { AppendEntriesResponse, InstallSnapshotResponse } from "./messages.ts";
import {
  backOff,
  replicateTo,
  sendCommitIndex,
  sendEntries,
  sendHeartbeat,
  sendSnapshotInstead,
} from "./replication.ts";

/**
 * How long the leader waits before it sends a new commit index while followers answer reads. It
 * replaces the longer commit timeout, because blocking queries on the followers may wait for that
 * commit.
 */
const READERS_COMMIT_MS = 1;
/**
 * Rejections in a row after which each attempt waits. The doubling steps find a match in far fewer.
 */
const PROMPT_MISMATCHES_MAX = 64;
/** The part of the lease timeout above which the response to a heartbeat counts as slow. */
const SLOW_LEASE_RATIO = 0.1;
/** The time for which a follower counts as slow after one slow heartbeat, in heartbeat timeouts. */
const SLOW_TIMEOUTS = 10;

export function onAppendResponse(
  core: CoreState,
  from: ServerId,
  sent: SentRequest,
  response: AppendEntriesResponse,
): void {
  const peer = acceptResponse(core, from, sent, response.term);
  if (peer === undefined) return;
  if (sent.kind === "heartbeat") {
    const { leaseTimeoutMs, heartbeatTimeoutMs } = core.options;
    if (core.now - sent.at > SLOW_LEASE_RATIO * leaseTimeoutMs) {
      peer.slowUntil = core.now + SLOW_TIMEOUTS * heartbeatTimeoutMs;
    }
    // The follower is reachable: retry at once.
    peer.retryAt = core.now;
    peer.isImpaired = response.isImpaired === true;
    if (peer.isImpaired) peer.impairedAt = core.now;
    sendMissedRound(core, from, peer);
  } else if (response.success) onMatch(core, from, peer, sent.lastIndex);
  else onMismatch(core, peer, sent, response);
  replicateTo(core, from);
}

export function onSnapshotResponse(
  core: CoreState,
  from: ServerId,
  sent: SentRequest,
  response: InstallSnapshotResponse,
): void {
  const peer = acceptResponse(core, from, sent, response.term);
  if (peer === undefined) return;
  peer.mode = "probe";
  if (response.success) onMatch(core, from, peer, sent.lastIndex);
  else backOff(core, peer);
  replicateTo(core, from);
}

/** Handles a request that gets no response. */
export function onSendFailed(core: CoreState, to: ServerId, sent: SentRequest): void {
  const peer = core.leadership?.progress.get(to);
  if (peer === undefined || sent.term !== core.term) return;
  countResponse(peer, sent);
  if (sent.kind !== "append" && sent.kind !== "snapshot") return;
  if (sent.kind === "append" && peer.mode === "snapshot") return;
  // If several requests were in flight, only the first failure counts.
  const isFirstFailure = peer.mode !== "probe" || peer.inflight === 0;
  // After a failed pipeline, probing starts after the last acknowledged entry. A failed probe is
  // repeated at the same index, because its `matchIndex` may still be 0, and the follower would
  // then get the whole log.
  if (peer.mode === "pipeline") peer.nextIndex = peer.matchIndex + 1;
  peer.mode = "probe";
  peer.sentCommit = 0;
  if (isFirstFailure) backOff(core, peer);
  deleteIfRemoved(core, to, peer);
}

export function onLoaded(core: CoreState, to: ServerId, entries: readonly Entry[]): void {
  const peer = core.leadership?.progress.get(to);
  if (peer?.isLoading !== true) return;
  peer.isLoading = false;
  const first = entries[0];
  // Discard the entries if the log was truncated or compacted, or the follower advanced, in the
  // meantime.
  const isUsable =
    first !== undefined &&
    first.index === peer.nextIndex &&
    entries.every(({ index, term }) => core.log.termAt(index) === term);
  if (isUsable) sendEntries(core, to, peer, entries);
  else if (first !== undefined || !sendSnapshotInstead(core, to, peer)) backOff(core, peer);
  replicateTo(core, to);
}

/** Sends a heartbeat for reads that arrived while too many heartbeats were in flight. */
function sendMissedRound(core: CoreState, to: ServerId, peer: Progress): void {
  const { reads = [], round = 0 } = core.leadership ?? {};
  if (reads.length === 0 || peer.sentRound >= round) return;
  if (core.voters.some(({ id }) => id === to)) sendHeartbeat(core, to);
}

/**
 * Decrements the in-flight count. It can be 0 already if the server was removed and added again.
 */
function countResponse(peer: Progress, { kind }: SentRequest): void {
  if (kind === "heartbeat") peer.heartbeats = Math.max(0, peer.heartbeats - 1);
  if (kind === "append") peer.inflight = Math.max(0, peer.inflight - 1);
}

/** Records that a follower accepted this leader. Returns undefined if the response is outdated. */
function acceptResponse(
  core: CoreState,
  from: ServerId,
  sent: SentRequest,
  responseTerm: number,
): Progress | undefined {
  if (responseTerm > core.term) {
    becomeFollower(core, responseTerm, undefined);
    return undefined;
  }
  const peer = core.leadership?.progress.get(from);
  if (peer === undefined || sent.term !== core.term) return undefined;
  peer.acceptedRound = Math.max(peer.acceptedRound, sent.round);
  peer.acceptedAt = Math.max(peer.acceptedAt, sent.at);
  peer.answeredAt = core.now;
  countResponse(peer, sent);
  peer.unansweredSince = peer.heartbeats === 0 ? Number.POSITIVE_INFINITY : core.now;
  return peer;
}

function onMatch(core: CoreState, id: ServerId, peer: Progress, lastIndex: number): void {
  peer.failures = 0;
  peer.mismatches = 0;
  if (lastIndex > peer.matchIndex) {
    peer.matchIndex = lastIndex;
    countLateResponse(core, peer, lastIndex);
  }
  peer.nextIndex = Math.max(peer.nextIndex, peer.matchIndex + 1);
  if (peer.mode === "probe") peer.mode = "pipeline";
  scheduleCommitUpdate(core, peer);
  deleteIfRemoved(core, id, peer);
}

/** Schedules an update for a follower that may have missed the latest commit index. */
function scheduleCommitUpdate(core: CoreState, peer: Progress): void {
  const { leadership, now, commitIndex } = core;
  if (leadership === undefined || peer.sentCommit >= commitIndex) return;
  leadership.commitAt = Math.min(leadership.commitAt, now + commitDelayMs(core));
}

/** Returns for how long the leader waits for new entries, which would carry its commit index. */
function commitDelayMs(core: CoreState): number {
  return hasFollowerReads(core) ? READERS_COMMIT_MS : core.options.commitTimeoutMs;
}

function onMismatch(
  core: CoreState,
  peer: Progress,
  sent: SentRequest,
  { lastIndex, conflict }: AppendEntriesResponse,
): void {
  // Ignore rejections of requests that were pipelined behind the first mismatch.
  if (peer.mode === "snapshot" || sent.previousIndex >= peer.nextIndex) return;

  peer.mode = "probe";
  peer.sentCommit = 0;
  peer.failures += 1;
  peer.mismatches += 1;
  // The leader of another cluster rejects every request if it has the same term.
  if (conflict === undefined && peer.mismatches > PROMPT_MISMATCHES_MAX) backOff(core, peer);

  const isAcknowledged = sent.previousIndex <= peer.matchIndex;
  if (conflict === undefined && isAcknowledged && lastIndex > sent.previousIndex) {
    // A follower that runs hashicorp/raft cannot compare the last entry of its snapshot once it has
    // later entries, so it rejects a request that it has acknowledged before. Continue after the
    // follower's last entry instead. Resetting `matchIndex` limits this to one attempt.
    peer.nextIndex = Math.min(lastIndex, core.log.lastIndex) + 1;
    peer.matchIndex = 0;
    return;
  }

  let next = Math.min(sent.previousIndex, lastIndex + 1);
  if (conflict !== undefined) {
    // Skip all entries of the conflicting term at once (paper §5.3).
    const lastOfTerm = core.log.lastOfTerm(conflict.term);
    const hasTerm = lastOfTerm !== undefined && lastOfTerm >= conflict.firstIndex;
    next = Math.min(next, hasTerm ? lastOfTerm + 1 : conflict.firstIndex);
  } else if (lastIndex >= sent.previousIndex) {
    // hashicorp/raft does not report the conflict: go back by 1, 2, 4, … entries. The oldest entry
    // is tried before a snapshot: with its write-ahead log, a follower that installs one also
    // deletes the entries after it.
    const { log } = core;
    const oldest = log.firstIndex + (log.termAt(log.firstIndex - 1) === undefined ? 1 : 0);
    const stepped = sent.previousIndex + 1 - 2 ** Math.min(peer.mismatches - 1, 20);
    next = Math.min(next, Math.max(stepped, oldest));
  }

  peer.nextIndex = Math.max(1, next);
  // The follower may have lost entries: its latest response counts, not earlier ones.
  peer.matchIndex = Math.min(peer.matchIndex, peer.nextIndex - 1);
}

/**
 * Stops replicating to a removed server once it knows that its removal is committed, or is
 * unreachable.
 */
function deleteIfRemoved(core: CoreState, id: ServerId, peer: Progress): void {
  const { removedBy } = peer;
  if (removedBy === undefined) return;
  const isUnreachable = peer.failures > 0 && removedBy <= core.commitIndex;
  const isInformed = peer.matchIndex >= removedBy && peer.sentCommit >= removedBy;
  if (isInformed || isUnreachable) core.leadership?.progress.delete(id);
}

/**
 * Commits the entries that a majority has stored (paper §5.3, §5.4.2). The leader's copy counts
 * once it is durable.
 */
export function advanceCommit(core: CoreState, leadership: Leadership): void {
  const { options, log } = core;
  const { progress } = leadership;
  const index = core.quorumValue((id) =>
    id === options.id ? core.durableIndex : (progress.get(id)?.matchIndex ?? 0),
  );
  if (index <= core.commitIndex) return;
  if (!options.rules.mayCommit(log.termAt(index) ?? 0, core.term)) return;
  core.commitThrough(index);
  const isPrompt = core.now >= leadership.promptCommitFrom;
  leadership.commitAt = core.now + (isPrompt ? 0 : commitDelayMs(core));
  leadership.promptCommitFrom = core.now + (options.commitPauseMs ?? Number.POSITIVE_INFINITY);
  if (log.configurationIndex <= index && !isVoter(log.configuration, options.id)) {
    // A leader steps down once a configuration without its vote is committed (thesis §4.2.2), after
    // informing the others.
    sendCommitIndex(core);
    becomeFollower(core, core.term, undefined);
  }
}
