/**
 * Checks messages from other servers before they change or store anything. A server that follows
 * the protocol never sends a message that fails.
 */
import { messageOf } from "../../errors/index.ts";
import { checkConfiguration, configurationOf } from "./configuration.ts";
import type { CoreState } from "./core-state.ts";
import type { Entry, Index, Term } from "./entry.ts";
import {
  isHeartbeat,
  senderOf,
  type AppendEntriesRequest,
  type InstallSnapshotRequest,
  type Request,
  type Response,
} from "./messages.ts";

/**
 * The largest step by which a message may raise our term. A partitioned server that campaigns once
 * a second is this far ahead after a year.
 */
const TERM_DISTANCE_MAX = 2 ** 25;
/**
 * Terms and indexes from here on are refused. The cluster could soon elect no leader any more,
 * because larger integers are not exact.
 */
const POSITION_LIMIT = 2 ** 53 - 2 ** 20;
/**
 * The term to which `repairedTerm` maps `POSITION_LIMIT`. It is less than `TERM_DISTANCE_MAX`, so
 * that servers without such a term accept it.
 */
const FIRST_REPAIRED_TERM = 2 ** 24;

type Terms = Pick<CoreState, "term" | "log">;

/** Whether the term is so high that the cluster must be recovered. */
export function isTermExhausted(term: Term): boolean {
  return term >= POSITION_LIMIT;
}

/**
 * Returns a usable term for an exhausted one, and any other term unchanged. Keeps the order of
 * terms.
 */
export function repairedTerm(term: Term): Term {
  return isTermExhausted(term) ? term - POSITION_LIMIT + FIRST_REPAIRED_TERM : term;
}

/**
 * Returns why a term cannot come from this cluster, or undefined. A server without a log accepts
 * the term of any cluster.
 */
function faultOfTerm({ term: ownTerm, log }: Terms, term: Term): string | undefined {
  const isFar = log.lastIndex > 0 && term > ownTerm + TERM_DISTANCE_MAX;
  return isFar || isTermExhausted(term)
    ? `term ${term} is implausible, the current term is ${ownTerm}`
    : undefined;
}

/** Returns why the response is invalid, or undefined. */
export function faultOfResponse(core: Terms, response: Response): string | undefined {
  return response.kind === "timeoutNow" ? undefined : faultOfTerm(core, response.term);
}

/**
 * Returns why a request from another address than its sender's is refused, or undefined. Any host
 * can forge it, so it must not end the contact between a leader and its followers:
 *
 * - A follower refuses it while it has contact with a leader whose requests come from its own
 *   address. If they do not, the addresses are translated between the servers, and prove nothing.
 * - A leader refuses it. It learns of a newer leader from the responses of its followers.
 */
export function faultOfOrigin(core: Readonly<CoreState>, request: Request): string | undefined {
  const { isForeign = false, kind, term } = request;
  const changesNothing = kind === "preVote" || (kind !== "timeoutNow" && term < core.term);
  if (!isForeign || changesNothing) return undefined;
  const { leadership, leader, isLeaderAtItsAddress, now, refuseVotesUntil } = core;
  // After a repair has discarded the configuration, each new connection of the leader is foreign
  // too.
  const isKnown = leader !== undefined && isLeaderAtItsAddress && core.isMember(leader);
  const hasContact = isKnown && now < refuseVotesUntil;
  const isRefused = leadership === undefined ? hasContact : !leadership.hasSentTimeoutNow;
  return isRefused ? `it is not from the address of ${senderOf(request)}` : undefined;
}

/** Returns why the request is invalid, or undefined. */
export function faultOfRequest(core: CoreState, request: Request): string | undefined {
  if (request.kind === "timeoutNow") return undefined;
  const fault = faultOfTerm(core, request.term);
  if (fault !== undefined || request.term < core.term) return fault;
  if (request.kind === "appendEntries") return faultOfEntries(core, request);
  return request.kind === "installSnapshot" ? faultOfSnapshot(core, request) : undefined;
}

/**
 * Returns why the entries of a request are invalid, or undefined. They must be consecutive, have no
 * term newer than the leader's, and contain only commands that this server can apply. They must not
 * contradict committed entries.
 */
function faultOfEntries(core: CoreState, request: AppendEntriesRequest): string | undefined {
  const { term, leader, previousIndex, previousTerm, entries } = request;
  const { refusedLeader: refused, log, commitIndex } = core;
  if (isHeartbeat(request)) {
    const isRefused = refused?.leader === leader && refused.term === term;
    return isRefused && core.now < refused.until ? refused.fault : undefined;
  }
  let last = { index: previousIndex, term: previousTerm };
  for (const entry of entries) {
    if (entry.index !== last.index + 1) return "the entries are not consecutive";
    if (entry.term < last.term || entry.term > term) return "the terms of the entries are invalid";
    const fault =
      entry.type === "command" ? core.options.faultOfCommand?.(entry) : faultOfConfiguration(entry);
    if (fault !== undefined) return `entry ${entry.index}: ${fault}`;
    last = entry;
  }
  if (previousIndex < log.snapshot.index) {
    const fault = faultOfCommitted(core, previousIndex, previousTerm);
    if (fault !== undefined) return fault;
  }
  for (const entry of entries) {
    if (entry.index > commitIndex) return undefined;
    const fault = faultOfCommitted(core, entry.index, entry.term);
    if (fault !== undefined) return fault;
  }
  return undefined;
}

/**
 * Returns why an entry contains an invalid configuration, or undefined. A configuration takes
 * effect when it is appended, so it must be readable. Decoding can take long, so callers check the
 * origin of the request first.
 */
function faultOfConfiguration(entry: Entry): string | undefined {
  try {
    const configuration = configurationOf(entry);
    return configuration && entry.type === "configuration"
      ? checkConfiguration(configuration)
      : undefined;
  } catch (error) {
    return messageOf(error);
  }
}

/**
 * Returns why an entry of the leader contradicts a committed one, or undefined. Committed entries
 * never change, with one exception: a leader restored a backup and failed together with every
 * server that had received it. The cluster then continued without the backup, and this server must
 * discard it (`revealsFailedRestore`). Below the snapshot's index, a newer term reveals this, since
 * terms never decrease along a log.
 */
function faultOfCommitted({ log }: CoreState, index: Index, term: Term): string | undefined {
  const { snapshot } = log;
  if (index > snapshot.index) {
    const ownTerm = log.termAt(index);
    if (ownTerm === undefined || ownTerm === term) return undefined;
    return `entry ${index} of term ${term} contradicts the committed entry of term ${ownTerm}`;
  }
  const isOther = index === snapshot.index ? term !== snapshot.term : term > snapshot.term;
  return isOther ? faultOfOwnSnapshot(log) : undefined;
}

function faultOfOwnSnapshot({ snapshot }: CoreState["log"]): string {
  return `the cluster continued without snapshot ${snapshot.term}-${snapshot.index} of this server`;
}

/**
 * Whether the snapshot has replaced the log, and this server knows of no committed entry after it.
 */
function mayHaveUncommittedBackup({ log, commitIndex }: CoreState): boolean {
  return commitIndex === log.snapshot.index && log.firstIndex > log.snapshot.index;
}

/**
 * Whether a refused request shows that the snapshot of this server is the backup of a failed
 * restore. The leader of a later term has all committed entries, so a snapshot that it contradicts
 * was never committed. The server then discards its state, so a request is no proof if any host can
 * have forged it, or if its sender may lead another cluster.
 */
export function revealsFailedRestore(core: CoreState, request: Request, fault: string): boolean {
  const isFromMember = request.isForeign !== true && core.isMember(senderOf(request));
  const isFromCluster = isFromMember || request.isFromCluster === true;
  const isTrusted = isFromCluster && request.term > core.log.snapshot.term;
  return isTrusted && mayHaveUncommittedBackup(core) && fault === faultOfOwnSnapshot(core.log);
}

function faultOfSnapshot(core: CoreState, request: InstallSnapshotRequest): string | undefined {
  const { term, lastIndex, lastTerm, configuration, configurationIndex } = request;
  const own = core.log.snapshot;
  // An operator who repeats a failed restore on the next leader gives the backup the same index,
  // but a later term.
  const isRestoredAgain = own.index > 0 && lastIndex === own.index && lastTerm > own.term;
  if (isRestoredAgain && mayHaveUncommittedBackup(core)) {
    return faultOfOwnSnapshot(core.log);
  }
  if (lastIndex <= core.commitIndex) return undefined;
  if (lastIndex >= POSITION_LIMIT || configurationIndex > lastIndex || lastTerm > term) {
    return `the position of snapshot ${lastTerm}-${lastIndex} is invalid`;
  }
  // Terms never decrease along a log, so a later snapshot with a lower term contradicts this
  // server's own snapshot. The snapshot store would also still treat the own snapshot as the
  // newest.
  if (lastTerm < own.term && mayHaveUncommittedBackup(core)) {
    return faultOfOwnSnapshot(core.log);
  }
  return checkConfiguration(configuration);
}
