/**
 * Procedures by which operators change the servers of a cluster. Both programs get the same steps.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import {
  createDirectory,
  eventually,
  nextAddress,
  type AgentProcess,
} from "../../harness/index.ts";
import type { ProcedureCluster } from "./procedure-cluster.ts";

/**
 * The name, the number of servers that bootstrap the cluster, and the steps after the first writes.
 */
export type ProcedureRow = readonly [string, number, Steps];
type Steps = (cluster: ProcedureCluster) => Promise<void>;
type ServerStep = (cluster: ProcedureCluster, server: AgentProcess) => Promise<void>;

/** The time for which a failed machine stays down. It covers two rounds of autopilot. */
const DOWNTIME_MS = 25_000;

/** Kills a server, and gives autopilot the time to remove it. */
const lose: ServerStep = async (cluster, server) => {
  await cluster.stop(server);
  await cluster.waitUntilFailed(server);
  await sleep(DOWNTIME_MS);
};

/** Applies a step to each server in turn, and to the leader last. */
const forEachServer =
  (step: ServerStep): Steps =>
  async (cluster) => {
    for (const server of await cluster.listLeaderLast()) await step(cluster, server);
  };

const forFollower =
  (step: ServerStep): Steps =>
  async (cluster) =>
    step(cluster, await cluster.findFollower());

/** Stops a server, requires a write without it, and starts it with other settings. */
const restartWith =
  (changesOf: () => Parameters<ProcedureCluster["restart"]>[1]): ServerStep =>
  async (cluster, server) => {
    await cluster.stop(server, "SIGTERM");
    if (cluster.servers.length > 0) await cluster.write();
    await cluster.waitUntilReady(cluster.restart(server, changesOf()));
  };

const restartAll: Steps = async (cluster) => {
  const { servers } = cluster;
  await Promise.all(servers.map((server) => cluster.stop(server)));
  for (const server of servers) cluster.restart(server);
};

const killLeader: Steps = async (cluster) => {
  await cluster.stop((await cluster.listLeaderLast()).at(-1) as AgentProcess);
};

const leave: ServerStep = (cluster, server) => cluster.leave(server);

const inOrder =
  (...all: readonly Steps[]): Steps =>
  async (cluster) => {
    for (const steps of all) await steps(cluster);
  };

const loseFollower = forFollower(lose);
const addTwoServers: Steps = (cluster) => cluster.addServers(2);

export const PROCEDURES: readonly ProcedureRow[] = [
  ["a server leaves after another has failed", 3, inOrder(loseFollower, forFollower(leave))],
  [
    "each server is destroyed as soon as the previous replacement is ready",
    3,
    forEachServer(async (cluster, server) => {
      await cluster.stop(server);
      await cluster.addServers(1, 3);
    }),
  ],
  [
    "each server leaves as soon as its replacement is ready",
    3,
    forEachServer(async (cluster, server) => {
      await cluster.addServers(1, 3);
      await cluster.leave(server);
    }),
  ],
  ["two servers restart after the third has failed", 3, inOrder(loseFollower, restartAll)],
  [
    "the bootstrap server returns with an empty disk and no join addresses, and a client joins",
    1,
    inOrder(addTwoServers, async (cluster) => {
      const first = cluster.oldestServer;
      await lose(cluster, first);
      const empty = cluster.restart(first, {
        dataDirectory: createDirectory(),
        joinsOthers: false,
      });
      await cluster.superviseUntilReady(empty);

      const client = cluster.start({ role: "client" });
      const readKey = () => client.request(`/v1/kv/${cluster.keys[0]}`);
      await eventually("the client reads a key", readKey, ({ status }) => status === 200);
    }),
  ],
  [
    "the bootstrap server returns at once with an empty disk",
    1,
    inOrder(addTwoServers, async (cluster) => {
      const first = cluster.oldestServer;
      await cluster.stop(first, "SIGTERM");
      cluster.restart(first, { dataDirectory: createDirectory() });
    }),
  ],
  ["three servers have bootstrap_expect = 1", 1, (cluster) => cluster.addServers(2, 1)],
  [
    "a server restarts as a client",
    3,
    forFollower(async (cluster, server) => {
      await cluster.stop(server, "SIGTERM");
      cluster.restart(server, { role: "client" });
    }),
  ],
  [
    "a client restarts as a server",
    3,
    async (cluster) => {
      const client = cluster.start({ role: "client" });
      await eventually("the client has joined", () => client.fetchLeader(), Boolean);
      await restartWith(() => ({ role: "server" }))(cluster, client);
    },
  ],
  ["each server restarts in turn", 3, forEachServer(restartWith(() => ({})))],
  [
    "each server reboots slowly in turn",
    3,
    forEachServer(async (cluster, server) => {
      await lose(cluster, server);
      await cluster.write();
      await cluster.waitUntilReady(cluster.restart(server));
    }),
  ],
  ["all servers restart at once", 3, restartAll],
  [
    "five servers shrink to three by stopping, and the leader fails",
    5,
    inOrder(loseFollower, loseFollower, killLeader),
  ],
  [
    "five servers shrink to three by leaving, and the leader fails",
    5,
    inOrder(forFollower(leave), forFollower(leave), killLeader),
  ],
  [
    "three servers shrink to one, and the leader leaves first",
    3,
    async (cluster) => {
      const leaving = (await cluster.listLeaderLast()).slice(1).toReversed();
      for (const server of leaving) await cluster.leave(server);
    },
  ],
  ["one server grows to three, and the leader fails", 1, inOrder(addTwoServers, killLeader)],
  [
    "three servers grow to five, and two leaders fail",
    3,
    inOrder(addTwoServers, killLeader, killLeader),
  ],
  ["a server gets another name", 3, forFollower(restartWith(() => ({ name: "renamed" })))],
  [
    "a server gets another address",
    3,
    forFollower(restartWith(() => ({ address: nextAddress() }))),
  ],
  [
    "the only server gets another address",
    1,
    forEachServer(restartWith(() => ({ address: nextAddress() }))),
  ],
  [
    "each server is wiped in turn",
    3,
    forEachServer(restartWith(() => ({ dataDirectory: createDirectory() }))),
  ],
  [
    "the raft directory of each server is deleted in turn",
    3,
    forEachServer((cluster, server) =>
      restartWith(() => {
        rmSync(join(server.dataDirectory, "raft"), { recursive: true });
        return {};
      })(cluster, server),
    ),
  ],
  [
    "a failed server is forced to leave and is replaced, and the leader fails",
    3,
    forFollower(async (cluster, server) => {
      await cluster.stop(server);
      await cluster.waitUntilFailed(server);
      await cluster.forceLeave(server);
      await cluster.addServers(1);
      await killLeader(cluster);
    }),
  ],
  [
    "a server leaves, and returns with its disk",
    3,
    forFollower(async (cluster, server) => {
      await cluster.leave(server);
      await cluster.waitUntilReady(cluster.restart(server));
    }),
  ],
];
