/** Removes a server from its cluster: transfers leadership, and waits until the others have removed the server. */
import { messageOf } from "../errors/index.ts";
import { pause, type Clock, type Logger } from "../platform/index.ts";
import type { Consensus } from "./consensus.ts";

/** As in Consul. */
const REMOVAL_WAIT_MS = 5000;
const POLL_MS = 50;

/** Transfers leadership to another server, if this server is the leader and there is another voter. */
export async function transferLeadershipAway(consensus: Consensus, logger: Logger): Promise<void> {
  if (!consensus.isLeader || consensus.members.filter(({ isVoter }) => isVoter).length < 2) return;
  try {
    await consensus.transferLeadership();
    logger.info("successfully transferred leadership");
  } catch (error) {
    logger.error("failed to transfer leadership", { error: messageOf(error) });
  }
}

interface RemovalWait {
  readonly consensus: Consensus;
  readonly ownId: string;
  readonly clock: Clock;
  /** Time during which requests are still answered, since other agents are notified of the leave with a delay. */
  readonly drainMs: number;
}

/** Resolves when this server is no longer a Raft peer, or after `drainMs` and `REMOVAL_WAIT_MS`. */
export async function waitForRemoval({
  consensus,
  ownId,
  clock,
  drainMs,
}: RemovalWait): Promise<void> {
  const isMember = (): boolean => consensus.members.some(({ id }) => id === ownId);
  // Without another voter, no other server can take the writes of its clients, or remove it.
  if (consensus.members.every(({ id, isVoter }) => id === ownId || !isVoter)) return;
  const { signal } = new AbortController();
  await pause(clock, drainMs, signal);
  const deadline = clock.now() + REMOVAL_WAIT_MS;
  while (isMember() && clock.now() < deadline) await pause(clock, POLL_MS, signal);
}
