/** Measures the agents of a long run from outside, in the same way for both products. */
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { sum } from "../harness/statistics.ts";
import type { SecureAgent } from "../mix/secure-agent.ts";
import type { SecureCluster } from "../mix/secure-cluster.ts";
import type { AgentSample } from "./samples.ts";

const ANSWER_MS = 8000;
const BLOCK_BYTES = 512;

/** Returns the result, or undefined if it fails or is late. */
export const ifPrompt = <T>(result: Promise<T>) =>
  Promise.race([result.catch(() => undefined), sleep(ANSWER_MS, undefined)]);

/**
 * Returns the figures of the agents that are running, by their names.
 *
 * @param minuteMs the length of a minute of the run
 */
export async function measureAgents(cluster: SecureCluster, minuteMs: number) {
  const entries = await Promise.all(
    cluster.agents.map(async (agent) => {
      const heapMB = await ifPrompt(readHeapMB(cluster, agent));
      const { program } = agent;
      try {
        const sample: AgentSample = {
          uptimeMinutes: (performance.now() - program.startedAt) / minuteMs,
          privateMB: program.privateMB(),
          heapMB,
          openFiles: readdirSync(`/proc/${program.pid}/fd`).length,
          diskMB: diskBytesOf(cluster.dataDirectoryOf(agent)) / 1e6,
        };
        return Number.isNaN(sample.privateMB) ? [] : [[agent.name, sample] as const];
      } catch {
        // The process has just been killed, or has deleted a directory that was being listed.
        return [];
      }
    }),
  );
  return Object.fromEntries(entries.flat());
}

async function readHeapMB(cluster: SecureCluster, agent: SecureAgent) {
  type Metrics = { Gauges: { Name: string; Value: number }[] };
  const { Gauges } = await cluster.manage<Metrics>("GET", "/v1/agent/metrics", "", agent);
  const gauge = Gauges.find(({ Name }) => Name.endsWith(".runtime.alloc_bytes"));
  return gauge && gauge.Value / 1e6;
}

/** Returns the space that the files in a directory occupy. */
function diskBytesOf(directory: string) {
  const names = readdirSync(directory, { recursive: true, encoding: "utf8" });
  const files = names.map((name) => statSync(join(directory, name), { throwIfNoEntry: false }));
  return BLOCK_BYTES * sum(files.map((file) => file?.blocks ?? 0));
}
