/**
 * Tests the tasks of an operator on a cluster of two Rollcall servers and a Consul server: backup, restore, leadership
 * transfer, removal of a server, and recovery after the loss of the quorum.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  fetchLeader,
  waitForLeader,
  fetchRaftServers,
  ServerFleet,
  waitForVoters,
} from "../harness/server-fleet.ts";
import { eventually, http, ROLLCALL, run } from "../harness/testkit.ts";

const ADDRESSES = ["127.0.33.21", "127.0.33.22", "127.0.33.23"] as const;
const NAMES = ["s1", "s2", "s3"] as const;
const [S1, S2, CONSUL] = ADDRESSES;
const directory = mkdtempSync(join(tmpdir(), "rollcall-operator-"));
const file = join(directory, "backup.snap");

const joinFlags = ADDRESSES.map((address) => `-retry-join=${address}`);
// The tests remove failed servers themselves.
const fleet = new ServerFleet([...joinFlags, "-hcl=autopilot { cleanup_dead_servers = false }"]);
const start = (i: number, ...flags: readonly string[]) => {
  const [name, address] = [NAMES[i] ?? "", ADDRESSES[i] ?? ""];
  return fleet.start(
    { name, address, implementation: address === CONSUL ? "consul" : "rollcall" },
    flags,
  );
};
const httpAddr = (address: string): string => `-http-addr=${address}:8500`;
const idOf = async (name: string): Promise<string> =>
  (await fetchRaftServers(S1)).find(({ Node }) => Node === name)?.ID ?? "";
const put = async (address: string, key: string): Promise<string> =>
  (await http(address, `/v1/kv/${key}`, { method: "PUT", body: key })).body.trim();
const keysAt = async (address: string): Promise<string> =>
  (await http(address, "/v1/kv/k/?keys&stale")).body.replaceAll(/\s/g, "");
const waitForKeys = (keys: readonly string[]): Promise<unknown> =>
  eventually(
    `all servers have the keys ${keys.join()}`,
    () => Promise.all(ADDRESSES.map(keysAt)),
    (all) => all.every((one) => one === JSON.stringify(keys)),
    30_000,
  );
/** Makes this server the leader. */
async function makeLeader(name: string): Promise<void> {
  const i = NAMES.indexOf(name as (typeof NAMES)[number]);
  const leader = await waitForLeader(ADDRESSES);
  if (leader !== ADDRESSES[i]) {
    // Consul 1.8.7 cannot transfer its leadership.
    if (leader === CONSUL) throw new Error("the Consul server is the leader");
    const id = `-id=${await idOf(name)}`;
    const result = await run([ROLLCALL, "operator", "raft", "transfer-leader", httpAddr(S1), id]);
    expect(result).toEqual({ code: 0, stdout: "Success\n", stderr: "" });
  }
  await eventually(
    `${name} leads`,
    () => waitForLeader(ADDRESSES),
    (current) => current === ADDRESSES[i],
  );
}

beforeAll(async () => {
  start(0, "-bootstrap-expect=1");
  await eventually(
    "s1 leads",
    () => fetchLeader(S1),
    (leader) => leader === S1,
    30_000,
  );
  start(1);
  start(2);
  await waitForVoters(S1, NAMES, 60_000);
}, 100_000);
afterAll(async () => {
  await fleet[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true, force: true });
});

test("list-peers prints the same as Consul's command, for every server, with and without -stale", async () => {
  for (const address of ADDRESSES) {
    for (const flags of [[], ["-stale"]]) {
      const args = ["operator", "raft", "list-peers", httpAddr(address), ...flags];
      const expected = await run(["consul", ...args]);
      const actual = await run([ROLLCALL, ...args]);
      // Later versions of Consul print two more columns.
      const stdout = actual.stdout.replace(/ +(Commit Index.*|\d+ +-)$/gm, "");
      expect([address, { ...actual, stdout }]).toEqual([address, expected]);
      expect(actual.stdout.split("\n")).toHaveLength(NAMES.length + 2);
    }
  }
});

test("returns the index of the Raft configuration", async () => {
  const { body } = await http(S2, "/v1/operator/raft/configuration");
  expect((JSON.parse(body) as { Index: number }).Index).toBeGreaterThan(0);
});

test("autopilot reports three healthy servers and a failure tolerance of one", async () => {
  const health = async () => {
    const { status, body } = await http(S2, "/v1/operator/autopilot/health");
    return { status, ...(JSON.parse(body) as { FailureTolerance: number; Servers: unknown[] }) };
  };
  const report = await eventually(
    "a healthy cluster",
    health,
    ({ status }) => status === 200,
    30_000,
  );
  expect([report.FailureTolerance, report.Servers.length]).toEqual([1, 3]);
});

test("prints the state of Autopilot and the number of instances", async () => {
  const state = await run([ROLLCALL, "operator", "autopilot", "state", httpAddr(S2)]);
  expect(state.stdout).toMatch(/^Healthy: {22}true\nFailure Tolerance: {12}1\n/);
  expect(state.stdout.match(/^ {6}Node Status: {5}alive$/gm)).toHaveLength(NAMES.length);
  const usage = await run([ROLLCALL, "operator", "usage", "instances", httpAddr(S2)]);
  expect(usage.stdout).toMatch(/^Nodes\nDatacenter +Count *\ndc1 +3$/m);
});

test("transfers leadership to a given server or, over HTTP without an ID, to any other", async () => {
  await makeLeader("s2");
  await makeLeader("s1");
  const { status, body } = await http(S2, "/v1/operator/raft/transfer-leader", {
    method: "PUT",
  });
  expect([status, body.trim()]).toEqual([200, '{"Success":true}']);
  await eventually(
    "another server leads",
    () => waitForLeader(ADDRESSES),
    (leader) => leader !== S1,
  );
  const unknown = await http(S2, "/v1/operator/raft/transfer-leader?id=x", {
    method: "POST",
  });
  expect(unknown.status).toBe(500);
});

/** Restarts the Consul server if it leads, since it cannot transfer its leadership. */
async function takeLeadershipFromConsul(): Promise<void> {
  if ((await waitForLeader(ADDRESSES)) !== CONSUL) return;
  await fleet.kill("s3", "SIGKILL");
  const other = () => waitForLeader(ADDRESSES.slice(0, 2));
  await eventually("another server leads", other, (leader) => leader !== CONSUL, 30_000);
  start(2);
  await waitForVoters(S1, NAMES);
}

test("saves and restores the leader's snapshot through a follower", async () => {
  await takeLeadershipFromConsul();
  await makeLeader("s1");
  for (const address of ADDRESSES) expect(await put(address, `k/${address}`)).toBe("true");
  for (const [address, program] of [
    [S2, ROLLCALL],
    [CONSUL, "consul"],
    [S2, "consul"],
  ] as const) {
    const saved = await run([program, "snapshot", "save", httpAddr(address), file]);
    expect([address, saved.stderr]).toEqual([address, ""]);
    expect(await put(address, "k/later")).toBe("true");
    const restored = await run([program, "snapshot", "restore", httpAddr(address), file]);
    expect([address, restored.stdout, restored.stderr]).toEqual([
      address,
      "Restored snapshot\n",
      "",
    ]);
    await waitForKeys(ADDRESSES.map((server) => `k/${server}`));
  }
  expect(await put(CONSUL, "k/after")).toBe("true");
  await waitForKeys([...ADDRESSES.map((server) => `k/${server}`), "k/after"].sort());
}, 90_000);

test("keeps the restored data when all servers are killed", async () => {
  await Promise.all(NAMES.map((name) => fleet.kill(name, "SIGKILL")));
  for (const i of NAMES.keys()) start(i);
  await waitForLeader(ADDRESSES, 60_000);
  await waitForKeys([...ADDRESSES.map((server) => `k/${server}`), "k/after"].sort());
}, 90_000);

test("removes a failed server by its ID", async () => {
  const id = await idOf("s3");
  await fleet.kill("s3", "SIGKILL");
  await waitForLeader(ADDRESSES.slice(0, 2));
  // The leader would add it again while its member state is alive.
  const statusOf = async (): Promise<number | undefined> => {
    const { body } = await http(S1, "/v1/agent/members");
    const members = JSON.parse(body) as { readonly Name: string; readonly Status: number }[];
    return members.find(({ Name }) => Name === "s3")?.Status;
  };
  await eventually("s3 has failed", statusOf, (status) => status === 4, 30_000);
  const removed = await run([
    ROLLCALL,
    "operator",
    "raft",
    "remove-peer",
    httpAddr(S1),
    `-id=${id}`,
  ]);
  expect(removed.stdout + removed.stderr).toBe(`Removed peer with id "${id}"\n`);
  await waitForVoters(S1, ["s1", "s2"]);
});

test("recovers one server with all data through peers.json after the loss of the quorum", async () => {
  const id = await idOf("s1");
  const data = fleet.dataDirectory({ name: "s1", address: S1, implementation: "rollcall" });
  for (const name of ["s1", "s2"]) await fleet.kill(name, "SIGKILL");
  const peers = join(data, "raft", "peers.json");
  writeFileSync(peers, JSON.stringify([{ id, address: `${S1}:8300`, non_voter: false }]));
  const program = start(0);
  await eventually(
    "s1 leads",
    () => fetchLeader(S1),
    (leader) => leader === S1,
    30_000,
  );
  expect(program.output).toContain("found peers.json file, recovering Raft configuration...");
  expect(program.output).toContain("deleted peers.json file after successful recovery");
  expect(() => readFileSync(peers)).toThrow("ENOENT");
  expect(JSON.parse(await keysAt(S1))).toHaveLength(4);
  expect(await put(S1, "k/again")).toBe("true");
}, 60_000);
