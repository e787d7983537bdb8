import { describe, expect, test, vi } from "vitest";
import { MemoryBudget } from "../../limits/index.ts";
import { decodeConfigEntry } from "../../mesh/config-entries/index.ts";
import { ZERO_QUERY, type NetworkCoordinate, type PreparedQuery } from "../../model/index.ts";
import type { Methods } from "../../rpc/index.ts";
import {
  endpointsUnderTest,
  query,
  register,
  registration,
  type EndpointsUnderTest,
} from "./testkit.ts";

type ServiceQuery = PreparedQuery["Service"];

/**
 * Registers `web` on node-1 to node-5. node-4 has a warning, node-5 is critical. node-2, node-3 and
 * node-1 have the coordinates 10, 20 and 30 ms.
 */
function cluster(seed = 1): EndpointsUnderTest {
  const server = endpointsUnderTest(seed);
  const statuses = ["passing", "passing", "passing", "warning", "critical"];
  for (const [i, Status] of statuses.entries()) {
    const Tags = i % 2 === 0 ? ["Even"] : ["odd", "x"];
    server.apply(
      register(`node-${i + 1}`, {
        address: `10.0.0.${i + 1}`,
        meta: { rack: `r${i}` },
        service: { ID: "web", Service: "web", Tags, Meta: { v: `${i % 2}` } },
        checks: [{ CheckID: "c", Status, ServiceID: "web" }],
      }),
    );
  }
  const coordinates = [3, 1, 2].map((place, i) => at(`node-${i + 1}`, place / 100));
  server.apply({ type: "CoordinateBatchUpdate", body: coordinates });
  return server;
}

function at(Node: string, seconds: number) {
  const Coord: NetworkCoordinate = {
    Vec: [seconds, 0, 0, 0, 0, 0, 0, 0],
    Error: 1.5,
    Adjustment: 0,
    Height: 0.00001,
  };
  return { Node, Segment: "", Coord };
}

async function define(
  { delegate }: EndpointsUnderTest,
  service: Partial<ServiceQuery>,
  of: Partial<PreparedQuery> = {},
): Promise<string> {
  const Service = { ...ZERO_QUERY.Service, Service: "web", ...service };
  const Query = { ...ZERO_QUERY, Name: "q", ...of, Service };
  return delegate.call("PreparedQuery.Apply", { Datacenter: "", Op: "create", Query });
}

async function run(
  { delegate }: EndpointsUnderTest,
  of: Partial<Methods["PreparedQuery.Execute"]["args"]> = {},
): Promise<string[]> {
  const args = query({
    QueryIDOrName: "q",
    Limit: 0,
    Connect: false,
    Source: { Node: "", Ip: "" },
    Agent: { Node: "node-2" },
    ...of,
  });
  const { value } = await delegate.call("PreparedQuery.Execute", args);
  return value.Nodes.map(({ Node }) => Node.Node.slice(-1));
}

describe("selects instances by", () => {
  test.each<readonly [Partial<ServiceQuery>, readonly string[]]>([
    [{}, ["1", "2", "3", "4"]],
    [{ OnlyPassing: true }, ["1", "2", "3"]],
    [{ IgnoreCheckIDs: ["c"] }, ["1", "2", "3", "4", "5"]],
    [{ Tags: ["even"] }, ["1", "3"]],
    [{ Tags: ["!EVEN"] }, ["2", "4"]],
    [{ Tags: ["odd", "!y"] }, ["2", "4"]],
    [{ NodeMeta: { rack: "r1" } }, ["2"]],
    [{ ServiceMeta: { v: "1" }, OnlyPassing: true }, ["2"]],
    [{ Connect: true }, []],
    [{ Service: "none" }, []],
  ])("%j", async (service, nodes) => {
    const server = cluster();
    await define(server, service);
    expect((await run(server)).sort()).toEqual(nodes);
  });
});

test("a query for the mesh returns the terminating gateways of the service", async () => {
  const server = cluster();
  const service = { Kind: "terminating-gateway", ID: "gateway", Service: "gateway" };
  server.apply(register("node-6", { service }));
  const entry = { Kind: "terminating-gateway", Name: "gateway", Services: [{ Name: "web" }] };
  const Entry = decodeConfigEntry(JSON.stringify(entry));
  await server.delegate.call("ConfigEntry.Apply", { Datacenter: "", Op: "upsert", Entry });
  await define(server, {});
  expect(await run(server, { Connect: true })).toEqual(["6"]);
});

// Comparing each of them with each instance would take minutes.
test(
  "executes a query of another datacenter with 250,000 tags, checks and metadata",
  { tags: "ci" },
  async () => {
    const server = endpointsUnderTest(1);
    for (let i = 0; i < 1000; i++) {
      const service = { ID: "web", Service: "web", Tags: ["a"], Meta: {} };
      const checks = [{ CheckID: "c", Status: "passing", ServiceID: "web" }];
      const body = registration(`node-${i}`, { address: "10.0.0.1", service, checks });
      server.apply({ type: "Register", body });
    }
    const texts = Array.from({ length: 250_000 }, (_, i) => `!${i}`);
    const selected = async (service: Partial<ServiceQuery>) => {
      const Service = { ...ZERO_QUERY.Service, Service: "web", IgnoreCheckIDs: texts, ...service };
      const Query = { ...ZERO_QUERY, Service };
      const args = query({ Query, Limit: 0, Connect: false });
      const { value } = await server.delegate.call("PreparedQuery.ExecuteRemote", args);
      return value.Nodes.length;
    };
    expect(await selected({ Tags: texts })).toBe(1000);
    expect(await selected({ Tags: texts.map(() => "a") })).toBe(1000);
    const meta = Object.fromEntries(texts.map((text) => [text, ""]));
    expect(await selected({ NodeMeta: meta, ServiceMeta: meta })).toBe(0);
  },
);

test("shuffles the instances, and limits their number", async () => {
  const server = cluster();
  await define(server, {});
  const orders = new Set<string>();
  for (let i = 0; i < 50; i++) orders.add((await run(server)).join(""));
  expect(orders.size).toBeGreaterThan(10);
  expect(await run(server, { Limit: 2 })).toHaveLength(2);
  expect(await run(server, { Limit: -1 })).toHaveLength(4);
});

describe("sorts by distance", () => {
  // From node-2 (10 ms): node-3 (20 ms), node-1 (30 ms). node-4 has no coordinate.
  test.each<readonly [near: string, requested: string, ip: string, order: string]>([
    ["node-2", "", "", "2314"],
    ["node-2", "node-1", "", "1324"],
    ["_agent", "", "", "2314"],
    ["_ip", "", "10.0.0.1", "1324"],
    ["", "_ip", "10.0.0.1", "1324"],
  ])(
    "with Near %j in the query, %j in the request, from %j",
    async (Near, requested, Ip, order) => {
      const server = cluster();
      await define(server, { Near });
      const Source = { Node: requested, Ip };
      expect((await run(server, { Source })).join("")).toBe(order);
    },
  );

  test("puts the near node first, even without a coordinate", async () => {
    const server = cluster();
    await define(server, { Near: "NODE-4" });
    for (let i = 0; i < 5; i++) expect((await run(server))[0]).toBe("4");
  });
});

describe("refuses", () => {
  test.each<readonly [Partial<PreparedQuery>, string]>([
    [{ ID: "x" }, "ID must be empty when creating a new prepared query"],
    [{ Name: "" }, "Invalid prepared query: Must be bound to a session"],
    [
      { Token: "<hidden>" },
      "Invalid prepared query: Bad Token '<hidden>', it looks like a query definition with a redacted token was submitted",
    ],
    [
      { DNS: { TTL: "zz" } },
      `Invalid prepared query: Bad DNS TTL 'zz': time: invalid duration "zz"`,
    ],
    [{ DNS: { TTL: "-1s" } }, "Invalid prepared query: DNS TTL '-1000000000', must be >=0"],
  ])("%j", async (of, text) => {
    await expect(define(cluster(), {}, of)).rejects.toThrow(text);
  });
  test.each<readonly [Partial<ServiceQuery>, string]>([
    [{ Service: "" }, "Invalid prepared query: Must provide a Service name to query"],
    [{ SamenessGroup: "g" }, 'Invalid SamenessGroup "g"'],
    [
      { Failover: { NearestN: -1, Datacenters: null, Targets: null } },
      "Invalid prepared query: Bad NearestN '-1', must be >= 0",
    ],
    [
      { NodeMeta: { "a b": "c" } },
      "Invalid prepared query: Couldn't load metadata pair ('a b', 'c'): Key contains invalid characters",
    ],
  ])("%j", async (service, text) => {
    await expect(define(cluster(), service)).rejects.toThrow(text);
  });
});

test("rejects unknown queries", async () => {
  const server = cluster();
  await expect(run(server)).rejects.toMatchObject({ code: "request/not-found" });
  const Query = { ...ZERO_QUERY, ID: "aaaaaaaa-0000-0000-0000-000000000000" };
  const change = server.delegate.call("PreparedQuery.Apply", {
    Datacenter: "",
    Op: "delete",
    Query,
  });
  await expect(change).rejects.toThrow(`Cannot modify non-existent prepared query: '${Query.ID}'`);
});

test("sorts catalog and health lists by distance, or else by name", async () => {
  const { delegate } = cluster();
  const order = async (Near?: string) => {
    const near = Near === undefined ? {} : { Near };
    const { value } = await delegate.call(
      "Catalog.ListNodes",
      query({ NodeMetaFilters: {}, ...near }),
    );
    return value.Nodes.map(({ Node }) => Node.slice(-1)).join("");
  };
  expect(await order()).toBe("12345");
  expect(await order("node-2")).toBe("23145");
  expect(await order("ghost")).toBe("12345");
  expect(await order("node-4")).toBe("12345");
  const args = query({ ServiceName: "web", ServiceTags: [], NodeMetaFilters: {}, Near: "node-1" });
  const instances = await delegate.call("Health.ServiceNodes", { ...args, Status: "any" });
  expect(instances.value.Nodes.map(({ Node }) => Node.Node.slice(-1)).join("")).toBe("13245");
  const checks = await delegate.call("Health.ServiceChecks", args);
  expect(checks.value.HealthChecks.map(({ Node }) => Node.slice(-1)).join("")).toBe("13245");
});

test("a failover keeps the query's ID out of the name that a full memory pool logs", async () => {
  const server = cluster();
  const Targets = [{ Peer: "other", Datacenter: "", Partition: "", Namespace: "" }];
  const Failover = { ...ZERO_QUERY.Service.Failover, Targets };
  const id = await define(server, { Service: "missing", Failover });
  using open = vi.spyOn(MemoryBudget.prototype, "open");

  await run(server);

  expect(open.mock.calls.map(([, name]) => name)).toEqual([`prepared query ${id.slice(0, 8)}`]);
});
