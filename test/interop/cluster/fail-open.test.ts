/**
 * DNS, HTTP and the Node client give equal answers for services that fail open, with the servers of
 * Rollcall and of Consul.
 *
 * @module-tag ci
 */
import { Resolver } from "node:dns/promises";
import { Client } from "@rollcall/client";
import { test } from "vitest";
import { eventually, ROLLCALL, run, startCluster, tagsOf } from "../harness/index.ts";

const ROOT = "11111111-1111-4111-8111-111111111111";
const READER = "22222222-2222-4222-8222-222222222222";
const acl = (tokens: string): string =>
  `-hcl=acl { enabled = true, default_policy = "deny", tokens { agent = "${ROOT}", ${tokens} } }`;
const READER_RULES = `service_prefix "" { policy = "read" } node_prefix "" { policy = "read" } node "hidden" { policy = "deny" }`;

/**
 * An instance is its node, and then its properties. The agent of the node `dead` has failed, and
 * the token may not read `hidden`. The result has the positions of the instances. A lookup asks for
 * the tag `v1` if an instance has it.
 */
const CASES: Readonly<Record<string, readonly [instances: string, result: readonly number[]]>> = {
  healthy: ["a passing, b critical, dead passing", [0]],
  "live-nodes": ["a critical, b critical, dead passing, dead critical", [0, 1]],
  "dead-nodes": ["dead passing, dead critical", [0]],
  nothing: ["dead critical", []],
  maintenance: ["a critical maintenance, drained passing, b critical", [2]],
  "only-maintenance": ["a passing maintenance, drained passing, dead passing maintenance", []],
  tags: ["a passing, b critical v1, a critical", [1]],
  restricted: ["hidden passing, hidden critical, a critical", [2]],
  "not-opted-in": ["a critical, dead passing", []],
};

async function register({ catalog }: Client, Service: string, instance: string, at: number) {
  const [Node = "", Status = "", ...more] = instance.split(" ");
  const ID = `${Service}-${at}`;
  const critical = (CheckID: string, ServiceID: string) => [
    { CheckID, ServiceID, Name: CheckID, Status: "critical" },
  ];
  await catalog.register({
    Node,
    Address: "10.9.0.1",
    SkipNodeUpdate: Node === "dead",
    Service: { ID, Service, Port: 1000 + at, Tags: more.filter((word) => word === "v1") },
    Checks: [
      { CheckID: ID, Name: ID, ServiceID: ID, Status },
      ...(more.includes("maintenance") ? critical(`_service_maintenance:${ID}`, ID) : []),
      ...(Node === "drained" ? critical("_node_maintenance", "") : []),
    ],
  });
}

for (const implementation of ["rollcall", "consul-1.16"] as const) {
  test.concurrent(
    `with ${implementation}`,
    { tags: tagsOf(implementation) },
    async ({ expect }) => {
      await using cluster = await startCluster({
        servers: [implementation],
        serverFlags: [acl(`master = "${ROOT}"`)],
        clientFlags: [acl(`default = "${READER}"`)],
      });
      const admin = new Client({ address: `${cluster.agent("s1").address}:8500`, token: ROOT });
      const policy = { body: { Name: "reader", Rules: READER_RULES } };
      await eventually("ACLs are ready", () => admin.call("PUT /v1/acl/policy", policy), Boolean);
      const reader = { SecretID: READER, Policies: [{ Name: "reader" }] };
      await admin.call("PUT /v1/acl/token", { body: reader });
      // Servers remove a node with `serfHealth` that has never been a member.
      const dead = cluster.addClient({ name: "dead", implementation });
      const waitForDead = (wanted: string) =>
        eventually(
          `serfHealth is ${wanted}`,
          () => admin.health.node("dead"),
          (checks) => checks[0]?.Status === wanted,
        );
      const agent = cluster.addClient();
      await waitForDead("passing");
      await dead.kill("SIGKILL");
      await waitForDead("critical");
      await cluster.waitForLeader();

      const address = `${agent.address}:8500`;
      const client = new Client(address);
      const dns = new Resolver();
      dns.setServers([`${agent.address}:8600`]);
      const positions = (ports: readonly number[]) =>
        ports.map((port) => port - 1000).toSorted((a, b) => a - b);
      for (const [Name, [instances, expected]] of Object.entries(CASES)) {
        for (const [at, one] of instances.split(", ").entries()) {
          await register(admin, Name, one, at);
        }
        const Meta = { "fail-open": String(Name !== "not-opted-in") };
        await admin.config.set({ Kind: "service-defaults", Name, Meta });
        const tag = instances.includes("v1") ? ["v1"] : [];
        const records = await dns
          .resolveSrv([...tag, Name, "service.consul"].join("."))
          .catch((error: { code: string }) => (expect(error.code).toBe("ENOTFOUND"), []));
        const entries = await client.health.service(Name, {
          tag,
          passing: true,
          "fail-open": true,
        });
        await using resolver = client.resolver(Name, { tag });
        expect({
          Name,
          dns: positions(records.map(({ port }) => port)),
          http: positions(entries.map(({ Service }) => Service.Port ?? 0)),
          resolver: positions((await resolver.instances()).map(({ port }) => port)),
          isResolved: (await client.resolve(Name, { tag })) !== undefined,
        }).toEqual({
          Name,
          dns: expected,
          http: expected,
          resolver: expected,
          isResolved: expected.length > 0,
        });
      }

      const command = async (...args: readonly string[]): Promise<void> => {
        const flags = [`-http-addr=${address}`, `-token=${ROOT}`];
        const { code, stderr } = await run([ROLLCALL, "services", "fail-open", ...flags, ...args]);
        expect([code, stderr]).toEqual([0, ""]);
      };
      const read = async (name: string) => {
        const entry = await admin.config.get("service-defaults", name);
        return entry && { ...entry, ModifyIndex: 0, Hash: 0 };
      };
      const PassiveHealthCheck = { Interval: 5e9, MaxFailures: 3 };
      await admin.config.set({
        Kind: "service-defaults",
        Name: "full",
        Protocol: "http",
        MeshGateway: { Mode: "local" },
        Expose: { Paths: [{ Path: "/a", LocalPathPort: 1, ListenerPort: 2 }] },
        Meta: { team: "a" },
        LocalRequestTimeoutMs: 1500,
        UpstreamConfig: { Defaults: { PassiveHealthCheck, Limits: { MaxConnections: 0 } } },
      });
      const before = await read("full");
      await command("full");
      expect(await read("full")).toEqual({ ...before, Meta: { team: "a", "fail-open": "true" } });
      await command("-disable", "full");
      expect(await read("full")).toEqual(before);
      await command("-disable", "healthy");
      expect(await read("healthy")).toBeUndefined();
    },
  );
}
