/**
 * Elections, votes and leadership transfer.
 *
 *     follower ── election timeout ──▶ preCandidate ── majority ──▶ candidate ── majority ──▶ leader
 *        ▲                                  │                           │                       │
 *        └───── a leader, a newer term, or (leader) no contact to a majority ◀──────────────────┘
 *
 * Pre-votes (thesis §9.6) prevent a server that was partitioned from raising the term when it
 * returns. Peers that do not support them are not asked, and are assumed to grant them.
 */
import { isVoter, votersOf, type ServerId } from "./configuration.ts";
import {
  randomTimeoutFactor,
  TIMEOUT_SPREAD,
  type CoreState,
  type Leadership,
  type Progress,
} from "./core-state.ts";
import type { CallId, RpcId, SentRequest } from "./effects.ts";
import { NO_DATA, type Term } from "./entry.ts";
import type {
  AppendEntriesRequest,
  InstallSnapshotRequest,
  TimeoutNowRequest,
  VoteRequest,
  VoteResponse,
} from "./messages.ts";
import { replicateTo, replicateToAll, syncProgress } from "./replication.ts";

/**
 * The factor by which pre-votes are retried sooner than votes. They change no state, and most
 * refusals expire soon (recent contact with a leader, recent restart).
 */
const PRE_VOTE_RETRY_SPEEDUP = 4;

/**
 * The time that a candidate allows a voter, as a multiple of the time that its own write took. A
 * voter can need two writes: one for the term, and one for the vote. The third is a margin.
 */
const VOTE_WRITES = 3;
/** Limits the wait for slow voters, in election timeouts. */
const VOTE_WAIT_MAX_TIMEOUTS = 5;

/**
 * Postpones the next election after this server has saved its term and vote. The disks of the other
 * voters may be as slow as this server's, and without the time to save their votes no election
 * would ever complete.
 */
export function onHardStateSaved(core: CoreState): void {
  const { now, hardStateAt, options } = core;
  const maxMs = VOTE_WAIT_MAX_TIMEOUTS * options.electionTimeoutMs;
  const waitMs = Math.min(VOTE_WRITES * (now - hardStateAt), maxMs);
  core.electionAt = Math.max(core.electionAt, now + waitMs);
}

/** Starts an election with pre-votes: after the election timeout, or as a restarted leader. */
export function campaign(core: CoreState): void {
  core.resumption = undefined;
  core.leader = undefined;
  if (core.lastContactAt === undefined) core.commitThrough(core.committedBefore);
  // Start no new election while the current one still waits for the disk of this server.
  if (core.isSavingHardState) return resetElectionTimeout(core);
  core.role = "follower";
  if (!canCampaign(core)) {
    resetElectionTimeout(core);
    return;
  }
  const { id, supportsPreVote } = core.options;
  core.role = "preCandidate";
  core.votes = new Map([[id, true]]);
  startElectionTimeout(core, PRE_VOTE_RETRY_SPEEDUP);
  for (const { id: other } of core.voters) {
    if (other === id) continue;
    if (supportsPreVote(other)) requestVote(core, other, "preVote", "timeout");
    else core.votes.set(other, true);
  }
  countVotes(core);
}

/**
 * Campaigns at once: the leader of `term` transfers its leadership to this server (thesis §3.10).
 * Outdated requests are ignored, since voters would grant such a candidate their votes during the
 * lease of the current leader. So are requests that do not come from the leader.
 */
export function onTimeoutNow(core: CoreState, { term, leader }: TimeoutNowRequest): void {
  const isOutdated = term !== 0 && term < core.term;
  if (core.role === "leader" || isOutdated || leader !== core.leader) return;
  if (canCampaign(core)) becomeCandidate(core, "transfer");
}

/**
 * Checks whether a majority has granted its vote. Called again when this server's own vote is
 * durable.
 */
export function countVotes(core: CoreState): void {
  if (core.role !== "preCandidate" && core.role !== "candidate") return;
  const isAwaitingDisk = core.role === "candidate" && core.durableTerm !== core.term;
  const granted = core.quorumValue((id) => {
    if (id === core.options.id && isAwaitingDisk) return 0;
    return core.votes.get(id) === true ? 1 : 0;
  });
  if (granted < 1) return;
  if (core.role === "preCandidate") becomeCandidate(core, "timeout");
  else becomeLeader(core);
}

export function onVoteResponse(
  core: CoreState,
  from: ServerId,
  sent: SentRequest,
  { kind, term, granted }: VoteResponse,
): void {
  if (term > core.term && !granted) {
    becomeFollower(core, term, undefined);
    return;
  }
  recordVote(core, kind === "preVote" ? "preCandidate" : "candidate", from, sent, granted);
}

/** Handles a vote request that got no response. The unreachable server counts as having refused. */
export function onVoteFailed(core: CoreState, from: ServerId, sent: SentRequest): void {
  if (sent.kind === "vote") recordVote(core, "candidate", from, sent, false);
}

/**
 * Records a server's response to a vote or pre-vote, unless that election is over.
 *
 * @param sentAs role of this server when it sent the request
 */
function recordVote(
  core: CoreState,
  sentAs: "preCandidate" | "candidate",
  from: ServerId,
  sent: SentRequest,
  granted: boolean,
): void {
  if (core.role !== sentAs || sent.term !== core.term) return;
  core.votes.set(from, granted);
  countVotes(core);
  if (isVoteSplit(core)) shortenElectionTimeout(core, TIMEOUT_SPREAD);
}

/**
 * Whether the candidate can no longer win although a majority granted its pre-vote: another one
 * campaigned at the same time. If some voters do not support pre-votes, the candidate may lack
 * entries instead, and must give them time to campaign.
 */
function isVoteSplit(core: CoreState): boolean {
  const { id, supportsPreVote } = core.options;
  if (core.role !== "candidate") return false;
  const mayWin = core.quorumValue((voter) => (core.votes.get(voter) === false ? 0 : 1)) === 1;
  return !mayWin && core.voters.every((voter) => voter.id === id || supportsPreVote(voter.id));
}

export function canCampaign(core: CoreState): boolean {
  const isDamaged = core.impairment === "damaged" || core.lacksLostEntries;
  return core.isElectable && !isDamaged && core.installing === 0;
}

function becomeCandidate(core: CoreState, reason: VoteRequest["reason"]): void {
  const { id } = core.options;
  core.role = "candidate";
  core.leader = undefined;
  core.setHardState(core.term + 1, id);
  core.votes = new Map([[id, true]]);
  startElectionTimeout(core);
  for (const { id: other } of core.voters) {
    if (other !== id) requestVote(core, other, "requestVote", reason);
  }
}

export function requestVote(
  core: CoreState,
  to: ServerId,
  kind: VoteRequest["kind"],
  reason: VoteRequest["reason"],
): void {
  const { index: lastIndex, term: lastTerm } = core.log.last;
  const term = kind === "preVote" ? core.term + 1 : core.term;
  const request = { kind, term, candidate: core.options.id, lastIndex, lastTerm, reason };
  const sent = core.sentRequest(kind === "preVote" ? "preVote" : "vote");
  core.emitWhenTermIsDurable({ kind: "send", to, request, sent });
}

function startElectionTimeout(core: CoreState, speedup = 1): void {
  const { electionTimeoutMs, random } = core.options;
  core.electionAt = core.now + (electionTimeoutMs * randomTimeoutFactor(random)) / speedup;
}

/**
 * Appends a no-op entry: once it is committed, so are all entries of earlier terms (paper §5.2,
 * §8).
 */
function becomeLeader(core: CoreState): void {
  core.role = "leader";
  core.leader = core.options.id;
  core.votes.clear();
  const index = core.log.lastIndex + 1;
  core.leadership = {
    since: core.now,
    firstIndex: index,
    progress: new Map(),
    round: 0,
    reads: [],
    changes: [],
    transfer: undefined,
    restoring: undefined,
    restoreIndex: 0,
    hasSentTimeoutNow: false,
    handOverAt: core.now,
    heartbeatAt: core.now,
    commitAt: Number.POSITIVE_INFINITY,
    followerReadAt: Number.NEGATIVE_INFINITY,
    promptCommitFrom: Number.POSITIVE_INFINITY,
  };
  syncProgress(core, core.leadership);
  core.append([{ index, term: core.term, type: "noop", data: NO_DATA }]);
  replicateToAll(core);
}

/**
 * Limits the election timeout, in heartbeat timeouts, after refusing a candidate with an outdated
 * log.
 */
const STALE_CANDIDATE_TIMEOUT_FACTOR = 0.1;

export function onRequestVote(core: CoreState, rpc: RpcId, request: VoteRequest): void {
  const { rules } = core.options;
  const { term, candidate } = request;
  if (term < core.term || (request.reason === "timeout" && hasOtherLeader(core, candidate))) {
    // Do not adopt the newer term: a refused candidate must not disturb the current leader.
    reply(core, rpc, { kind: "requestVote", granted: false });
    return;
  }
  if (term > core.term) becomeFollower(core, term, undefined);
  const isBehind = !isLogUpToDate(core, request);
  const granted = rules.mayVoteFor(core.vote, candidate) && !isBehind;
  if (granted) {
    if (core.vote !== candidate) core.setHardState(core.term, candidate);
    resetElectionTimeout(core);
  } else if (isBehind) shortenElectionTimeout(core, STALE_CANDIDATE_TIMEOUT_FACTOR);
  reply(core, rpc, { kind: "requestVote", granted });
}

export function onPreVote(core: CoreState, rpc: RpcId, request: VoteRequest): void {
  const { rules } = core.options;
  const { term, candidate } = request;
  const couldVote =
    term > core.term || (term === core.term && rules.mayVoteFor(core.vote, candidate));
  const isWanted = couldVote && !hasOtherLeader(core, candidate) && !awaitsWinner(core, candidate);
  const granted = isWanted && isLogUpToDate(core, request);
  if (isWanted && !granted) shortenElectionTimeout(core, STALE_CANDIDATE_TIMEOUT_FACTOR);
  const isFollower = granted && admitReturningLeader(core, request);
  reply(core, rpc, { kind: "preVote", granted, ...(isFollower && { isFollower }) });
}

/**
 * The time, in heartbeat timeouts, for which a leader must run before its followers let it resume
 * again after a restart.
 */
const RESUME_PAUSE_TIMEOUTS = 60;

/**
 * Returns whether the candidate is the leader that this server follows, and may campaign at once
 * after a restart (resume.ts). A leader that keeps crashing would otherwise win every election. So
 * after its second restart in a short time, this server campaigns itself as soon as it may.
 */
function admitReturningLeader(core: CoreState, { candidate, term }: VoteRequest): boolean {
  const { returnedLeader: last, now, options } = core;
  if (candidate !== core.leader || term !== core.term + 1) return false;
  core.returnedLeader = { id: candidate, at: now };

  const pauseMs = RESUME_PAUSE_TIMEOUTS * options.heartbeatTimeoutMs;
  const isRepeated = last?.id === candidate && now < last.at + pauseMs;
  if (isRepeated) shortenElectionTimeout(core, STALE_CANDIDATE_TIMEOUT_FACTOR);
  return !isRepeated;
}

function reply(
  core: CoreState,
  rpc: RpcId,
  { kind, ...outcome }: Omit<VoteResponse, "term">,
): void {
  const response = { kind, term: core.term, ...outcome };
  core.emitWhenTermIsDurable({ kind: "reply", rpc, response });
}

/** Whether this server has a leader other than the candidate. */
function hasOtherLeader(core: CoreState, candidate: string): boolean {
  if (core.role === "leader") return true;
  const { refusesVotes, isExemptFromRefusal } = core.options.rules;
  if (isExemptFromRefusal(candidate, core.leader)) return false;
  return refusesVotes(core.now, core.refuseVotesUntil);
}

/**
 * Whether this server has just voted for another candidate, which may have won. On a slow machine,
 * the winner needs seconds to open its connections. The loser tries again sooner, and would depose
 * the winner with the pre-vote of this server. After a split vote, a candidate still gets the
 * pre-votes of its own voters and of the other candidates.
 */
function awaitsWinner({ vote, options, now, hardStateAt }: CoreState, candidate: string): boolean {
  const isForOther = vote !== "" && vote !== options.id && vote !== candidate;
  return isForOther && now < hardStateAt + options.heartbeatTimeoutMs;
}

function isLogUpToDate(core: CoreState, request: VoteRequest): boolean {
  const { isUpToDate, hasLostEntries } = core.options.rules;
  const { log, lost, partner } = core;
  const last = { index: request.lastIndex, term: request.lastTerm };
  if (!isUpToDate(last, log.last)) return false;
  if (isUpToDate(last, lost)) return true;
  if (partner === undefined) return false;
  return hasLostEntries(request.candidate, partner.id) && isUpToDate(last, partner.has);
}

/** Follows `leader`, if known, in the current or a newer term. */
export function becomeFollower(core: CoreState, term: Term, leader: ServerId | undefined): void {
  if (term > core.term) core.setHardState(term, "");
  endLeadership(core);
  core.role = "follower";
  core.leader = leader;
  core.votes.clear();
  resetElectionTimeout(core);
}

export function acceptLeader(
  core: CoreState,
  { term, leader, isForeign = false }: AppendEntriesRequest | InstallSnapshotRequest,
): void {
  if (term > core.term || core.role !== "follower") becomeFollower(core, term, leader);
  core.leader = leader;
  core.isLeaderAtItsAddress = !isForeign;
  core.lastContactAt = core.now;
  core.refuseVotesUntil = core.now + core.options.heartbeatTimeoutMs;
  resetElectionTimeout(core);
}

export function resetElectionTimeout(core: CoreState): void {
  const { heartbeatTimeoutMs, random } = core.options;
  core.electionAt = core.now + heartbeatTimeoutMs * randomTimeoutFactor(random);
}

/**
 * Campaigns soon after another server's election has failed, without waiting for the timeout. The
 * delay is random, since other servers may do the same.
 *
 * @param timeouts maximum delay, in heartbeat timeouts
 */
export function shortenElectionTimeout(core: CoreState, timeouts: number): void {
  const { heartbeatTimeoutMs, random } = core.options;
  const soonest = Math.max(core.now, core.refuseVotesUntil);
  const at = soonest + heartbeatTimeoutMs * timeouts * random.float();
  core.electionAt = Math.min(core.electionAt, at);
}

/** Settles the calls that depend on the leadership. */
function endLeadership(core: CoreState): void {
  const { leadership } = core;
  if (leadership === undefined) return;
  if (core.commitIndex >= leadership.firstIndex) core.ledUntil = core.acceptedAt;
  core.leadership = undefined;
  // As in hashicorp/raft, the end of its own leadership counts as this server's last contact with a
  // leader, because until now its state was the leader's.
  core.lastContactAt = core.now;
  for (const { call } of [...leadership.reads, ...leadership.changes]) {
    core.emit({ kind: "refused", call, reason: "leadershipLost" });
  }
  const { transfer, restoring } = leadership;
  if (restoring !== undefined) {
    core.emit({ kind: "refused", call: restoring.call, reason: "leadershipLost" });
  }
  if (transfer?.isTargetNotified === true) {
    core.emit({ kind: "done", call: transfer.call, index: 0 });
  } else if (transfer !== undefined) {
    core.emit({ kind: "refused", call: transfer.call, reason: "leadershipLost" });
  }
}

export function onTransfer(core: CoreState, call: CallId, wanted: ServerId | undefined): void {
  const { leadership, refusal } = core;
  if (leadership === undefined || refusal !== undefined) {
    core.emit({ kind: "refused", call, reason: refusal ?? "notLeader" });
    return;
  }
  const to = wanted ?? mostUpToDateVoter(core, leadership);
  if (to === undefined || to === core.options.id || !isVoter(core.log.configuration, to)) {
    core.emit({ kind: "refused", call, reason: "noTarget" });
    return;
  }
  if (leadership.progress.get(to)?.isImpaired === true) {
    core.emit({ kind: "refused", call, reason: "impairedTarget" });
    return;
  }
  const deadline = core.now + core.options.electionTimeoutMs;
  leadership.transfer = { call, to, deadline, isTargetNotified: false };
  replicateTo(core, to);
}

/** Sends TimeoutNow once the target has the whole log. Proposals are refused until then. */
export function sendTimeoutNow(core: CoreState): void {
  const { leadership } = core;
  const transfer = leadership?.transfer;
  if (leadership === undefined || transfer === undefined || transfer.isTargetNotified) return;
  const target = leadership.progress.get(transfer.to);
  if (target?.matchIndex !== core.log.lastIndex || target.isImpaired) return;
  transfer.isTargetNotified = true;
  leadership.hasSentTimeoutNow = true;
  requestCampaign(core, transfer.to);
}

export function requestCampaign(core: CoreState, to: ServerId): void {
  const sent = core.sentRequest("timeoutNow");
  const request = { kind: "timeoutNow", term: core.term, leader: core.options.id } as const;
  core.emit({ kind: "send", to, request, sent });
}

export function checkTransfer(core: CoreState): void {
  const { leadership } = core;
  const transfer = leadership?.transfer;
  if (leadership === undefined || transfer === undefined || core.now < transfer.deadline) return;
  leadership.transfer = undefined;
  core.emit({ kind: "refused", call: transfer.call, reason: "timeout" });
}

/** Returns the follower with the longest log among the voters that are not impaired. */
export function mostUpToDateVoter(
  core: CoreState,
  { progress }: Leadership,
  isFit: (peer: Progress) => boolean = () => true,
): ServerId | undefined {
  let best: ServerId | undefined;
  for (const { id } of votersOf(core.log.configuration)) {
    const peer = progress.get(id);
    if (peer === undefined || peer.isImpaired || !isFit(peer)) continue;
    if (best === undefined || peer.matchIndex > (progress.get(best)?.matchIndex ?? -1)) best = id;
  }
  return best;
}
