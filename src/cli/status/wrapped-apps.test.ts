/**
 * What `status`, `health` and notifications say about apps under `rollcall run`, with a server, a
 * client agent and real wrappers in virtual time.
 *
 * @module-tag extended
 */
import { expect, onTestFinished, test } from "vitest";
import { startReceiver } from "../../agent/notify/testkit.ts";
import type { Topic } from "../../status/index.ts";
import { runCli } from "../run-cli.ts";
import { SimWrapper } from "../run/testkit.ts";
import { createTestHost } from "../testkit.ts";
import { startWorld } from "../../agent/simulation/world.testkit.ts";
// Before the simulated clock starts: loading takes real time.
import "../../agent/notify/index.ts";
import "../health/health.ts";
import "./status.ts";

const ACLS = `acl { enabled = true default_policy = "deny" tokens { initial_management = "root" agent = "root" } }`;
const RECEIVER = "10.0.9.1";
const NOTIFY = `notify { token = "root" receiver "ops" { url = "http://${RECEIVER}/ops" level = "warning" } }`;
const RULES = `service "orders" { policy = "write" } node_prefix "" { policy = "read" } key_prefix "app/" { policy = "read" }`;
const CRASH = { kind: "exit", code: 37 } as const;
const RESTART_DELAY_MS = 2000;

/** Starts a cluster with settled instances of `orders`, which a supervisor restarts. */
async function startOrders(instanceCount: number) {
  const cluster = await startWorld("s1", { hcl: `${ACLS} ${NOTIFY}` });
  const { clock } = cluster;
  const server = await cluster.leader();
  const receiver = await startReceiver(cluster, RECEIVER);
  const client = await cluster.startClient(ACLS);

  const send = async (method: string, path: string, body: object | string = "") =>
    JSON.parse((await server.call(`${method} /v1/${path}`, body, "root")).body);
  const policy = await send("PUT", "acl/policy", { Name: "orders", Rules: RULES });
  const token = await send("PUT", "acl/token", { Policies: [{ ID: policy.ID }] });
  await send("PUT", "kv/app/mode", "one");

  const flags = [`-token=${token.SecretID}`, "-config=app/"];
  const place = { machine: client.platform, host: client.host, flags };
  const wrappers = Array.from(
    { length: instanceCount },
    (_, at) => new SimWrapper({ ...place, port: 9001 + at }),
  );
  onTestFinished(async () => {
    for (const wrapper of wrappers) wrapper.kill();
    await cluster[Symbol.asyncDispose]();
  });

  /** Lets time pass, and restarts each wrapper two seconds after it has exited. */
  const exitedAt = new Map<SimWrapper, number>();
  async function pass(ms: number): Promise<void> {
    for (const end = clock.now() + ms; clock.now() < end; await clock.run(250)) {
      for (const [at, wrapper] of wrappers.entries()) {
        if (wrapper.isRunning) continue;
        if (!exitedAt.has(wrapper)) exitedAt.set(wrapper, clock.now());
        if (clock.now() - exitedAt.get(wrapper)! < RESTART_DELAY_MS) continue;
        wrappers[at] = Object.assign(new SimWrapper(wrapper.options), {
          interpret: wrapper.interpret,
        });
      }
    }
  }

  async function run(...args: string[]): Promise<string> {
    const cli = createTestHost(server.platform);
    const connection = [`-http-addr=${server.host}:8500`, "-token=root"];
    await clock.until(runCli([args[0]!, ...connection, ...args.slice(1)], cli.host));
    return cli.output.stdout;
  }
  /** Returns the problems that `rollcall status` shows for `orders`, each on a line. */
  async function problems(): Promise<string> {
    const { Topics } = JSON.parse(await run("status", "-format=json")) as { Topics: Topic[] };
    const own = Topics.flatMap(({ Problems }) => Problems).filter(
      ({ Service }) => Service === "orders",
    );
    return own.map(({ Status, Text }) => `${Status} ${Text}`).join("\n");
  }
  /** Runs `rollcall status` twice a second, and returns its distinct results. */
  async function watch(ms: number, beforeEach = (): void => {}): Promise<string[]> {
    const seen = new Set<string>();
    for (const end = clock.now() + ms; clock.now() < end; seen.add(await problems())) {
      beforeEach();
      await pass(500);
    }
    return [...seen];
  }

  await pass(60_000);
  expect(await problems()).toBe("");
  receiver.take();
  const messages = () =>
    receiver
      .take()
      .map(({ Text }) => Text)
      .join("\n");
  return { clock, wrappers, receiver, policy, token, send, pass, run, problems, watch, messages };
}

test.for([1, 2])(
  "reports a crash loop of one in %d in every run, and notifies within 20 s",
  async (count) => {
    const { clock, wrappers, receiver, pass, watch, run, messages } = await startOrders(count);
    // Servers look for problems every five seconds, so this is nearly the worst moment.
    await pass(5000 - (clock.wallMs() % 5000));
    const crashedAt = clock.now();
    wrappers[0]!.interpret = () => "crash";
    wrappers[0]!.apps[0]!.exit(CRASH);

    const early = await watch(25_000);
    expect(receiver.requests.at(-1)!.atMs - crashedAt).toBeLessThanOrEqual(20_000);
    expect(messages()).toMatch(
      /orders: \d of \d healthy\. The app exited with status 3 \(\d+ times/,
    );
    const level = count === 1 ? "critical" : "warning";
    for (const text of [...early, ...(await watch(30_000))]) {
      expect(text).toMatch(new RegExp(`^${level} orders: .* The app exited with status 37? \\(`));
    }
    expect(early[0]).toContain("status 37 (once in 5 minutes)");
    expect(await run("health", "orders")).toMatch(
      /critical .* The app exited with status 3 \(.*\)\n/,
    );
  },
);

test("reports an app that is healthy between its crashes, until it has stopped crashing", async () => {
  const { clock, wrappers, pass, watch, run, problems } = await startOrders(1);
  let crashedAt = -Infinity;
  const crashRegularly = (): void => {
    if (clock.now() - crashedAt < 15_000) return;
    crashedAt = clock.now();
    wrappers[0]!.apps.at(-1)!.exit(CRASH);
  };

  await watch(16_000, crashRegularly);
  for (const text of await watch(55_000, crashRegularly)) {
    expect(text).toMatch(
      /^critical orders: 0 of 1 healthy\. The app exited with status 37 \(\d times/,
    );
  }
  expect(await run("health", "orders")).toMatch(/warning .* The app exited with status 37/);

  await pass(40_000);
  expect(await problems()).toBe("");
});

test("a rollout and an orderly stop are no problem, but a failed trial is", async () => {
  const { wrappers, send, pass, watch, problems, messages } = await startOrders(2);
  await send("PUT", "kv/app/mode", "two");
  expect(await watch(50_000)).toEqual([""]);
  expect(wrappers.map(({ servedMode }) => servedMode)).toEqual(["two", "two"]);

  wrappers[0]!.signal("SIGTERM");
  expect(await watch(30_000)).toEqual([""]);
  expect(messages()).toBe("");

  await send("PUT", "kv/app/mode", "crash");
  await pass(40_000);
  expect(await problems()).toMatch(/^warning orders: rollout failed at \S+ on c1: .*status 3$/);
  await pass(120_000);
  expect(await problems()).toMatch(/^warning orders: rollout rejected by \S+ on c1: /);
  expect(messages()).toContain("WARNING orders: rollout failed at orders-");
});

test.for(["deleted", "left without its policy"])(
  "reports a token that was %s, and keeps healthy instances",
  async (fate) => {
    const { wrappers, policy, token, send, pass, problems } = await startOrders(2);
    const listed = async () => (await send("GET", "health/service/orders?passing")).length;
    await send(
      "DELETE",
      fate === "deleted" ? `acl/token/${token.AccessorID}` : `acl/policy/${policy.ID}`,
    );

    for (let count = 0; count < 36; count += 1) {
      await pass(5000);
      expect(await listed()).toBe(2);
    }
    expect(await problems()).toContain("warning orders: Its token is denied on c1");

    // The agent gives an instance that it couldn't add back ten seconds to recover.
    wrappers[0]!.interpret = () => "sick";
    await pass(12_000);
    expect(await listed()).toBe(1);
  },
);
