/**
 * Measures for how long an operation keeps an agent from answering. While the operation runs, the
 * meter repeats `/v1/status/leader`, and reads the CPU time of the agent's main thread around each
 * request. Unlike the duration of a request, that time stays the same on a busy machine.
 *
 * It needs Linux. The benchmark imports this file too.
 */
import { existsSync, readFileSync } from "node:fs";
import { Agent, get } from "node:http";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { readNodeFlags } from "../../../scripts/build/node-programs.ts";

const ROOT = join(import.meta.dirname, "../../..");
/** The pause between two requests, and between two readings of the CPU time. */
const INTERVAL_MS = 4;
/** An agent reports a collection up to three iterations of its event loop later. */
const CLOSING_REQUESTS = 4;
/** The end and the duration of a marking step of at least 1 ms. V8 misspells the label. */
const MARKING_STEP =
  / (\d+) ms: \[IncrementalMark?ing\] Step: origin: \w+ overall: ([1-9][\d.]*)ms/g;

export interface MeteredAgent {
  readonly pid: number;
  /** The IP address of its HTTP API. */
  readonly address: string;
  /** Default: 8500. */
  readonly port?: number;
  /** The process of `meteredCommand`, whose output has the collector's marking steps. */
  readonly program?: { readonly output: string };
}

/** Whole milliseconds. Each is the highest value of all requests. */
export interface Stall {
  /** The CPU time without garbage collections. It equals `cpuMs` without `meteredCommand`. */
  readonly workMs: number;
  /** The CPU time of garbage collections and their marking steps; 0 without `meteredCommand`. */
  readonly collectionMs: number;
  /** The CPU time of both together. */
  readonly cpuMs: number;
  /** The duration. Only this figure applies to Consul, which answers on many threads. */
  readonly wallMs: number;
}

type Interval = readonly [startMs: number, endMs: number];

/**
 * Returns a command that runs Rollcall as `bin/rollcall` does, and reports its garbage collections
 * to the meter. Node reports only the final pause of a full collection. Most of its time is spent
 * before that, in marking steps that interrupt whatever code allocates, and only V8 traces those.
 */
export function meteredCommand(): string[] {
  const probe = `--require=${import.meta.dirname}/collection-probe.cjs`;
  const flags = [...readNodeFlags(), "--trace-incremental-marking", probe];
  return [`${ROOT}/node_modules/.bin/node`, ...flags, `${ROOT}/bin/launch.cjs`];
}

/**
 * Runs an operation, and returns the longest stall of each agent meanwhile. The operation must not
 * block this process, for example by parsing a large response: the work of the agents during that
 * time would count as one stall.
 *
 * @throws the error of the operation, or that of a request to an agent
 */
export async function measureStalls(
  agents: readonly MeteredAgent[],
  operation: () => Promise<unknown>,
): Promise<Stall[]> {
  const done = new AbortController();
  const [stalls] = await Promise.all([
    Promise.all(agents.map((agent) => measureUntil(done.signal, agent))),
    operation().finally(() => done.abort()),
  ]);
  return stalls;
}

async function measureUntil(done: AbortSignal, agent: MeteredAgent): Promise<Stall> {
  const cpu = new CpuTimeline(agent.pid);
  const timer = setInterval(() => cpu.sample(), INTERVAL_MS);
  const connection = new Agent({ keepAlive: true });
  const requests: Interval[] = [];
  const outputStart = agent.program?.output.length;
  try {
    for (let left = CLOSING_REQUESTS; left > 0; left -= done.aborted ? 1 : 0) {
      const startMs = cpu.sample();
      await requestLeader(agent, connection);
      requests.push([startMs, cpu.sample()]);
      await sleep(INTERVAL_MS);
    }
  } finally {
    clearInterval(timer);
    connection.destroy();
  }

  const collections = readCollections(agent.pid, agent.program?.output.slice(outputStart));
  const stalls = requests.map(([startMs, endMs]): Stall => {
    const cpuMs = cpu.usedIn([startMs, endMs]);
    const collectionMs = collections
      .filter((one) => one[0] < endMs && one[1] > startMs)
      .map(([from, to]) => cpu.usedIn([Math.max(from, startMs), Math.min(to, endMs)]))
      .reduce((sum, ms) => sum + ms, 0);
    return { workMs: cpuMs - collectionMs, collectionMs, cpuMs, wallMs: endMs - startMs };
  });
  return longestOf(stalls);
}

/** Returns the highest value of each figure. */
export function longestOf(stalls: readonly Stall[]): Stall {
  const highest = (name: keyof Stall): number =>
    Math.round(stalls.reduce((ms, stall) => Math.max(ms, stall[name]), 0));
  return {
    workMs: highest("workMs"),
    collectionMs: highest("collectionMs"),
    cpuMs: highest("cpuMs"),
    wallMs: highest("wallMs"),
  };
}

/** With `?stale`, a follower answers by itself. */
const requestLeader = ({ address, port = 8500 }: MeteredAgent, agent: Agent): Promise<void> =>
  new Promise((resolve, reject) => {
    get({ host: address, port, path: "/v1/status/leader?stale", agent }, (response) => {
      response.on("end", resolve).on("error", reject).resume();
    }).on("error", reject);
  });

/** Returns the pauses of a process and the marking steps in its trace, without overlaps. */
function readCollections(pid: number, trace = ""): Interval[] {
  const path = `${ROOT}/.cache/collections/${pid}`;
  const lines = existsSync(path) ? readFileSync(path, "utf8").split("\n").slice(0, -1) : [];
  const originMs = Number(lines.shift());
  const intervals = lines.map((line) => line.split(" ").map(Number) as [number, number]);
  for (const [, atMs, durationMs] of trace.matchAll(MARKING_STEP)) {
    const endMs = originMs + Number(atMs);
    intervals.push([endMs - Number(durationMs), endMs]);
  }

  let coveredUntilMs = 0;
  return intervals
    .toSorted((a, b) => a[0] - b[0])
    .map(([startMs, endMs]) => {
      const fromMs = Math.max(coveredUntilMs, startMs);
      coveredUntilMs = Math.max(coveredUntilMs, endMs);
      return [fromMs, coveredUntilMs];
    });
}

/** Readings of the CPU time that the main thread of a process has used. */
class CpuTimeline {
  readonly #path: string;
  readonly #samples: { readonly atMs: number; readonly cpuMs: number }[] = [];

  constructor(pid: number) {
    this.#path = `/proc/${pid}/schedstat`;
  }

  /** Adds a reading unless the process has ended, and returns the time of the monotonic clock. */
  sample(): number {
    const atMs = Number(process.hrtime.bigint()) / 1e6;
    if (!existsSync(this.#path)) return atMs;
    this.#samples.push({ atMs, cpuMs: parseInt(readFileSync(this.#path, "utf8"), 10) / 1e6 });
    return atMs;
  }

  usedIn([startMs, endMs]: Interval): number {
    return this.#usedUntil(endMs) - this.#usedUntil(startMs);
  }

  /** Interpolates between the two readings around an instant. */
  #usedUntil(atMs: number): number {
    let [low, high] = [0, this.#samples.length - 1];
    while (high - low > 1) {
      const middle = (low + high) >> 1;
      if ((this.#samples[middle]?.atMs ?? 0) <= atMs) low = middle;
      else high = middle;
    }

    const [before, after] = [this.#samples[low], this.#samples[high]];
    if (before === undefined || after === undefined) throw new Error(`cannot read ${this.#path}`);
    const share = (atMs - before.atMs) / (after.atMs - before.atMs);
    return before.cpuMs + share * (after.cpuMs - before.cpuMs);
  }
}
