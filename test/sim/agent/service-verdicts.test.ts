/**
 * The verdicts of `rollcall usage` on services that are found without a lookup on a server.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { startWorld, type SimAgent } from "../../../src/agent/simulation/world.testkit.ts";
import { startTestAgent } from "../../../src/agent/testkit.ts";
import { DAY_MS, type UsageReport } from "../../../src/model/index.ts";

const ROOT = "11111111-2222-4333-8444-555555555555";
const FAST = "performance { raft_multiplier = 1 } disable_coordinates = true";
/** The longest time between two full syncs. */
const SYNC_MS = 125_000;

async function send(at: SimAgent, request: string, json?: unknown, token = ROOT): Promise<string> {
  const { status, body } = await at.call(request, JSON.stringify(json), token);
  expect(status, `${request}: ${body}`).toBe(200);
  return body;
}

const ask = async (at: SimAgent, path: string, token = ROOT) =>
  JSON.parse(await send(at, `GET /v1/usage/${path}`, undefined, token)) as UsageReport;

const verdictsOf = async (at: SimAgent): Promise<string> =>
  ((await ask(at, "list?kind=service")).Verdicts ?? [])
    .map(({ Name, Verdict }) => `${Name} ${Verdict}`)
    .join(", ");

const reasonOf = async (at: SimAgent, name: string, token = ROOT) =>
  (await ask(at, `service/${name}`, token)).Verdicts?.[0]?.Reason;

const registerExternal = (at: SimAgent, Service: object, Node = "x") =>
  send(at, "PUT /v1/catalog/register", { Node, Address: "10.0.8.1", Service });

test.for(["server", "client"] as const)(
  "counts the local lookups and listings on a %s",
  async (role) => {
    await using cluster = await startWorld("s1", { hcl: FAST });
    const { clock } = cluster;
    const server = await cluster.leader();
    const agent = role === "server" ? server : await cluster.startClient(FAST);
    await clock.run(3000);
    await send(agent, "PUT /v1/agent/service/register", { Name: "web", ID: "web-1" });
    await send(agent, "PUT /v1/agent/service/register", { Name: "idle" });
    await registerExternal(server, { Service: "far" });
    const after = async (...paths: string[]): Promise<string> => {
      clock.jumpWall(31 * DAY_MS);
      for (const path of paths) await send(agent, `GET /v1/${path}`);
      if (role === "client" || paths.length === 0) await clock.run(SYNC_MS);
      return verdictsOf(server);
    };

    expect(await after("agent/health/service/name/web")).toBe("far unused, idle unused, web used");
    expect((await ask(server, "service/web")).Uses).toMatchObject([{ Node: agent.name }]);
    expect(await after("agent/health/service/id/web-1")).toBe("far unused, idle unused, web used");
    expect(await after("agent/services")).toBe("far unused, idle unknown, web unknown");
    expect(await after("catalog/node/x")).toBe("far unknown, idle unused, web unused");
    expect(await after("health/state/passing")).toBe("far unknown, idle unknown, web unknown");
    expect(await reasonOf(server, "web")).toBe(
      `A caller on ${agent.name} has listed all services, and may use it without a lookup.`,
    );
    expect((await ask(server, "service/web")).Uses).toMatchObject([
      { Node: agent.name, Kind: "listing" },
    ]);
    // The syncs of the agents, and the reports themselves, are no listings.
    expect(await after()).toBe("far unused, idle unused, web unused");
  },
);

test("a client agent reports a local lookup after an outage of the servers", async () => {
  await using cluster = await startWorld("s1", { hcl: FAST });
  const { clock } = cluster;
  const server = await cluster.leader();
  const client = await cluster.startClient(FAST);
  await clock.run(3000);
  await send(client, "PUT /v1/agent/service/register", { Name: "web" });
  await clock.until(server.stop());
  await send(client, "GET /v1/agent/health/service/name/web");
  await clock.run(SYNC_MS);
  await clock.until(server.start());
  await clock.run(SYNC_MS);
  expect(await verdictsOf(server)).toBe("web used");
});

test.for([
  ["intact", "idle unused, web used"],
  ["damaged", "idle unknown, web unknown"],
] as const)(
  "no lookup is lost in the crash of a client agent whose file is %s",
  async ([file, verdicts]) => {
    await using cluster = await startWorld("s1", { hcl: FAST });
    const { clock } = cluster;
    const server = await cluster.leader();
    const client = await cluster.startClient(FAST);
    await clock.run(3000);
    for (const Name of ["web", "idle"]) {
      await send(client, "PUT /v1/agent/service/register", { Name });
    }
    clock.jumpWall(31 * DAY_MS);
    await clock.run(SYNC_MS);
    await send(client, "GET /v1/agent/health/service/name/web");
    await clock.run(200);
    client.crash();
    await clock.run(SYNC_MS);
    expect(await verdictsOf(server)).toBe("idle unknown, web unknown");

    if (file === "damaged") {
      await clock.until(client.disk.replace("/data/lookups.json", Buffer.from("{")));
    }
    await clock.until(client.start());
    await clock.run(SYNC_MS);
    expect(await verdictsOf(server)).toBe(verdicts);

    // A reported lookup isn't reported again after the next crash.
    client.crash();
    clock.jumpWall(31 * DAY_MS);
    await clock.until(client.start());
    await clock.run(SYNC_MS);
    expect(await verdictsOf(server)).toBe("idle unused, web unused");
  },
);

test.for(["leave", "terminate"] as const)(
  "a client agent reports its last lookups before it stops: %s",
  async (how) => {
    await using cluster = await startWorld("s1", { hcl: FAST });
    const { clock } = cluster;
    const server = await cluster.leader();
    const client = await cluster.startClient(FAST);
    await clock.run(3000);
    await send(client, "PUT /v1/agent/service/register", { Name: "web" });
    await send(client, "GET /v1/agent/health/service/name/web");
    await clock.until(client[how]());
    expect((await ask(server, "service/web")).Verdicts).toMatchObject([{ Verdict: "used" }]);
  },
);

test("a prepared query of another datacenter makes its standby unknown", async () => {
  const acl = `primary_datacenter = "dc1" acl { enabled = true enable_token_replication = true tokens { initial_management = "${ROOT}" replication = "${ROOT}" } }`;
  await using cluster = await startWorld("s1", { hcl: `${FAST} ${acl}` });
  const { clock } = cluster;
  const here = await cluster.leader();
  const [there] = await cluster.start("s2", { dc: "dc2", hcl: `${FAST} ${acl}` });
  await clock.run(20_000);
  for (const Service of ["db", "idle"]) await registerExternal(here, { Service });
  const Failover = { Datacenters: ["dc1"] };
  await send(there, "POST /v1/query", { Name: "db", Service: { Service: "db", Failover } });
  await send(there, "POST /v1/query", { Name: "idle", Service: { Service: "idle" } });
  const Rules = 'service_prefix "" { policy = "read" } operator = "read" acl = "read"';
  await send(here, "PUT /v1/acl/policy", { Name: "reader", Rules });
  const token = await send(here, "PUT /v1/acl/token", { Policies: [{ Name: "reader" }] });
  const { SecretID } = JSON.parse(token) as { readonly SecretID: string };
  await clock.run(5000);
  clock.jumpWall(31 * DAY_MS);

  expect(await verdictsOf(here)).toBe("db unknown, idle unused");
  expect(await reasonOf(here, "db")).toBe("The failover of a prepared query in dc2 refers to it.");
  expect(await reasonOf(here, "idle", SecretID)).toMatch(/Only a global token with acl:write/);
  await send(there, "POST /v1/query", {
    Template: { Type: "name_prefix_match" },
    Service: { Service: "${name.full}", Failover: { NearestN: 1 } },
  });
  expect(await verdictsOf(here)).toBe("db unknown, idle unknown");
  await clock.until(there.stop());
  expect(await reasonOf(here, "db")).toMatch(/^Prepared queries in dc2 .* has not listed them/);
});

test("notifications and the checks of external nodes leave a service unused", async () => {
  await using server = await startTestAgent(
    'notify { receiver "ops" { url = "http://127.0.0.1:9/" } }',
  );
  await send(server, "PUT /v1/catalog/register", {
    Node: "x",
    Address: "10.0.8.1",
    NodeMeta: { "external-node": "true" },
    Service: { Service: "web" },
  });
  server.platform.clock.jumpWall(31 * DAY_MS);
  await server.platform.clock.run(SYNC_MS);
  expect(await reasonOf(server, "web")).toBe("");
});

test("names the token of a listing, unless that token can read no service", async () => {
  const acl = `acl { enabled = true default_policy = "deny" tokens { initial_management = "${ROOT}" } }`;
  await using server = await startTestAgent(acl);
  await registerExternal(server, { Service: "web" });
  await send(server, "PUT /v1/acl/policy", {
    Name: "web",
    Rules: 'service "web" { policy = "read" }',
  });
  const token = await send(server, "PUT /v1/acl/token", {
    Description: "proxy",
    Policies: [{ Name: "web" }],
  });
  const { SecretID } = JSON.parse(token) as { readonly SecretID: string };
  server.platform.clock.jumpWall(31 * DAY_MS);

  await send(server, "GET /v1/catalog/services", undefined, "");
  expect(await reasonOf(server, "web")).toBe("");
  await send(server, "GET /v1/catalog/services", undefined, SecretID);
  expect(await reasonOf(server, "web")).toMatch(
    /^A caller on n1 with the token "proxy" has listed/,
  );
  expect(await reasonOf(server, "web", SecretID)).toMatch(/^A caller on \(hidden\) has listed/);
});

test("a stored record that names a service makes its verdict unknown", async () => {
  await using server = await startTestAgent("");
  const names = ["aliased", "idle", "queried", "standby", "upstream"];
  for (const Service of names) await registerExternal(server, { Service });
  await send(server, "POST /v1/query", { Name: "q", Service: { Service: "Queried" } });
  const Failover = { "*": { Service: "standby" } };
  await send(server, "PUT /v1/config", { Kind: "service-resolver", Name: "db", Failover });
  const Sources = [{ Name: "*", Action: "deny" }];
  await send(server, "PUT /v1/config", { Kind: "service-intentions", Name: "*", Sources });
  await registerExternal(server, { Service: "alias", Address: "aliased.service.consul" });
  const Proxy = {
    DestinationServiceName: "idle",
    Upstreams: [{ DestinationName: "upstream", LocalBindPort: 2 }],
  };
  await registerExternal(server, { Service: "proxy", Kind: "connect-proxy", Port: 1, Proxy });
  server.platform.clock.jumpWall(31 * DAY_MS);

  const { Verdicts } = await ask(server, "list?kind=service");
  expect(Object.fromEntries((Verdicts ?? []).map(({ Name, Reason }) => [Name, Reason]))).toEqual({
    alias: "",
    aliased: "The registration of alias refers to it.",
    idle: "",
    queried: "The prepared query q refers to it.",
    standby: "The service-resolver entry db refers to it.",
    upstream: "The registration of proxy refers to it.",
  });
  expect(await reasonOf(server, "standby")).toMatch(/^The service-resolver entry/);
});

test("reports an expired token after a snapshot and a restart", async () => {
  const acl = `acl { enabled = true tokens { initial_management = "${ROOT}" } }`;
  await using cluster = await startWorld("s1", { hcl: `${FAST} ${acl}` });
  const { clock } = cluster;
  const server = await cluster.leader();
  const token = await send(server, "PUT /v1/acl/token", {
    Description: "app",
    ExpirationTTL: "24h",
  });
  const { SecretID } = JSON.parse(token) as { readonly SecretID: string };
  const expiring = async (): Promise<string> => send(server, "GET /v1/operator/reports");
  clock.jumpWall(DAY_MS + 1000);
  await clock.run(70_000);
  expect((await server.call("GET /v1/kv/a", undefined, SecretID)).status).toBe(403);
  expect(await expiring()).toContain('"Description":"app"');

  await server.call("GET /v1/snapshot", undefined, ROOT);
  await clock.until(server.stop());
  expect(Buffer.from(server.disk.peek("/data/usage.jsonl")).toString()).not.toContain(SecretID);
  await clock.until(server.start());
  await cluster.leader();
  expect(await expiring()).toContain('"Description":"app"');

  // The server still recognizes the secret, until a new token has it.
  clock.jumpWall(DAY_MS);
  await server.call("GET /v1/kv/a", undefined, SecretID);
  expect(await expiring()).toContain('"Description":"app"');
  await send(server, "PUT /v1/acl/token", { SecretID });
  expect(await expiring()).not.toContain('"Description":"app"');
});
