/**
 * Saturates several servers with reads or DNS lookups. Each server gets its own wrk or dnsperf,
 * because a generator in Node would not fit on the cores that the servers leave free.
 */
import { readFileSync, writeFileSync } from "node:fs";
import type { Agent } from "../harness/cluster.ts";
import { loadHttp } from "../harness/load.ts";
import { runCommand } from "../harness/processes.ts";
import { percentile, sum } from "../harness/statistics.ts";
import { KEYS } from "../harness/workload-data.ts";
import type { ScaleOutSettings } from "./settings.ts";

/** As many keys as one transaction can write. */
export const READ_KEYS = KEYS.slice(0, 64);
export const DNS_NAME = "web.service.consul";

/** Loads one server. `value` is the number of responses per second. */
type Load = (
  server: Agent,
  settings: ScaleOutSettings,
) => Promise<Record<"value" | "count" | "p99Ms", number>>;

export const readKeys: Load = (server, { mode, concurrency, seconds }) => {
  const requests = READ_KEYS.map((key) => ({ path: `/v1/kv/${key}?${mode}` }));
  return loadHttp(server, requests, concurrency, seconds);
};

/** Rejects if a lookup fails or is lost. */
export const lookUpService: Load = async ({ address, dataDir }, { concurrency, seconds }) => {
  const [questions, log] = [`${dataDir}.questions`, `${dataDir}.lookups`];
  writeFileSync(questions, `${DNS_NAME} A\n`);

  // dnsperf has no percentiles, but `-v` prints each latency. A pipe would wake us for each line.
  const script = `exec dnsperf -v -e -s ${address} -p 8600 -q ${concurrency} -l ${seconds} -d "$0" >"$1"`;
  await runCommand(["sh", "-c", script, questions, log]);

  const output = readFileSync(log, "latin1");
  const timesMs = [...output.matchAll(/^> NOERROR .* (\S+)$/gm)].map(([, s]) => 1000 * Number(s));
  if (timesMs.length !== Number(/Queries sent:\s+(\d+)/.exec(output)?.[1])) {
    throw new Error(`lookups failed: ${output.slice(-500)}`);
  }
  const value = Number(/Queries per second:\s+(\S+)/.exec(output)?.[1]);
  return { value, count: timesMs.length, p99Ms: percentile(timesMs, 99) };
};

/**
 * Loads the servers at the same time. Returns their total rate, the worst p99, and the CPU time
 * that the leader and the whole cluster spent per response.
 */
export async function loadServers(
  load: Load,
  { leader, servers }: { readonly leader: Agent; readonly servers: readonly Agent[] },
  settings: ScaleOutSettings,
) {
  const { program, cluster } = leader;
  const [leaderBefore, clusterBefore] = [program.exactCpuSeconds(), cluster.cpuSeconds()];
  const rates = await Promise.all(servers.map((server) => load(server, settings)));

  const count = sum(rates.map((rate) => rate.count));
  return {
    value: sum(rates.map(({ value }) => value)),
    p99Ms: Math.max(...rates.map(({ p99Ms }) => p99Ms)),
    concurrency: settings.concurrency,
    leaderUs: (1e6 * (program.exactCpuSeconds() - leaderBefore)) / count,
    cpuUs: (1e6 * (cluster.cpuSeconds() - clusterBefore)) / count,
  };
}

/**
 * Like `loadServers`, but halves the concurrency until every server meets the p99.
 *
 * @throws if even one request at a time is too slow
 */
export const loadWithinP99: typeof loadServers = async (load, targets, settings) => {
  for (let { concurrency } = settings; concurrency >= 1; concurrency >>= 1) {
    const rate = await loadServers(load, targets, { ...settings, concurrency });
    if (rate.p99Ms <= settings.p99Ms) return rate;
  }
  throw new Error(`no load has a p99 within ${settings.p99Ms} ms`);
};
