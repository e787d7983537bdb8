/**
 * Each row of the table has a detector with an example here, or a reason.
 *
 * @module-tag ci
 */
import { inspect } from "node:util";
import { afterEach, expect, test, vi } from "vitest";
import { precedenceOf } from "../../../mesh/intentions/index.ts";
import { LIMITS, type LimitName } from "../../../limits/index.ts";
import { TrustBundle, type OpaqueRecord } from "../../../model/index.ts";
import { pem } from "../../../tls/testkit.ts";
import { detectorsOf } from "../findings.ts";
import {
  config,
  entry,
  ok,
  proxyOnClient,
  record,
  recorded,
  reportOf,
  ROLLCALL,
  snapshotWith,
  summaryOf,
  type Changes,
} from "../testkit.ts";
import { ROWS } from "./table.ts";

interface Example extends Changes {
  /** Added to the snapshot. */
  readonly records?: readonly Uint8Array[];
  /** Lower values, so that the example stays small. */
  readonly limits?: Partial<Record<LimitName, number>>;
}
type Given = Example | Uint8Array | Uint8Array[];

const times = <T>(length: number, create: (id: string) => T): T[] =>
  Array.from({ length }, (_, at) => create(String(at)));
const service = (name: string, fields: OpaqueRecord = {}): Uint8Array =>
  record(0, { Node: "c1", Service: { ID: name, Service: name, ...fields } });
/** @param sources each with a name and an action */
const intentions = (Name: string, ...sources: readonly string[]): Uint8Array =>
  entry({
    Kind: "service-intentions",
    Name,
    Sources: sources.map((source) => {
      const [name = "", Action = ""] = source.split(" ");
      return { Name: name, Action, Precedence: BigInt(precedenceOf(name, Name)) };
    }),
  });
const tokenWith = (Rules: string): Uint8Array[] => [
  record(19, { ID: "p", Name: "p", Rules }),
  record(17, { AccessorID: "a", SecretID: "s", Policies: [{ ID: "p" }] }),
];
const linked = (fields: OpaqueRecord): Uint8Array =>
  entry({ Kind: "terminating-gateway", Name: "g", Services: [{ Name: "db", ...fields }] });

const unhealthy = { status: 429, body: JSON.stringify(recorded.healthWithFailedServer) };
const V21 = { tags: { "*": { build: "2.1.0:" } } };
const UNTESTED = "difference untested-version: Consul 2.1.0";
const PROXY = "difference envoy: 1 proxy";
const LONG = "a".repeat(8001);
const LATER = record(50, { Gates: { Secret: true }, Index: 1n, "secret/key": "" });
const HTTP = entry({ Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } });
const TRANSPARENT = entry({ Kind: "proxy-defaults", Name: "global", Mode: "transparent" });
const KEYS = { Remote: { URI: "https://idp/keys" } };
const LISTENER = { Name: "l", Port: 1n, Protocol: "tcp" };
const AUTHORIZER = { Name: "builtin/ext-authz" };
const FOR_PEER = entry({
  Kind: "service-intentions",
  Name: "db",
  Sources: [{ Name: "web", Peer: "eu", Action: "allow" }],
});

const CASES: readonly (readonly [Given, ...findings: string[]])[] = [
  [{ health: unhealthy }, "wait servers-not-ready: s3"],
  [
    tokenWith('{"acl": "read" "mesh": "deny"}'),
    "difference cut-policies: p: At 1:16: expected ',' or '}', so the rest would be ignored",
  ],
  [tokenWith('key_prefx "a" { policy = "deny" }'), "difference ignored-rules: p: line 1"],
  [
    entry({ Kind: "service-resolver", Name: "a", ConnectTimeout: 15n }),
    "difference durations-without-unit: service-resolver a",
  ],
  [{ os: "windows" }, "difference windows-service: sim"],
  [
    entry({ Kind: "service-defaults", Name: "a", Meta: { "fail-open": "true" } }),
    "difference fail-open: service-defaults a",
  ],
  [
    record(0, { Node: "db", NodeMeta: { "external-node": "true" } }),
    "difference external-nodes: db",
  ],
  [
    ["10.0.0.1", "192.0.2.1"].map((Address, at) =>
      service(`web${at}`, {
        Address: "10.0.0.1",
        TaggedAddresses: { wan: { Address: "192.0.2.1" }, wan_ipv4: { Address } },
      }),
    ),
    "difference wan-addresses: web0",
  ],
  [config('client_addr = "0.0.0.0"'), "difference dns-source-address: 0.0.0.0"],
  [
    [
      service("db"),
      ...["db", ""].map((ServiceID) =>
        record(0, {
          Node: "c1",
          Check: {
            Node: "c1",
            CheckID: `c${ServiceID}`,
            ServiceID,
            ServiceName: ServiceID,
            Status: "passing",
            Output: "HTTP GET https://a/: 200 OK",
          },
        }),
      ),
    ],
    "difference weak-certificates: node c1; service db",
  ],
  [{ peers: { s2: { Voter: false } } }, "wait servers-not-ready: s2"],
  [{ peers: { s2: { ID: "old" } } }, "wait servers-not-ready: 127.0.0.12:8300; s2"],
  [{ left: ["s2"] }, "wait servers-missing: 2 of 3 servers"],
  [{ left: ["s2", "s3"] }, "wait servers-missing: 1 of 3 servers"],
  [{ tags: { s1: { expect: "5" } } }, "wait servers-missing: 3 of 5 servers"],
  [{ tags: { c1: { build: "1.7.4:" } } }, "difference old-clients: Consul 1.7.4"],
  [{ tags: { c1: { build: "2.2.0:" } } }, "blocker version: Consul 2.2.0"],
  [{ tags: { c1: { build: "2.0.0:" } } }, "difference untested-version: Consul 2.0.0"],
  [{ tags: { s1: { build: "1.16.4+ent:" }, s2: { ft_ns: "1" } } }, "blocker enterprise: s1; s2"],
  [{ tags: { s1: { bootstrap: "1" } } }, "difference bootstrap: s1"],
  [{ tags: { "*": { build: "1.22.1:" } } }, "difference untested-version: Consul 1.22.1"],
  [
    { tags: { "*": { build: "1.15.2:" } } },
    "blocker old-servers: Consul 1.15.2",
    "difference old-clients: Consul 1.15.2",
  ],
  [{ tags: { s1: { build: "1.8.7:" }, s2: ROLLCALL } }, "blocker old-servers: Consul 1.8.7"],
  [{ tags: { "*": { build: "1.16.0:" } } }],
  [record(9, { CleanupDeadServers: true }), "difference dead-voters: MinQuorum = 0"],
  [record(9, { CleanupDeadServers: false })],
  [{ datacenters: ["dc1", "dc2"] }, "difference datacenters: dc2"],
  [config("server = true bootstrap_expect = 3")],
  [config("server = true read_replica = true")],
  [{ tags: { s2: { nonvoter: "1" } } }, "blocker read-replicas: s2"],
  [
    { tags: { s2: { ...ROLLCALL, read_replica: "1" } }, peers: { s2: { Voter: false } } },
    "wait servers-missing: 2 of 3 servers",
  ],
  [
    {
      args: ["/a.hcl"],
      files: {
        "/a.hcl": 'verify_outgoing = true ca_file = "/ca" cert_file = "/cert" key_file = "/key"',
        "/ca": pem("other-ca.pem"),
        "/cert": pem("expired.pem"),
        "/key": pem("expired.key"),
      },
    },
    expect.stringMatching(/^blocker strict-certificates: .cert fails .* valid only/) as string,
    expect.stringMatching(/^difference strict-certificates: .cert has no chain/) as string,
  ],
  [
    config('log_level = "loud"'),
    expect.stringMatching(/^blocker config-errors: Invalid log level/) as string,
  ],
  [
    config('experiments = ["v2"]'),
    expect.stringMatching(/^difference config-warnings: config key "experiments"/) as string,
  ],
  [
    Buffer.concat([LATER, LATER, record(64, {})]),
    "blocker enterprise: type 64: 1 record",
    "blocker unknown-records: type 50: 2 records with Gates, Index",
  ],
  [{ ...config("server = true skip_record_types = [50]"), records: [LATER] }],
  [
    { ...config("server = true skip_record_types = [51]"), records: [LATER] },
    "blocker unknown-records: type 50: 1 record with Gates, Index",
  ],
  [record(2, { Key: true }), expect.stringMatching(/^blocker snapshot: /) as string],
  [record(42, Uint8Array.of(0x1a, 0)), "blocker resources: 1 resource"],
  [entry({ Kind: "inference-gateway", Name: "a" }), "blocker unknown-entries: inference-gateway a"],
  [
    entry({ Kind: "service-defaults", Name: "a", Later: 1n }),
    "blocker mesh-settings: service-defaults a Later (a field from a later version of Consul)",
  ],
  [
    entry({ Kind: "service-defaults", Name: "a", EnvoyExtensions: [{ Name: "builtin/lua" }] }),
    "blocker mesh-settings: service-defaults a missing Script value",
    "difference mesh-write: service-defaults a (EnvoyExtensions)",
    "difference caller-identity: service-defaults a",
  ],
  [
    proxyOnClient({ Proxy: { Config: { envoy_local_cluster_json: "{}" } } }),
    "difference envoy: 1 proxy",
    "difference mesh-write: p on c1 (envoy_*_json)",
  ],
  [
    Buffer.concat([
      entry({ Kind: "proxy-defaults", Name: "global", Config: { envoy_tracing_json: "{}" } }),
      entry({ Kind: "mesh", Name: "mesh", Peering: { PeerThroughMeshGateways: true } }),
      proxyOnClient({ Kind: "mesh-gateway", Proxy: { Config: { envoy_tracing_json: "{}" } } }),
    ]),
    "difference envoy: 1 proxy",
    "difference mesh-write: p on c1 (mesh-gateway)",
  ],
  [
    entry({
      Kind: "service-router",
      Name: "a",
      Routes: [{ Match: { HTTP: { PathRegex: "(" } } }],
    }),
    expect.stringMatching(/^blocker regular-expressions: service-router a: .*PathRegex/) as string,
    "difference paths: service-router a",
  ],
  [
    entry({ Kind: "service-intentions", Name: "a", JWT: { Providers: [{ Name: "idp" }] } }),
    "difference jwt: service-intentions a",
  ],
  [
    entry({
      Kind: "service-intentions",
      Name: "db",
      Sources: [{ Name: "web", Permissions: [{ HTTP: { Header: [{ Contains: "ops" }] } }] }],
    }),
    "difference later-records: service-intentions db (Contains)",
    "difference paths: service-intentions db",
  ],
  [
    record(23, { ID: "a", Name: "r", TemplatedPolicies: [{ TemplateName: "builtin/dns" }] }),
    "difference later-records: role r (TemplatedPolicies)",
  ],
  [
    entry({ Kind: "proxy-defaults", Name: "global", Mode: "transparent" }),
    "difference transparent-proxies: proxy-defaults global",
  ],
  [record(17, { SecretID: "s", Bound: "x", Empty: "" }), "blocker unknown-fields: ACLToken: Bound"],
  [
    record(0, { Node: "n", Service: { ID: "a", Service: "a", Later: true } }),
    "difference unknown-fields: Register: Later",
  ],
  [record(15, { Provider: "aws-pca" }), "blocker ca-provider: provider aws-pca"],
  [
    record(15, { Provider: "vault", Config: { auth_method: { type: "alicloud" } } }),
    "blocker vault-login: alicloud",
  ],
  [
    record(15, { Provider: "vault", Config: { AuthMethod: { Type: "jwt" } } }),
    "difference vault-credentials: jwt",
  ],
  [record(27, { Name: "m", Type: "aws-iam" }), "blocker auth-methods: m (aws-iam)"],
  [
    record(19, { ID: "a", Name: "p", Rules: 'key "a" { policy = "all" }' }),
    expect.stringMatching(/^blocker policies: p: /) as string,
  ],
  [record(3, { ID: "a", Node: "s2" }), "difference sessions: s2"],
  [proxyOnClient({}), "difference envoy: 1 proxy"],
  [proxyOnClient({ Kind: "api-gateway" }), "difference envoy: 1 proxy"],
  [
    proxyOnClient({ Proxy: { Upstreams: [{ DestinationPort: "x" }] } }),
    "blocker mesh-settings: p on c1 (DestinationPort)",
    "difference envoy: 1 proxy",
  ],

  [
    config('retry_join = ["provider=vsphere host=h"]'),
    "blocker cloud-providers: vsphere",
    expect.stringMatching(/^difference config-warnings: retry_join: an entry cannot/) as string,
  ],

  // Consul 2.1.
  [
    { ...V21, gates: ok([{ Name: "a", DesiredEnabled: true }, { Name: "b" }]) },
    "blocker feature-gates: a",
    UNTESTED,
  ],
  [
    { ...V21, records: [entry({ Kind: "api-gateway", Name: "g", Listeners: [LISTENER] })] },
    UNTESTED,
    "difference api-gateway-dns: api-gateway g",
  ],
  [
    { ...V21, records: [TRANSPARENT] },
    UNTESTED,
    "difference nftables: proxy-defaults global",
    "difference transparent-proxies: proxy-defaults global",
  ],
  [
    { ...V21, records: [record(27, { Name: "m", Type: "oidc" })] },
    UNTESTED,
    "difference oidc-logout: m",
  ],

  // The case of names.
  [intentions("vault", "Web allow"), "blocker intention-case: web => vault (intention for Web)"],
  [[intentions("vault", "Web allow"), service("Web")]],
  [
    [intentions("vault", "web allow"), service("WEB")],
    "blocker intention-case: WEB => vault (intention for web)",
  ],
  [
    [intentions("api", "Web deny", "web allow"), service("web")],
    "difference intention-case: web => api (intention for Web)",
  ],
  [intentions("api", "Web allow", "web allow")],
  [intentions("api", "Web allow", "* allow")],
  [
    [...tokenWith('service "Web" { policy = "read" }'), service("web")],
    'blocker acl-case: service:read for web (p: service "Web" { policy = "read" }); intention:read for web (p: service "Web" { policy = "read" })',
    'difference acl-case: service:write for web (p: service "Web" { policy = "read" }); intention:write for web (p: service "Web" { policy = "read" })',
  ],
  [
    tokenWith('node_prefix "" { policy = "write" } node_prefix "C" { policy = "read" }'),
    'difference acl-case: node:write for c1 (p: node_prefix "C" { policy = "read" })',
  ],
  [
    tokenWith(
      'node_prefix "" { policy = "write" } node "C1" { policy = "write" } key "A" { policy = "read" }',
    ),
  ],

  // Access control and TLS.
  [
    { ...config("server = true acl { enabled = true }"), records: [record(2, { Key: "a" })] },
    "difference key-versions: 1 key",
  ],
  [
    {
      ...config("server = true acl { enabled = true } limits { kv_versions = 0 }"),
      records: [record(2, { Key: "a" })],
    },
  ],
  [
    {
      ...config(""),
      datacenters: ["dc1", "dc2"],
      records: [record(17, { AccessorID: "a", SecretID: "s", Local: true })],
    },
    "difference datacenters: dc2",
    "difference local-tokens: token a",
  ],
  [
    record(27, {
      Name: "m",
      Type: "jwt",
      Config: { JWKSURL: "https://a", JWTSupportedAlgs: ["RS256"] },
    }),
    "difference jwt-algorithms: m",
    "difference auth-method-urls: m",
  ],
  [record(27, { Name: "m", Type: "jwt", Config: { JWKSURL: "", JWTSupportedAlgs: [] } })],
  [
    config("auto_encrypt { tls = true }"),
    "difference server-certificates: auto_encrypt.tls",
    "difference agent-certificates: the agent's certificate",
  ],
  [
    config(
      'node_name = "a b" verify_outgoing = true auto_config { enabled = true intro_token = "t" server_addresses = ["s1"] }',
    ),
    expect.stringMatching(/^blocker config-errors: VerifyOutgoing/) as string,
    "blocker auto-config-names: a b",
    "difference server-certificates: auto_config.enabled",
    "difference agent-certificates: the agent's certificate",
  ],

  // HTTP, DNS and agents.
  [
    config('http_config { block_endpoints = ["/v1/kv/a", "/v1/acl"] }'),
    "difference blocked-keys: /v1/kv/a",
  ],
  [config('alt_domain = "alt"'), "difference alt-domain: alt_domain alt"],
  [
    times(33, (ID) => service("db", { ID, Address: `h${ID}.example` })),
    "difference host-names: db",
    "difference srv-host-names: db",
  ],
  [
    [service("db", { ID: "a", Ports: [{ Name: "admin" }] }), service("db")],
    "difference named-ports: db",
  ],
  [
    config("server = true limits { rpc_max_conns_per_client = 3 }"),
    expect.stringMatching(/^difference rpc-connections: 1 agents at /) as string,
  ],

  // The service mesh.
  [
    [
      record(15, { Provider: "consul", ClusterID: "id", Config: { PrivateKey: "k" } }),
      record(
        38,
        TrustBundle.encode({
          ...TrustBundle.decode(new Uint8Array()),
          PeerName: "eu",
          TrustDomain: "id.consul",
        }),
      ),
    ],
    "difference own-trust-domain: peer eu",
    "difference ca-private-key: PrivateKey",
  ],
  [
    proxyOnClient({ Proxy: { EnvoyExtensions: [AUTHORIZER], Config: { protocol: "HTTP" } } }),
    "blocker extensions: p on c1",
    PROXY,
    "difference mesh-write: p on c1 (EnvoyExtensions)",
    "difference own-extensions: p on c1",
    "difference caller-identity: p on c1",
    "difference extensions: p on c1",
  ],
  [
    entry({
      Kind: "exported-services",
      Name: "default",
      Services: [{ Name: "db", Consumers: [{ Partition: "default" }] }],
    }),
    "difference exported-services: exported-services default",
  ],
  [
    [
      HTTP,
      entry({
        Kind: "ingress-gateway",
        Name: "g",
        Listeners: [{ Port: 1n, Protocol: "http", Services: [{ Name: "db", Hosts: ["\n"] }] }],
      }),
    ],
    expect.stringMatching(/^difference refused-entries: ingress-gateway g: Host/) as string,
  ],
  [
    [linked({ SNI: "a" }), entry({ Kind: "service-defaults", Name: "db", ExternalSNI: "a" })],
    "difference terminating-gateways: terminating-gateway g",
    "difference server-names: terminating-gateway g",
  ],
  [linked({})],
  [[HTTP, FOR_PEER], "difference peer-intentions: service-intentions db"],
  [
    [
      HTTP,
      FOR_PEER,
      entry({ Kind: "mesh", Name: "mesh", HTTP: { SanitizeXForwardedClientCert: true } }),
    ],
    "blocker peer-intentions: service-intentions db",
    "difference peer-intentions: service-intentions db",
  ],
  [[intentions("db", "* allow"), intentions("*", "web deny")], "blocker wildcards: web => db"],
  [[intentions("db", "* allow", "web deny"), intentions("*", "web deny")]],
  [[intentions("db", "* deny"), intentions("*", "web allow")], "difference wildcards: web => db"],
  [entry({ Kind: "jwt-provider", Name: "idp", JSONWebKeySet: KEYS, ClockSkewSeconds: 30n })],
  [
    entry({ Kind: "jwt-provider", Name: "idp", JSONWebKeySet: KEYS, ClockSkewSeconds: 90n }),
    "blocker jwt-providers: jwt-provider idp",
  ],
  [
    [
      linked({}),
      entry({ Kind: "service-intentions", Name: "db", JWT: { Providers: [{ Name: "idp" }] } }),
    ],
    "blocker jwt-providers: service-intentions db",
    "difference jwt: service-intentions db",
  ],
  [
    proxyOnClient({ Proxy: { Expose: { Checks: true } } }),
    PROXY,
    "difference exposed-paths: p on c1",
  ],
  [
    proxyOnClient({ Address: "10.0.0.9", Proxy: { Expose: { Checks: true } } }),
    "blocker exposed-paths: p on c1",
    PROXY,
    "difference exposed-paths: p on c1",
  ],
  [
    proxyOnClient({ Address: "a.example" }),
    "difference host-names: p",
    PROXY,
    "difference proxy-host-names: p on c1",
  ],
  [
    entry({
      Kind: "api-gateway",
      Name: "g",
      Listeners: [{ ...LISTENER, TLS: { MinVersion: "TLSv1_1" } }],
    }),
    "blocker ignored-settings: api-gateway g",
  ],
  [
    entry({
      Kind: "ingress-gateway",
      Name: "g",
      TLS: { TLSMinVersion: "TLSv1_0" },
      Listeners: [{ Port: 1n, Services: [{ Name: "db" }] }],
    }),
    "blocker ignored-settings: ingress-gateway g",
  ],
  [
    entry({
      Kind: "ingress-gateway",
      Name: "g",
      Listeners: [
        {
          Port: 1n,
          Protocol: "http",
          Services: [
            { Name: "db", Hosts: ["a:1"], TLS: { SDS: { ClusterName: "c", CertResource: "r" } } },
          ],
        },
      ],
    }),
    "difference ignored-settings: ingress-gateway g",
  ],
  [entry({ Kind: "http-route", Name: "r" }), "difference api-gateways: http-route r"],
  [
    proxyOnClient({ Proxy: { Upstreams: [{ DestinationName: "db" }, { DestinationName: "db" }] } }),
    PROXY,
    "difference shared-clusters: p on c1",
  ],
  [
    [
      proxyOnClient({ Proxy: { DestinationServiceName: "db" } }),
      proxyOnClient({ ID: "g", Service: "g", Kind: "mesh-gateway" }),
    ],
    "difference envoy: 2 proxies",
    "difference exported-services: db",
  ],
  [
    entry({
      Kind: "proxy-defaults",
      Name: "global",
      Config: { envoy_telemetry_collector_bind_socket_dir: "/a" },
      AccessLogs: { Enabled: true },
    }),
    "difference telemetry-collector: proxy-defaults global",
    "difference bootstrap-file: proxy-defaults global",
  ],

  // Limits.
  [
    {
      limits: { certificate_request_size: 10 },
      records: [
        entry({
          Kind: "ingress-gateway",
          Name: "g",
          TLS: { Enabled: true },
          Listeners: [
            { Port: 1n, Protocol: "http", Services: [{ Name: "db", Hosts: ["db.example"] }] },
          ],
        }),
      ],
    },
    "blocker certificate_request_size: ingress-gateway g",
  ],
  [
    {
      tags: { s2: { ...ROLLCALL, quota: "1000000" }, s3: { ...ROLLCALL, quota: "1200000" } },
      records: [record(2, { Key: "a", Value: new Uint8Array(1e6) })],
    },
    "blocker storage: s2: 1.0 of 1.0 MB",
    "difference storage: s3: 1.0 of 1.2 MB",
  ],
  [
    {
      ...config("server = true limits { storage_max_bytes = 1000000 }"),
      records: [record(2, { Key: "a", Value: new Uint8Array(1e6) })],
    },
    "blocker storage: this configuration on this machine: 1.0 of 1.0 MB",
    "difference key-versions: 1 key",
  ],
  [
    [service("db", { Tags: [LONG] }), record(2, { Key: LONG })],
    "blocker name_length: db on c1",
    `difference name_length: ${"a".repeat(100)}…`,
  ],
  [service("db", { Tags: times(33_000, String) }), "blocker request_values: db on c1"],
  [
    service("db", { TaggedAddresses: Object.fromEntries(times(3000, (id) => [`a${id}`, {}])) }),
    "blocker map_keys: db on c1",
  ],
  [
    {
      limits: { request_size: 9000 },
      records: [record(2, { Key: "a", Value: new Uint8Array(9001) })],
    },
    "blocker request_size: a",
  ],
  [
    { limits: { command_size: 8000 }, records: [service("db", { Meta: { a: LONG } })] },
    "blocker command_size: db on c1",
  ],
  [
    {
      limits: { reply_size: 50_000 },
      records: [record(2, { Key: "a", Value: new Uint8Array(50_000) })],
    },
    "difference reply_size: KVS",
  ],
  [
    { limits: { acl_rules_size: 8000 }, records: tokenWith(`# ${LONG}\n`) },
    "blocker acl_rules_size: token a",
  ],
  [
    record(7, {
      ID: "q",
      Name: "q",
      Template: { Type: "name_prefix_match" },
      Service: { Service: "db", Tags: times(3, () => `\${name.full}${"a".repeat(7000)}`) },
    }),
    "blocker query_template_size: prepared query q",
  ],
  [
    {
      ...config("limits { transparent_proxy_max_services = 1 }"),
      records: [TRANSPARENT, service("db")],
    },
    "difference transparent-proxies: proxy-defaults global",
    "difference transparent_proxy_services: proxy-defaults global",
  ],
  [
    {
      limits: { xds_request_size: 400 },
      records: [service("db"), proxyOnClient({ Kind: "mesh-gateway" })],
    },
    PROXY,
    "difference xds_request_size: p on c1",
  ],
  [
    {
      limits: { envoy_json_values: 1 },
      records: [proxyOnClient({ Proxy: { Config: { envoy_tracing_json: "[1,2]" } } })],
    },
    "blocker envoy_json_values: p on c1",
    PROXY,
    "difference mesh-write: p on c1 (envoy_*_json)",
  ],
  [
    { limits: { intention_rules_size: 2000 }, records: [intentions("db", "a allow", "b allow")] },
    "blocker intention_rules_size: service-intentions db",
  ],
  [
    {
      limits: { repeated_mesh_records: 1 },
      records: [
        service("db"),
        entry({
          Kind: "ingress-gateway",
          Name: "g",
          Listeners: [{ Port: 1n, Protocol: "http", Services: [{ Name: "*" }] }],
        }),
      ],
    },
    "blocker repeated_mesh_records: ingress-gateway g",
  ],
  [
    { limits: { merged_settings_size: 10 }, records: [HTTP, proxyOnClient({})] },
    PROXY,
    "difference merged_settings_size: proxy-defaults global",
  ],
  [
    {
      limits: { discovery_chain_size: 10 },
      records: [entry({ Kind: "service-resolver", Name: "db" })],
    },
    "blocker discovery_chain_size: db",
  ],
];

afterEach(() => void vi.restoreAllMocks());

test.each(CASES.map(([given, ...findings]) => ({ given, findings })))(
  "reports $findings",
  async ({ given, findings }) => {
    const isRecords = given instanceof Uint8Array || Array.isArray(given);
    const {
      records = [],
      limits = {},
      ...changes
    }: Example = isRecords ? { records: [given].flat() } : given;
    for (const [name, value] of Object.entries(limits)) {
      vi.spyOn(LIMITS[name as LimitName] as { value: number }, "value", "get").mockReturnValue(
        value,
      );
    }
    const report = await reportOf({
      ...changes,
      snapshot: await snapshotWith(Buffer.concat(records)),
    });
    expect(summaryOf(report)).toEqual(findings);
    const isReady = !summaryOf(report).some((line) => /^(?:blocker|wait)/.test(line));
    expect([report.Ready, report.NextServer !== ""]).toEqual([isReady, isReady]);
  },
);

const MANY = "difference dns-sample: db";

test("reports a service with more instances than DNS selects from", { tags: "ci" }, async () => {
  const snapshot = await snapshotWith(Buffer.concat(times(16_385, (ID) => service("db", { ID }))));
  expect(summaryOf(await reportOf({ snapshot }))).toEqual([MANY]);
});

test("each difference and each limit has a detector, or the reason why it has none", () => {
  const ids = ROWS.map(([id]) => id);
  const detected = new Set(ROWS.flatMap(([id, row]) => (detectorsOf(row).length > 0 ? id : [])));
  const explained = ROWS.flatMap(([id, row]) =>
    ("noDetector" in row && row.noDetector !== "") ||
    ("detectedBy" in row && detected.has(row.detectedBy))
      ? id
      : [],
  );
  const missing = [...ids, ...Object.keys(LIMITS)].filter(
    (id) => !detected.has(id) && !explained.includes(id),
  );
  expect(missing).toEqual([]);
  expect(ids.filter((id, at) => ids.indexOf(id) !== at)).toEqual([]);
});

test("each detector has an example", () => {
  const examples = [MANY, ...CASES.flatMap(([, ...findings]) => findings)]
    .map((one) => inspect(one))
    .join();
  const detectors = ROWS.flatMap(([id, row]) =>
    detectorsOf(row).map(([kind]) => `${kind === "allows" ? "blocker" : kind} ${id}:`),
  );
  expect(detectors.filter((start) => !examples.includes(start))).toEqual([]);
});
