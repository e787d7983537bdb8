// Complete agents: a read replica has the state and answers reads, but nothing that needs a quorum
// counts it.
import { describe, expect, test } from "vitest";
import { createCluster, REPLICA, SETTLE_MS } from "./named-cluster.ts";

test.each(["read_replica", "non_voting_server"])("%s sets Consul's tags", async (key) => {
  await using cluster = createCluster("s1", `${key} = true`);
  await cluster.start("s1", 0);
  const members = await cluster.call("s1", "GET /v1/agent/members");
  expect(JSON.parse(members?.body ?? "")).toMatchObject([
    { Tags: { nonvoter: "1", read_replica: "1" } },
  ]);
});

test.each(["bootstrap = true", "bootstrap_expect = 1"])(
  "a read replica with %s elects itself, as in Consul",
  async (settings) => {
    await using cluster = createCluster("r1", settings);
    await cluster.start("r1", 5000);
    expect(cluster.leader()).toBe("r1");
  },
);

describe("a cluster with read replicas", { tags: "extended" }, () => {
  test("counts only voters for the bootstrap, the failure tolerance and the quorum", async () => {
    await using cluster = createCluster("s1 s2 s3 r1 r2", "bootstrap_expect = 3");
    const { call, agent, clock } = cluster;
    await cluster.start("s1 s2 r1 r2", 10_000);
    expect(cluster.leader()).toBe("");
    await cluster.start("s3");
    expect(await cluster.peers()).toBe("r1? r2? s1 s2 s3");
    const state = await cluster.state();
    const replicas = Object.values(state.Servers).filter(({ Name }) => Name.startsWith("r"));
    expect(state).toMatchObject({ Healthy: true, FailureTolerance: 1 });
    expect(new Set(state.ReadReplicas)).toEqual(new Set(replicas.map(({ ID }) => ID)));
    expect(replicas.map(({ NodeType }) => NodeType)).toEqual(["read-replica", "read-replica"]);
    const transfer = `POST /v1/operator/raft/transfer-leader?id=${replicas[0]?.ID}`;
    expect((await call("s1", transfer))?.body).toContain("is a read replica");

    await call("r1", "PUT /v1/kv/a", "1");
    expect((await call("r2", "GET /v1/kv/a?raw&consistent"))?.body).toBe("1");
    await clock.run(1000);
    agent("s2").crash();
    agent("s3").crash();
    await clock.run(20_000);
    expect((await call("r1", "GET /v1/kv/a"))?.body).toContain("1 of 3 voters are alive");
    expect((await call("r1", "GET /v1/kv/a?raw&stale"))?.body).toBe("1");
  });

  test("demotes a voter that restarts as a replica, and promotes it after the next restart", async () => {
    await using cluster = createCluster("s1 s2 s3", "bootstrap_expect = 3");
    await cluster.start("s1 s2 s3", 10_000);
    for (const [settings, peers] of [
      [REPLICA, "s1 s2 s3?"],
      ["", "s1 s2 s3"],
    ] as const) {
      cluster.agent("s3").crash();
      cluster.agent("s3").moreSettings = settings;
      await cluster.start("s3");
      expect(await cluster.peers()).toBe(peers);
    }
  });

  test("keeps the vote of a replica while min_quorum needs it, also as the leader", async () => {
    const settings = "bootstrap_expect = 2 autopilot { min_quorum = 2 }";
    await using cluster = createCluster("s1 s2 s3", settings);
    await cluster.start("s1 s2", 10_000);
    cluster.agent("s2").crash();
    cluster.agent("s2").moreSettings = REPLICA;
    await cluster.start("s2");
    if (cluster.leader() !== "s2") {
      await cluster.call("s1", "POST /v1/operator/raft/transfer-leader");
    }
    await cluster.clock.run(15_000);
    expect([await cluster.peers(), cluster.leader()]).toEqual(["s1 s2", "s2"]);
    await cluster.start("s3", 2 * SETTLE_MS);
    expect(await cluster.peers()).toBe("s1 s2? s3");
  });

  test("writes without delay while all replicas are paused, which catch up from a snapshot", async () => {
    const settings = `raft_snapshot_threshold = 20 raft_snapshot_interval = "5s" raft_trailing_logs = 5`;
    await using cluster = createCluster("s1 r1 r2 r3 c1 c2", settings);
    const { call, agent, clock, links } = cluster;
    agent("s1").moreSettings = "bootstrap = true";
    await cluster.start("s1 r1 r2 r3", 5000);
    await cluster.start("c1 c2", 5000);
    const pauses = ["r1", "r2", "r3"].map((name) => links.pause(agent(name).host));
    for (let count = 1; count <= 60; count += 1) {
      const startedAt = clock.now();
      expect((await call(`c${1 + (count % 2)}`, "PUT /v1/kv/a", `${count}`))?.body).toBe("true");
      expect(clock.now() - startedAt).toBeLessThan(200);
      await clock.run(250);
    }
    for (const pause of pauses) pause[Symbol.dispose]();
    await clock.run(2 * SETTLE_MS);
    expect(await cluster.peers()).toBe("r1? r2? r3? s1");
    agent("s1").crash();
    expect((await call("r3", "GET /v1/kv/a?raw&stale"))?.body).toBe("60");
  });

  test("removes a replica that leaves or fails, and lets its only voter leave at once", async () => {
    await using cluster = createCluster("s1 r1 r2 r3", "autopilot { min_quorum = 3 }");
    const { agent, clock } = cluster;
    agent("s1").moreSettings = "bootstrap = true";
    await cluster.start("s1 r1 r2 r3", 10_000);
    await clock.until(agent("r1").leave());
    agent("r2").crash();
    await clock.run(SETTLE_MS);
    expect(await cluster.peers()).toBe("r3? s1");
    const errors: string[] = [];
    agent("s1").log = (level, message) => void (level === "error" && errors.push(message));
    const startedAt = clock.now();
    await clock.until(agent("s1").leave());
    expect(errors).toEqual([]);
    expect(clock.now() - startedAt).toBeLessThan(6000);
  });
});
