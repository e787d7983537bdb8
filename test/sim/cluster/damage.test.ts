/**
 * @module-tag simulation
 * @module-tag extended
 */
// Servers that are damaged or stalled; `npm run sim -- --damage` and `--damaged-datacenters` for
// more.
import { expect, onTestFinished, test } from "vitest";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import { runDamagedCluster } from "./cluster-run.ts";
import type { SimServer } from "./cluster-server.ts";
import { drawDamageSwarm } from "./cluster-swarm.ts";
import { Cluster } from "./cluster.ts";
import { runDamagedDatacenter } from "../datacenter/datacenter-run.ts";
import { Invariants } from "../checkers/invariants.ts";
import { encodeCommand, History } from "../checkers/registers.ts";
import { testSeeds } from "../harness/seed-tests.ts";

testSeeds(
  "clusters give no wrong answer and repair a damaged minority",
  { fixed: 25, random: 300 },
  async ({ from, count }) => {
    let answered = 0;
    for (let seed = from; seed < from + count; seed += 1) {
      const { violation, timeline, ...result } = await runDamagedCluster({ seed });
      expect(violation, `SEED=${seed}\n${timeline.join("\n")}`).toBeUndefined();
      answered += result.answered;
    }
    expect(answered).toBeGreaterThan(0);
  },
);

testSeeds(
  "datacenters understate no age and repair damaged agents",
  { fixed: 1, further: 2, random: 25 },
  async ({ from, count }) => {
    for (let seed = from; seed < from + count; seed += 1) {
      const { violation, timeline, agedAnswers } = await runDamagedDatacenter({ seed });
      expect(violation, `SEED=${seed}\n${timeline.join("\n")}`).toBeUndefined();
      expect(agedAnswers).toBeGreaterThan(0);
    }
  },
);

// The running server loses the content of `raft`, and writes `last-contact.json` when it stops.
test("a server whose raft directory was emptied does not return as the same voter", async () => {
  const { violation, timeline } = await runDamagedDatacenter({ seed: 120 });
  expect(timeline.join("\n")).toContain("/data/raft/*");
  expect(violation).toBeUndefined();
});

// The query that refreshes the result is still dialing the next server.
test("a client agent that reaches no server reports the age of its cache in time", async () => {
  const { violation, timeline } = await runDamagedDatacenter({ seed: 464_686_327_788 });
  expect(timeline.join("\n")).toMatch(/port cut c1\n.* to s1, s2, s3, r1/);
  expect(violation).toBeUndefined();
});

// The server has a term, but no entries yet, so the two copies of the term are its only files.
test("a new server that loses all its files one by one is replaced again", async () => {
  const { violation, timeline } = await runDamagedCluster({ seed: 157_176_073_316 });
  expect(timeline.join("\n")).toMatch(/wal\/hard-state\n.* b\n.*wal\/manifest/);
  expect(violation).toBeUndefined();
});

const SWARM = { ...drawDamageSwarm(new SimRandom(1)), serverCount: 3, nonvoterCount: 0 };

async function startCluster(): Promise<Cluster> {
  const swarm = { ...SWARM, snapshotThreshold: 1000 };
  const [invariants, history] = [new Invariants(), new History()];
  const cluster = new Cluster({ seed: "1", swarm, invariants, history, mutation: {} });
  onTestFinished(() => cluster.stop());
  await cluster.clock.until(cluster.start());
  await cluster.clock.run(3000);
  return cluster;
}

test("a server whose rebuild fails at an earlier entry has no state", async () => {
  const { clock, leader, servers } = await startCluster();
  const follower = servers.find((server) => server !== leader) as SimServer;
  const write = async (value: string): Promise<void> => {
    void leader?.raft?.apply(encodeCommand({ id: value, key: "k", call: { kind: "set", value } }));
    await clock.run(500);
  };
  await write("first");
  const { stateIndex } = follower;
  follower.applyFaults.add("once");
  follower.applyFaults.add("once", ({ index }) => index === stateIndex);
  await write("second");
  expect(follower.raft?.condition).toMatchObject({ kind: "damaged", hasState: false });
  await clock.run(10_000);
  expect([follower.isCurrent, follower.registers.read("k")]).toEqual([true, "second"]);
});

test.each(["damage.json", "damage-copy.json"])(
  "a server that loses %s during its repair still refuses a candidate without its lost entries",
  async (name) => {
    const cluster = await startCluster();
    const { clock, servers } = cluster;
    const leader = cluster.leader as SimServer;
    const [damaged, lagging] = servers.filter((one) => one !== leader) as [SimServer, SimServer];
    lagging.crash();
    const command = encodeCommand({ id: "1", key: "k", call: { kind: "set", value: "kept" } });
    await clock.until(leader.raft?.apply(command) ?? Promise.reject(new Error("no leader")));

    for (const server of [leader, damaged]) server.crash();
    damaged.disk.lose(damaged.disk.paths().findLast((path) => path.endsWith(".wal")) ?? "");
    await clock.until(cluster.restart(damaged));
    damaged.crash();
    damaged.disk.lose(`/raft/${name}`);

    for (const server of [damaged, lagging]) await clock.until(cluster.restart(server));
    await clock.run(10_000);
    expect(cluster.leader?.name).toBeUndefined();
    await clock.until(cluster.restart(leader));
    await clock.run(10_000);
    expect(servers.map(({ registers }) => registers.read("k"))).toEqual(["kept", "kept", "kept"]);
    expect(damaged.disk.paths().filter((path) => /damage.*json/.test(path))).toEqual([]);
  },
);

test("a new leader reports the age of its state until it has applied its first entry", async () => {
  const cluster = await startCluster();
  const { clock, servers } = cluster;
  cluster.leader?.crash();
  const agesMs: (number | undefined)[] = [];
  for (const { raft } of servers) {
    raft?.subscribe((event) => {
      if (event.kind === "status" && event.role === "leader") agesMs.push(raft.stateAgeMs);
    });
  }
  await clock.run(5000);
  expect(agesMs[0]).toBeGreaterThan(SWARM.heartbeatTimeoutMs / 2);
  expect(cluster.leader?.raft?.stateAgeMs).toBe(0);
});

test("a server that has discarded its state accepts a snapshot on a new connection", async () => {
  const swarm = {
    faults: ["exception"],
    snapshotThreshold: 5,
    trailingLogs: 1,
    faultsMs: 20_000,
  } as const;
  expect((await runDamagedDatacenter({ seed: 5, swarm })).violation).toBeUndefined();
});
