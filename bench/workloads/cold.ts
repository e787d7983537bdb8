/** A server that has just started: bulk writes, memory after them, and a restore. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { nonEmpty, required } from "../../scripts/required.ts";
import { startClusters, type Cluster } from "../harness/cluster.ts";
import { send, sendAll, waitFor } from "../harness/requests.ts";
import { percentile } from "../harness/statistics.ts";
import { range, registration } from "../harness/workload-data.ts";
import type { Comparison, Context, Product } from "../harness/workload.ts";

const PAIRS = range(20_000).map((i) => [`bulk/${i}`, randomBytes(75).toString("base64")] as const);
const [LAST_KEY, LAST_VALUE] = required(PAIRS.at(-1), "the last key");
const SERVICES = range(2000).map((i) =>
  registration(i % 100, `service-${i % 500}`, `service-${i}`),
);
const MEMORY_DELAY_MS = 3000;
/** Keeps the work that follows one product's load out of the next measurement. */
const PAUSE_MS = 500;

const isBare = ({ product }: Cluster) => product.name === "bare";
const hasCatalog = ({ name }: Product) => ["rollcall", "consul"].includes(name);

/** Kills the server, and returns the ms from its next start until a read of the key succeeds. */
async function restart({ kv, servers: [server] }: Cluster, key: string) {
  await server.program.stop();
  server.start();
  // Without a mode, etcd would respond before its election.
  const request = { ...kv.get(key, server.isEtcd ? "consistent" : undefined), timeout: 1000 };
  await waitFor("the restart", () => send(server.url, request), { intervalMs: 5 });
  return performance.now() - server.program.startedAt;
}

async function checkLastKey({ kv, servers }: Cluster) {
  assert.equal(kv.valueOf(await send(servers[0].url, kv.get(LAST_KEY))), LAST_VALUE);
}

async function recordMemoryLater(
  record: Context["record"],
  id: string,
  { product, servers }: Cluster,
) {
  await sleep(MEMORY_DELAY_MS);
  const { program } = servers[0];
  record(id, product.name, program.residentMB(), { privateMB: program.privateMB() });
}

async function measureKeys(products: readonly Product[], { directory, record }: Context) {
  const clusters = await startClusters(products, directory);
  const pending = [];
  for (const cluster of clusters) {
    const { kv, product, servers } = cluster;
    const requests = range(400).map((i) => kv.putAll(PAIRS.slice(50 * i, 50 * (i + 1))));
    await restart(cluster, "ready");
    const { ms, latencies } = await sendAll(servers[0].url, requests, 4);
    record("load", product.name, (1000 * requests.length) / ms);
    record("load-p99", product.name, percentile(latencies, 99));
    pending.push(recordMemoryLater(record, "memory-keys", cluster));
    await checkLastKey(cluster);
    await sleep(PAUSE_MS);
  }
  await Promise.all(pending);
  for (const cluster of clusters.filter((one) => !isBare(one))) {
    const { kv, product } = cluster;
    const [{ url }] = cluster.servers;
    record("restart", product.name, await restart(cluster, LAST_KEY));
    if (!hasCatalog(product)) continue;
    const { bytes } = await send(url, { path: "/v1/snapshot" });
    await send(url, kv.put(LAST_KEY, "newer than the snapshot"));
    const start = performance.now();
    await send(url, { method: "PUT", path: "/v1/snapshot", body: bytes });
    record("restore", product.name, performance.now() - start);
    await checkLastKey(cluster);
    await cluster.stop();
  }
  await Promise.all(clusters.map((cluster) => cluster.stop()));
}

async function measureServices(products: readonly Product[], { directory, record }: Context) {
  const clusters = await startClusters(products.filter(hasCatalog), directory);
  const pending = [];
  for (const cluster of clusters) {
    await sendAll(cluster.servers[0].url, SERVICES, 32);
    pending.push(recordMemoryLater(record, "memory-services", cluster));
  }
  await Promise.all(pending);
  await Promise.all(clusters.map((cluster) => cluster.stop()));
}

/** Lets V8 compile the load generator, which would otherwise slow the first product down. */
async function warmUpLoadGenerator({ products, directory }: Context) {
  const [cluster] = nonEmpty(await startClusters(products.slice(0, 1), directory));
  await sendAll(cluster.servers[0].url, SERVICES, 32);
  await cluster.stop();
}

export const coldWorkload: Comparison = {
  name: "cold",
  title: "A new process, without a warm-up",
  describe:
    () => `One server restarts, and at once receives 400 transactions of 50 keys with 100 B, over 4 connections. V8 compiles Rollcall's code meanwhile.
    Memory is read ${MEMORY_DELAY_MS / 1000} s after the last write. The restart follows \`kill -9\`; Consul and etcd spend most of it waiting for an election.`,
  limitSeconds: 300,
  compares: ["etcd", "bare"],
  rows: {
    load: { title: "Load 20,000 keys, transactions", unit: "/s", better: "higher" },
    "load-p99": { title: "Load 20,000 keys, p99", unit: "ms", better: "lower" },
    "memory-keys": { title: "Memory after 20,000 keys", unit: "MB", better: "lower" },
    "memory-services": { title: "Memory after 2,000 instances", unit: "MB", better: "lower" },
    restart: { title: "Restart with 20,000 keys", unit: "ms", better: "lower" },
    restore: { title: "Restore a snapshot of 20,000 keys", unit: "ms", better: "lower" },
  },
  async run(context) {
    await warmUpLoadGenerator(context);
    for (let round = 1; round <= context.rounds; round++) {
      const products = context.inOrder(round, context.products);
      await measureKeys(products, context);
      await measureServices(products, context);
    }
  },
};
