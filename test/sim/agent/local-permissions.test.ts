/**
 * The permissions for the services and checks of a complete agent, where those of the catalog are
 * not enough.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { headerOf } from "../../../src/http/testkit.ts";
import { simPlatform } from "../../../src/platform/sim/index.ts";
import { startTestAgent } from "../../../src/agent/testkit.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const ROOT = "11111111-2222-4333-8444-555555555555";
const LOW = "22222222-2222-4333-8444-555555555555";
const NOTHING = "33333333-2222-4333-8444-555555555555";

let agent: SimAgent;

const send = (method: string, path: string, token: string, body?: object) =>
  agent.call(`${method} ${path}`, body, token);

beforeAll(async () => {
  const tokens = `tokens { master = "${ROOT}" agent = "${ROOT}" default = "${ROOT}" }`;
  agent = await startTestAgent(`acl { enabled = true default_policy = "deny" ${tokens} }`, {
    platform: simPlatform({ seed: "permissions", hostname: "n1" }),
    argv: ["-server", "-bootstrap", "-data-dir=/data", "-bind=127.0.0.1"],
  });
  const Rules = 'service "web" { policy = "write" }';
  const policy = { Name: "low", Rules };
  while ((await send("PUT", "/v1/acl/policy", ROOT, policy)).status !== 200) {
    await agent.platform.clock.run(100);
  }
  const created = [
    ["/v1/acl/token", { SecretID: LOW, Policies: [{ Name: "low" }] }],
    ["/v1/acl/token", { SecretID: NOTHING }],
    [
      "/v1/agent/service/register",
      {
        Name: "db",
        ID: "db-1",
        Check: { CheckID: "db-check", TTL: "1h", Status: "passing" },
      },
    ],
    ["/v1/agent/check/update/db-check", { Status: "critical", Output: "password=x" }],
  ] as const;
  for (const [path, body] of created) {
    expect(await send("PUT", path, ROOT, body)).toMatchObject({ status: 200 });
  }
});
afterAll(() => agent[Symbol.asyncDispose]());

test.each([
  ["a service with the ID of another one", "service", { Name: "web", ID: "DB-1" }],
  ["a service with the ID of the servers", "service", { Name: "web", ID: "Consul" }],
  [
    "a service with the check of its node",
    "service",
    { Name: "web", Check: { CheckID: "SerfHealth", TTL: "1h" } },
  ],
  [
    "a service with the check of another one",
    "service",
    { Name: "web", Check: { CheckID: "DB-check", TTL: "1h" } },
  ],
])("a token cannot register %s", async (_, kind, body) => {
  const { status } = await send("PUT", `/v1/agent/${kind}/register`, LOW, body);
  expect(status).toBe(403);
  const services = await send("GET", "/v1/catalog/service/db", ROOT);
  expect(JSON.parse(services.body)).toHaveLength(1);
});

test("a token cannot register a check with the ID of another one", async () => {
  const register = (path: string, body: object) => send("PUT", `/v1/agent/${path}`, LOW, body);
  expect(await register("service/register", { Name: "web" })).toMatchObject({ status: 200 });
  for (const Name of [
    "DB-check",
    "SerfHealth",
    "externalNodeHealth",
    "_Node_maintenance",
    "_service_maintenance:db-1",
  ]) {
    const check = { Name, ServiceID: "web", TTL: "1h" };
    expect([Name, (await register("check/register", check)).status]).toEqual([Name, 403]);
  }
  expect(await register("service/deregister/web", {})).toMatchObject({ status: 200 });
});

test.each([
  ["of the agent", {}],
  ["in the catalog", { AliasNode: "n1" }],
])("an alias check shows no output that its token may not read: %s", async (_, fields) => {
  const aliasOutput = async (token: string): Promise<string> => {
    const Check = { CheckID: "alias", AliasService: "db-1", ...fields };
    const body = { Name: "web", Check };
    expect(await send("PUT", "/v1/agent/service/register", token, body)).toMatchObject({
      status: 200,
    });
    await agent.platform.clock.run(5_000);
    const checks = JSON.parse((await send("GET", "/v1/agent/checks", ROOT)).body) as {
      readonly alias: { readonly Status: string; readonly Output: string };
    };
    await send("PUT", "/v1/agent/service/deregister/web", ROOT);
    return `${checks.alias.Status}: ${checks.alias.Output}`;
  };
  expect(await aliasOutput(LOW)).toMatch(/^critical: (?!.*password)/);
  expect(await aliasOutput(ROOT)).toMatch(/^critical: .*password=x/);
});

test.each(["/v1/agent/service/", "/v1/agent/health/service/id/"])(
  "%s does not tell whether a denied service exists",
  async (path) => {
    const read = async (token: string, id: string): Promise<string> => {
      const { status, body } = await send("GET", path + id, token);
      return `${status} ${body.replaceAll(id, "x")}`;
    };
    for (const token of [LOW, NOTHING]) {
      expect(await read(token, "db-1")).toBe(await read(token, "absent"));
    }
    expect(await read(ROOT, "db-1")).toContain('"Service":"db"');
  },
);

test("a cached result is not returned after the token was deleted, or has other permissions", async () => {
  const ServiceIdentities = [{ ServiceName: "web" }];
  const token = { SecretID: "44444444-2222-4333-8444-555555555555", ServiceIdentities };
  const { body } = await send("PUT", "/v1/acl/token", ROOT, token);
  const { AccessorID } = JSON.parse(body) as { readonly AccessorID: string };
  await send("PUT", "/v1/agent/service/register", ROOT, { Name: "web" });
  await send("POST", "/v1/query", ROOT, { Name: "q", Service: { Service: "web" } });
  const execute = async (): Promise<string> => {
    const path = "/v1/query/q/execute?cached";
    const response = await send("GET", path, token.SecretID);
    const found = response.body.includes('"ID":"web"') ? "instance" : "nothing";
    return `${response.status} ${headerOf(response, "X-Cache")} ${found}`;
  };
  expect(await execute()).toBe("200 MISS instance");
  expect(await execute()).toBe("200 HIT instance");
  await send("PUT", `/v1/acl/token/${AccessorID}`, ROOT, { SecretID: token.SecretID });
  expect(await execute()).toBe("200 MISS nothing");
  await send("DELETE", `/v1/acl/token/${AccessorID}`, ROOT);
  expect(await execute()).toMatch(/^403 /);
});

test.each(["monitor", "metrics/stream"])(
  "the stream of %s ends within two seconds after its token was deleted",
  async (path) => {
    const { clock, network } = agent.platform;
    const policy = { Name: path.replace("/", "-"), Rules: 'agent "n1" { policy = "read" }' };
    await send("PUT", "/v1/acl/policy", ROOT, policy);
    const created = await send("PUT", "/v1/acl/token", ROOT, { Policies: [{ Name: policy.Name }] });
    const { AccessorID, SecretID } = JSON.parse(created.body) as Record<string, string>;
    const address = { host: "127.0.0.1", port: 8500 };
    const stream = await network.connect(address, { signal: new AbortController().signal });
    stream.write(`GET /v1/agent/${path}?token=${SecretID} HTTP/1.1\r\nHost: localhost\r\n\r\n`);
    stream.on("error", () => {}).resume();
    await clock.run(4100);
    expect(stream.readable).toBe(true);
    await send("DELETE", `/v1/acl/token/${AccessorID}`, ROOT);
    await clock.run(2000);
    expect(stream.readable).toBe(false);
  },
);

test("a full sync replaces records of another service that have taken the IDs of local ones", async () => {
  const Service = { ID: "web-9", Service: "other" };
  const Check = { CheckID: "web-9-check", ServiceID: "db-1" };
  const taken = { Node: "n1", SkipNodeUpdate: true, Service, Check };
  await agent.platform.clock.run(10_000);
  expect(await send("PUT", "/v1/catalog/register", ROOT, taken)).toMatchObject({ status: 200 });
  const own = { ID: "web-9", Name: "web", Check: { CheckID: "web-9-check", TTL: "1h" } };
  await send("PUT", "/v1/agent/service/register", LOW, own);
  const readChecks = async () => (await send("GET", "/v1/health/checks/web", ROOT)).body;
  expect(await readChecks()).not.toContain("web-9-check");
  await agent.platform.clock.run(180_000);
  expect(await readChecks()).toContain("web-9-check");
});

test("refuses a service whose ID differs only in case from that of another", async () => {
  const register = (ID: string) =>
    send("PUT", "/v1/agent/service/register", ROOT, { ID, Name: "twin" });
  expect(await register("twin")).toMatchObject({ status: 200 });
  expect(await register("TWIN")).toMatchObject({
    status: 400,
    body: expect.stringContaining('differs only in case from "twin"'),
  });
  expect(await register("twin")).toMatchObject({ status: 200 });
  expect(JSON.parse((await send("GET", "/v1/catalog/service/twin", ROOT)).body)).toHaveLength(1);
});

test("a deregistration at the agent removes a record of its node that only the catalog has", async () => {
  const instancesOf = async () =>
    JSON.parse((await send("GET", "/v1/catalog/service/other", ROOT)).body) as unknown[];
  await send("PUT", "/v1/catalog/register", ROOT, {
    Node: "n1",
    SkipNodeUpdate: true,
    Service: { Service: "other" },
  });
  await send("PUT", "/v1/agent/service/register", LOW, { ID: "other", Name: "web" });
  expect(await instancesOf()).toHaveLength(1);
  await send("PUT", "/v1/agent/service/deregister/other", LOW);
  expect(await instancesOf()).toEqual([]);
});
