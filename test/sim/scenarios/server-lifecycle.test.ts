/**
 * Complete agents: servers leave, are replaced, change their roles and lose their data.
 *
 * @module-tag extended
 */
import { describe, expect, test } from "vitest";
import { simulatedMachines } from "../../../src/agent/pools/testkit.ts";
import { runCli } from "../../../src/cli/run-cli.ts";
import { createTestHost } from "../../../src/cli/testkit.ts";

const COMMON = `ports { serf_wan = -1 dns = -1 } disable_coordinates = true retry_interval = "2s"
  performance { raft_multiplier = 1 }`;
const EXPECT_THREE = "server = true bootstrap_expect = 3";
const BOOTSTRAP = "server = true bootstrap_expect = 1";
const FIXED_ID = 'node_id = "11111111-1111-4111-8111-111111111111"';

/** Returns a datacenter whose agents have numbers: agent 1 is `s1` at 10.0.0.1. */
function createDatacenter() {
  const dc = simulatedMachines("lifecycle");
  const hostOf = (agent: number): string => `10.0.0.${agent}`;
  const send = (agent: number, request: string, body = "") => dc.send(hostOf(agent), request, body);
  const start = (agent: number, settings: string, joins = [1, 2, 3]) => {
    const joining = `retry_join = ${JSON.stringify(joins.map(hostOf))}`;
    return dc.start(hostOf(agent), `s${agent}`, `${COMMON} ${settings} ${joining}`);
  };
  return {
    ...dc,
    send,
    start,
    stop: (agent: number) => dc.stop(hostOf(agent)),
    wipe: (agent: number) => dc.eraseDisk(hostOf(agent)),
    pass: (seconds: number) => dc.clock.run(1000 * seconds),
    /** Starts three servers, and returns their numbers with the leader first. */
    async startThree(settings = ""): Promise<readonly [number, number, number]> {
      for (const agent of [1, 2, 3]) await start(agent, `${EXPECT_THREE} ${settings}`);
      await dc.clock.run(10_000);
      const leader = Number(/(\d):/.exec(await send(1, "GET /v1/status/leader"))?.[1]);
      return [leader, (leader % 3) + 1, ((leader + 1) % 3) + 1];
    },
    async voters(agent: number): Promise<string> {
      type Configuration = { Servers: { Node: string; Voter: boolean }[] };
      const path = "/v1/operator/raft/configuration";
      const { Servers } = await dc.get<Configuration>(hostOf(agent), path);
      return Servers.flatMap(({ Node, Voter }) => (Voter ? Node : []))
        .toSorted()
        .join(" ");
    },
    async status(agent: number): Promise<string> {
      const { host, output } = createTestHost(dc.machineAt(hostOf(agent)));
      await dc.clock.until(runCli(["status", `-http-addr=${hostOf(agent)}:8500`], host));
      return output.stdout;
    },
  };
}

describe("while one of three servers is dead", () => {
  test.each([
    ["a follower, for 45 s", 1, 45],
    ["a follower, just now", 1, 0],
    ["the leader, just now", 0, 0],
  ] as const)("a leave keeps the quorum: %s", async (_, dead, seconds) => {
    await using dc = createDatacenter();
    const servers = await dc.startThree();
    await dc.stop(servers[dead]);
    await dc.pass(seconds);

    await dc.send(servers[2], "PUT /v1/agent/leave");
    await dc.stop(servers[2]);
    const last = servers[dead === 0 ? 1 : 0];
    expect(await dc.send(last, "PUT /v1/kv/a")).toBe("true");
    expect(await dc.voters(last)).toBe(`s${last}`);
  });

  test.each(["cleanup_dead_servers = false", "min_quorum = 3"])(
    "with %s, leave and remove-peer are refused until a force-leave",
    async (setting) => {
      await using dc = createDatacenter();
      const [leader, dead, leaving] = await dc.startThree(`autopilot { ${setting} }`);
      await dc.stop(dead);
      await dc.pass(20);

      const advice = new RegExp(`bring back s${dead}.*force-leave`);
      const removal = `DELETE /v1/operator/raft/peer?address=10.0.0.${leaving}:8300`;
      await expect(dc.send(leaving, "PUT /v1/agent/leave")).rejects.toThrow(advice);
      await expect(dc.send(leader, removal)).rejects.toThrow(advice);

      await dc.send(leader, `PUT /v1/agent/force-leave/s${dead}`);
      await dc.send(leaving, "PUT /v1/agent/leave");
      await dc.stop(leaving);
      expect(await dc.voters(leader)).toBe(`s${leader}`);
    },
  );

  test("remove-peer keeps the quorum, although the dead server has responded a moment ago", async () => {
    await using dc = createDatacenter();
    const [leader, dead, removed] = await dc.startThree();
    await dc.stop(dead);
    await dc.send(leader, `DELETE /v1/operator/raft/peer?address=10.0.0.${removed}:8300`);
    expect(await dc.voters(leader)).toBe(`s${leader}`);
  });

  test("the others still know its name and features after their restart", async () => {
    await using dc = createDatacenter();
    await dc.startThree();
    await dc.stop(3);
    await dc.pass(45);
    for (const agent of [1, 2]) await dc.stop(agent);
    for (const agent of [1, 2]) await dc.start(agent, EXPECT_THREE);
    await dc.pass(20);

    const entry = '{ "Kind": "service-defaults", "Name": "web", "MaxInboundConnections": 5 }';
    expect(await dc.send(1, "PUT /v1/config", entry)).toBe("true");
    expect(await dc.send(1, "PUT /v1/kv/a?ttl=1h")).toBe("true");
    expect(await dc.status(1)).toContain("s3 is unreachable");
    await dc.send(1, "PUT /v1/agent/force-leave/s3?prune");
    await dc.pass(10);
    expect(await dc.voters(1)).toBe("s1 s2");
    expect(await dc.members("10.0.0.2")).toHaveLength(2);
  });
});

test("the next server may be destroyed as soon as a replacement is ready", async () => {
  await using dc = createDatacenter();
  const [leader, first, last] = await dc.startThree();
  for (const [at, old] of [first, leader, last].entries()) {
    await dc.stop(old);
    await dc.start(4 + at, EXPECT_THREE, [last, 4]);
    const deadline = dc.clock.now() + 60_000;
    while ((await dc.send(4 + at, "GET /v1/agent/ready").catch(String)) !== "") {
      expect(dc.clock.now()).toBeLessThan(deadline);
      await dc.pass(0.2);
    }
  }
  expect(await dc.voters(4)).toBe("s4 s5 s6");
});

test("five servers that were shrunk to three by stopping two tolerate a failure", async () => {
  await using dc = createDatacenter();
  for (const agent of [1, 2, 3, 4, 5]) await dc.start(agent, "server = true bootstrap_expect = 5");
  await dc.pass(10);
  for (const agent of [4, 5]) await dc.stop(agent);
  await dc.pass(35);
  await dc.stop(3);
  expect(await dc.send(1, "PUT /v1/kv/a")).toBe("true");
});

test("the only voter does not leave before its successor has a vote", async () => {
  await using dc = createDatacenter();
  await dc.start(1, BOOTSTRAP, []);
  await dc.start(2, "server = true");
  await dc.pass(3);
  await expect(dc.send(1, "PUT /v1/agent/leave")).rejects.toThrow("another server has a vote");
});

test("a server that restarts as a client loses its vote and its service", async () => {
  await using dc = createDatacenter();
  await dc.startThree();
  await dc.stop(3);
  await dc.start(3, "");
  await dc.pass(8);
  expect(await dc.voters(1)).toBe("s1 s2");
  const instances = await dc.get<{ Node: string }[]>("10.0.0.1", "/v1/catalog/service/consul");
  expect(instances.map(({ Node }) => Node)).toEqual(["s1", "s2"]);
});

// Without join addresses, such a server asks to exit (two-clusters.test.ts). Here it keeps running,
// as a server of an earlier version does.
describe.each([
  ["a new node ID", BOOTSTRAP],
  ["its node ID", `${BOOTSTRAP} ${FIXED_ID}`],
])("a bootstrap server that returns with %s and without its data", (_, settings) => {
  async function loseFirstServer(dc: ReturnType<typeof createDatacenter>): Promise<void> {
    await dc.start(1, settings);
    await dc.send(1, "PUT /v1/kv/oldest", "1");
    for (const agent of [2, 3]) await dc.start(agent, "server = true");
    await dc.pass(25);
    await dc.stop(1);
    dc.wipe(1);
  }

  test("joins the cluster at its join addresses, without a bootstrap", async () => {
    await using dc = createDatacenter();
    await loseFirstServer(dc);
    await dc.start(1, settings);
    await dc.pass(30);
    expect(await dc.voters(1)).toBe("s1 s2 s3");
    expect(await dc.send(1, "GET /v1/kv/oldest?raw&stale")).toBe("1");
    expect(dc.log("10.0.0.1")).toContain("disabling bootstrap mode");
  });

  test("loses its vote, and keeps no client after an outage of the other servers", async () => {
    await using dc = createDatacenter();
    await dc.start(4, "");
    await loseFirstServer(dc);
    await dc.start(1, settings, []);
    await dc.pass(70);
    expect(await dc.voters(2)).toBe("s2 s3");

    for (const agent of [2, 3]) await dc.stop(agent);
    await dc.pass(30);
    for (const agent of [2, 3]) await dc.start(agent, "server = true");
    await dc.pass(60);
    expect(await dc.send(4, "GET /v1/kv/oldest?raw")).toBe("1");
  });

  test.each([0, 45])("gets no clients without join addresses, after %i s", async (seconds) => {
    await using dc = createDatacenter();
    await loseFirstServer(dc);
    await dc.pass(seconds);
    await dc.start(1, settings, []);
    await dc.pass(6);
    await dc.start(4, "");
    await dc.pass(70);

    for (const agent of [2, 3, 4]) expect(await dc.send(agent, "GET /v1/kv/oldest?raw")).toBe("1");
    expect(dc.log("10.0.0.4")).toMatch(/different clusters.*10\.0\.0\.1:8301/);
    expect(await dc.status(4)).toMatch(/Servers +critical.*\n.*s1 leads another cluster/);
    expect(await dc.voters(1)).toBe("s1");
  });
});

test.each([
  ["the first", [1], 3],
  ["each other", [1, 2, 3], 0],
])("three servers with bootstrap that join %s form one cluster", async (_, joins, seconds) => {
  await using dc = createDatacenter();
  for (const agent of [1, 2, 3]) {
    await dc.start(agent, BOOTSTRAP, joins);
    await dc.pass(seconds);
  }
  await dc.pass(30);
  for (const agent of [1, 2, 3]) expect(await dc.voters(agent)).toBe("s1 s2 s3");
});

test("the first server bootstraps although its join addresses are silent", async () => {
  await using dc = createDatacenter();
  await dc.start(2, "", []);
  using _paused = dc.links.pause("10.0.0.2");
  await dc.start(1, BOOTSTRAP);
  expect(await dc.send(1, "PUT /v1/kv/a")).toBe("true");
});
