/**
 * A fault that all servers share starts no repair and no loop of elections: no other server would
 * do better.
 *
 * @module-tag extended
 */
import { describe, expect, onTestFinished, test } from "vitest";
import { SimRandom, type SimClock, type SimDisk } from "../../../src/platform/sim/index.ts";
import { Clients } from "../cluster/cluster-clients.ts";
import { drawDamageSwarm, type Swarm } from "../cluster/cluster-swarm.ts";
import { Cluster } from "../cluster/cluster.ts";
import { drawDatacenterSwarm } from "../datacenter/datacenter-swarm.ts";
import { Datacenter } from "../datacenter/datacenter.ts";
import { httpClient } from "../harness/http-client.ts";
import { Invariants } from "../checkers/invariants.ts";
import { History } from "../checkers/registers.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const REPAIR_FILE = /\/(damage\.json|lost\.json|damaged\/)/;

/** Runs the clock, and returns the files of repairs that existed meanwhile. */
async function repairsDuring(
  { clock, servers }: { readonly clock: SimClock; readonly servers: readonly { disk: SimDisk }[] },
  durationS: number,
): Promise<readonly string[]> {
  const paths = new Set<string>();
  for (let second = 0; second < durationS; second += 1) {
    await clock.run(1000);
    for (const { disk } of servers) for (const path of disk.filesBelow("/").keys()) paths.add(path);
  }
  return [...paths].filter((path) => REPAIR_FILE.test(path));
}

function slowDown(disk: SimDisk, clock: SimClock, callMs: number): void {
  disk.pace = () => new Promise((resolve) => clock.after(callMs, resolve));
}

async function startServers(raftMultiplier = 1) {
  const swarm = {
    ...drawDatacenterSwarm(new SimRandom(1)),
    serverCount: 3,
    clientCount: 0,
    raftMultiplier,
    snapshotThreshold: 10,
    trailingLogs: 10_240,
    latencyMs: 1,
    lossRatio: 0,
    drift: 0,
  };
  const datacenter = new Datacenter({ seed: "shared", swarm, rulesOf: () => ({}) });
  onTestFinished(() => datacenter.stop());
  const { clock, servers, world } = datacenter;
  const send = httpClient(world, "10.0.9.1");
  const call = ({ host }: SimAgent, method: string, path: string, body = "") =>
    clock.until(send({ host, method, path, body, timeoutMs: 30_000 }));
  await datacenter.startAll();
  while (!servers.every(({ isCurrent }) => isCurrent)) await clock.run(500);
  const leader = (): SimAgent => datacenter.leader ?? (servers[0] as SimAgent);
  const write = async (key: string) => (await call(leader(), "PUT", `/v1/kv/${key}`, "v"))?.status;
  expect(await write("first")).toBe(200);
  const writes = { acknowledged: 0 };
  const keepWriting = async (at: number, body: string): Promise<void> => {
    const own = httpClient(world, `10.0.8.${at}`);
    while (servers.some(({ isUp }) => isUp)) {
      const request = { method: "PUT", path: `/v1/kv/load/${at}`, body, timeoutMs: 30_000 };
      const response = await own({ host: leader().host, ...request });
      if (response?.status === 200) writes.acknowledged += 1;
      else await datacenter.sleep(1000);
    }
  };
  return {
    datacenter,
    call,
    write,
    writes,
    /** Starts clients that each send one write after the other. */
    load(clientCount: number, valueBytes: number): void {
      for (let at = 1; at <= clientCount; at += 1) void keepWriting(at, "v".repeat(valueBytes));
    },
    /** Returns the highest term. Each election raises it, also one that fails. */
    async term(): Promise<number> {
      let highest = 0;
      for (const server of servers) {
        const { body = "" } = (await call(server, "GET", "/v1/agent/self")) ?? {};
        highest = Math.max(highest, Number(/"term":\s*"(\d+)"/.exec(body)?.[1]));
      }
      expect(highest).toBeGreaterThan(0);
      return highest;
    },
  };
}

describe(
  "a fault of all servers starts no repair and no loop of elections",
  { tags: ["extended"] },
  () => {
    test("more writes than network and disks can take", async () => {
      const { datacenter, load, term, writes } = await startServers();
      const { clock, links, servers } = datacenter;
      const before = await term();
      for (const { host, disk } of servers) {
        slowDown(disk, clock, 100);
        links.slow(host, 50);
        for (const other of servers) links.between(host, other.host, { bytesPerS: 200_000 });
      }
      load(40, 2000);
      expect(await repairsDuring(datacenter, 20)).toEqual([]);
      expect(await term()).toBe(before);
      expect(writes.acknowledged).toBeGreaterThan(200);
    });

    test.each([1, 5])("disks need a second for each call; raft_multiplier = %i", async (factor) => {
      const { datacenter, load, term, writes } = await startServers(factor);
      const { clock, servers } = datacenter;
      const before = await term();
      for (const { disk } of servers) slowDown(disk, clock, 1000);
      load(4, 10);
      expect(await repairsDuring(datacenter, 45)).toEqual([]);
      expect(await term()).toBe(before);
      expect(writes.acknowledged).toBeGreaterThan(20);
      for (const { disk } of servers) {
        expect([...disk.filesBelow("/data/raft/snapshots").keys()].join()).toContain("meta.json");
      }
    });

    test.each([
      // The leader notices it first, and hands over once.
      ["heaps are full", (server: SimAgent) => server.fillHeap(), 1],
      ["disks hang", (server: SimAgent) => server.disk.hang(), 0],
    ])("all %s, and the cluster continues afterwards", async (_title, inject, transfers) => {
      const { datacenter, term, write } = await startServers();
      const { servers } = datacenter;
      const before = await term();
      const faults = servers.map(inject);
      await datacenter.clock.run(1500);
      expect(await write("during")).not.toBe(200);
      expect(await repairsDuring(datacenter, 30)).toEqual([]);
      expect(servers.filter(({ isCurrent }) => isCurrent)).toEqual([]);
      for (const fault of faults) fault[Symbol.dispose]();
      expect(await repairsDuring(datacenter, 5)).toEqual([]);
      expect(await write("after")).toBe(200);
      expect(servers.map(({ isCurrent }) => isCurrent)).toEqual([true, true, true]);
      expect(await term()).toBeLessThanOrEqual(before + transfers);
    });
  },
);

test(
  "if an entry fails on all servers, stale reads work until the operator skips it",
  { tags: ["extended"] },
  async () => {
    const { datacenter, call, term, write } = await startServers();
    const { clock, servers } = datacenter;
    const before = await term();
    const logs: string[] = [];
    for (const server of servers) {
      server.log = (_level, message, fields) => logs.push(`${message} ${JSON.stringify(fields)}`);
      server.failApply("always", ({ type, body }) => type === "KVS" && body.DirEnt.Key === "fails");
    }
    expect(await write("fails")).not.toBe(200);
    expect(await repairsDuring(datacenter, 60)).toEqual([]);
    // Each of the others can win once, before it applies the entry.
    expect(await term()).toBeLessThanOrEqual(before + 2);
    for (const server of servers) {
      expect((await call(server, "GET", "/v1/kv/first?stale&raw"))?.body).toBe("v");
      expect((await call(server, "GET", "/v1/kv/first?consistent"))?.status).toBe(500);
    }

    const advice = logs.find((line) => line.includes("raft/skipped-entries")) ?? "";
    const index = /log entry (\d+)/.exec(advice)?.[1] ?? "";
    for (const server of servers) {
      await server.disk.replace("/data/raft/skipped-entries", Buffer.from(`${index}\n`));
      datacenter.crash(server);
    }
    await datacenter.startAll();
    await clock.run(10_000);
    expect(await write("after")).toBe(200);
    for (const server of servers) {
      const keys = await call(server, "GET", "/v1/kv/?keys&consistent");
      expect(JSON.parse(keys?.body ?? "")).toEqual(["after", "first"]);
      expect(server.condition).toMatchObject({ kind: "current", reason: "" });
    }
  },
);

describe("Raft with disks that need a second for each call, and raft_multiplier = 1", () => {
  async function startSlowCluster(seed: number) {
    const swarm: Swarm = {
      ...drawDamageSwarm(new SimRandom(seed)),
      serverCount: 3,
      nonvoterCount: 0,
      leaseTimeoutMs: 500,
      drift: 0,
      preVoteRatio: 1,
      hasFollowerReads: false,
      snapshotThreshold: 10,
      trailingLogs: 5,
      segmentMaxBytes: 1000,
    };
    const [invariants, history] = [new Invariants(), new History()];
    const cluster = new Cluster({ seed: `${seed}`, swarm, invariants, history, mutation: {} });
    const { clock, servers } = cluster;
    cluster.links.everywhere({ latency: { kind: "uniform", minMs: 0.1, maxMs: 2 } });
    await clock.until(cluster.start());
    while (!servers.every(({ isCurrent }) => isCurrent)) await clock.run(500);
    for (const { disk } of servers) slowDown(disk, clock, 1000);
    const clients = new Clients(cluster, history, swarm, new SimRandom(seed));
    onTestFinished(() => {
      clients.stop();
      return cluster.stop();
    });
    return { cluster, history, term: () => cluster.leader?.raft?.status.term ?? Infinity };
  }

  test("keeps its leader while it rotates segments and takes snapshots", async () => {
    const { cluster, history, term } = await startSlowCluster(1);
    const before = term();
    expect(await repairsDuring(cluster, 120)).toEqual([]);
    expect(term()).toBe(before);
    history.check();
    for (const { wal } of cluster.servers) expect(wal?.firstIndex).toBeGreaterThan(20);
  });

  test.each([1, 2, 3, 4, 5])("replaces a failed leader in few terms, seed %i", async (seed) => {
    const { cluster, term } = await startSlowCluster(seed);
    await cluster.clock.run(5000);
    const before = term();
    cluster.leader?.crash();
    expect(await repairsDuring(cluster, 40)).toEqual([]);
    expect(term()).toBeLessThanOrEqual(before + 5);
  });
});
