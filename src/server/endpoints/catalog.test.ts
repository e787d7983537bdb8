import { expect, test } from "vitest";
import { DEFAULT_SERVICE, ZERO_PROXY } from "../../model/index.ts";
import { MsgpackReader, MsgpackWriter } from "../../encoding/msgpack/index.ts";
import { decodeCall, serverCodecOf } from "../../rpc/methods/server-codecs.ts";
import { endpointsUnderTest, query, registration } from "./testkit.ts";

const { apply, delegate } = endpointsUnderTest();
const tagged = { lan_ipv4: { Address: "10.9.0.3", Port: 1 } };
for (const [node, service] of [
  ["n1", { Service: "web", ID: "web", Tags: ["v1"], Address: "10.9.0.1" }],
  ["n2", { Service: "db", ID: "db", Address: "10.9.0.2", TaggedAddresses: tagged }],
  ["n3", { Service: "plain", ID: "plain" }],
] as const) {
  apply({ type: "Register", body: registration(node, { service }) });
}

async function callOverWire(method: string, args: object): Promise<unknown> {
  const codec = serverCodecOf(method);
  const wire = codec.args.encode({ ...(codec.args.zero as object), Datacenter: "dc1", ...args });
  const server = { call: delegate.call, hooks: {} as never };
  const write = await decodeCall(codec, new MsgpackReader(wire))(
    server,
    new AbortController().signal,
  );
  const writer = new MsgpackWriter();
  write(writer);
  return codec.reply.decode(writer.finish());
}

// Used by Consul's DNS server for reverse lookups.
test.each([
  ["10.9.0.1", ["web"]],
  ["10.9.0.2", ["db"]],
  ["10.9.0.3", ["db"]],
  ["10.0.0.1", []],
])("lists the services at the address %s: %j", async (ServiceAddress, names) => {
  const reply = await callOverWire("Catalog.ServiceNodes", { ServiceAddress });
  const ServiceNodes = names.map((ServiceName) => ({ ServiceName }));
  expect(reply).toMatchObject({ Index: 3, ServiceNodes });
});

// Used by Consul's `/v1/health/ingress/:service`. `Ingress` is ignored if one of the other two is
// set.
test.each([
  [{ Ingress: true }, 0],
  [{ Ingress: true, TagFilter: true, ServiceTags: ["v1"] }, 1],
  [{}, 1],
])("returns the instances for %j: %i", async (args, count) => {
  const reply = await callOverWire("Health.ServiceNodes", { ServiceName: "web", ...args });
  expect((reply as { Nodes: readonly unknown[] }).Nodes).toHaveLength(count);
});

const FAULT =
  "1 error occurred:\n\t* Proxy.DestinationServiceName must be non-empty for Connect proxy services\n\n";
const PROXY = { ...DEFAULT_SERVICE, ID: "p", Service: "p", Kind: "connect-proxy", Port: 1 };

test("refuses a proxy without a destination", async () => {
  const { delegate, store } = endpointsUnderTest();
  const reply = delegate.call("Catalog.Register", {
    Datacenter: "dc1",
    ID: "",
    Node: "n",
    Address: "10.0.0.1",
    TaggedAddresses: null,
    NodeMeta: null,
    Service: PROXY,
    Check: null,
    Checks: null,
    Locality: null,
    SkipNodeUpdate: false,
  });
  await expect(reply).rejects.toThrow(FAULT);
  expect(store.lastIndex).toBe(0);
});

test("refuses a proxy without a destination in a transaction", async () => {
  const { delegate, store } = endpointsUnderTest();
  const Ops = [
    {
      KV: null,
      Node: null,
      Check: null,
      Service: { Verb: "set", Node: "n", Service: PROXY },
    },
  ] as const;
  const { Results, Errors } = await delegate.call("Txn.Apply", { Datacenter: "dc1", Ops });
  expect([Results, Errors]).toEqual([null, [{ OpIndex: 0, What: FAULT }]]);
  expect(store.lastIndex).toBe(0);
});

test.each([
  ["", ["db", "plain", "web"]],
  ['ServiceName == "web"', ["web"]],
  ['Node != "n1" and ServiceTaggedAddresses is not empty', ["db"]],
])("lists the services with an instance that matches '%s'", async (Filter, names) => {
  const { value } = await delegate.call(
    "Catalog.ListServices",
    query({ Filter, NodeMetaFilters: {} }),
  );
  expect(Object.keys(value.Services).toSorted()).toEqual(names);
});

test("lists the services again only after a name or a tag was added or removed", async () => {
  const { apply, delegate } = endpointsUnderTest();
  const register = (node: string, Tags: readonly string[]): void => {
    const service = { ID: "web", Service: "web", Tags };
    apply({ type: "Register", body: registration(node, { service }) });
  };
  const list = async () => {
    const { value, meta } = await delegate.call(
      "Catalog.ListServices",
      query({ NodeMetaFilters: {} }),
    );
    return { value, Index: meta.Index, Tags: value.Services["web"] };
  };
  register("n1", ["v2", "v1"]);
  const first = await list();
  expect(first.Tags).toEqual(["v1", "v2"]);
  register("n2", ["v1"]);
  const second = await list();
  expect(second.value).toBe(first.value);
  expect(second.Index).toBe(2);
  register("n1", ["v1"]);
  expect((await list()).Tags).toEqual(["v1"]);
  const body = { Datacenter: "dc1", Node: "n1", ServiceID: "", CheckID: "" };
  apply({ type: "Deregister", body });
  expect((await list()).Tags).toEqual(["v1"]);
  apply({ type: "Deregister", body: { ...body, Node: "n2" } });
  expect((await list()).value).toEqual({ Services: {} });
});

test("rejects an invalid filter of the services", async () => {
  const args = query({ Filter: "Nope == 1", NodeMetaFilters: {} });
  await expect(delegate.call("Catalog.ListServices", args)).rejects.toThrow("Failed to create");
});

test("lists the checks of the node before those of the service, like Consul", async () => {
  const { apply, delegate } = endpointsUnderTest();
  const ids = ["a-service", "b-node", "c-service", "d-node"];
  const checks = ids.map((CheckID) => ({
    CheckID,
    Status: "passing",
    ServiceID: CheckID.endsWith("service") ? "web" : "",
  }));
  const service = { Service: "web", ID: "web" };
  apply({ type: "Register", body: registration("n1", { service, checks }) });
  const args = { ServiceName: "web", ServiceTags: [], NodeMetaFilters: {}, Status: "any" } as const;
  const { value } = await delegate.call("Health.ServiceNodes", query(args));
  expect(value.Nodes[0]?.Checks?.map(({ CheckID }) => CheckID)).toEqual([
    "b-node",
    "d-node",
    "a-service",
    "c-service",
  ]);
});

test("stores and returns the locality of a node", async () => {
  const locality = { Region: "eu", Zone: "eu-1" };
  await callOverWire("Catalog.Register", registration("n9", { locality }));
  const located = { Node: "n9", Locality: locality };
  const { Nodes } = (await callOverWire("Catalog.ListNodes", {})) as { readonly Nodes: unknown[] };
  expect(Nodes).toContainEqual(expect.objectContaining(located));
  expect(Nodes).toContainEqual(expect.objectContaining({ Node: "n1", Locality: null }));
  const reply = await callOverWire("Catalog.NodeServices", { Node: "n9" });
  expect(reply).toMatchObject({ NodeServices: { Node: located } });
});

test.each([
  ["Catalog.ConnectNodes", 1],
  ["Health.ConnectNodes", 0],
] as const)(
  "%s returns %i proxies that lack the tag, like a blocking query of Consul",
  async (method, count) => {
    const { apply, delegate } = endpointsUnderTest();
    const Proxy = { ...ZERO_PROXY, DestinationServiceName: "web" };
    const proxy = { ID: "p", Service: "p", Kind: "connect-proxy", Proxy };
    apply({ type: "Register", body: registration("n1", { service: proxy }) });
    const args = { ServiceName: "web", ServiceTags: ["v1"], NodeMetaFilters: {}, Status: "any" };
    const { value } = await delegate.call(method, query(args as never));
    expect("Nodes" in value ? value.Nodes : value.ServiceNodes).toHaveLength(count);
  },
);

test("refuses a write whose checks would repeat megabytes of tags", async () => {
  const { delegate: own } = endpointsUnderTest();
  const service = {
    ID: "web",
    Service: "web",
    Tags: Array.from({ length: 100 }, () => "x".repeat(1000)),
  };
  const checksOf = (length: number) =>
    Array.from({ length }, (_, at) => ({ CheckID: `c${at}`, ServiceID: "web" }));
  const many = registration("n", { service, checks: checksOf(100) });
  await expect(own.call("Catalog.Register", many)).rejects.toThrow("Split it into several");
  await own.call("Catalog.Register", registration("n", { service, checks: checksOf(50) }));
  const Ops = (many.Checks ?? []).map((Check) => ({
    KV: null,
    Node: null,
    Service: null,
    Check: { Verb: "set", Check },
  }));
  await expect(own.call("Txn.Apply", { Datacenter: "", Ops })).rejects.toThrow("Split it into");
});

test.each([
  ["service", { service: { ID: "", Service: "" } }],
  ["check", { checks: [{ CheckID: "", Name: "" }] }],
])(
  "refuses a %s without an ID, whose deregistration would remove the node",
  async (kind, records) => {
    await expect(
      endpointsUnderTest().delegate.call("Catalog.Register", registration("n", records)),
    ).rejects.toThrow(`failed inserting ${kind}: object missing primary index`);
  },
);

test("the reasons of excluded instances repeat only the start of a long argument", async () => {
  const { delegate: own } = endpointsUnderTest(1);
  await own.call("Catalog.Register", registration("n1", { service: { Service: "web" } }));
  const long = "x".repeat(20_000);
  const { value } = await own.call(
    "Health.ServiceNodes",
    query({
      ServiceName: "web",
      Status: "any" as const,
      IsExplained: true as const,
      ServiceTags: [long],
      NodeMetaFilters: { [long]: long },
      Filter: `Service.ID == "${long}"`,
    }),
  );
  expect(value.Excluded[0]?.Reasons.map(({ Kind }) => Kind)).toEqual([
    "tag",
    "node-meta",
    "filter",
  ]);
  expect(JSON.stringify(value).length).toBeLessThan(3000);
});

test.each(["", "ServicePort == 0"])("lists all tags of a service (filter: %j)", async (Filter) => {
  const { apply, delegate: own } = endpointsUnderTest();
  for (const ID of ["a", "b"]) {
    const Tags = ["shared", ...Array.from({ length: 10_000 }, (_, at) => `${ID}${at}`)];
    apply({ type: "Register", body: registration("n", { service: { ID, Service: "web", Tags } }) });
  }
  const { value } = await own.call("Catalog.ListServices", query({ NodeMetaFilters: {}, Filter }));
  expect(value.Services["web"]).toHaveLength(20_001);
});

test("all changes during a summary of the catalog share the next summary", async () => {
  const { apply, delegate: own, platform } = endpointsUnderTest();
  const checks = Array.from({ length: 2000 }, (_, at) => ({ CheckID: `c${at}` }));
  apply({ type: "Register", body: registration("n", { checks }) });
  const pending = Array.from({ length: 10 }, (_, at) => {
    apply({ type: "Register", body: registration(`n${at}`) });
    return own.call("Internal.CatalogSummary", query({}));
  });
  const answers = await platform.clock.until(Promise.all(pending));
  expect(new Set(answers.map(({ value }) => value)).size).toBeLessThanOrEqual(2);
  expect(answers.at(-1)?.value.Nodes).toHaveLength(11);
});
