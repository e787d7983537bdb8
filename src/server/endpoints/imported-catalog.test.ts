/**
 * Reads of the records that were imported from peers. The local catalog and both peers use the same
 * names.
 */
import { beforeAll, expect, test } from "vitest";
import { createHandler } from "../../dns/handler.ts";
import { query as dnsQuery, showMessage, testConfig, testRecursors } from "../../dns/testkit.ts";
import { testMemory } from "../../limits/testkit.ts";
import {
  SYSTEM_METADATA,
  ZERO_POLICY,
  ZERO_PROXY,
  ZERO_QUERY,
  ZERO_TOKEN,
  type PreparedQuery,
} from "../../model/index.ts";
import { noLogger, noMeter } from "../../platform/index.ts";
import { toPeer, type MethodName } from "../../rpc/index.ts";
import { ACL_CONFIG, aclUnderTest, type AclUnderTest } from "../access/testkit.ts";
import { systemMetadataCommand } from "../state/system-metadata-write.ts";
import { query, registration } from "./testkit.ts";

/** Each record of a catalog contains its mark. */
const MARKS = { "": "10.0.0.1", eu: "10.0.0.2", us: "10.0.0.3" };
type Peer = keyof typeof MARKS;

function register({ apply }: AclUnderTest, PeerName: Peer, Status = "passing"): void {
  const address = MARKS[PeerName];
  const Proxy = { ...ZERO_PROXY, DestinationServiceName: "db" };
  for (const service of [
    { ID: "db", Service: "db", Port: 5432 },
    { ID: "proxy", Service: "proxy", Kind: "connect-proxy", Proxy },
  ]) {
    const checks = [{ CheckID: service.ID, ServiceID: service.ID, Status, Output: address }];
    const body = { ...registration("n", { address, service, checks }), PeerName };
    apply({ type: "Register", body });
  }
}

async function setUp(defaultPolicy: "allow" | "deny" = "deny"): Promise<AclUnderTest> {
  const acl = await aclUnderTest({ ...ACL_CONFIG, defaultPolicy });
  acl.apply(systemMetadataCommand(SYSTEM_METADATA.virtualIps, "true"));
  for (const peer of ["", "eu", "us"] as const) register(acl, peer);
  return acl;
}

async function tokenWith({ call, store }: AclUnderTest, Rules: string): Promise<string> {
  const Policy = { ...ZERO_POLICY, Name: `p${store.lastIndex}`, Rules };
  const ACLToken = { ...ZERO_TOKEN, Policies: [await call("ACL.PolicySet", { Policy })] };
  return (await call("ACL.TokenSet", { ACLToken, Create: true })).SecretID;
}

const ARGS = {
  Node: "n",
  ServiceName: "db",
  State: "any",
  Status: "any",
  ServiceTags: [],
  NodeMetaFilters: {},
};
const READS: readonly MethodName[] = [
  "Catalog.ListNodes",
  "Catalog.ServiceNodes",
  "Catalog.ConnectNodes",
  "Catalog.NodeServices",
  "Catalog.NodeServiceList",
  "Health.ServiceNodes",
  "Health.ConnectNodes",
  "Health.NodeChecks",
  "Health.ServiceChecks",
  "Health.ChecksInState",
  "Internal.NodeInfo",
];

/** Returns the catalogs from which a reply has records. */
const catalogsIn = (reply: unknown): readonly string[] =>
  Object.entries(MARKS).flatMap(([peer, mark]) =>
    JSON.stringify(reply ?? null).includes(mark) ? [peer] : [],
  );

let shared: AclUnderTest;
beforeAll(async () => {
  shared = await setUp();
});
const read = (method: MethodName, args: object, { delegate, managementSecret } = shared) =>
  delegate.call(method, query({ ...ARGS, Token: managementSecret, ...args }));

test.each(READS)("%s returns only the records of the selected catalog", async (method) => {
  for (const peer of ["", "eu", "us"]) {
    expect(catalogsIn(await read(method, toPeer(peer)))).toEqual([peer]);
  }
  expect(catalogsIn(await read(method, { PeerName: "unknown" }))).toEqual([]);
  expect(JSON.stringify(await read(method, { PeerName: "EU" }))).toContain('"PeerName":"eu"');
});

test("dumps have the imported records in lists of their own", async () => {
  const args = query({ Token: shared.managementSecret });
  const { Dump, ImportedDump } = (await shared.delegate.call("Internal.NodeDump", args)).value;
  const { Nodes, ImportedNodes } = (await shared.delegate.call("Internal.ServiceDump", args)).value;
  expect([Dump, Nodes].map(catalogsIn)).toEqual([[""], [""]]);
  for (const list of [ImportedDump, ImportedNodes]) expect(catalogsIn(list)).toEqual(["eu", "us"]);
  expect(catalogsIn(await read("Internal.ServiceDump", { PeerName: "us" }))).toEqual(["us"]);
});

const NODES = 'node_prefix "" { policy = "read" }';
test.each<["allow" | "deny", string, boolean]>([
  ["deny", 'service "other" { policy = "write" }', true],
  ["deny", `${NODES} service_prefix "" { policy = "read" }`, true],
  ["deny", `${NODES} service "db" { policy = "read" } service "proxy" { policy = "read" }`, false],
  ["deny", 'node "n" { policy = "read" } service_prefix "" { policy = "read" }', false],
  ["allow", 'service "other" { policy = "deny" }', false],
  ["allow", 'service "db" { policy = "deny" } service "other" { policy = "write" }', true],
])("with the default %s, %s reads imported instances: %s", async (policy, rules, isAllowed) => {
  const acl = await setUp(policy);
  const Token = await tokenWith(acl, rules);
  const ofInstances = READS.filter((method) => /(Service|Connect)Nodes|Checks/.test(method));
  for (const method of [...ofInstances, "Internal.ServiceDump"] as const) {
    const reply = await read(method, { Token, PeerName: "eu" }, acl);
    expect(catalogsIn(reply), method).toEqual(isAllowed ? ["eu"] : []);
  }
  const dump = await read("Internal.ServiceDump", { Token, Filter: "Service.Port == 5432" }, acl);
  expect(catalogsIn(dump).includes("eu")).toBe(isAllowed);
});

test("a blocking query waits for its own catalog, also before the first import", async () => {
  const acl = await aclUnderTest();
  const ended: string[] = [];
  for (const peer of ["", "eu", "us"]) {
    const args = { ...toPeer(peer), MinQueryIndex: acl.store.lastIndex };
    void read("Health.ServiceNodes", args, acl).then(() => ended.push(peer));
  }
  const dump = read("Internal.NodeDump", { MinQueryIndex: acl.store.lastIndex }, acl);
  void dump.then(() => ended.push("dump"));
  register(acl, "eu");
  await acl.platform.clock.run(1000);
  expect(ended.toSorted()).toEqual(["dump", "eu"]);
});

test("transparent proxies get the imported services that have a virtual IP", async () => {
  expect(await read("Internal.PeeredUpstreams", {})).toMatchObject({
    value: { Services: ["eu", "us"].map((Peer) => ({ Peer, ServiceName: { Name: "db" } })) },
  });
});

async function executeQuery(acl: AclUnderTest, fields: Partial<PreparedQuery["Service"]>) {
  const Service = { ...ZERO_QUERY.Service, Service: "db", ...fields };
  const Query = { ...ZERO_QUERY, Name: `q${acl.store.lastIndex}`, Service };
  await acl.call("PreparedQuery.Apply", { Op: "create", Query });
  const Token = await tokenWith(acl, 'service "web" { policy = "write" }');
  const from = { Source: { Node: "", Ip: "" }, Agent: { Node: "" } };
  const args = query({ QueryIDOrName: Query.Name, Limit: 0, Connect: false, Token, ...from });
  const { value } = await acl.delegate.call("PreparedQuery.Execute", args);
  return { ...value, Nodes: catalogsIn(value.Nodes) };
}

test("a prepared query reads a peer, and fails over to the first peer with a healthy instance", async () => {
  const acl = await setUp();
  expect(await executeQuery(acl, { Peer: "eu" })).toMatchObject({ Nodes: ["eu"], Failovers: 0 });
  for (const peer of ["", "eu"] as const) register(acl, peer, "critical");
  const scope = { Datacenter: "", Partition: "", Namespace: "" };
  const Targets = ["eu", "unknown", "us"].map((Peer) => ({ ...scope, Peer }));
  const Failover = { NearestN: 0, Datacenters: null, Targets };
  expect(await executeQuery(acl, { Failover })).toMatchObject({
    Nodes: ["us"],
    PeerName: "us",
    Datacenter: "",
    Failovers: 3,
  });
});

test.each([
  ["db.service.consul", "A", "10.0.0.1"],
  ["db.service.eu.peer.consul", "A", "10.0.0.2"],
  ["_db._tcp.service.us.peer.consul", "SRV", "5432 n.node.us.peer.consul"],
  ["n.node.us.peer.consul", "A", "10.0.0.3"],
  ["db.virtual.consul", "A", " 7 IN A 240.0.0.1"],
  ["db.virtual.eu.consul", "A", "240.0.0.2"],
  ["db.virtual.us.peer.consul", "A", "240.0.0.3"],
])("DNS resolves %s %s to %s", async (name, type, data) => {
  const { platform, delegate, managementSecret: Token } = shared;
  const handle = createHandler({
    ...platform,
    memory: testMemory(),
    meter: noMeter,
    logger: noLogger,
    config: () => testConfig({ dns: { nodeTtlS: 7 } }),
    delegate: { call: (method, args) => delegate.call(method, { ...args, Token }) },
    recursors: testRecursors(platform),
  });
  const reply = await handle(dnsQuery(name, type), "udp");
  expect(showMessage(reply ?? expect.fail()).answer).toEqual([expect.stringContaining(data)]);
});
