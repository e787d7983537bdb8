/**
 * Complete agents: the source of a replication loses its data, and the copy is the last one.
 *
 * @module-tag extended
 */
import { expect, test } from "vitest";
import { simulatedMachines } from "../../../src/agent/pools/testkit.ts";
import { runCli } from "../../../src/cli/run-cli.ts";
import { createTestHost } from "../../../src/cli/testkit.ts";
// Before the simulated clock starts: loading takes real time.
import "../../../src/server/ca/index.ts";

const [SOURCE, SPARE, COPY] = ["10.0.1.1", "10.0.1.2", "10.0.2.1"];
const COMMON = `server = true bootstrap = true primary_datacenter = "dc1" connect { enabled = true }
  ports { grpc_tls = -1 } retry_interval_wan = "2s" acl { enabled = true enable_token_replication = true
  tokens { initial_management = "root" replication = "root" default = "root" } }`;

/** Returns two datacenters, of which the first was rebuilt after a backup and has a new key. */
async function loseSource() {
  const dc = simulatedMachines("rebuilt source");
  const startSource = () => dc.start(SOURCE, "s1", `${COMMON} retry_join_wan = ["${COPY}"]`);
  const startCopy = () =>
    dc.start(
      COPY,
      "s2",
      `${COMMON} datacenter = "dc2" retry_join_wan = ["${SOURCE}"]
      replicate { prefix = "config/" from = "dc1" }`,
    );
  await startSource();
  for (const key of ["a", "b"]) await dc.send(SOURCE, `PUT /v1/kv/config/${key}`, "old");
  await dc.send(SOURCE, "PUT /v1/acl/policy", '{"Name":"shop"}');
  await dc.send(SOURCE, "PUT /v1/acl/role", '{"Name":"team"}');
  await dc.send(SOURCE, "PUT /v1/acl/token", '{"Description":"app"}');
  await dc.send(SOURCE, "PUT /v1/config", '{"Kind":"service-defaults","Name":"web"}');
  await dc.send(SOURCE, "PUT /v1/connect/intentions/exact?source=a&destination=b", DENY);
  await startCopy();
  await dc.clock.run(20_000);

  const readCopy = async () => {
    const list = async (path: string, field: string) =>
      (await dc.get<Record<string, string>[]>(COPY, `/v1/${path}`)).map((one) => one[field]);
    return {
      keys: await list("kv/config/?recurse", "Value"),
      policies: await list("acl/policies", "Name"),
      roles: await list("acl/roles", "Name"),
      tokens: await list("acl/tokens", "AccessorID"),
      entries: await list("config/service-defaults", "Name"),
      intentions: await list("connect/intentions", "Action"),
      root: (await dc.get<{ ActiveRootID: string }>(COPY, "/v1/connect/ca/roots")).ActiveRootID,
    };
  };
  const before = await readCopy();
  const backup = await dc.saveSnapshot(SOURCE);
  await dc.stop(SOURCE);
  await dc.copyDisk(SOURCE, SPARE);
  dc.eraseDisk(SOURCE);
  await startSource();
  await dc.send(SOURCE, "PUT /v1/kv/config/a", "new");
  // The copy's owner is stored, so a new leader knows it too.
  await dc.stop(COPY);
  await startCopy();
  await dc.clock.run(45_000);

  const run = async (...args: string[]) => {
    const { host, output } = createTestHost(dc.machineAt(COPY));
    const flag = `-http-addr=${COPY}:8500`;
    await dc.clock.until(runCli(args.toSpliced(args[0] === "status" ? 1 : 2, 0, flag), host));
    return output.stdout + output.stderr;
  };
  return { ...dc, before, backup, readCopy, run, startSource };
}
const DENY = '{"Action":"deny"}';

test("a copy stays as it is, until its source is restored", async () => {
  await using dc = await loseSource();
  expect(dc.before).toMatchObject({ roles: ["team"], entries: ["web"], intentions: ["deny"] });
  expect(await dc.readCopy()).toEqual(dc.before);
  expect(await dc.run("status")).toMatch(/Replication +critical[^]*dc1 is not the cluster/);

  await dc.restoreSnapshot(SOURCE, dc.backup);
  await dc.send(SOURCE, "DELETE /v1/kv/config/a");
  await dc.clock.run(130_000);
  expect(await dc.readCopy()).toEqual({ ...dc.before, keys: [btoa("old")] });
  expect(await dc.run("status")).toMatch(/Replication +ok/);
  // Requests from other datacenters select a cluster by these tags.
  const wan = await dc.get<{ Name: string; Tags: object }[]>(COPY, "/v1/agent/members?wan=1");
  expect(wan.find(({ Name }) => Name === "s1.dc1")?.Tags).toMatchObject({
    cluster: expect.any(String),
    epoch: expect.stringMatching(/r$/),
  });

  // The old server has the same data as the backup, and must not bring the deleted key back.
  await dc.stop(SOURCE);
  await dc.copyDisk(SPARE, SOURCE);
  await dc.startSource();
  await dc.clock.run(60_000);
  expect((await dc.readCopy()).keys).toHaveLength(1);
  expect(await dc.run("status")).toContain("dc1 is not the cluster");
});

test("a copy follows a new source that an operator has accepted", async () => {
  await using dc = await loseSource();
  expect(await dc.run("operator", "accept-source", "dc3")).toContain("has no copy");
  expect(await dc.run("operator", "accept-source", "dc1")).toContain("within two minutes");
  await dc.clock.run(130_000);
  const copy = await dc.readCopy();
  expect(copy).toMatchObject({ keys: [btoa("new")], roles: [], entries: [], intentions: [] });
  expect(copy.root).not.toBe(dc.before.root);
});
