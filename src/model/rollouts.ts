/**
 * What servers know about the state of `rollcall run`. src/status/rollouts.ts defines that state,
 * but neither module may import the other.
 */
import { isNodeFailure, type HealthCheck, type NodeService } from "./catalog/catalog.ts";

/**
 * Whether a key holds the state of a rollout, as `config/orders/.run/orders/turn` does. That state
 * describes the instances of one datacenter at one moment, so it must not be copied or reverted.
 */
export const isRolloutKey = (key: string): boolean => /\/\.run\/[^/]+\/(?:turn|good)$/.test(key);

/**
 * Returns a lookup for the rollout problem that each instance on a node reports, or "". It ignores
 * an instance whose wrapper or agent is down, because nothing can clear its metadata.
 *
 * @param failing the node's failing checks
 */
export function rolloutProblems(
  failing: readonly HealthCheck[],
): (instance: NodeService) => string {
  if (failing.some(isNodeFailure)) return () => "";

  const expired = failing.filter(({ Output }) => Output.startsWith("TTL expired"));
  const expiredIds = new Set(expired.map(({ CheckID }) => CheckID));
  return ({ ID, Meta }) => {
    const problem = Meta?.["run-problem"];
    return problem === undefined || expiredIds.has(`${ID}:run`) ? "" : problem;
  };
}
