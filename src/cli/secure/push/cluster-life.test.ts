/** Pushes that add, remove and restore machines. */
import { X509Certificate } from "node:crypto";
import { expect, test } from "vitest";
import { publicKeyId } from "../../../tls/index.ts";
import { updateRecord } from "../directory/index.ts";
import { RECORD_DIRECTORY } from "../machine/install-record.ts";
import { simExecutable } from "../machine/sim-machine.testkit.ts";
import { CLIENT, SERVERS, SimFleet } from "./testkit.ts";

const SLOW = { tags: "extended" };
const CONFIG = "/etc/rollcall.d";

const keyOf = async (fleet: SimFleet, address: string): Promise<string> =>
  publicKeyId(new X509Certificate(await fleet.at(address).read(`${CONFIG}/tls/certificate.pem`)));

async function listNodes(fleet: SimFleet, path: string): Promise<string[]> {
  const body = await fleet.request(`GET /v1/${path}`);
  return [...body.matchAll(/"(?:Node|Name)":"([^"]+)"/g)].map(([, name = ""]) => name).toSorted();
}

test("a revocation reaches every machine, and no outdated directory takes it back", async () => {
  await using fleet = await SimFleet.running([SERVERS[0]]);
  const { operator } = fleet;
  for (const number of [2, 3]) {
    fleet.add(`10.0.1.${number}`);
    await fleet.secure("add-client", `-ssh=10.0.1.${number}`, `app-${number}`);
  }
  await fleet.pushAll();
  const [outdated, key] = [await operator.readAll(), await keyOf(fleet, CLIENT)];
  const revokesKey = async (address: string): Promise<boolean> =>
    (await fleet.at(address).read(`${CONFIG}/cluster.hcl`)).includes(key);

  await fleet.secure("remove", "app-1");
  fleet.sshErrors.set("10.0.1.2", "Connection timed out");
  const { exitCode, stderr } = await fleet.push(["-yes"]);
  expect({ exitCode, stderr }).toEqual({ exitCode: 1, stderr: expect.stringContaining("app-2:") });
  expect([await revokesKey(SERVERS[0]), await revokesKey("10.0.1.3")]).toEqual([true, true]);
  expect(fleet.at(CLIENT).agent.isUp).toBe(false);
  expect(await fleet.at(CLIENT).read(`${CONFIG}/tls/key.pem`)).toBe("");
  expect(await listNodes(fleet, "agent/members")).toEqual(["app-2", "app-3", "server-1"]);

  fleet.sshErrors.clear();
  await operator.write("secure/cluster.json", outdated["secure/cluster.json"] ?? "");
  await fleet.pushAll("-force");
  for (const address of [SERVERS[0], "10.0.1.2", "10.0.1.3"]) {
    expect(await revokesKey(address), address).toBe(true);
  }
});

test("a client can't make a push revoke a key on other machines", async () => {
  await using fleet = await SimFleet.running([SERVERS[0]]);
  const key = "ab".repeat(32);
  for (const [revokedKeys, names] of [
    [[key], ["app-1"]],
    [[], []],
  ] as const) {
    const updating = updateRecord(fleet.operator.platform, "secure", () => ({ revokedKeys }));
    await fleet.world.clock.until(updating);
    await fleet.pushAll(...names);
  }
  const files = Object.entries(await fleet.readEverything());
  const revoking = files.filter(([, text]) => text.includes(key)).map(([path]) => path);
  expect(revoking.some((path) => path.endsWith(".hcl"))).toBe(true);
  expect(revoking.filter((path) => !path.startsWith(CLIENT))).toEqual([]);
});

test("replaces a dead and a living server without restarting another agent", SLOW, async () => {
  await using fleet = await SimFleet.running();
  fleet.destroy(SERVERS[0]);
  await fleet.secure("remove", "server-1");
  // The replacement has the address of the dead server, and must keep its own files.
  fleet.add(SERVERS[0]);
  await fleet.secure("add-server", SERVERS[0]);
  await fleet.pushAll();

  await fleet.secure("remove", "-offline", "server-2");
  fleet.add("10.0.0.5");
  await fleet.secure("add-server", "10.0.0.5");
  expect(await fleet.pushAll()).toContain(
    "Stopped server-2, and deleted its pushed configuration.",
  );
  expect(fleet.starts).toEqual([SERVERS[0], "10.0.0.5"]);
  const remaining = ["server-3", "server-4", "server-5"];
  expect(await listNodes(fleet, "operator/raft/configuration")).toEqual(remaining);
  expect(await listNodes(fleet, "agent/members")).toEqual(["app-1", ...remaining]);
});

test.each([true, false])(
  "keeps a removed server that the quorum needs, with SSH: %s",
  SLOW,
  async (hasSsh) => {
    await using fleet = await SimFleet.running();
    fleet.destroy(SERVERS[0]);
    if (!hasSsh) fleet.sshErrors.set(SERVERS[1], "Connection refused");
    await fleet.secure("remove", "-offline", "server-2");
    const { exitCode, stderr } = await fleet.push(["-yes", "-timeout=5s"]);
    expect(exitCode).toBe(1);
    expect(stderr).toContain("Stopping server-2 isn't safe: only 1 of 3 voters");
    await fleet.request("PUT /v1/kv/a", "");
  },
);

test("creates a second datacenter, and restarts it after the primary one", SLOW, async () => {
  await using fleet = await SimFleet.running([SERVERS[0]]);
  await fleet.secure("add-datacenter", "dc2", "10.1.0.1");
  await fleet.operator.write("secure/client/own.hcl", 'log_level = "debug"');
  const { exitCode, stdout } = await fleet.push(["-yes"]);
  expect(exitCode).toBe(1);
  expect(stdout).toMatch(/dc2:\n {2}Skipped\. Creating its cluster.*Reloaded nodes\/app-1/s);

  fleet.add("10.1.0.1");
  expect(await fleet.pushAll()).toContain("Created the cluster of dc2.");
  await fleet.request("PUT /v1/kv/a?dc=dc2", "");
  for (const role of ["server", "client"]) {
    await fleet.operator.write(`secure/${role}/own.hcl`, "ports { dns = 8653 }");
  }
  await fleet.pushAll();
  expect(fleet.starts).toEqual(["10.1.0.1", SERVERS[0], "10.1.0.1", CLIENT]);
});

test("creates a lost cluster again only from a complete backup", SLOW, async () => {
  await using fleet = await SimFleet.running([SERVERS[0]]);
  const { operator } = fleet;
  const refusalOf = async (...args: readonly string[]): Promise<string> => {
    const before = await fleet.readEverything();
    const { stderr } = await fleet.push(["-yes", ...args]);
    expect(await fleet.readEverything()).toEqual(before);
    return stderr;
  };
  await fleet.request("PUT /v1/kv/kept", "");
  await fleet.writeRelease("next");
  const [, backup = ""] = /Saved (\S+)\./.exec(await fleet.pushAll("-release=release")) ?? [];
  expect(await refusalOf(`-restore=${backup}`)).toContain("still have their data");

  fleet.destroy(SERVERS[0]);
  fleet.add(SERVERS[0]);
  expect(await refusalOf()).toContain("Restore a backup with -restore=LOCATION");
  const { disk } = operator.platform;
  const truncated = backup.replace("secure/backups", "release");
  await disk.replace(truncated, (await disk.read(backup))?.subarray(0, -1) ?? new Uint8Array());
  expect(await refusalOf("-restore=release")).toContain("is damaged");

  await fleet.pushAll(`-restore=${backup}`);
  expect(await fleet.request("GET /v1/kv/?keys")).toContain("kept");
});

test("restores the primary datacenter, from which a second one then replicates", SLOW, async () => {
  await using fleet = await SimFleet.bare([SERVERS[0]]);
  fleet.add("10.1.0.1");
  await fleet.secure("add-datacenter", "dc2", "10.1.0.1");
  await fleet.pushAll();
  await fleet.request("PUT /v1/kv/kept", "");
  await fleet.writeRelease("next");
  await fleet.pushAll("-release=release", "server-1");
  fleet.destroy(SERVERS[0]);
  fleet.add(SERVERS[0]);
  // While the new server has no leader, the other datacenter fails to replicate, and backs off.
  await fleet.push(["-yes", "-restore=secure/backups"], { killAfter: 3 });
  await fleet.world.clock.run(200_000);

  const output = await fleet.pushAll("-restore=secure/backups");
  expect(output.match(/^Replication +\w+/gm)?.join()).toMatch(/^(Replication +ok,?)+$/);
});

test("limits its connections to a large fleet", SLOW, async () => {
  await using fleet = await SimFleet.bare([SERVERS[0]]);
  for (let number = 2; number <= 90; number += 1) {
    fleet.add(`10.0.1.${number}`);
    await fleet.secure("add-client", `-ssh=10.0.1.${number}`, `app-${number}`);
  }
  const { exitCode, stdout } = await fleet.push(["-dry-run"]);
  expect(exitCode).toBe(2);
  expect(stdout).toContain("nodes/app-90:\n");
  expect(fleet.sshCountMax).toBeLessThanOrEqual(72);
});

test("takes over 3.0.0, and revokes the shared key after the last client", SLOW, async () => {
  await using fleet = await SimFleet.running();
  const { operator, world } = fleet;
  for (const machine of fleet.machines.values()) {
    const { disk } = machine.platform;
    for (const { name } of (await disk.list(`${CONFIG}/${RECORD_DIRECTORY}`)) ?? []) {
      await disk.remove(`${CONFIG}/${RECORD_DIRECTORY}/${name}`);
    }
    await machine.preinstall(simExecutable("3.0.0"));
    await world.clock.until(machine.agent.terminate().then(() => machine.start()));
    await world.clock.run(10_000);
  }
  const shared = await keyOf(fleet, CLIENT);
  await fleet.secure("renew");
  await world.clock.until(
    updateRecord(operator.platform, "secure", () => ({ sharedKeys: [shared], pushes: [] })),
  );
  await fleet.writeRelease("next");

  fleet.sshErrors.set(CLIENT, "Connection timed out");
  expect(await fleet.push(["-yes", "-release=release"])).toMatchObject({ exitCode: 1 });
  expect(await fleet.at(SERVERS[0]).read(`${CONFIG}/cluster.hcl`)).not.toContain(shared);

  fleet.sshErrors.clear();
  expect(await fleet.pushAll("-release=release")).toMatch(
    /Finally, revoke .*Restarted nodes\/app-1\.\nRevoking .*Reloaded server-1/s,
  );
  for (const machine of fleet.machines.values()) {
    expect(await machine.read(`${CONFIG}/cluster.hcl`)).toContain(shared);
  }
  expect(await fleet.push(["-dry-run"])).toMatchObject({ exitCode: 0 });
});

test("doesn't forget a removed client that still has the shared key", SLOW, async () => {
  await using fleet = await SimFleet.running([SERVERS[0]]);
  const shared = await keyOf(fleet, CLIENT);
  await fleet.secure("renew");
  await fleet.world.clock.until(
    updateRecord(fleet.operator.platform, "secure", () => ({
      sharedKeys: [shared],
      formerKeys: {},
    })),
  );
  await fleet.secure("remove", "app-1");
  expect(await fleet.push(["-yes"])).toMatchObject({
    exitCode: 1,
    stderr: expect.stringMatching(/app-1 \(removed\):\n.*the key that the clients shared/),
  });
  await fleet.pushAll("-force", "app-1");
  await fleet.pushAll();
  expect(await fleet.at(SERVERS[0]).read(`${CONFIG}/cluster.hcl`)).toContain(shared);
});
