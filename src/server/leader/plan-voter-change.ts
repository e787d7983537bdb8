/**
 * Decides each change of the voters: for autopilot, `leave`, `force-leave`, `remove-peer` and a
 * change of role. Pure: the caller observes the servers, and proposes the steps.
 *
 * A Raft configuration takes effect before it is committed (Raft thesis §4.1). If its live voters
 * are no majority, the cluster can neither commit it nor take it back.
 *
 * Invariants:
 *
 * 1. After each step of a plan, the live voters are a majority of the voters.
 * 2. The requested change is the last step. Earlier steps only demote voters that are not live.
 */
import type { AutopilotConfig } from "../../model/index.ts";
import type { RaftMember } from "../consensus/consensus.ts";

/**
 * The smallest number of voters that tolerates a failure. Two voters tolerate none, so the removal
 * of a failed third voter gains nothing. If that server only reboots, it would return without its
 * vote, and the reboot of the next server would cost the quorum.
 */
const TOLERANT_VOTERS_MIN = 3;

/** A member of the Raft configuration, with what the caller knows about it. */
export interface ObservedPeer extends RaftMember {
  readonly name: string;
  /** Whether the server has responded in the last seconds. */
  readonly isLive: boolean;
  /** Whether the server is stalled or damaged, and so may be unable to store entries. */
  readonly isImpaired: boolean;
}

/**
 * The change that a caller wants for one peer:
 *
 * - `promote`: a stable nonvoter gets a vote.
 * - `demote`: a voter has become a read replica.
 * - `remove`: the server has left, has become a client agent, or is removed by an operator.
 * - `prune-failed`: the server has failed, and may return.
 * - `prune-stale`: the gossip pool has no server with this ID.
 */
export interface VoterRequest {
  readonly kind: "promote" | "demote" | "remove" | "prune-failed" | "prune-stale";
  readonly id: string;
}

/** One change of the Raft configuration. */
type Step =
  | Readonly<{ kind: "addVoter"; id: string; address: string }>
  | Readonly<{ kind: "demote" | "remove"; id: string }>;

/** The changes to propose in order, or the reason against the request, with advice. */
export type VoterPlan =
  | Readonly<{ steps: readonly Step[]; refusal?: undefined }>
  | Readonly<{ steps?: undefined; refusal: string }>;

export type VoterPolicy = Pick<AutopilotConfig, "CleanupDeadServers" | "MinQuorum">;

type Voters = readonly ObservedPeer[];

/** Returns the safe way to fulfill a request. The plan has no steps if nothing is left to do. */
export function planVoterChange(
  peers: readonly ObservedPeer[],
  policy: VoterPolicy,
  { kind, id }: VoterRequest,
): VoterPlan {
  const peer = peers.find((one) => one.id === id);
  if (peer === undefined) return { steps: [] };

  const voters = peers.filter(({ isVoter }) => isVoter);
  if (kind === "promote") return peer.isVoter ? { steps: [] } : planPromotion(voters, policy, peer);
  if (kind.startsWith("prune") && peer.isLive) return { refusal: `${peer.name} responds again` };
  if (!peer.isVoter) return { steps: kind === "demote" ? [] : [{ kind: "remove", id }] };
  if (kind === "remove") return planDeparture(voters, policy, { kind, id });

  const remaining = without(voters, id);
  const minimum = kind === "prune-failed" ? keptVoterCount(policy) : Number(policy.MinQuorum);
  if (remaining.length < minimum) {
    return { refusal: `fewer than ${minimum} voters would remain. Add a server first` };
  }
  if (kind === "demote") return planDeparture(voters, policy, { kind, id });

  // If the failed server returns with its vote, it can replace an impaired server in the quorum.
  return hasMajority(remaining, canCommit)
    ? { steps: [{ kind: "remove", id }] }
    : refuse(remaining);
}

/**
 * Demotes the failed voters that a new voter replaces, before the promotion. An operator stops the
 * next server as soon as the new one votes, and three live voters of four tolerate no failure.
 */
function planPromotion(voters: Voters, policy: VoterPolicy, peer: ObservedPeer): VoterPlan {
  if (!peer.isLive) return { refusal: `${peer.name} does not respond` };

  const steps: Step[] = [];
  let remaining = voters;
  for (const { id } of demotableVoters(voters, policy)) {
    const next = without(remaining, id);
    if (next.length + 1 < keptVoterCount(policy) || !hasMajority(next, canCommit)) break;
    steps.push({ kind: "demote", id });
    remaining = next;
  }

  if (!isSafeStep(remaining, [...remaining, peer])) return refuse([...remaining, peer]);
  return { steps: [...steps, { kind: "addVoter", id: peer.id, address: peer.address }] };
}

/**
 * Demotes as many failed voters as needed, while the departing voter still helps to commit that.
 */
function planDeparture(voters: Voters, policy: VoterPolicy, departure: Step): VoterPlan {
  const steps: Step[] = [];
  let remaining = voters;
  while (!isSafeStep(remaining, without(remaining, departure.id))) {
    const [failed] = demotableVoters(without(remaining, departure.id), policy);
    const next = without(remaining, failed?.id);
    // A demotion is the decision of autopilot, so its own result must also satisfy `MinQuorum`.
    const keptCount = departure.kind === "demote" ? next.length - 1 : next.length;
    if (failed === undefined || keptCount < policy.MinQuorum || !isSafeStep(remaining, next)) {
      return refuse(without(voters, departure.id));
    }
    steps.push({ kind: "demote", id: failed.id });
    remaining = next;
  }
  return { steps: [...steps, departure] };
}

/**
 * Returns whether the voters after a step have a quorum. If most voters are impaired already, as by
 * full heaps, live voters suffice, because the operator must be able to replace those servers.
 */
function isSafeStep(before: Voters, after: Voters): boolean {
  return hasMajority(after, hasMajority(before, canCommit) ? canCommit : ({ isLive }) => isLive);
}

function refuse(remaining: Voters): VoterPlan {
  if (remaining.length === 0) {
    return { refusal: "no voter would remain. Wait until another server has a vote" };
  }
  const missing = remaining.filter((voter) => !canCommit(voter)).map(({ name }) => name);
  return {
    refusal:
      `the cluster would lose its quorum, because only ${remaining.length - missing.length} of ` +
      `the ${remaining.length} remaining voters would work. First bring back ${missing.join(", ")}, ` +
      `or remove each lost server with "rollcall force-leave NAME"`,
  };
}

/** Returns whether more than half of the voters pass the test. */
export function hasMajority(voters: Voters, test: (voter: ObservedPeer) => boolean): boolean {
  return voters.filter(test).length > voters.length / 2;
}

/** Returns whether a condition, as servers report it, makes a server impaired. */
export function isImpairedCondition(condition: string | undefined): boolean {
  return condition === "stalled" || condition === "damaged";
}

/** Returns the number of voters below which failed voters keep their votes. */
function keptVoterCount({ MinQuorum }: VoterPolicy): number {
  return Number(MinQuorum) || TOLERANT_VOTERS_MIN;
}

function demotableVoters(voters: Voters, { CleanupDeadServers }: VoterPolicy): Voters {
  return CleanupDeadServers ? voters.filter(({ isLive }) => !isLive) : [];
}

function canCommit({ isLive, isImpaired }: ObservedPeer): boolean {
  return isLive && !isImpaired;
}

function without(voters: Voters, id: string | undefined): Voters {
  return voters.filter((voter) => voter.id !== id);
}
