/** Durable writes in three servers: as deployments send them, at the leader, and when new. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { startClusters, type Cluster } from "../harness/cluster.ts";
import { httpLoadOf } from "../harness/load.ts";
import { send, type HttpRequest } from "../harness/requests.ts";
import { sum } from "../harness/statistics.ts";
import { KEYS, kvApiOf, newValues, range, registration } from "../harness/workload-data.ts";
import type { Comparison, Context, Product, Row } from "../harness/workload.ts";
import { loadInTurns, startWrk, TURN_SECONDS, type HttpLoad } from "../harness/wrk.ts";
import { SecureCluster } from "../mix/secure-cluster.ts";

const SECONDS = 3;
const WARM_UP_COUNT = 50_000;
const WRITER_RULES = ["key", "node", "service"]
  .map((resource) => `${resource}_prefix "" { policy = "write" }`)
  .join("\n");

let lastPort = 10_000;

function keyWrites(product: Product) {
  return newValues().flatMap((value) => KEYS.map((key) => kvApiOf(product).put(key, value)));
}

/** Each instance alternates between two ports, so that every write is a change. */
const registrations = () =>
  [++lastPort, ++lastPort].flatMap((port) =>
    range(1000).map((i) => registration(i % 200, `service-${i % 100}`, `instance-${i}`, port)),
  );

interface WriteRow extends Row {
  readonly connections: number;
  readonly requestsOf: (product: Product) => HttpRequest[];
}

/** The agent of a product that receives the writes. */
interface Target extends Omit<HttpLoad, "requests" | "connections"> {
  readonly product: Product;
}

const row = (title: string, connections: number, requestsOf = keyWrites): WriteRow => ({
  title: `${title}, ${connections === 1 ? "1 client" : `${connections} clients`}`,
  unit: "/s",
  better: "higher",
  connections,
  requestsOf,
});

const SECURE_ROWS = {
  "secure-write-64": row("Keys through a client agent, with TLS and ACLs", 64),
  "secure-write-1": row("Keys through a client agent, with TLS and ACLs", 1),
  "secure-register": row("Registrations in the same way", 64, registrations),
};
const LEADER_ROWS = {
  "warm-write-64": row("Keys at the leader", 64),
  "warm-write-1": row("Keys at the leader", 1),
};
const COLD_ROWS = {
  "cold-write-64": row("Keys at the leader in a new cluster's first second", 64),
  "cold-write-1": row("Keys at the leader in a new cluster's first second", 1),
};

const loadOf = (target: Target, { connections, requestsOf }: WriteRow): HttpLoad => ({
  ...target,
  connections,
  requests: requestsOf(target.product),
});

/** Programs in Go need no compiling, and would only spend the benchmark's time. */
async function warmUp(target: Target, ofRow: WriteRow) {
  const isCompiled = ["consul", "etcd"].includes(target.product.name);
  const wanted = isCompiled ? 1 : WARM_UP_COUNT / (ofRow.requestsOf === keyWrites ? 1 : 5);
  const load = loadOf(target, { ...ofRow, connections: 64 });
  for (let count = 0; count < wanted;) count += (await startWrk(load, 2).result).count;
}

/**
 * Measures the rate in turns, and then the latencies without interruptions. V8 discards compiled
 * code after some idle seconds, so Rollcall never pauses between its warm-up and its samples.
 */
async function measureWarm(
  { measuresAny, record, fail }: Context,
  inOrder: readonly Target[],
  rows: Readonly<Record<string, WriteRow>>,
) {
  const rankOf = ({ product }: Target) => (product.name === "rollcall" ? 0 : 1);
  const targets = inOrder.toSorted((a, b) => rankOf(a) - rankOf(b));
  for (const [id, ofRow] of Object.entries(rows)) {
    if (!measuresAny([id])) continue;
    for (const target of targets.toReversed()) await warmUp(target, ofRow);

    const loads = targets.map((target) => loadOf(target, ofRow));
    const rates = await loadInTurns(loads, SECONDS);
    for (const [i, target] of targets.entries()) {
      const { name } = target.product;
      await Promise.all([rates[i], startWrk(loadOf(target, ofRow), 2).result]).then(
        ([rate, { p50Ms, p99Ms }]) =>
          record(id, name, rate?.value ?? NaN, { ...rate, p50Ms, p99Ms }),
        (error) => fail(id, name, error),
      );
    }
  }
}

async function leaderOf(cluster: Cluster): Promise<Target> {
  return { product: cluster.product, ...httpLoadOf(await cluster.leader()) };
}

/** Gives each cold row its own new clusters, and goes on with the last ones for the warm rows. */
async function measureAtLeaders(context: Context, products: readonly Product[]) {
  const { directory, measuresAny, record, fail } = context;
  const coldRows = Object.entries(COLD_ROWS);
  for (const [i, [id, ofRow]] of coldRows.entries()) {
    const warmRows = i === coldRows.length - 1 ? LEADER_ROWS : {};
    if (!measuresAny([id, ...Object.keys(warmRows)])) continue;
    const clusters = await startClusters(products, directory, "s1 s2 s3");
    const targets = await Promise.all(clusters.map(leaderOf));
    for (const target of targets) {
      await startWrk(loadOf(target, ofRow), 1).result.then(
        ({ value, ...details }) => record(id, target.product.name, value, details),
        (error) => fail(id, target.product.name, error),
      );
    }
    await measureWarm(context, targets, warmRows);
    for (const cluster of clusters) {
      const request = cluster.kv.get("bench/1", "consistent");
      const value = cluster.kv.valueOf(await send((await cluster.follower()).url, request));
      assert.match(value, /^\d+x+$/, `the key at ${cluster.product.name}`);
      await cluster.stop();
    }
  }
}

async function startSecure(product: Product, directory: string) {
  const config = { performance: { raft_multiplier: 1 } };
  const cluster = new SecureCluster({ command: product.command, directory, clients: 1, config });
  await cluster.start();
  await cluster.manage("PUT", "/v1/acl/policy", { Name: "writer", Rules: WRITER_RULES });
  const target: Target = {
    product,
    url: `https://${cluster.clients[0]?.address}:8501`,
    token: await cluster.createToken({ Policies: [{ Name: "writer" }] }),
    file: cluster.pathOf("requests"),
    cpuSeconds: () => sum(cluster.agents.map(({ program }) => program.cpuSeconds())),
  };
  return { cluster, target };
}

async function measureThroughClients(context: Context, products: readonly Product[]) {
  if (!context.measuresAny(Object.keys(SECURE_ROWS))) return;
  const started = await Promise.all(
    products
      .filter(({ name }) => name === "rollcall" || name === "consul")
      .map((product) => startSecure(product, join(context.directory, product.name))),
  );
  await measureWarm(
    context,
    started.map(({ target }) => target),
    SECURE_ROWS,
  );
  await Promise.all(started.map(({ cluster }) => cluster.stop()));
}

export const writesWorkload: Comparison = {
  name: "writes",
  title: "Durable writes",
  describe:
    () => `A majority of three servers syncs each write before its response. Values have 256 B. The first rows take the path of a deployment: HTTPS with a token to a client agent, and mutual TLS from there.
    Except in a new cluster, Rollcall first receives ${WARM_UP_COUNT.toLocaleString("en-US")} writes of keys, so that V8 has compiled its code.
    The products then take turns of ${TURN_SECONDS} s, for ${SECONDS} s each.`,
  limitSeconds: 900,
  compares: ["etcd", "bare"],
  rows: { ...SECURE_ROWS, ...LEADER_ROWS, ...COLD_ROWS },
  async run(context) {
    for (let round = 1; round <= context.rounds; round += 1) {
      const products = context.inOrder(round, context.products);
      await measureThroughClients(context, products);
      await measureAtLeaders(context, products);
    }
  },
};
