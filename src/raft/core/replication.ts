/**
 * Replication from the leader to its followers (paper §5.3).
 *
 * A follower is probed with one request at a time until one succeeds; after that, requests are
 * pipelined. Any failure or rejection returns it to probing. Heartbeats contain no entries and are
 * sent independently, so that a follower with a slow disk stays in contact.
 *
 * A rejection contains the term of the conflicting entry and the first index of that term, so that
 * the leader skips a whole term at a time (end of §5.3). hashicorp/raft reports only its last
 * index; the leader then doubles its steps.
 */
import type { ServerId } from "./configuration.ts";
import type { CoreState, Leadership, Progress } from "./core-state.ts";
import type { Entry, Index } from "./entry.ts";
import { lateBatchAt } from "./late-followers.ts";

/** The largest number of heartbeats that one follower may leave unanswered. */
const HEARTBEATS_MAX = 4;
const FIRST_RETRY_MS = 10;
/**
 * The size of the newest entries that stay in memory although no follower needs them. The next
 * leader can send them without a read from the disk.
 */
const UNNEEDED_BYTES_MAX = 64 * 1024;

/** Adds and removes followers according to the current configuration. */
export function syncProgress(core: CoreState, leadership: Leadership): void {
  const { progress } = leadership;
  for (const { id } of core.log.configuration.servers) {
    if (id === core.options.id) continue;
    const known = progress.get(id);
    if (known === undefined) progress.set(id, newProgress(core.log.lastIndex + 1));
    else known.removedBy = undefined;
  }
  for (const [id, peer] of progress) {
    if (!core.isMember(id)) peer.removedBy ??= core.log.configurationIndex;
  }
}

/** Frees durable entries, unless a follower lacks them and they fit into the limit. */
export function trimRecent({ log, options, durableIndex, leadership }: CoreState): void {
  log.trimRecent(durableIndex, options.recentBytesMax);

  let through = durableIndex;
  leadership?.progress.forEach(({ matchIndex }) => (through = Math.min(through, matchIndex)));
  log.trimRecent(through, UNNEEDED_BYTES_MAX);
}

export function replicateToAll(core: CoreState): void {
  for (const id of core.leadership?.progress.keys() ?? []) replicateTo(core, id);
}

/** Sends the entries that a follower lacks, as far as the in-flight limit allows. */
export function replicateTo(core: CoreState, id: ServerId): void {
  const peer = core.leadership?.progress.get(id);
  if (peer === undefined || peer.mode === "snapshot" || peer.isLoading) return;
  if (core.now < peer.retryAt || core.now < (lateBatchAt(core, peer) ?? core.now)) return;
  const inflightMax = inflightMaxOf(core, peer);
  while (peer.inflight < inflightMax && peer.nextIndex <= core.log.lastIndex) {
    if (!sendFrom(core, id, peer)) return;
  }
  if (peer.mode === "probe" && peer.inflight === 0 && peer.sentCommit < core.commitIndex) {
    sendFrom(core, id, peer);
  }
}

/**
 * Returns how many requests may be in flight to a follower. Nothing is pipelined to a follower that
 * has stopped responding. If it still receives, it would learn of its isolation only after the
 * timeout of the oldest request, and keep its clients until then.
 */
function inflightMaxOf({ now, options }: CoreState, peer: Progress): number {
  const isSilent = now - peer.unansweredSince > options.electionTimeoutMs;
  return peer.mode === "probe" || isSilent ? 1 : options.inflightMax;
}

/** Sends the commit index to idle followers that do not know it. */
export function sendCommitIndex(core: CoreState): void {
  for (const [id, peer] of core.leadership?.progress ?? []) {
    const isIdle = peer.mode === "pipeline" && peer.inflight < inflightMaxOf(core, peer);
    if (isIdle && !peer.isLoading && peer.sentCommit < core.commitIndex) sendFrom(core, id, peer);
  }
}

/**
 * Repeats the commit index to idle followers: heartbeats do not contain it, and a restarted
 * follower does not know it.
 */
export function resendCommitIndex(core: CoreState): void {
  for (const [id, peer] of core.leadership?.progress ?? []) {
    const isIdle = peer.mode === "pipeline" && peer.inflight === 0;
    const isDue = core.now - peer.sentCommitAt >= core.options.heartbeatTimeoutMs;
    if (isIdle && isDue) sendFrom(core, id, peer);
  }
}

export function sendHeartbeats(core: CoreState): void {
  for (const id of core.leadership?.progress.keys() ?? []) sendHeartbeat(core, id);
}

/** Returns when to retry the next failed follower, or to send a late follower its next batch. */
export function retryDueAt(core: CoreState, { progress }: Leadership): number {
  let due = Number.POSITIVE_INFINITY;
  for (const peer of progress.values()) {
    const isIdle = peer.mode !== "snapshot" && !peer.isLoading && peer.inflight === 0;
    const hasWork = peer.nextIndex <= core.log.lastIndex || peer.sentCommit < core.commitIndex;
    if (isIdle && hasWork && peer.mode === "probe") due = Math.min(due, peer.retryAt);

    const batchAt = peer.nextIndex <= core.log.lastIndex ? lateBatchAt(core, peer) : undefined;
    if (batchAt !== undefined && !peer.isLoading && peer.inflight < inflightMaxOf(core, peer)) {
      due = Math.min(due, Math.max(batchAt, peer.retryAt));
    }
  }
  return due;
}

function newProgress(next: number): Progress {
  return {
    matchIndex: 0,
    nextIndex: next,
    mode: "probe",
    inflight: 0,
    heartbeats: 0,
    isLoading: false,
    sentCommit: 0,
    sentCommitAt: Number.NEGATIVE_INFINITY,
    lateResponses: 0,
    sentRound: 0,
    acceptedRound: 0,
    acceptedAt: Number.NEGATIVE_INFINITY,
    answeredAt: Number.NEGATIVE_INFINITY,
    unansweredSince: Number.POSITIVE_INFINITY,
    slowUntil: Number.NEGATIVE_INFINITY,
    failures: 0,
    mismatches: 0,
    retryAt: Number.NEGATIVE_INFINITY,
    removedBy: undefined,
    isImpaired: false,
    impairedAt: Number.NEGATIVE_INFINITY,
  };
}

/**
 * Sends a follower the next batch from its `nextIndex`, or starts the disk read or the snapshot
 * that it needs first.
 *
 * @returns whether entries were sent; if not, the follower waits for a disk read or a snapshot
 */
function sendFrom(core: CoreState, to: ServerId, peer: Progress): boolean {
  const { log, options } = core;
  const { batchEntriesMax, batchBytesMax } = options;
  if (peer.nextIndex < log.firstIndex || log.termAt(peer.nextIndex - 1) === undefined) {
    sendSnapshot(core, to, peer);
    return false;
  }
  const entries = log.recent(peer.nextIndex, batchEntriesMax, batchBytesMax);
  if (entries === undefined) {
    peer.isLoading = true;
    const through = Math.min(log.lastIndex, peer.nextIndex + batchEntriesMax - 1);
    core.emit({ kind: "load", to, from: peer.nextIndex, through });
    return false;
  }
  sendEntries(core, to, peer, entries);
  return true;
}

/**
 * Sends a snapshot to a follower in place of entries that are deleted or unreadable.
 *
 * @returns whether a snapshot covers them
 */
export function sendSnapshotInstead(core: CoreState, to: ServerId, peer: Progress): boolean {
  if (core.log.snapshot.index < peer.nextIndex) return false;
  sendSnapshot(core, to, peer);
  return true;
}

function sendSnapshot(core: CoreState, to: ServerId, peer: Progress): void {
  peer.mode = "snapshot";
  core.emit({ kind: "sendSnapshot", to, term: core.term, sent: core.sentRequest("snapshot") });
}

export function sendEntries(
  core: CoreState,
  to: ServerId,
  peer: Progress,
  entries: readonly Entry[],
): void {
  const previousIndex = peer.nextIndex - 1;
  const previousTerm = core.log.termAt(previousIndex) ?? 0;
  const lastIndex = previousIndex + entries.length;
  const { term } = core;
  const commitIndex = core.options.rules.commitToSend(core.commitIndex, lastIndex);
  const leader = core.options.id;
  const sent = core.sentRequest("append", previousIndex, lastIndex);
  peer.inflight += 1;
  peer.sentCommit = commitIndex;
  peer.sentCommitAt = core.now;
  peer.sentRound = sent.round;
  if (peer.mode === "pipeline") peer.nextIndex = lastIndex + 1;
  const kind = "appendEntries";
  const request = {
    kind,
    term,
    leader,
    previousIndex,
    previousTerm,
    entries,
    commitIndex,
    ...readIndexOf(core, commitIndex),
  } as const;
  core.emit({ kind: "send", to, request, sent });
}

/**
 * Returns the field that tells a follower how far behind it is, unless the commit index of the
 * request does.
 */
function readIndexOf({ commitIndex, leadership }: CoreState, sent: Index): { readIndex?: Index } {
  const readIndex = Math.max(commitIndex, leadership?.firstIndex ?? 0);
  return readIndex === sent ? {} : { readIndex };
}

export function sendHeartbeat(core: CoreState, to: ServerId): void {
  const peer = core.leadership?.progress.get(to);
  if (peer === undefined || peer.heartbeats >= HEARTBEATS_MAX) return;
  const sent = core.sentRequest("heartbeat");
  peer.heartbeats += 1;
  peer.unansweredSince = Math.min(peer.unansweredSince, core.now);
  peer.sentRound = sent.round;
  const { term } = core;
  const request = {
    kind: "appendEntries",
    term,
    leader: core.options.id,
    previousIndex: 0,
    previousTerm: 0,
    entries: [],
    commitIndex: 0,
    ...readIndexOf(core, 0),
  } as const;
  core.emit({ kind: "send", to, request, sent });
}

export function backOff(core: CoreState, peer: Progress): void {
  const { heartbeatTimeoutMs } = core.options;
  const wait = FIRST_RETRY_MS * 2 ** peer.failures;
  peer.failures += 1;
  peer.retryAt = core.now + Math.min(wait, heartbeatTimeoutMs);
}
