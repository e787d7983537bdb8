/**
 * Combines the entries of a series of writes for a follower that the commits don't need.
 *
 * A commit needs only a majority. A follower that always answers after the commit speeds up no
 * write, but each request costs it a sync, and both servers a message. Such a follower gets at most
 * one batch in each `lateFollowerMs`. If a faster server stops, one write waits for up to that
 * time. The commit then needs the late follower, which gets each entry at once again.
 */
import type { CoreState, Progress } from "./core-state.ts";
import type { Index } from "./entry.ts";

/**
 * The number of late responses in a row from which entries are combined. Followers of equal speed
 * seldom reach it, so their commits keep the benefit of the earliest response.
 */
export const LATE_RESPONSES_MIN = 12;
/**
 * The number of late responses after which the count restarts. A delayed batch is always late, so
 * the leader would otherwise never notice that the follower has become the faster one.
 */
export const LATE_RESPONSES_MAX = 128;
/** The number of entries that are sent without a delay, so that no catch-up is slowed down. */
export const LATE_BATCH_ENTRIES = 64;
/** The time after a request for a read index in which more are expected, in heartbeat timeouts. */
const READERS_TIMEOUTS = 2;

/** Whether followers answer reads, which wait for the newest entries and their commit index. */
export function hasFollowerReads({ now, options, leadership }: CoreState): boolean {
  const readAt = leadership?.followerReadAt ?? Number.NEGATIVE_INFINITY;
  return now - readAt < READERS_TIMEOUTS * options.heartbeatTimeoutMs;
}

/** Notes that a follower has stored further entries, before the commit index reflects that. */
export function countLateResponse(core: CoreState, peer: Progress, lastIndex: Index): void {
  const isLate = core.options.lateFollowerMs !== undefined && lastIndex <= core.commitIndex;
  peer.lateResponses = isLate ? (peer.lateResponses + 1) % LATE_RESPONSES_MAX : 0;
}

/** Returns the time until which a follower's next entries wait; undefined if they don't. */
export function lateBatchAt(core: CoreState, peer: Progress): number | undefined {
  const { leadership, log, options } = core;
  if (peer.lateResponses < LATE_RESPONSES_MIN || peer.mode !== "pipeline") return undefined;
  if (log.lastIndex - peer.nextIndex + 1 >= LATE_BATCH_ENTRIES) return undefined;
  // The target of a transfer needs the whole log, and reads on a follower wait for its entries.
  // Entries that are waiting already are then overdue.
  const isUrgent = leadership?.transfer !== undefined || hasFollowerReads(core);
  return peer.sentCommitAt + (isUrgent ? 0 : (options.lateFollowerMs ?? 0));
}
