/**
 * Settings that exist for the time when servers are unreachable, with ACLs that deny.
 *
 * @module-tag extended
 */
import { describe, expect, test } from "vitest";
import { query, showMessage } from "../../../src/dns/testkit.ts";
import { headerOf } from "../../../src/http/testkit.ts";
import { readText } from "../../../src/agent/testkit.ts";
import {
  startWorld,
  type SimWorld,
  type SimAgent,
} from "../../../src/agent/simulation/world.testkit.ts";
// Before the simulated clock starts: loading takes real time.
import "../../../src/agent/calls/cache-file.ts";

const ROOT = "11111111-1111-4111-8111-111111111111";
const TOKEN = "22222222-2222-4222-8222-222222222222";
const acl = (more: string): string => `connect { enabled = true }
  acl { enabled = true, default_policy = "deny", ${more} }`;

function connect(world: SimWorld, agent: SimAgent, token: string) {
  const send = (method: string, path: string, body?: object, control = "") => {
    const headers = {
      "X-Consul-Token": token,
      ...(control !== "" && { "Cache-Control": control }),
    };
    const request = { method, path, headers, ...(body && { body: JSON.stringify(body) }) };
    return world.clock.until(agent.send(request));
  };
  return {
    send,
    get: (path: string, control = "") => send("GET", path, undefined, control),
    dig: async (name: string): Promise<string> => {
      const { signal } = new AbortController();
      const address = { host: agent.host, port: 8600 };
      const sent = agent.platform.network.exchangeDatagram(address, query(name, "A"), { signal });
      const { rcode, answer } = showMessage(await world.clock.until(sent));
      return answer[0]?.split(/\s/).at(-1) ?? rcode;
    },
  };
}

/**
 * Starts a server with the service `db`, and a client agent whose token may read the catalog and
 * act as `db`.
 */
async function startDatacenter(hcl: string, downPolicy = "extend-cache") {
  const cluster = await startWorld("s1", { hcl: acl(`tokens { initial_management = "${ROOT}" }`) });
  const server = await cluster.leader();
  const { clock, network } = cluster;
  await clock.run(1000);
  const root = connect(cluster, server, ROOT);
  const Rules = `node_prefix "" { policy = "read" } query_prefix "" { policy = "read" }
    service_prefix "" { policy = "read" } service "db" { policy = "write" }`;
  await root.send("PUT", "/v1/acl/policy", { Name: "p", Rules });
  await root.send("PUT", "/v1/acl/token", { SecretID: TOKEN, Policies: [{ Name: "p" }] });
  const register = (Address: string) =>
    root.send("PUT", "/v1/catalog/register", { Node: "x", Address, Service: { Service: "db" } });
  await register("10.9.0.1");
  await root.send("POST", "/v1/query", { Name: "q", Service: { Service: "db" } });
  const intention = { SourceName: "web", DestinationName: "db", Action: "allow" };
  await root.send("POST", "/v1/connect/intentions", intention);
  const tokens = `down_policy = "${downPolicy}", tokens { dns = "${TOKEN}" }`;
  const client = await cluster.startClient(`${acl(tokens)}\n${hcl}`);
  await clock.run(3000);
  return {
    ...connect(cluster, client, TOKEN),
    anonymous: connect(cluster, client, ""),
    root,
    clock,
    register,
    client,
    /** Returns the connections to the new agent. */
    restartClient: async (token = TOKEN) =>
      connect(cluster, await cluster.restart(cluster.agent("c1")), token),
    stopServer: () => clock.until(server.stop()),
    cut: () => network.links.partition([client.host], [server.host]),
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

const HEALTH = "/v1/health/service/db?cached";
const CATALOG_PATHS = [
  ...["service", "connect", "ingress"].map((kind) => `/v1/health/${kind}/db?cached`),
  ...["service/db", "connect/db", "services", "datacenters"].map((x) => `/v1/catalog/${x}?cached`),
  "/v1/health/service/db?cached&passing",
  "/v1/query/q/execute?cached",
];
const NAMES = ["db.service.consul", "x.node.consul", "q.query.consul"];

describe("?cached", () => {
  test.for(["health", "catalog"])(
    "reports the true age of a %s result while the agent tries three silent servers",
    async (kind) => {
      await using world = await startWorld("s1 s2 s3 c1");
      await world.leader();
      await world.clock.run(15_000);
      const client = world.agent("c1");
      const readAgeS = async (): Promise<number> => {
        const response = await connect(world, client, "").get(`/v1/${kind}/service/consul?cached`);
        return Number(headerOf(response, "Age"));
      };
      await readAgeS();
      await world.clock.run(60_000);
      expect(await readAgeS(), "without changes").toBe(0);

      const servers = ["s1", "s2", "s3"].map((name) => world.agent(name).host);
      const cut = world.network.links.partition([client.host], servers);
      await world.clock.run(15_000);
      for (let cutS = 15; cutS <= 60; cutS += 5) {
        expect(await readAgeS()).toBeGreaterThanOrEqual(cutS);
        await world.clock.run(5000);
      }

      cut[Symbol.dispose]();
      await world.clock.run(120_000);
      expect(await readAgeS(), "after the cut").toBe(0);
    },
  );

  test("returns the last result of each endpoint after a minute without servers", async () => {
    await using dc = await startDatacenter("");
    const paths = [
      ...CATALOG_PATHS,
      "/v1/discovery-chain/db?cached",
      "/v1/connect/intentions/match?cached&by=destination&name=db",
      "/v1/agent/connect/ca/roots",
      "/v1/agent/connect/ca/leaf/db",
    ];
    const before = new Map<string, string>();
    for (const path of paths) before.set(path, (await dc.get(path)).body);
    expect(before.get(HEALTH)).toContain("10.9.0.1");
    dc.cut();
    // The age starts when the agent notices the outage, within a minute.
    await dc.clock.run(105_000);
    for (const path of paths) {
      const response = await dc.get(path);
      const { status, body } = response;
      expect([path, status, headerOf(response, "X-Cache")]).toEqual([path, 200, "HIT"]);
      expect(body).toBe(before.get(path));
      expect(Number(headerOf(response, "Age")), path).toBeGreaterThan(40);
    }
    expect((await dc.get("/v1/health/service/db")).status).toBe(500);
    expect((await dc.anonymous.get(HEALTH)).status).toBe(500);
    expect((await dc.get(HEALTH, "max-age=30")).status).toBe(500);
    expect((await dc.get(HEALTH, "must-revalidate")).status).toBe(500);
    expect((await dc.get(`${HEALTH}&max_stale=30s`)).status).toBe(500);
    expect((await dc.get(HEALTH, "max-age=30, stale-if-error=300")).status).toBe(200);
  });

  test.each([
    ["extend-cache", 200],
    ["async-cache", 200],
    ["allow", 200],
    ["deny", 500],
  ])("follows acl.down_policy = %s", async (policy, status) => {
    await using dc = await startDatacenter("", policy);
    await dc.get(HEALTH);
    dc.cut();
    await dc.clock.run(60_000);
    expect((await dc.get(HEALTH)).status).toBe(status);
  });

  test("refuses a token at once after its deletion", async () => {
    await using dc = await startDatacenter("");
    expect((await dc.get(HEALTH)).status).toBe(200);
    const { AccessorID } = JSON.parse((await dc.get("/v1/acl/token/self")).body) as {
      readonly AccessorID: string;
    };
    await dc.root.send("DELETE", `/v1/acl/token/${AccessorID}`);
    await dc.clock.run(1000);
    expect((await dc.get(HEALTH)).status).toBe(403);
  });
});

test("authorizes connections after a minute without servers", async () => {
  await using dc = await startDatacenter("");
  const { TrustDomain } = JSON.parse((await dc.get("/v1/agent/connect/ca/roots")).body) as {
    readonly TrustDomain: string;
  };
  const authorize = async (source: string): Promise<unknown> => {
    const ClientCertURI = `spiffe://${TrustDomain}/ns/default/dc/dc1/svc/${source}`;
    const request = { Target: "db", ClientCertURI };
    return (await dc.send("POST", "/v1/agent/connect/authorize", request)).body;
  };
  await authorize("web");
  dc.cut();
  await dc.clock.run(60_000);
  expect(await authorize("web")).toContain('"Authorized":true');
  expect(await authorize("other")).toContain('"Authorized":false');
});

test("authorizes by the intentions that a client has read, before the cache is refreshed", async () => {
  await using dc = await startDatacenter(
    "cache { entry_fetch_rate = 0.01, entry_fetch_max_burst = 1 }",
  );
  const { TrustDomain } = JSON.parse((await dc.get("/v1/agent/connect/ca/roots")).body) as {
    readonly TrustDomain: string;
  };
  const request = {
    Target: "db",
    ClientCertURI: `spiffe://${TrustDomain}/ns/default/dc/dc1/svc/web`,
  };
  const authorize = async () =>
    (await dc.send("POST", "/v1/agent/connect/authorize", request)).body;
  const set = (source: string, Action: string) =>
    dc.root.send("PUT", `/v1/connect/intentions/exact?source=${source}&destination=db`, { Action });
  await authorize();
  // This change uses up the burst.
  await set("other", "deny");
  await dc.clock.run(1000);
  await set("web", "deny");
  expect(await authorize()).toContain('"Authorized":true');
  await dc.get("/v1/connect/intentions/match?by=destination&name=db");
  expect(await authorize()).toContain('"Authorized":false');
});

describe("dns_config.use_cache", () => {
  test("follows changes, and answers within a second throughout an outage", async () => {
    await using dc = await startDatacenter("dns_config { use_cache = true }");
    for (const name of NAMES) expect(await dc.dig(name)).toBe("10.9.0.1");
    await dc.register("10.9.0.2");
    await dc.clock.run(1000);
    for (const name of NAMES) expect(await dc.dig(name)).toBe("10.9.0.2");
    // The permissions of the token expire when the outage begins.
    await dc.clock.run(30_000);
    dc.cut();
    for (let round = 0; round < 12; round += 1) {
      for (const name of NAMES) {
        const since = dc.clock.now();
        expect(await dc.dig(name)).toBe("10.9.0.2");
        expect(dc.clock.now() - since).toBeLessThan(1100);
      }
      await dc.clock.run(5000);
    }
  });

  test("returns no result that is older than dns_config.cache_max_age", async () => {
    await using dc = await startDatacenter('dns_config { use_cache = true, cache_max_age = "2m" }');
    for (const name of NAMES) await dc.dig(name);
    dc.cut();
    await dc.clock.run(60_000);
    for (const name of NAMES) expect(await dc.dig(name)).toBe("10.9.0.1");
    await dc.clock.run(120_000);
    for (const name of NAMES) expect(await dc.dig(name)).toBe("SERVFAIL");
  });
});

describe("cache.persist", () => {
  const PERSIST = 'dns_config { use_cache = true } cache { persist = "24h" }';
  const FILE = "/data/agent-cache.json";

  test.each(["stopServer", "cut"] as const)(
    "answers DNS and ?cached within 2 s after a restart without servers: %s",
    async (fault) => {
      await using dc = await startDatacenter(PERSIST);
      const before = new Map<string, string>();
      for (const path of CATALOG_PATHS) before.set(path, (await dc.get(path)).body);
      for (const name of [...NAMES, "none.service.consul", "db.virtual.consul"]) await dc.dig(name);
      await dc.get("/v1/connect/intentions/match?cached&by=destination&name=db");
      await dc[fault]();
      await dc.clock.run(100_000);
      const { dig, get } = await dc.restartClient();
      const since = dc.clock.now();
      for (const name of NAMES) expect(await dig(name)).toBe("10.9.0.1");
      expect(await dig("none.service.consul")).toBe("NXDOMAIN");
      expect(await dig("db.virtual.consul")).toBe("240.0.0.1");
      expect(dc.clock.now() - since).toBeLessThan(2000);
      expect(await dig("new.service.consul")).toBe("SERVFAIL");
      for (const path of CATALOG_PATHS) {
        const response = await get(path);
        expect([path, response.body]).toEqual([path, before.get(path)]);
        expect(Number(headerOf(response, "Age")), path).toBeGreaterThan(70);
      }
      expect((await get("/v1/connect/intentions/match?cached&by=destination&name=db")).status).toBe(
        500,
      );
      expect((await get("/v1/health/service/db")).status).toBe(500);
      expect(await readText(dc.client.platform, FILE)).not.toContain(TOKEN);
      expect((await (await dc.restartClient(ROOT)).get(HEALTH)).status).toBe(500);
    },
  );

  test("keeps the failing instances of a service that fails open", async () => {
    await using dc = await startDatacenter(PERSIST);
    const Check = { Name: "wrong", Status: "critical", ServiceID: "db" };
    await dc.root.send("PUT", "/v1/catalog/register", { Node: "x", Address: "10.9.0.1", Check });
    const entry = { Kind: "service-defaults", Name: "db", Meta: { "fail-open": "true" } };
    await dc.root.send("PUT", "/v1/config", entry);
    expect(await dc.dig("db.service.consul")).toBe("10.9.0.1");
    dc.cut();
    const { dig } = await dc.restartClient();
    const since = dc.clock.now();
    expect(await dig("db.service.consul")).toBe("10.9.0.1");
    expect(dc.clock.now() - since).toBeLessThan(2000);
  });

  test("returns the answer of a server after a restart, also an empty one", async () => {
    await using dc = await startDatacenter(PERSIST);
    await dc.dig("db.service.consul");
    await dc.clock.run(10_000);
    const { dig } = await dc.restartClient();
    await dc.root.send("PUT", "/v1/catalog/deregister", { Node: "x" });
    expect(await readText(dc.client.platform, FILE)).toContain("Reply");
    expect(await dig("db.service.consul")).toBe("NXDOMAIN");
  });

  test("discards the results of a token whose policy changes", async () => {
    await using dc = await startDatacenter(PERSIST);
    await dc.get("/v1/query/q/execute?cached");
    const { get } = await dc.restartClient();
    const { ID } = JSON.parse((await dc.root.get("/v1/acl/policy/name/p")).body) as { ID: string };
    await dc.root.send("PUT", `/v1/acl/policy/${ID}`, { Name: "p", Rules: "" });
    await dc.clock.run(31_000);
    await get(HEALTH);
    await dc.stopServer();
    const restarted = await dc.restartClient();
    expect((await restarted.get(HEALTH)).body).toBe("[]");
    expect((await restarted.get("/v1/query/q/execute?cached")).status).toBe(500);
  });

  test("saves nothing with acl.down_policy = deny", async () => {
    await using dc = await startDatacenter(PERSIST, "deny");
    await dc.get(HEALTH);
    await dc.restartClient();
    expect(await dc.client.platform.disk.read(FILE)).toBeUndefined();
  });
});

describe("DNS without a cached result", () => {
  test.each([
    ["stopServer", ""],
    ["cut", ""],
    ["cut", "dns_config { use_cache = true }"],
  ] as const)("fails within 2 s while no server responds: %s %s", async (fault, hcl) => {
    await using dc = await startDatacenter(hcl);
    await dc.dig("x.node.consul");
    await dc[fault]();
    for (let round = 0; round < 10; round += 1) {
      const since = dc.clock.now();
      expect(await dc.dig("db.service.consul")).toBe("SERVFAIL");
      expect(dc.clock.now() - since).toBeLessThan(2000);
      await dc.clock.run(2000);
    }
  });

  test("waits for an election, because a server responds", async () => {
    await using cluster = await startWorld("s1 s2 s3", {
      hcl: "performance { raft_multiplier = 3 }",
    });
    const leader = await cluster.leader();
    const client = await cluster.startClient("dns_config { allow_stale = false }");
    const { clock } = cluster;
    await clock.run(5000);
    await clock.until(leader.stop());
    const since = clock.now();
    expect(await connect(cluster, client, "").dig("c1.node.consul")).toBe(client.host);
    expect(clock.now() - since).toBeGreaterThan(2000);
  });
});

test("a follower without a leader returns no result that is older than a limit of staleness", async () => {
  const hcl = 'discovery_max_stale = "30s", dns_config { max_stale = "30s" }';
  await using cluster = await startWorld("s1 s2 s3", { hcl });
  const leader = await cluster.leader();
  const { clock, network } = cluster;
  await clock.run(5000);
  const follower = cluster.servers.find((agent) => agent !== leader) ?? leader;
  const others = cluster.servers.filter((agent) => agent !== follower).map(({ host }) => host);
  const { get, dig } = connect(cluster, follower, "");
  const ask = async () => [
    (await get("/v1/catalog/nodes")).status,
    (await get("/v1/kv/a?max_stale=30s")).status,
    await dig(`${leader.name}.node.consul`),
    (await get("/v1/catalog/nodes?stale")).status,
  ];
  network.links.partition([follower.host], others);
  await clock.run(15_000);
  expect(await ask()).toEqual([200, 404, leader.host, 200]);
  await clock.run(45_000);
  expect(await ask()).toEqual([500, 500, "SERVFAIL", 200]);
  // The cache reports the age of the follower's state.
  await get("/v1/catalog/services?cached");
  expect(Number(headerOf(await get("/v1/catalog/services?cached"), "Age"))).toBeGreaterThan(60);
});
