/**
 * Complete agents: a restore reaches only one server, and the cluster continues with a leader that
 * this server has never had as a peer.
 *
 * @module-tag extended
 */
import { expect, test } from "vitest";
import { simulatedMachines } from "../../../src/agent/pools/testkit.ts";

type Machines = ReturnType<typeof simulatedMachines>;

const FIRST = ["10.0.0.1", "10.0.0.2", "10.0.0.3"] as const;
const NEW = "10.0.0.4";
const DISCARD = "setting this server's state aside";

function startServer(dc: Machines, host: string, settings = ""): Promise<void> {
  const common = `server = true ports { serf_wan = -1 dns = -1 } performance { raft_multiplier = 1 }
    retry_join = ${JSON.stringify(FIRST)} retry_interval = "2s"`;
  return dc.start(host, `s${host.at(-1)}`, `${common} ${settings}`);
}

/** Leaves a backup on the leader alone, and returns that server. It is cut off until `heal`. */
async function failRestore(dc: Machines) {
  for (const host of FIRST) await startServer(dc, host, "bootstrap_expect = 3");
  await dc.clock.run(10_000);
  const [restored = ""] = (await dc.get<string>(FIRST[0], "/v1/status/leader")).split(":");
  const others = FIRST.filter((host) => host !== restored);
  await dc.send(restored, "PUT /v1/kv/color", "red");

  const backup = await dc.saveSnapshot(restored);
  const partition = dc.links.partition([restored], [...others, NEW]);
  await expect(dc.restoreSnapshot(restored, backup)).rejects.toThrow("leadership lost");
  return { restored, heal: () => partition[Symbol.dispose]() };
}

test("a server with the backup of a failed restore follows a leader that has joined since", async () => {
  await using dc = simulatedMachines("failed restore");
  const { restored, heal } = await failRestore(dc);
  await startServer(dc, NEW);
  await dc.clock.run(40_000);
  const { Config } = await dc.get<{ Config: { NodeID: string } }>(NEW, "/v1/agent/self");
  await dc.send(NEW, `POST /v1/operator/raft/transfer-leader?id=${Config.NodeID}`);
  await dc.send(NEW, "PUT /v1/kv/color", "blue");

  heal();
  await dc.clock.run(90_000);
  expect(await dc.get(NEW, "/v1/status/leader")).toBe(`${NEW}:8300`);
  expect(dc.log(restored)).toContain(DISCARD);
  expect(await dc.send(restored, "GET /v1/kv/color?stale&raw")).toBe("blue");
});

test.each([
  ["has another cluster ID", true],
  ["has a cluster ID while the server has none", false],
])("a server keeps its backup if the leader of another cluster %s", async (_, hasId) => {
  await using dc = simulatedMachines("other cluster");
  const { restored, heal } = await failRestore(dc);
  for (const host of FIRST) await dc.stop(host);
  heal();
  if (!hasId) await dc.clock.until(dc.machineAt(restored).disk.remove("/data/raft/cluster-id"));

  // Each start raises the term of the other cluster, until it is above the term of the backup.
  const other = "server = true bootstrap_expect = 1";
  for (let starts = 0; starts < 4; starts += 1) {
    if (starts > 0) await dc.stop(NEW);
    await dc.start(NEW, "other", other);
    await dc.clock.run(3000);
  }
  await startServer(dc, restored);
  await dc.send(NEW, `PUT /v1/agent/join/${restored}`).catch(() => undefined);
  await dc.clock.run(60_000);

  expect(dc.log(restored)).toContain(hasId ? "of another cluster" : "continued without snapshot");
  expect(dc.log(restored)).not.toContain(DISCARD);
  expect(await dc.send(restored, "GET /v1/kv/color?stale&raw")).toBe("red");
});
