/**
 * Tests a Consul client agent with Rollcall servers, and a Rollcall client agent with Consul
 * servers.
 *
 * @module-tag consul-1_16
 * @module-tag nightly
 */
import { beforeAll, describe, expect, test } from "vitest";
import { downloadSnapshot, expectSameResponses } from "../harness/compare-servers.ts";
import { eventually, PROGRAMS, run, type AgentProcess, type Cluster } from "../harness/index.ts";
import { writeEverything } from "../harness/write-everything.ts";
import { dig } from "./dig.ts";
import { addressesOf, put, startStableCluster, waitUntilHealthy } from "./stable-cluster.ts";

const DATACENTERS = [
  ["consul-1.16", "rollcall"],
  ["rollcall", "consul-1.16"],
] as const;

const WEB = {
  Name: "web",
  ID: "web1",
  Port: 8080,
  Tags: ["v1"],
  Meta: { a: "b" },
  Check: { CheckID: "web-ttl", TTL: "1h", Status: "passing" },
};

/** Returns the check statuses of a service as this agent reports them; "" without an instance. */
async function fetchStatus(at: AgentProcess, service: string): Promise<string> {
  const { body } = await at.request(`/v1/health/checks/${service}`);
  return (JSON.parse(body) as { readonly Status: string }[]).map(({ Status }) => Status).join();
}

describe.each(DATACENTERS)(
  "a %s client of %s servers",
  (clientImplementation, serverImplementation) => {
    let cluster: Cluster;
    let client: AgentProcess;
    let server: AgentProcess;

    /** Waits until `read` returns `expected` for each agent. */
    const waitForAll = (
      description: string,
      read: (at: AgentProcess) => Promise<string>,
      expected: string,
    ) =>
      eventually(
        `${description} is ${expected} at all agents`,
        () => Promise.all(cluster.agents.map(read)),
        (results) => results.every((result) => result === expected),
      );

    /** Waits until each agent lists exactly these checks for the client's node, all passing. */
    const waitForClientChecks = (...checks: readonly string[]): Promise<unknown> =>
      waitForAll(
        "the list of the client's checks",
        async (at) => {
          const { body } = await at.request("/v1/health/node/client");
          return (JSON.parse(body) as { CheckID: string; Status: string }[])
            .map(({ CheckID, Status }) => `${CheckID} ${Status}`)
            .sort()
            .join();
        },
        checks.map((check) => `${check} passing`).join(),
      );

    const expectSameData = (): Promise<void> => expectSameResponses(addressesOf(cluster.agents));

    beforeAll(async () => {
      cluster = await startStableCluster({
        servers: [serverImplementation, serverImplementation, serverImplementation],
        clients: [{ name: "client", implementation: clientImplementation }],
        flags: ["-hcl=limits { kv_max_value_size = 4000000 }"],
      });
      client = cluster.agent("client");
      server = cluster.agent("s1");
      return () => cluster[Symbol.asyncDispose]();
    });

    test("all agents return the same members and the same catalog", async () => {
      const tables = await Promise.all(
        cluster.agents.map((at) =>
          run([PROGRAMS["consul-1.16"], "members", `-http-addr=${at.address}:8500`]),
        ),
      );
      for (const { stdout } of tables) expect(stdout).toBe(tables[0]?.stdout);
      expect(tables[0]?.stdout).toMatch(
        new RegExp(
          `^client +${client.address}:8301 +alive +client +1\\.16\\.4 +2 +dc1 +default +<default>$`,
          "m",
        ),
      );
      await expectSameData();
    });

    test("the client returns the numbers of nodes and instances, and the state of autopilot", async () => {
      const { status, body } = await client.request("/v1/operator/usage?global");
      expect(status).toBe(200);
      expect((JSON.parse(body) as { readonly Usage: unknown }).Usage).toMatchObject({
        dc1: { Nodes: 4, Services: 1, ServiceInstances: 3, BillableServiceInstances: 0 },
      });
      const state = await eventually(
        "autopilot reports healthy servers",
        () => client.request("/v1/operator/autopilot/state"),
        (response) => (response.json() as { readonly Healthy: boolean }).Healthy,
      );
      const { Voters, Servers } = JSON.parse(state.body) as {
        readonly Voters: readonly string[];
        readonly Servers: object;
      };
      expect([...Voters].sort()).toEqual(Object.keys(Servers).sort());
      expect(Voters).toHaveLength(3);
    });

    test("all agents return the same data after writes of every kind through the client", async () => {
      await writeEverything({ address: client.address, round: "by-client" }, "withoutMesh");
      await expectSameData();
      for (const consistency of ["", "&consistent", "&stale"]) {
        const read = await client.request(`/v1/kv/every/by-client/cas?raw${consistency}`);
        expect([read.status, read.body]).toEqual([200, "second"]);
      }
      await waitForAll(
        "the result of a prepared query",
        async (at) => {
          const { body } = await at.request("/v1/query/find-by-client/execute");
          const { Nodes } = JSON.parse(body) as { Nodes: { Node: { Node: string } }[] };
          return Nodes.map(({ Node }) => Node.Node).join();
        },
        "",
      );
    });

    test(
      "all agents return its service over HTTP and DNS while the check passes",
      { tags: ["dig"] },
      async () => {
        expect((await put(client, "/v1/agent/service/register", WEB)).status).toBe(200);
        for (const [verb, status, address] of [
          ["pass", "passing", client.address],
          ["warn", "warning", client.address],
          ["fail", "critical", ""],
          ["pass", "passing", client.address],
        ] as const) {
          await put(client, `/v1/agent/check/${verb}/web-ttl`);
          await waitForAll("the check status", (at) => fetchStatus(at, "web"), status);
          await waitForAll("the A record", (at) => dig(at, "web.service.consul"), address);
          await waitForAll(
            "the A record of the tag",
            (at) => dig(at, "v1.web.service.consul"),
            address,
          );
        }
        await waitForAll(
          "the SRV record",
          (at) => dig(at, "web.service.consul", "SRV"),
          "1 1 8080 client.node.dc1.consul.",
        );
        await waitForAll(
          "the A record of the node",
          (at) => dig(at, "client.node.consul"),
          client.address,
        );
        const reverse = `${client.address.split(".").reverse().join(".")}.in-addr.arpa`;
        await waitForAll(
          "the PTR record",
          (at) => dig(at, reverse, "PTR"),
          "client.node.dc1.consul.",
        );
      },
    );

    test("the result of its HTTP check reaches the catalog", async () => {
      const HTTP = `http://${server.address}:8500/v1/status/leader`;
      const check = { Name: "leader", ID: "leader", HTTP, Interval: "1s", Timeout: "1m" };
      expect((await put(client, "/v1/agent/check/register", check)).status).toBe(200);
      await waitForAll(
        "the check status",
        async (at) => {
          const { body } = await at.request("/v1/health/node/client");
          const checks = JSON.parse(body) as { CheckID: string; Status: string }[];
          return checks.find(({ CheckID }) => CheckID === "leader")?.Status ?? "none";
        },
        "passing",
      );
      await put(client, "/v1/agent/check/deregister/leader");
    });

    test.each(["the client", "a server"])(
      "a blocking query at %s returns after a write through another agent",
      async (place) => {
        const [at, writer] = place === "a server" ? [server, client] : [client, server];
        for (const [path, key] of [
          ["/v1/kv/watched", "/v1/kv/watched"],
          ["/v1/kv/tree/?recurse", "/v1/kv/tree/of"],
          ["/v1/kv/tree/?keys", "/v1/kv/tree/other"],
        ] as const) {
          const separator = path.includes("?") ? "&" : "?";
          const { headers } = await at.request(path);
          const index = String(headers["x-consul-index"]);
          const blockingQuery = at.request(`${path}${separator}index=${index}&wait=10m`);
          await put(writer, key, at.name);
          const { status, headers: after } = await blockingQuery;
          expect([status, Number(after["x-consul-index"]) > Number(index)]).toEqual([200, true]);
        }
      },
    );

    test("a blocking query without a change returns after its wait time, with the same index", async () => {
      const { headers } = await client.request("/v1/kv/watched");
      const index = String(headers["x-consul-index"]);
      const { status, headers: after } = await client.request(
        `/v1/kv/watched?index=${index}&wait=1s`,
      );
      expect([status, after["x-consul-index"]]).toEqual([200, index]);
    });

    test("a session of its node locks a key against the other agents", async () => {
      const sessionAt = async (at: AgentProcess): Promise<string> => {
        const { body } = await put(at, "/v1/session/create", { LockDelay: "0s", TTL: "3600s" });
        return (JSON.parse(body) as { readonly ID: string }).ID;
      };
      const [first, second] = [await sessionAt(client), await sessionAt(server)];
      const acquire = async (at: AgentProcess, id: string): Promise<string> =>
        (await put(at, `/v1/kv/lock?acquire=${id}`, at.name)).body.trim();
      expect(await acquire(client, first)).toBe("true");
      expect(await acquire(server, second)).toBe("false");
      expect((await put(client, `/v1/session/renew/${first}`)).status).toBe(200);
      const info = (await server.request(`/v1/session/info/${first}`)).json();
      expect(info).toMatchObject([{ ID: first, Node: "client", TTL: "3600s" }]);
      expect((await put(client, `/v1/session/destroy/${first}`)).body.trim()).toBe("true");
      await eventually(
        "the second session acquires the lock",
        () => acquire(server, second),
        (acquired) => acquired === "true",
      );
      expect((await client.request("/v1/kv/lock?raw")).body).toBe(server.name);
    });

    test("user events reach all agents, from the client and from a server", async () => {
      for (const from of [client, server]) {
        const name = `from-${from.name}`;
        expect((await put(from, `/v1/event/fire/${name}`, "now")).status).toBe(200);
        await waitForAll(
          name,
          async (at) => {
            const { body } = await at.request(`/v1/event/list?name=${name}`);
            return (JSON.parse(body) as { Payload: string }[]).map(({ Payload }) => Payload).join();
          },
          Buffer.from("now").toString("base64"),
        );
      }
    });

    test("returns a snapshot of the whole state", async () => {
      const expected = await downloadSnapshot(server.address, "default");
      for (const consistency of ["default", "stale"] as const) {
        expect((await downloadSnapshot(client.address, consistency)).tables.kv.size).toBe(
          expected.tables.kv.size,
        );
      }
    });

    test("is removed from the catalog when it leaves, and is back with its services after a restart", async () => {
      expect((await put(client, "/v1/agent/service/register", WEB)).status).toBe(200);
      // Consul stores the status of a TTL check only after an update.
      expect((await put(client, "/v1/agent/check/pass/web-ttl")).status).toBe(200);
      await waitForClientChecks("serfHealth", "web-ttl");
      await put(client, "/v1/agent/leave");
      await eventually(
        "its node is removed",
        () => server.request("/v1/catalog/nodes"),
        (response) => response.status === 200 && !response.body.includes('"client"'),
      );
      await client.kill("SIGKILL");
      client.start();
      await waitForClientChecks("serfHealth", "web-ttl");
    });

    test("writes through the remaining servers when any one is killed", async () => {
      for (const killed of cluster.servers) {
        await killed.kill("SIGKILL");
        await eventually(
          `a write without ${killed.name}`,
          () => put(client, `/v1/kv/without/${killed.name}`, "x"),
          ({ body }) => body.trim() === "true",
        );
        killed.start();
        await waitUntilHealthy(cluster);
      }
      const { body } = await client.request("/v1/kv/without/?keys");
      expect(JSON.parse(body)).toHaveLength(cluster.servers.length);
    });
  },
);
