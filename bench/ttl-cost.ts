/**
 * Compares the CPU time of a TTL update that changes only the expiry with the previous release.
 * The time is that of a client agent and its server together. Needs Linux and a quiet machine.
 *
 *     npm run bundle && npx node bench/ttl-cost.ts [ROUNDS]
 */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import {
  buildPreviousRelease,
  PREVIOUS_RELEASE,
} from "../test/interop/cluster/previous-release.ts";
import { COMMAND_LINE_FLAGS } from "../src/platform/node/v8-settings.ts";
import { AgentPair, send } from "./harness/agent-pair.ts";
import { median, sum } from "./harness/statistics.ts";

/** Expiries are in seconds. Each check's updates are further apart, so each changes its file. */
const CHECK_COUNT = 100;
const INTERVAL_MS = 11;
const WARM_UP_COUNT = 200;
const MEASURED_COUNT = 300;

const ROOT = join(import.meta.dirname, "..");

async function update({ client }: AgentPair, count: number) {
  for (let i = 0; i < count; i++) {
    const path = `/v1/agent/check/pass/ttl-${i % CHECK_COUNT}`;
    await Promise.all([send(client, "PUT", path), sleep(INTERVAL_MS)]);
  }
}

/** Starts new agents, and returns their microseconds per update. */
async function measure(checkout: string) {
  // The system's temporary directory may be in memory, where a sync costs nothing.
  const pair = new AgentPair(join(ROOT, ".cache"));
  const launcher = join(checkout, "bin/launch.cjs");
  for (const agent of pair.agents) {
    pair.spawn(agent, [process.execPath, ...COMMAND_LINE_FLAGS, launcher]);
  }
  await pair.prepare(CHECK_COUNT);
  await update(pair, WARM_UP_COUNT);

  const cpuSeconds = () => sum(pair.agents.map(({ program }) => program.exactCpuSeconds()));
  const before = cpuSeconds();
  await update(pair, MEASURED_COUNT);
  const seconds = cpuSeconds() - before;
  await pair.stop();
  return Math.round((seconds * 1e6) / MEASURED_COUNT);
}

const { version } = PREVIOUS_RELEASE;
const checkouts = { current: ROOT, previous: join(await buildPreviousRelease(), "../..") };
const builds = ["current", "previous"] as const;
const ratios: number[] = [];
for (let round = 1; round <= Number(process.argv[2] ?? 5); round++) {
  const costs = { current: NaN, previous: NaN };
  for (const build of round % 2 === 0 ? builds : builds.toReversed()) {
    costs[build] = await measure(checkouts[build]);
  }
  ratios.push(costs.current / costs.previous);
  console.log(`Round ${round}: ${costs.current} µs now, ${costs.previous} µs in ${version}`);
}
console.log(`Median ratio of a TTL update's CPU time to ${version}: ${median(ratios).toFixed(2)}`);
