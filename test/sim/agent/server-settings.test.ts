/**
 * The effect of each setting of servers, in complete agents on a simulated network.
 *
 * @module-tag extended
 */
import { expect, test } from "vitest";
import type { BackupStatus } from "../../../src/model/index.ts";
import { noLogger } from "../../../src/platform/index.ts";
import { yieldToEventLoop } from "../../../src/platform/node/event-loop.ts";
import { simPlatform, type SimPlatform } from "../../../src/platform/sim/index.ts";
import { openWal } from "../../../src/raft/wal/index.ts";
import { startTestAgent } from "../../../src/agent/testkit.ts";
import { startWorld, type SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const startSingleServer = async (
  hcl: string,
  platform = simPlatform({ seed: "lone", hostname: "n1" }),
): Promise<SimAgent> => {
  const argv = ["-server", "-bootstrap-expect=1", "-data-dir=/data", "-bind=127.0.0.1"];
  const running = await startTestAgent(hcl, { platform, argv });
  await platform.clock.run(5000);
  return running;
};

const write = async (agent: SimAgent, count: number, value: string): Promise<void> => {
  for (let i = 0; i < count; i += 1) {
    await agent.platform.clock.until(agent.put(`/v1/kv/key${i % 5}`, value));
  }
};
/** Entries of 0.5 MB that fill more than one segment of the log. */
const SEGMENT_ENTRIES = 40;

/** Returns the first index of the log on disk. */
async function firstIndexOn({ disk, clock }: SimPlatform): Promise<number> {
  const directory = "/data/raft/wal";
  await using wal = await openWal({ disk, clock, directory, logger: noLogger });
  return wal.firstIndex;
}

test("raft_snapshot_threshold and raft_snapshot_interval determine when a snapshot is created", async () => {
  const rows = [
    { hcl: 'raft_snapshot_threshold = 20, raft_snapshot_interval = "5s"', count: 1 },
    { hcl: 'raft_snapshot_interval = "5s"', count: 0 },
    { hcl: 'raft_snapshot_threshold = 20, raft_snapshot_interval = "1h"', count: 0 },
  ];
  for (const { hcl, count } of rows) {
    await using running = await startSingleServer(hcl);
    await write(running, 40, "x");
    await running.platform.clock.run(20_000);
    const snapshots = await running.platform.disk.list("/data/raft/snapshots");
    expect(snapshots ?? []).toHaveLength(count);
  }
});

test("a small state gets an early snapshot, unless raft_snapshot_threshold is set", async () => {
  const rows = [
    { hcl: "", writes: 300, count: 1 },
    { hcl: "", writes: 200, count: 0 },
    { hcl: "raft_snapshot_threshold = 16384", writes: 300, count: 0 },
    { hcl: 'raft_snapshot_interval = "1h"', writes: 300, count: 0 },
  ];
  for (const { hcl, writes, count } of rows) {
    await using running = await startSingleServer(hcl);
    await write(running, writes, "x");
    await running.platform.clock.run(70_000);
    const snapshots = await running.platform.disk.list("/data/raft/snapshots");
    expect(snapshots ?? []).toHaveLength(count);
  }
});

test(
  "raft_trailing_logs is the number of log entries kept before a snapshot, in whole segments",
  { tags: "extended" },
  async () => {
    const large = "x".repeat(500_000);
    for (const [trailing, isCut] of [
      [7, true],
      [1000, false],
    ] as const) {
      const platform = simPlatform({ seed: "trailing", hostname: "n1" });
      {
        await using running = await startSingleServer(
          `raft_snapshot_threshold = 20, raft_snapshot_interval = "5s", raft_trailing_logs = ${trailing}`,
          platform,
        );
        await write(running, SEGMENT_ENTRIES, large);
        await platform.clock.run(20_000);
      }
      expect((await firstIndexOn(platform)) > 1).toBe(isCut);
    }
  },
);

test("autopilot.cleanup_dead_servers, autopilot.last_contact_threshold, autopilot.max_trailing_logs, autopilot.min_quorum and autopilot.server_stabilization_time are the initial configuration of a new cluster", async () => {
  await using running = await startSingleServer(`autopilot {
    cleanup_dead_servers = false, last_contact_threshold = "321ms", max_trailing_logs = 77
    min_quorum = 3, server_stabilization_time = "21s" }`);
  expect(await running.get("/v1/operator/autopilot/configuration")).toMatchObject({
    CleanupDeadServers: false,
    LastContactThreshold: "321ms",
    MaxTrailingLogs: 77,
    MinQuorum: 3,
    ServerStabilizationTime: "21s",
  });
});

test("limits.rpc_handshake_timeout closes silent connections; limits.rpc_max_conns_per_client limits the connections of a client", async () => {
  await using running = await startSingleServer(
    'limits { rpc_handshake_timeout = "2s", rpc_max_conns_per_client = 2 }',
  );
  const { clock, network } = running.platform;
  const signal = new AbortController().signal;
  const open = async (): Promise<{ isOpen: boolean }> => {
    const stream = await network.connect({ host: "127.0.0.1", port: 8300 }, { signal });
    const state = { isOpen: true };
    stream.resume();
    stream.on("close", () => (state.isOpen = false));
    return state;
  };
  const connections = [await open(), await open(), await open()];
  await clock.run(1900);
  // The server closed the oldest silent connection to accept the newest one.
  expect(connections.map(({ isOpen }) => isOpen)).toEqual([false, true, true]);
  await clock.run(200);
  expect(connections.map(({ isOpen }) => isOpen)).toEqual([false, false, false]);
});

const othersThan = (agents: readonly SimAgent[], leader: SimAgent): readonly SimAgent[] =>
  agents.filter((agent) => agent !== leader);

test("performance.raft_multiplier scales the time until servers elect a new leader", async () => {
  const tookMs: number[] = [];
  for (const multiplier of [1, 5]) {
    await using world = await startWorld("s1 s2 s3", {
      hcl: `performance { raft_multiplier = ${multiplier} }`,
    });
    const agents = world.servers;
    const old = await world.leader();
    const others = othersThan(agents, old);
    const since = world.clock.now();
    world.network.links.partition(
      [old.host],
      others.map(({ host }) => host),
    );
    let leader = old;
    while (leader === old) {
      await world.clock.run(100);
      leader = await world.leader(others);
    }
    tookMs.push(world.clock.now() - since);
  }
  const [quickMs = 0, slowMs = 0] = tookMs;
  expect(quickMs).toBeLessThan(3500);
  expect(slowMs).toBeGreaterThan(4500);
});

test("performance.rpc_hold_timeout is the time that a request waits for a leader", async () => {
  for (const holdMs of [1500, 9000]) {
    await using world = await startWorld("s1 s2 s3", {
      hcl: `performance { raft_multiplier = 1, rpc_hold_timeout = "${holdMs}ms" }`,
    });
    const agents = world.servers;
    const leader = await world.leader();
    const [alone] = othersThan(agents, leader);
    if (alone === undefined) return expect.fail("no follower");
    const rest = othersThan(agents, alone).map(({ host }) => host);
    world.network.links.partition([alone.host], rest);
    await world.clock.run(10_000);
    const since = world.clock.now();
    const { status, body } = await alone.call("PUT /v1/kv/a", "x");
    expect(`${status} ${body}`).toMatch(/^500 No cluster leader/);
    expect(world.clock.now() - since).toBeGreaterThanOrEqual(holdMs);
    expect(world.clock.now() - since).toBeLessThan(holdMs + 1000);
  }
});

test("performance.leave_drain_time is the time that a leaving server still answers requests", async () => {
  const tookMs: number[] = [];
  for (const drainMs of [1000, 7000]) {
    await using world = await startWorld("s1 s2 s3", {
      hcl: `performance { raft_multiplier = 1, leave_drain_time = "${drainMs}ms" }`,
    });
    const agents = world.servers;
    const leader = await world.leader();
    const [leaving] = othersThan(agents, leader);
    if (leaving === undefined) return expect.fail("no follower");
    const since = world.clock.now();
    await world.clock.until(leaving.agent.leave());
    tookMs.push(world.clock.now() - since);
  }
  const [quickMs = 0, slowMs = 0] = tookMs;
  expect(slowMs - quickMs).toBeGreaterThan(5000);
  expect(slowMs - quickMs).toBeLessThan(7000);
});

test("autopilot and its metrics report a development agent as healthy", async () => {
  await using running = await startTestAgent("");
  await running.platform.clock.run(11_000);
  expect(await running.get("/v1/operator/autopilot/health")).toMatchObject({
    Healthy: true,
    Servers: [{ Healthy: true, LastTerm: 2 }],
  });
  const { Gauges } = (await running.get("/v1/agent/metrics")) as {
    readonly Gauges: readonly { readonly Name: string; readonly Value: number }[];
  };
  expect(Gauges.find(({ Name }) => Name.endsWith("autopilot.healthy"))?.Value).toBe(1);
});

test("replicate: rejects writes to keys that are replicated from another datacenter", async () => {
  await using running = await startSingleServer(`replicate { prefix = "config/", from = "DC2" }
    replicate { prefix = "shared/", from = "dc3", writable = true }`);
  const { platform, send } = running;
  const refusal = `copied from datacenter 'dc2' and must be written there`;
  const request = (method: string, path: string, body = "") =>
    platform.clock.until(send({ method, path, body }));
  for (const [method, path] of [
    ["PUT", "/v1/kv/config/a"],
    ["DELETE", "/v1/kv/config/a"],
    ["DELETE", "/v1/kv/config/?recurse"],
    ["DELETE", "/v1/kv/conf?recurse"],
    ["DELETE", "/v1/kv/?recurse"],
  ] as const) {
    const { status, body } = await request(method, path, method === "PUT" ? "x" : "");
    expect([method, path, status]).toEqual([method, path, 403]);
    expect(body).toContain(refusal);
  }
  const set = JSON.stringify([{ KV: { Verb: "set", Key: "config/a", Value: "eA==" } }]);
  const txn = await request("PUT", "/v1/txn", set);
  expect(txn.status).toBe(409);
  expect(txn.body).toContain(refusal);
  for (const key of ["conf", "configured", "shared/a"]) {
    expect((await request("PUT", `/v1/kv/${key}`, "x")).status).toBe(200);
  }
  const get = JSON.stringify([{ KV: { Verb: "get-tree", Key: "config/" } }]);
  expect((await request("PUT", "/v1/txn", get)).body).not.toContain(refusal);
  await platform.clock.run(20_000);
  expect(await running.get("/v1/operator/replication")).toMatchObject([
    { Prefix: "config/", From: "dc2", Writable: false, LastError: "No path to datacenter" },
    { Prefix: "shared/", From: "dc3", Writable: true, LastError: "No path to datacenter" },
  ]);
  expect(await running.get("/v1/agent/metrics")).toMatchObject({
    Gauges: expect.arrayContaining([
      expect.objectContaining({ Name: expect.stringMatching(/\.replication\.kv\.lag$/) }),
    ]),
  });
});

test("backup.interval, backup.retain and backup.path determine the backups of the leader, backup.s3 stores them in a bucket", async () => {
  const backup = 'interval = "10m", retain = 1';
  await using running = await startSingleServer(`backup { ${backup}, path = "/backups" }`);
  const { disk, clock } = running.platform;
  const status = async () => (await running.get("/v1/operator/backup")) as BackupStatus;
  const indexes: number[] = [];
  for (let round = 0; round < 2; round += 1) {
    await write(running, 5, "x");
    // The archive is compressed in a thread, outside of virtual time.
    let { Index } = await clock.until(status());
    while (Index <= (indexes.at(-1) ?? 0)) {
      await clock.run(1);
      await yieldToEventLoop();
      ({ Index } = await clock.until(status()));
    }
    indexes.push(Index);
    await clock.run(round === 0 ? 600_000 : 1000);
  }
  expect(await disk.list("/backups")).toEqual([
    { name: expect.stringContaining(`Z-${indexes[1]}-`), kind: "file" },
  ]);
  expect(await clock.until(running.get("/v1/operator/autopilot/health"))).toMatchObject({
    Backup: { Healthy: true, Location: "/backups", Index: indexes[1], LastError: "" },
  });
  const { Gauges } = (await running.get("/v1/agent/metrics")) as {
    readonly Gauges: readonly { readonly Name: string; readonly Value: number }[];
  };
  expect(Gauges.find(({ Name }) => Name.endsWith("backup.failed"))?.Value).toBe(0);

  const url = "s3://bucket?endpoint=http://127.0.0.1:1";
  await using failing = await startSingleServer(`backup { s3 = "${url}", encrypt = false }`);
  await failing.platform.clock.run(60_000);
  expect(await failing.get("/v1/operator/backup")).toMatchObject({ Healthy: false, Location: url });
});

test("limits.kv_versions is the number of versions that servers keep of a key", async () => {
  for (const [hcl, count] of [
    ["", 2],
    ["limits { kv_versions = 1 }", 1],
    ["limits { kv_versions = 0 }", undefined],
  ] as const) {
    await using running = await startSingleServer(hcl);
    await write(running, 5, "old");
    await write(running, 5, "new");
    const versions = running.platform.clock.until(running.get("/v1/kv/key0?versions"));
    if (count === undefined) await expect(versions).rejects.toThrow("limits.kv_versions is 0");
    else expect(await versions).toHaveLength(count);
  }
});

test("history.retention and history.exclude_prefixes also apply to what was recorded before", async () => {
  const platform = simPlatform({ seed: "history", hostname: "n1" });
  const { clock, disk } = platform;
  const run = async (
    hcl: string,
    act?: (running: SimAgent) => Promise<void>,
  ): Promise<readonly string[]> => {
    await using running = await startSingleServer(hcl, platform);
    await act?.(running);
    const page = await clock.until(running.get("/v1/history?kind=key&values"));
    const { Changes } = page as {
      Changes: { Name: string; Withheld?: string; Previous?: { Value: string } }[];
    };
    return Changes.map(
      ({ Name, Withheld = "", Previous }) => `${Name} ${Withheld}${atob(Previous?.Value ?? "")}`,
    );
  };
  const writeTwice = async (running: SimAgent): Promise<void> => {
    for (const value of ["old", "new"]) {
      for (const key of ["a", "vault/a"]) await clock.until(running.put(`/v1/kv/${key}`, value));
    }
  };
  expect(await run("", writeTwice)).toEqual(["a old", "a "]);
  expect(await run('history { exclude_prefixes = ["a"] }')).toEqual([]);
  expect(await run("limits { kv_versions = 0 }")).toEqual(["a not-kept", "a "]);
  expect(await run('history { retention = "1m" }')).toHaveLength(2);
  expect(await run('history { retention = "1m" }', () => clock.run(60_000))).toEqual([]);
  expect(await run('history { retention = "0s" }', writeTwice)).toEqual(["a old", "a new"]);
  expect(disk.filesBelow("/data/history").size).toBe(0);
});

test("limits.rpc_client_timeout ends a call to a server that does not respond, but no blocking query", async () => {
  const timeouts = 'limits { rpc_client_timeout = "1s" } performance { rpc_hold_timeout = "1ms" }';
  await using cluster = await startWorld("s1 s2 s3", { hcl: timeouts });
  const { clock, network } = cluster;
  const leader = await cluster.leader();
  const [follower = leader] = othersThan(cluster.servers, leader);
  const send = (path: string) => follower.call(`GET ${path}`);
  // Followers forward the reads of versions.
  expect((await send("/v1/kv/a?versions&index=999&wait=5s")).status).toBe(200);
  using _partition = network.links.partition([follower.host], [leader.host]);
  const startedAt = clock.now();
  expect((await send("/v1/kv/a?versions")).body).toContain("i/o deadline reached");
  expect(clock.now() - startedAt).toBeLessThan(2000);
});
