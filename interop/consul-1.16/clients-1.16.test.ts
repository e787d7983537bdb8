/**
 * Tests a client agent of Consul 1.16 with Rollcall servers, and the reverse, with ACLs, TLS and a second datacenter. The recorded
 * counterparts are in src/server/grpc/ and src/rpc/recorded-calls-1.16.test.ts.
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Certificates } from "../harness/certificates.ts";
import { CONSUL_1_16 } from "../harness/consul-1.16.ts";
import { fetchLeader, ServerFleet, waitForLeader } from "../harness/server-fleet.ts";
import { eventually, http, Program, run, type HttpResponse } from "../harness/testkit.ts";

const ROOT = "11111111-2222-3333-4444-555555555555";

interface Instance {
  readonly Node: { readonly Node: string };
  readonly Checks: readonly { readonly Status: string }[];
}
const summaryOf = (instances: unknown): string =>
  (instances as readonly Instance[])
    .map(({ Node, Checks }) => `${Node.Node} ${Checks[0]?.Status}`)
    .join();

describe.skipIf(CONSUL_1_16 === undefined).each([
  { servers: "rollcall-1.16", client: "consul-1.16", net: "127.0.116" },
  { servers: "consul-1.16", client: "rollcall-1.16", net: "127.0.117" },
] as const)("a client of $client with servers of $servers", ({ servers, client, net }) => {
  const [S1, S2, FAR, CLIENT] = [`${net}.1`, `${net}.2`, `${net}.3`, `${net}.4`];
  const isStreaming = client === "consul-1.16";
  const fleet = new ServerFleet([]);
  const certificates = new Certificates();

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
  /** Follows a path of the client with blocking queries, until it has these instances. No result may be empty. */
  async function waitForInstances(path: string, expected: string, token = ROOT): Promise<void> {
    for (let index = "1"; ;) {
      const response = await get(CLIENT, `${path}&index=${index}&wait=20s`, token);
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
    const flags = [primary, "-bootstrap-expect=2", `-retry-join=${S1}`];
    fleet.start({ name: "s1", address: S1, implementation: servers }, flags);
    fleet.start({ name: "s2", address: S2, implementation: servers }, flags);
    fleet.start({ name: "far", address: FAR, implementation: servers }, [
      secure(certificates.files("server", "dc2"), `replication = "${ROOT}"`),
      "-datacenter=dc2",
      "-bootstrap",
      `-retry-join-wan=${S1}`,
    ]);
    fleet.startClient({ name: "client", address: CLIENT, implementation: client }, [
      secure(certificates.files("client"), ""),
      `-retry-join=${S1}`,
    ]);
    await waitForLeader([S1, S2, CLIENT], 60_000);
    await eventually(
      "dc2 accepts writes",
      () => register("up", "n0", "passing", "dc2"),
      Boolean,
      60_000,
    );
  });
  afterAll(async () => {
    await fleet[Symbol.asyncDispose]();
    certificates[Symbol.dispose]();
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
      [CONSUL_1_16 ?? "", "watch", "-type=service", "-service=watched", "cat"],
      { CONSUL_HTTP_ADDR: `${CLIENT}:8500`, CONSUL_HTTP_TOKEN: ROOT },
    );
    await expect.poll(() => watch.output, { timeout: 20_000 }).toContain('"n3"');
    await register("watched", "n4");
    await expect.poll(() => watch.output, { timeout: 20_000 }).toContain('"n4"');
  });

  test("DNS with use_cache follows the instances, and the permissions of the anonymous token", async () => {
    const dig = ["dig", "+short", "+tries=1", `@${CLIENT}`, "-p", "8600", "named.service.consul"];
    const lookUp = () => expect.poll(async () => (await run(dig)).stdout, { timeout: 20_000 });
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
  });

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
    const refused = await eventually("the refusal", read, ({ status }) => status === 403, 40_000);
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
      .poll(servers, { timeout: 20_000 })
      .toContainEqual(expect.objectContaining({ Status: "leader", NodeStatus: "alive", Meta }));
    // Consul's leader computes it every 10 s.
    await expect
      .poll(() => read("/v1/internal/ui/catalog-overview"), { timeout: 20_000 })
      .toHaveProperty(
        "Services",
        expect.arrayContaining([expect.objectContaining({ Name: "consul", Total: 2 })]),
      );
    expect((await get(CLIENT, "/v1/internal/ui/catalog-overview", "")).status).toBe(403);
  });

  test("transfers the leadership, if the token may", async () => {
    const path = "/v1/operator/raft/transfer-leader";
    const before = await fetchLeader(S1);
    const denied = await http(CLIENT, path, { method: "POST" });
    expect([denied.status, denied.body]).toEqual([403, expect.stringContaining("operator:write")]);
    const headers = { "X-Consul-Token": ROOT };
    const response = await http(CLIENT, path, { method: "POST", headers });
    expect([response.status, response.json()]).toEqual([200, { Success: true }]);
    await expect.poll(() => waitForLeader([S1, S2]), { timeout: 20_000 }).not.toBe(before);
  });

  test.runIf(isStreaming)("creates and reads a peering", async () => {
    expect((await get(CLIENT, "/v1/peerings")).json()).toEqual([]);
    expect((await get(CLIENT, "/v1/peering/other")).status).toBe(404);
    const headers = { "X-Consul-Token": ROOT };
    const body = '{"PeerName":"other","ServerExternalAddresses":["10.0.0.1:8503"]}';
    await http(CLIENT, "/v1/peering/token", { method: "POST", headers, body });
    expect((await get(CLIENT, "/v1/peering/other")).json()).toMatchObject({ State: "PENDING" });
  });
});

test.skipIf(CONSUL_1_16 === undefined).each([
  { server: "rollcall-1.16", client: "consul-1.16", net: "127.0.118" },
  { server: "consul-1.16", client: "rollcall-1.16", net: "127.0.119" },
] as const)(
  "a client of $client repeats reads that a server of $server limits",
  async ({ server, client, net }) => {
    await using fleet = new ServerFleet([]);
    fleet.start({ name: "s1", address: `${net}.1`, implementation: server }, [
      "-bootstrap",
      '-hcl=limits { request_limits { mode = "enforcing" read_rate = 2 } }',
    ]);
    const address = `${net}.2`;
    fleet.startClient({ name: "client", address, implementation: client }, [
      `-retry-join=${net}.1`,
    ]);
    await waitForLeader([address]);
    while (!fleet.program("client").output.includes("rate limit exceeded")) {
      expect((await http(address, "/v1/kv/missing")).status).toBe(404);
    }
  },
);
