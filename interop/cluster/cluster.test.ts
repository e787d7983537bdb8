/**
 * A cluster of three server processes: elections, consistent reads, and no lost writes while the leader is killed under
 * load. `KILLS=200` is the full run.
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  waitForLeader,
  fetchRaftServers,
  ServerFleet,
  waitForVoters,
  BackgroundWriters,
} from "../harness/server-fleet.ts";
import { eventually, http } from "../harness/testkit.ts";

const ADDRESSES = ["127.0.0.151", "127.0.0.152", "127.0.0.153"] as const;
const NAMES = ["s1", "s2", "s3"] as const;
const KILLS = Number(process.env["KILLS"] ?? 5);
const NEW_ADDRESS = "127.0.0.154";

const fleet = new ServerFleet([
  "-bootstrap-expect=3",
  ...ADDRESSES.map((address) => `-retry-join=${address}`),
]);
afterAll(() => fleet[Symbol.asyncDispose]());

const start = (i: number, address: string = ADDRESSES[i] as string): void => {
  fleet.start({ name: NAMES[i] as string, address, implementation: "rollcall" });
};
const nameOf = (address: string): string =>
  fleet.specs.find((spec) => spec.address === address)?.name as string;

let electedAfterMs = 0;
beforeAll(async () => {
  for (const i of ADDRESSES.keys()) start(i);
  // The start of a process depends on the speed of the machine; the election depends on timers.
  for (const address of ADDRESSES) {
    const readLeader = () => http(address, "/v1/status/leader");
    await eventually(`${address} responds`, readLeader, ({ status }) => status === 200);
  }
  const began = performance.now();
  await waitForLeader(ADDRESSES);
  electedAfterMs = performance.now() - began;
});

test("elects a leader within five seconds when three servers start together", () => {
  expect(electedAfterMs).toBeLessThan(5000);
});

describe("every server", () => {
  test.each(ADDRESSES)("%s lists the same three voters", async (address) => {
    await waitForVoters(address, NAMES);
    const servers = await fetchRaftServers(address);
    expect(servers.filter(({ Leader }) => Leader)).toHaveLength(1);
  });

  test.each(ADDRESSES)(
    "%s accepts a write that all servers return immediately",
    async (address) => {
      const put = await http(address, `/v1/kv/from/${address}`, { method: "PUT", body: "x" });
      expect(put.body.trim()).toBe("true");
      for (const other of ADDRESSES) {
        expect((await http(other, `/v1/kv/from/${address}?raw`)).body).toBe("x");
        expect((await http(other, `/v1/kv/from/${address}?raw&consistent`)).body).toBe("x");
      }
    },
  );

  test.each(ADDRESSES)(
    "%s reports in its headers that it has contact with a leader",
    async (address) => {
      const { headers } = await http(address, "/v1/kv/none?stale");
      expect(headers["x-consul-knownleader"]).toBe("true");
      expect(Number(headers["x-consul-lastcontact"])).toBeLessThan(1000);
    },
  );

  test("is in the catalog, and healthy", async () => {
    const nodes = await eventually(
      "three healthy servers",
      async () =>
        (await http(ADDRESSES[0], "/v1/health/service/consul?passing")).json() as {
          readonly Node: { readonly Node: string };
        }[],
      (found) => found.length === 3,
    );
    expect(nodes.map(({ Node }) => Node.Node).sort()).toEqual([...NAMES]);
  });
});

test("a blocking query at a follower returns after a write at another server", async () => {
  const leader = await waitForLeader(ADDRESSES);
  const [follower = ""] = ADDRESSES.filter((address) => address !== leader);
  const { headers } = await http(follower, "/v1/kv/awaited");
  const blocked = http(
    follower,
    `/v1/kv/awaited?index=${String(headers["x-consul-index"])}&wait=20s`,
  );
  await http(leader, "/v1/kv/awaited", { method: "PUT", body: "here" });
  expect((await blocked).body).toContain(Buffer.from("here").toString("base64"));
});

test(
  `no acknowledged write is lost when the leader is killed ${KILLS} times under load`,
  async () => {
    const writers = new BackgroundWriters(() => fleet.specs.map(({ address }) => address), 64);
    await writers.waitForWrites(100);
    for (let kill = 0; kill < KILLS; kill += 1) {
      const leader = await waitForLeader(fleet.specs.map(({ address }) => address));
      const name = nameOf(leader);
      await writers.waitForWrites(Math.floor(Math.random() * 200));
      await fleet.kill(name, "SIGKILL");
      await writers.waitForWrites(50);
      start(NAMES.indexOf(name as (typeof NAMES)[number]));
    }
    await writers.stop();
    await waitForLeader(ADDRESSES);
    for (const address of ADDRESSES) expect(await writers.findLostKeys(address)).toEqual([]);
    console.log(
      `${writers.acknowledged.size} writes acknowledged over ${KILLS} kills; ` +
        `longest pause ${Math.round(writers.longestPauseMs)} ms`,
    );
    expect(writers.acknowledged.size).toBeGreaterThan(100);
  },
  // Each step has its own limit. This one allows for a busy machine.
  60_000 + KILLS * 30_000,
);

test("without a quorum, serves stale reads, and rejects others with the number of reachable voters", async () => {
  const [remaining, ...killed] = NAMES;
  for (const name of killed) await fleet.kill(name, "SIGKILL");
  const at = ADDRESSES[0];
  expect((await http(at, "/v1/kv/from/127.0.0.151?raw&stale")).body).toBe("x");
  const rejected = await eventually(
    `${remaining} reports the missing voters`,
    () => http(at, "/v1/kv/from/127.0.0.151"),
    ({ body }) => body.includes("missing"),
    60_000,
  );
  expect(rejected.status).toBe(500);
  expect(rejected.body).toMatch(/^No cluster leader: 1 of 3 voters are alive, quorum is 2/);
  start(1);
  start(2);
  await waitForLeader(ADDRESSES);
}, 120_000);

test("a server that restarts with another address is a voter again", async () => {
  await fleet.kill("s3", "SIGKILL");
  start(2, NEW_ADDRESS);
  const all = [ADDRESSES[0], ADDRESSES[1], NEW_ADDRESS];
  // As in Consul, a member name cannot move to another address for 30 s.
  await waitForLeader(all, 90_000);
  const servers = await eventually(
    "the Raft configuration has the new address of s3",
    () => fetchRaftServers(ADDRESSES[0]),
    (found) => found.some(({ Address, Voter }) => Voter && Address === `${NEW_ADDRESS}:8300`),
    // Autopilot may have removed it as dead. Then it becomes a voter after it has been healthy for 10 s.
    60_000,
  );
  expect(servers).toHaveLength(3);
  const put = await http(NEW_ADDRESS, "/v1/kv/from/moved", { method: "PUT", body: "x" });
  expect(put.body.trim()).toBe("true");
}, 180_000);

test("a leader that stops on SIGTERM transfers leadership, and remains a voter", async () => {
  const leader = await waitForLeader(fleet.specs.map(({ address }) => address));
  const name = nameOf(leader);
  const program = fleet.program(name);
  await fleet.kill(name, "SIGTERM");
  expect(program.output).toContain("successfully transferred leadership");
  const [follower] = fleet.specs;
  await waitForLeader(fleet.specs.map(({ address }) => address));
  expect(await fetchRaftServers(follower?.address ?? "")).toHaveLength(3);
  start(NAMES.indexOf(name as (typeof NAMES)[number]), leader);
  await waitForLeader(fleet.specs.map(({ address }) => address));
}, 60_000);

test("a leader that leaves transfers leadership, and is removed from the voters", async () => {
  const all = fleet.specs.map(({ address }) => address);
  const leader = await waitForLeader(all);
  const name = nameOf(leader);
  await http(leader, "/v1/agent/leave", { method: "PUT" });
  await fleet.kill(name, "SIGKILL");
  const others = fleet.specs.map(({ address }) => address);
  await waitForLeader(others);
  await waitForVoters(
    others[0] as string,
    fleet.specs.map((spec) => spec.name),
  );
}, 60_000);
