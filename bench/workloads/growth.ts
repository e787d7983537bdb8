/** The workload "growth": the same operations on states of three sizes. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { request, type IncomingMessage } from "node:http";
import { finished } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { keyAt, restoreLargeState } from "../../test/interop/harness/large-state.ts";
import { measureStalls } from "../../test/interop/harness/stall-meter.ts";
import { required } from "../../scripts/required.ts";
import { Cluster, type Agent } from "../harness/cluster.ts";
import { send, waitFor, type HttpRequest } from "../harness/requests.ts";
import { percentile } from "../harness/statistics.ts";
import type { Comparison, Row } from "../harness/workload.ts";
import { inTurn, Load } from "../mix/load.ts";

export const KEY_COUNTS = [10_000, 100_000, 1_000_000] as const;
/** The figures that are measured for each size. */
export const FIGURES = {
  memory: { title: "memory", unit: "MB" },
  restart: { title: "restart", unit: "ms" },
  "catch-up": { title: "catch-up of a new server", unit: "ms" },
  p99: { title: "time of a request, p99", unit: "ms" },
  stall: { title: "longest stall", unit: "ms" },
};

/** Returns the ID of the row with one of `FIGURES` for one of `KEY_COUNTS`. */
export const rowIdOf = (figure: string, keyCount: number) => `growth-${figure}-${keyCount}`;

const DEFAULT_SETTINGS = { rate: 200, seconds: 10 };
type GrowthSettings = typeof DEFAULT_SETTINGS;
const LOAD_LIMIT_SECONDS = 300;
/** A prime, so that its multiples visit all keys. */
const KEY_STEP = 7919;

/** The requests of the steady load, in turn. Each gets the number of a key. */
const SMALL_REQUESTS: readonly ((at: number) => HttpRequest)[] = [
  (at) => ({ method: "PUT", path: `/v1/kv/${keyAt(at)}`, body: "changed" }),
  (at) => ({ path: `/v1/kv/${keyAt(at)}` }),
  (at) => ({ path: `/v1/health/node/node-${Math.floor(at / 100)}` }),
  (at) => ({ path: `/v1/health/service/service-${Math.floor(at / 1000)}?passing` }),
];

/** Requests whose work grows with the state. The last one deletes all keys. */
const LARGE_REQUESTS: readonly HttpRequest[] = [
  { path: "/v1/kv/app?keys" },
  { path: "/v1/catalog/services" },
  { path: "/v1/health/state/any" },
  { path: "/v1/snapshot" },
  { method: "DELETE", path: "/v1/kv/app?recurse" },
];

/** Starts a server, and returns the ms until it answers a read with the status 200. */
async function timeStart(server: Agent, path: string) {
  server.start();
  await waitFor(path, () => send(server.url, { path }), { seconds: LOAD_LIMIT_SECONDS });
  return performance.now() - server.program.startedAt;
}

/**
 * Starts an empty server, and returns the ms until it has applied the leader's log. A read would
 * not show that, because a server without data forwards it.
 */
async function timeCatchUp(server: Agent, leader: Agent) {
  const readAppliedIndex = async ({ url }: Agent) => {
    type Self = { Stats: { raft: { applied_index: string } } };
    const { Stats } = (await send(url, { path: "/v1/agent/self" })).json<Self>();
    return Number(Stats.raft.applied_index);
  };
  const index = await readAppliedIndex(leader);

  server.start();
  const options = { seconds: LOAD_LIMIT_SECONDS, intervalMs: 100 };
  await waitFor("the new server", async () => (await readAppliedIndex(server)) >= index, options);
  return performance.now() - server.program.startedAt;
}

/** Returns the p99 of small requests at a fixed rate, in ms. */
async function measureP99({ url }: Agent, keyCount: number, { rate, seconds }: GrowthSettings) {
  const errors: string[] = [];
  const timesMs: number[] = [];
  const load = new Load({ onError: (text) => errors.push(text) });
  load.repeat("request", rate, async (count) => {
    const startedAt = performance.now();
    await send(url, inTurn(SMALL_REQUESTS, count)((count * KEY_STEP) % keyCount));
    timesMs.push(performance.now() - startedAt);
  });
  await sleep(1000 * seconds);
  await load.drain();

  if (errors.length > 0) throw new Error(`${errors.length} requests failed: ${errors[0]}`);
  return percentile(timesMs, 99);
}

/** Returns the longest time of a trivial request during the large ones, in ms. */
async function measureLongestStall({ url, address, program }: Agent) {
  const [stall] = await measureStalls([{ address, pid: program.pid }], async () => {
    for (const { method, path } of LARGE_REQUESTS) {
      const [response] = (await once(request(url + path, { method }).end(), "response")) as [
        IncomingMessage,
      ];
      assert.equal(response.statusCode, 200, path);
      // Collecting the body would block this process, which the meter would take for a stall.
      await finished(response.resume());
    }
  });
  return required(stall, "the stall").wallMs;
}

async function measure(
  cluster: Cluster,
  keyCount: number,
  settings: GrowthSettings,
): Promise<Record<keyof typeof FIGURES | "privateMB", number>> {
  const [first, second] = cluster.servers;
  first.start();
  await first.waitUntilWritable();
  await restoreLargeState(first.address, { keyCount });

  await first.kill();
  const restart = await timeStart(first, `/v1/kv/${keyAt(keyCount - 1)}`);
  const p99 = await measureP99(first, keyCount, settings);
  const memory = first.program.residentMB();
  const privateMB = first.program.privateMB();
  const catchUp = await timeCatchUp(required(second, "the second server"), first);
  const stall = await measureLongestStall(first);
  return { memory, privateMB, restart, "catch-up": catchUp, p99, stall };
}

const rows = Object.entries(FIGURES).flatMap(([figure, { title, unit }]) =>
  KEY_COUNTS.map((keyCount): [string, Row] => [
    rowIdOf(figure, keyCount),
    {
      title: `${keyCount.toLocaleString("en-US")} keys: ${title}`,
      unit,
      better: "lower",
      isLong: keyCount === KEY_COUNTS.at(-1),
    },
  ]),
);

export const growthWorkload: Comparison<GrowthSettings> = {
  name: "growth",
  title: "Growing data",
  describe: ({ rate, seconds } = DEFAULT_SETTINGS) =>
    `One server has keys of 32 B, and a tenth as many instances with checks. It restarts after \`kill -9\`, and then receives ${rate} requests a second for ${seconds} s:
    a quarter are KV writes, and the others read a key, a node or a service of 100 instances. Memory is read afterward. Then a second, empty server joins and catches up.
    The stall is the longest time of \`/v1/status/leader\` while the leader lists all keys, services and checks, saves a snapshot, and deletes all keys. It includes garbage collections.`,
  limitSeconds: 3600,
  settings: DEFAULT_SETTINGS,
  rows: Object.fromEntries(rows),
  async run({ products, rounds, directory, settings, inOrder, measuresAny, record, fail }) {
    for (let round = 1; round <= rounds; round += 1) {
      for (const keyCount of KEY_COUNTS) {
        const ids = Object.keys(FIGURES).map((name) => rowIdOf(name, keyCount));
        if (!measuresAny(ids, round)) continue;
        for (const product of inOrder(round, products)) {
          const cluster = new Cluster(product, directory, "s1 s2", { bootstrapCount: 1 });
          try {
            const { privateMB, ...figures } = await measure(cluster, keyCount, settings);
            for (const [name, value] of Object.entries(figures)) {
              record(
                rowIdOf(name, keyCount),
                product.name,
                value,
                name === "memory" ? { privateMB } : {},
              );
            }
          } catch (error) {
            for (const id of ids) fail(id, product.name, error);
          } finally {
            await cluster.stop();
          }
        }
      }
    }
  },
};
