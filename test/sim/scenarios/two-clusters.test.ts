/**
 * Complete agents: a wiped server bootstraps beside its cluster, and old servers boot after a
 * restore.
 *
 * @module-tag extended
 */
import { expect, test } from "vitest";
import { simulatedMachines } from "../../../src/agent/pools/testkit.ts";
import { runCli } from "../../../src/cli/run-cli.ts";
import { createTestHost } from "../../../src/cli/testkit.ts";

const COMMON = `ports { serf_wan = -1 dns = -1 } disable_coordinates = true retry_interval = "2s"
  performance { raft_multiplier = 1 }`;
const SERVER = "server = true";
const BOOTSTRAP = "server = true bootstrap_expect = 1";
const FIXED_ID = 'node_id = "11111111-1111-4111-8111-111111111111"';
const hostOf = (agent: number): string => `10.0.0.${agent}`;

/** Returns a datacenter whose agents have numbers: agent 1 is `s1` at 10.0.0.1. */
function createDatacenter() {
  const dc = simulatedMachines("two clusters");
  const send = (agent: number, request: string, body = "") => dc.send(hostOf(agent), request, body);
  return {
    ...dc,
    send,
    start(agent: number, settings: string, joins: readonly number[], name = `s${agent}`) {
      const joining = `retry_join = ${JSON.stringify(joins.map(hostOf))}`;
      return dc.start(hostOf(agent), name, `${COMMON} ${settings} ${joining}`);
    },
    stop: (agent: number) => dc.stop(hostOf(agent)),
    pass: (seconds: number) => dc.clock.run(1000 * seconds),
    read: (agent: number) => send(agent, "GET /v1/kv/key?raw").catch(String),
    exitOf: (agent: number) => dc.agentAt(hostOf(agent)).exitMessage,
    async status(agent: number): Promise<string> {
      const { host, output } = createTestHost(dc.machineAt(hostOf(agent)));
      await dc.clock.until(runCli(["status", `-http-addr=${hostOf(agent)}:8500`], host));
      return output.stdout;
    },
  };
}
type Datacenter = ReturnType<typeof createDatacenter>;

/** Starts three servers, of which the first knows only its own address, and wipes that one. */
async function loseFirstServer(dc: Datacenter, settings: string, seconds: number): Promise<void> {
  await dc.start(1, settings, [1]);
  await dc.send(1, "PUT /v1/kv/key", "real");
  for (const agent of [2, 3]) await dc.start(agent, SERVER, [1]);
  await dc.pass(25);
  await dc.stop(1);
  await dc.pass(seconds);
  dc.eraseDisk(hostOf(1));
}

test("a wiped server whose only join address is its own joins without a bootstrap", async () => {
  await using dc = createDatacenter();
  await loseFirstServer(dc, BOOTSTRAP, 45);
  await dc.start(1, BOOTSTRAP, [1]);
  expect(await dc.read(1)).toBe("real");
  await dc.pass(30);
  expect(await dc.status(1)).toContain("3 servers, tolerates 1 failure");
  expect(dc.exitOf(1)).toBeUndefined();
});

test.each([
  ["with a new node ID", BOOTSTRAP],
  ["with its node ID and `bootstrap`", `${SERVER} bootstrap = true ${FIXED_ID}`],
])("a wiped server %s sets aside what it stored while cut off", async (_, settings) => {
  await using dc = createDatacenter();
  await loseFirstServer(dc, settings, 45);
  const partition = dc.links.partition([hostOf(1)], [hostOf(2), hostOf(3)]);
  await dc.start(1, settings, []);
  await dc.send(1, "PUT /v1/kv/key", "own");
  partition[Symbol.dispose]();
  await dc.pass(15);
  expect(dc.exitOf(1)).toContain("is a peer of the cluster");

  await dc.stop(1);
  await dc.start(1, settings, []);
  expect(await dc.read(1)).toMatch(/^real$|No cluster leader/);
  await dc.pass(30);
  expect(await dc.send(1, "GET /v1/kv/key?raw&stale")).toBe("real");
  expect(await dc.status(1)).toContain("3 servers, tolerates 1 failure");

  // The operator finds the directory, and reads its writes with a server of its own.
  const [, aside = ""] =
    /s1 has set aside[^]*?(\/data\/set-aside-\w+)/.exec(await dc.status(2)) ?? [];
  expect(aside).not.toBe("");
  await dc.stop(1);
  await dc.copyDisk(hostOf(1), hostOf(7));
  const { disk } = dc.machineAt(hostOf(7));
  await disk.rename("/data", "/old");
  await disk.rename(aside.replace("/data", "/old"), "/data");
  await dc.start(7, SERVER, [], "s1");
  expect(await dc.read(7)).toBe("own");
});

test("a leader that returns wiped before the next election exits after it", async () => {
  await using dc = createDatacenter();
  await loseFirstServer(dc, BOOTSTRAP, 0);
  await dc.start(1, BOOTSTRAP, []);
  await dc.pass(5);
  expect(dc.exitOf(1)).toContain("is a peer of the cluster");
});

test("a server that has lost only its log asks the members that it knew", async () => {
  await using dc = createDatacenter();
  await dc.start(1, BOOTSTRAP, []);
  await dc.send(1, "PUT /v1/kv/key", "real");
  for (const agent of [2, 3]) await dc.start(agent, SERVER, [1]);
  await dc.pass(25);
  await dc.stop(1);
  await dc.pass(45);
  await dc.machineAt(hostOf(1)).disk.rename("/data/raft", "/data/old");
  await dc.start(1, BOOTSTRAP, []);
  await dc.pass(10);
  expect([await dc.read(1), dc.exitOf(1)]).toEqual(["real", undefined]);
});

async function addAndRemovePeer(dc: Datacenter): Promise<void> {
  await dc.start(4, SERVER, [1]);
  await dc.pass(3);
  await dc.send(4, "PUT /v1/agent/leave");
  await dc.pass(15);
  expect(await dc.send(1, "GET /v1/status/peers")).not.toContain(hostOf(4));
}

test.each([
  ["was restored", "s1", (dc: Datacenter) => dc.restore(hostOf(1), hostOf(1))],
  ["has restarted", "s1", (dc: Datacenter) => dc.stop(1).then(() => dc.start(1, BOOTSTRAP, []))],
  ["has had a peer", "s1", addAndRemovePeer],
  ["has another name than the peer at its address", "staging", async () => {}],
])("a single server keeps its data if it %s", async (_, name, change) => {
  await using dc = createDatacenter();
  await loseFirstServer(dc, BOOTSTRAP, 45);
  const partition = dc.links.partition([hostOf(1), hostOf(4)], [hostOf(2), hostOf(3)]);
  await dc.start(1, BOOTSTRAP, [], name);
  await dc.send(1, "PUT /v1/kv/key", "own");
  await change(dc);
  partition[Symbol.dispose]();
  await dc.pass(90);

  expect([await dc.read(1), await dc.read(2), dc.exitOf(1)]).toEqual(["own", "real", undefined]);
  expect(await dc.status(1)).toMatch(/Servers +critical[^]*leads another cluster/);
  expect(await dc.status(2)).toMatch(/Servers +critical[^]*leads another cluster/);
});

test.each([
  ["one old server", [1]],
  ["three old servers", [1, 2, 3]],
])("after a restore, clients never return to %s", async (_, old) => {
  await using dc = createDatacenter();
  const startOld = async () => {
    for (const agent of old) {
      await dc.start(agent, `${SERVER} bootstrap_expect = ${old.length}`, old);
    }
  };
  await startOld();
  await dc.start(8, "", [1, 4]);
  await dc.pass(10);
  const backup = await dc.saveSnapshot(hostOf(1));
  await dc.send(1, "PUT /v1/kv/key", "old");
  for (const agent of old) await dc.stop(agent);
  await dc.pass(30);
  await dc.start(4, BOOTSTRAP, []);
  await dc.send(4, "PUT /v1/kv/key", "empty");
  await dc.restoreSnapshot(hostOf(4), backup);
  await dc.send(4, "PUT /v1/kv/key", "new");
  await dc.pass(60);
  expect(await dc.read(8)).toBe("new");

  await startOld();
  await dc.pass(60);
  await dc.start(9, "", [...old, 4]);
  await dc.pass(10);
  expect([await dc.read(8), await dc.read(9), await dc.read(1)]).toEqual(["new", "new", "old"]);
  for (const agent of [1, 8]) {
    expect(await dc.status(agent)).toMatch(/Servers +critical[^]*leads another cluster/);
  }

  await dc.stop(4);
  await dc.pass(60);
  await dc.stop(9);
  await dc.start(9, "", [...old, 4]);
  await dc.pass(10);
  expect([await dc.read(8), await dc.read(9)]).not.toContain("old");
  await dc.start(4, BOOTSTRAP, []);
  await dc.pass(40);
  expect([await dc.read(8), await dc.read(9)]).toEqual(["new", "new"]);

  // An operator can still move a client to an older cluster.
  for (const agent of [4, 8, 9]) await dc.stop(agent);
  await dc.start(9, "", old);
  await dc.start(8, "", [1, 4]);
  await dc.pass(10);
  expect(dc.log(hostOf(8))).toContain("serf/restored-cluster");
  await dc.stop(8);
  await dc.machineAt(hostOf(8)).disk.remove("/data/serf/restored-cluster");
  await dc.start(8, "", [1, 4]);
  await dc.pass(10);
  expect([await dc.read(8), await dc.read(9)]).toEqual(["old", "old"]);
});
