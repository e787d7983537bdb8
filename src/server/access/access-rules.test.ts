/**
 * Calls every RPC method with a token without permissions. A method that is missing in `CALLS` does
 * not compile, and one whose rule lets everything through is found.
 */
import { ALL_CHANGES, register } from "../endpoints/testkit.ts";
import { expect, test } from "vitest";
import { decodeConfigEntry } from "../../mesh/config-entries/index.ts";
import {
  AclAuthMethod,
  AclBindingRule,
  AclOidcAuthUrlParams,
  AclOidcCallbackParams,
  AclRestore,
  AclRole,
  AutoConfigRequest,
  CaConfiguration,
  CheckServiceNode,
  FederationState,
  DEFAULT_AUTOPILOT,
  DEFAULT_SERVICE,
  Peering,
  ServiceDefaults,
  ServiceResolver,
  TrustBundle,
  GLOBAL_MANAGEMENT_ID,
  ZERO_INTENTION,
  ZERO_KV_ENTRY,
  ZERO_POLICY,
  ZERO_PROXY,
  ZERO_QUERY,
  ZERO_SESSION,
  ZERO_TOKEN,
  type PreparedQuery,
  type TxnOp,
} from "../../model/index.ts";
import { zeroValue } from "../../model/schema/zero-value.ts";
import { DEFAULT_QUERY, routingOf, type MethodName, type Methods } from "../../rpc/index.ts";
import { requestFor, serviceUri, TRUST_DOMAIN } from "../ca/testkit.ts";
import { kvs, registration } from "../endpoints/testkit.ts";
import { aclCommand, configEntryCommand, federationStateCommand } from "../state/index.ts";
import type { AccessRule } from "./access-rule.ts";
import { ACCESS_RULES } from "./index.ts";
import { aclUnderTest, MANAGEMENT_SECRET, type AclUnderTest } from "./testkit.ts";
import { legacyIntentionCommand } from "../state/legacy/testkit.ts";

/** Everything stored contains it. Requests of callers do not. */
const MARK = "needs-permission";
const SESSION_ID = "5e551011-0000-4000-8000-000000000001";
const QUERY_ID = "9e551011-0000-4000-8000-000000000001";
const RECORD_ID = "acacacac-0000-4000-8000-000000000001";
const COORDINATE = { Vec: [0, 0, 0, 0, 0, 0, 0, 0], Error: 1.5, Adjustment: 0, Height: 1e-5 };

const preparedQuery = (Token: string): PreparedQuery => {
  const Service = { ...ZERO_QUERY.Service, Service: "web" };
  return { ...ZERO_QUERY, ID: QUERY_ID, Name: "q", Token, Service };
};
const role = { ...zeroValue(AclRole), Name: "r", Description: MARK };
const authMethod = { ...zeroValue(AclAuthMethod), Name: "m", Type: "jwt", Description: MARK };
const bindingRule = {
  ...zeroValue(AclBindingRule),
  AuthMethod: "m",
  BindType: "service",
  BindName: "x",
  Description: MARK,
};

const intention = {
  ...ZERO_INTENTION,
  ID: RECORD_ID,
  SourceName: "api",
  DestinationName: "web",
  Action: "deny" as const,
  Description: MARK,
};
const resolver = {
  ...zeroValue(ServiceResolver),
  Kind: "service-resolver",
  Name: "web",
  Subsets: { [MARK]: { Filter: "", OnlyPassing: false } },
  DefaultSubset: MARK,
};
/** A server with one record of every kind. */
async function setUp(): Promise<AclUnderTest & { readonly denied: string }> {
  const acl = await aclUnderTest();
  const { apply, call } = acl;
  const meta = { mark: MARK };
  const checks = [
    { CheckID: "n", Name: MARK, Status: "passing" },
    { CheckID: "s", Name: MARK, Status: "passing", ServiceID: "web", ServiceName: "web" },
  ];
  const web = { ID: "web", Service: "web", Tags: [MARK] };
  apply(register("n1", { service: web, checks, meta }));
  const Proxy = { ...ZERO_PROXY, DestinationServiceName: "web" };
  const proxy = { ID: "p", Service: "p", Kind: "connect-proxy", Tags: [MARK], Proxy };
  apply(register("n1", { service: proxy, meta }));
  apply(kvs("set", "a/key", { Value: new TextEncoder().encode("x") }));
  apply(kvs("set", `a/${MARK}`));
  const Session = { ...ZERO_SESSION, ID: SESSION_ID, Node: "n1", Name: MARK };
  apply({ type: "Session", body: { Datacenter: "dc1", Op: "create", Session } });
  const Query = preparedQuery("");
  const template = { ...Query, Service: { ...Query.Service, Tags: [MARK] } };
  apply({ type: "PreparedQuery", body: { Datacenter: "dc1", Op: "create", Query: template } });
  apply({
    type: "CoordinateBatchUpdate",
    body: [{ Node: "n1", Segment: MARK, Coord: COORDINATE }],
  });
  apply(aclCommand.setPolicy({ ...ZERO_POLICY, ID: RECORD_ID, Name: "p", Description: MARK }));
  apply(aclCommand.setRole({ ...role, ID: RECORD_ID }));
  const token = { ...ZERO_TOKEN, Description: MARK, AccessorID: RECORD_ID };
  await call("ACL.TokenSet", { ACLToken: token, Create: true });
  const { SecretID } = await call("ACL.TokenSet", { ACLToken: ZERO_TOKEN, Create: true });
  await call("ConnectCA.Roots", DEFAULT_QUERY);
  apply(legacyIntentionCommand("create", intention));
  apply(configEntryCommand("upsert", resolver));
  const defaults = { ...zeroValue(ServiceDefaults), Kind: "service-defaults", Name: "web" };
  apply(configEntryCommand("upsert", { ...defaults, Protocol: MARK }));
  const gateway = { ID: "g", Service: "p", Kind: "ingress-gateway", Tags: [MARK] };
  apply(register("n1", { service: gateway, meta }));
  const instance = zeroValue(CheckServiceNode);
  const MeshGateways = [{ ...instance, Service: { ...instance.Service, Service: MARK } }];
  apply(
    federationStateCommand("upsert", {
      ...zeroValue(FederationState),
      Datacenter: "dc2",
      MeshGateways,
    }),
  );
  const Listeners = [{ Port: 80, Protocol: MARK, Services: [{ Name: "web" }] }];
  const ingress = JSON.stringify({ Kind: "ingress-gateway", Name: "p", Listeners });
  apply(configEntryCommand("upsert", decodeConfigEntry(ingress)));
  apply(register("n3", { service: { ID: MARK, Service: MARK } }));
  const Destination = { Addresses: ["10.0.0.9"], Port: 1 };
  apply(configEntryCommand("upsert", { ...defaults, Name: MARK, Destination }));
  const allowed = { SourceName: "other", DestinationName: MARK, Action: "allow" as const };
  apply(legacyIntentionCommand("create", { ...intention, ID: QUERY_ID, ...allowed }));
  const peering = { ...Peering.zero, ID: RECORD_ID, Name: "eu", PeerServerName: MARK };
  apply({ type: "PeeringWrite", body: { Peering: peering, Secrets: undefined } });
  const Bundle = { ...TrustBundle.zero, PeerName: "eu", TrustDomain: MARK };
  apply({ type: "TrustBundleWrite", body: { Bundle } });
  const Services = [{ Name: MARK, Consumers: [{ Peer: "eu" }] }];
  const exports = JSON.stringify({ Kind: "exported-services", Name: "default", Services });
  apply(configEntryCommand("upsert", decodeConfigEntry(exports)));
  // Mesh gateways serve only the exported services that are in the mesh.
  apply(configEntryCommand("upsert", { ...resolver, Name: MARK }));
  return { ...acl, denied: SecretID };
}

type Args<M extends MethodName> = Partial<Methods[M]["args"]>;
const NODE = { Node: "n1", NodeMetaFilters: {} };
const SERVICE = {
  ServiceName: "web",
  ServiceTags: [],
  NodeMetaFilters: {},
  Status: "any" as const,
};
const NO_OP: TxnOp = { KV: null, Node: null, Service: null, Check: null };
const KEY = { ...ZERO_KV_ENTRY, Key: `a/${MARK}` };
const EXECUTION = { Limit: 0, Connect: false };

const CALLS: { readonly [M in MethodName]: Args<M> } = {
  "Status.Leader": {},
  "Status.Peers": {},
  "Status.Identity": {},
  "AgentTask.Request": { Node: "n1", Action: "end-maintenance", ServiceID: "web", Reason: "" },
  "AgentTask.Next": { Node: "n1", DoneID: "", Error: "" },
  "Catalog.Register": registration("n2"),
  "Catalog.Deregister": { Node: "n1", ServiceID: "", CheckID: "" },
  "Catalog.ListDatacenters": {},
  "Catalog.ListNodes": NODE,
  "Catalog.ListServices": NODE,
  "Catalog.ServiceNodes": SERVICE,
  "Catalog.ConnectNodes": SERVICE,
  "Catalog.VirtualIPForService": SERVICE,
  "Internal.AssignManualServiceVIPs": { Service: "web", ManualVIPs: ["10.0.0.1"] },
  "Catalog.NodeServices": NODE,
  "Catalog.NodeServiceList": NODE,
  "Health.ServiceNodes": SERVICE,
  "Health.ConnectNodes": SERVICE,
  "Health.IngressNodes": SERVICE,
  "Catalog.GatewayServices": { ServiceName: "p" },
  "Health.NodeChecks": NODE,
  "Health.ServiceChecks": SERVICE,
  "Health.ChecksInState": { State: "any", NodeMetaFilters: {} },
  "KVS.Apply": { Op: "set", DirEnt: { ...ZERO_KV_ENTRY, Key: "new" } },
  "KVS.Acquire": { DirEnt: { ...ZERO_KV_ENTRY, Key: "new", Session: SESSION_ID }, WaitMs: 0 },
  "KVS.ApplyFenced": {
    Op: "set",
    DirEnt: { ...ZERO_KV_ENTRY, Key: "new" },
    Fence: 1,
    Lock: "a/b",
  },
  "KVS.ApplyExpiring": { Op: "set", DirEnt: { ...ZERO_KV_ENTRY, Key: "new" }, TtlMs: 1000 },
  "KVS.Get": { Key: `a/${MARK}` },
  "KVS.List": { Key: "a/" },
  "KVS.ListKeys": { Prefix: "a/", Seperator: "" },
  "KVS.Versions": { Key: "a/b" },
  "Session.Apply": { Op: "create", Session: { ...ZERO_SESSION, Node: "n1" } },
  "Session.Get": { SessionID: SESSION_ID },
  "Session.List": {},
  "Session.NodeSessions": NODE,
  "Session.Renew": { SessionID: SESSION_ID },
  "PreparedQuery.Apply": { Op: "update", Query: preparedQuery("") },
  "PreparedQuery.Get": { QueryID: QUERY_ID },
  "PreparedQuery.List": {},
  "PreparedQuery.Execute": {
    ...EXECUTION,
    QueryIDOrName: "q",
    Source: { Node: "", Ip: "" },
    Agent: { Node: "" },
  },
  "PreparedQuery.ExecuteRemote": { Query: preparedQuery(""), ...EXECUTION },
  "PreparedQuery.Explain": { QueryIDOrName: "q" },
  "Coordinate.Update": { Node: "n1", Segment: "", Coord: COORDINATE },
  "Coordinate.ListNodes": {},
  "Coordinate.Node": NODE,
  "Internal.RecentChanges": ALL_CHANGES,
  "Internal.PurgeHistory": { Index: 0 },
  "Internal.PurgeOwnHistory": { Index: 0 },
  "Internal.PurgeKeys": { Key: "a", Recurse: false },
  "Internal.PurgeStatus": { Key: "a", Recurse: false },
  "Internal.OwnPurgeStatus": { ID: "a", Index: 0, WallMs: 0 },
  "Internal.Usage": { Question: "service", Name: "web", Kinds: null, PeriodMs: 1 },
  "Internal.ExchangeUsage": { Question: "", Name: "", Table: "" },
  "Internal.HandOverUsage": { Question: "", Name: "", Table: "" },
  "Internal.CatalogOverview": {},
  "Internal.HiddenReaders": { Prefix: "a/", IncludesBelow: true },
  "Internal.CatalogSummary": {},
  "Internal.NodeDump": {},
  "Internal.NodeInfo": NODE,
  "Internal.ServiceDump": {},
  "Internal.PeeredUpstreams": {},
  "Internal.IntentionUpstreams": { ServiceName: "other" },
  "Internal.IntentionUpstreamsDestination": { ServiceName: "other" },
  "Internal.ServiceGateways": { ServiceName: "web", ServiceKind: "terminating-gateway" },
  "Internal.GatewayServiceDump": { ServiceName: "web" },
  "Operator.Servers": {},
  "Operator.Usage": {},
  "Operator.Replications": {},
  "Operator.AcceptSource": { From: "dc2" },
  "Operator.Backups": {},
  "Operator.Storage": {},
  "Operator.Reports": { Forwarded: false },
  "Operator.NotifyTest": { Forwarded: false },
  "Operator.Verify": {},
  "Operator.Top": { By: "token", Source: "", WaitMs: 1, Forwarded: false },
  "Operator.RaftGetConfiguration": {},
  "Operator.RaftTransferLeader": { ID: "" },
  "Operator.RaftRemovePeer": { ID: "s2", Address: "" },
  "Operator.AutopilotGetConfiguration": {},
  "Operator.AutopilotSetConfiguration": { Config: DEFAULT_AUTOPILOT, CAS: false },
  "Txn.Apply": {
    Ops: [
      {
        ...NO_OP,
        Service: { Verb: "set", Node: "n1", Service: { ...DEFAULT_SERVICE, Service: "x" } },
      },
    ],
  },
  "Txn.Read": { Ops: [{ ...NO_OP, KV: { Verb: "get", DirEnt: KEY, HasEmptyResult: false } }] },
  "ACL.BootstrapTokens": { BootstrapSecret: "" },
  "ACL.TokenRead": { TokenID: RECORD_ID, TokenIDType: "accessor" },
  "ACL.TokenList": {
    IncludeLocal: true,
    IncludeGlobal: true,
    Policy: "",
    Role: "",
    AuthMethod: "",
  },
  "ACL.TokenBatchRead": { AccessorIDs: [RECORD_ID] },
  "ACL.TokenSet": { ACLToken: ZERO_TOKEN, Create: true },
  "ACL.TokenClone": { ACLToken: { ...ZERO_TOKEN, AccessorID: RECORD_ID }, Create: true },
  "ACL.TokenDelete": { TokenID: RECORD_ID },
  "ACL.PolicyRead": { PolicyID: "", PolicyName: "p" },
  "ACL.PolicyList": {},
  "ACL.PolicyBatchRead": { PolicyIDs: [RECORD_ID] },
  "ACL.PolicyResolve": { PolicyIDs: [RECORD_ID] },
  "ACL.PolicySet": { Policy: { ...ZERO_POLICY, Name: "p2" } },
  "ACL.PolicyDelete": { PolicyID: RECORD_ID },
  "ACL.RoleRead": { RoleID: "", RoleName: "r" },
  "ACL.RoleList": { Policy: "" },
  "ACL.RoleBatchRead": { RoleIDs: [RECORD_ID] },
  "ACL.RoleResolve": { RoleIDs: [RECORD_ID] },
  "ACL.RoleSet": { Role: { ...role, Name: "r2", Description: "" } },
  "ACL.RoleDelete": { RoleID: RECORD_ID },
  "ACL.BindingRuleRead": { BindingRuleID: RECORD_ID },
  "ACL.BindingRuleList": { AuthMethod: "" },
  "ACL.BindingRuleSet": { BindingRule: bindingRule },
  "ACL.BindingRuleDelete": { BindingRuleID: RECORD_ID },
  "ACL.Restore": {
    Restore: {
      ...zeroValue(AclRestore),
      Role: { ...role, ID: "5e551011-0000-4000-8000-00000000000a", Name: "restored" },
    },
  },
  "ACL.AuthMethodRead": { AuthMethodName: "m" },
  "ACL.AuthMethodList": {},
  "ACL.AuthMethodSet": { AuthMethod: authMethod },
  "ACL.AuthMethodDelete": { AuthMethodName: "m" },
  "ACL.Login": { Auth: null },
  "ACL.OIDCMethods": { RedirectURI: "" },
  "ACL.OIDCAuthURL": { Auth: zeroValue(AclOidcAuthUrlParams) },
  "ACL.OIDCCallback": { Auth: zeroValue(AclOidcCallbackParams) },
  "ACL.Logout": {},
  "ACL.Authorize": { Requests: [{ Resource: "key", Segment: "a", Access: "read" }] },
  "ACL.Record": { AccessorID: RECORD_ID, DurationMs: 1000, Forwarded: false },
  "ACL.ReplicationStatus": {},
  "ConfigEntry.Apply": { Op: "upsert", Entry: { ...resolver, Name: "x" } },
  "ConfigEntry.Delete": { Op: "delete", Entry: resolver },
  "ConfigEntry.Get": { Kind: "service-resolver", Name: "web" },
  "ConfigEntry.List": { Kind: "service-resolver", Name: "" },
  "ConfigEntry.ListAll": { Kinds: null },
  "ConfigEntry.ResolveServiceConfig": {
    Name: "web",
    UpstreamServiceNames: [],
    Mode: "",
    MeshGateway: { Mode: "" },
  },
  "DiscoveryChain.Get": {
    Name: "web",
    EvaluateInDatacenter: "",
    EvaluateInNamespace: "",
    EvaluateInPartition: "",
    OverrideProtocol: "",
    OverrideConnectTimeout: 0,
    OverrideMeshGateway: { Mode: "" },
  },
  "Intention.Apply": { Op: "create", Intention: { ...intention, ID: "", SourceName: "x" } },
  "Intention.Get": { IntentionID: RECORD_ID },
  "Intention.List": {},
  "Intention.Match": { By: "destination", Names: ["web"] },
  "Intention.Check": { Source: "api", Destination: "web" },
  "FederationState.Apply": {
    Op: "upsert",
    State: { ...zeroValue(FederationState), Datacenter: "dc3" },
  },
  "FederationState.Get": { Name: "dc2" },
  "FederationState.List": {},
  "FederationState.ListMeshGateways": {},
  "Peering.GenerateToken": { Name: "us", Meta: null, ServerExternalAddresses: ["10.0.0.1:1"] },
  "Peering.Establish": { Name: "us", Meta: null, PeeringToken: "" },
  "Peering.Delete": { Name: "eu" },
  "Peering.ExchangeSecret": { PeerID: RECORD_ID, EstablishmentSecret: "" },
  "Peering.Read": { Name: "eu" },
  "Peering.List": {},
  "Peering.TrustBundleRead": { Name: "eu" },
  "Peering.TrustBundleListByService": { ServiceName: "web", Kind: "mesh-gateway" },
  "Peering.ExportedServices": {},
  "Peering.ImportedServices": {},
  "Internal.ExportedPeeredServices": {},
  "Internal.ExportedServicesForPeer": { PeerName: "eu" },
  "ConnectCA.Roots": {},
  "ConnectCA.Sign": { CSR: requestFor({ uris: [serviceUri("web")] }) },
  "ConnectCA.SignIntermediate": { CSR: requestFor({ uris: [`spiffe://${TRUST_DOMAIN}`] }) },
  "ConnectCA.ConfigurationGet": {},
  "AutoConfig.InitialConfiguration": { Request: AutoConfigRequest.zero },
  "ConnectCA.ConfigurationSet": { Config: { ...zeroValue(CaConfiguration), Provider: "consul" } },
};
const METHODS = Object.keys(CALLS) as MethodName[];

/**
 * `denied`: an error that names the permission, or a reply and a state as if there were nothing.
 */
type Outcome = "denied" | "shown" | "written" | "empty" | `failed: ${string}`;

/** JSON has no bigints. */
const toText = (value: unknown): unknown => (typeof value === "bigint" ? String(value) : value);

async function outcomeOf(
  { delegate, store }: AclUnderTest,
  method: MethodName,
  Token: string,
): Promise<Outcome> {
  const before = store.lastIndex;
  try {
    const args = { ...DEFAULT_QUERY, ...CALLS[method], Token };
    const reply: unknown = await delegate.call(method, args);
    const text = JSON.stringify([reply], (_, value: unknown) => toText(value));
    if (store.lastIndex > before) return "written";
    if (text.includes("Permission denied")) return "denied";
    return text.includes(MARK) ? "shown" : "empty";
  } catch (error) {
    const { message } = error as Error;
    return message.startsWith("Permission denied") ? "denied" : `failed: ${message}`;
  }
}

test("methods that need no permission", () => {
  const rules = METHODS.filter((method) => ACCESS_RULES[method] === "public");
  expect(rules).toEqual([
    "Status.Leader",
    "Status.Peers",
    "Status.Identity",
    "Catalog.ListDatacenters",
    "Internal.HandOverUsage",
    "ACL.BootstrapTokens",
    "ACL.Login",
    "ACL.OIDCMethods",
    "ACL.OIDCAuthURL",
    "ACL.OIDCCallback",
    "ACL.ReplicationStatus",
    "Peering.ExchangeSecret",
    "ConnectCA.Roots",
    "AutoConfig.InitialConfiguration",
  ]);
});

/**
 * They only concern the token of the caller itself, which is not linked to the records and comes
 * from no login.
 */
const OF_CALLER: readonly MethodName[] = ["ACL.PolicyResolve", "ACL.RoleResolve", "ACL.Logout"];
const PROTECTED = METHODS.filter(
  (method) => ACCESS_RULES[method] !== "public" && method !== "ACL.Authorize",
);

test.each(PROTECTED)("%s does and shows nothing without permission", async (method) => {
  const acl = await setUp();
  expect(["denied", "empty"]).toContain(await outcomeOf(acl, method, acl.denied));
  const isOfCaller = OF_CALLER.includes(method);
  expect((await outcomeOf(acl, method, MANAGEMENT_SECRET)) === "denied").toBe(isOfCaller);
});

/**
 * The certificate authority, the peerings and the batches of coordinates write for many callers.
 * The history has none of them.
 */
const WITHOUT_AUTHOR = /^(?:ConnectCA|Peering|Coordinate)\./;

test(
  "the stamp of each write names its caller and the caller's agent",
  { tags: "ci" },
  async () => {
    const writers: MethodName[] = [];
    for (const method of PROTECTED.filter((name) => routingOf(name) === "leader")) {
      const { store, delegate } = await setUp();
      const accessorId = store.view().acl.tokenBySecret(MANAGEMENT_SECRET)?.AccessorID;
      const stamps: unknown[] = [];
      store.observe({ applied: (_, __, ___, stamp) => stamps.push(stamp) < 0, restored: () => {} });
      const args = { ...DEFAULT_QUERY, ...CALLS[method], Token: MANAGEMENT_SECRET };
      await delegate.call(method, args, { origin: "10.0.0.7" }).catch(() => {});
      if (stamps.length === 0 || WITHOUT_AUTHOR.test(method)) continue;
      writers.push(method);
      expect(stamps, method).toMatchObject(stamps.map(() => ({ accessorId, source: "10.0.0.7" })));
    }
    expect(writers).toMatchInlineSnapshot(`
      [
        "Catalog.Register",
        "Catalog.Deregister",
        "KVS.Apply",
        "KVS.Acquire",
        "KVS.ApplyExpiring",
        "Session.Apply",
        "PreparedQuery.Apply",
        "Operator.AutopilotSetConfiguration",
        "Txn.Apply",
        "ACL.TokenSet",
        "ACL.TokenClone",
        "ACL.TokenDelete",
        "ACL.PolicySet",
        "ACL.PolicyDelete",
        "ACL.RoleSet",
        "ACL.RoleDelete",
        "ACL.Restore",
        "ConfigEntry.Apply",
        "ConfigEntry.Delete",
        "Intention.Apply",
        "FederationState.Apply",
      ]
    `);
  },
);

/**
 * Their handlers leave out what the caller may not read, so that the index does not tell about it.
 */
const FILTERED_BY_HANDLER: readonly MethodName[] = [
  "KVS.List",
  "KVS.ListKeys",
  "Internal.RecentChanges",
];
const RULED = PROTECTED.filter(
  (method) => typeof ACCESS_RULES[method] === "function" && !FILTERED_BY_HANDLER.includes(method),
);

test.each(RULED)(
  "a rule of %s that allows everything is noticed",
  { tags: "ci" },
  async (method) => {
    const rules = ACCESS_RULES as Record<string, AccessRule<never>>;
    const rule = rules[method] as AccessRule<never>;
    const acl = await setUp();
    const before = await outcomeOf(acl, method, acl.denied);
    try {
      rules[method] = () => undefined;
      expect(await outcomeOf(acl, method, acl.denied)).not.toBe(before);
    } finally {
      rules[method] = rule;
    }
  },
);

/**
 * Calls the method once with a token that has all permissions. Returns the rules of what it used.
 */
async function recordCall(method: MethodName): Promise<string> {
  const acl = await setUp();
  const ACLToken = { ...ZERO_TOKEN, Policies: [{ ID: GLOBAL_MANAGEMENT_ID, Name: "" }] };
  const { AccessorID, SecretID } = await acl.call("ACL.TokenSet", { ACLToken, Create: true });
  const record = () => acl.call("ACL.Record", { AccessorID, DurationMs: 1000, Forwarded: false });
  await record();
  await outcomeOf(acl, method, SecretID);
  return (await record()).Rules;
}

test("a recording contains the smallest policy for each method", { tags: "ci" }, async () => {
  const lines: string[] = [];
  for (const method of PROTECTED.filter((name) => !name.startsWith("ACL."))) {
    const rules = (await recordCall(method)).trim().replaceAll("\n", "; ");
    lines.push(`${method}: ${rules.replaceAll(/ \{ policy = "(\w+)" \}/g, " $1")}`);
  }
  expect(lines.join("\n")).toMatchInlineSnapshot(`
    "AgentTask.Request: service "web" write
    AgentTask.Next: node "n1" write
    Catalog.Register: node "n2" write
    Catalog.Deregister: node "n1" write
    Catalog.ListNodes: node_prefix "" read
    Catalog.ListServices: service_prefix "" read
    Catalog.ServiceNodes: node_prefix "" read; service "web" read
    Catalog.ConnectNodes: node_prefix "" read; service "p" read; service "web" read
    Catalog.VirtualIPForService: service "web" read
    Internal.AssignManualServiceVIPs: mesh = "write"
    Catalog.NodeServices: node "n1" read; service_prefix "" read
    Catalog.NodeServiceList: node "n1" read; service_prefix "" read
    Health.ServiceNodes: node_prefix "" read; service "web" read
    Health.ConnectNodes: node_prefix "" read; service "p" read; service "web" read
    Health.IngressNodes: node_prefix "" read; service "p" read; service "web" read
    Catalog.GatewayServices: service "p" read; service "web" read
    Health.NodeChecks: node "n1" read; service_prefix "" read
    Health.ServiceChecks: node_prefix "" read; service "web" read
    Health.ChecksInState: node_prefix "" read; service_prefix "" read
    KVS.Apply: key "new" write
    KVS.Acquire: key "new" write
    KVS.ApplyFenced: key "a/b" read; key "new" write
    KVS.ApplyExpiring: key "new" write
    KVS.Get: key "a/needs-permission" read
    KVS.List: key_prefix "a/" read
    KVS.ListKeys: key_prefix "a/" read
    KVS.Versions: key "a/b" write
    Session.Apply: session "n1" write
    Session.Get: session "n1" read
    Session.List: session_prefix "" read
    Session.NodeSessions: session "n1" read
    Session.Renew: session "n1" write
    PreparedQuery.Apply: query "q" write
    PreparedQuery.Get: query "q" read
    PreparedQuery.List: query_prefix "" read
    PreparedQuery.Execute: node_prefix "" read; service "web" read
    PreparedQuery.ExecuteRemote: node_prefix "" read; service "web" read
    PreparedQuery.Explain: query "q" read
    Coordinate.Update: node "n1" write
    Coordinate.ListNodes: node_prefix "" read
    Coordinate.Node: node "n1" read
    Internal.RecentChanges: acl = "read"; mesh = "read"; key_prefix "" read; node_prefix "" read; service_prefix "" read; session_prefix "" read; query_prefix "" read
    Internal.PurgeHistory: acl = "write"
    Internal.PurgeOwnHistory: acl = "write"
    Internal.PurgeKeys: acl = "write"
    Internal.PurgeStatus: acl = "write"
    Internal.OwnPurgeStatus: acl = "write"
    Internal.Usage: service "web" read
    Internal.ExchangeUsage: acl = "write"
    Internal.CatalogOverview: operator = "read"
    Internal.HiddenReaders: key "a/" read; node_prefix "" read; service_prefix "" read
    Internal.CatalogSummary: node_prefix "" read; service_prefix "" read
    Internal.NodeDump: node_prefix "" read; service_prefix "" read
    Internal.NodeInfo: node "n1" read; service_prefix "" read
    Internal.ServiceDump: node_prefix "" read; service_prefix "" read
    Internal.PeeredUpstreams: 
    Internal.IntentionUpstreams: service "needs-permission" read
    Internal.IntentionUpstreamsDestination: service "needs-permission" read
    Internal.ServiceGateways: service "web" read
    Internal.GatewayServiceDump: service "web" read
    Operator.Servers: operator = "read"
    Operator.Usage: operator = "read"
    Operator.Replications: operator = "read"
    Operator.AcceptSource: operator = "write"
    Operator.Backups: operator = "read"
    Operator.Storage: operator = "read"
    Operator.Reports: operator = "read"; node_prefix "" read; service_prefix "" read
    Operator.NotifyTest: operator = "write"
    Operator.Verify: acl = "write"
    Operator.Top: acl = "read"; operator = "read"
    Operator.RaftGetConfiguration: operator = "read"
    Operator.RaftTransferLeader: operator = "write"
    Operator.RaftRemovePeer: operator = "write"
    Operator.AutopilotGetConfiguration: operator = "read"
    Operator.AutopilotSetConfiguration: operator = "write"
    Txn.Apply: service "x" write
    Txn.Read: key "a/needs-permission" read
    ConfigEntry.Apply: service "x" write
    ConfigEntry.Delete: service "web" write
    ConfigEntry.Get: service "web" read
    ConfigEntry.List: service "needs-permission" read; service "web" read
    ConfigEntry.ListAll: service "needs-permission" read; service "p" read; service "web" read
    ConfigEntry.ResolveServiceConfig: service "web" read
    DiscoveryChain.Get: service "web" read
    Intention.Apply: service "web" { policy = "read" intentions = "write" }
    Intention.Get: service "web" read
    Intention.List: service "needs-permission" read; service "web" read
    Intention.Match: service "web" read
    Intention.Check: service "web" read
    FederationState.Apply: operator = "write"
    FederationState.Get: operator = "read"
    FederationState.List: operator = "read"
    FederationState.ListMeshGateways: node "" read; service "needs-permission" read
    Peering.GenerateToken: peering = "write"
    Peering.Establish: peering = "write"
    Peering.Delete: peering = "write"
    Peering.Read: peering = "read"
    Peering.List: peering = "read"
    Peering.TrustBundleRead: 
    Peering.TrustBundleListByService: service "web" write
    Peering.ExportedServices: mesh = "read"
    Peering.ImportedServices: mesh = "read"
    Internal.ExportedPeeredServices: service "needs-permission" read
    Internal.ExportedServicesForPeer: mesh = "write"
    ConnectCA.Sign: service "web" write
    ConnectCA.SignIntermediate: operator = "write"
    ConnectCA.ConfigurationGet: operator = "write"
    ConnectCA.ConfigurationSet: operator = "write""
  `);
});

/** Returns only the policies of the caller's own token, which has another one then. */
const OF_OWN_POLICIES = "ACL.PolicyResolve";
/** They need the permission to write any service, which a proxy's other calls record. */
const OF_ANY_SERVICE: readonly MethodName[] = [
  "Peering.TrustBundleRead",
  "Internal.PeeredUpstreams",
];

test.each(
  PROTECTED.filter((method) => method !== OF_OWN_POLICIES && !OF_ANY_SERVICE.includes(method)),
)("%s has the same outcome with the recorded policy", async (method) => {
  const Rules = await recordCall(method);
  const acl = await setUp();
  const policy = await acl.call("ACL.PolicySet", {
    Policy: { ...ZERO_POLICY, Name: "x", Rules },
  });
  const ACLToken = { ...ZERO_TOKEN, Policies: [{ ID: policy.ID, Name: "" }] };
  const { SecretID } = await acl.call("ACL.TokenSet", { ACLToken, Create: true });
  const expected = await outcomeOf(await setUp(), method, MANAGEMENT_SECRET);
  expect(await outcomeOf(acl, method, SecretID)).toBe(expected);
});
