/**
 * A cluster of three server processes: elections, consistent reads, and no lost writes while the
 * leader is killed under load. `SIZE=200` kills more leaders.
 *
 * @module-tag extended
 */
import { beforeAll, describe, expect, test } from "vitest";
import {
  BackgroundWriters,
  eventually,
  fetchRaftServers,
  IS_FULL_SIZE,
  nextAddress,
  type Cluster,
  TEST_TIMEOUT_MS,
} from "../harness/index.ts";
import { addressesOf, put, startStableCluster, waitUntilHealthy } from "./stable-cluster.ts";

const NAMES = ["s1", "s2", "s3"] as const;
const KILLS = Number(process.env["SIZE"] ?? (IS_FULL_SIZE ? 30 : 5));

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startStableCluster(NAMES.join(" "));
});

test("three servers that start together elect one leader", async () => {
  const leader = await cluster.waitForLeader();
  const servers = await fetchRaftServers(leader);
  expect(servers.filter(({ Leader }) => Leader)).toMatchObject([{ Node: leader.name }]);
});

describe("every server", () => {
  test.each(NAMES)("%s lists the same three voters", async (name) => {
    const servers = await fetchRaftServers(cluster.agent(name));
    expect(servers.map(({ Node, Voter }) => (Voter ? Node : "")).toSorted()).toEqual(NAMES);
    expect(servers.filter(({ Leader }) => Leader)).toHaveLength(1);
  });

  test.each(NAMES)("%s accepts a write that all servers return immediately", async (name) => {
    const key = `/v1/kv/from/${name}`;
    expect((await put(cluster.agent(name), key, "x")).body.trim()).toBe("true");
    for (const other of cluster.servers) {
      expect((await other.request(`${key}?raw`)).body).toBe("x");
      expect((await other.request(`${key}?raw&consistent`)).body).toBe("x");
    }
  });

  test.each(NAMES)("%s reports in its headers that it has contact with a leader", async (name) => {
    const { headers } = await cluster.agent(name).request("/v1/kv/none?stale");
    expect(headers["x-consul-knownleader"]).toBe("true");
    expect(headers["x-consul-lastcontact"]).toMatch(/^\d+$/);
  });

  test("is in the catalog, and healthy", async () => {
    const read = async () =>
      (await cluster.agent("s1").request("/v1/health/service/consul?passing")).json();
    await expect.poll(read).toMatchObject(NAMES.map((Node) => ({ Node: { Node } })));
  });
});

test("a blocking query at a follower returns after a write at another server", async () => {
  const leader = await cluster.waitForLeader();
  const follower = cluster.agent(leader.name === "s1" ? "s2" : "s1");
  const { headers } = await follower.request("/v1/kv/awaited");
  const index = String(headers["x-consul-index"]);
  const blocked = follower.request(`/v1/kv/awaited?index=${index}&wait=10m`);
  await put(leader, "/v1/kv/awaited", "here");
  expect((await blocked).body).toContain(btoa("here"));
});

test("a leader that stops on SIGTERM transfers leadership, and remains a voter", async () => {
  const leader = await cluster.waitForLeader();
  await leader.kill("SIGTERM");
  expect(leader.output).toContain("successfully transferred leadership");
  expect(await fetchRaftServers(await cluster.waitForLeader())).toHaveLength(3);
  leader.start();
  await waitUntilHealthy(cluster);
});

// The following tests mostly wait for timers. All but the first have a cluster of their own.
test.concurrent(
  "no acknowledged write is lost when the leader is killed several times under load",
  { timeout: TEST_TIMEOUT_MS + KILLS * 10_000 },
  async () => {
    const writers = new BackgroundWriters(() => addressesOf(cluster.runningServers), 64);
    await writers.waitForWrites(100);
    for (let kill = 0; kill < KILLS; kill += 1) {
      const leader = await cluster.waitForLeader();
      await writers.waitForWrites((kill * 67) % 200);
      await leader.kill("SIGKILL");
      // Only a new leader can acknowledge more writes than were in progress.
      await writers.waitForWrites(100);
      leader.start();
    }
    await writers.stop();
    await waitUntilHealthy(cluster);
    for (const { address } of cluster.servers) {
      expect(await writers.findLostKeys(address)).toEqual([]);
    }
  },
);

test.concurrent("without a quorum, serves stale reads, and rejects others with the number of reachable voters", async () => {
  await using own = await startStableCluster(NAMES.join(" "));
  const remaining = own.agent("s1");
  await put(remaining, "/v1/kv/from/s1", "x");
  const readStale = async () => (await remaining.request("/v1/kv/from/s1?raw&stale")).body;
  await eventually("s1 has the key", readStale, (body) => body === "x");
  const killed = own.servers.slice(1);
  for (const server of killed) await server.kill("SIGKILL");
  expect(await readStale()).toBe("x");
  const rejected = await eventually(
    "s1 reports the missing voters",
    () => remaining.request("/v1/kv/from/s1"),
    ({ body }) => /^No cluster leader: 1 of 3 voters are alive, quorum is 2.*missing/s.test(body),
  );
  expect(rejected.status).toBe(500);
  expect(await readStale()).toBe("x");
  for (const server of killed) server.start();
  await waitUntilHealthy(own);
});

test.concurrent(
  "a server that restarts with another address is a voter again",
  { tags: "nightly" },
  async () => {
    await using own = await startStableCluster(NAMES.join(" "));
    const moved = own.agent("s3");
    await moved.kill("SIGKILL");
    moved.start({ address: nextAddress() });
    // As in Consul, a member name cannot move to another address for 30 s.
    await waitUntilHealthy(own);
    const servers = await fetchRaftServers(own.agent("s1"));
    expect(servers).toHaveLength(3);
    expect(servers).toContainEqual(
      expect.objectContaining({ Node: "s3", Address: `${moved.address}:8300`, Voter: true }),
    );
    expect((await put(moved, "/v1/kv/from/moved", "x")).body.trim()).toBe("true");
  },
);

test.concurrent("a leader that leaves transfers leadership, and is removed from the voters", async () => {
  await using own = await startStableCluster(NAMES.join(" "));
  const leader = await own.waitForLeader();
  await put(leader, "/v1/agent/leave");
  await leader.kill("SIGKILL");
  await own.waitForLeader();
  await own.waitForVoters();
});
