/** @module-tag ci */
import { expect, test } from "vitest";
import { runScripted } from "../testkit.ts";
import { SecureMachines } from "./cluster.testkit.ts";
import { initCluster, interruptWrite } from "./testkit.ts";

const SERVER = "10.0.0.1";

async function startCluster() {
  const operator = await initCluster(SERVER);
  const machines = new SecureMachines(operator);
  await machines.start(SERVER, "server-1");
  await operator.secure("create-tokens");
  const root = await operator.readManagementToken();
  const asRoot = async (path: string, body?: object) =>
    JSON.parse((await machines.send(SERVER, root, path, body)).body);
  for (const Service of ["payments", "ledger"]) {
    await asRoot("catalog/register", { Node: "n", Address: "10.0.0.9", Service: { Service } });
  }
  const query = JSON.stringify({ Name: "pay", Service: { Service: "payments" } });
  const request = { method: "POST", path: `/v1/query?token=${root}`, body: query };
  await operator.platform.clock.until(machines.agentAt(SERVER).send(request, SERVER));

  const secret = async () => (await operator.read("orders.token")).trim();
  return {
    ...operator,
    asRoot,
    secret,
    register: (service: object) => machines.send(SERVER, root, "agent/service/register", service),
    add: (...flags: string[]) => operator.secure("add-service", "orders", ...flags),
    send: async (path: string, body?: object) => machines.send(SERVER, await secret(), path, body),
    async mayList(Segment: string): Promise<boolean> {
      const body = JSON.stringify([{ Resource: "key", Segment, Access: "list" }]);
      const path = `/v1/internal/acl/authorize?token=${await secret()}`;
      const sending = machines.agentAt(SERVER).send({ method: "POST", path, body }, SERVER);
      return JSON.parse((await operator.platform.clock.until(sending)).body)[0].Allow;
    },
    accepts: (token: string) => machines.accepts(SERVER, token),
    command: (line: string) => machines.command(SERVER, root, ...line.split(" ")),
    [Symbol.asyncDispose]: () => machines[Symbol.asyncDispose](),
  };
}

test("the token registers its service, reads its settings and finds others", async () => {
  await using cluster = await startCluster();
  expect(await cluster.add("-config=config/orders")).toMatchObject({ exitCode: 0, stderr: "" });

  for (const [path, body, status] of [
    ["agent/service/register", { Name: "orders" }, 200],
    ["agent/service/register", { Name: "payments" }, 403],
    ["kv/config/orders/level", undefined, 404],
    ["kv/config/orders/level", {}, 403],
    ["kv/config/orders-admin/level", undefined, 403],
    ["kv/config/orders/.run/orders/good", {}, 403],
    ["agent/service/register", { Name: "orders", Port: 80, Connect: { SidecarService: {} } }, 200],
    ["session/create", {}, 403],
  ] as const) {
    expect((await cluster.send(path, body)).status, path).toBe(status);
  }
  expect((await cluster.send("health/service/ledger")).body).toContain("10.0.0.9");
  expect((await cluster.send("query/pay/execute")).body).toContain("10.0.0.9");
});

test("the token may list its settings, as enable_key_list_policy requires", async () => {
  await using cluster = await startCluster();
  await cluster.add("-config=config/orders");

  expect(await cluster.mayList("config/orders/")).toBe(true);
  expect(await cluster.mayList("config/")).toBe(false);
});

test("-calls limits lookups, follows a query to its service, and keeps the rest", async () => {
  await using cluster = await startCluster();
  await cluster.add("-config=a/");
  const first = await cluster.secret();

  expect((await cluster.add("-calls=pay")).stdout).toContain('key_prefix "a/"');
  await cluster.add("-config=b/");
  expect((await cluster.send("query/pay/execute")).body).toContain("10.0.0.9");
  expect((await cluster.send("health/service/ledger")).body).not.toContain("10.0.0.9");

  await cluster.add("-calls=");
  expect((await cluster.send("health/service/ledger")).body).toContain("10.0.0.9");
  expect(await cluster.secret()).toBe(first);
});

test("-calls finds a called service's sidecars, and the token gets its own certificate", async () => {
  await using cluster = await startCluster();
  const Connect = { SidecarService: {} };
  for (const Name of ["api", "other"]) await cluster.register({ Name, Port: 80, Connect });
  await cluster.add("-calls=api");

  expect((await cluster.send("health/connect/api")).body).toContain("api-sidecar-proxy");
  expect((await cluster.send("health/connect/other")).body).not.toContain("other-sidecar-proxy");
  expect((await cluster.send("agent/connect/ca/leaf/orders")).status).toBe(200);
});

test("-config can be repeated, and replaces the earlier prefixes", async () => {
  await using cluster = await startCluster();
  const listable = async () => {
    const found = [];
    for (const prefix of ["a/", "b/", "c/"]) if (await cluster.mayList(prefix)) found.push(prefix);
    return found;
  };

  await cluster.add("-config=b", "-config=a");
  await cluster.add("-calls=pay");
  expect(await listable()).toEqual(["a/", "b/"]);
  await cluster.add("-config=c");
  expect(await listable()).toEqual(["c/"]);
  await cluster.add("-config=");
  expect(await listable()).toEqual([]);
});

test("-lock allows a session and that lock, but no write to the settings", async () => {
  await using cluster = await startCluster();
  await cluster.add("-config=config/orders", "-lock=locks/orders");
  await cluster.add("-calls=pay");

  const { ID } = JSON.parse((await cluster.send("session/create", {})).body);
  expect((await cluster.send(`kv/locks/orders/.lock?acquire=${ID}`, {})).body).toContain("true");
  expect((await cluster.send("kv/locks/orders-admin/.lock", {})).status).toBe(403);
  for (const prefix of ["config", "config/orders/lock"]) {
    expect((await cluster.add(`-lock=${prefix}`)).stderr).toContain("overlaps -config");
  }

  await cluster.add("-lock=");
  expect((await cluster.send("session/create", {})).status).toBe(403);
});

test("-calls takes the DNS names that the app looks up", async () => {
  await using cluster = await startCluster();
  await cluster.add("-calls=pay.query.consul,v2.ledger.service.dc1.consul");
  expect((await cluster.send("query/pay/execute")).body).toContain("10.0.0.9");
  expect((await cluster.send("health/service/ledger")).body).toContain("10.0.0.9");
});

test("-rotate keeps all permissions, and prints how to delete the old token", async () => {
  await using cluster = await startCluster();
  await cluster.add("-config=a/");
  const old = await cluster.secret();
  const { AccessorID } = JSON.parse((await cluster.send("acl/token/self")).body);
  await cluster.command(`acl token update -accessor-id=${AccessorID} -append-service-identity=x`);

  const { stdout } = await cluster.add("-rotate");
  expect(await cluster.accepts(old)).toBe(true);
  await cluster.command(/acl token delete.*/.exec(stdout)?.[0] ?? "");
  expect(await cluster.accepts(old)).toBe(false);
  expect((await cluster.send("kv/a/level")).status).toBe(404);
  expect((await cluster.send("agent/service/register", { Name: "x" })).status).toBe(200);

  await cluster.write("orders.token", old);
  expect((await cluster.add()).stderr).toContain("was deleted");
  expect(await cluster.accepts(old)).toBe(false);
});

test("a run after a failed write creates no second token", async () => {
  await using cluster = await startCluster();
  interruptWrite(cluster.platform, 1);
  expect((await cluster.add()).stderr).toContain("Error writing orders.token");
  expect((await cluster.add()).stdout).toContain("Wrote the existing token");
  expect(await cluster.accepts(await cluster.secret())).toBe(true);
});

test("overwrites no other file, no other policy and no manual edit", async () => {
  await using cluster = await startCluster();
  for (const content of ["notes", await cluster.readManagementToken()]) {
    await cluster.write("other", content);
    expect((await cluster.add("-rotate", "-output=other")).stderr).toContain("something other");
  }

  await cluster.asRoot("acl/policy", { Name: "service-web", Rules: 'acl = "write"' });
  expect((await cluster.secure("add-service", "web")).stderr).toContain("did not create it");

  await cluster.add("-config=a/");
  const { ID, Name, Description, Rules } = await cluster.asRoot("acl/policy/name/service-orders");
  await cluster.asRoot(`acl/policy/${ID}`, { Name, Description, Rules: `${Rules}mesh = "read"` });
  expect((await cluster.add("-config=b/")).stderr).toContain("edited by hand");
  expect((await cluster.add("-config=a/", "-rotate")).stdout).toContain('mesh = "read"');
});

test.each([
  ["-rotate", "Specify one service"],
  ["a b", "Specify one service"],
  ["../a", "Invalid service name"],
  ["consul", "Invalid service name"],
  ["a -config=/", "must be a key prefix"],
  ['a -config=x"{}', "must be a key prefix"],
  ["a -lock=/", "must be a key prefix"],
  ["a -calls=*", "exact names"],
  ["a -nope", "flag provided but not defined"],
])("refuses %s", async (line, message) => {
  const result = await runScripted({ args: ["secure", "add-service", ...line.split(" ")] });
  expect(result).toMatchObject({ exitCode: 1, requests: [] });
  expect(result.stderr).toContain(message);
});
