/**
 * Servers before Consul 1.16 are refused. A simulated agent stands in for one by its gossip tags,
 * and by its entry in the catalog.
 */
import { expect, test } from "vitest";
import { readClusterFile, writeClusterFile } from "../../../src/agent/pools/cluster-file.ts";
import {
  simWorld,
  type AgentSpec,
  type SimAgent,
  type SimWorld,
} from "../../../src/agent/simulation/world.testkit.ts";

const OLD_VERSION = "1.15.4";
const refusalOf = (name: string): string =>
  `Server '${name}' runs Consul ${OLD_VERSION}, but this version of Rollcall needs Consul 1.16 or later on all servers in its datacenter: first upgrade the servers to Consul 1.16, or replace them with Rollcall 3.0.0`;

/** Returns a world whose agents have old tags at each start at which their name is in `old`. */
function createWorld(...names: readonly string[]) {
  const old = new Set(names);
  const rulesOf: AgentSpec["rulesOf"] = ({ name }) => ({
    changeTags: (tags) => {
      const { rollcall: _, ...others } = tags;
      return old.has(name) ? { ...others, build: `${OLD_VERSION}:` } : tags;
    },
  });
  return Object.assign(simWorld("old servers", { rulesOf }), { old });
}

async function namesIn(agent: SimAgent, path: string): Promise<string[]> {
  const members = await agent.json<{ readonly Name: string }[]>(`GET ${path}`);
  return members.map(({ Name }) => Name).toSorted();
}
const peersOf = async (agent: SimAgent) =>
  (await agent.json<string[]>("GET /v1/status/peers")).toSorted();
const hasLogged = ({ lines }: SimAgent, text: string): boolean =>
  lines.some((line) => line.includes(text));

async function startAll(world: SimWorld, ...agents: readonly SimAgent[]): Promise<void> {
  for (const agent of agents) await world.clock.until(agent.startOrThrow());
}

/** Leaves three stopped voters. Their catalog has `version` for s3. */
async function stoppedCluster(version = OLD_VERSION) {
  const world = createWorld();
  const [s1, s2, s3] = await world.start("s1 s2 s3");
  await world.clock.run(30_000);
  const Service = { ID: "consul", Service: "consul", Port: 8300, Meta: { version } };
  const node = { Node: "s3", Address: s3.host, SkipNodeUpdate: true };
  await s1.json("PUT /v1/catalog/register", { ...node, Service });
  await world.clock.run(500);
  await world.clock.until(Promise.all([s1, s2, s3].map((server) => server.stop())));
  return Object.assign(world, { s1, s2, s3 });
}

test("refuses an old server that joins, and admits an old client agent", async () => {
  await using world = createWorld("s2", "c1");
  const [s1] = await world.start("s1");
  await world.start("s2 c1");
  await world.clock.run(60_000);
  expect(hasLogged(s1, refusalOf("s2"))).toBe(true);
  expect(await namesIn(s1, "/v1/agent/members")).toEqual(["c1", "s1"]);
  expect(await peersOf(s1)).toEqual([`${s1.host}:8300`]);
});

test.each(["s2", "c1"])("%s cannot join a datacenter that has only old servers", async (name) => {
  await using world = createWorld("s1");
  const [s1] = await world.start("s1");
  const agent = await world.startAlone(name);
  const { status, body } = await agent.call(`PUT /v1/agent/join/${s1.host}`);
  expect([status, body]).toEqual([500, expect.stringContaining(refusalOf("s1"))]);
  expect(await namesIn(agent, "/v1/agent/members")).toEqual([name]);
});

test("an agent joins through a member list that has a stray old server", async () => {
  await using world = createWorld("s2");
  await world.start("s1");
  const [s2] = await world.start("s2");
  await world.clock.run(10_000);
  expect(await namesIn(s2, "/v1/agent/members")).toEqual(["s1", "s2"]);
  const c1 = await world.startAlone("c1");
  expect(await c1.call(`PUT /v1/agent/join/${s2.host}`)).toMatchObject({ status: 200 });
  expect(await namesIn(c1, "/v1/agent/members")).toEqual(["c1", "s1"]);
});

test("an old server of another datacenter stays in the WAN pool, and gets calls", async () => {
  await using world = createWorld("s2");
  const [s1] = await world.start("s1");
  await world.start("s2", { dc: "dc2" });
  await world.clock.run(30_000);
  expect(await namesIn(s1, "/v1/agent/members?wan=1")).toEqual(["s1.dc1", "s2.dc2"]);
  expect(await s1.json("PUT /v1/kv/a?dc=dc2", "b")).toBe(true);
});

test("servers stop if they start beside an old Raft peer, and write nothing", async () => {
  await using world = await stoppedCluster();
  const { s1, s2, s3 } = world;
  const { lastIndex } = s1.store!;
  world.old.add("s3");
  await startAll(world, s1, s2);
  await world.leader([s1, s2]);
  const writing = s1.request("PUT /v1/kv/a", "b").catch(() => undefined);
  await startAll(world, s3);
  await world.clock.run(30_000);
  expect([s1.exitMessage, s2.exitMessage]).toEqual([refusalOf("s3"), refusalOf("s3")]);
  expect((await writing)?.status).not.toBe(200);
  expect(s3.store?.lastIndex).toBe(lastIndex);
});

test("a leader removes a dead old peer before it writes, and its return stops nobody", async () => {
  await using world = await stoppedCluster();
  const { s1, s2, s3 } = world;
  await startAll(world, s1, s2);
  await world.leader([s1, s2]);
  expect(await s1.json("PUT /v1/kv/a", "b")).toBe(true);
  expect(await peersOf(s1)).toEqual([`${s1.host}:8300`, `${s2.host}:8300`]);

  world.old.add("s3");
  await startAll(world, s3);
  await world.clock.run(30_000);
  expect([s1.isUp, s2.isUp, (await peersOf(s1)).length]).toEqual([true, true, 2]);

  world.old.clear();
  await world.restart(s3);
  await world.clock.run(60_000);
  expect(await peersOf(s1)).toHaveLength(3);
});

test("a leader that has run for a while stops if its quorum needs an old peer", async () => {
  await using world = await stoppedCluster();
  const { s1, s3 } = world;
  await startAll(world, s1);
  await world.clock.run(70_000);
  world.old.add("s3");
  await startAll(world, s3);
  const leader = await world.leader([s1, s3]);
  if (leader === s3) await s3.json(`POST /v1/operator/raft/transfer-leader?id=${s1.nodeId}`);
  expect(s1.isUp).toBe(true);
  await world.clock.run(20_000);
  expect(s1.exitMessage).toBe(refusalOf("s3"));
});

test("a leader that has run for a while removes a running old peer that it does not need", async () => {
  await using world = await stoppedCluster();
  const { s1, s2, s3 } = world;
  await startAll(world, s1, s2);
  {
    using _cut = world.links.partition([s1.host], [s2.host]);
    await world.clock.run(70_000);
  }
  await world.leader([s1, s2]);
  world.old.add("s3");
  await startAll(world, s3);
  await world.clock.run(30_000);
  expect([s1.isUp, s2.isUp, (await peersOf(s1)).length]).toEqual([true, true, 2]);
});

test("a leader counts on a peer that it refused before that peer's upgrade", async () => {
  await using world = await stoppedCluster();
  const { s1, s2 } = world;
  await startAll(world, s1);
  await world.clock.run(70_000);
  world.old.add("s2");
  await startAll(world, s2);
  await world.clock.run(1000);
  expect(hasLogged(s1, refusalOf("s2"))).toBe(true);

  world.old.clear();
  await world.restart(s2);
  const leader = await world.leader([s1, s2]);
  if (leader === s2) await s2.json(`POST /v1/operator/raft/transfer-leader?id=${s1.nodeId}`);
  await world.clock.run(20_000);
  expect(s1.exitMessage).toBeUndefined();
  expect(await peersOf(s1)).toHaveLength(2);
});

test("a server without a leader stops beside a peer that its data directory knows as old", async () => {
  await using world = await stoppedCluster("1.16.4");
  const { s1, s3 } = world;
  const file = await world.clock.until(readClusterFile(s1.platform, "/data"));
  const members = file.members.map((member) => ({
    ...member,
    tags: { ...member.tags, build: `${OLD_VERSION}:` },
  }));
  await world.clock.until(writeClusterFile(s1.platform, "/data", { ...file, members }));
  world.old.add("s3");
  await startAll(world, s3, s1);
  await world.clock.run(1000);
  expect(s1.exitMessage).toBe(refusalOf("s3"));
});

test("a peer that was upgraded while all servers were down keeps its vote", async () => {
  await using world = await stoppedCluster();
  const { s1, s2, s3 } = world;
  await startAll(world, s1, s2, s3);
  await world.leader();
  expect(await s1.json("PUT /v1/kv/a", "b")).toBe(true);
  await world.clock.run(70_000);
  expect(await peersOf(s1)).toHaveLength(3);
  expect(world.servers.some((server) => hasLogged(server, "too old"))).toBe(false);
});

test("gossip that gives a Raft peer an old version stops no server", async () => {
  await using world = await stoppedCluster("1.16.4");
  const { s1, s2, s3 } = world;
  world.old.add("s3");
  await startAll(world, s1, s2);
  await world.leader([s1, s2]);
  await startAll(world, s3);
  await world.clock.run(70_000);
  expect(hasLogged(s1, refusalOf("s3"))).toBe(true);
  expect([s1.isUp, s2.isUp]).toEqual([true, true]);
  expect(await s1.json("PUT /v1/kv/a", "b")).toBe(true);
});
