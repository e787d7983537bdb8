/**
 * Tests clusters of Consul and Rollcall servers. Each server leads once, and is then killed. Under each leader, writes and
 * reads of every kind work through every server, all servers have the same records, and no acknowledged write is lost.
 * `KILLS=20` kills more leaders.
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  waitForLeader,
  fetchRaftServers,
  ServerFleet,
  waitForVoters,
  BackgroundWriters,
  type Implementation,
} from "../harness/server-fleet.ts";
import { writeEverything } from "../harness/write-everything.ts";
import { sendRejectedRequests } from "./rejected-requests.ts";
import {
  expectSameResponses,
  expectSameRecords,
  downloadSnapshot,
} from "../harness/compare-servers.ts";
import { CONSUL_VERSIONS } from "../harness/consul-versions.ts";
import { eventually, http, ROLLCALL, run } from "../harness/testkit.ts";

const KILLS = Number(process.env["KILLS"] ?? 0);
const KILLS_MAX = 15 + KILLS;

interface Mixture {
  readonly title: string;
  readonly implementations: readonly Implementation[];
  readonly addresses: readonly string[];
}
const MIXTURES: readonly Mixture[] = [
  {
    title: "one Rollcall and two Consul servers",
    implementations: ["consul", "consul", "rollcall"],
    addresses: ["127.0.34.1", "127.0.34.2", "127.0.34.3"],
  },
  {
    title: "two Rollcall servers and one Consul server",
    implementations: ["consul", "rollcall", "rollcall"],
    addresses: ["127.0.34.4", "127.0.34.5", "127.0.34.6"],
  },
];
/** Tables that `writeEverything` fills. Without coordinates: a killed leader loses those of its last 5 s. */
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
  "intentions",
];

describe.each(MIXTURES)("$title", ({ implementations, addresses }) => {
  const fleet = new ServerFleet([
    "-bootstrap-expect=3",
    "-hcl=limits { kv_max_value_size = 4000000 }",
    ...addresses.map((address) => `-retry-join=${address}`),
  ]);
  afterAll(() => fleet[Symbol.asyncDispose]());

  const nameOf = (address: string): string => {
    const i = addresses.indexOf(address);
    return `s${i + 1}-${implementations[i]}`;
  };
  const implementationOf = (address: string): Implementation =>
    implementations[addresses.indexOf(address)] as Implementation;
  const start = (address: string): void => {
    fleet.start({ name: nameOf(address), address, implementation: implementationOf(address) });
  };
  /** Rejections of the first server, which all others must return, too. */
  let expectedRejections: object | undefined;
  const running = (): readonly string[] => fleet.specs.map(({ address }) => address);

  beforeAll(async () => {
    for (const address of addresses) start(address);
    await waitForLeader(addresses);
    for (const address of addresses) await waitForVoters(address, addresses.map(nameOf));
  }, 60_000);

  test("`consul members` and `rollcall members` each print the same table for every server", async () => {
    const table = async (program: string, at: string): Promise<string> =>
      (await run([program, "members", `-http-addr=${at}:8500`])).stdout;
    for (const program of ["consul", ROLLCALL]) {
      const expected = await table(program, addresses[0] as string);
      for (const address of addresses) {
        expect(expected).toContain(`${nameOf(address)} `);
        expect(await table(program, address)).toBe(expected);
      }
    }
  });

  test(
    "loses no acknowledged write when each server in turn is killed as leader, and keeps all servers equal",
    async () => {
      const notYetKilled = new Set(addresses);
      const lost: string[] = [];
      let kills = 0;
      let pauseMs = 0;
      while (notYetKilled.size > 0 || kills < KILLS) {
        let leader = await waitForLeader(addresses);
        if (!notYetKilled.has(leader)) leader = await transferLeadership(leader, notYetKilled);
        expect(kills, `not yet leader: ${[...notYetKilled].map(nameOf).join()}`).toBeLessThan(
          KILLS_MAX,
        );
        if (notYetKilled.delete(leader)) await testAllServers(leader, addresses);
        const writers = new BackgroundWriters(running, 6, `kill-${kills}`);
        await writers.waitForWrites(50);
        await fleet.kill(nameOf(leader), "SIGKILL");
        await writers.waitForWrites(50);
        start(leader);
        kills += 1;
        await writers.stop();
        pauseMs = Math.max(pauseMs, writers.longestPauseMs);
        await waitForLeader(addresses);
        for (const address of addresses) lost.push(...(await writers.findLostKeys(address)));
      }
      expect(lost).toEqual([]);
      const records = await expectSameRecords(addresses);
      for (const table of FILLED_TABLES) expect(records[table], table).not.toEqual({});
      await expectSameResponses(addresses);
      console.log(`${kills} kills; longest pause ${Math.round(pauseMs)} ms`);
    },
    90_000 + KILLS * 10_000,
  );

  /**
   * Transfers the leadership to a server that was not killed yet, since elections could take many rounds to choose it.
   * Returns the leader after that. Consul 1.8.7 cannot transfer leadership, so a Consul leader stays the leader.
   */
  async function transferLeadership(
    leader: string,
    candidates: ReadonlySet<string>,
  ): Promise<string> {
    const [successor] = candidates;
    if (successor === undefined || implementationOf(leader) === "consul") return leader;
    const servers = await fetchRaftServers(leader);
    const id = servers.find(({ Node }) => Node === nameOf(successor))?.ID;
    const path = `/v1/operator/raft/transfer-leader?id=${id}`;
    await http(leader, path, { method: "PUT" });
    return waitForLeader(addresses);
  }

  /** Checks that the error texts do not depend on the leader, except for the prefix of a forwarded request. */
  async function expectSameRejections(leader: string, address: string): Promise<void> {
    const rejections = [...(await sendRejectedRequests(address))].map(
      ([request, { text, forwardCount }]) => {
        expect(forwardCount, request).toBeLessThanOrEqual(address === leader ? 0 : 1);
        return [request, text];
      },
    );
    expectedRejections ??= Object.fromEntries(rejections) as object;
    expect(Object.fromEntries(rejections), `${nameOf(address)}, leader ${nameOf(leader)}`).toEqual(
      expectedRejections,
    );
  }

  /** Writes and reads through each server, and compares the state of all. */
  async function testAllServers(leader: string, servers: readonly string[]): Promise<void> {
    for (const address of servers) {
      const round = `${nameOf(leader)}-by-${nameOf(address)}`;
      await writeEverything({ address, round }, "withoutMesh");
      const areBothConsul =
        implementationOf(leader) === "consul" && implementationOf(address) === "consul";
      if (areBothConsul) await writeEverything({ address, round }, "mesh");
      await expectSameRejections(leader, address);
      const key = `/v1/kv/every/${round}/cas?raw`;
      for (const reader of servers) {
        for (const consistency of ["", "&consistent"]) {
          expect((await http(reader, key + consistency)).body).toBe("second");
        }
      }
    }
    await expectSameResponses(servers);
    const records = await expectSameRecords(servers);
    for (const address of servers) {
      const { tables } = await downloadSnapshot(address, "default");
      expect(tables.kv.size).toBe(Object.keys(records["kv"] as object).length);
    }
  }
});

test.concurrent.each(CONSUL_VERSIONS)(
  "a leader that runs Consul $version promotes a new server, but no read replica",
  { timeout: 120_000 },
  async ({ version, programs }) => {
    const at = (host: number): string => `127.0.61.${(version === "1.8" ? 10 : 20) + host}`;
    await using fleet = new ServerFleet([
      `-retry-join=${at(1)}`,
      '-hcl=autopilot { server_stabilization_time = "0s" last_contact_threshold = "5s" }',
    ]);
    fleet.start({ name: "c", address: at(1), implementation: programs.consul }, ["-bootstrap"]);
    const implementation = programs.rollcall;
    fleet.start({ name: "replica", address: at(2), implementation }, ["-read-replica"]);
    await waitForLeader([at(1), at(2)]);
    // It starts later, so the replica would be promoted no later than this one.
    fleet.start({ name: "voter", address: at(3), implementation });
    await waitForVoters(at(1), ["c", "replica?", "voter"]);
    await http(at(2), "/v1/kv/a", { method: "PUT", body: "1" });
    expect((await http(at(2), "/v1/kv/a?raw&consistent")).body).toBe("1");
    await eventually(
      "the replica has the key",
      () => http(at(2), "/v1/kv/a?raw&stale"),
      ({ body }) => body === "1",
    );
    await waitForVoters(at(1), ["c", "replica?", "voter"]);
  },
);
