/** Finds how many blocking queries a cluster can notify of one change within a p99. */
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { Agent, Cluster } from "../harness/cluster.ts";
import { send, waitFor } from "../harness/requests.ts";
import { percentile } from "../harness/statistics.ts";
import { WATCHERS_MAX, type ScaleOutSettings } from "./settings.ts";

const KEY = "watched";
/** The watchers at each server in the first step. Each further step doubles them. */
const FIRST_COUNT = 300;
/**
 * Only one in this many watchers is timed, and the others read their responses afterward. Reading
 * a response costs about as much as sending it, so we would otherwise measure this process. A prime
 * number spreads the timed watchers evenly over the servers.
 */
const TIMED_EVERY = 11;
/** Longer than the period of a control group, for most of which a busy server is paused. */
const IDLE_MS = 150;

const READ_BUFFER = Buffer.alloc(4096);

/** A connection whose response stays in the kernel until `receive` is called. */
class Watcher {
  readonly socket;
  #onText: (text: string) => void = () => {};

  constructor(host: string) {
    const callback = (length: number) => {
      this.#onText(READ_BUFFER.toString("latin1", 0, length));
      return false;
    };
    this.socket = connect({ host, port: 8500, onread: { buffer: READ_BUFFER, callback } }).pause();
    this.socket.on("error", ({ message }) => this.#onText(message));
    this.socket.on("close", () => this.#onText("closed"));
  }

  /**
   * Returns the time at which the response arrived. It is small enough to arrive in one piece.
   *
   * @throws unless the response has the value
   */
  async receive(value: string) {
    const text = await new Promise<string>((resolve) => {
      this.#onText = resolve;
      if (this.socket.resume().destroyed) resolve(this.socket.errored?.message ?? "closed");
    });
    if (!text.includes(`"${btoa(value)}"`)) throw new Error(`a watcher missed the change: ${text}`);
    return performance.now();
  }
}

/** Waits until each server uses less than a quarter of its CPU limit. */
export function waitUntilIdle({ servers }: Cluster, { millicores }: ScaleOutSettings) {
  const isIdle = async ({ program }: Agent) => {
    const before = program.exactCpuSeconds();
    await sleep(IDLE_MS);
    return (1e6 * (program.exactCpuSeconds() - before)) / IDLE_MS < millicores / 4;
  };
  return Promise.all(
    servers.map((server) => waitFor("an idle server", () => isIdle(server), { intervalMs: 0 })),
  );
}

/**
 * Returns the p99 of the time from sending a write until a watcher has the new value. The queries
 * are stale ones, because Consul would forward all others to its leader.
 */
async function timeChange(
  { url, cluster }: Agent,
  watchers: readonly Watcher[],
  settings: ScaleOutSettings,
) {
  const index = Number((await send(url, cluster.kv.get(KEY))).headers["x-consul-index"]);
  const query = `GET /v1/kv/${KEY}?stale&index=${index}&wait=60s HTTP/1.1\r\nHost: bench\r\n\r\n`;
  await Promise.all(watchers.map(({ socket }) => new Promise((sent) => socket.write(query, sent))));
  await waitUntilIdle(cluster, settings);

  const value = `after ${index}`;
  const receiveAll = (list: readonly Watcher[]) =>
    Promise.all(list.map((watcher) => watcher.receive(value)));
  const timing = receiveAll(watchers.filter((_, at) => at % TIMED_EVERY === 0));
  const sentAt = performance.now();
  const [times] = await Promise.all([timing, send(url, cluster.kv.put(KEY, value))]);

  await receiveAll(watchers.filter((_, at) => at % TIMED_EVERY !== 0));
  return percentile(times, 99) - sentAt;
}

/**
 * Doubles the watchers at every server until they miss the p99 twice, and interpolates between the
 * last two steps. Returns that number, which is at most `WATCHERS_MAX`, and the two steps.
 */
export async function findWatcherCapacity(leader: Agent, settings: ScaleOutSettings) {
  const { servers, kv } = leader.cluster;
  await send(leader.url, kv.put(KEY, "first"));

  const watchers: Watcher[] = [];
  try {
    let [metCount, metMs] = [0, 0];
    while (metCount < WATCHERS_MAX) {
      const count = Math.min(2 * metCount || FIRST_COUNT * servers.length, WATCHERS_MAX);
      while (watchers.length < count) {
        watchers.push(...servers.map(({ address }) => new Watcher(address)));
      }

      // A single garbage collection on one server must not end the search.
      let ms = await timeChange(leader, watchers, settings);
      if (ms > settings.p99Ms) ms = Math.min(ms, await timeChange(leader, watchers, settings));

      if (ms > settings.p99Ms) {
        const value = metCount + ((count - metCount) * (settings.p99Ms - metMs)) / (ms - metMs);
        return { value, metCount, metMs, missedCount: count, missedMs: ms };
      }
      [metCount, metMs] = [count, ms];
    }
    return { value: metCount, metCount, metMs };
  } finally {
    for (const watcher of watchers) watcher.socket.destroy();
  }
}
