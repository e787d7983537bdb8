// Servers that are damaged or stalled; `npm run sim -- --damage` and `--damaged-datacenters` for more.
import { expect, test } from "vitest";
import { SimRandom } from "../src/platform/sim/index.ts";
import { runDamagedCluster } from "./cluster-run.ts";
import { drawDamageSwarm } from "./cluster-swarm.ts";
import { Cluster } from "./cluster.ts";
import { runDamagedDatacenter } from "./datacenter-run.ts";
import { Invariants } from "./invariants.ts";
import { History } from "./registers.ts";
import { testSeeds } from "./seed-tests.ts";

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
  { fixed: 3, random: 25 },
  async ({ from, count }) => {
    for (let seed = from; seed < from + count; seed += 1) {
      const { violation, timeline, agedAnswers } = await runDamagedDatacenter({ seed });
      expect(violation, `SEED=${seed}\n${timeline.join("\n")}`).toBeUndefined();
      expect(agedAnswers).toBeGreaterThan(0);
    }
  },
);

test("a new leader reports the age of its state until it has applied its first entry", async () => {
  const swarm = { ...drawDamageSwarm(new SimRandom(1)), serverCount: 3, nonvoterCount: 0 };
  const [invariants, history] = [new Invariants(), new History()];
  const cluster = new Cluster({ seed: "1", swarm, invariants, history, mutation: {} });
  const { clock, servers } = cluster;
  await clock.until(cluster.start());
  await clock.run(3000);
  cluster.leader?.crash();
  const agesMs: (number | undefined)[] = [];
  for (const { raft } of servers) {
    raft?.subscribe((event) => {
      if (event.kind === "status" && event.role === "leader") agesMs.push(raft.stateAgeMs);
    });
  }
  await clock.run(5000);
  expect(agesMs[0]).toBeGreaterThan(swarm.heartbeatTimeoutMs / 2);
  expect(cluster.leader?.raft?.stateAgeMs).toBe(0);
  await cluster.stop();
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
