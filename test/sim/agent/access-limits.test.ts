/** Behavior of a complete agent that SECURITY.md describes. */
import { expect, test } from "vitest";
import { startTestAgent } from "../../../src/agent/testkit.ts";

const ROOT = "11111111-2222-4333-8444-555555555555";

/** Starts an agent whose anonymous token has these rules. */
async function startWith(Rules: string) {
  const agent = await startTestAgent(
    `acl { enabled = true default_policy = "deny" enable_key_list_policy = true tokens { master = "${ROOT}" } }`,
  );
  const plainPut = agent.put;
  const put = (path: string, body: unknown) => plainPut(`${path}?token=${ROOT}`, body);
  await put("/v1/acl/policy", { Name: "p", Rules });
  await put("/v1/acl/token/00000000-0000-0000-0000-000000000002", { Policies: [{ Name: "p" }] });
  return Object.assign(agent, { put });
}

test("get-tree lists readable keys without the access level list", async () => {
  await using agent = await startWith('key_prefix "app/" { policy = "read" }');
  await agent.put("/v1/kv/app/a", 1);
  expect((await agent.send({ path: "/v1/kv/app/?keys" })).status).toBe(403);
  const body = JSON.stringify([{ KV: { Verb: "get-tree", Key: "app/" } }]);
  expect((await agent.send({ method: "PUT", path: "/v1/txn", body })).body).toContain("app/a");
});

test("a check keeps the earlier name of its service until it is written again", async () => {
  await using agent = await startWith(
    'node "n" { policy = "read" } service "web" { policy = "read" }',
  );
  const register = (Service: string, Check?: object) =>
    agent.put("/v1/catalog/register", {
      Node: "n",
      Address: "10.0.0.1",
      Service: { ID: "x", Service },
      Check,
    });
  await register("web", { Name: "c", ServiceID: "x" });
  await register("secret");
  expect(await agent.get("/v1/health/node/n")).toMatchObject([{ ServiceName: "web" }]);
  await register("secret", { Name: "c", ServiceID: "x" });
  expect(await agent.get("/v1/health/node/n")).toEqual([]);
});

test("lists an intention whose source is readable", async () => {
  await using agent = await startWith('service "web" { policy = "read" }');
  const Sources = ["web", "api"].map((Name) => ({ Name, Action: "allow" }));
  await agent.put("/v1/config", { Kind: "service-intentions", Name: "secret", Sources });
  expect(await agent.get("/v1/connect/intentions")).toMatchObject([
    { SourceName: "web", DestinationName: "secret" },
  ]);
});

test("an alias check shows no new output after its permission was withdrawn", async () => {
  await using agent = await startWith(
    'service_prefix "" { policy = "write" } node_prefix "" { policy = "write" }',
  );
  const { clock } = agent.platform;
  await agent.put("/v1/agent/service/register", {
    Name: "db",
    Check: { TTL: "1h", Status: "passing" },
  });
  const body = JSON.stringify({ Name: "web", Check: { AliasService: "db" } });
  await agent.send({ method: "PUT", path: "/v1/agent/service/register", body });
  await clock.run(5000);
  const { ID } = (await agent.get(`/v1/acl/policy/name/p?token=${ROOT}`)) as { ID: string };
  const Rules = 'service "web" { policy = "write" } node_prefix "" { policy = "write" }';
  await agent.put(`/v1/acl/policy/${ID}`, { Name: "p", Rules });
  await agent.put("/v1/agent/check/update/service:db", { Status: "critical", Output: "password" });
  await clock.run(5000);
  expect((await agent.send({ path: "/v1/health/checks/web" })).body).toMatch(
    /^(?!.*password).*critical/s,
  );
});

test("the checks of an ID stay when another token registers it with another name", async () => {
  await using agent = await startWith('service "web" { policy = "write" }');
  const body = JSON.stringify({ ID: "db", Name: "web", Check: { CheckID: "c", TTL: "1h" } });
  await agent.send({ method: "PUT", path: "/v1/agent/service/register", body });
  await agent.put("/v1/agent/service/register", { Name: "db" });
  expect(await agent.get(`/v1/agent/checks?token=${ROOT}`)).toMatchObject({
    c: { ServiceName: "db" },
  });
});

const idOf = ({ body }: { readonly body: string }): string =>
  (JSON.parse(body) as { ID: string }).ID;

test("a denied transaction does not tell that a key is in its lock delay", async () => {
  await using agent = await startWith("");
  await agent.put("/v1/catalog/register", { Node: "n", Address: "10.0.0.1" });
  const body = JSON.stringify({ Node: "n", NodeChecks: [] });
  const Session = idOf(
    await agent.send({ method: "PUT", path: `/v1/session/create?token=${ROOT}`, body }),
  );
  const ops = [{ KV: { Verb: "lock", Key: "leader", Session } }];
  await agent.put("/v1/txn", ops);
  await agent.put(`/v1/session/destroy/${Session}`, {});
  const lock = async (path: string) =>
    (await agent.send({ method: "PUT", path, body: JSON.stringify(ops) })).body;
  expect(await lock(`/v1/txn?token=${ROOT}`)).toContain("lock delay");
  expect(await lock("/v1/txn")).toContain("Permission denied");
});

test.each([
  ["/v1/query", { Name: "payroll", Service: { Service: "web" } }],
  ["/v1/connect/intentions", { SourceName: "web", DestinationName: "payroll", Action: "allow" }],
])("a denied request to %s with an ID does not name the hidden record", async (path, record) => {
  await using agent = await startWith("");
  const body = JSON.stringify(record);
  const id = idOf(await agent.send({ method: "POST", path: `${path}?token=${ROOT}`, body }));
  for (const method of ["GET", "DELETE"] as const) {
    expect((await agent.send({ method, path: `${path}/${id}` })).body).toContain('on "<hidden>"');
  }
});

test("the filters of an event apply to hidden services", async () => {
  await using agent = await startWith('event "e" { policy = "write" }');
  await agent.put("/v1/agent/service/register", { Name: "payroll" });
  for (const start of ["pay", "tax"]) {
    await agent.send({ method: "PUT", path: `/v1/event/fire/e?service=${start}` });
  }
  await agent.platform.clock.run(1000);
  expect(await agent.get("/v1/event/list")).toMatchObject([{ ServiceFilter: "pay" }]);
});

test("sorts readable nodes by their distance from a hidden one", async () => {
  await using agent = await startWith('node_prefix "mine" { policy = "read" }');
  for (const [at, Node] of ["mine1", "mine2", "hidden"].entries()) {
    await agent.put("/v1/catalog/register", { Node, Address: "10.0.0.1" });
    await agent.put("/v1/coordinate/update", { Node, Coord: { Vec: [at, 0, 0, 0, 0, 0, 0, 0] } });
  }
  await agent.platform.clock.run(10_000);
  expect(await agent.get("/v1/catalog/nodes?near=hidden")).toMatchObject([
    { Node: "mine2" },
    { Node: "mine1" },
  ]);
});

test("a prepared query sorts by the distance from the hidden node that has an address", async () => {
  await using agent = await startWith(
    'node_prefix "mine" { policy = "read" } service "web" { policy = "read" }',
  );
  const names = ["mine1", "mine2", "mine3", "mine4", "mine5"];
  for (const [at, Node] of [...names, "hidden"].entries()) {
    const Service = { Service: "web" };
    await agent.put("/v1/catalog/register", { Node, Address: `10.0.9.${at}`, Service });
    await agent.put("/v1/coordinate/update", { Node, Coord: { Vec: [at, 0, 0, 0, 0, 0, 0, 0] } });
  }
  await agent.platform.clock.run(10_000);
  const create = { Name: "q", Service: { Service: "web" } };
  await agent.request("POST /v1/query", create, ROOT);
  const headers = { "x-forwarded-for": "10.0.9.5" };
  const { body } = await agent.send({ path: "/v1/query/q/execute?near=_ip", headers });
  expect(body.match(/mine\d|hidden/g)).toEqual(names.toReversed());
});

test("refuses a config entry with a negative index", async () => {
  await using agent = await startWith('service "web" { policy = "write" }');
  const body = JSON.stringify({ Kind: "service-defaults", Name: "web", CreateIndex: -1 });
  const response = await agent.send({ method: "PUT", path: "/v1/config", body });
  expect(response.body).toContain("must not be negative");
});

test.each([
  ["/v1/connect/intentions", "DestinationName"],
  ["/v1/config/service-defaults", "Name"],
])("%s applies a filter to the readable records only", async (list, field) => {
  await using agent = await startWith('service_prefix "web" { policy = "read" }');
  for (const Name of ["web1", "web2", "secret"]) {
    const Sources = [{ Name: "api", Action: "allow" }];
    await agent.put("/v1/config", { Kind: "service-intentions", Name, Sources });
    await agent.put("/v1/config", { Kind: "service-defaults", Name });
  }
  const pathOf = (name: string) => `${list}?filter=${field}+==+${name}`;
  expect(await agent.get(pathOf("web2"))).toMatchObject([{ [field]: "web2" }]);
  const hidden = await agent.send({ path: pathOf("secret") });
  expect(hidden.body.trim()).toBe("[]");
  expect(hidden).toEqual(await agent.send({ path: pathOf("absent") }));
});
