/** Tests a Consul client agent with Rollcall servers, and a Rollcall client agent with Consul servers. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { waitForLeader, ServerFleet, type Implementation } from "../harness/server-fleet.ts";
import { writeEverything } from "../harness/write-everything.ts";
import { expectSameResponses, downloadSnapshot } from "../harness/compare-servers.ts";
import { eventually, http, run, type HttpResponse } from "../harness/testkit.ts";

interface Datacenter {
  readonly title: string;
  readonly serverImplementation: Implementation;
  readonly clientImplementation: Implementation;
  readonly servers: readonly string[];
  readonly client: string;
}
const DATACENTERS: readonly Datacenter[] = [
  {
    title: "a Consul client of Rollcall servers",
    serverImplementation: "rollcall",
    clientImplementation: "consul",
    servers: ["127.0.34.21", "127.0.34.22", "127.0.34.23"],
    client: "127.0.34.24",
  },
  {
    title: "a Rollcall client of Consul servers",
    serverImplementation: "consul",
    clientImplementation: "rollcall",
    servers: ["127.0.34.31", "127.0.34.32", "127.0.34.33"],
    client: "127.0.34.34",
  },
];

const put = (at: string, path: string, body: unknown = ""): Promise<HttpResponse> =>
  http(at, path, {
    method: "PUT",
    body: typeof body === "string" ? body : JSON.stringify(body),
  });

async function dig(at: string, ...query: readonly string[]): Promise<string> {
  const argv = ["dig", "+short", "+tries=1", "+time=5", `@${at}`, "-p", "8600", ...query];
  return (await run(argv)).stdout.trim();
}

/** Returns the check statuses of a service as this agent reports them; "" without an instance. */
async function fetchStatus(at: string, service: string): Promise<string> {
  const { body } = await http(at, `/v1/health/checks/${service}`);
  return (JSON.parse(body) as { readonly Status: string }[]).map(({ Status }) => Status).join();
}

describe.each(DATACENTERS)(
  "$title",
  ({ serverImplementation, clientImplementation, servers, client }) => {
    const joins = servers.map((address) => `-retry-join=${address}`);
    const fleet = new ServerFleet([
      "-bootstrap-expect=3",
      "-hcl=limits { kv_max_value_size = 4000000 }",
      ...joins,
    ]);
    afterAll(() => fleet[Symbol.asyncDispose]());

    const all = [...servers, client];
    const [server = ""] = servers;
    const nameOf = (address: string): string =>
      address === client ? "client" : `s${servers.indexOf(address) + 1}`;
    const start = (address: string): void => {
      fleet.start({ name: nameOf(address), address, implementation: serverImplementation });
    };

    /** Waits until `read` returns `expected` for each agent. */
    const waitForAll = (
      description: string,
      read: (at: string) => Promise<string>,
      expected: string,
    ) =>
      eventually(
        `${description} is ${expected} at all agents`,
        () => Promise.all(all.map(read)),
        (results) => results.every((result) => result === expected),
      );

    const startClient = (): void => {
      const flags = ["-hcl=limits { kv_max_value_size = 4000000 }", ...joins];
      fleet.startClient(
        { name: nameOf(client), address: client, implementation: clientImplementation },
        flags,
      );
    };
    /** Waits until each agent lists exactly these checks for the client's node, all passing. */
    const waitForClientChecks = (...checks: readonly string[]): Promise<unknown> =>
      waitForAll(
        "the list of the client's checks",
        async (at) => {
          const { body } = await http(at, "/v1/health/node/client");
          return (JSON.parse(body) as { CheckID: string; Status: string }[])
            .map(({ CheckID, Status }) => `${CheckID} ${Status}`)
            .sort()
            .join();
        },
        checks.map((check) => `${check} passing`).join(),
      );

    beforeAll(async () => {
      for (const address of servers) start(address);
      startClient();
      await waitForLeader(all);
      await waitForClientChecks("serfHealth");
    }, 60_000);

    test("all agents return the same members and the same catalog", async () => {
      const tables = await Promise.all(
        all.map((at) => run(["consul", "members", `-http-addr=${at}:8500`])),
      );
      for (const { stdout } of tables) expect(stdout).toBe(tables[0]?.stdout);
      expect(tables[0]?.stdout).toMatch(
        /^client +127\.0\.34\.\d4:8301 +alive +client +1\.8\.7 +2 +dc1 +<default>$/m,
      );
      await expectSameResponses(all);
    });

    if (clientImplementation === "rollcall") {
      test("the client counts nodes and instances, although its servers have no method for it", async () => {
        const { status, body } = await http(client, "/v1/operator/usage?global");
        expect(status).toBe(200);
        expect((JSON.parse(body) as { readonly Usage: unknown }).Usage).toMatchObject({
          dc1: { Nodes: 4, Services: 1, ServiceInstances: 3, BillableServiceInstances: 0 },
        });
        const state = await http(client, "/v1/operator/autopilot/state");
        const { Voters, Servers } = JSON.parse(state.body) as {
          readonly Voters: readonly string[];
          readonly Servers: object;
        };
        expect([...Voters].sort()).toEqual(Object.keys(Servers).sort());
        expect(Voters).toHaveLength(3);
      });
    }

    test("all agents return its service over HTTP and DNS while the check passes", async () => {
      const Check = { CheckID: "web-ttl", TTL: "1h", Status: "passing" };
      const service = {
        Name: "web",
        ID: "web1",
        Port: 8080,
        Tags: ["v1"],
        Meta: { a: "b" },
        Check,
      };
      expect((await put(client, "/v1/agent/service/register", service)).status).toBe(200);
      for (const [verb, status, address] of [
        ["pass", "passing", client],
        ["warn", "warning", client],
        ["fail", "critical", ""],
        ["pass", "passing", client],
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
      await waitForAll("the A record of the node", (at) => dig(at, "client.node.consul"), client);
      const reverse = `${client.split(".").reverse().join(".")}.in-addr.arpa`;
      await waitForAll(
        "the PTR record",
        (at) => dig(at, reverse, "PTR"),
        "client.node.dc1.consul.",
      );
    });

    test("the result of its HTTP check reaches the catalog", async () => {
      const HTTP = `http://${server}:8500/v1/status/leader`;
      const check = { Name: "leader", ID: "leader", HTTP, Interval: "1s", Timeout: "5s" };
      expect((await put(client, "/v1/agent/check/register", check)).status).toBe(200);
      await waitForAll(
        "the check status",
        async (at) => {
          const { body } = await http(at, "/v1/health/node/client");
          const checks = JSON.parse(body) as { CheckID: string; Status: string }[];
          return checks.find(({ CheckID }) => CheckID === "leader")?.Status ?? "none";
        },
        "passing",
      );
      await put(client, "/v1/agent/check/deregister/leader");
    });

    test.each([
      ["at the client", client, server],
      ["at a server", server, client],
    ])("a blocking query %s returns after a write through another agent", async (_, at, writer) => {
      for (const [path, key] of [
        ["/v1/kv/watched", "/v1/kv/watched"],
        ["/v1/kv/tree/?recurse", "/v1/kv/tree/of"],
        ["/v1/kv/tree/?keys", "/v1/kv/tree/other"],
      ] as const) {
        const separator = path.includes("?") ? "&" : "?";
        const { headers } = await http(at, path);
        const index = String(headers["x-consul-index"]);
        const startedAt = performance.now();
        const blockingQuery = http(at, `${path}${separator}index=${index}&wait=30s`);
        await put(writer, key, at);
        const { status, headers: after } = await blockingQuery;
        expect([status, Number(after["x-consul-index"]) > Number(index)]).toEqual([200, true]);
        expect(performance.now() - startedAt).toBeLessThan(10_000);
      }
    });

    test("a blocking query without a change returns after its wait time, with the same index", async () => {
      const { headers } = await http(client, "/v1/kv/watched");
      const index = String(headers["x-consul-index"]);
      const { status, headers: after } = await http(
        client,
        `/v1/kv/watched?index=${index}&wait=1s`,
      );
      expect([status, after["x-consul-index"]]).toEqual([200, index]);
    });

    test("a session of its node locks a key against the other agents", async () => {
      const sessionAt = async (at: string): Promise<string> => {
        const { body } = await put(at, "/v1/session/create", { LockDelay: "0s", TTL: "60s" });
        return (JSON.parse(body) as { readonly ID: string }).ID;
      };
      const [first, second] = [await sessionAt(client), await sessionAt(server)];
      const acquire = async (at: string, id: string): Promise<string> =>
        (await put(at, `/v1/kv/lock?acquire=${id}`, at)).body.trim();
      expect(await acquire(client, first)).toBe("true");
      expect(await acquire(server, second)).toBe("false");
      expect((await put(client, `/v1/session/renew/${first}`)).status).toBe(200);
      const info = (await http(server, `/v1/session/info/${first}`)).json();
      expect(info).toMatchObject([{ ID: first, Node: "client", TTL: "60s" }]);
      expect((await put(client, `/v1/session/destroy/${first}`)).body.trim()).toBe("true");
      await eventually(
        "the second session acquires the lock",
        () => acquire(server, second),
        (acquired) => acquired === "true",
      );
      expect((await http(client, "/v1/kv/lock?raw")).body).toBe(server);
    });

    test("user events reach all agents, from the client and from a server", async () => {
      for (const from of [client, server]) {
        const name = `from-${nameOf(from)}`;
        expect((await put(from, `/v1/event/fire/${name}`, "now")).status).toBe(200);
        await waitForAll(
          name,
          async (at) => {
            const { body } = await http(at, `/v1/event/list?name=${name}`);
            return (JSON.parse(body) as { Payload: string }[]).map(({ Payload }) => Payload).join();
          },
          Buffer.from("now").toString("base64"),
        );
      }
    });

    test("all agents return the same data after writes of every kind through the client", async () => {
      await writeEverything({ address: client, round: "by-client" }, "withoutMesh");
      await expectSameResponses(all);
      for (const consistency of ["", "&consistent", "&stale"]) {
        const read = await http(client, `/v1/kv/every/by-client/cas?raw${consistency}`);
        expect([read.status, read.body]).toEqual([200, "second"]);
      }
      await waitForAll(
        "the result of a prepared query",
        async (at) => {
          const { body } = await http(at, "/v1/query/find-by-client/execute");
          const { Nodes } = JSON.parse(body) as { Nodes: { Node: { Node: string } }[] };
          return Nodes.map(({ Node }) => Node.Node).join();
        },
        "",
      );
    });

    test("returns a snapshot of the whole state", async () => {
      const expected = await downloadSnapshot(server, "default");
      for (const consistency of ["default", "stale"] as const) {
        expect((await downloadSnapshot(client, consistency)).tables.kv.size).toBe(
          expected.tables.kv.size,
        );
      }
    });

    test("is removed from the catalog when it leaves, and is back with its services after a restart", async () => {
      await put(client, "/v1/agent/leave");
      await eventually(
        "its node is removed",
        () => http(server, "/v1/catalog/nodes"),
        (response) => response.status === 200 && !response.body.includes('"client"'),
      );
      await fleet.kill(nameOf(client), "SIGKILL");
      startClient();
      await waitForClientChecks("serfHealth", "web-ttl");
    });

    test("writes through the remaining servers when any one is killed", async () => {
      for (const address of servers) {
        await fleet.kill(nameOf(address), "SIGKILL");
        await eventually(
          `a write without ${nameOf(address)}`,
          () => put(client, `/v1/kv/without/${address}`, "x"),
          ({ body }) => body.trim() === "true",
        );
        start(address);
        await waitForLeader(all);
      }
      const { body } = await http(client, "/v1/kv/without/?keys");
      expect(JSON.parse(body)).toHaveLength(servers.length);
    }, 90_000);
  },
);
