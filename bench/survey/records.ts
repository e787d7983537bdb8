/** The records that each server of the survey holds, and the writes that change them. */
import { createHash, generateKeyPairSync, sign } from "node:crypto";
import { addressOf, range } from "../harness/workload-data.ts";
import type { Step } from "./call.ts";

/** Calls take turns among the first records of each kind. Watchers watch the others. */
export const PICKED_COUNT = 5;
/** The number of services at scale 1. */
export const SERVICE_COUNT = 20;

const uuidOf = (number: number) => `00000001-0000-4000-8000-${String(number).padStart(12, "0")}`;
export const MANAGEMENT_TOKEN = uuidOf(1);
/** A token with 100 rules for keys at scale 1. */
export const MANY_RULES_TOKEN = uuidOf(2);
export const RECOVERY_TOKEN = uuidOf(3);
export const GOSSIP_KEY = "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=";
export const OTHER_GOSSIP_KEY = "5K9OtfP7efFrNKe5WCQvXvnaXJ5cWP0SvXiwe0kkjM4=";

const cycle = (words: string, i: number) => words.split(" ").at(i % words.split(" ").length) ?? "";
const hashOf = (i: number) => createHash("sha256").update(String(i)).digest("hex");
const teamOf = (i: number) => cycle("billing search identity storefront ml logistics data", i);

export const nodeOf = (i: number) => `${cycle("app worker edge", i)}-${hashOf(i).slice(0, 6)}-${i}`;
export const serviceOf = (i: number) => `${teamOf(i)}-${cycle("api cache db queue", i)}-${i}`;
const folderOf = (i: number) => `${teamOf(i)}/${cycle("prod staging dev", i)}/app-${i}/`;
const KEY_NAMES = "db/url db/pool flags.json limits log-level owner replicas tls/ca ttl version";
/** Each folder has ten keys. */
export const keyOf = (i: number) => folderOf(Math.floor(i / 10)) + cycle(KEY_NAMES, i);
export const valueOf = (i: number) =>
  i % 10 === 2
    ? JSON.stringify(range(1 + (i % 13)).map((n) => ({ flag: hashOf(i + n), percent: n * 7 })))
    : hashOf(i).slice(0, 2 + (i % 61));

const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
export const JWT_CONFIG = {
  JWTValidationPubKeys: [publicKey.export({ type: "spki", format: "pem" })],
  JWTSupportedAlgs: ["ES256"],
  ClaimMappings: { sub: "name" },
};
const signed = [{ alg: "ES256" }, { sub: "app-1", iat: 1.7e9, exp: 4e9 }]
  .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
  .join(".");
const signature = sign("sha256", Buffer.from(signed), {
  key: privateKey,
  dsaEncoding: "ieee-p1363",
});
export const JWT = `${signed}.${signature.toString("base64url")}`;

export const entry = (Kind: string, Name: string, fields: object = {}): Step => [
  `PUT config #${Kind}`,
  { Kind, Name, ...fields },
];
export const coordinateOf = (i: number) => ({
  Vec: range(8).map((axis) => Math.sin(i + axis) / 500),
  Error: 0.3,
  Adjustment: 0,
  Height: 1e-4,
});
export const rulesOf = (service: string) =>
  `service "${service}" { policy = "write" }\nkey_prefix "apps/${service}/" { policy = "read" }`;

/** Returns the transactions that write 1,000 keys for each unit of `scale`. */
export const keysBelow = (prefix: string, scale: number): Step[] =>
  range(10 * scale).map((batch) => [
    "PUT txn",
    range(100).map((n) => {
      const i = 100 * batch + n;
      return { KV: { Verb: "set", Key: prefix + keyOf(i), Value: btoa(valueOf(i)) } };
    }),
  ]);

function instance(node: number, Service: { Service: string; [field: string]: unknown }): Step {
  const ID = Service.Service;
  const Status = node % 23 === 22 ? "critical" : node % 17 === 16 ? "warning" : "passing";
  const Output = `HTTP GET http://${addressOf(node + 1)}/health: 200 OK Output: ${hashOf(node)}`;
  return [
    "PUT catalog/register",
    {
      Node: nodeOf(node),
      Address: addressOf(node + 1),
      NodeMeta: { zone: cycle("a b c", node), rack: `r${node % 19}` },
      Service: { ID, Port: 20_000 + (node % 977), ...Service },
      Check: { CheckID: `service:${ID}`, Name: "ready", ServiceID: ID, Status, Output },
    },
  ];
}

const labelsOf = (i: number) => ({
  Tags: [cycle("v1 v2", i), cycle("http grpc metrics", i), ...(i % 20 === 0 ? ["canary"] : [])],
  Meta: { version: `2.${i % 4}.${i % 11}`, commit: hashOf(i % 4).slice(0, 12) },
});

/** Returns a service with one to three instances, a sidecar, an intention and its defaults. */
const meshService = (i: number): Step[] => [
  ...range(1 + (i % 3)).map((n) =>
    instance(i + 29 * n, { Service: serviceOf(i), ...labelsOf(i + n) }),
  ),
  instance(i, {
    Service: `${serviceOf(i)}-sidecar-proxy`,
    Kind: "connect-proxy",
    Proxy: {
      DestinationServiceName: serviceOf(i),
      Upstreams: [{ DestinationName: serviceOf(i + 2), LocalBindPort: 9191 }],
    },
  }),
  entry("service-defaults", serviceOf(i), { Protocol: cycle("http tcp grpc", i) }),
  entry("service-intentions", serviceOf(i), {
    Sources: [
      { Name: serviceOf(i + 1), Action: cycle("allow allow deny", i) },
      ...(i < PICKED_COUNT ? [{ Name: "web", Action: "allow" }] : []),
    ],
  }),
];

const READ_ALL = ["service", "node", "query"].map(
  (kind) => `${kind}_prefix "" { policy = "read" }`,
);
const keyRuleOf = (i: number) =>
  `key_prefix "apps/${folderOf(i)}" { policy = "${cycle("read write read read deny", i)}" }`;

/**
 * Returns the writes that fill a server, in phases. A phase depends only on earlier ones. The IDs
 * in the responses of a named phase become the placeholder of that name.
 *
 * @param extraServices the number of services beyond the usual ones
 */
export function recordsOf(scale: number, extraServices: number): [string, Step[]][] {
  const each = (count: number, stepOf: (i: number) => Step) => range(count * scale).map(stepOf);
  const policyOf = (i: number) => ({ Name: `policy-${i % (20 * scale)}` });
  const manyRules = range(100 * scale).map(keyRuleOf);
  // oxfmt-ignore
  return [
    ["", each(100, (i) => instance(i, { Service: "web", ...labelsOf(i) }))],
    ["", range(SERVICE_COUNT * scale + extraServices).flatMap(meshService)],
    ["", keysBelow("apps/", scale)],
    ["policy", each(20, (i) => ["PUT acl/policy", { ...policyOf(i), Rules: rulesOf(serviceOf(i)) }])],
    ["role", each(10, (i) => ["PUT acl/role", { Name: `role-${i}`, Policies: [policyOf(i), policyOf(i + 7)] }])],
    ["token", each(100, (i) => ["PUT acl/token", {
      Description: `${teamOf(i)} on ${nodeOf(i)}`,
      Policies: [policyOf(i)],
      ...(i % 4 === 0 && { Roles: [{ Name: `role-${(i / 4) % (10 * scale)}` }] }),
      ...(i % 3 === 0 && { ServiceIdentities: [{ ServiceName: serviceOf(i / 3) }] }),
    }])],
    ["", each(5, (i) => ["PUT acl/auth-method", { Name: `method-${i}`, Type: "jwt", Config: JWT_CONFIG }])],
    ["rule", each(10, (i) => ["PUT acl/binding-rule", { AuthMethod: "method-0", BindType: "service", BindName: serviceOf(i), Selector: `value.name == "app-${i}"` }])],
    ["session", each(20, (i) => ["PUT session/create", { Name: `leader of ${serviceOf(i)}`, Node: nodeOf(i), NodeChecks: [], TTL: "1h", LockDelay: "0s" }])],
    ["query", each(10, (i) => ["POST query", { Name: `query-${i}`, Service: { Service: serviceOf(i) } }])],
    ["intention", each(5, (i) => ["POST connect/intentions", { SourceName: serviceOf(i), DestinationName: `legacy-${i}`, Action: "allow" }])],
    ["", each(10, (i) => ["PUT agent/service/register", { Name: `local-${i}`, Port: 8000 + i, ...labelsOf(i), Check: { TTL: "24h", Status: "passing" } }])],
    ["", each(20, (i) => ["PUT coordinate/update", { Node: nodeOf(i), Coord: coordinateOf(i) }])],
    ["", each(5, (i) => [`PUT event/fire/deploy-${i % 5}`, hashOf(i)])],
    ["", each(1, (i) => ["POST peering/token", { PeerName: `peer-${i}` }])],
    ["", [
      ["PUT acl/policy", { Name: "discovery", Rules: READ_ALL.join("\n") }],
      ["PUT acl/policy", { Name: "many-rules", Rules: manyRules.join("\n") }],
      ["POST query", { Name: "all-web", Service: { Service: "web", OnlyPassing: true } }],
      instance(9, { Service: "ingress", Kind: "ingress-gateway" }),
      entry("ingress-gateway", "ingress", { Listeners: range(5 * scale).map((i) => ({ Port: 8000 + i, Protocol: cycle("http tcp grpc", i), Services: [{ Name: serviceOf(i) }] })) }),
      entry("exported-services", "default", { Services: range(5 * scale).map((i) => ({ Name: serviceOf(i), Consumers: [{ Peer: "peer-0" }] })) }),
    ]],
    ["", [
      ["PUT acl/token/00000000-0000-0000-0000-000000000002", { Policies: [{ Name: "discovery" }] }],
      ["PUT acl/token", { SecretID: MANY_RULES_TOKEN, Policies: [{ Name: "many-rules" }] }],
    ]],
  ];
}

const checkOf = (ServiceID: string): Step => [
  `PUT catalog/register #check of ${ServiceID}`,
  {
    Node: "$node",
    SkipNodeUpdate: true,
    Check: {
      CheckID: `service:${ServiceID}`,
      Name: "ready",
      ServiceID,
      Status: "passing",
      Output: "$mark",
    },
  },
];

/** A write for each kind of record. Each puts `$mark` into the record that the same turn reads. */
// oxfmt-ignore
export const WRITES = {
  webCheck: checkOf("web"),
  check: checkOf("$service"),
  sidecarCheck: checkOf("$service-sidecar-proxy"),
  node: ["PUT catalog/register #node", { Node: "$node", Address: "$address", NodeMeta: { zone: "a", rack: "$mark" } }],
  instance: ["PUT catalog/register #instance", { Node: "$node", SkipNodeUpdate: true, Service: { Service: "$service", Port: 8080, Tags: ["v1"], Meta: { commit: "$mark" } } }],
  localCheck: "PUT agent/check/pass/service:local-$k?note=$mark",
  key: ["PUT kv/apps/$key", "$mark"],
  policy: ["PUT acl/policy/$policy", { Name: "policy-$k", Description: "$mark", Rules: rulesOf("$service") }],
  role: ["PUT acl/role/$role", { Name: "role-$k", Description: "$mark", Policies: [{ ID: "$policy" }] }],
  token: ["PUT acl/token/$token", { Description: "$mark", Policies: [{ ID: "$policy" }], Roles: [{ ID: "$role" }] }],
  method: ["PUT acl/auth-method/method-$k", { Type: "jwt", Description: "$mark", Config: JWT_CONFIG }],
  rule: ["PUT acl/binding-rule/$rule", { AuthMethod: "method-0", Description: "$mark", BindType: "service", BindName: "$service", Selector: 'value.name == "app-$k"' }],
  query: ["PUT query/$query", { Name: "query-$k", Service: { Service: "$service", Tags: ["!$mark"] } }],
  defaults: entry("service-defaults", "$service", { Protocol: "$protocol", Meta: { commit: "$mark" } }),
  intention: ["PUT connect/intentions/exact?source=web&destination=$service", { Action: "allow", Description: "$mark" }],
  legacyIntention: ["PUT connect/intentions/$intention", { SourceName: "$service", DestinationName: "legacy-$k", Action: "allow", Description: "$mark" }],
} satisfies Record<string, Step>;

/** Returns the placeholders that describe the records with this number. */
export const namesOf = (k: number) => ({
  k: String(k),
  node: nodeOf(k),
  address: addressOf(k + 1),
  service: serviceOf(k),
  protocol: cycle("http tcp grpc", k),
  key: keyOf(11 * k),
  folder: folderOf(Math.floor((11 * k) / 10)),
});

/** Returns the files that commands read, by their names. */
export function filesOf(scale: number): Record<string, string> {
  const keys = range(100 * scale);
  const exported = keys.map((i) => ({ key: `new/${keyOf(i)}`, flags: 0, value: btoa(valueOf(i)) }));
  return {
    "keys.json": JSON.stringify(exported),
    ...Object.fromEntries(keys.map((i) => [`tree/${keyOf(i)}`, valueOf(i)])),
    "entry.hcl": 'Kind = "service-resolver"\nName = "new"\nConnectTimeout = "7s"\n',
    "rules.hcl": rulesOf("new"),
    "jwt.json": JSON.stringify(JWT_CONFIG),
    "jwt.txt": JWT,
    "ca.json": JSON.stringify(CA_CONFIG),
  };
}

/** Without a rate limit, so that no certificate waits. */
export const CA_CONFIG = {
  Provider: "consul",
  Config: { LeafCertTTL: "72h", IntermediateCertTTL: "8760h", CSRMaxPerSecond: 0 },
};
