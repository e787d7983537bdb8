/**
 * The workload "small", small machines: three servers with the limits that charts for Kubernetes
 * commonly set.
 */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { atSameTime, type Schedule } from "../harness/at-same-time.ts";
import { percentile, sum } from "../harness/statistics.ts";
import { describeWarmRows, WARM_SUFFIX, warmRowsOf } from "../harness/warm-rows.ts";
import type { Comparison, Row } from "../harness/workload.ts";
import type { LoadRequest } from "../mix/http-connection.ts";
import { inTurn, Load, retry } from "../mix/load.ts";
import { SecureCluster } from "../mix/secure-cluster.ts";

const DEFAULT_SETTINGS = {
  millicores: 100,
  mebibytes: 256,
  rate: 20,
  /** The length of each of the two measurements. */
  seconds: 30,
  /** The time from the start of the load to the second measurement. 0 omits that measurement. */
  warmAfterSeconds: 360,
};
type SmallSettings = typeof DEFAULT_SETTINGS;
const LIMIT_MS = 180_000;
const INSTANCES = 3;
/** The requests of the load, in turn. Each goes to a random server. */
const REQUESTS: readonly ((count: number) => Omit<LoadRequest, "token">)[] = [
  (count) => ({ method: "PUT", path: `/v1/kv/key-${count % 100}`, body: String(count) }),
  () => ({ path: "/v1/kv/ready" }),
  () => ({ path: "/v1/health/service/web?passing" }),
  () => ({ path: "/v1/catalog/services" }),
];

const row = (title: string, unit: string): Row => ({ title, unit, better: "lower" });
const loadRows = {
  "small-p50": row("Time of a request, median", "ms"),
  "small-p99": row("Time of a request, p99", "ms"),
  "small-cpu": row("CPU of all servers", "% of a core"),
};
const warmRows = {
  // The short measurements nearly always miss the rare full garbage collections.
  "small-p99.9": { ...row("Time of a request until warm, p99.9", "ms"), isLong: true },
  ...warmRowsOf(loadRows),
};
const rows = {
  "small-start": row("Start of all servers until a write", "ms"),
  ...loadRows,
  ...warmRows,
  "small-restart": row("Restart of all servers until a write", "ms"),
};

/** The samples of one round, by the ID of their row. */
type Samples = Record<string, [value: number, details?: object]>;

/** Returns the time from the last start of the servers until one of them acknowledges a write. */
async function timeFirstWrite(cluster: SecureCluster) {
  await retry(LIMIT_MS, () => cluster.manage("PUT", "/v1/kv/ready", "yes"));
  return performance.now() - cluster.servers[0].program.startedAt;
}

/**
 * Sends the load for `seconds`, and returns the samples of `loadRows` and the time of each request.
 *
 * @param suffix follows the ID of each row
 * @throws if a request fails
 */
async function measureRequests(
  cluster: SecureCluster,
  { rate, seconds }: SmallSettings,
  suffix = "",
) {
  const { servers, managementToken: token } = cluster;

  const readCpu = () => sum(servers.map(({ program }) => program.cpuSeconds()));
  const errors: string[] = [];
  const timesMs: number[] = [];
  const load = new Load({ onError: (text) => errors.push(text) });
  const [term, cpuBefore] = [await cluster.readTerm(), readCpu()];
  load.repeat("request", rate, async (count) => {
    const startedAt = performance.now();
    const request = { token, ...inTurn(REQUESTS, count)(count) };
    timesMs.push((await load.pick(servers).http.send(request)).at - startedAt);
  });
  await sleep(1000 * seconds);
  const cpu = (100 * (readCpu() - cpuBefore)) / seconds;
  await load.drain();
  if (errors.length > 0) throw new Error(`${errors.length} requests failed: ${errors[0]}`);

  const elections = (await cluster.readTerm()) - term;
  const samples: Samples = {
    [`small-p50${suffix}`]: [percentile(timesMs, 50)],
    [`small-p99${suffix}`]: [percentile(timesMs, 99), { figures: { elections } }],
    [`small-cpu${suffix}`]: [cpu],
  };
  return { samples, timesMs };
}

async function measure(
  cluster: SecureCluster,
  schedule: Schedule,
  settings: SmallSettings,
): Promise<Samples> {
  await cluster.createAuthority();
  await schedule.together();
  cluster.spawnServers();
  const startMs = await timeFirstWrite(cluster);
  await cluster.completeStart();
  for (let i = 0; i < INSTANCES; i++) {
    const node = { Node: `node-${i}`, Address: `10.0.0.${i + 1}`, Service: { Service: "web" } };
    await cluster.manage("PUT", "/v1/catalog/register", node);
  }
  await schedule.together();
  const { samples } = await measureRequests(cluster, settings);

  if (settings.warmAfterSeconds > settings.seconds) {
    const seconds = settings.warmAfterSeconds - settings.seconds;
    const { timesMs } = await measureRequests(cluster, { ...settings, seconds });
    samples["small-p99.9"] = [percentile(timesMs, 99.9)];
    Object.assign(samples, (await measureRequests(cluster, settings, WARM_SUFFIX)).samples);
  }

  await schedule.together();
  await cluster.killServers();
  cluster.spawnServers();
  return {
    "small-start": [startMs],
    ...samples,
    "small-restart": [await timeFirstWrite(cluster)],
  };
}

export const smallWorkload: Comparison<SmallSettings> = {
  name: "small",
  title: "Small machines",
  describe: ({ millicores, mebibytes, rate, seconds, warmAfterSeconds } = DEFAULT_SETTINGS) =>
    `Three servers have ACLs, mutual TLS and the default \`raft_multiplier\`. A control group limits each to ${millicores / 10} % of a core and ${mebibytes} MiB.
    They receive ${rate} requests a second for ${seconds} s, without a warm-up: a quarter are KV writes, and the others read a key, a service or the catalog.
    A failed request fails the round. ${describeWarmRows(warmAfterSeconds)}`,
  limitSeconds: 2400,
  settings: DEFAULT_SETTINGS,
  rows,
  async run({ products, rounds, directory, settings, measuresAny, record, fail }) {
    for (let round = 1; round <= rounds; round += 1) {
      const ofRound = measuresAny(Object.keys(warmRows), round)
        ? settings
        : { ...settings, warmAfterSeconds: 0 };
      await atSameTime(products, async ({ name, command }, schedule) => {
        const own = { command, directory: join(directory, name), clients: 0, limits: settings };
        const cluster = new SecureCluster(own);
        try {
          const samples = await measure(cluster, schedule, ofRound);
          for (const [id, sample] of Object.entries(samples)) record(id, name, ...sample);
        } catch (error) {
          for (const id of Object.keys(rows)) if (measuresAny([id], round)) fail(id, name, error);
        } finally {
          await cluster.stop();
        }
      });
    }
  },
};
