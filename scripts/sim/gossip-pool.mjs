/** Simulated clusters for the figures in docs/internals/gossip.md. */
import { PORT, SIM_PROFILE, SimCluster } from "../../dist/gossip/testkit.js";

export const LATENCY = { kind: "uniform", minMs: 0.2, maxMs: 2 };
export const MINUTE_MS = 60_000;

/**
 * Starts a cluster, joins its members without packet loss, and waits until all broadcasts were
 * sent.
 */
export async function startJoinedPool({
  members,
  seed,
  profile = SIM_PROFILE,
  options,
  lossRatio = 0,
}) {
  const cluster = new SimCluster({ seed, profile, ...(options && { options }) });
  cluster.world.network.links.everywhere({ latency: LATENCY });
  await cluster.start(members);
  joinInTree(cluster);
  await cluster.runUntil(() => cluster.isConverged, 60 * MINUTE_MS, { stepMs: 100 });
  await cluster.advance(members >= 500 ? 90_000 : 30_000, 10);
  cluster.world.network.links.everywhere({ latency: LATENCY, lossRatio });
  return cluster;
}

/** Joins at most 32 nodes to the same one, because a node accepts 128 streams at a time. */
export function joinInTree({ nodes }) {
  for (const [i, node] of nodes.entries()) {
    if (i > 0) void keepJoining(node, nodes[Math.floor(i / 32)]);
  }
}

/** Repeats a join until it succeeds. */
export function keepJoining({ gossip }, to) {
  const { signal } = new AbortController();
  const tryToJoin = () => gossip.join([`${to.host}:${PORT}`], { signal }).catch(tryToJoin);
  return tryToJoin();
}

/** Prints the heading of a table. */
export function printTitle(title, seeds, columns) {
  console.log(`\n## ${title}; seeds ${seeds.join()}\n${columns}`);
}

export function median(values) {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)];
}
