/**
 * Tests the tasks of an operator on a cluster of two Rollcall servers and a Consul server: backup,
 * restore, leadership transfer, removal of a server, and recovery after the loss of the quorum.
 *
 * @module-tag consul-1_16
 */
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import {
  createDirectory,
  eventually,
  fetchRaftServers,
  PROGRAMS,
  ROLLCALL,
  run,
  type CommandResult,
  type AgentProcess,
  type Cluster,
} from "../harness/index.ts";
import { fetchAliveMembers, put, startStableCluster, waitUntilHealthy } from "./stable-cluster.ts";

const CONSUL = PROGRAMS["consul-1.16"];
const KEYS = ["k/s1", "k/s2", "k/s3"];
let cluster: Cluster;
let s1: AgentProcess;
let s2: AgentProcess;
let consul: AgentProcess;

beforeAll(async () => {
  const servers = ["rollcall", "rollcall", "consul-1.16"] as const;
  cluster = await startStableCluster({ servers });
  [s1, s2, consul] = [cluster.agent("s1"), cluster.agent("s2"), cluster.agent("s3")];
  await makeLeader(s1);
});

const httpAddr = ({ address }: AgentProcess): string => `-http-addr=${address}:8500`;
const idOf = async ({ name }: AgentProcess): Promise<string> =>
  (await fetchRaftServers(s1)).find(({ Node }) => Node === name)?.ID ?? "";
const write = async (server: AgentProcess, key: string): Promise<string> =>
  (await put(server, `/v1/kv/${key}`, key)).body.trim();

async function waitForKeys(keys: readonly string[], servers = cluster.servers): Promise<void> {
  for (const server of servers) {
    const read = async () => (await server.request("/v1/kv/k/?keys&stale")).json();
    await expect.poll(read, { message: server.name }).toEqual(keys);
  }
}

async function makeLeader(server: AgentProcess): Promise<void> {
  if ((await waitUntilHealthy(cluster)) === server) return;
  const id = `-id=${await idOf(server)}`;
  const result = await run([ROLLCALL, "operator", "raft", "transfer-leader", httpAddr(s1), id]);
  expect(result).toEqual({ code: 0, stdout: "Success\n", stderr: "" });
  await eventually(
    `${server.name} leads`,
    async () => (await cluster.waitForLeader()).name,
    (name) => name === server.name,
  );
}

/** The log can grow between two commands. */
const withoutProgress = (result: CommandResult): CommandResult => ({
  ...result,
  stdout: result.stdout.replace(/\d+ +(-|\d+ commits?)$/gm, "#"),
});

test("list-peers prints the same as Consul's command, for every server, with and without -stale", async () => {
  for (const server of cluster.servers) {
    const fetchVoters = async () =>
      (await server.request("/v1/operator/raft/configuration?stale")).json();
    await expect
      .poll(fetchVoters)
      .toMatchObject({ Servers: cluster.servers.map(() => ({ Voter: true })) });
    for (const flags of [[], ["-stale"]]) {
      const args = ["operator", "raft", "list-peers", httpAddr(server), ...flags];
      const expected = await run([CONSUL, ...args]);
      const actual = await run([ROLLCALL, ...args]);
      expect(withoutProgress(actual)).toEqual(withoutProgress(expected));
      expect(actual.stdout.split("\n")).toHaveLength(cluster.servers.length + 2);
    }
  }
});

test("returns the index of the Raft configuration", async () => {
  const { body } = await s2.request("/v1/operator/raft/configuration");
  expect((JSON.parse(body) as { Index: number }).Index).toBeGreaterThan(0);
});

test("autopilot reports three healthy servers and a failure tolerance of one", async () => {
  const health = async () => {
    const { status, body } = await s2.request("/v1/operator/autopilot/health");
    return { status, ...(JSON.parse(body) as { FailureTolerance: number; Servers: unknown[] }) };
  };
  await expect
    .poll(health)
    .toMatchObject({ status: 200, FailureTolerance: 1, Servers: [{}, {}, {}] });
});

test("prints the state of Autopilot and the number of instances", async () => {
  const state = await run([ROLLCALL, "operator", "autopilot", "state", httpAddr(s2)]);
  expect(state.stdout).toMatch(/^Healthy: {22}true\nFailure Tolerance: {12}1\n/);
  expect(state.stdout.match(/^ {6}Node Status: {5}alive$/gm)).toHaveLength(cluster.servers.length);
  const usage = await run([ROLLCALL, "operator", "usage", "instances", httpAddr(s2)]);
  expect(usage.stdout).toMatch(/^Nodes\nDatacenter +Count *\ndc1 +3$/m);
});

test("transfers leadership to a given server or, over HTTP without an ID, to any other", async () => {
  await makeLeader(s2);
  await makeLeader(s1);
  const { status, body } = await s2.request("/v1/operator/raft/transfer-leader", {
    method: "PUT",
  });
  expect([status, body.trim()]).toEqual([200, '{"Success":true}']);
  await expect.poll(async () => (await cluster.waitForLeader()).name).not.toBe("s1");
  const unknown = await s2.request("/v1/operator/raft/transfer-leader?id=x", { method: "POST" });
  expect(unknown.status).toBe(500);
});

test("saves and restores the leader's snapshot through a follower", async () => {
  await makeLeader(s1);
  const file = join(createDirectory(), "backup.snap");
  for (const server of cluster.servers) {
    expect(await write(server, `k/${server.name}`)).toBe("true");
  }
  for (const [server, program] of [
    [s2, ROLLCALL],
    [consul, CONSUL],
    [s2, CONSUL],
  ] as const) {
    const saved = await run([program, "snapshot", "save", httpAddr(server), file]);
    expect(saved.stderr, server.name).toBe("");
    expect(await write(server, "k/later")).toBe("true");
    const restored = await run([program, "snapshot", "restore", httpAddr(server), file]);
    expect(restored, server.name).toMatchObject({ stdout: "Restored snapshot\n", stderr: "" });
    await waitForKeys(KEYS);
  }
  expect(await write(consul, "k/after")).toBe("true");
  await waitForKeys(["k/after", ...KEYS]);
});

test("keeps the restored data when all servers are killed", async () => {
  await Promise.all(cluster.servers.map((server) => server.kill("SIGKILL")));
  for (const server of cluster.servers) server.start();
  await waitUntilHealthy(cluster);
  await waitForKeys(["k/after", ...KEYS]);
});

test("removes a failed server by its ID", async () => {
  const id = await idOf(consul);
  await consul.kill("SIGKILL");
  // The leader would add it again while its member state is alive.
  for (const server of [s1, s2]) {
    await expect.poll(() => fetchAliveMembers(server)).toEqual(["s1", "s2"]);
  }
  await cluster.waitForLeader();
  const removed = await run([
    ROLLCALL,
    "operator",
    "raft",
    "remove-peer",
    httpAddr(s1),
    `-id=${id}`,
  ]);
  expect(removed.stdout + removed.stderr).toBe(`Removed peer with id "${id}"\n`);
  await cluster.waitForVoters();
});

test("recovers one server with all data through peers.json after the loss of the quorum", async () => {
  const id = await idOf(s1);
  for (const server of [s1, s2]) await server.kill("SIGKILL");
  const peers = join(s1.dataDirectory, "raft", "peers.json");
  writeFileSync(peers, JSON.stringify([{ id, address: `${s1.address}:8300`, non_voter: false }]));
  s1.start();
  await cluster.waitForLeader();
  await expect.poll(() => s1.output).toContain("deleted peers.json file after successful recovery");
  expect(s1.output).toContain("found peers.json file, recovering Raft configuration...");
  expect(existsSync(peers)).toBe(false);
  await waitForKeys(["k/after", ...KEYS], [s1]);
  expect(await write(s1, "k/again")).toBe("true");
});
