/**
 * WAN federation through mesh gateways, in complete agents on a simulated network. The gateways
 * only copy bytes.
 */
import { setImmediate as yieldToEventLoop } from "node:timers/promises";
import { expect, test } from "vitest";
import { testConfig } from "../../config/testkit.ts";
import { testMemory } from "../../limits/testkit.ts";
import { DisposableScope, noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { pem } from "../../tls/testkit.ts";
import { writeFile } from "../testkit.ts";
import "../auto-join/index.ts";
import { GatewayTunnel } from "./gateway-tunnel.ts";
import { simWorld, type SimWorld, type SimAgent } from "../simulation/world.testkit.ts";

const HOSTS = { dc1: "10.0.1.1", dc2: "10.0.2.1" };
type Datacenter = keyof typeof HOSTS;
const TIMING = 'probe_interval = "5s" probe_timeout = "3s" gossip_interval = "500ms"';
/** No server is at its WAN address, and both have the same. */
const SETTINGS = `primary_datacenter = "dc1" advertise_addr_wan = "192.0.2.9"
  gossip_lan { ${TIMING} } gossip_wan { ${TIMING} }
  connect { enabled = true enable_mesh_gateway_wan_federation = true }
  tls { defaults { ca_file = "/federation-ca.pem" cert_file = "/federation.pem" key_file = "/federation.key" } }`;

function createWorld(): SimWorld {
  const world = simWorld("gateways", { hcl: SETTINGS, flags: ["-dev"] });
  world.clock.jumpWall(400 * 86_400_000);
  return world;
}

async function start(dc: Datacenter, hcl = "", world = createWorld()): Promise<SimAgent> {
  const agent = world.add("s", { dc, hcl, host: HOSTS[dc], seed: dc });
  for (const name of ["federation-ca.pem", "federation.pem", "federation.key"]) {
    await writeFile(agent.platform, `/${name}`, pem(name));
  }
  return agent.startOrThrow();
}

async function startFederation(hcl: string) {
  const scope = new DisposableScope();
  const world = scope.use(createWorld());
  const { clock, network } = world;
  const agents = { dc1: await start("dc1", "", world), dc2: await start("dc2", hcl, world) };
  const send = (from: Datacenter, path: string, body?: object) =>
    agents[from].call(`${body ? "PUT" : "GET"} ${path}`, body);
  const get = async (from: Datacenter, path: string): Promise<unknown> =>
    JSON.parse((await send(from, path)).body);
  const listen = async (host: string, to: Datacenter): Promise<AsyncDisposable> =>
    scope.use(
      await network.listen({ host, port: 8443 }, (client) => {
        const { signal } = new AbortController();
        network.connect({ host: HOSTS[to], port: 8300 }, { signal }).then(
          (server) => {
            client.on("close", () => server.destroy()).pipe(server);
            server.on("close", () => client.destroy()).pipe(client);
          },
          () => client.destroy(),
        );
      }),
    );
  const register = async (at: Datacenter, Address: string): Promise<void> => {
    const Meta = { "consul-wan-federation": "1" };
    const TaggedAddresses = { wan: { Address: "10.0.9.2", Port: 8443 } };
    const gateway = {
      TaggedAddresses,
      Kind: "mesh-gateway",
      Name: "gateway",
      ID: Address,
      Address,
      Port: 8443,
      Meta,
    };
    expect(await send(at, "/v1/agent/service/register", gateway)).toMatchObject({ status: 200 });
  };
  const dispose = () => scope[Symbol.asyncDispose]();
  return { agents, clock, send, get, listen, register, [Symbol.asyncDispose]: dispose };
}

const BOTH_ALIVE = ["s.dc1", "s.dc2"].map((Name) => expect.objectContaining({ Name, Status: 1 }));

test("connect.enable_mesh_gateway_wan_federation and primary_gateways: gossip and calls pass through the gateways that work", async () => {
  await using federation = await startFederation('primary_gateways = ["10.0.9.1:8443"]');
  const { agents, clock, send, get, listen, register } = federation;
  await listen("10.0.9.1", "dc1");
  await listen("10.0.1.8", "dc2");
  await register("dc1", "10.0.1.8");
  // Nothing listens at these.
  await register("dc1", "10.0.1.7");
  await register("dc2", "10.0.2.7");
  await clock.run(150_000);
  for (const [from, to] of [
    ["dc1", "dc2"],
    ["dc2", "dc1"],
  ] as const) {
    expect(await get(from, "/v1/agent/members?wan=1")).toEqual(expect.arrayContaining(BOTH_ALIVE));
    expect(await get(from, `/v1/catalog/nodes?dc=${to}`)).toMatchObject([{ Address: HOSTS[to] }]);
    expect(await get(from, "/v1/internal/federation-states/mesh-gateways")).toMatchObject({
      dc1: [{ Service: { ID: "10.0.1.7" } }, { Service: { ID: "10.0.1.8" } }],
      dc2: [{ Service: { ID: "10.0.2.7" } }],
    });
    expect(agents[from].lines.filter((line) => /Suspect|other probes/.test(line))).toEqual([]);
  }
  expect(await send("dc1", "/v1/agent/join/10.0.2.1?wan=1", {})).toMatchObject({
    status: 500,
    body: "WAN join is disabled when wan federation via mesh gateways is enabled",
  });

  await send("dc2", "/v1/agent/service/deregister/10.0.2.7", {});
  await clock.run(5000);
  const { State } = (await get("dc2", "/v1/internal/federation-state/dc2?dc=dc1")) as {
    State: object;
  };
  expect(State).not.toHaveProperty("MeshGateways");
  expect(await get("dc2", "/v1/internal/federation-states")).toMatchObject([
    { Datacenter: "dc1" },
    { Datacenter: "dc2", PrimaryModifyIndex: Reflect.get(State, "ModifyIndex") },
  ]);
});

test.each([
  // The early attempts to join are at 1, 3, 7 and 15 s.
  { gatewaysAtMs: 10_000, reportedAtMs: 17_000 },
  // The secondary server joins at 121 s, when the pauses between its reports have grown to their
  // maximum.
  { gatewaysAtMs: 100_000, reportedAtMs: 123_000 },
])(
  "a secondary datacenter reports its gateways once it has joined, if the gateways start after $gatewaysAtMs ms",
  async ({ gatewaysAtMs, reportedAtMs }) => {
    await using federation = await startFederation('primary_gateways = ["10.0.9.1"]');
    const { clock, get, listen, register } = federation;
    const startedAt = clock.now();
    await clock.run(gatewaysAtMs);
    // The gateway of dc1 passes nothing on to dc2, because it has no endpoints there before the
    // report.
    await listen("10.0.9.1", "dc1");
    await register("dc1", "10.0.1.8");
    await register("dc2", "10.0.2.7");
    await clock.run(startedAt + reportedAtMs - clock.now());
    for (const datacenter of ["dc1", "dc2"] as const) {
      expect(await get(datacenter, "/v1/internal/federation-states/mesh-gateways")).toMatchObject({
        dc1: [{ Service: { ID: "10.0.1.8" } }],
        dc2: [{ Service: { ID: "10.0.2.7" } }],
      });
    }
  },
);

test("the state of a datacenter that has left is deleted", { tags: "ci" }, async () => {
  await using federation = await startFederation('primary_gateways = ["10.0.9.1"]');
  const { agents, clock, get, listen, register } = federation;
  await listen("10.0.9.1", "dc1");
  await listen("10.0.1.8", "dc2");
  await register("dc1", "10.0.1.8");
  await clock.run(20_000);
  expect(await get("dc1", "/v1/internal/federation-states")).toHaveLength(2);
  await clock.until(agents.dc2.agent.leave());
  await clock.until(Promise.resolve(agents.dc2[Symbol.asyncDispose]()));
  await clock.run(3_600_000);
  expect(await get("dc1", "/v1/internal/federation-states")).toMatchObject([{ Datacenter: "dc1" }]);
});

test("primary_gateways_interval is the time between two questions to a provider", async () => {
  const provider = 'primary_gateways = ["provider=k8s label_selector=gateway"]';
  await using secondary = await start(
    "dc2",
    `${provider} primary_gateways_interval = "7s" retry_interval_wan = "1s"`,
  );
  for (let step = 0; step < 200; step += 1) {
    await secondary.platform.clock.run(100);
    await yieldToEventLoop();
  }
  const count = (text: string): number =>
    secondary.lines.filter((one) => one.includes(text)).length;
  expect(count("Cannot discover address")).toBe(3);
  expect(count("cannot reach server.dc1.consul: no healthy mesh gateway")).toBeGreaterThan(10);
});

test("a connection is closed if it announces more than a packet", async () => {
  await using primary = await start("dc1");
  const { clock, network } = primary.platform;
  const context = { cert: pem("federation.pem"), key: pem("federation.key") };
  const tls = { context, skipVerify: true, alpn: ["consul/wan-gossip/packet"] };
  const { signal } = new AbortController();
  const stream = await clock.until(
    network.connect({ host: HOSTS.dc1, port: 8300 }, { signal, tls }),
  );
  stream.resume().write(Uint8Array.of(0, 0, 0, 1, 99));
  await clock.run(100);
  expect(stream.destroyed).toBe(false);
  stream.write(Uint8Array.of(0, 1, 0, 0));
  await clock.run(100);
  expect(stream.destroyed).toBe(true);
});

test("packets for invented members open a bounded number of connections", async () => {
  const platform = simPlatform({ seed: 1 });
  const gatewayFederation = {
    isEnabled: true,
    primaryGateways: ["10.0.9.1"],
    discoveryIntervalMs: 0,
  };
  const config = { ...testConfig, datacenter: "dc2", primaryDatacenter: "dc1", gatewayFederation };
  let dialCount = 0;
  const tls = { connectThroughGateway: () => new Promise<never>(() => (dialCount += 1)) };
  using tunnel = new GatewayTunnel({
    platform,
    logger: noLogger,
    memory: testMemory(),
    config,
    tls,
  });
  const local = { host: "127.0.0.1", port: 8302 };
  await using socket = await tunnel.wrap(platform.network).bindDatagram(local, () => {});
  for (let i = 0; i < 1000; i += 1) {
    const to = { ...local, name: `s${i}.dc1` };
    socket.send(new Uint8Array(1), to);
  }
  await platform.clock.run(100);
  expect(dialCount).toBe(64);
});
