/**
 * The conditions of single access rules, without a server. access-rules.test.ts shows that each
 * method has a rule, and that a server applies it.
 */
import { expect, onTestFinished, test, vi } from "vitest";
import { LIMITS } from "../../limits/index.ts";
import { testMemory } from "../../limits/testkit.ts";
import { ANONYMOUS_ACCESSOR_ID, ZERO_QUERY, type ConfigEntry } from "../../model/index.ts";
import { register, session } from "../endpoints/testkit.ts";
import type { AccessRule } from "./access-rule.ts";
import { summarizeAfterOthers } from "./catalog-summary.ts";
import {
  agentTaskAccess,
  catalogAccess,
  coordinateAccess,
  feedAccessOf,
  healthAccess,
  internalAccess,
} from "./catalog.ts";
import { canWriteEntry, configEntryAccess } from "./config-entry.ts";
import { FilteredValues } from "./filtered-values.ts";
import { intentionAccess } from "./intention.ts";
import { kvAccess, sessionAccess } from "./kv.ts";
import { federationStateAccess, operatorAccess } from "./operator.ts";
import { preparedQueryAccess } from "./prepared-query.ts";
import { callerWith, contextAfter } from "./testkit.ts";

const RULES = {
  ...agentTaskAccess,
  ...catalogAccess,
  ...configEntryAccess,
  ...coordinateAccess,
  ...federationStateAccess,
  ...healthAccess,
  ...intentionAccess,
  ...internalAccess,
  ...kvAccess,
  ...operatorAccess,
  ...preparedQueryAccess,
  ...sessionAccess,
};
type Method = keyof typeof RULES;

const SESSION = "5e551011-0000-4000-8000-000000000001";
const CONTEXT = contextAfter(
  register("n1", { service: { ID: "web-1", Service: "web" } }),
  session("create", { ID: SESSION, Node: "n1" }),
);

/** Applies a rule to arguments that have only the fields that the rule reads. */
function authorize(method: Method, permissions: string, args: object, requiresKeyList = false) {
  const rule = RULES[method] as Exclude<AccessRule<Method>, string>;
  return rule(callerWith(permissions), args, { ...CONTEXT, requiresKeyList });
}

const FENCED = { Op: "set", DirEnt: { Key: "a" }, Lock: "lock" };
const TO_WEB = { ID: "unknown", DestinationName: "web" };

test.each<[method: Method, args: object, enough: string, tooLittle: string]>([
  ["AgentTask.Request", { Node: "n1", ServiceID: "" }, "node:n1:write", "service:*:write"],
  ["AgentTask.Request", { Node: "n1", ServiceID: "web-1" }, "service:web:write", "node:n1:write"],
  ["AgentTask.Request", { Node: "n1", ServiceID: "web-2" }, "node:n1:write", "service:*:write"],
  ["ConfigEntry.Get", { Kind: "jwt-provider", Name: "p" }, "service:web:write", "service:*:read"],
  ["ConfigEntry.Get", { Kind: "jwt-provider", Name: "p" }, "mesh:read", "service:p:read"],
  ["ConfigEntry.Get", { Kind: "ingress-gateway", Name: "in" }, "service:in:read", "mesh:read"],
  ["ConfigEntry.Get", { Kind: "exported-services", Name: "a" }, "mesh:read", "service:*:write"],
  [
    "Intention.Apply",
    { Op: "update", Intention: TO_WEB },
    "intention:web:write",
    "service:web:write",
  ],
  [
    "Intention.Apply",
    { Op: "delete", Intention: TO_WEB },
    "intention:*:write",
    "intention:web:write",
  ],
  [
    "Intention.Apply",
    { Op: "delete", Intention: { ...TO_WEB, ID: "" } },
    "intention:web:write",
    "",
  ],
  ["Internal.Usage", { Question: "service", Name: "web" }, "service:web:read", "acl:read"],
  ["Internal.Usage", { Question: "key", Name: "a/b/c" }, "key:a/b/*:read", "key:a/b/c:read"],
  ["Internal.Usage", { Question: "list", Kinds: ["token"] }, "acl:read", "service:*:read"],
  ["Internal.Usage", { Question: "unknown" }, "acl:read", "service:*:read"],
  ["AgentTask.Next", { Node: "n1" }, "node:n1:write", "node:n1:read"],
  ["Catalog.GatewayServices", { ServiceName: "web" }, "service:web:read", "service:db:read"],
  ["Catalog.VirtualIPForService", { ServiceName: "web" }, "service:web:read", "service:db:read"],
  ["Intention.Check", { Destination: "web" }, "service:web:read", "service:db:read"],
  ["Internal.AssignManualServiceVIPs", {}, "mesh:write", "mesh:read"],
  ["Internal.ExchangeUsage", {}, "acl:write", "acl:read"],
  ["Internal.GatewayServiceDump", { ServiceName: "web" }, "service:web:read", "service:db:read"],
  ["Internal.PeeredUpstreams", {}, "service:web:write", "service:*:read"],
  ["Internal.RecentChanges", { Author: "a" }, "acl:read", "key:*:read"],
  ["Internal.ServiceGateways", { ServiceName: "web" }, "service:web:read", "service:db:read"],
  ["KVS.ApplyFenced", FENCED, "key:a:write key:lock:read", "key:a:write"],
  ["KVS.ApplyFenced", FENCED, "key:a:write key:lock:read", "key:*:read"],
  ["KVS.Versions", { Key: "a" }, "key:a:write", "key:a:read"],
  ["Operator.Top", { By: "token" }, "operator:read acl:read", "operator:read"],
  ["Operator.Top", { By: "method" }, "operator:read", "acl:read"],
  [
    "Session.Apply",
    { Op: "destroy", Session: { ID: SESSION } },
    "session:n1:write",
    "session:n1:read",
  ],
  ["KVS.List", { Key: "a/", Since: 1 }, "key:a/*:read", "key:a/b:read"],
])("%s with %j needs %s", (method, args, enough, tooLittle) => {
  expect(() => authorize(method, enough, args)).not.toThrow();
  expect(() => authorize(method, tooLittle, args)).toThrow("Permission denied");
});

test.each<[method: Method, args: object]>([
  ["ConfigEntry.Get", { Kind: "proxy-defaults", Name: "global" }],
  ["ConfigEntry.Get", { Kind: "mesh", Name: "mesh" }],
  ["Internal.Usage", { Question: "list", Kinds: ["service"] }],
  ["KVS.List", { Key: "a/" }],
  ["KVS.ListKeys", { Prefix: "a/" }],
])("%s with %j needs no permission", (method, args) => {
  expect(() => authorize(method, "", args)).not.toThrow();
});

test.each<[method: Method, args: object]>([
  ["KVS.List", { Key: "a/" }],
  ["KVS.ListKeys", { Prefix: "a/" }],
  ["Internal.Usage", { Question: "key", Name: "a/b/" }],
])("with the policy for lists of keys, %s needs the permission to list", (method, args) => {
  expect(authorize(method, "key:a/*:list", args, true)).toBeUndefined();
  expect(() => authorize(method, "key:a/*:read", args, true)).toThrow("Permission denied");
});

const instance = (Node: string, Service: string) => ({ Node: { Node }, Service: { Service } });
const [READABLE, ON_HIDDEN_NODE] = [instance("n1", "web"), instance("n2", "web")];
const [WEB, DB] = [{ Name: "web" }, { Name: "db" }];
const linked = (Node: object | null, Service: object) => ({ Node, GatewayService: { Service } });
const EMPTY_NODE = { Node: "n1", Services: null, Checks: null };

test.each<[method: Method, value: object, readable: object]>([
  [
    "Catalog.GatewayServices",
    { Services: [{ Service: WEB }, { Service: DB }] },
    { Services: [{ Service: WEB }] },
  ],
  ["Catalog.GatewayServices", { Services: null }, { Services: null }],
  [
    "Catalog.NodeServices",
    { NodeServices: { Node: { Node: "n1" }, Services: null } },
    { NodeServices: { Node: { Node: "n1" }, Services: {} } },
  ],
  [
    "FederationState.ListMeshGateways",
    { DatacenterNodes: { dc1: [READABLE], dc2: [ON_HIDDEN_NODE], dc3: null } },
    { DatacenterNodes: { dc1: [READABLE] } },
  ],
  [
    "Internal.ExportedPeeredServices",
    { Services: { a: [WEB, DB], b: [DB], c: null } },
    { Services: { a: [WEB] } },
  ],
  ["Internal.ExportedServicesForPeer", { Services: [WEB, DB] }, { Services: [WEB] }],
  [
    "Internal.GatewayServiceDump",
    {
      Dump: [
        linked(null, WEB),
        linked(null, DB),
        linked({ Node: "n1" }, WEB),
        linked({ Node: "n2" }, WEB),
      ],
    },
    { Dump: [linked(null, WEB), linked({ Node: "n1" }, WEB)] },
  ],
  [
    "Internal.NodeDump",
    { Dump: [EMPTY_NODE], ImportedDump: [EMPTY_NODE] },
    { Dump: [EMPTY_NODE], ImportedDump: [] },
  ],
  [
    "Internal.ServiceDump",
    { Nodes: [READABLE, ON_HIDDEN_NODE], ImportedNodes: [READABLE] },
    { Nodes: [READABLE], ImportedNodes: [] },
  ],
])(
  "%s returns only the service web and the node n1 to their reader",
  async (method, value, readable) => {
    const filter = authorize(method, "service:web:read node:n1:read", {
      ServiceName: "web",
      Node: "n1",
    });
    const reply = await filter?.({ value, meta: {} } as never, new FilteredValues(testMemory()));
    expect(reply).toHaveProperty("value", readable);
  },
);

test.each([
  ["node:*:read service:*:read", "plain"],
  ["node:*:read service:web*:read", "with filter note"],
  ["node:*:read service:web:read", undefined],
  ["node:*:read service:web-proxy:read", undefined],
  ["node:n1:read service:*:read", undefined],
])("the access of %s to the feed of web with a proxy is %s", (permissions, access) => {
  const caller = callerWith(permissions);
  const anonymous = { ...caller, accessor: ANONYMOUS_ACCESSOR_ID };
  expect(feedAccessOf(caller, "web", ["web-proxy"])).toBe(access);
  expect(feedAccessOf(anonymous, "web", ["web-proxy"])).toBe(access && "plain");
});

test("limits the summaries of the catalog that wait, until they are finished", async () => {
  const { view, scheduler } = contextAfter();
  const summarize = () => summarizeAfterOthers(view, scheduler, { timeOf: () => null });
  const waiting = Array.from({ length: LIMITS.waiting_requests.value }, summarize);
  expect(summarize).toThrow("Too many concurrent catalog summaries");
  await waiting[0];
  expect(summarize).not.toThrow();
});

test.each<[method: Method, permissions: string]>([
  ["Catalog.ListNodes", "node:*:read"],
  ["Catalog.ListServices", "service:*:read"],
  ["Catalog.ConnectNodes", "node:*:read service:*:read"],
  ["Catalog.NodeServices", "node:*:read service:*:read"],
  ["Catalog.NodeServiceList", "node:*:read service:*:read"],
  ["Coordinate.ListNodes", "node:*:read"],
  ["Health.ServiceNodes", "node:*:read service:*:read"],
  ["Health.NodeChecks", "node:*:read service:*:read"],
  ["Internal.CatalogSummary", "node:*:read service:*:read"],
  ["Internal.ExportedServicesForPeer", "mesh:write"],
  ["Internal.NodeDump", "node:*:read service:*:read"],
  [
    "Internal.RecentChanges",
    "key:*:read session:*:read node:*:read service:*:read mesh:read acl:read query:*:read",
  ],
  ["Internal.ServiceDump", "node:*:read service:*:read"],
  ["KVS.ListKeys", "key:*:read"],
  ["Session.List", "session:*:read"],
])("the reply of %s needs no filter with %s", (method, permissions) => {
  const args = { ServiceName: "web", Node: "n1", Prefix: "", Author: "" };
  expect(authorize(method, permissions, args)).toBeUndefined();
  expect(authorize(method, "", args)).toBeTypeOf("function");
});

test.each<[method: Method, value: object, enough: string, tooLittle: string]>([
  [
    "Intention.Get",
    { Intentions: [{ DestinationName: "db", SourceName: "web", SourcePeer: "" }] },
    "service:web:read",
    "service:api:read",
  ],
  ["PreparedQuery.Get", { Queries: [{ ...ZERO_QUERY, Name: "q" }] }, "query:q:read", "acl:read"],
  [
    "PreparedQuery.Get",
    { Queries: [{ ...ZERO_QUERY, Template: { Type: "name_prefix_match" } }] },
    "query:*:read",
    "",
  ],
  ["PreparedQuery.Explain", { Query: { ...ZERO_QUERY, Name: "q" } }, "query:q:read", "acl:read"],
  ["PreparedQuery.Explain", { Query: ZERO_QUERY }, "acl:write", "query:*:read"],
])(
  "%s refuses a reply that the caller may not read (case %#)",
  (method, value, enough, tooLittle) => {
    const filter = (permissions: string) => () =>
      authorize(
        method,
        permissions,
        {},
      )?.({ value, meta: {} } as never, new FilteredValues(testMemory()));
    expect(filter(enough)).not.toThrow();
    expect(filter(tooLittle)).toThrow("Permission denied");
  },
);

test("a caller that knows its ID may read a prepared query without a name", () => {
  const answer = { value: { Queries: [ZERO_QUERY] }, meta: {} };
  const filter = authorize("PreparedQuery.Get", "", {});
  expect(filter?.(answer as never, new FilteredValues(testMemory()))).toMatchObject(answer);
});

test("writing a config entry needs access to its service, and to read where it redirects", () => {
  const entry = {
    Kind: "service-resolver",
    Name: "web",
    Subsets: null,
    Redirect: { Service: "db" },
  } as ConfigEntry;
  const canWrite = (permissions: string) => canWriteEntry(callerWith(permissions), entry);
  const permissions = ["service:web:write service:db:read", "service:web:write", "service:*:read"];
  expect(permissions.map(canWrite)).toEqual([true, false, false]);
});

const CHECK = { Node: "n1", ServiceName: "web" };
const INSTANCE = { Node: { Node: "n1" }, Service: { Service: "web" } };

test.each<[method: Method, list: string, readable: object, hidden: object]>([
  ["Health.ChecksInState", "HealthChecks", CHECK, { ...CHECK, ServiceName: "db" }],
  ["Internal.NodeDump", "Dump", { Node: "n1", Services: [], Checks: [CHECK] }, { Node: "n2" }],
  ["Internal.ServiceDump", "Nodes", INSTANCE, { ...INSTANCE, Service: { Service: "db" } }],
])("%s lets other work run while it filters a long list", async (method, list, ...pair) => {
  const wait = vi.spyOn(CONTEXT.scheduler, "wait").mockResolvedValue();
  onTestFinished(() => wait.mockRestore());
  const filter = authorize(method, "node:n1:read service:web:read", {});
  const value = { [list]: Array.from({ length: 5000 }, () => pair).flat() };

  const reply = await filter?.({ value, meta: {} } as never, new FilteredValues(testMemory()));
  expect(reply).toEqual({
    value: { [list]: Array.from({ length: 5000 }, () => pair[0]) },
    meta: { IsFilteredByAcls: true },
  });
  expect(wait).toHaveBeenCalled();
});
