/** The time of a request does not grow with the product of two sizes that a client chooses. */
import { expect, test } from "vitest";
import { decodeConfigEntry } from "../../connect/config-entries/index.ts";
import { parseIp } from "../../go/index.ts";
import { DEFAULT_SERVICE, Node, ZERO_CHECK, ZERO_POLICY, ZERO_TOKEN } from "../../model/index.ts";
import { zeroValue } from "../../model/zero-value.ts";
import { startCpuTimer } from "../../platform/testkit.ts";
import { aclUnderTest } from "../access/testkit.ts";
import { endpointsUnderTest, query, registration } from "./testkit.ts";

const CPU_MAX_SECONDS = 2;
const listOf = <T>(length: number, create: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => create(at));
const mapOf = <T>(length: number, create: (at: number) => T): Record<string, T> =>
  Object.fromEntries(listOf(length, (at) => [`k${at}`, create(at)]));
const writeOf = (entry: object) =>
  ({ Datacenter: "dc1", Op: "upsert", Entry: decodeConfigEntry(JSON.stringify(entry)) }) as const;

test.each([
  ["routes", { Kind: "service-router", Routes: listOf(5000, () => ({})) }],
  [
    "splits",
    {
      Kind: "service-splitter",
      Splits: listOf(5000, (at) => ({ ServiceSubset: `k${at}`, Weight: 0.02 })),
    },
  ],
])("refuses thousands of %s that repeat a long name", async (what, entry) => {
  const { delegate } = endpointsUnderTest();
  const write = (fields: object) =>
    delegate.call("ConfigEntry.Apply", writeOf({ ...fields, Name: "x".repeat(8000) }));
  await write({ Kind: "service-resolver", Subsets: mapOf(5000, () => ({})) });
  await expect(write(entry)).rejects.toThrow(
    what === "routes" ? "has too many routes" : "has more than 1000 nodes",
  );
});

test("compiles hundreds of routes to a resolver with thousands of subsets", async () => {
  const { delegate } = endpointsUnderTest();
  const write = (entry: object) =>
    delegate.call("ConfigEntry.Apply", writeOf({ Name: "web", ...entry }));
  await write({ Kind: "service-defaults", Protocol: "http" });
  await write({ Kind: "service-resolver", Subsets: mapOf(50_000, () => ({})) });
  const Routes = listOf(990, (at) => ({ Destination: { ServiceSubset: `k${at}` } }));
  const cpuSeconds = startCpuTimer();
  expect(await write({ Kind: "service-router", Routes })).toBe(true);
  expect(cpuSeconds()).toBeLessThan(CPU_MAX_SECONDS);
});

test("indexes thousands of addresses of an instance with long names", () => {
  const { apply, store } = endpointsUnderTest();
  const name = `σ${"\x01".repeat(1000)}`;
  const TaggedAddresses = mapOf(60_000, (at) => ({ Address: `a${at}`, Port: 1 }));
  const cpuSeconds = startCpuTimer();
  for (const ID of [`${name}a`, `${name}b`]) {
    apply({
      type: "Register",
      body: registration(name, { service: { ID, Service: "web", TaggedAddresses } }),
    });
  }
  expect(cpuSeconds()).toBeLessThan(CPU_MAX_SECONDS);
  expect(store.view().instancesAt("a7")).toHaveLength(2);
});

test("compares the metadata of a node once for all its checks", async () => {
  const { apply, delegate } = endpointsUnderTest();
  const meta = mapOf(15_000, () => "");
  const checks = listOf(15_000, (at) => ({ CheckID: `c${at}` }));
  apply({ type: "Register", body: registration("n", { meta, checks }) });
  const cpuSeconds = startCpuTimer();
  const { value } = await delegate.call(
    "Health.ChecksInState",
    query({ State: "any", NodeMetaFilters: meta }),
  );
  expect(cpuSeconds()).toBeLessThan(CPU_MAX_SECONDS);
  expect(value.HealthChecks).toHaveLength(15_000);
});

test("authorizes thousands of wildcard intentions for a token with thousands of rules", async () => {
  const { call, delegate } = await aclUnderTest();
  const Rules = listOf(3000, (at) => `service "s${at}" { policy = "read" }`).join("\n");
  const policy = await call("ACL.PolicySet", { Policy: { ...ZERO_POLICY, Name: "p", Rules } });
  const token = await call("ACL.TokenSet", {
    ACLToken: { ...ZERO_TOKEN, Policies: [policy] },
    Create: true,
  });
  const Requests = listOf(50_000, () => ({ Resource: "intention", Segment: "*", Access: "read" }));
  const cpuSeconds = startCpuTimer();
  const responses = await delegate.call(
    "ACL.Authorize",
    query({ Requests, Token: token.SecretID }),
  );
  expect(cpuSeconds()).toBeLessThan(CPU_MAX_SECONDS);
  expect(responses.every(({ Allow }) => Allow)).toBe(true);
});

test("refuses a transaction that changes the case of a node's name again and again", async () => {
  const Ops = listOf(10, (at) => ({
    KV: null,
    Service: null,
    Check: null,
    Node: {
      Verb: "set",
      Node: { ...zeroValue(Node), Node: at % 2 === 0 ? "n" : "N", Address: "a" },
    },
  }));
  await expect(
    endpointsUnderTest().delegate.call("Txn.Apply", { Datacenter: "", Ops }),
  ).rejects.toThrow("too often");
});

test("refuses a long gateway mode, which each upstream would repeat", async () => {
  const { delegate } = endpointsUnderTest();
  const MeshGateway = { Mode: "x".repeat(8000) };
  const Proxy = { ...DEFAULT_SERVICE.Proxy, DestinationServiceName: "web", MeshGateway };
  const service = { Kind: "connect-proxy", Service: "proxy", Port: 1, Proxy } as const;
  await expect(delegate.call("Catalog.Register", registration("n", { service }))).rejects.toThrow(
    "MeshGateway.Mode",
  );
  await expect(
    delegate.call(
      "ConfigEntry.Apply",
      writeOf({ Kind: "service-defaults", Name: "web", MeshGateway }),
    ),
  ).rejects.toThrow("MeshGateway.Mode");
  const UpstreamServiceNames = listOf(1000, (at) => ({
    Peer: "",
    ServiceName: { Name: `s${at}` },
  }));
  await expect(
    delegate.call(
      "ConfigEntry.ResolveServiceConfig",
      query({ Name: "web", UpstreamServiceNames, Mode: "", MeshGateway }),
    ),
  ).rejects.toThrow("the settings of the upstreams have more than");
});

test("writes thousands of checks of a node whose name is slow to fold and escape", () => {
  const { apply } = endpointsUnderTest();
  const body = registration("Σ\0".repeat(510), {
    checks: listOf(8000, (at) => ({ CheckID: `c${at}` })),
  });
  const cpuSeconds = startCpuTimer();
  expect(apply({ type: "Register", body }).kind).not.toBe("refused");
  expect(cpuSeconds()).toBeLessThan(CPU_MAX_SECONDS);
});

test("limits the reads of a large record that the same transaction writes", async () => {
  const node = { ...zeroValue(Node), Node: "n", Address: "a" };
  const Ops = listOf(100, (at) => ({
    KV: null,
    Service: null,
    Check: null,
    Node:
      at === 0
        ? { Verb: "set", Node: { ...node, Meta: { a: "x".repeat(1_000_000) } } }
        : { Verb: "get", Node: node },
  }));
  const { Errors } = await endpointsUnderTest().delegate.call("Txn.Apply", { Datacenter: "", Ops });
  expect(Errors?.[0]?.What).toContain("the records that the transaction reads are larger");
});

test("records thousands of changes of one check whose last output is long", () => {
  const { apply } = endpointsUnderTest();
  const last = { CheckID: "c", Status: "critical", Output: " ".repeat(4_000_000) };
  const checks = [
    ...listOf(4000, (at) => ({ CheckID: "c", Status: at % 2 === 0 ? "passing" : "warning" })),
    last,
  ];
  const cpuSeconds = startCpuTimer();
  expect(apply({ type: "Register", body: registration("n", { checks }) }).kind).not.toBe("refused");
  expect(cpuSeconds()).toBeLessThan(CPU_MAX_SECONDS);
});

test("expands the wildcard of a gateway for thousands of spellings of one name", async () => {
  const { apply, delegate } = endpointsUnderTest();
  await delegate.call(
    "ConfigEntry.Apply",
    writeOf({ Kind: "terminating-gateway", Name: "g", Services: [{ Name: "*" }] }),
  );
  for (let at = 0; at < 16_000; at += 1) {
    const Service = at.toString(2).padStart(14, "0").replaceAll("0", "a").replaceAll("1", "A");
    apply({ type: "Register", body: registration("n", { service: { ID: `s${at}`, Service } }) });
  }
  const cpuSeconds = startCpuTimer();
  const { value } = await delegate.call("Catalog.GatewayServices", query({ ServiceName: "g" }));
  expect(cpuSeconds()).toBeLessThan(CPU_MAX_SECONDS);
  expect(value.Services).toHaveLength(16_000);
});

test("refuses a transaction without permissions whose names are long as JSON", async () => {
  const { delegate } = await aclUnderTest();
  const long = "\x01".repeat(3900);
  const Ops = listOf(1000, (at) => {
    const Check = { ...ZERO_CHECK, Node: `ж${long}`, CheckID: `${long}${1000 + at}` };
    return { KV: null, Node: null, Service: null, Check: { Verb: "delete", Check } };
  });
  const cpuSeconds = startCpuTimer();
  const { Errors } = await delegate.call("Txn.Apply", { Datacenter: "dc1", Token: "", Ops });
  expect(cpuSeconds()).toBeLessThan(CPU_MAX_SECONDS);
  expect(Errors).toHaveLength(1000);
});

test("stores and deletes megabytes of tags that consist of NUL", () => {
  const { apply, store } = endpointsUnderTest();
  const cpuSeconds = startCpuTimer();
  for (let at = 0; at < 300; at += 1) {
    const Tags = listOf(16, (tag) => `${at} ${tag}${"\0".repeat(7990)}`);
    apply({
      type: "Register",
      body: registration("n", { service: { ID: `s${at}`, Service: "s", Tags } }),
    });
  }
  apply({ type: "Deregister", body: { Datacenter: "dc1", Node: "n", ServiceID: "", CheckID: "" } });
  expect(cpuSeconds()).toBeLessThan(CPU_MAX_SECONDS);
  expect(store.view().tagsByService()).toEqual({});
});

test("does not parse thousands of long texts as IP addresses", () => {
  const cpuSeconds = startCpuTimer();
  expect(listOf(30_000, (at) => parseIp(`${at % 1000}${":1".repeat(3990)}`)).some(Boolean)).toBe(
    false,
  );
  expect(cpuSeconds()).toBeLessThan(CPU_MAX_SECONDS);
});
