/** Blocking queries while an agent receives twice the requests that it can serve. */
import { setTimeout as sleep } from "node:timers/promises";
import { required } from "../../scripts/required.ts";
import { forEachRound, type Agent, type Cluster } from "../harness/cluster.ts";
import { loadHttp, WARM_UP_SECONDS } from "../harness/load.ts";
import { startOpenLoad } from "../harness/open-load.ts";
import { sendAll, waitFor } from "../harness/requests.ts";
import { percentile } from "../harness/statistics.ts";
import { range, registration } from "../harness/workload-data.ts";
import type { Comparison } from "../harness/workload.ts";
import { HttpConnection } from "../mix/http-connection.ts";

const SERVICES = 20;
/** For each service, at each agent. */
const WATCHERS = 5;
const CHANGES_PER_SECOND = 20;
/** The queues grow before the first change. */
const LEAD_SECONDS = 2;
const CHANGE_SECONDS = 5;
/**
 * The load continues until all watchers have all changes, or for this time. A change that is still
 * missing counts with its age.
 */
const DRAIN_SECONDS = 10;

/** The port of an instance is its version. */
let lastPort = 10_000;
let lastFilter = 0;
const change = (service: number, port: number) =>
  registration(service, `watched-${service}`, `watched-${service}`, port);
/**
 * Has the route of the watchers. No cache has its result, and the short response costs the load
 * generator little.
 */
const loadPath = () =>
  `/v1/health/service/web?filter=${encodeURIComponent(`"tag-${lastFilter++}" in Service.Tags`)}`;

/** Repeats a blocking query, as a load balancer does. */
class Watcher {
  readonly agent: Agent;
  readonly service: number;
  /** The changes that it has not received yet. */
  missing: { port: number; sentAt: number }[] = [];
  latenciesMs: number[] = [];
  index = 0;
  error: Error | undefined;
  #connection;

  constructor(agent: Agent, service: number) {
    this.agent = agent;
    this.service = service;
    this.#connection = new HttpConnection(agent.address);
    this.#run().catch((error: Error) => (this.error = error));
  }

  async #run() {
    for (;;) {
      const path = `/v1/health/service/watched-${this.service}?index=${this.index}`;
      const { status, index, text, at } = await this.#connection.send({ path, token: "" });
      if (status !== 200) throw new Error(`${path}: ${status} ${text}`);
      this.index = index;
      const [{ Service }]: [{ Service: { Port: number } }] = JSON.parse(text);
      const received = this.missing.filter(({ port }) => port <= Service.Port);
      this.missing.splice(0, received.length);
      for (const { sentAt } of received) this.latenciesMs.push(at - sentAt);
    }
  }

  close() {
    this.#connection.close();
  }
}

/**
 * Has a connection for each service, and writes its changes in order, so that its port only rises.
 */
class Writer {
  latenciesMs: number[] = [];
  error: Error | undefined;
  #connections;

  /** Connects before the load starts, as the watchers do. */
  constructor({ address }: Agent) {
    this.#connections = range(SERVICES).map(() => new HttpConnection(address));
  }

  async writeChanges(watchers: readonly Watcher[]) {
    const writes = new Map<number, Promise<unknown>>();
    for (const i of range(CHANGES_PER_SECOND * CHANGE_SECONDS)) {
      const [service, port, sentAt] = [i % SERVICES, ++lastPort, performance.now()];
      for (const watcher of watchers) {
        if (watcher.service === service) watcher.missing.push({ port, sentAt });
      }
      const write = (writes.get(service) ?? Promise.resolve())
        .then(() => this.#write(service, port, sentAt))
        .catch((error: Error) => (this.error = error));
      writes.set(service, write);
      await sleep(1000 / CHANGES_PER_SECOND);
    }
  }

  async #write(service: number, port: number, sentAt: number) {
    const request = { ...change(service, port), token: "" };
    const connection = required(this.#connections[service], "the connection");
    const { status, text, at } = await connection.send(request);
    if (status !== 200) throw new Error(`${request.path}: ${status} ${text}`);
    this.latenciesMs.push(at - sentAt);
  }

  close() {
    for (const connection of this.#connections) connection.close();
  }
}

async function measure(cluster: Cluster, agent: Agent) {
  const requests = range(20_000).map(() => ({ path: loadPath() }));
  const { value: capacity } = await loadHttp(agent, requests, 16, WARM_UP_SECONDS);
  const watchers = cluster.agents.flatMap((one) =>
    range(SERVICES * WATCHERS).map((i) => new Watcher(one, i % SERVICES)),
  );
  const writer = new Writer(cluster.servers[0]);
  await waitFor("the first responses", () => watchers.every(({ index }) => index > 0));
  const cpuBefore = agent.program.cpuSeconds();
  const stopLoad = startOpenLoad(agent.address, 2 * capacity, loadPath);
  await sleep(1000 * LEAD_SECONDS);
  await writer.writeChanges(watchers);
  const isComplete = () => watchers.every(({ missing }) => missing.length === 0);
  await waitFor("all changes", isComplete, { seconds: DRAIN_SECONDS }).catch(() => {});
  const endedAt = performance.now();
  const counts = { ...stopLoad(), cpuSeconds: agent.program.cpuSeconds() - cpuBefore };
  const { error } = [writer, ...watchers].find((one) => one.error) ?? {};
  for (const one of [writer, ...watchers]) one.close();
  if (error !== undefined) throw error;

  const latenciesOf = (some: readonly Watcher[]) =>
    some.flatMap(({ latenciesMs, missing }) => [
      ...latenciesMs,
      ...missing.map(({ sentAt }) => endedAt - sentAt),
    ]);
  const [atServer, atClient] = cluster.agents.map((one) =>
    percentile(latenciesOf(watchers.filter((watcher) => watcher.agent === one)), 99),
  );
  const missing = watchers.flatMap((watcher) => watcher.missing).length;
  const all = latenciesOf(watchers);
  const details = { p50: percentile(all, 50), atServer, atClient, missing, capacity, ...counts };
  return { value: percentile(all, 99), ...details, writeP99: percentile(writer.latenciesMs, 99) };
}

/** The requests that the agents still have must not slow down the next sample. */
const waitUntilIdle = (cluster: Cluster) =>
  waitFor("idle agents", async () => {
    const before = cluster.cpuSeconds();
    await sleep(300);
    return cluster.cpuSeconds() - before < 0.05;
  });

const row = (title: string, agentOf: (cluster: Cluster) => Agent) => ({
  title,
  unit: "ms",
  better: "lower" as const,
  agentOf,
});
const rows = {
  "overload-server": row("Load at the server, p99", ({ servers }) => servers[0]),
  "overload-client": row("Load at the client agent, p99", (cluster) => cluster.client()),
};

export const overloadWorkload: Comparison = {
  name: "overload",
  title: "Watches under overload",
  describe:
    () => `One server and one client agent each have ${SERVICES * WATCHERS} watchers of ${SERVICES} services, which change ${CHANGES_PER_SECOND} times a second in all.
    One agent receives filtered health queries at twice the rate that it has just served. The time is from sending a change to each of its watchers.`,
  limitSeconds: 900,
  rows,
  async run(context) {
    const { inOrder, record, fail } = context;
    await forEachRound(context, "s1 c1", {}, async (clusters, round) => {
      for (const cluster of clusters) {
        await sendAll(cluster.servers[0].url, [
          ...range(200).map((i) => registration(SERVICES + i, "web", "web")),
          ...range(SERVICES).map((service) => change(service, lastPort)),
        ]);
        const requests = range(20_000).map(() => ({ path: loadPath() }));
        await loadHttp(cluster.client(), requests, 16, WARM_UP_SECONDS);
      }

      for (const [id, { agentOf }] of Object.entries(rows)) {
        for (const cluster of inOrder(round, clusters)) {
          await measure(cluster, agentOf(cluster)).then(
            ({ value, ...details }) => record(id, cluster.product.name, value, details),
            (error) => fail(id, cluster.product.name, error),
          );
          await waitUntilIdle(cluster);
        }
      }
    });
  },
};
