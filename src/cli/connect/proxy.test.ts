/**
 * `rollcall connect proxy` beside a complete agent, on a simulated machine.
 *
 * @module-tag ci
 */
import type { Duplex } from "node:stream";
import { beforeAll, expect, test } from "vitest";
import { startTestAgent } from "../../agent/testkit.ts";
import { yieldToEventLoop } from "../../platform/node/event-loop.ts";
import type { SimPlatform } from "../../platform/sim/index.ts";
import type { SignalName } from "../base/command.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost, runScripted } from "../testkit.ts";
import type { SimAgent } from "../../agent/simulation/world.testkit.ts";

// Loading takes real time.
beforeAll(() => import("./proxy.ts"));

const NO_SIGNAL = new AbortController().signal;

/** Runs the command until `stop`. */
function startProxy(platform: SimPlatform, ...args: readonly string[]) {
  const handlers = new Map<SignalName, () => void>();
  const { host, output } = createTestHost(platform, {
    onSignal: (name, fire) => {
      handlers.set(name, fire);
      return { [Symbol.dispose]: () => void handlers.delete(name) };
    },
  });
  const exitCode = runCli(["connect", "proxy", ...args], host);
  return {
    output,
    waitFor: async (text: string): Promise<void> => {
      // Keys are created in threads, outside of virtual time.
      while (!output.stdout.includes(text)) {
        await platform.clock.run(1);
        await yieldToEventLoop();
      }
    },
    stop: async (): Promise<number> => {
      handlers.get("SIGINT")?.();
      return platform.clock.until(exitCode);
    },
  };
}

/** A service that answers each line with its name and the line. */
async function startService({ network }: SimPlatform, port: number, name: string): Promise<void> {
  await network.listen({ host: "127.0.0.1", port }, (stream) => {
    stream.on("data", (bytes: Uint8Array) =>
      stream.write(`${name}: ${Buffer.from(bytes).toString()}`),
    );
  });
}

interface Program {
  readonly stream: Duplex;
  readonly received: () => string;
}
async function connect({ network, clock }: SimPlatform, port: number): Promise<Program> {
  const stream = await clock.until(
    network.connect({ host: "127.0.0.1", port }, { signal: NO_SIGNAL }),
  );
  let text = "";
  stream.on("data", (bytes: Uint8Array) => (text += Buffer.from(bytes).toString()));
  return { stream, received: () => text };
}
async function ask(platform: SimPlatform, port: number): Promise<string> {
  const program = await connect(platform, port);
  program.stream.write("hi");
  await platform.clock.run(1000);
  const text = program.received();
  program.stream.destroy();
  return text;
}

const proxyOf = (id: string, port: number, localPort: number) => ({
  Kind: "connect-proxy",
  ID: id,
  Name: `${id}-proxy`,
  Port: port,
  Proxy: {
    DestinationServiceName: "db",
    DestinationServiceID: id,
    LocalServicePort: localPort,
  },
});
const register = ({ put, platform }: SimAgent, service: unknown): Promise<void> =>
  platform.clock.until(put("/v1/agent/service/register", service));
/** Creates the intention, or changes it if `id` is given. Returns its ID. */
async function setIntention(
  { send, platform }: SimAgent,
  Action: "allow" | "deny",
  id?: string,
): Promise<string> {
  const path = `/v1/connect/intentions${id === undefined ? "" : `/${id}`}`;
  const intention = { SourceName: "web", DestinationName: "db", SourceType: "consul", Action };
  const method = id === undefined ? "POST" : "PUT";
  const sent = send({ method, path, body: JSON.stringify(intention) });
  const { body } = await platform.clock.until(sent);
  return id ?? (JSON.parse(body) as { readonly ID: string }).ID;
}

test("connects services with TLS, over healthy instances, and closes what an intention denies", async () => {
  await using agent = await startTestAgent("");
  const { platform } = agent;
  await startService(platform, 5001, "one");
  await startService(platform, 5002, "two");
  await register(agent, proxyOf("db1", 21_001, 5001));
  await register(agent, proxyOf("db2", 21_002, 5002));
  const one = startProxy(platform, "-sidecar-for=db1");
  // The case of the ID does not matter.
  const two = startProxy(platform, "-sidecar-for=DB2");
  const web = startProxy(platform, "-service=web", "-upstream=db:9191", "-metrics-addr=:9102");
  for (const proxy of [one, two, web]) await proxy.waitFor("ready to serve");

  const program = await connect(platform, 9191);
  program.stream.write("hello");
  await platform.clock.run(1000);
  const other = program.received() === "one: hello" ? "two" : "one";
  // The instance with fewer connections is preferred.
  expect(await ask(platform, 9191)).toBe(`${other}: hi`);
  // Without that one, its connections go to the instance that is left, although the catalog still
  // contains both.
  await (other === "one" ? one : two).stop();
  expect(await ask(platform, 9191)).toBe(`${other === "one" ? "two" : "one"}: hi`);

  const intention = await setIntention(agent, "deny");
  await platform.clock.run(1000);
  expect(program.stream.closed).toBe(true);
  expect(await ask(platform, 9191)).toBe("");
  await setIntention(agent, "allow", intention);
  await platform.clock.run(1000);
  expect(await ask(platform, 9191)).toContain("hi");

  const metrics = await connect(platform, 9102);
  metrics.stream.write("GET /metrics HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n");
  await platform.clock.run(100);
  expect(metrics.received()).toMatch(/rollcall_proxy_connections_total\{upstream="db"\} [45]\n/);
  for (const proxy of [one, two, web]) expect(await proxy.stop()).toBe(0);
});

test.each(["main.query", "main.query.consul", "db.service"])(
  "connects to the %s upstream",
  async (name) => {
    await using agent = await startTestAgent("");
    const { platform } = agent;
    await startService(platform, 5001, "one");
    await register(agent, proxyOf("db1", 21_001, 5001));
    const body = JSON.stringify({ Name: "main", Service: { Service: "db" } });
    await agent.call("POST /v1/query", body);

    const db = startProxy(platform, "-sidecar-for=db1");
    const web = startProxy(platform, "-service=web", `-upstream=${name}:9191`);
    for (const proxy of [db, web]) await proxy.waitFor("ready to serve");
    expect(await ask(platform, 9191)).toBe("one: hi");
    for (const proxy of [db, web]) expect(await proxy.stop()).toBe(0);
  },
);

test.each([
  { fault: "refuses", worstMs: 0 },
  { fault: "drops packets", worstMs: 300 },
  { fault: "accepts and never answers", worstMs: 300 },
])("connects within $worstMs ms if one of two instances $fault", async ({ fault, worstMs }) => {
  await using agent = await startTestAgent("");
  const { platform } = agent;
  const { clock, network } = platform;
  await startService(platform, 5001, "one");
  await register(agent, proxyOf("db1", 21_001, 5001));
  const db = startProxy(platform, "-sidecar-for=db1");
  const web = startProxy(platform, "-service=web", "-upstream=db:9191");
  for (const proxy of [db, web]) await proxy.waitFor("ready to serve");
  const measureDelayMs = async (): Promise<number> => {
    const beganMs = clock.now();
    const remote = { host: "127.0.0.1", port: 9191 };
    const stream = await network.connect(remote, { signal: NO_SIGNAL });
    stream.write("hi");
    return new Promise((resolve) => {
      stream.on("data", () => resolve(clock.now() - beganMs)).on("close", () => resolve(Infinity));
    });
  };
  const open = (count: number) =>
    clock.until(Promise.all(Array.from({ length: count }, measureDelayMs)));
  await open(3);

  const broken = { host: "10.0.0.7", port: 21_002 };
  if (fault === "drops packets") network.silence(broken.host);
  if (fault === "accepts and never answers") await network.listen(broken, () => {});
  await register(agent, { ...proxyOf("db2", broken.port, 5002), Address: broken.host });
  await clock.run(1000);

  expect(Math.round(Math.max(...(await open(20))))).toBe(worstMs);
  expect(Math.round(Math.max(...(await open(20))))).toBe(0);
  expect(web.output.stdout.match(/Cannot connect to an instance.*10.0.0.7/g)).toHaveLength(1);
  for (const proxy of [db, web]) expect(await proxy.stop()).toBe(0);
});

test("explains that a healthy service without a sidecar does not count", async () => {
  await using agent = await startTestAgent("");
  const { platform } = agent;
  await register(agent, { Name: "plain", Port: 5001 });
  const web = startProxy(platform, "-service=web", "-upstream=plain:9192");
  await web.waitFor("ready to serve");
  expect(await ask(platform, 9192)).toBe("");
  expect(web.output.stdout).toMatch(
    /has a sidecar.*only those.*"rollcall forward": upstream=plain/,
  );
  expect(await web.stop()).toBe(0);
});

test("follows the weights of the instances", async () => {
  await using agent = await startTestAgent("");
  const { platform } = agent;
  await startService(platform, 5001, "one");
  await startService(platform, 5002, "two");
  await register(agent, { ...proxyOf("db1", 21_001, 5001), Weights: { Passing: 4, Warning: 1 } });
  await register(agent, proxyOf("db2", 21_002, 5002));
  const proxies = [
    startProxy(platform, "-sidecar-for=db1"),
    startProxy(platform, "-sidecar-for=db2"),
    startProxy(platform, "-service=web", "-upstream=db:9191"),
  ];
  for (const proxy of proxies) await proxy.waitFor("ready to serve");

  const programs: Program[] = [];
  for (let i = 0; i < 10; i += 1) programs.push(await connect(platform, 9191));
  for (const { stream } of programs) stream.write("hi");
  await platform.clock.run(1000);
  expect(programs.filter(({ received }) => received() === "one: hi")).toHaveLength(8);
  for (const proxy of proxies) expect(await proxy.stop()).toBe(0);
});

test("clients that do not complete their TLS handshake do not delay others", async () => {
  await using agent = await startTestAgent("");
  const { platform } = agent;
  await startService(platform, 5001, "one");
  await register(agent, proxyOf("db1", 21_001, 5001));
  const db = startProxy(platform, "-sidecar-for=db1");
  const web = startProxy(platform, "-service=web", "-upstream=db:9191");
  for (const proxy of [db, web]) await proxy.waitFor("ready to serve");
  const remote = { host: "127.0.0.1", port: 21_001 };
  const attacker = platform.network.at("10.0.0.9");
  const silent = Array.from({ length: 2100 }, () =>
    attacker.connect(remote, { signal: NO_SIGNAL }),
  );
  await platform.clock.until(Promise.all(silent));
  expect(await ask(platform, 9191)).toBe("one: hi");
  for (const proxy of [db, web]) expect(await proxy.stop()).toBe(0);
});

test("-register registers the proxy while it runs", async () => {
  await using agent = await startTestAgent("");
  const { platform } = agent;
  const ids = async (): Promise<string[]> =>
    Object.keys((await platform.clock.until(agent.get("/v1/agent/services"))) as object);
  const flags = ["-service=web", "-listen=:8443", "-service-addr=127.0.0.1:80", "-register"];
  const proxy = startProxy(platform, ...flags, "-register-id=x");
  await proxy.waitFor("ready to serve");
  await platform.clock.run(60_000);
  expect(await ids()).toEqual(["web-proxy-x"]);
  const checks = await platform.clock.until(agent.get("/v1/agent/checks"));
  expect(checks).toMatchObject({ "web-proxy-x-ttl": { Status: "passing" } });
  expect(await proxy.stop()).toBe(0);
  expect(await ids()).toEqual([]);
});

test.each([
  [[], "-service or -proxy-id must be specified so that proxy can configure itself."],
  [
    ["-service=web", "-listen=:1"],
    "-service-addr must be specified with -listen so the proxy knows the backend service address.",
  ],
  [["-service=web", "-upstream=db"], 'invalid upstream "db": expected name:port'],
  [["-sidecar-for=web"], "No sidecar proxy registered for web"],
])("%j: fails with Consul's text", async (flags, text) => {
  const responses = [{ status: 200, body: "{}" }];
  const { exitCode, stderr } = await runScripted({
    args: ["connect", "proxy", ...flags],
    responses,
  });
  expect({ exitCode, stderr }).toEqual({
    exitCode: 1,
    stderr: `==> Error preparing configuration: ${text}\n`,
  });
});
