import { expect, test } from "vitest";
import type {
  ApiGateway,
  BoundApiGateway,
  CertificateEntry,
  ConfigEntry,
} from "../../model/index.ts";
import { nodePlatform } from "../../platform/node/index.ts";
import { apiListenersOf } from "../api-gateway/index.ts";
import { createAgentAuthority } from "../ca/index.ts";
import { decodeConfigEntry, newestFieldOf, normalizeConfigEntry } from "../config-entries/index.ts";
import { apiGatewayResources } from "./api-gateway.ts";
import { Mesh, sidecarOf, upstreamTo } from "./testkit.ts";

const mesh = await Mesh.create(1_800_000_000_000);
const Splits = [
  { Weight: 75, Service: "v1", RequestHeaders: { Set: { a: "split", b: "split" } } },
  { Weight: 25, Service: "v2" },
];
for (const entry of [
  { Kind: "proxy-defaults", Config: { protocol: "http" } },
  { Kind: "service-splitter", Name: "web", Splits },
  { Kind: "service-router", Name: "web" },
]) {
  mesh.entries.put(entry);
}

const decode = (json: object): ConfigEntry => decodeConfigEntry(JSON.stringify(json));
const gateway = (listener: object = {}, fields: object = {}): ConfigEntry =>
  decode({
    Kind: "api-gateway",
    Name: "edge",
    Listeners: [{ Name: "main", Port: 80, Protocol: "http", ...listener }],
    ...fields,
  });
const route = (rule: object = {}, service: object = {}): ConfigEntry =>
  decode({
    Kind: "http-route",
    Name: "r",
    Rules: [{ Services: [{ Name: "web", Weight: 1, ...service }], ...rule }],
  });
const BOUND = decode({
  Kind: "bound-api-gateway",
  Listeners: [{ Name: "main", Routes: [{ Kind: "http-route", Name: "r" }] }],
}) as BoundApiGateway;

function resourcesOf(entry: ConfigEntry, httpRoute: ConfigEntry) {
  const apiListeners = apiListenersOf(entry as ApiGateway, BOUND, ({ Name }) =>
    Name === "r" ? httpRoute : undefined,
  );
  const upstreams = [mesh.upstream(upstreamTo("web", 0))];
  return apiGatewayResources(mesh.snapshot(sidecarOf("edge", {}), { apiListeners, upstreams }));
}

const JWT = { Providers: [{ Name: "idp" }] };
test.each([
  ["nothing", gateway(), route(), 1],
  ["a missing certificate", gateway({ TLS: { Certificates: [{ Name: "a" }] } }), route(), 0],
  ["a JWT of the listener", gateway({ Override: { JWT } }), route(), 0],
  ["a JWT of a rule", gateway(), route({ Filters: { JWT } }), 0],
  ["external authorization", gateway(), route({}, { Filters: { ExtAuthz: { Enabled: true } } }), 0],
  ["SDS without a cluster", gateway(), route({}, { TLS: { SDS: { CertResource: "a" } } }), 0],
])("opens no listener that it cannot protect: %s", (_, entry, httpRoute, count) => {
  expect(resourcesOf(entry, httpRoute).listener).toHaveLength(count);
});

test.each([
  [["shop"], ["shop"]],
  [
    ["shop", "blog"],
    ["shop", "blog", "default"],
  ],
])("names the statistics of a listener after its certificates %s", (names, expected) => {
  const certificates = names.map((Name) => {
    const { certificate } = createAgentAuthority(nodePlatform(), {
      days: 1,
      commonName: `${Name}.example`,
    });
    return decode({
      Kind: "inline-certificate",
      Name,
      Certificate: certificate,
    }) as CertificateEntry;
  });
  const apiListeners = apiListenersOf(gateway() as ApiGateway, BOUND, () => route()).map((one) => ({
    ...one,
    certificates,
  }));
  const { listener } = apiGatewayResources(mesh.snapshot(sidecarOf("edge", {}), { apiListeners }));
  expect(JSON.stringify(listener).match(/(?<=ingress_upstream_)\w+/g)).toEqual(expected);
});

test("applies the splitter of a service, and fails the share of an unknown service", () => {
  const Filters = { Headers: [{ Set: { a: "service" } }] };
  const Services = [
    { Name: "web", Weight: 4, Filters },
    { Name: "unknown", Weight: 1 },
  ];
  const upTo = (numerator: number) => ({ runtime_fraction: { default_value: { numerator } } });
  const cluster = (name: string) => ({ cluster: expect.stringMatching(`^${name}\\.`) as unknown });
  const headers = [{ header: { value: "split" } }, { header: { key: "a", value: "service" } }];
  const routes = [
    { match: upTo(600_000), route: cluster("v1"), request_headers_to_add: headers },
    { match: upTo(800_000), route: cluster("v2") },
    { match: { prefix: "/" }, direct_response: { status: 503 } },
  ];
  expect(resourcesOf(gateway(), route({ Services })).routes).toMatchObject([
    { virtual_hosts: [{ domains: ["*"], routes }] },
  ]);
});

test.each([
  [{ Add: { a: "rule" } }, ["a=split", "b=split", "a=rule"]],
  [{ Set: { A: "rule" } }, ["b=split", "A=rule"]],
  [{ Remove: ["b"] }, ["a=split"]],
])("the filter %j changes the headers that a split has set", (filter, expected) => {
  const rule = { Services: [{ Name: "web", Weight: 1 }], Filters: { Headers: [filter] } };
  const request_headers_to_add = expected.map((one) => {
    const [key, value] = one.split("=");
    return { header: { key, value } };
  });
  expect(resourcesOf(gateway(), route(rule)).routes).toMatchObject([
    { virtual_hosts: [{ routes: [{ request_headers_to_add }, {}] }] },
  ]);
});

test("translates the fields of versions after Consul 1.16", () => {
  const entry = gateway(
    { Protocol: "grpc", MaxRequestHeadersKB: 96, TLS: { SDS: { CertResource: "own" } } },
    { TLS: { SDS: { ClusterName: "vault" }, TLSMinVersion: "TLSv1_3" } },
  );
  const Filters = { RetryFilter: { NumRetries: 3 }, TimeoutFilter: { RequestTimeout: "2s" } };
  const Matches = [{ Headers: [{ Name: "a", Match: "present", Invert: true }] }];
  const { listener, routes } = resourcesOf(entry, route({ Filters, Matches }));
  const text = JSON.stringify([listener, routes]);
  for (const part of [
    '"max_request_headers_kb":96',
    '"alpn_protocols":["h2"',
    '"tls_minimum_protocol_version":"TLSv1_3"',
    '"name":"own"',
    '"cluster_name":"vault"',
    '"num_retries":3',
    '"timeout":"2',
    '"invert_match":true',
  ]) {
    expect(text).toContain(part);
  }
});

const FILES = { Kind: "file-system-certificate", Name: "a" };
test.each([
  // The Go client sends these blocks for all entries.
  [gateway({}, { TLS: { Enabled: false } }), undefined],
  [route({ ResponseFilters: { Headers: null }, Filters: { JWT: null } }), undefined],
  [gateway({}, { TLS: { Enabled: true } }), "TLS"],
  [gateway({ Protocol: "grpc" }), "Protocol grpc"],
  [gateway({ TLS: { Certificates: [FILES] } }), "file-system-certificate"],
  [decode({ ...FILES, Certificate: "c", PrivateKey: "k" }), "file-system-certificate"],
  [route({}, { Limits: { MaxConnections: 1 } }), "Limits"],
])("finds what a server of Consul 1.16 does not know: %#", (entry, field) => {
  expect(newestFieldOf(normalizeConfigEntry(entry))).toBe(field);
});

test.each([
  [route({ Filters: { Headers: [{ Set: { a: "%ENVIRONMENT(TOKEN)%" } }] } }), "environment"],
  [route({ Filters: { RetryFilter: { RetryOn: ["often"] } } }), "invalid condition"],
  [route({ Filters: { JWT } }), "does not support JWT"],
  [gateway({ MaxRequestHeadersKB: 9000 }), "from 1 to 8192"],
  [decode(FILES), "must be file paths"],
])("refuses what Envoy would not apply: %#", (entry, error) => {
  expect(() => normalizeConfigEntry(entry)).toThrow(error);
});
