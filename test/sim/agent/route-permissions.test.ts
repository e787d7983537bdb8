/**
 * Calls every operation of the HTTP API with an unknown token, and those that the agent answers
 * itself also with a token without permissions. What the other operations allow is tested with the
 * RPC methods (server/access/access-rules.test.ts).
 */
import { expect, test } from "vitest";
import type { Operation } from "../../../src/http/route.ts";
import { ROUTES } from "../../../src/http/routes/routes.ts";
import {
  aCheck,
  aService,
  fakeAgent,
  startTestServer,
  META,
  type FakeAgent,
  type Handlers,
  type TestServer,
  type WireRequest,
} from "../../../src/http/testkit.ts";
import {
  CaRoots,
  ZERO_ISSUED_CERTIFICATE,
  ZERO_POLICY,
  ZERO_TOKEN,
  zeroValue,
} from "../../../src/model/index.ts";
import type { MethodName } from "../../../src/rpc/index.ts";
import { simPlatform } from "../../../src/platform/sim/index.ts";
import {
  ACL_CONFIG,
  aclUnderTest,
  MANAGEMENT_SECRET,
  type AclUnderTest,
} from "../../../src/server/access/testkit.ts";

/**
 * Part of every record of the agent, but of no request: a response with this text shows a record.
 */
const MARK = "needs-permission";
const ID = "5e551011-0000-4000-8000-000000000001";
const MEMBER = { Name: MARK, Addr: "", Port: 0, Tags: {}, Status: 1 };
const PROTOCOLS = { ProtocolMin: 1, ProtocolMax: 5, ProtocolCur: 2 };
const DELEGATES = { DelegateMin: 2, DelegateMax: 5, DelegateCur: 4 };
const EVENT = { ID, Name: MARK, NodeFilter: "", ServiceFilter: "", TagFilter: "" };
const METRICS = {
  beginMs: 0,
  gauges: [{ name: MARK, value: 1 }],
  counters: [],
  samples: [],
};

/** An HTTP server with access control. Its agent has one object of every kind. */
async function setUp(platform = simPlatform({ seed: 1 })): Promise<{
  readonly server: TestServer;
  readonly agent: FakeAgent;
  readonly denied: string;
  readonly acl: AclUnderTest;
}> {
  const acl = await aclUnderTest();
  const { tokens } = acl.context;
  const { SecretID: denied } = await acl.call("ACL.TokenSet", {
    ACLToken: ZERO_TOKEN,
    Create: true,
  });
  const agent = fakeAgent({
    members: () => [{ ...MEMBER, ...PROTOCOLS, ...DELEGATES }],
    events: () => [{ ...EVENT, Payload: null, Version: 1, LTime: 1 }],
    metrics: () => METRICS,
    caRoots: async () => ({ value: zeroValue(CaRoots), meta: META, ageMs: 0 }),
    self: () => ({ Config: MARK }),
    drainNotices: {
      index: 1,
      list: () => [{ Node: "n1", ServiceID: MARK, ServiceName: "web", RemainingMs: 1 }],
      send: () => void agent.log.push("drain"),
      waitForNotice: async () => {},
    },
    fireEvent: async (event) => {
      agent.log.push("fireEvent");
      return { ...event, ID, Version: 1, LTime: 0 };
    },
    leafCertificate: async () => ({
      certificate: { ...ZERO_ISSUED_CERTIFICATE, CertPEM: MARK },
      ageMs: undefined,
    }),
    // A server checks these.
    keyring: async ({ token }) => {
      await tokens.resolve(token);
      return [];
    },
  });
  agent.localServices.set("web", { service: { ...aService, Tags: [MARK] }, contentHash: "h" });
  agent.localChecks.set("c", { ...aCheck, CheckID: "c", Output: MARK });
  const handlers: Handlers = new Proxy(
    {},
    {
      get: (_, method) => (args: object) => acl.delegate.call(method as MethodName, args),
    },
  );
  const server = await startTestServer({
    platform,
    handlers,
    agent,
    config: { acl: ACL_CONFIG },
    permissions: tokens,
    snapshots: {
      save: async ({ token }) => {
        await tokens.resolve(token);
        throw new Error("not reached");
      },
      restore: async (_, { token }) => void (await tokens.resolve(token)),
    },
  });
  return { server, agent, denied, acl };
}

const EXACT = "?source=x&destination=x";
/** The end of the path and the body of requests for which the parameter `x` is not enough. */
const REQUESTS: Readonly<Record<string, readonly [suffix: string, body?: unknown]>> = {
  "PUT /v1/agent/maintenance": ["?enable=true"],
  "PUT /v1/agent/service/register": ["", { Name: "db" }],
  "PUT /v1/agent/service/deregister/:service": ["web"],
  "PUT /v1/agent/service/maintenance/:service": ["web?enable=true"],
  "GET /v1/agent/service/:service": ["web"],
  "PUT /v1/agent/drain/:service": ["web"],
  "PUT /v1/agent/check/register": ["", { Name: "x", TTL: "1m" }],
  "PUT /v1/agent/check/deregister/:check": ["c"],
  "PUT /v1/agent/check/pass/:check": ["c"],
  "PUT /v1/agent/check/warn/:check": ["c"],
  "PUT /v1/agent/check/fail/:check": ["c"],
  "PUT /v1/agent/check/update/:check": ["c", { Status: "passing" }],
  "GET /v1/agent/health/service/id/:service": ["web"],
  "GET /v1/agent/health/service/name/:service": ["web"],
  "PUT /v1/agent/token/:slot": ["default", { Token: "" }],
  "PUT /v1/catalog/register": ["", { Node: "x", Address: "10.0.0.1" }],
  "PUT /v1/catalog/deregister": ["", { Node: "x" }],
  "PUT /v1/internal/service-virtual-ip": ["", { Service: "x" }],
  "PUT /v1/internal/ui/agent/:node": ["x", {}],
  "GET /v1/health/state/:state": ["any"],
  "PUT /v1/history/purge": ["?key=x"],
  "GET /v1/history/purge": ["?key=x"],
  "PUT /v1/kv/:key": ["x", "value"],
  "POST /v1/peering/token": ["", { PeerName: "x" }],
  "POST /v1/peering/establish": ["", { PeerName: "x", PeeringToken: "x" }],
  "POST /v1/query": ["", { Name: "x", Service: { Service: "web" } }],
  "GET /v1/query/:query": [ID],
  "PUT /v1/query/:query": [ID, { Name: "x", Service: { Service: "web" } }],
  "DELETE /v1/query/:query": [ID],
  "PUT /v1/session/create": ["", { Node: "x" }],
  "PUT /v1/session/destroy/:session": [ID],
  "PUT /v1/session/renew/:session": [ID],
  "GET /v1/session/info/:session": [ID],
  "PUT /v1/txn": ["", [{ KV: { Verb: "get", Key: "x" } }]],
  "PUT /v1/coordinate/update": ["", { Node: "x", Coord: { Vec: [0, 0, 0, 0, 0, 0, 0, 0] } }],
  "DELETE /v1/operator/raft/peer": ["?id=x"],
  "PUT /v1/operator/replication/accept": ["?from=dc2"],
  "PUT /v1/operator/autopilot/configuration": ["", {}],
  "POST /v1/discovery-chain/:service": ["x", {}],
  "PUT /v1/config": ["", { Kind: "service-defaults", Name: "x" }],
  "GET /v1/config/:kindAndName": ["service-defaults/x"],
  "DELETE /v1/config/:kindAndName": ["service-defaults/x"],
  "POST /v1/connect/intentions": ["", { SourceName: "x", DestinationName: "x", Action: "deny" }],
  "PUT /v1/connect/intentions/restore": ["", { Kind: "service-intentions", Name: "x" }],
  "GET /v1/connect/intentions/match": ["?by=source&name=x"],
  "GET /v1/connect/intentions/exact": [EXACT],
  "PUT /v1/connect/intentions/exact": [EXACT, { Action: "deny" }],
  "DELETE /v1/connect/intentions/exact": [EXACT],
  "GET /v1/connect/intentions/check": ["?source=x&destination=x"],
  "GET /v1/connect/intentions/:intention": [ID],
  "PUT /v1/connect/intentions/:intention": [ID, { SourceName: "x", DestinationName: "x" }],
  "DELETE /v1/connect/intentions/:intention": [ID],
  "POST /v1/agent/connect/authorize": [
    "",
    { Target: "x", ClientCertURI: "spiffe://a.consul/ns/default/dc/dc1/svc/x" },
  ],
  "PUT /v1/connect/ca/configuration": ["", { Provider: "consul" }],
  "POST /v1/operator/keyring": ["", { Key: "" }],
  "PUT /v1/operator/keyring": ["", { Key: "" }],
  "DELETE /v1/operator/keyring": ["", { Key: "" }],
  "GET /debug/pprof/:profile": ["goroutine"],
  "GET /v1/acl/templated-policy/name/:name": ["builtin/node"],
  "POST /v1/acl/templated-policy/preview/:name": ["builtin/node", { Name: "x" }],
  "GET /v1/acl/explain": ["?resource=key&access=read"],
  "GET /v1/acl/explain/tokens": ["?resource=key&access=read"],
  "PUT /v1/acl/restore": ["", { Policy: { ID, Name: "x" } }],
  "PUT /v1/acl/record/:accessor": ["anonymous"],
  "POST /v1/internal/acl/authorize": ["", [{ Resource: "key", Access: "read" }]],
  "PUT /v1/acl/token": ["", {}],
  "GET /v1/acl/token/:accessor": [ID],
  "PUT /v1/acl/token/:accessor": [ID, {}],
  "DELETE /v1/acl/token/:accessor": [ID],
  "PUT /v1/acl/policy": ["", { Name: "x" }],
  "GET /v1/acl/policy/:policy": [ID],
  "PUT /v1/acl/policy/:policy": [ID, { Name: "x" }],
  "DELETE /v1/acl/policy/:policy": [ID],
  "PUT /v1/acl/role": ["", { Name: "x" }],
  "GET /v1/acl/role/:role": [ID],
  "PUT /v1/acl/role/:role": [ID, { Name: "x" }],
  "DELETE /v1/acl/role/:role": [ID],
  "PUT /v1/acl/auth-method": ["", { Name: "x" }],
  "PUT /v1/acl/auth-method/:method": ["x", {}],
  "PUT /v1/acl/binding-rule": ["", {}],
  "GET /v1/acl/binding-rule/:rule": [ID],
  "PUT /v1/acl/binding-rule/:rule": [ID, {}],
  "DELETE /v1/acl/binding-rule/:rule": [ID],
};

type Named = readonly [name: string, operation: Operation];
const OPERATIONS: readonly Named[] = ROUTES.flatMap(
  ({ path, operations }) =>
    [...operations].map(([method, operation]) => [`${method} ${path}`, operation] as const),
  // Without a backend, it responds with 404 to every caller. http/routes/metrics-proxy.test.ts has
  // its permissions. `agent/cluster` takes only the recovery token.
).filter(([name]) => !/metrics-proxy|agent\/cluster/.test(name));
const isPublic = ([, { permission }]: Named): boolean => permission === "none";
const ofMesh = ([name]: Named): boolean =>
  /connect\/|discovery|\/v1\/config|federation|gateway-|topology|health\/ingress/.test(name);

function requestOf(name: string, token: string): WireRequest {
  const [method = "", path = ""] = name.split(" ");
  const isParameter = path.includes(":");
  const [suffix, body] = REQUESTS[name] ?? [isParameter ? "x" : ""];
  const text = typeof body === "string" || body === undefined ? body : JSON.stringify(body);
  return {
    method,
    path: path.replace(/:.*/, "") + suffix,
    headers: { "X-Consul-Token": token },
    ...(text === undefined ? {} : { body: text }),
  };
}

test("operations that need no permission", () => {
  const names = OPERATIONS.filter((one) => isPublic(one) && !ofMesh(one)).map(([name]) => name);
  expect(names).toEqual([
    "GET /v1/agent/version",
    "GET /v1/agent/ready",
    "GET /v1/catalog/datacenters",
    "GET /v1/status/leader",
    "GET /v1/status/peers",
    "GET /v1/coordinate/datacenters",
    "PUT /v1/acl/bootstrap",
    "GET /v1/acl/replication",
    "POST /v1/acl/login",
    "GET /v1/acl/oidc/methods",
    "POST /v1/acl/oidc/auth-url",
    "POST /v1/acl/oidc/callback",
    "GET /v1/openapi.json",
  ]);
});

test.each(OPERATIONS.filter((one) => !isPublic(one)))(
  "%s refuses an unknown token",
  async (name) => {
    const { server } = await setUp();
    await using _open = server;
    const { status, body } = await server.send(requestOf(name, "unknown"));
    expect([status, body]).toEqual([
      403,
      expect.stringMatching(/^(?:token does not exist: )?ACL not found$/),
    ]);
  },
);

/** `denied`: an error, or a response as if there were nothing. */
async function outcomeOf(name: string, secret?: string): Promise<string> {
  const platform = simPlatform({ seed: 1 });
  const { server, agent, denied } = await setUp(platform);
  await using _open = server;
  const sent = server.send(requestOf(name, secret ?? denied));
  const { status, body } = await (name.endsWith("/top") ? platform.clock.until(sent) : sent);
  if (agent.log.length > 0) return "changed";
  if (status === 403 && body.startsWith("Permission denied: token with AccessorID")) {
    return "denied";
  }
  if (status !== 200) return `failed: ${status} ${body}`;
  return body.includes(MARK) ? "shown" : "empty";
}

const OWN = OPERATIONS.filter(
  ([name, { permission }]) =>
    (permission === "by-handler" || typeof permission === "function") &&
    // These are streams without an end.
    !["GET /v1/agent/monitor", "GET /v1/agent/metrics/stream"].includes(name),
);

test.each(OWN)("%s does and shows nothing without permission", async (name, operation) => {
  const before = await outcomeOf(name);
  expect(["denied", "empty"]).toContain(before);
  const allowed = await outcomeOf(name, MANAGEMENT_SECRET);
  expect(["changed", "shown", "empty"]).toContain(allowed);
  expect(allowed).not.toBe(before);
  if (typeof operation.permission !== "function") return;
  const mutable = operation as { -readonly [K in keyof Operation]: Operation[K] };
  const { permission } = operation;
  try {
    mutable.permission = "none";
    expect(await outcomeOf(name), "a wrong permission is noticed").not.toBe(before);
  } finally {
    mutable.permission = permission;
  }
});

test("a check of an unknown service gets 404 with and without write access to the node", async () => {
  const { server, acl, denied } = await setUp();
  await using _open = server;
  const Rules = 'node_prefix "" { policy = "write" }';
  const policy = await acl.call("ACL.PolicySet", { Policy: { ...ZERO_POLICY, Name: "p", Rules } });
  const ACLToken = { ...ZERO_TOKEN, Policies: [policy] };
  const { SecretID } = await acl.call("ACL.TokenSet", { ACLToken, Create: true });
  const register = async (token: string): Promise<number> => {
    const request = requestOf("PUT /v1/agent/check/register", token);
    const body = JSON.stringify({ Name: "x", TTL: "1m", ServiceID: "unknown" });
    return (await server.send({ ...request, body })).status;
  };
  expect([await register(denied), await register(SecretID)]).toEqual([404, 404]);
});
