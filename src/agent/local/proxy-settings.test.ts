/**
 * Settings of config entries in the registrations of proxies. sidecars.test.ts tests which ones
 * take precedence.
 */
import { describe, expect, test } from "vitest";
import { testConfig } from "../../config/testkit.ts";
import { testMemory } from "../../limits/testkit.ts";
import { DEFAULT_SERVICE, ServiceConfig, type ServiceNode } from "../../model/index.ts";
import { zeroValue } from "../../model/schema/zero-value.ts";
import { noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { startTestAgent } from "../testkit.ts";
import { LocalState } from "./local-state.ts";
import { ProxySettings, type ProxySettingsOptions } from "./proxy-settings.ts";
import type { SimAgent } from "../simulation/world.testkit.ts";

const WEB = { Name: "web", Port: 80, Connect: { SidecarService: {} } };
const DEFAULTS = { Kind: "service-defaults", Name: "web" };

const register = (agent: SimAgent, body: object) => agent.put("/v1/agent/service/register", body);

async function protocols(agent: SimAgent): Promise<{ agent: unknown; catalog: unknown }> {
  const path = "web-sidecar-proxy";
  const { Proxy } = (await agent.get(`/v1/agent/service/${path}`)) as {
    Proxy: ServiceNode["ServiceProxy"];
  };
  const [inCatalog] = (await agent.get(`/v1/catalog/service/${path}`)) as readonly ServiceNode[];
  return {
    agent: Proxy.Config?.["protocol"],
    catalog: inCatalog?.ServiceProxy.Config?.["protocol"],
  };
}

test("a change of config entries changes the registration, its hash and the catalog", async () => {
  await using agent = await startTestAgent("");
  const { clock } = agent.platform;
  await register(agent, WEB);
  expect(await protocols(agent)).toEqual({ agent: undefined, catalog: undefined });
  const path = "/v1/agent/service/web-sidecar-proxy";
  const { ContentHash } = (await agent.get(path)) as { ContentHash: string };
  const changed = agent.send({ path: `${path}?hash=${ContentHash}&wait=60s` });
  await agent.put("/v1/config", { ...DEFAULTS, Protocol: "http" });
  expect((await changed).body).toContain('"protocol": "http"');
  await clock.settle();
  expect(await protocols(agent)).toEqual({ agent: "http", catalog: "http" });
  await agent.send({ method: "DELETE", path: "/v1/config/service-defaults/web" });
  await clock.settle();
  expect(await protocols(agent)).toEqual({ agent: undefined, catalog: undefined });
  await agent.put("/v1/agent/service/deregister/web");
  await agent.put("/v1/config", { ...DEFAULTS, Protocol: "grpc" });
  await clock.settle();
  expect(await agent.get("/v1/agent/services")).toEqual({});
});

test("?merge-central-config adds the settings to proxies that no agent has registered", async () => {
  await using agent = await startTestAgent("");
  await agent.put("/v1/config", { ...DEFAULTS, Protocol: "http" });
  const Proxy = { DestinationServiceName: "web" };
  await agent.put("/v1/catalog/register", {
    Node: "external",
    Address: "10.0.0.9",
    Service: { Kind: "connect-proxy", Service: "proxy", Port: 80, Proxy },
  });
  for (const [path, field] of [
    ["/v1/catalog/connect/web", "ServiceProxy"],
    ["/v1/health/service/proxy", "Service.Proxy"],
  ] as const) {
    expect(await agent.get(path)).toMatchObject([{}]);
    expect(await agent.get(path)).not.toHaveProperty(`0.${field}.Config`);
    const merged = await agent.get(`${path}?merge-central-config`);
    expect(merged).toHaveProperty(`0.${field}.Config`, { protocol: "http" });
  }
});

test("with enable_central_service_config = false, proxies have only their own settings", async () => {
  await using agent = await startTestAgent("enable_central_service_config = false");
  await agent.put("/v1/config", { ...DEFAULTS, Protocol: "http" });
  await register(agent, WEB);
  expect(await protocols(agent)).toEqual({ agent: undefined, catalog: undefined });
});

test("after a restart, the settings are those of the config entries and not of the last registration", async () => {
  const platform = simPlatform({ seed: 1, hostname: "n1" });
  const { clock } = platform;
  const argv = ["-server", "-bootstrap", "-data-dir=/data", "-bind=127.0.0.1"];
  {
    await using agent = await startTestAgent("", { platform, argv });
    await clock.run(10_000);
    await clock.until(agent.put("/v1/config", { ...DEFAULTS, Protocol: "http" }));
    await clock.until(register(agent, WEB));
    expect(await clock.until(protocols(agent))).toEqual({ agent: "http", catalog: "http" });
  }
  await using agent = await startTestAgent("", { platform, argv });
  await clock.run(10_000);
  expect(await clock.until(protocols(agent))).toEqual({ agent: "http", catalog: "http" });
  await agent.call("DELETE /v1/config/service-defaults/web");
  await clock.run(1000);
  expect(await clock.until(protocols(agent))).toEqual({ agent: undefined, catalog: undefined });
});

test("logs once that the changed settings of a running proxy do not fit into memory", async () => {
  await using agent = await startTestAgent("limits { memory_max_bytes = 25000000 }");
  const Upstreams = Array.from({ length: 30 }, (_, i) => ({
    DestinationName: `db${i}`,
    LocalBindPort: 9000 + i,
  }));
  await register(agent, { ...WEB, Connect: { SidecarService: { Proxy: { Upstreams } } } });
  const Defaults = { EnvoyClusterJSON: "x".repeat(100_000) };
  await agent.put("/v1/config", { ...DEFAULTS, UpstreamConfig: { Defaults } });
  await agent.platform.clock.run(20_000);
  expect(agent.lines.filter((line) => line.includes("Cannot read proxy settings"))).toEqual([
    expect.stringContaining("limit: memory_mesh"),
  ]);
});

test("limits the large settings of all proxies together", async () => {
  await using agent = await startTestAgent("limits { memory_max_bytes = 50000000 }");
  const { clock } = agent.platform;
  const put = (path: string, body: object) => clock.until(agent.put(path, body));
  const setDefaults = (Name: string, EnvoyClusterJSON: string) =>
    put("/v1/config", {
      Kind: "service-defaults",
      Name,
      UpstreamConfig: { Defaults: { EnvoyClusterJSON } },
    });
  // With the upstream `*`, each proxy has five copies of the defaults.
  const Upstreams = [1, 2, 3, 4].map((i) => ({ DestinationName: `db${i}`, LocalBindPort: i }));
  const register = (Name: string, DestinationServiceName: string) =>
    put("/v1/agent/service/register", {
      Kind: "connect-proxy",
      Name,
      Port: 21_000,
      Proxy: { DestinationServiceName, Upstreams },
    });
  const hasSettings = async (id: string): Promise<boolean> =>
    JSON.stringify(await clock.until(agent.get(`/v1/agent/service/${id}`))).includes("xxx");

  await setDefaults("web", "x".repeat(400_000));
  await setDefaults("api", "xxx");
  for (let i = 1; i <= 4; i += 1) await register(`web-${i}`, "web");
  await register("api-1", "api");
  // The pool has 10 MB, and the settings of each of these proxies 4 MB.
  expect(await hasSettings("web-2")).toBe(true);
  expect(await hasSettings("web-4")).toBe(false);
  expect(await hasSettings("api-1")).toBe(true);

  for (const id of ["web-1", "web-2", "web-4"]) await put(`/v1/agent/service/deregister/${id}`, {});
  await register("web-5", "web");
  expect(await hasSettings("web-5")).toBe(true);
});

describe("the settings of proxies that come and go", () => {
  /** Each proxy gets settings with a text of this size. Blocking queries do not return. */
  function settingsWith(sizeBytes: number) {
    const platform = simPlatform({ seed: 1 });
    const state = new LocalState(platform.clock);
    const memory = testMemory();
    const value = { ...zeroValue(ServiceConfig), ProxyConfig: { text: "x".repeat(sizeBytes) } };
    const call = (_: string, { MinQueryIndex }: { readonly MinQueryIndex: number }) =>
      MinQueryIndex > 0 ? new Promise(() => {}) : Promise.resolve({ value, meta: { Index: 1 } });
    const config = () => ({ ...testConfig, enableCentralServiceConfig: true });
    const options = { platform, state, memory, config, logger: noLogger, delegate: { call } };
    const settings = new ProxySettings(options as unknown as ProxySettingsOptions);
    const entry = { token: "", origin: "api" } as const;
    const add = (ID: string) =>
      state.putService({ ...DEFAULT_SERVICE, ID, Service: ID, Kind: "connect-proxy" }, entry);
    return { state, memory, settings, add, update: () => platform.clock.until(settings.update()) };
  }

  test("skip a proxy that is deregistered while earlier ones are configured", async () => {
    const { state, settings, add, update } = settingsWith(1);
    for (let count = 1; count <= 100; count += 1) add(`proxy-${count}`);
    const updating = update();
    state.removeService("proxy-100");
    await updating;
    expect([...state.unconfiguredProxies]).toEqual([]);
    settings[Symbol.dispose]();
  });

  test("count as memory while their proxy is registered, if they are large", async () => {
    const { state, memory, settings, add, update } = settingsWith(100_000);
    for (const end of [() => state.removeService("proxy"), () => settings[Symbol.dispose]()]) {
      add("proxy");
      await update();
      expect(memory.usedBytes("mesh")).toBeGreaterThan(100_000);
      end();
      expect(memory.usedBytes("mesh")).toBe(0);
    }
  });
});
