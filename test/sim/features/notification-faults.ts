/** The faults of servers, networks and tokens under which notifications-run.ts checks messages. */
import type { SimRandom } from "../../../src/platform/sim/index.ts";
import { pick } from "../harness/pick.ts";
import type { NotifiedCluster, TokenState } from "./notified-cluster.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

export const PAUSE_MS = 45_000;
const RPC_PORT = 8300;
const BAD_TOKENS: readonly TokenState[] = ["deleted", "no-operator", "no-nodes", "no-shop"];

/** A cluster, and the record of its faults from which the checks derive the truth. */
export interface FaultedCluster {
  readonly cluster: NotifiedCluster;
  readonly random: SimRandom;
  /** The servers that a partition has cut off from all others. */
  readonly isolated: Set<SimAgent>;
  /** The servers whose token is deleted or too weak. */
  readonly blinded: Set<SimAgent>;
  /** The time at which each paused server has resumed. */
  readonly resumedAtMs: Map<string, number>;
}

type EndFault = () => void | Promise<void>;
/** Starts a fault, and returns the function that ends it. */
export type Fault = (run: FaultedCluster) => EndFault | Promise<EndFault>;

export const FAULTS: Readonly<Record<string, Fault>> = {
  "crash of the sender": (run) => crash(run.cluster.servers.slice(0, 1)),
  "crash of the leader": (run) => crash(run.cluster.servers.filter(({ isLeader }) => isLeader)),
  "loss of the quorum": ({ cluster, random }) => {
    const survivor = pick(random, cluster.servers);
    return crash(cluster.servers.filter((server) => server !== survivor));
  },
  "crash loop": ({ cluster: { clock, servers }, random }) => {
    const periodMs = random.between(8000, 25_000);
    const restart = (): void => {
      crash(servers.slice(0, 1))();
      timer = clock.after(periodMs, restart);
    };
    let timer = clock.after(0, restart);
    return () => timer[Symbol.dispose]();
  },
  split: (run) => isolate(run, [pick(run.random, run.cluster.servers)]),
  "split of all servers": (run) => isolate(run, run.cluster.servers),
  "pause of the sender": ({ cluster: { clock, servers }, resumedAtMs }) => {
    const paused = servers[0]?.pause();
    clock.after(PAUSE_MS, () => paused?.[Symbol.dispose]());
    resumedAtMs.set("s1", clock.now() + PAUSE_MS);
    return () => {};
  },
  "lost packets": ({ cluster: { clock, world } }) => {
    const lossy = world.network.links.everywhere({ lossRatio: 0.3 });
    clock.after(20_000, () => lossy[Symbol.dispose]());
    return () => {};
  },

  "RPC cut of the sender": (run) => cutOff(run, senderOf(run), RPC_PORT),
  "RPC cut of any server": (run) => cutOff(run, pick(run.random, run.cluster.servers), RPC_PORT),
  "RPC cut of all servers": (run) => isolate(run, run.cluster.servers, RPC_PORT),
  "one-sided cut of the sender": (run) => cutOff(run, senderOf(run)),
  "cut between the sender and one server": (run) => {
    const other = pick(run.random, run.cluster.servers.slice(1));
    const port = pick(run.random, [RPC_PORT, undefined]);
    const cut = run.cluster.world.network.links.partition([senderOf(run).host], [other.host], port);
    return () => cut[Symbol.dispose]();
  },

  "bad token of the sender": (run) => spoilTokens(run, [senderOf(run)]),
  "bad tokens of two servers": (run) => spoilTokens(run, run.cluster.servers.slice(0, 2)),
  "bad tokens of all servers": (run) => spoilTokens(run, run.cluster.servers),
  "RPC cut of the sender, and a bad token of the next server": async (run) => {
    const restore = await spoilTokens(run, run.cluster.servers.slice(1, 2));
    const reconnect = cutOff(run, senderOf(run), RPC_PORT);
    return () => {
      reconnect();
      return restore();
    };
  },
};

const senderOf = ({ cluster }: FaultedCluster): SimAgent => cluster.servers[0]!;

/** Deletes or weakens the token of each server. The end of the fault restores the tokens. */
async function spoilTokens(
  { cluster, random, blinded }: FaultedCluster,
  servers: readonly SimAgent[],
): Promise<() => Promise<void>> {
  for (const server of servers) {
    await cluster.setToken(server, pick(random, BAD_TOKENS));
    blinded.add(server);
  }
  return async () => {
    blinded.clear();
    for (const server of servers) await cluster.setToken(server, "sufficient");
  };
}

/**
 * Drops the packets to a server, or those from it, or with a port also both. The other servers keep
 * their quorum.
 *
 * @param port limits the cut to this TCP port, so that gossip continues
 */
function cutOff({ cluster, random }: FaultedCluster, server: SimAgent, port?: number): () => void {
  const { links } = cluster.world.network;
  const own = [server.host];
  const others = cluster.servers.filter((other) => other !== server).map(({ host }) => host);
  const cut = pick(random, [
    () => links.cut(own, others, port),
    () => links.cut(others, own, port),
    ...(port === undefined ? [] : [() => links.partition(own, others, port)]),
  ])();
  return () => cut[Symbol.dispose]();
}

function crash(servers: readonly SimAgent[]): () => void {
  for (const server of servers) server.crash();
  return () => {
    for (const server of servers) void server.start();
  };
}

function isolate(
  { cluster, isolated }: FaultedCluster,
  servers: readonly SimAgent[],
  port?: number,
): () => void {
  const cuts = servers.map((server) => {
    isolated.add(server);
    const others = cluster.servers.filter((other) => other !== server).map(({ host }) => host);
    return cluster.world.network.links.partition([server.host], others, port);
  });
  return () => {
    isolated.clear();
    for (const cut of cuts) cut[Symbol.dispose]();
  };
}
