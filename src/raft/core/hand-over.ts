/**
 * A leader that is stalled or damaged gives up the lead. Followers report their own condition in
 * the responses to heartbeats, so a fault that all servers share causes no election.
 */
import type { ServerId } from "./configuration.ts";
import type { CoreState, Leadership, Progress } from "./core-state.ts";
import { NO_CALL, type Impairment } from "./effects.ts";
import {
  becomeFollower,
  mostUpToDateVoter,
  onTransfer,
  requestCampaign,
  shortenElectionTimeout,
} from "./election.ts";

/**
 * The time between two transfers of a stalled leader, in election timeouts. Each transfer refuses
 * writes for up to one election timeout.
 */
const RETRY_TIMEOUTS = 3;
/**
 * The time after its last impairment, in election timeouts, in which a follower is not chosen as
 * the successor of a stalled leader. It probably shares the leader's fault.
 */
const RECOVERY_TIMEOUTS = 10;
/**
 * Limits the election timeout after a repair, in heartbeat timeouts: the cluster may have waited
 * for this server.
 */
const REPAIRED_TIMEOUT_FACTOR = 0.1;

export function onImpairment(core: CoreState, impairment: Impairment | undefined): void {
  const isRepaired = core.impairment === "damaged" && impairment !== "damaged";
  core.impairment = impairment;
  if (isRepaired && core.leader === undefined) {
    shortenElectionTimeout(core, REPAIRED_TIMEOUT_FACTOR);
  }
  if (impairment === "damaged" && core.role !== "follower") resign(core);
  handOver(core);
}

/** Starts a transfer if this server leads, is stalled, and has a successor. */
export function handOver(core: CoreState): void {
  const { leadership, now, options } = core;
  if (leadership === undefined || core.impairment === undefined) return;
  if (core.refusal !== undefined || now < leadership.handOverAt) return;
  const to = successorOf(core, leadership, RECOVERY_TIMEOUTS * options.electionTimeoutMs);
  if (to === undefined || !canElectAnother(core, leadership)) return;
  leadership.handOverAt = now + RETRY_TIMEOUTS * options.electionTimeoutMs;
  onTransfer(core, NO_CALL, to);
}

/**
 * Whether a majority could vote for another leader now. A leader whose writes are stuck cannot
 * store its own vote. If the others are no majority, it keeps leading, because it can still confirm
 * reads.
 */
function canElectAnother(core: CoreState, { progress }: Leadership): boolean {
  const { now, options, unsynced } = core;
  const canVote = (id: ServerId): boolean =>
    id === options.id
      ? unsynced.length === 0
      : now - (progress.get(id)?.answeredAt ?? -Infinity) < options.leaseTimeoutMs;
  return core.quorumValue((id) => Number(canVote(id))) === 1;
}

/**
 * Steps down at once, because a damaged server must answer no request from its state. If there is a
 * successor, it is asked to campaign, so that the cluster need not wait for an election timeout.
 */
function resign(core: CoreState): void {
  const to = core.leadership && successorOf(core, core.leadership, 0);
  if (to !== undefined) requestCampaign(core, to);
  becomeFollower(core, core.term, undefined);
}

function successorOf(
  core: CoreState,
  leadership: Leadership,
  recoveryMs: number,
): ServerId | undefined {
  const { now, options } = core;
  const isFit = ({ answeredAt, impairedAt }: Progress): boolean =>
    now - answeredAt < options.leaseTimeoutMs && now - impairedAt >= recoveryMs;
  return mostUpToDateVoter(core, leadership, isFit);
}
