/**
 * The leave of a server, as that server performs it: it checks that the cluster can spare its vote,
 * transfers leadership, and keeps voting until the leader has removed it.
 */
import { messageOf, refused } from "../../errors/index.ts";
import { pause, type Clock, type Logger } from "../../platform/index.ts";
import type { RpcPool } from "../../rpc/index.ts";
import type { Consensus, RaftMember } from "../consensus/consensus.ts";
import { removesVotersUnchecked } from "../gates/feature-gates.ts";
import {
  hasMajority,
  isImpairedCondition,
  planVoterChange,
  type ObservedPeer,
  type VoterPolicy,
} from "../leader/plan-voter-change.ts";
import type { ServerLookup } from "../routing/server-lookup.ts";

/** The time for which a server waits for its removal, as in Consul. */
const REMOVAL_WAIT_MS = 5000;
/**
 * The number of such waits while the cluster could still remove this server. They outlast an
 * election. In a small pool, they also outlast the interval of the push/pull from which a leader
 * learns of a leave whose broadcast it missed.
 */
const REMOVAL_WAIT_COUNT = 8;
const POLL_MS = 50;
const RESPONSE_TIMEOUT_MS = 2000;

export interface LeaveOptions {
  readonly consensus: Consensus;
  readonly lookup: ServerLookup;
  readonly rpc: Pick<RpcPool, "call">;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly ownId: string;
  readonly policy: () => VoterPolicy;
  /** The time in which requests are still answered, because agents learn of the leave late. */
  readonly drainMs: number;
}

/** Transfers leadership, if this server is the leader and there is another voter. */
export async function transferLeadershipAway(consensus: Consensus, logger: Logger): Promise<void> {
  if (!consensus.isLeader || consensus.members.filter(({ isVoter }) => isVoter).length < 2) return;
  try {
    await consensus.transferLeadership();
    logger.info("successfully transferred leadership");
  } catch (error) {
    logger.error("failed to transfer leadership", { error: messageOf(error) });
  }
}

/**
 * Checks that the leader will be able to remove this server. The last server of a cluster may
 * always leave, and so may a server whose cluster has lost its quorum already.
 *
 * @throws {RollcallError} `request/refused`, with the safe way to leave
 */
export async function requireSafeLeave(options: LeaveOptions): Promise<void> {
  const { lookup, ownId } = options;
  const peers = await observePeers(options);
  const voters = peers.filter(({ isVoter }) => isVoter);
  const successors = peers.filter(
    ({ id, isLive, isVoter }) =>
      id !== ownId && isLive && (isVoter || lookup.byId(id)?.tags.NonVoter === false),
  );
  if (successors.length === 0 || !hasMajority(voters, ({ isLive }) => isLive)) return;

  // Any successor can be the leader that removes this server, so the plan may rely on the demotion
  // of failed voters only if all of them perform it.
  const maySkipDemotions = successors.some(({ id }) => removesVotersUnchecked(lookup.byId(id)));
  const policy = { ...options.policy(), ...(maySkipDemotions && { CleanupDeadServers: false }) };
  // The leader is about to remove a server that was forced to leave, whatever the policy.
  const hasLeft = (id: string): boolean => lookup.isKnown(id) && lookup.byId(id) === undefined;
  const staying = peers.filter(({ id, isLive }) => isLive || !hasLeft(id));
  const { refusal } = planVoterChange(staying, policy, { kind: "remove", id: ownId });
  if (refusal !== undefined) throw refused(`This server cannot leave now: ${refusal}`);
}

/**
 * Resolves when this server is no longer a Raft peer, so that the operator can count on the smaller
 * quorum. It also resolves if the cluster has lost its quorum, or if the leader has not removed the
 * server after the last wait, and the quorum does not depend on it.
 *
 * @throws {RollcallError} `request/refused` if the leader has not removed a server that it needs
 */
export async function waitForRemoval(options: LeaveOptions): Promise<void> {
  const { consensus, ownId, clock, logger, drainMs } = options;
  const isMember = (): boolean => consensus.members.some(({ id }) => id === ownId);
  // Without another voter, no other server can take the writes of its clients, or remove it.
  const isAlone = (): boolean =>
    consensus.members.every(({ id, isVoter }) => id === ownId || !isVoter);
  const isWaiting = (): boolean => isMember() && !isAlone();
  if (isAlone()) return;

  const { signal } = new AbortController();
  await pause(clock, drainMs, signal);
  for (let count = 0; count < REMOVAL_WAIT_COUNT; count += 1) {
    const deadline = clock.now() + REMOVAL_WAIT_MS;
    while (isWaiting() && clock.now() < deadline) await pause(clock, POLL_MS, signal);
    if (!isWaiting() || !(await isRemovalPending(options))) return;
  }

  const voters = await observeVoters(options);
  if (hasMajority(voters, ({ id, isLive }) => isLive && id !== ownId)) {
    logger.warn(
      'This server is stopping, but the leader has not removed it, so it still counts toward the quorum. Before you stop another server, check "rollcall operator raft list-peers", and remove this one with "rollcall force-leave".',
    );
    return;
  }
  throw refused(
    'The leader has not removed this server, and the quorum needs its vote. Check the other servers with "rollcall status", and then repeat the leave. To keep this server, restart it',
  );
}

/** Whether this server is still a voter of a cluster that has a quorum. */
async function isRemovalPending(options: LeaveOptions): Promise<boolean> {
  const { rpc, ownId } = options;
  const voters = await observeVoters(options);
  const isOtherLive = ({ id, isLive }: ObservedPeer): boolean => isLive && id !== ownId;
  const ownAddress = voters.find(({ id }) => id === ownId)?.address;
  if (ownAddress === undefined || !hasMajority(voters, ({ isLive }) => isLive)) return false;

  // A removed server does not always receive the entry that removes it.
  const limits = { timeoutMs: RESPONSE_TIMEOUT_MS };
  const replies = await Promise.allSettled(
    voters
      .filter(isOtherLive)
      .map((voter) => rpc.call(voter, "Status.Peers", { Datacenter: "" }, limits)),
  );
  return replies.some((reply) => reply.status === "rejected" || reply.value.includes(ownAddress));
}

async function observeVoters(options: LeaveOptions): Promise<readonly ObservedPeer[]> {
  return (await observePeers(options)).filter(({ isVoter }) => isVoter);
}

/**
 * Returns the Raft peers, and for each whether it is live or impaired. It calls each peer, because
 * gossip needs seconds to notice a failure.
 */
function observePeers(options: LeaveOptions): Promise<readonly ObservedPeer[]> {
  return Promise.all(
    options.consensus.members.map(async (member) => {
      const name = options.lookup.byId(member.id)?.name ?? member.address;
      const condition = await readCondition(options, member, name);
      const isLive = condition !== undefined;
      return { ...member, name, isLive, isImpaired: isImpairedCondition(condition) };
    }),
  );
}

/** Returns the condition that a peer reports; undefined if the peer does not respond. */
async function readCondition(
  { consensus, lookup, rpc, ownId }: LeaveOptions,
  member: RaftMember,
  name: string,
): Promise<string | undefined> {
  if (member.id === ownId) return consensus.condition.kind;

  const address = lookup.addressOf(member.id, member.address);
  if (address === undefined) return undefined;
  const limits = { timeoutMs: RESPONSE_TIMEOUT_MS };
  return rpc.call({ name, address }, "Status.RaftStats", {}, limits).then(
    ({ Condition }) => Condition,
    () => undefined,
  );
}
