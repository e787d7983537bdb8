import { expect, test } from "vitest";
import type { EnvoyExtension } from "../../model/index.ts";
import { requireValidExtensions } from "./envoy-extensions.ts";
import type { Message } from "./messages.ts";
import { encodeResources, sidecarResources } from "./proxy-resources.ts";
import { faultsOfSettings, withSharedSettings } from "./shared-settings.ts";
import { Mesh, runSteps, sidecarOf, upstreamTo } from "./testkit.ts";

const mesh = await Mesh.create(1_800_000_000_000);
mesh.entries.put({ Kind: "service-defaults", Name: "api", Protocol: "http" });

const extension = (name: string, Arguments: Message): EnvoyExtension => ({
  Name: `builtin/${name}`,
  Required: true,
  Arguments,
  ConsulVersion: "",
  EnvoyVersion: "",
});

function extended(one: EnvoyExtension, Config: Message = { protocol: "http" }) {
  const Upstreams = [upstreamTo("api", 1), upstreamTo("db", 2)];
  const proxy = mesh.snapshot(sidecarOf("web", { Config, Upstreams }), { extensions: [one] });
  const messages = withSharedSettings(sidecarResources)(proxy);
  runSteps(encodeResources(messages));
  /** The names of the filters of each listener. */
  const filters = messages.listener.map((listener) =>
    JSON.stringify(listener)
      .match(/(?<="name":")(authorization|envoy\.filters\.\w+\.(?!http_conn)\w+)/g)
      ?.map((name) => name.split(".").at(-1))
      .join(" "),
  );
  return { ...messages, filters, faults: faultsOfSettings(proxy) };
}

test.each([
  ["inbound", ["authorization lua router", "router", "tcp_proxy"]],
  ["outbound", ["authorization router", "lua router", "tcp_proxy"]],
])("runs a script in the %s listeners that speak HTTP", (Listener, filters) => {
  expect(extended(extension("lua", { Listener, Script: "--" })).filters).toEqual(filters);
});

const GRPC = { GrpcService: { Target: { URI: "127.0.0.1:9191" } } };
const HTTP = { HttpService: { Target: { Service: { Name: "api" } } } };

test.each([
  [{}, "authorization ext_authz router"],
  [{ Location: "First" }, "ext_authz authorization router"],
  [{ Location: "Last" }, "authorization ext_authz router"],
  [
    { Location: "BeforeLastMatch", FilterName: "envoy.filters.http.rbac" },
    "ext_authz authorization router",
  ],
  [{ Location: "AfterFirstMatch", FilterName: "other" }, "authorization ext_authz router"],
])("inserts external authorization at %j", (InsertOptions, filters) => {
  const one = extension("ext-authz", { Config: GRPC, InsertOptions });
  expect(extended(one).filters).toEqual([filters, "router", "tcp_proxy"]);
});

test("authorizes the connections of a custom public listener", () => {
  const proxy = { "@type": "/envoy.extensions.filters.network.tcp_proxy.v3.TcpProxy" };
  const envoy_public_listener_json = JSON.stringify({
    "@type": "type.googleapis.com/envoy.config.listener.v3.Listener",
    name: "custom",
    filter_chains: [
      { filters: [{ name: "envoy.filters.network.tcp_proxy", typed_config: proxy }] },
    ],
  });
  const { filters } = extended(extension("ext-authz", { Config: GRPC }), {
    envoy_public_listener_json,
  });
  expect(filters[0]).toBe("authorization ext_authz tcp_proxy");
});

test.each([
  ["http", HTTP, /"cluster":"api\.default/, []],
  ["tcp", HTTP, /unreachable/, ["only a GrpcService can authorize TCP connections"]],
  [
    "tcp",
    { GrpcService: { Target: { Service: { Name: "x" } } } },
    /unreachable/,
    ["x is not one of the proxy's upstreams"],
  ],
])("asks the service, or fails each check: %s, %j", (protocol, Config, cluster, errors) => {
  const { listener, faults } = extended(extension("ext-authz", { Config }), { protocol });
  expect(JSON.stringify(listener[0])).toMatch(cluster);
  expect(faults).toEqual(errors.map((error) => `builtin/ext-authz: ${error}`));
});

const override = (type: string, Path: string, Value?: unknown, filter: object = {}) =>
  extension("property-override", {
    // Consul stores a list with one item as this item.
    Patches: {
      ResourceFilter: { ResourceType: type, TrafficDirection: "outbound", ...filter },
      Op: Value === undefined ? "remove" : "add",
      Path,
      Value: Value ?? null,
    },
  });

test.each<[string, unknown, object]>([
  ["/respect_dns_ttl", true, { respect_dns_ttl: true }],
  ["/lb_policy", "RANDOM", { lb_policy: "RANDOM" }],
  ["/connect_timeout/nanos", 5e8, { connect_timeout: "5.500000000s" }],
  ["/connect_timeout", { seconds: 7n }, { connect_timeout: "7.000000000s" }],
  ["/connect_timeout", undefined, { connect_timeout: undefined }],
  [
    "/outlier_detection/max_ejection_percent",
    40,
    { outlier_detection: { max_ejection_percent: 40 } },
  ],
  [
    "/upstream_connection_options/tcp_keepalive",
    { keepalive_probes: 3 },
    { upstream_connection_options: { tcp_keepalive: { keepalive_probes: 3 } } },
  ],
  ["/upstream_connection_options/tcp_keepalive", undefined, {}],
  ["/cluster_type/name", "x", { type: undefined, cluster_type: { name: "x" } }],
])("patches %s of one upstream with %o", (path, value, fields) => {
  const [local, api, db] = extended(override("route", "/name", "x")).cluster;
  const { cluster } = extended(override("cluster", path, value, { Services: [{ Name: "db" }] }));
  expect(cluster).toEqual([local, api, { ...db, ...fields }]);
});

test.each([
  ["cluster", "inbound", "/alt_stat_name", ["local_app"]],
  ["cluster-load-assignment", "inbound", "/cluster_name", ["local_app"]],
  ["listener", "inbound", "/stat_prefix", ["public_listener"]],
  ["listener", "outbound", "/stat_prefix", ["api", "db"]],
  ["route", "inbound", "/name", ["public_listener"]],
  ["route", "outbound", "/name", ["patched"]],
])("selects each %s that is %s", (type, TrafficDirection, path, names) => {
  const { cluster, listener, routes } = extended(
    override(type, path, "patched", { TrafficDirection }),
  );
  const patched = [...cluster, ...listener, ...routes].filter((one) =>
    JSON.stringify(one).includes("patched"),
  );
  expect(patched.map(({ name }) => String(name).split(":")[0])).toEqual(names);
});

test.each([
  [
    extension("lua", { Listener: "inbound", Script: "--", Lisener: "x" }),
    'invalid config key "Lisener"',
  ],
  [
    extension("ext-authz", { Config: { ...GRPC, WithRequestBody: { PackAsBytes: true } } }),
    "needs MaxRequestBytes",
  ],
  [
    extension("ext-authz", { Config: { GrpcService: { Target: { URI: ":70000" } } } }),
    "invalid Target.URI",
  ],
  [override("cluster", "/per_connection_buffer_limit_bytes", -1), "invalid Envoy message"],
  [override("cluster", "/connect_timeout/nanos", 1e9), "out of range"],
  [override("cluster", "/transport_socket/typed_config", { type_url: "x" }), "cannot reach"],
  [override("cluster", "/name", "x", { Services: [{ Name: "a", Namespace: "b" }] }), "Enterprise"],
])("refuses arguments that Consul accepts, and that would not work: %#", (one, text) => {
  expect(() => requireValidExtensions([one])).toThrow(text);
});
