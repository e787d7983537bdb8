/**
 * A restarted leader campaigns at once, while its followers still follow it.
 *
 * A restarted server must not vote for an election timeout, not even for itself, because the lease
 * of another leader may depend on it. Its files do not tell whether it led: a candidate that lost
 * has also voted for itself, and has entries of that term. So it asks the other voters with an
 * ordinary pre-vote. A grant alone proves nothing, because a voter that has lost contact with the
 * leader grants it too. Only a voter that follows the candidate says so in its response. That
 * proves that the lease of this term was the candidate's own, and has ended with its process.
 *
 * Without such a response, the server waits for its election timeout, like any other.
 * ../replay-limit.ts keeps a long log from making the resumption slower than that wait.
 */
import type { CoreState } from "./core-state.ts";
import { campaign, canCampaign, requestVote } from "./election.ts";
import type { VoteResponse } from "./messages.ts";

/**
 * The interval at which the server looks for further voters to ask. At its start, it may not know
 * yet which of them support pre-votes.
 */
const ASK_INTERVAL_MS = 20;

/** Sends one pre-vote to each voter that supports pre-votes, and was not asked yet. */
export function askFollowers(core: CoreState): void {
  const { resumption, options, now } = core;
  if (resumption === undefined || now < resumption.askAt) return;
  if (!mayResume(core)) {
    core.resumption = undefined;
    return;
  }

  const unasked = resumption.unasked.filter((id) => !options.supportsPreVote(id));
  for (const id of resumption.unasked) {
    if (!unasked.includes(id)) requestVote(core, id, "preVote", "timeout");
  }
  core.resumption = { unasked, askAt: unasked.length > 0 ? now + ASK_INTERVAL_MS : Infinity };
}

/** Starts an election if the response to a pre-vote proves that this server has led its term. */
export function resumeIfConfirmed(core: CoreState, response: VoteResponse): void {
  if (core.resumption === undefined || !response.granted || !mayResume(core)) return;
  const followedTerm = response.isFollower === true ? response.term : undefined;
  if (!core.options.rules.hasLedTerm(core.term, followedTerm)) return;

  core.refuseVotesUntil = core.now;
  core.emit({ kind: "resuming" });
  campaign(core);
}

/** Whether nothing has happened since the start that makes another server the better leader. */
function mayResume(core: CoreState): boolean {
  const { options, vote, lastContactAt, impairment } = core;
  const isUnchanged = vote === options.id && lastContactAt === undefined;
  const isHealthy = impairment === undefined && canCampaign(core);
  return isUnchanged && isHealthy;
}
