// A supervisor restarts a crashed leader at once. All agents have the default timeouts, with which
// an election after a crash takes more than five seconds.
import { expect, test, vi } from "vitest";
import { pause } from "../../../src/platform/index.ts";
import { Scheduler } from "../../../src/platform/scheduler.ts";
import { startDefaultCluster } from "./default-cluster.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

type Cluster = Awaited<ReturnType<typeof startDefaultCluster>>;

const SEEDS = ["1", "2", "3"];
/** The time from the crash until the new process runs. */
const DOWN_MS = 300;
const LIMIT_MS = 1000;

/**
 * Starts three servers that each have all three in `retry_join`. A simulated crash is a power
 * failure, which can erase the members that a server has noted for its next start.
 */
async function startCluster(seed: string): Promise<Cluster> {
  const cluster = await startDefaultCluster(seed);
  for (const agent of cluster.agents) agent.peers = cluster.agents.map(({ host }) => host);
  return cluster;
}

/** Sends a write to each agent, and returns the milliseconds until all are acknowledged. */
async function timeWrites({ clock, call }: Cluster, agents: readonly SimAgent[]): Promise<number> {
  const startedAt = clock.now();
  for (const agent of agents) {
    expect(await call(agent, "PUT /v1/kv/after")).toMatchObject({ status: 200 });
  }
  return clock.now() - startedAt;
}

/** Crashes and starts a server, and returns the milliseconds that the start took. */
async function restart({ clock }: Cluster, server: SimAgent): Promise<number> {
  server.crash();
  await clock.run(DOWN_MS);
  const startedAt = clock.now();
  await clock.until(server.start());
  return clock.now() - startedAt;
}

test.each(SEEDS)(
  "every agent accepts writes within a second of the leader's start: seed %s",
  { tags: "extended" },
  async (seed) => {
    await using cluster = await startCluster(`restart ${seed}`);
    const { clock, leader, agents, call } = cluster;
    await cluster.add("c1");
    await cluster.add("c2");
    await clock.run(2000);
    for (const agent of agents) await call(agent, "PUT /v1/kv/before", "kept");

    const startMs = await restart(cluster, leader);
    expect(startMs + (await timeWrites(cluster, agents))).toBeLessThan(LIMIT_MS);
    expect(leader.isLeader).toBe(true);
    for (const agent of agents) {
      expect((await call(agent, "GET /v1/kv/before?raw&consistent")).body).toBe("kept");
    }
  },
);

test.each(SEEDS)(
  "writes that arrive while the leader is down end within a second of its start: seed %s",
  { tags: "extended" },
  async (seed) => {
    await using cluster = await startCluster(`held ${seed}`);
    const { clock, leader, agents, send } = cluster;
    await cluster.add("c1");
    await cluster.add("c2");
    await clock.run(2000);
    await timeWrites(cluster, agents);

    leader.crash();
    await clock.run(50);
    const others = agents.filter((agent) => agent !== leader);
    const writes = Promise.all(others.map((agent) => send(agent, "PUT /v1/kv/held")));
    await clock.run(DOWN_MS);
    const startedAt = clock.now();
    void leader.start();

    const responses = await clock.until(writes);
    expect(responses).toMatchObject(others.map(() => ({ status: 200 })));
    expect(clock.now() - startedAt).toBeLessThan(LIMIT_MS);
  },
);

test("a resumed leader hands over if its log is slow to apply", { tags: "ci" }, async () => {
  await using cluster = await startCluster("slow replay");
  const { clock, leader, agents, call } = cluster;
  // In each process that starts after these writes, an entry takes 300 ms, as one with thousands of
  // intentions does.
  const fast = new Set<unknown>();
  let isWriting = true;
  const yieldTurn = Reflect.get(Scheduler.prototype, "yield");
  using _slow = vi.spyOn(Scheduler.prototype, "yield").mockImplementation(function (
    this: Scheduler,
    ...args
  ) {
    if (isWriting) fast.add(this);
    const isSlow = args[1] === "log" && !fast.has(this);
    return isSlow ? pause(clock, 300, new AbortController().signal) : yieldTurn.apply(this, args);
  });
  for (let n = 0; n < 100; n += 1) await call(leader, `PUT /v1/kv/${n}`, "kept");
  isWriting = false;

  const followers = agents.filter((agent) => agent !== leader);
  const startMs = await restart(cluster, leader);

  expect(startMs + (await timeWrites(cluster, followers))).toBeLessThan(2 * LIMIT_MS);
  expect(leader.isLeader).toBe(false);
  expect((await call(leader, "GET /v1/kv/99?raw&consistent")).body).toBe("kept");
});

test("a leader resumes with one of its two followers", { tags: "extended" }, async () => {
  await using cluster = await startCluster("one follower");
  const { clock, leader, agents } = cluster;
  agents.find((agent) => agent !== leader)?.crash();
  await clock.run(3000);

  const startMs = await restart(cluster, leader);
  expect(startMs + (await timeWrites(cluster, [leader]))).toBeLessThan(LIMIT_MS);
});

test.each(SEEDS)(
  "a leader that keeps crashing is replaced: seed %s",
  { tags: "extended" },
  async (seed) => {
    await using cluster = await startCluster(`crash loop ${seed}`);
    const { clock, leader, agents } = cluster;

    const leads: boolean[] = [];
    for (let crashes = 0; crashes < 10; crashes += 1) {
      await restart(cluster, leader);
      await clock.run(1000);
      leads.push(leader.isLeader);
    }
    expect(leads).toEqual([true, ...Array<boolean>(9).fill(false)]);
    expect(agents.filter(({ isLeader }) => isLeader)).toHaveLength(1);
  },
);
