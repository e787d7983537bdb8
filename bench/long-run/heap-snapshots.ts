/** Takes heap snapshots of the agents of a long run, for compare-heaps.ts. */
import { mkdirSync, readdirSync, renameSync } from "node:fs";
import { join } from "node:path";
import { required } from "../../scripts/required.ts";
import { COMMAND_LINE_FLAGS } from "../../src/platform/node/v8-settings.ts";
import type { Command } from "../harness/processes.ts";
import { retry } from "../mix/load.ts";
import type { SecureCluster } from "../mix/secure-cluster.ts";

/** A signal that agents otherwise ignore. */
const SIGNAL = "SIGPWR";
const LIMIT_MS = 120_000;

/** Returns a command whose agents can write snapshots. The executable accepts no flags of Node. */
export function commandForSnapshots(launcher: string, directory: string): Command {
  mkdirSync(directory, { recursive: true });
  const flags = [`--heapsnapshot-signal=${SIGNAL}`, `--diagnostic-dir=${directory}`];
  return [process.execPath, ...COMMAND_LINE_FLAGS, ...flags, "--", launcher];
}

/** Writes AGENT-MINUTE.heapsnapshot for one agent after the other. Each stalls for some seconds. */
export async function takeSnapshots(cluster: SecureCluster, directory: string, minute: number) {
  for (const agent of cluster.agents) {
    const { child, pid } = agent.program;
    // `child.kill` would mark the process as killed by the run, which would hide a crash.
    if (!child.killed) process.kill(pid, SIGNAL);
    await retry(LIMIT_MS, async () => {
      if (child.killed) return;
      const file = readdirSync(directory).find((name) => name.includes(`.${pid}.0.`));
      const path = join(directory, required(file, `the snapshot of ${agent.name}`));
      // The agent answers once the file is complete.
      await cluster.manage("GET", "/v1/agent/version", "", agent);
      renameSync(path, join(directory, `${agent.name}-${minute}.heapsnapshot`));
    });
  }
}
