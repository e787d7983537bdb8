/**
 * Servers that get little processor time.
 *
 * @module-tag extended
 */
import { expect, test } from "vitest";
import { every } from "../../../src/platform/index.ts";
import { startDefaultCluster } from "./default-cluster.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

type Cluster = Awaited<ReturnType<typeof startDefaultCluster>>;

/** Freezes a process for most of each period, as Linux does with a quota. */
function throttle({ clock }: Cluster, agent: SimAgent, periodMs: number): void {
  every(clock, periodMs, () => {
    const frozen = agent.pause();
    clock.after(periodMs - 10, () => frozen[Symbol.dispose]());
  });
}

// A process whose threads have overdrawn the quota stays frozen for further periods.
test.each([100, 300])(
  "a new server gets its vote while all servers run for 10 of every %i ms",
  async (periodMs) => {
    await using cluster = await startDefaultCluster(`throttled ${periodMs}`);
    const { clock, agents, leader, call } = cluster;
    await cluster.add("s4");
    for (const agent of agents) {
      throttle(cluster, agent, periodMs);
      await clock.run(0.27 * periodMs);
    }
    // The server must be healthy for 10 s, and autopilot promotes servers every 10 s.
    await clock.run(25_000);
    const { body } = await call(leader, "GET /v1/operator/raft/configuration");
    const { Servers } = JSON.parse(body) as { Servers: { Voter: boolean }[] };
    expect(Servers.map(({ Voter }) => Voter)).toEqual([true, true, true, true]);
    expect(leader.isLeader).toBe(true);
  },
);

test("a leader that lacks processor time says so in its condition, and keeps the lead", async () => {
  await using cluster = await startDefaultCluster("starved");
  const { clock, leader, call } = cluster;
  const { host } = leader.platform;
  /** Runs with these shares of the time, and returns the reason of the condition. */
  const runWith = async (busyRatio: number, cpuRatio: number, durationMs: number) => {
    const [startedAt, busyMs, cpuMs] = [clock.now(), host.loopBusyMs(), host.cpuMs()];
    host.loopBusyMs = () => busyMs + busyRatio * (clock.now() - startedAt);
    host.cpuMs = () => cpuMs + cpuRatio * (clock.now() - startedAt);
    await clock.run(durationMs);
    return leader.condition?.reason;
  };
  expect(await runWith(0.01, 0.01, 15_000), "idle").toBe("");
  expect(await runWith(1, 1, 15_000), "flooded with requests").toBe("");
  expect(await runWith(1, 0, 6000), "paused once").toBe("");
  expect(await runWith(1, 0.02, 18_000)).toBe("it gets too little CPU time");
  expect((await call(leader, "GET /v1/operator/autopilot/state")).body).toContain(
    "too little CPU time",
  );
  for (const agent of cluster.agents) {
    expect((await call(agent, "GET /v1/agent/ready")).status).toBe(200);
    expect((await call(agent, "PUT /v1/kv/a", "1")).status).toBe(200);
    expect((await call(agent, "GET /v1/kv/a")).status).toBe(200);
  }
  expect(await runWith(0.5, 0.1, 10_000)).toBe("");
  expect(leader.isLeader).toBe(true);
});
