/**
 * Requests whose responses depend on permissions, for the data that `acl-requests.test.ts` creates.
 */
import type { SimRandom } from "../../../src/platform/sim/index.ts";
import type { ComparedRequest, Step } from "./equal-servers.ts";
import { oneOf, type NamedResource } from "./random-policies.ts";

/** The agent is `n1`. Requests change only `n3`, and `n9` does not exist. */
const NODES = ["n1", "n2", "n3", "n9"] as const;
const SERVICES = ["consul", "web", "web-b", "web-p", "db", "none"] as const;
const KEYS = ["a", "a/x", "a/y/z", "ab", "b"] as const;
const EVENTS = ["deploy", "alert"] as const;

const nodeNames = ["", "n", "n1", "n2", "n3", "n9"];
/** The names and prefixes in random rules. */
export const RULE_NAMES: Readonly<Record<NamedResource, readonly string[]>> = {
  agent: nodeNames,
  node: nodeNames,
  session: nodeNames,
  service: ["", "web", "web-", "web-b", "db", "consul", "c"],
  key: ["", "a", "a/", "a/x", "a/y", "a/y/z", "b", "c"],
  event: ["", "d", "deploy", "alert"],
  query: ["", "q", "q-web", "q-db", "t-", "q-new"],
};

type Draw = <T>(items: readonly T[]) => T;
export type RandomRequests = Readonly<Record<string, (draw: Draw) => ComparedRequest>>;

const kv = (Verb: string, Key: string, more: object = {}): object => ({
  KV: { Verb, Key, ...more },
});

/** Creates all keys again. */
export const RESTORE_KEYS: readonly Step[] = [
  [
    "PUT",
    "/v1/txn",
    [kv("delete-tree", ""), ...KEYS.map((Key) => kv("set", Key, { Value: "eA==" }))],
  ],
];
const N3 = { Node: "n3", Address: "10.0.0.3" };
export const RESTORE_CATALOG: readonly Step[] = [
  ["PUT", "/v1/catalog/deregister", { Node: "n3" }],
  ["PUT", "/v1/catalog/deregister", { Node: "n9" }],
  ["PUT", "/v1/catalog/register", { ...N3, Service: { ID: "db3", Service: "db", Port: 5 } }],
  [
    "PUT",
    "/v1/catalog/register",
    {
      ...N3,
      Service: { ID: "web3", Service: "web", Tags: ["x"] },
      Checks: [
        { CheckID: "disk", Name: "disk", Status: "passing" },
        { CheckID: "web3", Name: "web3", Status: "warning", ServiceID: "web3" },
      ],
    },
  ],
];

const none = (): ComparedRequest => ({});
const onlyStatus = (): ComparedRequest => ({ comparesStatus: true });
const onNode = (draw: Draw): ComparedRequest => ({ suffix: draw(NODES) });
const onService = (draw: Draw): ComparedRequest => ({
  suffix: draw(SERVICES) + draw(["", "", "?passing", "?tag=x", "?filter=Node.Node==n2"]),
});

const CATALOG: RandomRequests = {
  "GET /v1/catalog/nodes": none,
  "GET /v1/catalog/services": none,
  "GET /v1/catalog/service/:service": (draw) => ({ suffix: draw(SERVICES) + draw(["", "?tag=x"]) }),
  "GET /v1/catalog/connect/:service": (draw) => ({ suffix: draw(SERVICES) + draw(["", "?tag=x"]) }),
  // The IDs of the services on the other nodes are not their names: see `INTENDED` in the test.
  "GET /v1/catalog/node/:node": (draw) => ({ suffix: draw(["n2", "n9"]) }),
  "GET /v1/catalog/node-services/:node": onNode,
  "GET /v1/health/node/:node": onNode,
  "GET /v1/health/checks/:service": (draw) => ({ suffix: draw(SERVICES) }),
  "GET /v1/health/service/:service": onService,
  // Without `tag`: Consul applies it only to blocking and cached queries, and Rollcall to all.
  "GET /v1/health/connect/:service": (draw) => ({
    suffix: draw(SERVICES) + draw(["", "", "?passing", "?filter=Node.Node==n2"]),
  }),
  // With a tag, Consul lists the service instead of its gateways.
  "GET /v1/health/ingress/:service": (draw) => ({
    suffix: draw(SERVICES) + draw(["", "?passing"]),
  }),
  "GET /v1/catalog/gateway-services/:gateway": (draw) => ({ suffix: draw(SERVICES) }),
  "GET /v1/health/state/:state": (draw) => ({ suffix: draw(["any", "passing", "warning"]) }),
  "GET /v1/internal/ui/nodes": none,
  "GET /v1/internal/ui/node/:node": onNode,
  "GET /v1/internal/ui/services": none,
  "GET /v1/coordinate/nodes": none,
  "GET /v1/coordinate/node/:node": (draw) => ({ suffix: draw(["n2", "n9"]) }),
  "PUT /v1/coordinate/update": () => ({ body: { Node: "n2", Coord: COORDINATE } }),
  "PUT /v1/catalog/register": (draw) => {
    const Node = draw(["n3", "n3", "n9"]);
    const Address = draw(["10.0.0.3", "10.0.0.3", "10.0.0.9"]);
    const service = { ID: draw(["web3", "db3", "new"]), Service: draw(["web", "web-b", "db"]) };
    const Proxy = { DestinationServiceName: draw(["web", "db"]) };
    const check = { CheckID: draw(["disk", "web3", "new"]), Name: "new", Status: "critical" };
    const parts = draw([
      {},
      { Service: service },
      { Service: { ...service, Kind: "connect-proxy", Port: 1, Proxy } },
      { Check: check },
      { Check: { ...check, ServiceID: draw(["web3", "db3", "none"]), ServiceName: "web" } },
      { Service: service, Checks: [check, { ...check, ServiceID: service.ID }] },
    ]);
    const SkipNodeUpdate = draw([true, false, false]);
    return { body: { Node, Address, SkipNodeUpdate, ...parts }, after: RESTORE_CATALOG };
  },
  "PUT /v1/catalog/deregister": (draw) => {
    const part = draw([
      {},
      { ServiceID: draw(["web3", "db3", "none"]) },
      { CheckID: draw(["disk", "web3", "none"]) },
    ]);
    return { body: { Node: draw(["n3", "n9"]), ...part }, after: RESTORE_CATALOG };
  },
};
export const COORDINATE = {
  Vec: [0, 0, 0, 0, 0, 0, 0, 0],
  Error: 1.5,
  Adjustment: 0,
  Height: 1e-5,
};

const KEY_VALUES: RandomRequests = {
  "GET /v1/kv/:key": (draw) => ({
    suffix:
      draw(["", "a", "a/", "a/x", "a/y/z", "b", "c"]) +
      draw(["", "?raw", "?recurse", "?keys", "?keys&separator=/"]),
  }),
  "PUT /v1/kv/:key": (draw) => ({
    suffix:
      draw([...KEYS, "a/new"]) +
      draw(["", "?cas=0", "?flags=1", "?acquire={session}", "?release={session}"]),
    body: "new",
    after: RESTORE_KEYS,
  }),
  "DELETE /v1/kv/:key": (draw) => ({
    suffix: draw(["", "a", "a/", "a/x", "a/y", "b", "c"]) + draw(["", "?recurse", "?recurse"]),
    after: RESTORE_KEYS,
  }),
  "PUT /v1/txn": (draw) => ({
    body: Array.from({ length: draw([1, 2, 3]) }, () => randomOp(draw)),
    after: [...RESTORE_KEYS, ...RESTORE_CATALOG],
  }),
};

function randomOp(draw: Draw): object {
  const Key = draw([...KEYS, "a/", "c"]);
  const verbs = [
    "get",
    "get-tree",
    "set",
    "delete",
    "delete-tree",
    "check-not-exists",
    "check-index",
    "check-session",
    "lock",
  ];
  // Consul authorizes these by the name in the request, even if the service has another one.
  const service = draw([
    { ID: "web3", Service: "web" },
    { ID: "db3", Service: "db" },
    { ID: "new", Service: draw(["web", "db", "web-b"]) },
  ]);
  const check = draw([
    { CheckID: draw(["disk", "web3", "new"]) },
    { CheckID: draw(["web3", "new"]), ServiceID: "web3", ServiceName: "web" },
    { CheckID: "new", ServiceID: "db3", ServiceName: "db" },
  ]);
  const Verb = draw(["get", "set", "delete"]);
  return draw([
    kv(draw(verbs), Key, { Value: "eQ==", Index: 0, Session: "{session}" }),
    kv(draw(["get", "get-tree", "set"]), Key, { Value: "eQ==" }),
    { Node: { Verb, Node: { Node: draw(["n3", "n9"]), Address: "10.0.0.3" } } },
    { Service: { Verb, Node: "n3", Service: service } },
    { Check: { Verb, Check: { Node: "n3", Name: "new", Status: "passing", ...check } } },
  ]);
}

const newSession = (draw: Draw): Step => [
  "PUT",
  "/v1/session/create",
  { Node: draw(["n1", "n2", "n3"]), Checks: [], LockDelay: "0s" },
];
const DESTROY: readonly Step[] = [["PUT", "/v1/session/destroy/{id}"]];

const SESSIONS: RandomRequests = {
  "GET /v1/session/info/:session": () => ({ suffix: "{session}" }),
  "GET /v1/session/node/:node": onNode,
  "GET /v1/session/list": none,
  "PUT /v1/session/create": (draw) => ({ body: newSession(draw)[2], after: DESTROY }),
  "PUT /v1/session/destroy/:session": (draw) => ({
    suffix: "{id}",
    before: newSession(draw),
    after: DESTROY,
  }),
  "PUT /v1/session/renew/:session": (draw) => ({ suffix: draw(["{session}", "{policy}"]) }),
};

const randomQuery = (draw: Draw): object => {
  const Service = { Service: draw(SERVICES) };
  return draw([
    { Name: draw(["q-new", "new", "t-new"]), Service },
    { Session: "{session}", Service },
    { Name: draw(["q-t-", "u-"]), Template: { Type: "name_prefix_match" }, Service },
    { Name: "q-new", Token: "{secret}", Service },
  ]);
};
const DELETE_QUERY: readonly Step[] = [["DELETE", "/v1/query/{id}"]];
const ANY_QUERY = ["{q-web}", "{q-db}", "{t-}", "{unnamed}"] as const;

const QUERIES: RandomRequests = {
  "GET /v1/query": none,
  "GET /v1/query/:query": (draw) => ({
    suffix: draw([
      ...ANY_QUERY,
      `${draw(["q-web", "q-db", "t-x", "{unnamed}"])}${draw(["/execute", "/execute", "/explain"])}`,
    ]),
  }),
  "POST /v1/query": (draw) => ({ body: randomQuery(draw), after: DELETE_QUERY }),
  "PUT /v1/query/:query": (draw) => ({
    suffix: "{id}",
    body: randomQuery(draw),
    before: ["POST", "/v1/query", randomQuery(draw)],
    after: DELETE_QUERY,
  }),
  "DELETE /v1/query/:query": (draw) => ({
    suffix: "{id}",
    before: ["POST", "/v1/query", randomQuery(draw)],
    after: DELETE_QUERY,
  }),
};

/** The operations for records of one kind: each changes a record of its own. */
function aclRecords(
  kind: string,
  { known, body }: { known: string; body: object },
): RandomRequests {
  const path = `/v1/acl/${kind}`;
  const before: Step = ["PUT", path, body];
  const after: readonly Step[] = [["DELETE", `${path}/{id}`]];
  const parameter = PARAMETERS[kind] ?? kind;
  return {
    [`PUT ${path}`]: () => ({ body, after }),
    [`GET ${path}/:${parameter}`]: () => ({ suffix: known }),
    [`PUT ${path}/:${parameter}`]: () => ({ suffix: "{id}", body, before, after }),
    [`DELETE ${path}/:${parameter}`]: () => ({ suffix: "{id}", before, after }),
  };
}
const PARAMETERS: Readonly<Record<string, string>> = {
  token: "accessor",
  "auth-method": "method",
  "binding-rule": "rule",
};

const newMethod = { Name: "new", Type: "jwt", Config: { JWTValidationPubKeys: ["{key}"] } };
const NEW_METHOD: Step = ["PUT", "/v1/acl/auth-method", newMethod];
const DELETE_METHOD: readonly Step[] = [["DELETE", "/v1/acl/auth-method/new"]];

const ACL: RandomRequests = {
  ...aclRecords("token", { known: "{token}", body: { Description: "new" } }),
  ...aclRecords("policy", {
    known: "{policy}",
    body: { Name: "new", Rules: 'key "a" { policy = "read" }' },
  }),
  ...aclRecords("role", {
    known: "{role}",
    body: { Name: "new", ServiceIdentities: [{ ServiceName: "web" }] },
  }),
  ...aclRecords("binding-rule", {
    known: "{rule}",
    body: { AuthMethod: "jwt", BindType: "service", BindName: "x" },
  }),
  "GET /v1/acl/tokens": none,
  "GET /v1/acl/token/self": none,
  "GET /v1/acl/policies": none,
  "GET /v1/acl/policy/name/:name": () => ({ suffix: "known" }),
  "GET /v1/acl/roles": none,
  "GET /v1/acl/role/name/:name": () => ({ suffix: "known" }),
  "GET /v1/acl/auth-methods": none,
  "GET /v1/acl/auth-method/:method": () => ({ suffix: "jwt" }),
  "PUT /v1/acl/auth-method": () => ({ body: newMethod, after: DELETE_METHOD }),
  "PUT /v1/acl/auth-method/:method": () => ({
    suffix: "new",
    body: newMethod,
    before: NEW_METHOD,
    after: DELETE_METHOD,
  }),
  "DELETE /v1/acl/auth-method/:method": () => ({
    suffix: "new",
    before: NEW_METHOD,
    after: DELETE_METHOD,
  }),
  "GET /v1/acl/binding-rules": none,
  "POST /v1/acl/logout": none,
  "POST /v1/internal/acl/authorize": (draw) => ({
    body: [
      { Resource: "key", Segment: draw(KEYS), Access: draw(["read", "list", "write"]) },
      { Resource: "service", Segment: draw(SERVICES), Access: draw(["read", "write"]) },
      { Resource: "intention", Segment: draw(SERVICES), Access: draw(["read", "write"]) },
      { Resource: "acl", Access: draw(["read", "write"]) },
    ],
  }),
};

const OPERATOR: RandomRequests = {
  "GET /v1/operator/raft/configuration": none,
  "DELETE /v1/operator/raft/peer": () => ({ suffix: "?address=10.0.0.9:8300" }),
  "GET /v1/operator/autopilot/configuration": none,
  "PUT /v1/operator/autopilot/configuration": () => ({ body: { CleanupDeadServers: true } }),
  "GET /v1/operator/autopilot/health": onlyStatus,
  "GET /v1/operator/keyring": none,
  "POST /v1/operator/keyring": () => ({ body: { Key: "" } }),
  "PUT /v1/operator/keyring": () => ({ body: { Key: "" } }),
  "DELETE /v1/operator/keyring": () => ({ body: { Key: "" } }),
  "GET /v1/snapshot": onlyStatus,
  "PUT /v1/snapshot": () => ({ body: "x", comparesStatus: true }),
};

const AGENT: RandomRequests = {
  "GET /v1/agent/self": onlyStatus,
  "GET /v1/agent/metrics": onlyStatus,
  "GET /v1/agent/host": onlyStatus,
  // With a valid level, the response has no end.
  "GET /v1/agent/monitor": () => ({ suffix: "?loglevel=none" }),
  "GET /v1/agent/members": none,
  "GET /v1/agent/services": none,
  "GET /v1/agent/checks": none,
  "GET /v1/agent/service/:service": (draw) => ({ suffix: draw(["web1", "db1", "none"]) }),
  "GET /v1/agent/health/service/id/:service": (draw) => ({ suffix: draw(["web1", "db1", "none"]) }),
  "GET /v1/agent/health/service/name/:service": (draw) => ({ suffix: draw(SERVICES) }),
  "GET /v1/event/list": none,
  // No agent keeps this event.
  "PUT /v1/event/fire/:name": (draw) => ({ suffix: `${draw(EVENTS)}?node=none` }),
};

const CONFIG_KINDS = ["service-defaults", "service-resolver", "proxy-defaults"] as const;
/** Creates all config entries again. */
export const RESTORE_ENTRIES: readonly Step[] = [
  ["DELETE", "/v1/config/service-resolver/db"],
  ["PUT", "/v1/config", { Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } }],
  ["PUT", "/v1/config", { Kind: "service-defaults", Name: "web", Protocol: "grpc" }],
  ["PUT", "/v1/config", { Kind: "service-resolver", Name: "web", ConnectTimeout: "9s" }],
];
const newIntention = (draw: Draw): Step => [
  "POST",
  "/v1/connect/intentions",
  { SourceName: draw(["a", "b"]), DestinationName: draw(["web", "web-b"]), Action: "allow" },
];
const DELETE_INTENTION: readonly Step[] = [["DELETE", "/v1/connect/intentions/{id}"]];

const MESH: RandomRequests = {
  "GET /v1/config/:kindAndName": (draw) => ({
    suffix: `${draw(CONFIG_KINDS)}${draw(["/web", "/db", "/global"])}`,
  }),
  "PUT /v1/config": (draw) => ({
    body: draw([
      { Kind: "service-defaults", Name: "web", Protocol: "grpc" },
      { Kind: "service-resolver", Name: "db", Redirect: { Service: draw(["web", "web-b"]) } },
      { Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } },
    ]),
    after: RESTORE_ENTRIES,
  }),
  "DELETE /v1/config/:kindAndName": (draw) => ({
    suffix: draw(["service-resolver/web", "service-defaults/web", "proxy-defaults/global"]),
    after: RESTORE_ENTRIES,
  }),
  "GET /v1/discovery-chain/:service": (draw) => ({ suffix: draw(SERVICES) }),
  "POST /v1/discovery-chain/:service": (draw) => ({
    suffix: draw(SERVICES),
    body: { OverrideProtocol: "tcp" },
  }),
  "GET /v1/connect/intentions": none,
  "GET /v1/connect/intentions/match": (draw) => ({
    suffix: `?by=${draw(["source", "destination"])}&name=${draw(SERVICES)}`,
  }),
  "GET /v1/connect/intentions/check": (draw) => ({
    suffix: `?source=${draw(SERVICES)}&destination=${draw(SERVICES)}`,
  }),
  "GET /v1/connect/intentions/:intention": () => ({ suffix: "{intention}" }),
  "POST /v1/connect/intentions": (draw) => ({
    body: newIntention(draw)[2],
    after: DELETE_INTENTION,
  }),
  "PUT /v1/connect/intentions/:intention": (draw) => ({
    suffix: "{id}",
    body: newIntention(draw)[2],
    before: newIntention(draw),
    after: DELETE_INTENTION,
  }),
  "DELETE /v1/connect/intentions/:intention": (draw) => ({
    suffix: "{id}",
    before: newIntention(draw),
    after: DELETE_INTENTION,
  }),
};

const NEW_SERVICE: Step = ["PUT", "/v1/agent/service/register", { ID: "new", Name: "web" }];
const DEREGISTER: readonly Step[] = [["PUT", "/v1/agent/service/deregister/new"]];
const NEW_CHECK: Step = ["PUT", "/v1/agent/check/register", { ID: "new", Name: "new", TTL: "1h" }];
const DEREGISTER_CHECK: readonly Step[] = [["PUT", "/v1/agent/check/deregister/new"]];
const onCheck =
  (body?: object) =>
  (draw: Draw): ComparedRequest => ({
    suffix: draw(["disk", "service:web1", "none"]),
    ...(body === undefined ? {} : { body }),
  });

const LOCAL_WRITES: RandomRequests = {
  "PUT /v1/agent/service/register": (draw) => ({
    body: {
      ID: "new",
      Name: draw(["web", "db", "web-b"]),
      ...draw([{}, { Kind: "connect-proxy", Port: 1, Proxy: { DestinationServiceName: "db" } }]),
    },
    ...draw([{}, { before: NEW_SERVICE }]),
    after: DEREGISTER,
  }),
  "PUT /v1/agent/service/deregister/:service": (draw) => ({
    suffix: draw(["new", "new", "none"]),
    before: NEW_SERVICE,
    after: DEREGISTER,
  }),
  "PUT /v1/agent/service/maintenance/:service": (draw) => ({
    suffix: `${draw(["new", "new", "none"])}?enable=true`,
    before: NEW_SERVICE,
    after: DEREGISTER,
  }),
  "PUT /v1/agent/check/register": (draw) => ({
    body: { ID: "new", Name: "new", TTL: "1h", ServiceID: draw(["", "web1", "db1", "none"]) },
    after: DEREGISTER_CHECK,
  }),
  "PUT /v1/agent/check/deregister/:check": (draw) => ({
    suffix: draw(["new", "new", "none"]),
    before: NEW_CHECK,
    after: DEREGISTER_CHECK,
  }),
  "PUT /v1/agent/check/pass/:check": onCheck(),
  "PUT /v1/agent/check/warn/:check": onCheck(),
  "PUT /v1/agent/check/fail/:check": onCheck(),
  "PUT /v1/agent/check/update/:check": onCheck({ Status: "passing" }),
  "PUT /v1/agent/maintenance": () => ({
    suffix: "?enable=true",
    after: [["PUT", "/v1/agent/maintenance?enable=false"]],
  }),
  "PUT /v1/agent/reload": none,
  "PUT /v1/agent/join/:address": () => ({ suffix: "{address}" }),
  "PUT /v1/agent/force-leave/:node": () => ({ suffix: "n9" }),
  "PUT /v1/agent/token/:slot": (draw) => ({
    suffix: draw(["replication", "none"]),
    body: { Token: "" },
  }),
};

/**
 * The requests of each group by operation, and how many to send for each token. The agent registers
 * the changes of the second group in the catalog a little later, so they come after the reads of
 * the first.
 */
export const REQUESTS: ReadonlyArray<{ readonly group: RandomRequests; readonly count: number }> = [
  {
    group: {
      ...CATALOG,
      ...KEY_VALUES,
      ...SESSIONS,
      ...QUERIES,
      ...ACL,
      ...OPERATOR,
      ...AGENT,
      ...MESH,
    },
    count: 12,
  },
  { group: LOCAL_WRITES, count: 4 },
];

export function randomRequest(
  chance: SimRandom,
  group: RandomRequests,
): readonly [operation: string, request: ComparedRequest] {
  const [operation, create] = oneOf(chance, Object.entries(group));
  return [operation, create((items) => oneOf(chance, items))];
}
