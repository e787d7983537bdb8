/** Loads an agent's HTTP API with wrk. */
import { execFile } from "node:child_process";
import { readdirSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { waitFor, type HttpRequest } from "./requests.ts";

const SCRIPT = fileURLToPath(new URL("requests.lua", import.meta.url));
/** A shared machine changes its speed within seconds. */
export const TURN_SECONDS = 0.25;
const LIMIT_SECONDS = 300;

/** The line that requests.lua prints at the end of a run of wrk. */
type Report = Record<"count" | "errors" | "seconds" | "bytes" | "p50Ms" | "p99Ms", number>;

/** Requests that are repeated, on each connection one at a time. */
export interface HttpLoad {
  readonly url: string;
  readonly token?: string;
  readonly requests: readonly HttpRequest[];
  readonly connections: number;
  /** The path of a file that receives the requests. */
  readonly file: string;
  /** Returns the CPU time so far of all agents that work for the requests. */
  readonly cpuSeconds: () => number;
}

/** Starts the load. `result` rejects if any request fails. */
export function startWrk(load: HttpLoad, seconds: number) {
  const { url, token, requests, connections, file, cpuSeconds } = load;
  const lines = requests.map(
    ({ method = "GET", path, body = "" }) => `${method}\t${path}\t${body.toString()}\n`,
  );
  writeFileSync(file, lines.join(""));

  const cpuBefore = cpuSeconds();
  const flags = ["-t1", `-c${connections}`, `-d${seconds}s`, "--timeout=20s", "-s", SCRIPT];
  const env = { PATH: process.env.PATH, REQUESTS: file, TOKEN: token };
  const running = promisify(execFile)("wrk", [...flags, url], { env });
  const result = running.then(({ stdout }) => {
    const report: Report = JSON.parse(stdout.trim().split("\n").at(-1) ?? "");
    const { count, errors, p50Ms, p99Ms, bytes } = report;
    if (errors > 0 || count === 0) throw new Error(`${errors} of ${count} requests failed`);
    const cpuUs = ((cpuSeconds() - cpuBefore) * 1e6) / count;
    return { value: count / report.seconds, count, cpuUs, p50Ms, p99Ms, bytes: bytes / count };
  });
  return { child: running.child, result };
}

/**
 * Runs each load for `seconds` in all, in short turns between which its wrk is suspended. Returns
 * the rate of each. The pauses would be part of the latencies, so there are none.
 */
export async function loadInTurns(loads: readonly HttpLoad[], seconds: number) {
  const runs = [];
  for (const load of loads) {
    const { child, result } = startWrk(load, LIMIT_SECONDS);
    // Its second thread sends the requests.
    const hasStarted = () => readdirSync(`/proc/${child.pid}/task`).length > 1;
    await waitFor("the start of wrk", hasStarted, { intervalMs: 1 });
    child.kill("SIGSTOP");
    runs.push({ child, result, activeMs: 0 });
  }

  // A failure is reported with the rates.
  for (const { result } of runs) result.catch(() => {});
  const turns = Math.round(seconds / TURN_SECONDS);
  for (let turn = 1; turn <= turns; turn += 1) {
    for (const run of turn % 2 === 1 ? runs : runs.toReversed()) {
      const startedAt = performance.now();
      run.child.kill("SIGCONT");
      await sleep(1000 * TURN_SECONDS);
      run.child.kill(turn < turns ? "SIGSTOP" : "SIGINT");
      if (turn === turns) await run.result.catch(() => {});
      run.activeMs += performance.now() - startedAt;
    }
  }
  return runs.map(async ({ result, activeMs }) => {
    const { count, cpuUs } = await result;
    return { value: (1000 * count) / activeMs, count, cpuUs };
  });
}
