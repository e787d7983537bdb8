/** The maintenance mode of instances and nodes, as their checks show it. */
import type { HealthCheck } from "@rollcall/client";
import { hasLiveAgent, isMaintenanceCheck, type Instance } from "../../../src/status/index.ts";
import { SERVERS_SERVICE } from "../map/calls.ts";

export const NODE_MAINTENANCE = "_node_maintenance";

/**
 * Starts the reason of the maintenance that forces a failover. The catalog keeps the reason, so any
 * operator can fail back later.
 */
export const FAILOVER_MARK = "Failover: ";

/**
 * Returns the reason for a maintenance, or undefined if it is off.
 *
 * @param serviceId "" for the node itself
 */
export const reasonIn = (
  checks: readonly HealthCheck[] | null,
  serviceId: string,
): string | undefined =>
  checks?.find((check) => isMaintenanceCheck(check) && check.ServiceID === serviceId)?.Notes;

export const ownReasonOf = ({ id, record }: Instance) => reasonIn(record.Checks, id);
export const nodeReasonOf = ({ record }: Instance) => reasonIn(record.Checks, "");

export const isFailedOver = (instance: Instance): boolean =>
  ownReasonOf(instance)?.startsWith(FAILOVER_MARK) === true;

/** Whether the leader has registered the instance for a server. No agent can change it. */
export const isServer = ({ id, record }: Instance): boolean =>
  id === SERVERS_SERVICE && record.Service.Service === SERVERS_SERVICE;

export const canDrain = (instance: Instance): boolean =>
  hasLiveAgent(instance) && !isServer(instance);

/**
 * Returns the instances that **End maintenance** selects at first: those of a forced failover, or
 * else all if they have the same reason. Separate jobs rarely end together.
 */
export function likelyToEnd(instances: readonly Instance[]): readonly Instance[] {
  const drained = instances.filter((one) => ownReasonOf(one) !== undefined);
  if (drained.some(isFailedOver)) return drained.filter(isFailedOver);
  return new Set(drained.map(ownReasonOf)).size === 1 ? drained : [];
}

/** Returns the reason for each node in maintenance, by the node's name. */
export const drainedNodesOf = (instances: readonly Instance[]): ReadonlyMap<string, string> =>
  new Map(
    instances.flatMap((one) => {
      const reason = nodeReasonOf(one);
      return reason === undefined ? [] : [[one.node, reason]];
    }),
  );

/** Returns a sentence such as "Node n1 is in maintenance: kernel.", or "" if no node is. */
export function describeDrainedNodes(instances: readonly Instance[]): string {
  const [first, ...others] = drainedNodesOf(instances);
  if (first === undefined) return "";
  return others.length > 0
    ? `${others.length + 1} nodes are in maintenance.`
    : `Node ${first[0]} is in maintenance: ${first[1].replace(/\.$/, "")}.`;
}
