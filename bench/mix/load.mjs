/**
 * What all parts of the load of R13 share: fixed rates, a seeded generator, and the record of
 * latencies and failures.
 */
import { setTimeout as sleep } from "node:timers/promises";

const RETRY_MS = 200;
const SETUP_CONCURRENCY = 32;
/**
 * Operations of one kind that may be in progress. More mean that the cluster does not sustain the
 * rate.
 */
const RUNNING_MAX = 500;

/** Repeats `attempt` until it succeeds. After `limitMs`, throws its last error. */
export async function retry(limitMs, attempt) {
  for (const end = performance.now() + limitMs; ; await sleep(RETRY_MS)) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > end) throw error;
    }
  }
}

export const times = (count, create) => Array.from({ length: count }, (_, i) => create(i));

export async function forEachConcurrently(items, action) {
  const entries = items.entries();
  const work = async () => {
    for (const [i, item] of entries) await action(item, i);
  };
  await Promise.all(times(SETUP_CONCURRENCY, work));
}

export class Load {
  /** The time from each change to its last watcher. */
  latenciesMs = [];
  isStopped = false;
  #isPaused = false;
  #running = new Set();
  #cleanups = [];
  #seed = 1;

  /**
   * @param options.limitMs the time after which an answer is missing
   * @param options.onError called with the text of a failed request; writes are then repeated
   * @param options.onIncomplete called with the text of a result that lacks instances
   * @param options.onWrong called with the text of a wrong or missing answer
   */
  constructor(options) {
    Object.assign(this, options);
  }

  /** Returns an element. Each run gets the same sequence (Park and Miller). */
  pick(items) {
    this.#seed = (this.#seed * 48_271) % 2_147_483_647;
    return items[this.#seed % items.length];
  }

  /** Starts `operation` at a fixed rate, whether or not earlier ones have ended. */
  repeat(name, perSecond, operation) {
    const intervalMs = 1000 / perSecond;
    let dueAt = performance.now();
    let runningCount = 0;
    let count = 0;
    const start = () => {
      if (runningCount === RUNNING_MAX) return this.onError(`${name}: the rate is not sustained`);
      runningCount += 1;
      const running = operation(count++)
        .catch((error) => this.isStopped || this.onError(`${name}: ${error.message}`))
        .then(() => {
          runningCount -= 1;
          this.#running.delete(running);
        });
      this.#running.add(running);
    };
    const tick = () => {
      if (this.#isPaused) return;
      for (; dueAt <= performance.now(); dueAt += intervalMs) start();
      setTimeout(tick, Math.max(0, dueAt - performance.now()));
    };
    // The operations of different kinds do not start at the same moment.
    dueAt += (this.pick(times(100, Number)) / 100) * intervalMs;
    tick();
  }

  /** Sends an idempotent write until it succeeds. */
  write(agent, request) {
    return retry(this.limitMs, () =>
      agent.http.send({ method: "PUT", ...request }).catch((error) => {
        if (this.isStopped) return undefined;
        this.onError(error.message);
        throw error;
      }),
    );
  }

  /** Starts no more operations, and waits for those in progress. */
  async drain() {
    this.#isPaused = true;
    await Promise.all(this.#running);
  }

  onStop(cleanup) {
    this.#cleanups.push(cleanup);
  }

  stop() {
    this.#isPaused = true;
    this.isStopped = true;
    for (const cleanup of this.#cleanups.splice(0)) cleanup();
  }
}
