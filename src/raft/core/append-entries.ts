/** Follower side of AppendEntries (paper §5.3). `faultOfRequest` has checked the request. */
import { strict as assert } from "node:assert";
import type { CoreState } from "./core-state.ts";
import type { RpcId } from "./effects.ts";
import { acceptLeader } from "./election.ts";
import { UNKNOWN_INDEX, type Entry, type Index } from "./entry.ts";
import { isHeartbeat, type AppendEntriesRequest, type Conflict } from "./messages.ts";

export function onAppendEntries(core: CoreState, rpc: RpcId, request: AppendEntriesRequest): void {
  // A term has one leader: reject requests from another one in a term that this server leads.
  const isStale = request.term < core.term;
  if (isStale || (request.term === core.term && core.role === "leader")) {
    reply(core, rpc, { success: false, lastIndex: core.log.lastIndex });
    return;
  }
  acceptLeader(core, request);
  const { lastIndex } = core.log;
  if (isHeartbeat(request)) {
    const response = { kind: "appendEntries", term: core.term, success: true, lastIndex } as const;
    const isImpaired = core.impairment !== undefined || core.lacksLostEntries;
    core.emitWhenTermIsDurable({
      kind: "reply",
      rpc,
      response: isImpaired ? { ...response, isImpaired } : response,
    });
    return;
  }
  const conflict = findConflict(core, request);
  if (conflict !== undefined) {
    reply(core, rpc, { success: false, lastIndex, ...conflict });
    return;
  }
  appendNewEntries(core, request.entries);
  const lastVerified = request.previousIndex + request.entries.length;
  const { followerCommit } = core.options.rules;
  core.commitThrough(followerCommit(request.commitIndex, lastVerified, core.log.lastIndex));
  if (core.lost.index === UNKNOWN_INDEX) boundLoss(core, request, lastVerified);
  reply(core, rpc, { success: true, lastIndex });
}

/**
 * Sets `core.lost`, the last entry that this server may have lost, to a known position in place of
 * an unknown one. That is safe once the log has all entries that this leader can have committed
 * with the help of this server: an entry of the leader's term, and all entries up to its commit
 * index. A leader can limit that index to the entries of a request. So a commit index equal to
 * `lastVerified` proves nothing, unless the request has no entries.
 */
function boundLoss(core: CoreState, request: AppendEntriesRequest, lastVerified: Index): void {
  const { term, commitIndex, entries } = request;
  const hasAll = commitIndex < lastVerified + (entries.length === 0 ? 1 : 0);
  if (hasAll && core.log.termAt(lastVerified) === term) core.lost = { index: lastVerified, term };
}

interface Outcome {
  readonly success: boolean;
  readonly lastIndex: Index;
  readonly conflict?: Conflict;
}

function reply(core: CoreState, rpc: RpcId, outcome: Outcome): void {
  const response = { kind: "appendEntries", term: core.term, ...outcome } as const;
  core.emitWhenDurable({ kind: "reply", rpc, response });
}

/**
 * Compares this server's log with the leader's at the previous index of a request. Returns
 * undefined if the log contains the previous entry or a snapshot covers it.
 */
function findConflict(
  core: CoreState,
  { previousIndex, previousTerm }: AppendEntriesRequest,
): { readonly conflict?: Conflict } | undefined {
  const { log } = core;
  if (previousIndex < log.snapshot.index) return undefined;
  const previous = { index: previousIndex, term: previousTerm };
  const ownTerm = log.termAt(previousIndex);
  if (core.options.rules.matchesPrevious(previous, ownTerm)) return undefined;
  if (ownTerm === undefined) return {};
  return { conflict: { term: ownTerm, firstIndex: log.runStart(previousIndex) } };
}

function appendNewEntries(core: CoreState, entries: readonly Entry[]): void {
  const { log } = core;
  for (const [place, entry] of entries.entries()) {
    if (entry.index <= log.snapshot.index) continue;
    const ownTerm = log.termAt(entry.index);
    if (ownTerm !== undefined && !core.options.rules.conflicts(ownTerm, entry.term)) continue;
    if (ownTerm !== undefined) {
      assert(entry.index > core.commitIndex, "committed entries are never truncated");
      core.truncateFrom(entry.index);
    }
    core.append(entries.slice(place));
    return;
  }
}
