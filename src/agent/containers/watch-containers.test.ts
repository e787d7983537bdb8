/**
 * The watch against a stand-in of the Docker Engine API.
 * test/interop/platforms/docker-registrar.test.ts has the real engines.
 *
 * @module-tag ci
 */
import { createServer, type ServerResponse } from "node:http";
import { describe, expect, test, vi } from "vitest";
import { ServiceDefinition, zeroValue } from "../../model/index.ts";
import { noLogger } from "../../platform/index.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { localAgentUnderTest, startTestAgent } from "../testkit.ts";
import type { Container, ContainerState, Inspection } from "./container-services.ts";
import { watchContainers, type ContainerWatchOptions } from "./watch-containers.ts";

const SOCKET = "/var/run/docker.sock";

/** A container in the list, and the answer to its inspection. */
interface Listed extends Container {
  readonly inspected: ContainerState | "not found" | "no response";
  readonly settings?: Omit<Inspection, "State">;
}

const withHealth = (Status: string): ContainerState => ({ Status: "running", Health: { Status } });

const web = (id: string, inspected: Listed["inspected"] = { Status: "running" }): Listed => ({
  inspected,
  Id: id.repeat(12),
  Names: [`/web.${id}`],
  settings: { NetworkSettings: { Ports: { "80/tcp": [{ HostPort: "8080" }] } } },
  Labels: { SERVICE_NAME: "web" },
});

/** An engine whose running containers can be replaced. */
async function startEngine({ network, clock }: SimPlatform, initial: Listed[], path = SOCKET) {
  let running = initial;
  const streams = new Set<ServerResponse>();
  const server = createServer((request, response) => {
    const { inspected, settings } =
      running.find(({ Id }) => request.url === `/containers/${Id}/json`) ?? {};
    if (inspected === "no response") return;
    response.writeHead(inspected === "not found" ? 404 : 200);
    if (request.url === "/containers/json") {
      response.end(JSON.stringify(running.map(({ Id, Names, Labels }) => ({ Id, Names, Labels }))));
    } else if (inspected !== undefined) {
      response.end(JSON.stringify({ State: inspected, ...settings }));
    } else {
      response.flushHeaders();
      streams.add(response);
    }
  });
  const listener = await network.listen({ path }, (stream) => server.emit("connection", stream));
  return {
    replaceWithoutEvent(containers: Listed[]): void {
      running = containers;
    },
    async replace(containers: Listed[]): Promise<void> {
      running = containers;
      for (const stream of streams) stream.write('{"Action":"start"}\n');
      await clock.run(1000);
    },
    /** Sends chunks of the event stream, and waits for 100 ms after each. */
    async send(...chunks: string[]): Promise<void> {
      for (const chunk of chunks) {
        for (const stream of streams) stream.write(chunk);
        await clock.run(100);
      }
    },
    async stop(): Promise<void> {
      await listener[Symbol.asyncDispose]();
      for (const stream of streams) stream.end();
      streams.clear();
    },
  };
}

function watch(
  { platform, services, state }: ReturnType<typeof localAgentUnderTest>,
  options: Partial<ContainerWatchOptions> = {},
): Disposable {
  const node = { nodeName: "n1", advertiseAddr: "127.0.0.1", bindAddr: "127.0.0.1" };
  const settings = { ...node, host: "", token: () => "", logger: noLogger, ...options };
  return watchContainers({ platform, ...settings, services, state });
}

/** Returns an engine with these containers, and an agent that has registered them. */
async function startWatched(containers: Listed[], options?: Partial<ContainerWatchOptions>) {
  const agent = localAgentUnderTest();
  const { platform, state } = agent;
  const engine = await startEngine(platform, containers);
  const watching = watch(agent, options);
  await platform.clock.run(1000);
  return {
    engine,
    clock: platform.clock,
    catalogChecks: () => platform.clock.until(agent.catalogChecks()),
    ids: () => [...state.services.keys()],
    endpoints: () =>
      [...state.services].map(([id, { service }]) => `${id} ${service.Address}:${service.Port}`),
    checks: () =>
      [...state.checks].map(([id, { check }]) => `${id} ${check.Status} ${check.Output}`.trim()),
    [Symbol.dispose](): void {
      watching[Symbol.dispose]();
      agent.close();
    },
  };
}

/** The engine's clock is unrelated to the agent's. */
const STARTED: ContainerState = { Status: "running", StartedAt: "2001-01-01T00:00:00.123456789Z" };
const RESTARTED: ContainerState = { Status: "running", StartedAt: "2001-01-01T00:01:00.25Z" };

/** Returns the event of a signal that container `a` receives between those two starts. */
const killEvent = (signal: string, labels = {}): string =>
  `${JSON.stringify({
    Action: "kill",
    Actor: { ID: "a".repeat(12), Attributes: { signal, ...labels } },
    timeNano: 978_307_260e9, // 2001-01-01T00:01:00Z
  })}\n`;

test("services follow the containers of the engine, also after both have restarted", async () => {
  const agent = localAgentUnderTest();
  const { clock } = agent.platform;
  const ids = (): string[] => [...agent.state.services.keys()];
  const engine = await startEngine(agent.platform, [web("a")]);
  {
    using _watch = watch(agent);
    await clock.run(1000);
    expect(ids()).toStrictEqual(["n1:web.a:80"]);
    await engine.replace([web("a"), web("b")]);
    expect(ids()).toStrictEqual(["n1:web.a:80", "n1:web.b:80"]);
    await engine.replace([web("b")]);
    expect(ids()).toStrictEqual(["n1:web.b:80"]);
    // Without the engine, services stay.
    await engine.stop();
    await clock.run(60_000);
    expect(ids()).toStrictEqual(["n1:web.b:80"]);
    await startEngine(agent.platform, [web("c")]);
    await clock.run(10_000);
    expect(ids()).toStrictEqual(["n1:web.c:80"]);
  }
  agent.close();
});

describe("a container in the network of another one", () => {
  const inNetwork = (id: string, NetworkMode: string, IPAddress = ""): Listed => ({
    Id: id,
    inspected: { Status: "running" },
    settings: { HostConfig: { NetworkMode }, NetworkSettings: { Networks: { a: { IPAddress } } } },
  });

  test.each<[string, Listed[], string[]]>([
    ["an address", [inNetwork("b", "bridge", "172.17.0.9")], ["n1:a:80 172.17.0.9:80"]],
    ["the host's network", [inNetwork("b", "host")], ["n1:a:80 :80"]],
    ["a third one's", [inNetwork("b", "container:c"), inNetwork("c", "host")], ["n1:a:80 :80"]],
    ["been removed", [{ Id: "b", inspected: "not found" }], []],
    ["the first one's", [inNetwork("b", "container:a")], []],
  ])("that has %s", async (_title, others, endpoints) => {
    const Labels = { SERVICE_NAME: "web", SERVICE_PORT: "80" };
    using watched = await startWatched([{ ...inNetwork("a", "container:b"), Labels }, ...others]);
    expect(watched.endpoints()).toStrictEqual(endpoints);
  });
});

test("a container's own health check decides its service's health", async () => {
  const agent = localAgentUnderTest();
  const engine = await startEngine(agent.platform, [web("a", withHealth("starting"))]);
  using _watch = watch(agent);
  await agent.platform.clock.run(1000);
  const status = (): string[] => [...agent.state.checks.values()].map(({ check }) => check.Status);
  expect(status()).toStrictEqual(["critical"]);
  await engine.replace([web("a", withHealth("healthy"))]);
  expect(status()).toStrictEqual(["passing"]);
  // Reported again before the TTL of the check ends.
  await agent.platform.clock.run(300_000);
  expect(status()).toStrictEqual(["passing"]);
  agent.close();
});

test.each<Listed["inspected"]>([{ Status: "paused" }, { Status: "exited" }, "not found"])(
  "a container that is listed, but inspected as %j, loses its service at once",
  async (state) => {
    const agent = localAgentUnderTest();
    const engine = await startEngine(agent.platform, [web("a"), web("b")]);
    using _watch = watch(agent);
    await agent.platform.clock.run(1000);
    await engine.replace([web("a", state), web("b")]);
    expect([...agent.state.services.keys()]).toStrictEqual(["n1:web.b:80"]);
    agent.close();
  },
);

test("a container whose inspection hangs keeps its service, and is inspected again soon", async () => {
  const agent = localAgentUnderTest();
  const { clock } = agent.platform;
  const engine = await startEngine(agent.platform, [web("a"), web("b")]);
  using _watch = watch(agent);
  await clock.run(1000);
  await engine.replace([web("a", "no response"), web("c")]);
  await clock.run(3000);
  expect([...agent.state.services.keys()]).toStrictEqual(["n1:web.a:80", "n1:web.c:80"]);
  engine.replaceWithoutEvent([web("c")]);
  await clock.run(6000);
  expect([...agent.state.services.keys()]).toStrictEqual(["n1:web.c:80"]);
  agent.close();
});

test("containers whose inspections hang do not let the health of another container expire", async () => {
  const agent = localAgentUnderTest();
  const hanging = Array.from({ length: 40 }, (_, index) => web(`h${index}-`, "no response"));
  const healthy = web("a", withHealth("healthy"));
  const engine = await startEngine(agent.platform, [healthy]);
  using _watch = watch(agent);
  await agent.platform.clock.run(1000);
  await engine.replace([...hanging, healthy]);
  await agent.platform.clock.run(100_000);
  expect(agent.state.checks.get("container:n1:web.a:80")?.check.Status).toBe("passing");
  agent.close();
});

test("a container neither replaces nor removes a service that does not belong to a container", async () => {
  const agent = localAgentUnderTest();
  const { platform, services, state } = agent;
  const database = { ...zeroValue(ServiceDefinition), ID: "db", Name: "db", Port: 5432 };
  await platform.clock.until(
    services.registerService(database, { origin: "api", replaceExistingChecks: false }),
  );
  const engine = await startEngine(platform, []);
  using _watch = watch(agent);
  await platform.clock.run(1000);
  const Labels = { SERVICE_NAME: "db", SERVICE_ID: "db" };
  for (const containers of [[{ ...web("a"), Labels }], []]) {
    await engine.replace(containers);
    expect(state.services.get("db")?.service.Port).toBe(5432);
  }
  agent.close();
});

test("the next comparison restores a service or a check that was removed, and registers nothing else", async () => {
  const agent = localAgentUnderTest();
  const { platform, services, state } = agent;
  const Labels = { SERVICE_NAME: "web", SERVICE_TAGS: "a", SERVICE_CHECK_TTL: "1h" };
  const containers = ["a", "b", "c"].map((id) => ({ ...web(id, withHealth("healthy")), Labels }));
  await startEngine(platform, containers);
  const register = vi.spyOn(services, "registerService");
  using _watch = watch(agent);
  await platform.clock.run(1000);
  register.mockClear();
  await platform.clock.until(services.deregisterService("n1:web.a:80"));
  await platform.clock.until(services.deregisterCheck("container:n1:web.b:80"));
  await platform.clock.run(100_000);
  expect(register.mock.calls.map(([{ ID }]) => ID)).toStrictEqual(["n1:web.a:80", "n1:web.b:80"]);
  expect([state.services.size, state.checks.size]).toStrictEqual([3, 6]);
  agent.close();
});

test("with ACLs, the token for the services of the configuration registers those of containers", async () => {
  const platform = simPlatform({ seed: "containers", hostname: "n1" });
  await startEngine(platform, [web("a")]);
  const hcl = `containers { enabled = true }
    acl { enabled = true, default_policy = "deny", tokens { initial_management = "root", config_file_service_registration = "root" } }`;
  await using running = await platform.clock.until(
    startTestAgent(hcl, { platform, argv: ["-dev"] }),
  );
  await platform.clock.run(30_000);
  const found = await platform.clock.until(running.get("/v1/catalog/service/web?token=root"));
  expect(found).toMatchObject([{ ServiceID: "n1:web.a:80" }]);
});

test("a container's service reaches the catalog after the token gets the missing permission", async () => {
  const platform = simPlatform({ seed: "containers", hostname: "n1" });
  const { clock } = platform;
  const [AccessorID, SecretID] = ["1", "2"].map(
    (digit) => `${digit.repeat(8)}-1111-4111-8111-111111111111`,
  );
  const engine = await startEngine(platform, []);
  const hcl = `containers { enabled = true }
    acl { enabled = true, default_policy = "deny", tokens { initial_management = "root", agent = "root", config_file_service_registration = "${SecretID}" } }`;
  await using running = await clock.until(startTestAgent(hcl, { platform, argv: ["-dev"] }));
  const allow = (path: string, ServiceName: string): Promise<unknown> =>
    clock.until(
      running.put(`/v1/acl/${path}?token=root`, {
        AccessorID,
        SecretID,
        ServiceIdentities: [{ ServiceName }],
      }),
    );
  const catalog = (): Promise<unknown> =>
    clock.until(running.get("/v1/catalog/service/web?token=root"));
  await clock.run(10_000);
  await allow("token", "other");
  await engine.replace([web("a")]);
  await clock.run(30_000);
  expect(await catalog()).toStrictEqual([]);

  await allow(`token/${AccessorID}`, "web");
  await clock.run(120_000);
  expect(await catalog()).toMatchObject([{ ServiceID: "n1:web.a:80" }]);
});

test("containers.enabled starts the watch of containers.host", async () => {
  const platform = simPlatform({ seed: "containers", hostname: "n1" });
  await startEngine(platform, [web("a")], "/engine.sock");
  const argv = ["-dev"];
  for (const [hcl, count] of [
    ['containers { enabled = true, host = "unix:///engine.sock" }', 1],
    ['containers { host = "unix:///engine.sock" }', 0],
  ] as const) {
    await using running = await platform.clock.until(startTestAgent(hcl, { platform, argv }));
    await platform.clock.run(2000);
    const services = await platform.clock.until(running.get("/v1/agent/services"));
    expect(Object.keys(services as object)).toHaveLength(count);
  }
});

describe("a container that receives a signal", () => {
  const A = "n1:web.a:80";
  const B = "n1:web.b:80";
  const configured = (Config: NonNullable<Inspection["Config"]>): Listed => ({
    ...web("a", STARTED),
    settings: { ...web("a").settings, Config },
  });

  test.each<[string | number, string]>([
    ["", "15"],
    ["SIGQUIT", "3"],
    ["winch", "28"],
    ["10", "10"],
    [2, "2"],
    ["SIGRTMIN+3", "37"],
  ])("leaves at once for its stop signal %j, and for no other", async (StopSignal, number) => {
    using watched = await startWatched([configured({ StopSignal }), web("b", STARTED)]);
    await watched.engine.send(killEvent("1"), killEvent(number === "15" ? "3" : "15"));
    expect(watched.ids()).toStrictEqual([A, B]);
    await watched.engine.send(killEvent(number));
    expect(watched.ids()).toStrictEqual([B]);
    await watched.engine.send(killEvent("1"));
    expect(watched.ids()).toStrictEqual([B]);
  });

  test("returns when it has restarted, even if the event is repeated", async () => {
    using watched = await startWatched([web("a", STARTED)]);
    await watched.engine.send(killEvent("15"));
    expect(watched.ids()).toStrictEqual([]);
    await watched.engine.replace([web("a", RESTARTED)]);
    expect(watched.ids()).toStrictEqual([A]);
    await watched.engine.send(killEvent("15"));
    expect(watched.ids()).toStrictEqual([A]);
  });

  test.each([
    [null, 40_000, [A]],
    [120, 150_000, [A]],
    [-1, 600_000, []],
  ])(
    "with the stop timeout %j stays out for %i ms, and then has the services %j",
    async (StopTimeout, outMs, ids) => {
      using watched = await startWatched([configured({ StopTimeout })]);
      await watched.engine.send(killEvent("15"));
      await watched.clock.run(outMs - 1000);
      await watched.engine.send("\n");
      expect(watched.ids()).toStrictEqual([]);
      await watched.clock.run(6000);
      expect(watched.ids()).toStrictEqual(ids);
    },
  );

  test("leaves with the next comparison after its end if the events are lost", async () => {
    using watched = await startWatched([web("a", STARTED)]);
    watched.engine.replaceWithoutEvent([]);
    await watched.clock.run(30_000);
    expect(watched.ids()).toStrictEqual([]);
  });

  test("leaves at its end if the agent has restarted during the stop", async () => {
    const agent = localAgentUnderTest();
    const engine = await startEngine(agent.platform, [web("a", STARTED)]);
    {
      using _watch = watch(agent);
      await agent.platform.clock.run(1000);
      await engine.send(killEvent("15"));
      expect(agent.state.services.size).toBe(0);
    }
    using _watch = watch(agent);
    await agent.platform.clock.run(1000);
    expect(agent.state.services.size).toBe(1);
    await engine.replace([]);
    expect(agent.state.services.size).toBe(0);
    agent.close();
  });

  test.each([
    ["is not JSON", "{kill\n"],
    ["is null", "null\n"],
    [
      "has other types",
      '{"Action":"kill","Actor":{"ID":1,"Attributes":{"signal":{"toString":1}}}}\n',
    ],
    ["is not a kill event", killEvent("15").replace("kill", "start")],
    ["is very long", killEvent("15", { label: "x".repeat(300_000) })],
  ])("leaves after an event that %s, which only causes a comparison", async (_title, skipped) => {
    using watched = await startWatched([web("a", STARTED)]);
    watched.engine.replaceWithoutEvent([web("a", STARTED), web("b")]);
    await watched.engine.send(skipped);
    expect(watched.ids()).toStrictEqual([A, B]);
    const event = killEvent("15");
    await watched.engine.send(skipped + event.slice(0, 20), event.slice(20));
    expect(watched.ids()).toStrictEqual([B]);
  });
});

describe("a container in a crash loop", () => {
  const CRITICAL =
    "container:n1:web.a:80 critical The container exited with code 3 and is restarting";
  const CRASHED = { Status: "restarting", ExitCode: 3, Health: { Status: "healthy" } };
  const FIXED_PORT = { HostConfig: { PortBindings: { "80/tcp": [{ HostPort: "8080" }] } } };
  /** The engine reports no published ports for a container that waits for its restart. */
  const crashed = (settings: NonNullable<Listed["settings"]>, labels = {}): Listed => ({
    ...web("a", CRASHED),
    Labels: { SERVICE_NAME: "web", ...labels },
    settings,
  });

  test.each<[string, Listed, string]>([
    ["a fixed port", crashed(FIXED_PORT), ":8080"],
    ["any port", crashed({ HostConfig: { PortBindings: { "80/tcp": [{ HostPort: "" }] } } }), ":0"],
    [
      "all ports",
      crashed({
        HostConfig: { PublishAllPorts: true },
        Config: { ExposedPorts: { "80/tcp": {} } },
      }),
      ":0",
    ],
    [
      "no published port",
      crashed({ Config: { ExposedPorts: { "81/tcp": {} } } }, { SERVICE_PORT: "80" }),
      "restarting.invalid:80",
    ],
  ])(
    "with %s is critical, even if the agent never saw it run",
    async (_title, container, endpoint) => {
      using watched = await startWatched([container]);
      expect(watched.endpoints()).toStrictEqual([`n1:web.a:80 ${endpoint}`]);
      expect(watched.checks()).toStrictEqual([CRITICAL]);
    },
  );

  test("loses the critical check when it runs, and its service when it has exited for good", async () => {
    using watched = await startWatched([crashed(FIXED_PORT)]);
    await watched.engine.replace([web("a", RESTARTED)]);
    expect([watched.ids(), watched.checks()]).toStrictEqual([["n1:web.a:80"], []]);
    await watched.engine.replace([{ ...crashed(FIXED_PORT), inspected: { Status: "exited" } }]);
    expect(watched.ids()).toStrictEqual([]);
  });

  test.each([STARTED, withHealth("starting"), withHealth("healthy")])(
    "has its exit code in the catalog at once, after it was %j",
    async (before) => {
      using watched = await startWatched([web("a", before)]);
      await watched.engine.replace([crashed(FIXED_PORT)]);
      const reasons = (await watched.catalogChecks()).map(({ Output, Notes }) => Output || Notes);
      expect(reasons).toStrictEqual(["The container exited with code 3 and is restarting"]);
    },
  );

  test("keeps no result of a check from before the crash", async () => {
    const Labels = {
      SERVICE_NAME: "web",
      SERVICE_CHECK_TTL: "1h",
      SERVICE_CHECK_INITIAL_STATUS: "passing",
    };
    using watched = await startWatched([{ ...web("a", withHealth("healthy")), Labels }]);
    await watched.engine.replace([crashed(FIXED_PORT, Labels)]);
    expect(watched.checks()).toStrictEqual([CRITICAL]);
  });
});

test.each([
  ["the node's address", "10.0.0.7", "10.0.0.8", "10.0.0.7"],
  ["the bind address behind NAT", "203.0.113.1", "10.0.0.8", "10.0.0.8"],
  ["the outgoing address behind NAT without a bind address", "203.0.113.1", "0.0.0.0", "10.0.0.9"],
])("a check probes %s", async (_title, advertiseAddr, bindAddr, expected) => {
  const agent = localAgentUnderTest();
  const { network, clock } = agent.platform;
  vi.spyOn(network, "interfaces").mockReturnValue([
    { name: "eth0", address: "10.0.0.7", internal: false },
  ]);
  vi.spyOn(network, "sourceAddressFor").mockResolvedValue("10.0.0.9");
  const Labels = { SERVICE_NAME: "web", SERVICE_CHECK_TCP: "true" };
  await startEngine(agent.platform, [{ ...web("a"), Labels }]);
  using _watch = watch(agent, { advertiseAddr, bindAddr });
  await clock.run(1000);
  expect(agent.state.checks.get("service:n1:web.a:80")?.definition?.TCP).toBe(`${expected}:8080`);
  agent.close();
});

test("a port that is published only on loopback is registered, with one warning", async () => {
  const warn = vi.fn<typeof noLogger.warn>();
  const Ports = { "80/tcp": [{ HostIp: "127.0.0.1", HostPort: "9090" }] };
  const settings = { NetworkSettings: { Ports } };
  using watched = await startWatched([{ ...web("a"), settings }, web("b")], {
    logger: { ...noLogger, warn },
  });
  await watched.clock.run(100_000);
  expect(watched.endpoints()).toStrictEqual(["n1:web.a:80 127.0.0.1:9090", "n1:web.b:80 :8080"]);
  expect(warn.mock.calls).toStrictEqual([
    [expect.stringContaining("only on loopback"), { container: "/web.a", port: "80" }],
  ]);
});
