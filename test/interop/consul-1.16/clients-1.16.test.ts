/**
 * Tests a client agent of Consul 1.16 with Rollcall servers, and the reverse, with ACLs, TLS and a
 * second datacenter. The recorded counterparts are in src/server/grpc/ and
 * src/rpc/recorded-calls-1.16.test.ts.
 *
 * @module-tag consul-1_16
 */
import { beforeAll, describe, expect, test } from "vitest";
import {
  Certificates,
  Cluster,
  DEADLINE_MS,
  eventually,
  http,
  nextAddress,
  Program,
  PROGRAMS,
  run,
  startCluster,
  type HttpResponse,
} from "../harness/index.ts";

const ROOT = "11111111-2222-3333-4444-555555555555";

interface Instance {
  readonly Node: { readonly Node: string };
  readonly Checks: readonly { readonly Status: string }[];
}
const summaryOf = (instances: unknown): string =>
  (instances as readonly Instance[])
    .map(({ Node, Checks }) => `${Node.Node} ${Checks[0]?.Status}`)
    .join();

describe.each([
  { servers: "rollcall", client: "consul-1.16" },
  { servers: "consul-1.16", client: "rollcall" },
] as const)("a client of $client with servers of $servers", ({ servers, client }) => {
  const [S1, CLIENT] = [nextAddress(), nextAddress()];
  const isStreaming = client === "consul-1.16";
  let cluster: Cluster;

  const get = (at: string, path: string, token = ROOT): Promise<HttpResponse> =>
    http(at, path, { headers: { "X-Consul-Token": token } });
  async function put(path: string, body: unknown, at = S1): Promise<Record<string, string>> {
    const headers = { "X-Consul-Token": ROOT };
    const response = await http(at, path, { method: "PUT", headers, body: JSON.stringify(body) });
    expect(response.status, response.body).toBe(200);
    return response.json() as Record<string, string>;
  }
  const register = (Service: string, Node: string, Status = "passing", Datacenter = "dc1") =>
    put("/v1/catalog/register", {
      Datacenter,
      Node,
      Address: `10.0.0.${Node.at(-1)}`,
      Service: { Service, Port: 80 },
      Check: { Name: Service, ServiceID: Service, Status },
    });
  /**
   * Follows a path of the client with blocking queries, until it has these instances. No result
   * may be empty.
   */
  async function waitForInstances(path: string, expected: string, token = ROOT): Promise<void> {
    for (let index = "1"; ;) {
      const response = await get(CLIENT, `${path}&index=${index}&wait=2m`, token);
      expect(response.status, response.body).toBe(200);
      if (isStreaming) expect(response.headers["x-consul-query-backend"]).toBe("streaming");
      const summary = summaryOf(response.json());
      if (summary === expected) return;
      expect(summary).not.toBe("");
      expect(response.headers["x-consul-index"], summary).not.toBe(index);
      index = String(response.headers["x-consul-index"]);
    }
  }

  beforeAll(async () => {
    const certificates = new Certificates();
    await certificates.createCa();
    await certificates.create("server");
    await certificates.create("server", "dc2");
    await certificates.create("client");
    const secure = (files: string, tokens: string): string => `-hcl=
      primary_datacenter = "dc1"
      acl { enabled = true default_policy = "deny" tokens { agent = "${ROOT}" ${tokens} } }
      tls {
        defaults { ${certificates.ca} ${files} verify_outgoing = true }
        internal_rpc { verify_incoming = true verify_server_hostname = true }
      }
      dns_config { use_cache = true }`;
    const primary = secure(certificates.files("server"), `initial_management = "${ROOT}"`);
    cluster = new Cluster({
      servers: [{ implementation: servers, address: S1 }, servers],
      serverFlags: [primary, "-hcl=performance { raft_multiplier = 5 }"],
      clients: [{ implementation: client, address: CLIENT }],
      clientFlags: [secure(certificates.files("client"), "")],
    });
    const far = await startCluster({
      servers: [servers],
      dc: "dc2",
      joinWan: cluster,
      flags: [secure(certificates.files("server", "dc2"), `replication = "${ROOT}"`)],
    });
    await cluster.waitForLeader();
    await eventually("dc2 accepts writes", () => register("up", "n0", "passing", "dc2"), Boolean);
    return async () => {
      await Promise.all([cluster, far].map((one) => one[Symbol.asyncDispose]()));
      certificates[Symbol.dispose]();
    };
  });

  test.each([
    ["blocking", "dc1", ""],
    ["cached", "dc1", "cached"],
    ["remote", "dc2", ""],
  ])("%s queries see each change of a service", async (name, datacenter, option) => {
    const path = `/v1/health/service/${name}?dc=${datacenter}&${option}`;
    await register(name, "n1", "passing", datacenter);
    await eventually(
      "the first instance",
      async () => summaryOf((await get(CLIENT, `${path}&index=1`)).json()),
      (summary) => summary === "n1 passing",
    );
    const changes = {
      "n1 passing,n2 passing": () => register(name, "n2", "passing", datacenter),
      "n1 critical,n2 passing": () => register(name, "n1", "critical", datacenter),
      "n2 passing": () => put("/v1/catalog/deregister", { Datacenter: datacenter, Node: "n1" }),
    };
    for (const [expected, change] of Object.entries(changes)) {
      await Promise.all([waitForInstances(path, expected), change()]);
    }
  });

  test("a watch sees a new instance", async () => {
    await register("watched", "n3");
    await using watch = new Program(
      [PROGRAMS["consul-1.16"], "watch", "-type=service", "-service=watched", "cat"],
      { CONSUL_HTTP_ADDR: `${CLIENT}:8500`, CONSUL_HTTP_TOKEN: ROOT },
    );
    await expect.poll(() => watch.output, { timeout: DEADLINE_MS }).toContain('"n3"');
    await register("watched", "n4");
    await expect.poll(() => watch.output, { timeout: DEADLINE_MS }).toContain('"n4"');
  });

  test(
    "DNS with use_cache follows the instances, and the permissions of the anonymous token",
    { tags: ["dig"] },
    async () => {
      const dig = ["dig", "+short", "+tries=1", `@${CLIENT}`, "-p", "8600", "named.service.consul"];
      const lookUp = () =>
        expect.poll(async () => (await run(dig)).stdout, { timeout: DEADLINE_MS });
      await register("named", "n5");
      expect((await run(dig)).stdout).toBe("");
      const Rules = 'node_prefix "" { policy = "read" } service "named" { policy = "read" }';
      const { ID } = await put("/v1/acl/policy", { Name: "dns", Rules });
      await put("/v1/acl/token/00000000-0000-0000-0000-000000000002", { Policies: [{ ID }] });
      // Without streaming, the cache learns of new permissions with the next change.
      if (!isStreaming) await register("named", "n5", "warning");
      await lookUp().toBe("10.0.0.5\n");
      await register("named", "n6");
      await register("named", "n5", "critical");
      await lookUp().toBe("10.0.0.6\n");
    },
  );

  test("a token sees only the instances that it may read, until it is deleted", async () => {
    const Rules = 'node "n7" { policy = "read" } service "secret" { policy = "read" }';
    const { ID } = await put("/v1/acl/policy", { Name: "one-node", Rules });
    const { AccessorID, SecretID = "" } = await put("/v1/acl/token", { Policies: [{ ID }] });
    await register("secret", "n7");
    await register("secret", "n8");
    const path = "/v1/health/service/secret?";
    const read = () => get(CLIENT, `${path}index=1&wait=1s`, SecretID);
    await eventually("n7", read, (one) => summaryOf(one.json()) === "n7 passing");
    await register("secret", "n8", "warning");
    await Promise.all([
      waitForInstances(path, "n7 warning", SecretID),
      register("secret", "n7", "warning"),
    ]);
    const catalog = await get(CLIENT, "/v1/catalog/service/secret", SecretID);
    expect(catalog.headers["x-consul-results-filtered-by-acls"]).toBe("true");
    const headers = { "X-Consul-Token": ROOT };
    await http(S1, `/v1/acl/token/${AccessorID}`, { method: "DELETE", headers });
    const refused = await eventually("the refusal", read, ({ status }) => status === 403);
    expect(refused.body).toContain("ACL not found");
  });

  test("returns no local instances for a peer", async () => {
    await register("local", "n9");
    const response = await get(CLIENT, "/v1/health/service/local?peer=other&index=1&wait=1s");
    expect([response.status, response.json()]).toEqual([200, []]);
  });

  test("operators get the usage, the state of autopilot and an overview of the catalog", async () => {
    const read = async (path: string): Promise<unknown> => (await get(CLIENT, path)).json();
    expect(await read("/v1/operator/usage?global")).toMatchObject({
      Usage: {
        dc1: { Services: expect.any(Number) as number },
        dc2: { Nodes: expect.any(Number) as number },
      },
    });
    const state = () => read("/v1/operator/autopilot/state") as Promise<{ Servers: object }>;
    const servers = async () => Object.values((await state()).Servers) as readonly object[];
    const Meta = expect.objectContaining({ "consul-version": "1.16.4" }) as object;
    await expect
      .poll(servers, { timeout: DEADLINE_MS })
      .toContainEqual(expect.objectContaining({ Status: "leader", NodeStatus: "alive", Meta }));
    // Consul's leader computes it every 10 s.
    await expect
      .poll(() => read("/v1/internal/ui/catalog-overview"), { timeout: DEADLINE_MS })
      .toHaveProperty(
        "Services",
        expect.arrayContaining([expect.objectContaining({ Name: "consul", Total: 2 })]),
      );
    expect((await get(CLIENT, "/v1/internal/ui/catalog-overview", "")).status).toBe(403);
  });

  test("transfers the leadership, if the token may", async () => {
    const path = "/v1/operator/raft/transfer-leader";
    const before = await cluster.waitForLeader();
    const denied = await http(CLIENT, path, { method: "POST" });
    expect([denied.status, denied.body]).toEqual([403, expect.stringContaining("operator:write")]);
    const headers = { "X-Consul-Token": ROOT };
    const response = await http(CLIENT, path, { method: "POST", headers });
    expect([response.status, response.json()]).toEqual([200, { Success: true }]);
    await expect
      .poll(async () => (await cluster.waitForLeader()).name, { timeout: DEADLINE_MS })
      .not.toBe(before.name);
  });

  if (!isStreaming) return;
  test("creates and reads a peering", async () => {
    expect((await get(CLIENT, "/v1/peerings")).json()).toEqual([]);
    expect((await get(CLIENT, "/v1/peering/other")).status).toBe(404);
    const headers = { "X-Consul-Token": ROOT };
    const body = '{"PeerName":"other","ServerExternalAddresses":["10.0.0.1:8503"]}';
    await http(CLIENT, "/v1/peering/token", { method: "POST", headers, body });
    expect((await get(CLIENT, "/v1/peering/other")).json()).toMatchObject({ State: "PENDING" });
  });
});

test.each([
  { server: "rollcall", client: "consul-1.16" },
  { server: "consul-1.16", client: "rollcall" },
] as const)(
  "a client of $client repeats reads that a server of $server limits",
  async ({ server, client }) => {
    await using cluster = await startCluster({
      servers: [server],
      serverFlags: ['-hcl=limits { request_limits { mode = "enforcing" read_rate = 2 } }'],
      clients: [client],
    });
    const agent = cluster.agent("c1");
    while (!agent.output.includes("rate limit exceeded")) {
      expect((await agent.request("/v1/kv/missing")).status).toBe(404);
    }
  },
);
