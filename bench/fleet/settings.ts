/** The workload "fleet", a fleet: its sizes and rates. */

/** If all products together have more agents, they need more than two cores, and so take turns. */
export const SAME_TIME_AGENTS_MAX = 4000;
/**
 * Each agent watches one popular service and some quiet ones. The deployment replaces the first
 * popular service.
 */
export const SHAPE = {
  instancesPerAgent: 10,
  popularSizes: [500, 100, 100, 100, 100],
  quietSize: 10,
  quietWatches: 3,
} as const;

/** `bench/run.ts --set NAME=VALUE` changes them, for both products. */
export const DEFAULT_SETTINGS = {
  /** Some of the workload's numbers of agents, with commas. */
  agents: "500,2000",
  /** Changes of checks per second and 1,000 agents. The mix has as many for each instance. */
  changes: 8,
  /**
   * Instances that the deployment replaces per second. 0 omits the deployment and the loss of a
   * server.
   */
  replacements: 10,
  warmUpSeconds: 60,
  steadySeconds: 60,
  /** A change that has not reached all watchers after this time fails the round. */
  limitSeconds: 120,
  /** The setting that Consul recommends for production. */
  raftMultiplier: 1,
  /** "lists" or "subscribe" for Rollcall's agents, instead of the "feed" that they use. */
  watch: "",
};
export type FleetSettings = typeof DEFAULT_SETTINGS;

export const describe = ({
  changes,
  replacements,
  warmUpSeconds,
  steadySeconds,
} = DEFAULT_SETTINGS) =>
  "Three servers have ACLs and mutual TLS. One program stands for all client agents, and uses the protocol of each product's own clients. " +
  "So those of Rollcall use only the followers, and half of them lose their server, instead of a third. At most 64 connect at a time. " +
  `Each agent has its own connections and token, ${SHAPE.instancesPerAgent} instances, anti-entropy and coordinates. ` +
  `It watches one of ${SHAPE.popularSizes.length} popular services, and ${SHAPE.quietWatches} with ${SHAPE.quietSize} instances. ` +
  `Each second, ${changes} checks change for 1,000 agents. This is measured for ${steadySeconds} s, after ${warmUpSeconds} s of warm-up. ` +
  `In the largest fleet, a deployment then replaces ${SHAPE.popularSizes[0]} instances, ${replacements} each second. Last, a follower is killed. ` +
  "Gossip with the agents is left out, and so is the work of the agents themselves. " +
  "The agents get no DNS lookups. " +
  "The deployment and the loss can use up the machine: their times then include the delays of the generator.";
