/**
 * Three servers with one record of every kind, and a valid request for each operation of the HTTP
 * API.
 */
import { ROUTES } from "../../http/routes/routes.ts";
import { startWorld, type SimWorld, type SimAgent } from "../simulation/world.testkit.ts";

// Before the simulated clock starts: loading takes real time.
await Promise.all([
  import("../../server/login/index.ts"),
  import("../../server/ca/index.ts"),
  import("../../server/peering/index.ts"),
]);

const ID = "5e551011-0000-4000-8000-000000000001";
const KEY = "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=";
const SETTINGS = `
  acl { enabled = true default_policy = "deny" tokens { master = "root" agent = "root" } }
  encrypt = "${KEY}"
  discovery_max_stale = "1h"
  limits { http_max_conns_per_client = 10000 }
  telemetry { prometheus_retention_time = "1m" }`;

/** `METHOD path`, as in Consul's table of routes. */
export type OperationName = string;

export const findOperation = (name: OperationName) => {
  const [method = "", path] = name.split(" ");
  return ROUTES.find(({ prefix }) => prefix === path)?.operations.get(method);
};

export const PUBLIC_KEY = `-----BEGIN PUBLIC KEY-----
MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEvdgRZExjpsM2aSGwHT+xLvnvPuyw
ZXMVnU5O+JyXdn2zgl+mmQUzx3SuUqP4SajrHDSUZ0szrphVZ3Z8LBwlcA==
-----END PUBLIC KEY-----`;
const JWT_METHOD = { Name: "m", Type: "jwt", Config: { JWTValidationPubKeys: [PUBLIC_KEY] } };
const INTENTION = { SourceName: "web", DestinationName: "db", Action: "deny" };
const QUERY = { Name: "q", Service: { Service: "web" } };
const COORD = { Vec: [0, 0, 0, 0, 0, 0, 0, 0], Error: 1, Adjustment: 0, Height: 0.001 };

/**
 * The end of the path and the body, by a pattern of operations. The first match applies. `$name` is
 * the ID of a record.
 */
const REQUESTS: readonly (readonly [operation: RegExp, suffix: string, body?: unknown])[] = [
  [/^PUT .*auth-method$/, "", JWT_METHOD],
  [/auth-method\/$/, "m", JWT_METHOD],
  [/^PUT .*binding-rule$/, "", { AuthMethod: "m", BindType: "role", BindName: "r" }],
  [/binding-rule\/$/, "$rule", { AuthMethod: "m", BindType: "role", BindName: "r" }],
  [/^PUT .*acl\/(policy|role)$/, "", { Name: "x" }],
  [/policy\/name\/$/, "p"],
  [/role\/name\/$/, "r"],
  [/policy\/$/, "$policy", { Name: "p" }],
  [/role\/$/, "$role", { Name: "r" }],
  [/acl\/token\/$/, ID, {}],
  [/acl\/login/, "", { AuthMethod: "m", BearerToken: "x" }],
  [/acl\/authorize/, "", [{ Resource: "acl", Access: "read" }]],
  [/check\/register/, "", { Name: "x", TTL: "1h" }],
  [/check\/.*\/$/, "ttl", { Status: "passing" }],
  [/service\/register/, "", { Name: "local", Port: 1 }],
  [/service\/maintenance/, "local?enable=false"],
  [/agent\/maintenance/, "?enable=false"],
  [/agent\/(health\/)?service\/.*$/, "local"],
  [/agent\/token/, "replication", { Token: "" }],
  [/agent\/join/, "10.0.0.9"],
  [
    /connect\/authorize/,
    "",
    { Target: "db", ClientCertURI: "spiffe://a.consul/ns/default/dc/dc1/svc/web" },
  ],
  [/catalog\/(de)?register/, "", { Node: "x", Address: "10.0.9.9" }],
  [/coordinate\/update/, "", { Node: "n1", Coord: COORD }],
  [/(node|node-services)\/$/, "n1"],
  [/health\/state/, "any"],
  [/gateway-services\/$/, "gateway"],
  [/^PUT \/v1\/config$/, "", { Kind: "service-defaults", Name: "x" }],
  [/^GET \/v1\/config\//, "service-defaults"],
  [/^DELETE \/v1\/config\//, "service-defaults/x"],
  [/ca\/configuration/, "", { Provider: "consul" }],
  [/intentions\/match/, "?by=source&name=web"],
  [/intentions\/(check|exact)/, "?source=web&destination=db", { Action: "deny" }],
  [/intentions\/$/, "$intention", INTENTION],
  [/intentions$/, "", INTENTION],
  [/keyring/, "", { Key: KEY }],
  [/raft\/(peer|transfer)/, "?id=none"],
  [/^GET \/v1\/query\//, "q/execute"],
  [/query\/$/, "$query", QUERY],
  [/query$/, "", QUERY],
  [/session\/(destroy|renew|info)/, "$session"],
  [/peering\/token/, "", { PeerName: "eu" }],
  [/peering\/establish/, "", { PeerName: "us", PeeringToken: "x" }],
  [/peering\/$/, "eu"],
  [/exported-services/, "?peer=eu"],
  [/kv/, "a/b", "value"],
  [/txn/, "", [{ KV: { Verb: "get", Key: "a/b" } }]],
  [/\/$/, "web", {}],
  [/$/, "", {}],
];

export interface Variation {
  /** Precedes the query of the valid request, and so replaces its parameters. */
  readonly query?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Replaces the end of the path. */
  readonly suffix?: string | undefined;
  readonly isAnonymous?: boolean;
}

export interface ParameterFixture extends AsyncDisposable {
  readonly cluster: SimWorld;
  readonly leader: SimAgent;
  /**
   * Sends a request to the first leader. Returns `<status> after <virtual seconds>s`, a line for
   * each header, and the body.
   */
  send(operation: OperationName, variation?: Variation): Promise<string>;
  /**
   * Sends a request with the management token, and advances the clock until its response.
   *
   * @returns the body
   */
  run(request: string, body?: unknown): Promise<string>;
}

export async function startParameterFixture(): Promise<ParameterFixture> {
  const cluster = await startWorld("s1 s2 s3", { hcl: SETTINGS });
  const { clock } = cluster;
  const leader = await cluster.leader();
  await clock.run(5000);
  const ids = new Map<string, string>();
  const fill = (text: string): string =>
    text.replace(/\$(\w+)/g, (_, n: string) => ids.get(n) ?? n);
  const exchange = (line: string, value: unknown, headers: Record<string, string>) => {
    const [method = "", path = ""] = fill(line).split(" ");
    const body = method === "GET" || value === undefined ? "" : fill(JSON.stringify(value));
    return leader.send({ method, path, headers, body });
  };
  const fixture: ParameterFixture = {
    cluster,
    leader,
    async send(operation, { query = "", headers = {}, suffix, isAnonymous = false } = {}) {
      const [, given = "", body] = REQUESTS.find(([pattern]) => pattern.test(operation)) ?? [];
      const [end, own = ""] = (suffix ?? given).split("?");
      const token = isAnonymous ? {} : { "X-Consul-Token": "root" };
      const startedAt = clock.now();
      const line = `${operation}${end}?${query}&${own}`;
      const response = await exchange(line, body, { ...token, ...headers });
      const seconds = Math.floor((clock.now() - startedAt) / 1000);
      const lines = response.headers.map(([name, value]) => `${name}: ${value}\n`);
      return `${response.status} after ${seconds}s\n${lines.join("")}${response.body}`;
    },
    async run(request, value) {
      const { status, body } = await clock.until(
        exchange(request, value, { "X-Consul-Token": "root" }),
      );
      if (status !== 200) throw new Error(`${request}: ${status} ${body}`);
      return body;
    },
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
  for (const [request, body, name] of RECORDS) {
    const created = await fixture.run(request, body);
    if (name !== undefined) ids.set(name, (JSON.parse(created) as { readonly ID: string }).ID);
  }
  await clock.run(15_000);
  return fixture;
}

/**
 * The registrations of three services on each of two nodes. Only `n1` has coordinates, so it sorts
 * first by distance, and last otherwise. Only `n0` is failing.
 */
const instances = ["n0", "n1"].flatMap((Node) =>
  [
    { Service: "web", Tags: [`tag-${Node}`] },
    {
      Service: "proxy",
      Tags: [`tag-${Node}`],
      Kind: "connect-proxy",
      Port: 1,
      Proxy: { DestinationServiceName: "web" },
    },
    { Service: "gateway", Tags: [`tag-${Node}`], Kind: "ingress-gateway" },
  ].map((Service) => ({
    Node,
    Address: "10.0.9.1",
    NodeMeta: { rack: Node },
    Service,
    Check: {
      Name: `of-${Service.Service}`,
      ServiceID: Service.Service,
      Status: Node === "n0" ? "warning" : "passing",
    },
  })),
);

const RECORDS: readonly (readonly [request: string, body: unknown, name?: string])[] = [
  ["PUT /v1/acl/policy", { Name: "p" }, "policy"],
  ["PUT /v1/acl/role", { Name: "r" }, "role"],
  ["POST /v1/peering/token", { PeerName: "eu" }],
  [
    "PUT /v1/config",
    {
      Kind: "exported-services",
      Name: "default",
      Services: [{ Name: "web", Consumers: [{ Peer: "eu" }] }],
    },
  ],
  ["PUT /v1/acl/token", { AccessorID: ID }],
  ["PUT /v1/acl/auth-method", JWT_METHOD],
  ["PUT /v1/acl/binding-rule", { AuthMethod: "m", BindType: "role", BindName: "r" }, "rule"],
  ["PUT /v1/agent/service/register", { Name: "local", Port: 1 }],
  ["PUT /v1/agent/check/register", { Name: "ttl", TTL: "1h" }],
  ["PUT /v1/agent/check/register", { Name: "extra", TTL: "1h", ServiceID: "local" }],
  ["PUT /v1/config", { Kind: "proxy-defaults", Name: "global", Config: { central: 1 } }],
  ["PUT /v1/config", { Kind: "service-defaults", Name: "web" }],
  [
    "PUT /v1/config",
    {
      Kind: "ingress-gateway",
      Name: "gateway",
      Listeners: [{ Port: 80, Services: [{ Name: "web" }] }],
    },
  ],
  ...instances.map((body) => ["PUT /v1/catalog/register", body] as const),
  ["PUT /v1/coordinate/update", { Node: "n1", Coord: COORD }],
  ["POST /v1/connect/intentions", INTENTION, "intention"],
  ["POST /v1/connect/intentions", { ...INTENTION, SourceName: "allowed", Action: "allow" }],
  ["POST /v1/connect/intentions", { ...INTENTION, DestinationName: "open", Action: "allow" }],
  ["POST /v1/query", QUERY, "query"],
  [
    "PUT /v1/session/create",
    { Node: "n1", Checks: [], NodeChecks: [], LockDelay: "1ms" },
    "session",
  ],
  ["PUT /v1/kv/a/b", "value"],
  ["PUT /v1/kv/old/a", "value"],
  // Keys are generated in real time, which must not count as the time that a query blocks.
  ["GET /v1/agent/connect/ca/roots", undefined],
  ["GET /v1/agent/connect/ca/leaf/web", undefined],
  ["PUT /v1/event/fire/deploy", "payload"],
];
