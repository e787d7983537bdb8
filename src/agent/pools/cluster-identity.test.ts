/**
 * Two clusters stay apart, and one cluster never splits. Complete agents in virtual time.
 *
 * @module-tag extended
 */
import { expect, test } from "vitest";
import { withChecksum } from "../../platform/index.ts";
import { recoverAsSingleServer } from "../../server/index.ts";
import { writeFile } from "../testkit.ts";
import { simulatedMachines } from "./testkit.ts";

type Machines = ReturnType<typeof simulatedMachines>;

const A = ["10.0.1.1", "10.0.1.2", "10.0.1.3"] as const;
const B = ["10.0.2.1", "10.0.2.2", "10.0.2.3"] as const;
const CLIENT = "10.0.3.1";
const FOREIGN = "is a server of another cluster";
const ID_FILE = "/data/raft/cluster-id";

/** Defines a test with one seed for the gate, and one with more seeds for the nightly suite. */
function testWithSeeds(title: string, run: (seed: number) => Promise<void>): void {
  test(title, () => run(0));
  test(`${title}: 10 seeds`, { tags: "nightly" }, async () => {
    for (let seed = 1; seed <= 10; seed += 1) await run(seed);
  });
}

const nameOf = (host: string): string => `n${host.slice(5).replace(".", "-")}`;
const joining = (hosts: readonly string[]): string =>
  `retry_join = ${JSON.stringify(hosts)}, retry_interval = "5s"`;
const startServer = (
  dc: Machines,
  host: string,
  hosts: readonly string[],
  expected = hosts.length,
) =>
  dc.start(host, nameOf(host), `server = true, bootstrap_expect = ${expected}, ${joining(hosts)}`);

async function startClusters(dc: Machines, ...clusters: (readonly string[])[]): Promise<void> {
  for (const hosts of clusters) for (const host of hosts) await startServer(dc, host, hosts);
  await dc.clock.run(25_000);
}

const liveServers = async (dc: Machines, at: string) =>
  (await dc.members(at)).filter(({ Status, Tags }) => Status === 1 && Tags["role"] === "consul");

/**
 * Expects that the agents know exactly these servers, as Raft peers with one ID, and can write.
 * Returns the ID.
 */
async function expectCluster(dc: Machines, servers: readonly string[], clients: string[] = []) {
  const ids = new Set<string | undefined>();
  for (const host of [...servers, ...clients]) {
    const members = await liveServers(dc, host);
    expect(members.map(({ Addr }) => Addr).toSorted(), host).toEqual(servers);
    for (const { Tags } of members) ids.add(Tags["cluster"]);
    const peers = await dc.get<string[]>(host, "/v1/status/peers");
    expect(peers.toSorted(), host).toEqual(servers.map((server) => `${server}:8300`));
    await dc.send(host, "PUT /v1/kv/probe", host);
  }
  expect([...ids]).toEqual([expect.stringMatching(/^[\da-f]{12}$/)]);
  return [...ids][0];
}

testWithSeeds("a moved client does not merge two clusters", async (seed) => {
  await using dc = simulatedMachines(seed);
  await startClusters(dc, A, B);
  await dc.start(CLIENT, "c", joining(A));
  await dc.clock.run(3000);
  await dc.stop(CLIENT);
  await dc.start(CLIENT, "c", joining(B));
  await dc.clock.run(35_000);
  expect(await expectCluster(dc, A, [CLIENT])).not.toBe(await expectCluster(dc, B));
  expect(await dc.members(B[0])).toHaveLength(B.length);
  for (const host of [CLIENT, B[0]]) expect(dc.log(host)).toContain(FOREIGN);
  await expect(dc.send(A[0], `PUT /v1/agent/join/${B[0]}`)).rejects.toThrow(FOREIGN);

  await dc.clock.until(dc.agentAt(CLIENT).agent.leave());
  await dc.stop(CLIENT);
  await dc.start(CLIENT, "c", joining(B));
  await dc.clock.run(3000);
  await expectCluster(dc, B, [CLIENT]);
});

test("a client on a slow link joins only one of two clusters", async () => {
  await using dc = simulatedMachines("slow link");
  await startClusters(dc, [A[0]], [B[0]]);
  dc.links.everywhere({ latency: { kind: "fixed", ms: 300 } });
  await dc.start(CLIENT, "c", joining([A[0], B[0]]));
  await dc.clock.run(15_000);
  expect(await dc.members(A[0])).toHaveLength(2);
  expect(await dc.members(B[0])).toHaveLength(1);
});

test("a client that is in both pools brings no server from one into the other", async () => {
  await using dc = simulatedMachines("both");
  const [a, b] = [[A[0]], [B[0]]];
  await startClusters(dc, a, b);
  await dc.start(CLIENT, "c", joining(a));
  await dc.clock.run(3000);
  await dc.stop(CLIENT);
  await dc.machineAt(CLIENT).disk.remove("/data/serf/local.snapshot");
  await dc.start(CLIENT, "c", joining(b));
  await dc.clock.run(90_000);
  expect(dc.log(A[0])).toContain(`ignoring alive message for '${nameOf(B[0])}'`);
  await expectCluster(dc, a);
  await expectCluster(dc, b, [CLIENT]);
});

test("a cluster keeps its ID through the restore of another cluster's snapshot, and takes a new server", async () => {
  await using dc = simulatedMachines("restore");
  await startClusters(dc, [A[0]], [B[0]]);
  const id = await expectCluster(dc, [A[0]]);
  await dc.send(B[0], "PUT /v1/kv/origin", "b");
  await dc.restore(B[0], A[0]);
  expect(await dc.send(A[0], "GET /v1/kv/origin?raw")).toBe("b");
  await startServer(dc, A[1], [A[0]], 3);
  await dc.clock.run(15_000);
  expect(await expectCluster(dc, [A[0], A[1]])).toBe(id);
  await expect(dc.send(A[1], `PUT /v1/agent/join/${B[0]}`)).rejects.toThrow(FOREIGN);
});

testWithSeeds(
  "a removed server returns with another ID, and the cluster keeps its own through a recovery",
  async (seed) => {
    await using dc = simulatedMachines(seed);
    await startClusters(dc, A);
    const id = await expectCluster(dc, A);
    await dc.stop(A[2]);
    // A leader leaves such a file if it crashes after creating an ID, and before announcing it.
    const { disk } = dc.machineAt(A[2]);
    const stored = JSON.parse(Buffer.from(disk.peek(ID_FILE)).toString()) as object;
    await disk.replace(ID_FILE, withChecksum(JSON.stringify({ ...stored, id: "0".repeat(12) })));
    await dc.clock.run(20_000);
    await dc.send(A[0], `PUT /v1/agent/force-leave/${nameOf(A[2])}`);
    await dc.clock.run(15_000);
    await expectCluster(dc, [A[0], A[1]]);
    await dc.start(A[2], nameOf(A[2]), "server = true");
    await dc.clock.run(20_000);
    expect(await expectCluster(dc, A)).toBe(id);

    const peers = [{ id: dc.agentAt(A[0]).agent.nodeId, address: `${A[0]}:8300` }];
    for (const host of A) await dc.stop(host);
    await writeFile(dc.machineAt(A[0]), "/data/raft/peers.json", JSON.stringify(peers));
    dc.eraseDisk(A[1]);
    for (const host of [A[0], A[1]]) await startServer(dc, host, A);
    await dc.clock.run(30_000);
    expect(await expectCluster(dc, [A[0], A[1]])).toBe(id);
  },
);

test("a server without an ID is admitted, and gets the ID from its peers", async () => {
  await using dc = simulatedMachines("lost file");
  const servers = [A[0], A[1]];
  await startClusters(dc, servers);
  const id = await expectCluster(dc, servers);
  await dc.stop(A[1]);
  await writeFile(dc.machineAt(A[1]), ID_FILE, "damaged");
  await startServer(dc, A[1], servers);
  await dc.clock.run(25_000);
  expect(await expectCluster(dc, servers)).toBe(id);
});

test.each([
  ["at their addresses", [A[0], A[1]]],
  ["at other addresses", [B[0], B[1]]],
])("a client accepts servers that were all rebuilt %s", async (_, rebuilt) => {
  await using dc = simulatedMachines("rebuilt");
  const first = [A[0], A[1]];
  await startClusters(dc, first);
  await dc.start(CLIENT, "c", joining([A[0], B[0]]));
  await dc.clock.run(3000);
  const id = await expectCluster(dc, first, [CLIENT]);
  for (const host of first) await dc.stop(host);
  for (const host of rebuilt) dc.eraseDisk(host);
  await startClusters(dc, rebuilt);
  await dc.clock.run(40_000);
  expect(await expectCluster(dc, rebuilt, [CLIENT])).not.toBe(id);
});

test("a cluster keeps its ID through `rollcall recover` and the replacement of each server", async () => {
  await using dc = simulatedMachines("replaced");
  await startClusters(dc, [A[0], A[1]]);
  await dc.start(CLIENT, "c", joining([A[0]]));
  const id = await expectCluster(dc, [A[0], A[1]]);
  const recovery = { dataDir: "/data", id: dc.agentAt(A[0]).agent.nodeId, address: `${A[0]}:8300` };
  for (const host of [A[0], A[1]]) await dc.stop(host);
  await dc.clock.until(recoverAsSingleServer(dc.machineAt(A[0]), recovery));
  await startServer(dc, A[0], [A[0]], 2);
  await startServer(dc, B[0], [A[0]], 3);
  await dc.clock.run(45_000);
  await dc.clock.until(dc.agentAt(A[0]).agent.leave());
  await dc.stop(A[0]);
  await dc.clock.run(15_000);
  expect(await expectCluster(dc, [B[0]], [CLIENT])).toBe(id);
});

test("a client that a remaining server keeps from a rebuilt cluster says what to do", async () => {
  await using dc = simulatedMachines("remaining");
  await startClusters(dc, [A[0]], [B[0]]);
  await dc.start(CLIENT, "c", joining([A[0]]));
  await dc.clock.run(3000);
  await dc.stop(CLIENT);
  await dc.start(CLIENT, "c", joining([B[0]]));
  await dc.clock.run(10_000);
  expect(dc.log(CLIENT)).toContain("stop the remaining servers of the old one");
  await dc.stop(A[0]);
  await dc.clock.run(45_000);
  await expectCluster(dc, [B[0]], [CLIENT]);
});

test(
  "servers that all restart at the addresses of each other stay one cluster",
  { tags: "nightly" },
  async () => {
    await using dc = simulatedMachines("pods");
    await startClusters(dc, A);
    const moved = [A[1], A[2], B[0]];
    await dc.start(CLIENT, "c", joining(moved));
    const id = await expectCluster(dc, A);
    for (const host of A) await dc.stop(host);
    for (const at of [2, 1, 0]) await dc.copyDisk(A[at]!, moved[at]!);
    for (const [at, host] of moved.entries()) {
      await dc.start(
        host,
        nameOf(A[at]!),
        `server = true, bootstrap_expect = 3, ${joining(moved)}`,
      );
    }
    await dc.clock.run(120_000);
    expect(await expectCluster(dc, moved, [CLIENT])).toBe(id);
  },
);
