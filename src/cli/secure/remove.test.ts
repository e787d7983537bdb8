/** `rollcall secure add-user`, `remove` and `renew -operator`, on simulated machines. */
import { expect, test } from "vitest";
import { COMMANDS } from "../registry.ts";
import { variableOf } from "./directory/index.ts";
import { copyKey, findAccepting, runWith } from "./keys.testkit.ts";
import { CLIENT, SERVERS, SimFleet } from "./push/testkit.ts";
import { initCluster, interruptWrite } from "./testkit.ts";

// Loading a command takes real time, during which virtual time would run out.
for (const name of ["catalog datacenters", "catalog nodes", "kv put"]) await COMMANDS[name]?.load();

const ONE = [SERVERS[0]];

async function readVoters(fleet: SimFleet): Promise<readonly string[]> {
  const body = await fleet.request("GET /v1/operator/raft/configuration");
  return (JSON.parse(body) as { Servers: { Node: string }[] }).Servers.map(
    ({ Node }) => Node,
  ).sort();
}

test("a person can read the catalog, and write only with a policy", async () => {
  await using fleet = await SimFleet.running(ONE);
  await fleet.secure("add-user", "alice");
  await fleet.secure("add-user", "bob", "-policy=global-management");
  const as = (user: string) => ({ folder: `secure/users/${user}`, server: SERVERS[0] });
  expect((await runWith(fleet, as("alice"), "catalog nodes")).stdout).toContain("app-1");
  expect((await runWith(fleet, as("alice"), "kv put", "a")).stderr).toContain("Permission denied");
  expect((await runWith(fleet, as("bob"), "kv put", "a")).exitCode).toBe(0);

  const before = await fleet.operator.readAll();
  expect(Object.keys(before).filter((path) => path.includes("/alice/"))).toEqual(
    ["ca.pem", "certificate.pem", "environment.sh", "key.pem"].map(
      (name) => `secure/users/alice/${name}`,
    ),
  );
  expect(before["secure/users/alice/environment.sh"]).not.toContain("operator");
  await fleet.secure("add-user", "alice");
  for (const [args, error] of [
    [["carol", "-policy=typo"], 'There is no policy named "typo"'],
    [["alice", "-policy=global-management"], "already exists with other policies"],
    [["../server-1"], "Specify a name"],
  ] as const) {
    expect((await fleet.operator.secure("add-user", ...args)).stderr).toContain(error);
  }
  expect(await fleet.operator.readAll()).toEqual(before);
});

test("revokes the tokens and all keys of a client and a person, also those before a renewal", async () => {
  await using fleet = await SimFleet.running(ONE);
  await fleet.secure("add-user", "alice");
  await copyKey(fleet, "secure/users/alice", "old-alice");
  await copyKey(fleet, "secure/nodes/app-1/tls", "old-app");
  await fleet.secure("renew");
  await fleet.pushAll();
  await copyKey(fleet, "secure/users/alice", "new-alice");
  await copyKey(fleet, "secure/nodes/app-1/tls", "new-app");
  const copies = ["old-alice", "new-alice", "old-app", "new-app"];
  for (const copy of copies) expect(await findAccepting(fleet, copy, ONE), copy).toEqual(ONE);

  const { stdout } = await fleet.operator.secure("remove", "alice", "app-1");
  expect(stdout).toContain("Removed users/alice, nodes/app-1.\n");
  expect(stdout).toContain("gossip key");
  expect(await fleet.request("GET /v1/acl/tokens")).not.toMatch(/alice|app-1/);
  await fleet.pushAll();
  for (const copy of copies) expect(await findAccepting(fleet, copy, ONE), copy).toEqual([]);
  expect(fleet.at(CLIENT).agent.isUp).toBe(false);

  await fleet.secure("add-user", "alice");
  await fleet.pushAll();
  const returned = { folder: "secure/users/alice", server: SERVERS[0] };
  expect((await runWith(fleet, returned, "catalog nodes")).exitCode).toBe(0);
});

test("deletes all tokens of a service, and never those of a namesake", async () => {
  await using fleet = await SimFleet.running(ONE);
  await fleet.secure("add-service", "app-1");
  await fleet.secure("add-service", "app-1", "-rotate");
  const ambiguous = "app-1 is ambiguous. Use nodes/app-1 or services/app-1.\n";
  expect((await fleet.operator.secure("remove", "app-1")).stderr).toBe(ambiguous);
  await fleet.secure("remove", "services/app-1");
  expect((await fleet.operator.secure("remove", "app-1")).stderr).toBe(ambiguous);
  const tokens = await fleet.request("GET /v1/acl/tokens");
  expect(tokens).not.toContain("Service app-1");
  expect(tokens).toContain("Agent app-1");
});

test(
  "takes the leader out of Raft, although the shell points to it",
  { tags: "extended" },
  async () => {
    await using fleet = await SimFleet.running();
    await fleet.secure("remove", "app-1");
    const leader = JSON.parse(await fleet.request("GET /v1/status/leader")) as string;
    const address = leader.replace(":8300", "");
    const node = `server-${address.at(-1)}`;
    await copyKey(fleet, `secure/${node}/tls`, "stolen");
    const { host } = fleet.operator.platform;
    host.setEnv("CONSUL_HTTP_ADDR", `https://${address}:8501`);
    host.setEnv("CONSUL_HTTP_TOKEN", await fleet.operator.readManagementToken());
    host.setEnv("CONSUL_CACERT", "secure/operator/ca.pem");
    host.setEnv("CONSUL_CLIENT_CERT", "secure/operator/certificate.pem");
    host.setEnv("CONSUL_CLIENT_KEY", "secure/operator/key.pem");

    await fleet.secure("remove", node);
    expect(fleet.at(address).agent.isUp).toBe(false);
    expect(await readVoters(fleet)).toEqual(
      ["server-1", "server-2", "server-3"].filter((one) => one !== node),
    );
    expect(await fleet.request("GET /v1/agent/members")).not.toContain(node);
    await fleet.pushAll();
    expect(await findAccepting(fleet, "stolen", SERVERS)).toEqual([]);
  },
);

test("removes a dead server, but no living one whose stop would cost the quorum", async () => {
  await using fleet = await SimFleet.running();
  fleet.destroy(SERVERS[0]);
  const before = await fleet.operator.readAll();
  expect((await fleet.operator.secure("remove", "server-2")).stderr).toContain(
    "Can't stop server-2",
  );
  expect(await fleet.operator.readAll()).toEqual(before);
  expect(fleet.at(SERVERS[1]).agent.isUp).toBe(true);

  await fleet.secure("remove", "server-1");
  expect(await readVoters(fleet)).toEqual(["server-2", "server-3"]);
  await fleet.secure("remove", "server-1");
});

test(
  "finishes when it is repeated after an interruption at each write",
  { tags: "extended" },
  async () => {
    await using fleet = await SimFleet.running(ONE);
    for (let number = 1, isInterrupted = true; isInterrupted; number += 1) {
      await fleet.secure("add-user", `u${number}`);
      await copyKey(fleet, `secure/users/u${number}`, "copy");
      const { replace } = fleet.operator.platform.disk;
      interruptWrite(fleet.operator.platform, number);
      isInterrupted = (await fleet.operator.secure("remove", `u${number}`)).exitCode !== 0;
      expect(isInterrupted || number > 2).toBe(true);
      fleet.operator.platform.disk.replace = replace;

      await fleet.secure("remove", `u${number}`);
      await fleet.pushAll();
      expect(await findAccepting(fleet, "copy", ONE)).toEqual([]);
      const token = variableOf(
        await fleet.operator.read("copy/environment.sh"),
        "CONSUL_HTTP_TOKEN",
      );
      expect(await fleet.request("GET /v1/acl/tokens")).not.toContain(token);
    }
  },
);

test("refuses to delete the token with which it runs", async () => {
  await using fleet = await SimFleet.running(ONE);
  await fleet.secure("add-user", "bob", "-policy=global-management");
  const bob = { folder: "secure/users/bob", server: SERVERS[0] };
  expect((await runWith(fleet, bob, "secure remove", "bob")).stderr).toContain(
    "would lock you out",
  );
});

test.each([
  [["operator"], "would lock you out"],
  [["server-1", "server-2"], "dc1 would have no server left"],
  [["server-1", "typo"], "no server, client or person named typo"],
])("remove -offline %j changes nothing: %s", async (names, error) => {
  const { secure, readAll } = await initCluster("10.0.0.1", "10.0.0.2");
  const before = await readAll();
  expect((await secure("remove", "-offline", ...names)).stderr).toContain(error);
  expect(await readAll()).toEqual(before);
});

test("three commands restore a cluster whose servers are all lost", async () => {
  await using fleet = await SimFleet.running(ONE);
  await fleet.request("PUT /v1/kv/color", "blue");
  await fleet.writeRelease("next");
  // An upgrade saves a backup on the operator's machine.
  await fleet.pushAll("-release=release");
  fleet.destroy(SERVERS[0]);
  fleet.add("10.0.0.5");

  await fleet.secure("add-server", "-offline", "10.0.0.5");
  await fleet.secure("remove", "-offline", "server-1");
  await fleet.pushAll("-restore=secure/backups", "-release=release");
  expect(await fleet.request("GET /v1/kv/color?raw")).toContain("blue");
  expect(await fleet.request("GET /v1/acl/tokens")).not.toContain("Agent server-1");
});

test("renew -operator and a new management token make a leaked folder useless", async () => {
  await using fleet = await SimFleet.running(ONE);
  await copyKey(fleet, "secure/operator", "leaked");
  await fleet.operator.platform.disk.rename("secure/authority", "usb");
  await fleet.secure("renew", "-operator");
  await fleet.secure("replace-management-token");
  await fleet.pushAll();
  expect(await findAccepting(fleet, "leaked", ONE)).toEqual([]);
  expect(await findAccepting(fleet, "secure/operator", ONE)).toEqual(ONE);
});
