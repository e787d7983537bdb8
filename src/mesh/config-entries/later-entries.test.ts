/** Kinds and fields of config entries that Consul has since version 1.9. */
import { expect, test } from "vitest";
import { decodeConfigEntry } from "./decode-entry.ts";
import { newestFieldOf } from "./later-fields.ts";
import { compileChain } from "./entry-change.ts";
import { EntryList } from "./testkit.ts";
import { normalizeConfigEntry } from "./validate-entry.ts";

const HTTP = { Kind: "service-defaults", Name: "web", Protocol: "http" };
const intentions = (...Sources: object[]) => ({ Kind: "service-intentions", Name: "web", Sources });
const permitted = (...Permissions: object[]) => intentions({ Name: "api", Permissions });
const get = { Action: "allow", HTTP: { Methods: ["get"] } };
const resolver = (fields: object) => ({ Kind: "service-resolver", Name: "web", ...fields });
const balanced = (LoadBalancer: object) => resolver({ LoadBalancer });
const upstreams = (UpstreamConfig: object) => ({ ...HTTP, UpstreamConfig });
const routed = (Destination: object) => ({
  Kind: "service-router",
  Name: "web",
  Routes: [{ Destination }],
});
const setting = (value: string) => routed({ RequestHeaders: { Set: { a: value } } });
const ingress = (service: object, listener: object = {}, gateway: object = {}) => ({
  Kind: "ingress-gateway",
  Name: "edge",
  Listeners: [{ Port: 80, Protocol: "http", Services: [{ Name: "web", ...service }], ...listener }],
  ...gateway,
});
const logging = (AccessLogs: object) => ({ Kind: "proxy-defaults", AccessLogs });

test.each([
  [permitted(get), "true"],
  [intentions(), "At least one source is required"],
  [intentions({ Action: "allow" }), "Sources[0].Name is required"],
  [
    intentions({ Name: "a*", Action: "allow" }),
    "Sources[0].Name: wildcard character '*' cannot be used with partial values",
  ],
  [intentions({ Name: "api" }), "Sources[0].Action must be set to 'allow' or 'deny'"],
  [
    intentions({ Name: "a", Action: "deny" }, { Name: "a", Action: "deny" }),
    'Sources[1] defines "a" more than once',
  ],
  [
    intentions({ Name: "a", Action: "deny", Permissions: [get] }),
    "Sources[0].Action must be omitted if Permissions are specified",
  ],
  [
    { ...permitted(get), Name: "*" },
    "Sources[0].Permissions cannot be specified on intentions with wildcarded destinations",
  ],
  [permitted({ Action: "allow" }), "Sources[0].Permissions[0].HTTP is required"],
  [permitted({ Action: "allow", HTTP: {} }), "Sources[0].Permissions[0].HTTP should not be empty"],
  [
    permitted({ Action: "allow", HTTP: { Methods: ["GTE"] } }),
    'Sources[0].Permissions[0].HTTP.Methods contains an invalid method "GTE"',
  ],
  [
    permitted({ Action: "allow", HTTP: { PathExact: "a" } }),
    "Sources[0].Permissions[0].HTTP.PathExact doesn't start with '/': \"a\"",
  ],
  [
    { ...permitted(get), Name: "tcp" },
    'service "tcp" has protocol "tcp", which is incompatible with L7 intentions permissions',
  ],
  [{ Kind: "mesh", TLS: { Incoming: { TLSMinVersion: "TLSv1_2" } } }, "true"],
  [
    { Kind: "mesh", TLS: { Incoming: { TLSMinVersion: "1.2" } } },
    "error in incoming TLS configuration: no matching TLS version found for 1.2, please specify one of [TLS_AUTO, TLSv1_0, TLSv1_1, TLSv1_2, TLSv1_3]",
  ],
  [
    { Kind: "mesh", TLS: { Outgoing: { TLSMinVersion: "TLSv1_3", TLSMaxVersion: "TLSv1_2" } } },
    "error in outgoing TLS configuration: configuring max version TLSv1_2 less than the configured min version TLSv1_3 is invalid",
  ],
  [
    { Kind: "mesh", TLS: { Incoming: { ECDHCurves: ["X25519", "P-1"] } } },
    "error in incoming TLS configuration: unsupported ECDH curve: P-1, please specify some of [X25519MLKEM768, X25519, P-256, P-384, P-521]",
  ],
  [{ Kind: "mesh", TransparentProxy: { MeshDestinationsOnly: true } }, "true"],
  [{ ...HTTP, Mode: "transparent", TransparentProxy: { DialedDirectly: true } }, "true"],
  [logging({ Enabled: true, JSONFormat: '{"path":"%REQ(:path)%"}' }), "true"],
  [logging({ Type: "file" }), "path must be specified when using file type access logs"],
  [logging({ JSONFormat: "[]" }), "invalid access log json for JSON format"],
  [logging({ TextFormat: "%NO%" }), "access log format contains the unsupported variable %NO%"],
  [
    { ...HTTP, BalanceInboundConnections: "even" },
    "1 error occurred:\n\t* invalid value for balance_inbound_connections: even\n\n",
  ],
  [
    { ...HTTP, TransparentProxy: { OutboundListenerPort: 65_536 } },
    "Invalid OutboundListenerPort: 65536",
  ],
  [balanced({ Policy: "maglev", HashPolicies: [{ SourceIP: true }] }), "true"],
  [balanced({ Policy: "first" }), 'Bad LoadBalancer policy: "first" is not supported'],
  [
    balanced({ Policy: "random", HashPolicies: [{ SourceIP: true }] }),
    'Bad LoadBalancer configuration: HashPolicies specified for non-hash-based Policy: "random"',
  ],
  [resolver({ Failover: { "*": { Targets: [{ Datacenter: "dc2" }] } } }), "true"],
  [
    resolver({ Failover: { "*": { Service: "db", Targets: [{ Service: "db" }] } } }),
    'Bad Failover["*"]: Targets cannot be set with Service',
  ],
  [routed({ RetryOn: ["5xx", "reset"], IdleTimeout: "1s" }), "true"],
  [routed({ RetryOn: ["4xx"] }), 'Route[0] contains an invalid retry condition: "4xx"'],
  [routed({ IdleTimeout: "-1s" }), "true"],
  [setting("100%% %HOSTNAME% %REQ(:path?x):9% %START_TIME(%s.%3f)%"), "true"],
  [
    setting("100%"),
    'Route[0] RequestHeaders value of "a" contains a % that starts no supported variable; write %% for the character',
  ],
  [setting("%NO%"), 'Route[0] RequestHeaders value of "a" contains the unsupported variable %NO%'],
  [setting("a\r\nb: c"), 'Route[0] RequestHeaders value of "a" contains a control character'],
  [
    routed({ ResponseHeaders: { Remove: [":status"] } }),
    'Route[0] ResponseHeaders cannot change the ":status" header',
  ],
  [
    {
      Kind: "service-splitter",
      Name: "web",
      Splits: [{ Weight: 100, RequestHeaders: { Add: { Host: "a" } } }],
    },
    'Splits[0] RequestHeaders cannot change the "Host" header',
  ],
  [ingress({ RequestHeaders: { Remove: ["a"] }, MaxConnections: 5 }), "true"],
  [
    ingress({ RequestHeaders: { Remove: ["a"] } }, { Protocol: "tcp" }),
    "Headers can be changed only for http, http2 and grpc protocols (listener on port 80)",
  ],
  [ingress({}, {}, { Defaults: { MaxConnections: -1 } }), "max connections cannot be negative"],
  [
    ingress({}, { TLS: { TLSMaxVersion: "TLSv1_2" } }, { TLS: { TLSMinVersion: "TLSv1_3" } }),
    "configuring max version TLSv1_2 less than the configured min version TLSv1_3 is invalid (listener on port 80)",
  ],
  [
    ingress({ Hosts: ["*"] }, {}, { TLS: { Enabled: true } }),
    "Host '*' is not allowed when TLS is enabled, all hosts must be valid DNS records to add as a DNSSAN",
  ],
  [
    ingress({ Hosts: ["*"], TLS: { SDS: { ClusterName: "a", CertResource: "b" } } }),
    "Host '*' is not allowed when TLS is enabled, all hosts must be valid DNS records to add as a DNSSAN",
  ],
  [{ ...HTTP, MaxRequestHeadersKB: 8193 }, "MaxRequestHeadersKB must be at most 8192"],
  [
    {
      Kind: "mesh",
      HTTP: { Incoming: { RequestNormalization: { HeadersWithUnderscoresAction: "x" } } },
    },
    "error in incoming HTTP configuration: invalid HeadersWithUnderscoresAction x, please specify one of [ALLOW, REJECT_REQUEST, DROP_HEADER]",
  ],
  [upstreams({ Defaults: { Limits: { MaxConnections: 0 } } }), "true"],
  [{ ...HTTP, Expose: { Paths: [{ Path: "/", ParsedFromCheck: false }] } }, "true"],
  [
    upstreams({ Defaults: { Name: "a" } }),
    "1 error occurred:\n\t* error in upstream defaults: Name must be empty\n\n",
  ],
] as const)("%j: %s", (entry, body) => {
  const entries = new EntryList();
  entries.put(HTTP);
  expect(entries.put(entry)).toEqual({ status: body === "true" ? 200 : 500, body });
});

const exported = (service: object) => ({
  Kind: "exported-services",
  Name: "default",
  Services: [{ Name: "*", Consumers: [{ Peer: "eu" }], ...service }],
});

test.each([
  { Kind: "proxy-defaults", FailoverPolicy: { Mode: "order-by-locality" } },
  { Kind: "proxy-defaults", Mode: "hidden" },
  resolver({ PrioritizeByLocality: {} }),
  resolver({ Failover: { "*": { Datacenters: ["dc2"], Policy: { Regions: ["eu"] } } } }),
  exported({ Namespace: "*" }),
  exported({ Consumers: [{ Partition: "eu" }] }),
  { ...HTTP, Destination: { Addresses: ["a b"], Port: 1 } },
  ingress({ Hosts: ["a b"] }),
  ingress({ Hosts: ["*"] }, { TLS: { Enabled: true } }),
  ingress({ Name: "db", RequestHeaders: {} }, { Protocol: "tcp" }),
  setting("a\tb"),
  logging({ TextFormat: "%UPSTREAM_WIRE_BYTES_SENT% %GRPC_STATUS(NUMBER)%" }),
  logging({ TextFormat: "%DYNAMIC_METADATA(consul:service)% %FILTER_STATE(a.b:PLAIN):9%" }),
])("accepts what is harmless, like Consul: %j", (entry) => {
  const entries = new EntryList();
  entries.put(HTTP);
  expect(entries.put(entry).body).toBe("true");
});

test("accepts another protocol for the service of a TCP listener", () => {
  const entries = new EntryList();
  entries.put(ingress({}, { Protocol: "tcp" }));
  expect(entries.put(HTTP).body).toBe("true");
});

test.each([
  [
    { ...HTTP, EnvoyExtensions: [{ Name: "builtin/wasm" }] },
    'does not support EnvoyExtensions (the extension "builtin/wasm")',
  ],
  [
    resolver({ PrioritizeByLocality: { Mode: "failover" } }),
    "Prioritize-by-locality requires Consul Enterprise",
  ],
  [resolver({ Redirect: { Peer: "eu" } }), "Redirect.Peer defined without Redirect.Service"],
  [
    resolver({ Failover: { "*": { Targets: [{ Peer: "eu", Datacenter: "dc2" }] } } }),
    "Targets[0]: Peer cannot be set with Datacenter",
  ],
  [routed({ Partition: "a" }), "Partitions are a Consul Enterprise feature"],
])("refuses what proxies would not apply: %j", (entry, text) => {
  expect(new EntryList().put(entry).body).toContain(text);
});

test("a service that only splits requests has the protocol of its destinations", () => {
  const entries = new EntryList();
  const Splits = [{ Weight: 100, Service: "web" }];
  for (const entry of [
    HTTP,
    { Kind: "service-splitter", Name: "all", Splits },
    ingress({ Name: "all" }),
  ]) {
    expect(entries.put(entry)).toEqual({ status: 200, body: "true" });
  }
  expect(entries.put({ ...HTTP, Protocol: "grpc" }).body).toBe(
    'service "all" has protocol "grpc", which does not match defined listener protocol "http"',
  );
});

test("headers cannot contain the environment of the proxy", () => {
  const entries = new EntryList();
  entries.put(HTTP);
  expect(entries.put(setting("%ENVIRONMENT(CONSUL_HTTP_TOKEN)%")).body).toBe(
    'Route[0] RequestHeaders value of "a" must not contain environment variables',
  );
});

test("refuses permissions that would not fit into the rules of Envoy", () => {
  const Permissions = Array.from({ length: 1000 }, () => get);
  const response = new EntryList().put(intentions({ Name: "a", Permissions }));
  expect(response).toEqual({ status: 413, body: expect.stringContaining("intention_rules_size") });
});

test("two kinds of gateways cannot have the same name", () => {
  const entries = new EntryList();
  entries.put({ Kind: "ingress-gateway", Name: "edge" });
  expect(entries.put({ Kind: "terminating-gateway", Name: "edge" }).body).toMatch(
    /^cannot create a "terminating-gateway"/,
  );
});

test("a change of the protocol is refused while permissions need it", () => {
  const entries = new EntryList();
  entries.put(HTTP);
  entries.put(permitted(get));
  expect(entries.delete("service-defaults", "web")).toMatchObject({ status: 500 });
  expect(entries.put({ ...HTTP, Protocol: "grpc" })).toMatchObject({ status: 200 });
});

test.each([
  [{ ...HTTP, Destination: { Port: 1 }, MutualTLSMode: "permissive" }, undefined],
  [{ ...HTTP, MaxRequestHeadersKB: 96 }, "MaxRequestHeadersKB"],
  [upstreams({ Defaults: { PassiveHealthCheck: { Consecutive5xx: 0 } } }), "Consecutive5xx"],
  [{ Kind: "mesh", ValidateClusters: true }, "ValidateClusters"],
  [{ Kind: "mesh", HTTP: { Incoming: { RequestNormalization: {} } } }, "Incoming"],
  [{ Kind: "jwt-provider", JSONWebKeySet: { Remote: { UseSNI: true } } }, "UseSNI"],
])("finds what Consul 1.16 would drop from %j: %s", (entry, field) => {
  expect(newestFieldOf(decodeConfigEntry(JSON.stringify(entry)))).toBe(field);
});

test.each([
  ["NumRetries -1 is out of range", routed({ NumRetries: -1 })],
  ["RetryOnStatusCodes 4294967296 is out of range", routed({ RetryOnStatusCodes: [503, 2 ** 32] })],
  [
    "MaxFailures -1 is out of range",
    upstreams({ Defaults: { PassiveHealthCheck: { MaxFailures: -1 } } }),
  ],
  ["MaxConnections 4294967296 is out of range", ingress({ MaxConnections: 2 ** 32 })],
  [
    "MinimumRingSize must be",
    balanced({ Policy: "ring_hash", RingHashConfig: { MinimumRingSize: -1 } }),
  ],
  [
    "MaximumRingSize must be",
    balanced({ Policy: "ring_hash", RingHashConfig: { MaximumRingSize: 2 ** 40 } }),
  ],
  [
    "ChoiceCount must be",
    balanced({ Policy: "least_request", LeastRequestConfig: { ChoiceCount: 2 ** 32 } }),
  ],
  [
    "exceeds MaximumRingSize",
    balanced({ Policy: "ring_hash", RingHashConfig: { MaximumRingSize: 100 } }),
  ],
])("refuses a number that Envoy cannot use: %s", (error, entry) => {
  expect(() => normalizeConfigEntry(decodeConfigEntry(JSON.stringify(entry)))).toThrow(error);
});

test("splits with the same destination can differ in their headers", () => {
  const entries = new EntryList();
  entries.put({ Kind: "service-defaults", Name: "web", Protocol: "http" });
  const RequestHeaders = { Set: { "x-variant": "b" } };
  const Splits = [{ Weight: 90 }, { Weight: 10, RequestHeaders }];
  expect(entries.put({ Kind: "service-splitter", Name: "web", Splits }).body).toBe("true");
  const { Nodes, StartNode } = compileChain(entries.find, "web");
  expect(Nodes?.[StartNode]?.Splits).toMatchObject([
    { Weight: 90 },
    { Weight: 10, Definition: { RequestHeaders } },
  ]);
});
