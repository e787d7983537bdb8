/**
 * What `usage graph`, `status` and notifications say about services that call each other through
 * `rollcall run -upstream`, with tokens from `secure add-service`, in virtual time.
 *
 * @module-tag extended
 */
import { expect, onTestFinished, test } from "vitest";
import { startReceiver } from "../../agent/notify/testkit.ts";
import { query } from "../../dns/testkit.ts";
import type { UsageReport } from "../../model/index.ts";
import type { Topic } from "../../status/index.ts";
import { runCli } from "../run-cli.ts";
import { SimWrapper } from "../run/testkit.ts";
import { createTestHost } from "../testkit.ts";
import { startWorld } from "../../agent/simulation/world.testkit.ts";
// Before the simulated clock starts: loading takes real time.
import "../../agent/notify/index.ts";
import "../../forward/index.ts";
import "../catalog/nodes.ts";
import "../health/health.ts";
import "../query/read-commands.ts";
import "../secure/add-service.ts";
import "../usage.ts";
import "./status.ts";

const ACLS = `acl { enabled = true default_policy = "deny" tokens { initial_management = "root" agent = "root" dns = "root" } }`;
const RECEIVER = "10.0.9.1";
const NOTIFY = `notify { token = "root" receiver "ops" { url = "http://${RECEIVER}/ops" level = "warning" } }`;
const PORTS = { orders: 9001, prices: 9002, stock: 9003 };

/** Starts a server, and a client agent whose `orders` service calls `prices`, but not `stock`. */
async function startShop() {
  const cluster = await startWorld("s1", { hcl: `${ACLS} ${NOTIFY}` });
  const { clock } = cluster;
  const server = await cluster.leader();
  const receiver = await startReceiver(cluster, RECEIVER);
  const wrappers: SimWrapper[] = [];
  onTestFinished(async () => {
    for (const wrapper of wrappers) wrapper.kill();
    await cluster[Symbol.asyncDispose]();
  });

  async function addMachine() {
    const machine = await cluster.startClient(ACLS);
    return machine;
  }
  const client = await addMachine();

  /** Runs a command on the client agent's machine, and returns its output. */
  async function run(name: string, ...args: string[]): Promise<string> {
    const cli = createTestHost(client.platform);
    const connection = [`-http-addr=${client.host}:8500`, "-token=root"];
    await clock.until(runCli([...name.split(" "), ...connection, ...args], cli.host));
    // Deleting a token warns of its recent uses.
    if (name !== "acl token delete") expect(cli.output.stderr).toBe("");
    return cli.output.stdout;
  }

  async function start(name: keyof typeof PORTS, { platform, host } = client) {
    await run("secure add-service", `-output=/${name}.token`, name);
    const secret = (await clock.until(client.platform.disk.read(`/${name}.token`)))!;
    await clock.until(platform.disk.replace(`/${name}.token`, secret));
    const flags = [`-name=${name}`, `-token-file=/${name}.token`];
    if (name === "orders") flags.push("-upstream=prices:7000");
    wrappers.push(new SimWrapper({ machine: platform, host, port: PORTS[name], flags }));
    return wrappers.at(-1)!;
  }

  async function edges(): Promise<string[]> {
    const { Edges } = JSON.parse(await run("usage graph", "-format=json")) as UsageReport;
    return (Edges ?? []).map(({ FromKind, From, To }) => `${FromKind} ${From} → ${To}`).toSorted();
  }
  /** Returns the problems of servers, members and services, each on a line. */
  async function problems(): Promise<string> {
    const { Topics } = JSON.parse(await run("status", "-format=json")) as { Topics: Topic[] };
    return Topics.filter(({ Name }) => ["Servers", "Members", "Services"].includes(Name))
      .flatMap(({ Problems }) => Problems)
      .filter(({ ID }) => ID !== "servers:too-few")
      .map(({ Status, Text }) => `${Status} ${Text}`)
      .join("\n");
  }
  /** Runs `rollcall status` every second, and returns its distinct results. */
  async function watch(ms: number): Promise<string[]> {
    const seen = new Set<string>();
    for (const end = clock.now() + ms; clock.now() < end; await clock.run(1000)) {
      seen.add(await problems());
    }
    return [...seen];
  }
  const messages = () => receiver.take().map(({ Text }) => Text);

  const prices = await start("prices");
  await start("stock");
  await start("orders");
  await clock.run(60_000);
  messages();
  return {
    clock,
    server,
    client,
    prices,
    addMachine,
    run,
    start,
    edges,
    problems,
    watch,
    messages,
  };
}

test("draws each upstream as an arrow from its service, also after a token rotation", async () => {
  const { clock, run, edges } = await startShop();
  expect(await edges()).toEqual(["service orders → prices"]);

  const advice = await run("secure add-service", "-output=/orders.token", "-rotate", "orders");
  await clock.run(60_000);
  await run("acl token delete", /-accessor-id=\S+/.exec(advice)![0]);
  expect(await edges()).toEqual(["service orders → prices"]);
  expect(await run("usage graph")).not.toContain("token");
});

test("says that tokens won't identify callers that use DNS", async () => {
  const { clock, client, run, edges } = await startShop();
  const { signal } = new AbortController();
  const [target, question] = [
    { host: client.host, port: 8600 },
    query("stock.service.consul", "A"),
  ];
  await clock.until(client.platform.network.exchangeDatagram(target, question, { signal }));

  expect(await edges()).toEqual(["node c1 → stock", "service orders → prices"]);
  expect(await run("usage graph")).toMatch(/tokens won't identify .* rollcall run -upstream/);
});

test("counts no command that only inspects a service or a key as its user", async () => {
  const { clock, run, edges } = await startShop();
  await run("query create", "-service=stock", "near-stock");
  await run("kv put", "app/stock/limit", "5");
  clock.jumpWall(600_000);

  await run("health", "stock");
  await run("catalog nodes", "-service=stock");
  await run("query run", "near-stock");
  await run("services fail-open", "stock");
  await run("troubleshoot", "orders", "stock");
  await run("kv tree", "app/stock/");
  expect(await edges()).toEqual(["service orders → prices"]);
  expect(await run("usage key", "-since=1m", "app/stock/")).toContain("Unused:");

  // Scripts read their settings with this command.
  await run("kv get", "app/stock/limit");
  expect(await run("usage key", "-since=1m", "app/stock/")).toContain("Used:");
});

test("a service without instances is a problem for as long as an upstream needs it", async () => {
  const { clock, prices, start, problems, messages } = await startShop();
  prices.signal("SIGTERM");
  await clock.run(20_000);
  expect(await problems()).toMatch(/^critical prices: lost its last instance less than a minute/);
  expect(messages().join()).toContain("CRITICAL prices: lost its last instance");

  await clock.run(300_000);
  expect(await problems()).toMatch(/^critical prices: lost its last instance 5 min ago/);
  expect(messages()).toEqual([]);

  await start("prices");
  await clock.run(10_000);
  expect(await problems()).toBe("");
});

test("a machine that leaves, and one that joins, raise no problem and send no message", async () => {
  const { clock, addMachine, start, watch, messages } = await startShop();
  const machine = await addMachine();
  const second = await start("prices", machine);
  expect(await watch(20_000)).toEqual([""]);

  second.signal("SIGTERM");
  expect(await watch(10_000)).toEqual([""]);
  expect(second.exitCode).toBe(0);
  const leaving = machine.agent.leave().then(() => machine[Symbol.asyncDispose]());
  expect(await watch(60_000)).toEqual([""]);
  await clock.until(leaving);
  expect(messages()).toEqual([]);
});

test("says in every run that no server is left, and calls no service healthy", async () => {
  const { clock, server, run, watch } = await startShop();
  await run("status");
  await clock.until(server.stop());

  for (const text of await watch(90_000)) {
    expect(text).toMatch(/^critical This agent cannot reach any server\n/);
  }
  const shown = await run("status");
  expect(shown).not.toContain("healthy");
});
