/**
 * Tests clusters of Consul and Rollcall servers. Each server leads once, and is then killed. Under
 * each leader, writes and reads of every kind work through every server, all servers have the same
 * records, and no acknowledged write is lost. `SIZE=20` kills more leaders.
 *
 * @module-tag consul-1_16
 */
import { beforeAll, describe, expect, test } from "vitest";
import {
  downloadSnapshot,
  expectSameRecords,
  expectSameResponses,
} from "../harness/compare-servers.ts";
import {
  BackgroundWriters,
  fetchRaftServers,
  IS_FULL_SIZE,
  PROGRAMS,
  ROLLCALL,
  run,
  type AgentProcess,
  type Cluster,
  TEST_TIMEOUT_MS,
} from "../harness/index.ts";
import { writeEverything } from "../harness/write-everything.ts";
import { sendRejectedRequests } from "./rejected-requests.ts";
import { addressesOf, put, startStableCluster, waitUntilHealthy } from "./stable-cluster.ts";

const KILLS = Number(process.env["SIZE"] ?? (IS_FULL_SIZE ? 10 : 0));

const MIXTURES = [
  ["one Rollcall and two Consul servers", ["consul-1.16", "consul-1.16", "rollcall"]],
  ["two Rollcall servers and one Consul server", ["consul-1.16", "rollcall", "rollcall"]],
] as const;
/**
 * Tables that `writeEverything` fills. Without coordinates: a killed leader loses those of its last
 * 5 s.
 */
const FILLED_TABLES = [
  "nodes",
  "services",
  "checks",
  "kv",
  "tombstones",
  "sessions",
  "preparedQueries",
  "autopilot",
  "indexes",
  "configEntries",
];

// Only the last mixture runs by default. In it, each program also follows a Rollcall leader.
const TESTED_MIXTURES = MIXTURES.slice(IS_FULL_SIZE ? 0 : -1);

describe.each(TESTED_MIXTURES)("%s", (_, servers) => {
  let cluster: Cluster;
  /** The first rejections, which all others must equal. */
  let expectedRejections: object | undefined;

  beforeAll(async () => {
    const flags = ["-hcl=limits { kv_max_value_size = 4000000 }"];
    cluster = await startStableCluster({ servers, flags });
    return () => cluster[Symbol.asyncDispose]();
  });

  test("`consul members` and `rollcall members` each print the same table for every server", async () => {
    const table = async (program: string, at: AgentProcess): Promise<string> =>
      (await run([program, "members", `-http-addr=${at.address}:8500`])).stdout;
    for (const program of [PROGRAMS["consul-1.16"], ROLLCALL]) {
      const expected = await table(program, cluster.agent("s1"));
      for (const server of cluster.servers) {
        expect(expected).toContain(`${server.name} `);
        expect(await table(program, server)).toBe(expected);
      }
    }
  });

  test(
    "loses no acknowledged write when each server in turn is killed as leader, and keeps all servers equal",
    { timeout: TEST_TIMEOUT_MS + KILLS * 10_000 },
    async () => {
      const addresses = addressesOf(cluster.servers);
      const notYetKilled = new Set(cluster.servers);
      for (let kill = 0; notYetKilled.size > 0 || kill < KILLS; kill += 1) {
        const leader = await chooseLeader(notYetKilled);
        if (notYetKilled.delete(leader)) await testAllServers(leader);
        const running = () => addressesOf(cluster.runningServers);
        const writers = new BackgroundWriters(running, 6, `kill-${kill}`);
        await writers.waitForWrites(50);
        await leader.kill("SIGKILL");
        await writers.waitForWrites(50);
        leader.start();
        await writers.stop();
        await waitUntilHealthy(cluster);
        for (const address of addresses) expect(await writers.findLostKeys(address)).toEqual([]);
      }
      // When Consul loads its snapshot, it computes another hash for this entry than at its write.
      // A new version has the same hash everywhere.
      const entry = { Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } };
      const written = await put(cluster.agent("s1"), "/v1/config", JSON.stringify(entry));
      expect(written.status, written.body).toBe(200);
      const records = await expectSameRecords(addresses);
      for (const table of FILLED_TABLES) expect(records[table], table).not.toEqual({});
      await expectSameResponses(addresses);
    },
  );

  /**
   * Transfers the leadership to one of the candidates, since elections could take many rounds to
   * choose it. Returns the leader after that.
   */
  async function chooseLeader(candidates: ReadonlySet<AgentProcess>): Promise<AgentProcess> {
    const leader = await cluster.waitForLeader();
    const [successor] = candidates;
    if (successor === undefined || candidates.has(leader)) return leader;
    const id = (await fetchRaftServers(leader)).find(({ Node }) => Node === successor.name)?.ID;
    const path = `/v1/operator/raft/transfer-leader?id=${id}`;
    const { status, body } = await leader.request(path, { method: "POST" });
    expect(status, body).toBe(200);
    return waitUntilHealthy(cluster);
  }

  /**
   * Checks that both programs reject the same requests with the same texts, except for the prefix
   * of a forwarded request.
   */
  async function expectSameRejections(leader: AgentProcess, server: AgentProcess): Promise<void> {
    const rejections = [...(await sendRejectedRequests(server.address))].map(
      ([request, { text, forwardCount }]) => {
        expect(forwardCount, request).toBeLessThanOrEqual(server === leader ? 0 : 1);
        return [request, text];
      },
    );
    const found = Object.fromEntries(rejections) as Record<string, string>;
    const programs = `${server.implementation}, leader ${leader.implementation}`;
    expectedRejections ??= found;
    expect(found, programs).toEqual(expectedRejections);
  }

  /** Writes and reads through each server, and compares the state of all. */
  async function testAllServers(leader: AgentProcess): Promise<void> {
    for (const server of cluster.servers) {
      const target = { address: server.address, round: `${leader.name}-by-${server.name}` };
      await writeEverything(target, "withoutMesh");
      await writeEverything(target, "mesh");
      await expectSameRejections(leader, server);
      const key = `/v1/kv/every/${target.round}/cas?raw`;
      for (const reader of cluster.servers) {
        for (const consistency of ["", "&consistent"]) {
          expect((await reader.request(key + consistency)).body).toBe("second");
        }
      }
    }
    const addresses = addressesOf(cluster.servers);
    await expectSameResponses(addresses);
    const records = await expectSameRecords(addresses);
    for (const address of addresses) {
      const { tables } = await downloadSnapshot(address, "default");
      expect(tables.kv.size).toBe(Object.keys(records["kv"] as object).length);
    }
  }
});

test("a Consul leader promotes a new server, but no read replica", async () => {
  await using cluster = await startStableCluster({ servers: ["consul-1.16"] });
  const fetchRoles = async (): Promise<readonly string[]> =>
    (await fetchRaftServers(cluster.agent("s1")))
      .map(({ Node, Voter }) => `${Node} ${Voter}`)
      .toSorted();
  const replica = cluster.addServer({ name: "replica", flags: ["-read-replica"] });
  await cluster.waitForLeader();
  // It starts later, so the replica would be promoted no later than this one.
  cluster.addServer({ name: "voter" });
  const roles = ["replica false", "s1 true", "voter true"];
  await expect.poll(fetchRoles).toEqual(roles);
  expect((await put(replica, "/v1/kv/a", "1")).body.trim()).toBe("true");
  expect((await replica.request("/v1/kv/a?raw&consistent")).body).toBe("1");
  await expect.poll(async () => (await replica.request("/v1/kv/a?raw&stale")).body).toBe("1");
  expect(await fetchRoles()).toEqual(roles);
});
