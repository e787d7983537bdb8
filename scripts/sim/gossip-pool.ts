/** Simulated clusters for the scripts that measure gossip. */
import {
  PORT,
  SIM_PROFILE,
  SimCluster,
  type ClusterOptions,
  type SimNode,
} from "../../dist/gossip/testkit.js";
import { required } from "../required.ts";

export const LATENCY = { kind: "uniform", minMs: 0.2, maxMs: 2 } as const;
export const MINUTE_MS = 60_000;

export interface PoolOptions extends Pick<ClusterOptions, "profile" | "options"> {
  readonly members: number;
  readonly seed: string;
  /** The share of packets that is lost after the start. */
  readonly lossRatio?: number;
}

/** Returns the node at a position of the cluster. A negative position counts from the end. */
export const nodeAt = ({ nodes }: SimCluster, position: number) =>
  required(nodes.at(position), `node ${position}`);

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
}: PoolOptions) {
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
export function joinInTree(cluster: SimCluster) {
  for (const [i, node] of cluster.nodes.entries()) {
    if (i > 0) void keepJoining(node, nodeAt(cluster, Math.floor(i / 32)));
  }
}

/** Repeats a join until it succeeds. */
export function keepJoining({ gossip }: SimNode, to: SimNode) {
  const { signal } = new AbortController();
  const tryToJoin = (): Promise<unknown> =>
    gossip.join([`${to.host}:${PORT}`], { signal }).catch(tryToJoin);
  return tryToJoin();
}

/** Prints the heading of a table. */
export function printTitle(title: string, seeds: readonly string[], columns: string) {
  console.log(`\n## ${title}; seeds ${seeds.join()}\n${columns}`);
}

export function median(values: readonly number[]) {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? NaN;
}
