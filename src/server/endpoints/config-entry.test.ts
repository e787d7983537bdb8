import { expect, test, vi } from "vitest";
import { decodeConfigEntry } from "../../mesh/config-entries/index.ts";
import { DEFAULT_SERVICE } from "../../model/index.ts";
import { caContextOf } from "../ca/testkit.ts";
import { endpointsUnderTest, query, registration } from "./testkit.ts";

const server = () => endpointsUnderTest(1, undefined, undefined, caContextOf);
type Server = ReturnType<typeof server>;

const put = ({ delegate }: Server, entry: object, Op: "upsert" | "upsert-cas" = "upsert") =>
  delegate.call("ConfigEntry.Apply", {
    Datacenter: "",
    Op,
    Entry: decodeConfigEntry(JSON.stringify(entry)),
  });
const CHAIN = {
  Name: "web",
  EvaluateInDatacenter: "",
  EvaluateInNamespace: "",
  EvaluateInPartition: "",
  OverrideProtocol: "",
  OverrideConnectTimeout: 0,
  OverrideMeshGateway: { Mode: "" },
};
const resolve = async ({ delegate }: Server, upstreams: readonly string[]) => {
  const UpstreamServiceNames = upstreams.map((Name) => ({ Peer: "", ServiceName: { Name } }));
  const request = query({ Name: "web", UpstreamServiceNames, Mode: "", MeshGateway: { Mode: "" } });
  return (await delegate.call("ConfigEntry.ResolveServiceConfig", request)).value;
};
const DEFAULTS = { Kind: "service-defaults", Name: "web", Protocol: "http" };

test("writes an entry only if it is unchanged since the caller read it", async () => {
  const endpoints = server();
  expect(await put(endpoints, DEFAULTS, "upsert-cas")).toBe(true);
  expect(await put(endpoints, { ...DEFAULTS, Protocol: "tcp" }, "upsert-cas")).toBe(false);
  const read = query({ Kind: "service-defaults", Name: "WEB" });
  const { value } = await endpoints.delegate.call("ConfigEntry.Get", read);
  const ModifyIndex = value.Entry?.ModifyIndex;
  expect(await put(endpoints, { ...DEFAULTS, Protocol: "tcp", ModifyIndex }, "upsert-cas")).toBe(
    true,
  );
});

test("a write that changes nothing keeps the index", async () => {
  const endpoints = server();
  const find = () => endpoints.store.view().configEntries.find("service-defaults", "web");
  const limit = (MaxConnections: number | null) =>
    put(endpoints, { ...DEFAULTS, UpstreamConfig: { Defaults: { Limits: { MaxConnections } } } });
  await limit(null);
  const first = find();
  await limit(null);
  expect(find()).toBe(first);
  await limit(0);
  expect(find()).toMatchObject({ Hash: first?.Hash, ModifyIndex: (first?.ModifyIndex ?? 0) + 1 });
});

test("a query for a discovery chain blocks until a config entry changes", async () => {
  const endpoints = server();
  const { delegate, platform } = endpoints;
  await put(endpoints, DEFAULTS);
  const first = await delegate.call("DiscoveryChain.Get", query(CHAIN));
  expect(first.value.Chain?.StartNode).toBe("resolver:web.default.default.dc1");
  const next = delegate.call(
    "DiscoveryChain.Get",
    query({ ...CHAIN, MinQueryIndex: first.meta.Index }),
  );
  await put(endpoints, {
    Kind: "service-splitter",
    Name: "web",
    Splits: [{ Weight: 90 }, { Weight: 10, Service: "canary" }],
  }).catch(() => {});
  await put(endpoints, { ...DEFAULTS, Name: "canary" });
  await put(endpoints, {
    Kind: "service-splitter",
    Name: "web",
    Splits: [{ Weight: 90 }, { Weight: 10, Service: "canary" }],
  });
  await platform.clock.settle();
  expect((await next).value.Chain?.Protocol).toBe("http");
  const last = await delegate.call("DiscoveryChain.Get", query(CHAIN));
  expect(last.value.Chain?.StartNode).toBe("splitter:web.default.default");
});

test("refuses a change that breaks a chain", async () => {
  const endpoints = server();
  const Splits = [{ Weight: 100 }];
  await expect(put(endpoints, { Kind: "service-splitter", Name: "web", Splits })).rejects.toThrow(
    'discovery chain "web" uses a protocol "tcp" that does not permit advanced routing or splitting behavior',
  );
  expect(endpoints.store.view().configEntries.stored()).toEqual([]);
});

test("combines the settings of a proxy from config entries", async () => {
  const endpoints = server();
  const MeshGateway = { Mode: "local" };
  await put(endpoints, { Kind: "proxy-defaults", Config: { a: 1, protocol: "grpc" }, MeshGateway });
  await put(endpoints, DEFAULTS);
  expect(await resolve(endpoints, ["db"])).toMatchObject({
    ProxyConfig: { a: 1, protocol: "http" },
    MeshGateway,
    UpstreamConfigs: [
      { Upstream: { ServiceName: { Name: "*" } }, Config: { mesh_gateway: MeshGateway } },
      { Upstream: { ServiceName: { Name: "db" } }, Config: { protocol: "grpc" } },
    ],
  });
});

test("does not repeat the settings of an upstream that a proxy names thousands of times", async () => {
  const endpoints = server();
  await put(endpoints, { ...DEFAULTS, Name: "db" });
  const ask = (count: number) => resolve(endpoints, Array<string>(count).fill("db"));
  expect((await ask(5000)).UpstreamConfigs).toHaveLength(1);
});

test("gives each upstream the defaults, and the last override with its name", async () => {
  const endpoints = server();
  const Overrides = [
    { Name: "DB0", Protocol: "grpc" },
    { Name: "db0", Protocol: "http" },
  ];
  const Defaults = { EnvoyClusterJSON: "x".repeat(300) };
  await put(endpoints, { ...DEFAULTS, UpstreamConfig: { Defaults, Overrides } });
  const ask = (count: number) =>
    resolve(
      endpoints,
      Array.from({ length: count }, (_, i) => `db${i}`),
    );
  const { UpstreamConfigs } = await ask(6);
  expect(UpstreamConfigs).toHaveLength(7);
  expect(UpstreamConfigs?.[1]?.Config).toMatchObject({ protocol: "http" });
});

/** Registers 90 proxies, and reads them with the settings of config entries. */
async function mergeProxies({ delegate }: ReturnType<typeof server>, settings: object = {}) {
  const Proxy = { ...DEFAULT_SERVICE.Proxy, DestinationServiceName: "web", ...settings };
  const service = { Kind: "connect-proxy", Service: "proxy", Port: 1, Proxy } as const;
  for (let i = 0; i < 90; i += 1) {
    await delegate.call("Catalog.Register", registration(`n${i}`, { service }));
  }
  const args = { ServiceName: "proxy", ServiceTags: [], NodeMetaFilters: {} };
  return delegate.call("Catalog.ServiceNodes", query({ ...args, MergeCentralConfig: true }));
}

test("the merge gives a transparent proxy the upstreams that only config entries name", async () => {
  const endpoints = server();
  const UpstreamConfig = {
    Defaults: { ConnectTimeoutMs: 5 },
    Overrides: [{ Name: "db", MeshGateway: { Mode: "local" } }],
  };
  await put(endpoints, {
    ...DEFAULTS,
    Mode: "transparent",
    MutualTLSMode: "strict",
    UpstreamConfig,
  });
  const { value } = await mergeProxies(endpoints);
  expect(value.ServiceNodes[0]?.ServiceProxy).toMatchObject({
    MutualTLSMode: "strict",
    Upstreams: [
      { DestinationName: "*", CentrallyConfigured: true, Config: { connect_timeout_ms: 5 } },
      { DestinationName: "db", CentrallyConfigured: true, MeshGateway: { Mode: "local" } },
    ],
  });
});

test("does not convert the name in a request again for each entry or service of a gateway", async () => {
  const endpoints = server();
  const Services = Array.from({ length: 100 }, (_, at) => ({ Name: `s${at}` }));
  await put(endpoints, { Kind: "terminating-gateway", Name: "exit", Services });
  for (const { Name } of Services) await put(endpoints, { Kind: "service-resolver", Name });
  using folds = vi.spyOn(String.prototype, "toLowerCase");
  await put(endpoints, { Kind: "service-resolver", Name: "long" });
  const args = { ServiceName: "long", ServiceTags: [], NodeMetaFilters: {} };
  await endpoints.delegate.call("Health.ConnectNodes", query({ ...args, Status: "any" as const }));
  expect(folds.mock.contexts.filter((text) => text === "long").length).toBeLessThan(50);
});

test("refuses a global protocol that is not a text, as Consul's state machine does", async () => {
  const Config = { protocol: { a: "" } };
  await expect(put(server(), { Kind: "proxy-defaults", Config })).rejects.toThrow(
    "must be a string",
  );
});

const Target = { URI: "127.0.0.1:9191" };
const InitialMetadata = [{ Key: "a", Value: "1" }];
const withAuthorization = (Config: object) => ({
  ...DEFAULTS,
  EnvoyExtensions: [{ Name: "builtin/ext-authz", Arguments: { Config } }],
});

test.each([
  [{ GrpcService: [{ Target }] }, "Config.GrpcService must be an object, not a list"],
  [{ GrpcService: { Target, InitialMetadata: InitialMetadata[0] } }, "must be a list"],
  [[{ GrpcService: { Target, InitialMetadata } }], "must be a list, not an object"],
  [{ GrpcService: { Target }, StatusOnError: "403" }, "must be a number, not a string"],
  [{ GrpcService: { Target, InitialMetadata: [{ Key: "a", Value: 1 }] } }, "[0].Value must be"],
  [{ grpc_service: { Target } }, "Config.grpc_service in CamelCase"],
])("refuses the authorization %j, which Consul's proxies would skip", async (config, text) => {
  await expect(put(server(), withAuthorization(config))).rejects.toThrow(text);
});

test.each([
  [{ grpcservice: { Target, InitialMetadata }, StatusOnError: 403, HttpService: null }],
  [[{ GrpcService: [{ Target: [Target] }] }]],
])("accepts the authorization %j", async (config) => {
  expect(await put(server(), withAuthorization(config))).toBe(true);
});
