/**
 * What all parts of the load of the mix share: fixed rates, a seeded generator, and the record of
 * latencies and failures.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { required } from "../../scripts/required.ts";
import type { LoadRequest } from "./http-connection.ts";
import type { SecureAgent } from "./secure-agent.ts";

const RETRY_MS = 200;
const SETUP_CONCURRENCY = 32;
/**
 * Operations of one kind that may be in progress. More mean that the cluster does not sustain the
 * rate.
 */
const RUNNING_MAX = 500;

/** Repeats `attempt` until it succeeds. After `limitMs`, throws its last error. */
export async function retry<T>(limitMs: number, attempt: () => T | Promise<T>) {
  for (const end = performance.now() + limitMs; ; await sleep(RETRY_MS)) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > end) throw error;
    }
  }
}

export const times = <T>(count: number, create: (i: number) => T) =>
  Array.from({ length: count }, (_, i) => create(i));

/** Returns the element for the operation with this number, so that the elements take turns. */
export const inTurn = <T>(items: readonly T[], count: number) =>
  required(items[count % items.length], "an element");

/** Returns a function that picks elements in a sequence fixed by the seed (Park and Miller). */
export function createPicker(seed: number) {
  let state = seed;
  return <T>(items: readonly T[]) => {
    state = (state * 48_271) % 2_147_483_647;
    return inTurn(items, state);
  };
}

export async function forEachConcurrently<T>(
  items: readonly T[],
  action: (item: T, i: number) => Promise<unknown>,
) {
  const entries = items.entries();
  const work = async () => {
    for (const [i, item] of entries) await action(item, i);
  };
  await Promise.all(times(SETUP_CONCURRENCY, work));
}

/** The kinds of records whose changes the load times. */
export type ChangeKind = "key" | "lock" | "service";

type Report = (text: string) => void;

/** Returns a promise that rejects at the first call of `fail`, which ends a round early. */
export function createFailure(workload: string) {
  let fail: Report = () => {};
  const failed = new Promise<never>((_, reject) => {
    fail = (text) => reject(new Error(`${workload}: ${text}`));
  });
  return { failed, fail };
}

interface LoadOptions {
  /** The time after which an answer is too late. */
  readonly limitMs?: number;
  /** Receives the text of a failed request. Writes are then repeated. */
  readonly onError: Report;
  /** Receives the text of a result that lacks instances. The default is `onWrong`. */
  readonly onIncomplete?: Report;
  /** Receives the text of a wrong or missing answer. The default is `onError`. */
  readonly onWrong?: Report;
}

export class Load {
  readonly limitMs: number;
  readonly onError: Report;
  readonly onIncomplete: Report;
  readonly onWrong: Report;
  /** All operations share this sequence, so their timing decides which elements each one gets. */
  readonly pick = createPicker(1);
  /** The time from each change to its last watcher. */
  latenciesMs: number[] = [];
  /** Also receives each of those times, with the kind of its record. */
  onChange: (kind: ChangeKind, latencyMs: number) => void = () => {};
  isStopped = false;
  #isPaused = false;
  #running = new Set<Promise<void>>();
  #cleanups: (() => void)[] = [];

  constructor({
    limitMs = Infinity,
    onError,
    onWrong = onError,
    onIncomplete = onWrong,
  }: LoadOptions) {
    this.limitMs = limitMs;
    this.onError = onError;
    this.onIncomplete = onIncomplete;
    this.onWrong = onWrong;
  }

  /**
   * Starts `operation` at a fixed rate, whether or not earlier ones have ended. Each starts at a
   * random point of its interval. Otherwise, an operation that runs once a second would collide
   * with an agent's timers either always or never, and chance would decide the p99 of a round.
   */
  repeat(name: string, perSecond: number, operation: (count: number) => Promise<unknown>) {
    const intervalMs = 1000 / perSecond;
    const startedAt = performance.now();
    let interval = 0;
    const nextDueAt = () => startedAt + (interval++ + Math.random()) * intervalMs;
    let dueAt = nextDueAt();
    let runningCount = 0;
    let count = 0;
    const start = () => {
      if (runningCount === RUNNING_MAX) return this.onError(`${name}: the rate is not sustained`);
      runningCount += 1;
      const running = operation(count++)
        .catch((error: Error) => this.isStopped || this.onError(`${name}: ${error.message}`))
        .then(() => {
          runningCount -= 1;
          this.#running.delete(running);
        });
      this.#running.add(running);
    };
    const tick = () => {
      if (this.#isPaused) return;
      for (; dueAt <= performance.now(); dueAt = nextDueAt()) start();
      setTimeout(tick, Math.max(0, dueAt - performance.now()));
    };
    tick();
  }

  /** Sends an idempotent request, by default a PUT, until it succeeds. */
  write(agent: SecureAgent, request: LoadRequest) {
    return retry(this.limitMs, () =>
      agent.http.send({ method: "PUT", ...request }).catch((error: Error) => {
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

  onStop(cleanup: () => void) {
    this.#cleanups.push(cleanup);
  }

  stop() {
    this.#isPaused = true;
    this.isStopped = true;
    for (const cleanup of this.#cleanups.splice(0)) cleanup();
  }
}
