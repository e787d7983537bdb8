/** Small config entries that the agent would repeat for each upstream, route or listener. */
import { expect, test } from "vitest";
import { sidecarOf, upstreamTo } from "../../connect/xds/testkit.ts";
import { DEFAULT_SERVICE } from "../../model/index.ts";
import { mapFromEntries } from "../../msgpack/index.ts";
import { agentWith, agentWithSubsets } from "./testkit.ts";

const HTTP = { Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } };
const listOf = <T>(length: number, create: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => create(at));

test("does not keep a copy of a large chain for each of hundreds of upstreams", async () => {
  const large = listOf(200, (at) =>
    upstreamTo("db", 9001 + at, { Config: { connect_timeout_ms: 1 + at } }),
  );
  const proxy = sidecarOf("web", { Upstreams: [upstreamTo("api", 9000), ...large] });
  using agent = await agentWith(proxy);
  await agent.write(HTTP);
  const Routes = [{ Match: { HTTP: { PathPrefix: "/".repeat(5_000_000) } } }];
  agent.writeUnchecked({ Kind: "service-router", Name: "db", Routes });
  agent.state.markConfigured(proxy.ID);
  agent.connect();
  await agent.clock.run(10_000);
  expect(await agent.upstreams()).toEqual([expect.stringMatching(/^api /)]);
  expect(agent.countRunning("DiscoveryChain.Get")).toBeLessThan(90);
});

test.each([
  ["a long text", "x".repeat(400_000)],
  ["small maps", listOf(1700, () => mapFromEntries([["9", 1]]))],
])(
  "does not keep a copy of large instances for each of hundreds of subsets: %s",
  async (_, value) => {
    const filters = listOf(900, (at) => `Service.Port != ${at}`);
    using agent = await agentWithSubsets("connect-proxy", filters);
    const Config = { value };
    for (const ID of ["a", "b"])
      await agent.register(sidecarOf("db", { Config }, { ID, Port: 2000 }));
    agent.connect();
    await agent.clock.run(10_000);
    expect(await agent.upstreams()).toEqual(["api"]);
    expect(agent.countRunning("Health.ConnectNodes")).toBeLessThan(510);
  },
);

test.each([
  ["one long name", 7990, 1],
  ["many names", 4000, 300],
])("omits a service whose clusters Envoy could not request: %s", async (_, chars, count) => {
  using agent = await agentWithSubsets("connect-proxy", [""]);
  const Routes = listOf(count, (at) => ({ Destination: { Service: `${at}`.padEnd(chars, "x") } }));
  agent.writeUnchecked({ Kind: "service-router", Name: "db", Routes });
  agent.connect();
  expect(await agent.upstreams()).toEqual(["api"]);
});

test("omits a service whose subsets would each repeat the log format on many listeners", async () => {
  using agent = await agentWithSubsets("terminating-gateway", Array<string>(400).fill(""));
  const addresses = Object.fromEntries(listOf(15, (port) => [`a${port}`, { port }] as const));
  const Proxy = {
    ...DEFAULT_SERVICE.Proxy,
    Config: { envoy_gateway_bind_addresses: addresses },
    AccessLogs: {
      ...DEFAULT_SERVICE.Proxy.AccessLogs,
      Enabled: true,
      TextFormat: "x".repeat(16_000),
    },
  };
  agent.state.configureProxy("gateway", (service) => ({ ...service, Proxy }));
  agent.connect();
  expect(await agent.upstreams()).toEqual(["api"]);
});

test("counts a cluster once to which many listeners lead, also beside a service that it omits", async () => {
  using agent = await agentWith({
    ...DEFAULT_SERVICE,
    Kind: "ingress-gateway",
    ID: "in",
    Service: "in",
  });
  await agent.write(HTTP);
  const [long, tooLong] = ["a".repeat(4000), "b".repeat(7990)];
  const Listeners = listOf(301, (at) => ({
    Port: 1000 + at,
    Protocol: "http",
    Services: [{ Name: at === 0 ? tooLong : long }],
  }));
  agent.writeUnchecked({ Kind: "ingress-gateway", Name: "in", Listeners });
  agent.state.markConfigured("in");
  agent.connect();
  expect(await agent.upstreams()).toEqual([long]);
  const routes = [...(agent.received[0]?.routes.values() ?? [])];
  expect(routes.filter(({ bytes }) => bytes.length > long.length)).toHaveLength(300);
});
