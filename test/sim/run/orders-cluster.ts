/** Complete agents with ACLs that deny, and an `orders` service under `rollcall run`. */
import type { CheckServiceNode } from "@rollcall/client";
import { SimWrapper, type WrapperOptions } from "../../../src/cli/run/testkit.ts";
import { revisionOf, rolloutOf, RUN_META } from "../../../src/status/index.ts";
import { STRETCH } from "../features/notified-cluster.ts";
import { type SimAgent, namesOf } from "../../../src/agent/simulation/world.testkit.ts";
import { faultWorld } from "../harness/fault-world.ts";

export const PREFIX = "config/orders/";
const TIMINGS = ["-drain=1s", "-settle=2s", "-timeout=3s", "-stop-timeout=3s"];

const ROOT = "5e551011-0000-4000-8000-000000000000";
export const secretOf = (number: number) => `5e551011-0000-4000-8000-00000000001${number}`;
export const accessorOf = (number: number) => `5e551011-0000-4000-8000-00000000002${number}`;

/** The least-privilege policy of a wrapper. */
const RULES = {
  service: 'service "orders" { policy = "write" }',
  nodes: 'node_prefix "" { policy = "read" }',
  settings: `key_prefix "${PREFIX}" { policy = "read" }`,
};
export type Rule = keyof typeof RULES;

export async function startOrdersCluster({
  seed = "orders",
  serverCount = 1,
  clientCount = 1,
  quotaBytes = 0,
} = {}) {
  const world = faultWorld(seed, { latencyMs: 1, stretch: STRETCH });
  const { clock } = world;

  const hosts = Array.from({ length: serverCount }, (_, at) => `10.0.0.${at + 1}`);
  const names = `${namesOf("s", serverCount)} ${namesOf("c", clientCount)}`.trim().split(" ");
  const agents = names.map((name, at) => {
    const hcl = `${at < serverCount ? `bootstrap_expect = ${serverCount}` : ""}
      ports { serf_wan = -1 dns = -1 } retry_interval = "1s" disable_coordinates = true
      connect { enabled = false } limits { storage_max_bytes = ${quotaBytes} }
      acl {
        enabled = true default_policy = "deny" token_ttl = "2s"
        tokens { initial_management = "${ROOT}" agent = "${ROOT}" }
      }`;
    return world.add(name, { hcl, peers: hosts.toSpliced(at, 1) });
  });
  const [servers, clients] = [agents.slice(0, serverCount), agents.slice(serverCount)];
  await clock.until(world.startAll());

  /** Tries a request at each server in turn, until one answers it. Returns the response's body. */
  async function request(method: string, path: string, given: object | string = "", to = servers) {
    const headers = { Connection: "keep-alive", "X-Consul-Token": ROOT };
    const body = typeof given === "string" ? given : JSON.stringify(given);
    for (const agent of Array.from({ length: 60 }, () => to).flat()) {
      const call = { headers, body, timeoutMs: 10_000 };
      const response = await clock.until(world.http(agent, `${method} /v1/${path}`, call));
      if (response?.status === 200 || response?.status === 404) {
        return Buffer.from(response.body, "latin1").toString("utf8");
      }
      await clock.run(500);
    }
    throw new Error(`no server has answered ${method} ${path}`);
  }

  const tokenOf = (number: number, without?: Rule) => ({
    AccessorID: accessorOf(number),
    SecretID: secretOf(number),
    Policies: Object.keys(RULES).flatMap((Name) => (Name === without ? [] : { Name })),
  });
  async function writeTokenFile(secret: string): Promise<void> {
    for (const { disk } of clients) await clock.until(disk.replace("/token", Buffer.from(secret)));
  }
  await request("PUT", `kv/${PREFIX}mode`, "v1\n");
  for (const [Name, Rules] of Object.entries(RULES)) {
    await request("PUT", "acl/policy", { Name, Rules });
  }
  for (const number of [1, 2]) await request("PUT", "acl/token", tokenOf(number));
  await writeTokenFile(secretOf(1));
  await clock.run(2000);

  const wrappers: SimWrapper[] = [];
  const instances = async () =>
    JSON.parse(await request("GET", "health/service/orders")) as CheckServiceNode[];

  return {
    world,
    clock,
    servers,
    clients,
    wrappers,
    request,
    requestClient: (method: string, path: string) => request(method, path, "", clients),
    instances,
    writeTokenFile,
    set: (name: string, value: string) => request("PUT", `kv/${PREFIX}${name}`, value),
    /** Takes one rule from the first token, or gives all back. */
    revoke: (rule?: Rule) => request("PUT", `acl/token/${accessorOf(1)}`, tokenOf(1, rule)),

    /** Starts an instance on the next client agent, and on the next port from 8001. */
    start({ flags = [`-config=${PREFIX}`], ...rest }: Partial<WrapperOptions> = {}): SimWrapper {
      const { platform: machine, host } = clients[wrappers.length % clients.length] as SimAgent;
      const all = ["-token-file=/token", "-address=", ...TIMINGS, ...flags];
      const port = 8001 + wrappers.length;
      const wrapper = new SimWrapper({ machine, host, port, ...rest, flags: all });
      wrappers.push(wrapper);
      return wrapper;
    },

    /** Starts a wrapper again that has ended, as a supervisor would, and puts it in its place. */
    restart(ended: SimWrapper): SimWrapper {
      const wrapper = new SimWrapper(ended.options);
      wrapper.interpret = ended.interpret;
      wrappers[wrappers.indexOf(ended)] = wrapper;
      return wrapper;
    },

    /** Returns the ports of the instances that a lookup returns. */
    async passingPorts(): Promise<readonly number[]> {
      const text = await request("GET", "health/service/orders?passing");
      return (JSON.parse(text) as CheckServiceNode[])
        .map(({ Service }) => Service.Port ?? 0)
        .toSorted((a, b) => a - b);
    },

    /** Returns the process check of the first instance. */
    async processCheck() {
      return (await instances())[0]?.Checks?.find(({ CheckID }) => CheckID.endsWith(":run"));
    },

    /** Lets time pass until the condition holds. */
    async waitFor(condition: () => boolean, maxMs = 60_000): Promise<void> {
      for (let waitedMs = 0; !condition(); waitedMs += 50) {
        if (waitedMs > maxMs) throw new Error(wrappers.map(({ log }) => log).join("\n"));
        await clock.run(50);
      }
    },

    /** Returns the state that `kv sync -wait` would show. */
    async rollout() {
      const text = await request("GET", `kv/${PREFIX}?recurse`);
      const entries = JSON.parse(text || "[]") as { Key: string; ModifyIndex: number }[];
      return rolloutOf([PREFIX], await instances(), revisionOf([{ prefix: PREFIX, entries }]));
    },

    /** Returns the distinct problems that the instances publish for `rollcall status`. */
    async problems(): Promise<readonly string[]> {
      const all = await instances();
      return [...new Set(all.flatMap(({ Service }) => Service.Meta?.[RUN_META.problem] ?? []))];
    },

    async [Symbol.asyncDispose]() {
      for (const wrapper of wrappers) wrapper.kill();
      await world.end();
    },
  };
}

export type OrdersCluster = Awaited<ReturnType<typeof startOrdersCluster>>;

/** Starts a cluster whose instances have settled on the `v1` mode. */
export async function startOrders(instanceCount: number): Promise<OrdersCluster> {
  const cluster = await startOrdersCluster();
  for (let count = 0; count < instanceCount; count += 1) cluster.start();
  await cluster.clock.run(5000);
  return cluster;
}
