/**
 * The `scale-out` workload: what read replicas add to three voters. A control group limits each
 * server, so each replica adds CPU time as another machine would. pages/scale-out.ts describes the
 * procedure.
 */
import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { namesOf } from "../../test/interop/harness/starter.ts";
import { Cluster, type Agent } from "../harness/cluster.ts";
import { send, waitFor } from "../harness/requests.ts";
import { range, registration, VALUE } from "../harness/workload-data.ts";
import type { Context, Workload } from "../harness/workload.ts";
import { checkReadsDuring } from "../scale-out/linearizability.ts";
import {
  DNS_NAME,
  loadServers,
  loadWithinP99,
  lookUpService,
  READ_KEYS,
  readKeys,
} from "../scale-out/rates.ts";
import {
  DEFAULT_SETTINGS,
  FIGURES,
  rowIdOf,
  SHAPES,
  VOTERS,
  type Figure,
  type ScaleOutSettings,
} from "../scale-out/settings.ts";
import { findWatcherCapacity, waitUntilIdle } from "../scale-out/watcher-capacity.ts";

const INSTANCES = 3;
/** Enough to saturate a server, and few enough to fit into its UDP buffer. */
const CONCURRENT_LOOKUPS = 64;
const WRITES = 30;
/** Far enough apart that the leader does not batch the writes. */
const WRITE_PAUSE_MS = 30;

/** Starts the cluster, stores the data, and checks each server's role and answers. */
async function prepare(cluster: Cluster) {
  const { kv, servers } = await cluster.start();
  const { url } = await cluster.leader();
  await send(url, kv.putAll(READ_KEYS.map((key) => [key, VALUE])));
  for (const node of range(INSTANCES)) await send(url, registration(node, "web", "web"));

  await waitFor("all voters and replicas", async () => {
    const response = await send(url, { path: "/v1/operator/raft/configuration" });
    const { Servers } = response.json<{ Servers: { Voter: boolean }[] }>();
    return (
      Servers.length === servers.length && Servers.filter(({ Voter }) => Voter).length === VOTERS
    );
  });
  for (const { address } of servers) {
    const resolver = new Resolver();
    resolver.setServers([`${address}:8600`]);
    await waitFor(
      "all instances",
      async () => (await resolver.resolve4(DNS_NAME)).length === INSTANCES,
    );
  }
}

/**
 * Measures each way to spread the reads, so that each cluster gets its best: Consul's followers
 * forward every read to the leader, while Rollcall's answer it themselves but wait for a busy
 * leader.
 */
async function measureReads(leader: Agent, settings: ScaleOutSettings) {
  const all = leader.cluster.servers;
  const warmUp = { ...settings, seconds: settings.warmUpSeconds };
  await loadServers(readKeys, { leader, servers: all }, warmUp);

  const readAt = (servers: readonly Agent[]) =>
    loadWithinP99(readKeys, { leader, servers }, settings);
  return {
    atLeader: await readAt([leader]),
    atOthers: await readAt(all.filter((server) => server !== leader)),
    atAll: await readAt(all),
  };
}

async function measureLookups(leader: Agent, ofReads: ScaleOutSettings) {
  const settings = { ...ofReads, concurrency: CONCURRENT_LOOKUPS };
  const targets = { leader, servers: leader.cluster.servers };
  await loadServers(lookUpService, targets, { ...settings, seconds: settings.warmUpSeconds / 4 });
  return loadWithinP99(lookUpService, targets, settings);
}

/** Returns the leader's CPU time for a write that arrives alone, in µs. */
async function measureWrite({ url, cluster, program }: Agent, settings: ScaleOutSettings) {
  await waitUntilIdle(cluster, settings);

  const before = program.exactCpuSeconds();
  for (const count of range(WRITES)) {
    await send(url, cluster.kv.put(`written/${count}`, VALUE));
    await sleep(WRITE_PAUSE_MS);
  }
  return (1e6 * (program.exactCpuSeconds() - before)) / WRITES;
}

async function measure(cluster: Cluster, settings: ScaleOutSettings) {
  const leader = await cluster.leader();
  const { result, checkedReads } = await checkReadsDuring(leader, settings.mode, () =>
    measureReads(leader, settings),
  );
  const best = Object.values(result).reduce((a, b) => (a.value >= b.value ? a : b));
  const rates = Object.entries(result).map(([name, { value }]) => [name, value] as const);

  const samples = {
    reads: { ...best, ...Object.fromEntries(rates), checkedReads },
    "reads-at-all": result.atAll,
    "leader-read": { value: result.atOthers.leaderUs },
    "leader-write": { value: await measureWrite(leader, settings) },
    dns: await measureLookups(leader, settings),
    watchers: await findWatcherCapacity(leader, settings),
  } satisfies Record<Figure, unknown>;
  assert.ok(await leader.isLeader(), "the leader changed during the measurement");
  return samples;
}

async function runRound(context: Context<ScaleOutSettings>, round: number) {
  const { products, directory, settings, inOrder, record, fail } = context;

  // The clusters start together, since they mostly wait for their elections.
  const starts = SHAPES.flatMap(({ product: name, replicas }) => {
    const product = products.find((one) => one.name === name);
    if (product === undefined) return [];
    const layout = `${namesOf("s", VOTERS)} ${namesOf("r", replicas)}`;
    const cluster = new Cluster(product, directory, layout, { limits: settings });
    return { name, replicas, cluster, prepared: prepare(cluster) };
  });
  await Promise.allSettled(starts.map(({ prepared }) => prepared));

  for (const { name, replicas, cluster, prepared } of inOrder(round, starts)) {
    try {
      await prepared;
      const samples = await measure(cluster, settings);
      for (const [figure, { value, ...details }] of Object.entries(samples)) {
        record(rowIdOf(figure, replicas), name, value, details);
      }
    } catch (error) {
      for (const figure of Object.keys(FIGURES)) fail(rowIdOf(figure, replicas), name, error);
    } finally {
      await cluster.stop();
    }
  }
}

export const scaleOutWorkload: Workload<ScaleOutSettings> = {
  name: "scale-out",
  limitSeconds: 1500,
  settings: DEFAULT_SETTINGS,
  rows: Object.fromEntries(
    SHAPES.flatMap(({ replicas }) =>
      Object.entries(FIGURES).map(([figure, row]) => [rowIdOf(figure, replicas), row]),
    ),
  ),
  async run(context) {
    for (let round = 1; round <= context.rounds; round += 1) await runRound(context, round);
  },
};
