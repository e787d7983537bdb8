/**
 * Raft's safety rules as pure functions, with references to the papers.
 *
 * The core uses only this table, so that simulations can replace a rule with a wrong one and verify
 * that they detect the violation.
 *
 * Sources: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (the paper);
 * Ongaro, "Consensus: Bridging Theory and Practice" (the thesis).
 */
import type { Suffrage } from "./configuration.ts";
import type { Index, Position, Term } from "./entry.ts";

export interface Rules {
  /** Returns the size of a majority. */
  readonly quorumSize: (voterCount: number) => number;
  readonly countsForMajority: (suffrage: Suffrage) => boolean;
  /**
   * Whether a server may vote for a candidate. It has one vote per term (paper §5.2).
   *
   * @param vote the candidate that has this server's vote; "" for none
   */
  readonly mayVoteFor: (vote: string, candidate: string) => boolean;
  /**
   * Whether a candidate's log is at least as up to date as ours, and so has all entries that may be
   * committed (paper §5.4.1).
   */
  readonly isUpToDate: (candidate: Position, own: Position) => boolean;
  /**
   * Whether a candidate has each committed entry that this server has lost, whatever its log ends
   * with. Of two voters, each belongs to every majority, so the partner has them. If the partner
   * has lost entries too, it does not campaign.
   */
  readonly hasLostEntries: (candidate: string, partner: string) => boolean;
  /**
   * Whether our log matches the leader's at the position before the new entries (paper §5.3).
   *
   * @param ownTerm term of the own entry there, if any
   */
  readonly matchesPrevious: (previous: Position, ownTerm: Term | undefined) => boolean;
  /**
   * Whether our entry conflicts with the leader's at the same index (paper §5.3). Only then is the
   * log truncated, because a delayed request must not remove newer entries.
   */
  readonly conflicts: (ownTerm: Term, term: Term) => boolean;
  /**
   * Returns the index up to which a follower commits: only entries that the request has verified
   * (paper §5.3, figure 2).
   */
  readonly followerCommit: (leaderCommit: Index, lastVerified: Index, lastIndex: Index) => Index;
  /**
   * Limits the commit index to the entries of the request. Followers that run hashicorp/raft commit
   * their whole log up to it, including conflicting entries.
   */
  readonly commitToSend: (commitIndex: Index, lastSent: Index) => Index;
  /**
   * Whether a leader may commit an entry because a majority has it. Entries of earlier terms are
   * committed only together with one of the current term (paper §5.4.2).
   */
  readonly mayCommit: (entryTerm: Term, currentTerm: Term) => boolean;
  /**
   * Whether a snapshot that has finished arriving may be installed. Unlike the snapshots of the
   * paper (§7), the backup of a restore is not committed. If the term has changed while a snapshot
   * arrived, the server may have acknowledged entries of a leader that lacks the backup, and must
   * keep them.
   */
  readonly mayInstallSnapshot: (requestTerm: Term, currentTerm: Term) => boolean;
  /**
   * Thesis §4.1: after the previous change is committed, and (erratum of 2015) an entry of this
   * term.
   */
  readonly mayChangeConfiguration: (
    latestChange: Index,
    commitIndex: Index,
    firstOfTerm: Index,
  ) => boolean;
  /** Thesis §6.4: a leader knows the commit index once an entry of its term is committed. */
  readonly knowsCommitIndex: (commitIndex: Index, firstOfTerm: Index) => boolean;
  /** Thesis §6.4: a majority has confirmed the leader since the read arrived. */
  readonly isRoundConfirmed: (acceptedRound: number, readRound: number) => boolean;
  /**
   * Thesis §6.4: the response to a request that is already sent may lack a write that precedes the
   * read.
   */
  readonly joinsSentRequest: () => boolean;
  /**
   * Thesis §6.4: a follower reads after it has applied the read index. The term excludes a former
   * leader that has restored a backup with a higher index, which no majority has stored.
   */
  readonly hasApplied: (applied: Position, read: Position) => boolean;
  /**
   * Whether the leader's lease still holds, so that it can answer a read without a round of
   * heartbeats (thesis §6.4.1).
   *
   * @param acceptedAtMs send time of the latest request that a majority has accepted
   */
  readonly isLeaseValid: (nowMs: number, acceptedAtMs: number, leaseMs: number) => boolean;
  /**
   * Whether a leader may use its lease after it has sent TimeoutNow. It may not, because the target
   * can then be elected at any time, even during the lease.
   */
  readonly keepsLeaseAfterTransfer: () => boolean;
  /** Thesis §4.2.3: no votes shortly after contact with a leader. Leases depend on it. */
  readonly refusesVotes: (nowMs: number, refuseUntilMs: number) => boolean;
  /**
   * Whether a restarted server refuses votes for a while. It must assume that it accepted a leader
   * just before, because a lease may depend on that.
   */
  readonly refusesVotesAfterRestart: () => boolean;
  /**
   * Whether a follower that refuses votes makes an exception for a candidate. It does so only for
   * the leader that it follows, which has given up its lease if it asks for a later term.
   *
   * @param leader undefined if the follower knows none, as after its restart
   */
  readonly isExemptFromRefusal: (candidate: string, leader: string | undefined) => boolean;
  /**
   * Whether a restarted server knows that it was the leader of its term. Only then does no lease
   * depend on it, so that it may vote for itself at once. See resume.ts.
   *
   * @param followedTerm the term in which a voter that has granted its pre-vote follows this
   *   server; undefined if that voter does not follow it
   */
  readonly hasLedTerm: (ownTerm: Term, followedTerm: Term | undefined) => boolean;
}

export const RULES: Rules = {
  quorumSize: (voterCount) => Math.floor(voterCount / 2) + 1,
  countsForMajority: (suffrage) => suffrage === "voter",
  mayVoteFor: (vote, candidate) => vote === "" || vote === candidate,
  isUpToDate: (candidate, own) =>
    candidate.term > own.term || (candidate.term === own.term && candidate.index >= own.index),
  hasLostEntries: (candidate, partner) => candidate === partner,
  matchesPrevious: (previous, ownTerm) => previous.index === 0 || previous.term === ownTerm,
  conflicts: (ownTerm, term) => ownTerm !== term,
  followerCommit: (leaderCommit, lastVerified) => Math.min(leaderCommit, lastVerified),
  commitToSend: (commitIndex, lastSent) => Math.min(commitIndex, lastSent),
  mayCommit: (entryTerm, currentTerm) => entryTerm === currentTerm,
  mayInstallSnapshot: (requestTerm, currentTerm) => requestTerm === currentTerm,
  mayChangeConfiguration: (latestChange, commitIndex, firstOfTerm) =>
    latestChange <= commitIndex && firstOfTerm <= commitIndex,
  knowsCommitIndex: (commitIndex, firstOfTerm) => commitIndex >= firstOfTerm,
  isRoundConfirmed: (acceptedRound, readRound) => acceptedRound >= readRound,
  joinsSentRequest: () => false,
  hasApplied: (applied, read) => applied.index >= read.index && applied.term >= read.term,
  isLeaseValid: (nowMs, acceptedAtMs, leaseMs) => nowMs < acceptedAtMs + leaseMs,
  keepsLeaseAfterTransfer: () => false,
  refusesVotes: (nowMs, refuseUntilMs) => nowMs < refuseUntilMs,
  refusesVotesAfterRestart: () => true,
  isExemptFromRefusal: (candidate, leader) => candidate === leader,
  hasLedTerm: (ownTerm, followedTerm) => followedTerm === ownTerm,
};
