/**
 * Rolls out random good and bad settings during leader changes, partitions, agent crashes and
 * killed wrappers.
 *
 * @module-tag extended
 */
import { expect } from "vitest";
import type { SimWrapper } from "../../../src/cli/run/testkit.ts";
import { every } from "../../../src/platform/index.ts";
import { testSeeds } from "../harness/seed-tests.ts";
import { startOrdersCluster, type OrdersCluster } from "./orders-cluster.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const STEP_COUNT = 8;
/** Longer than any turn. */
const LONG_FAULT_MS = 40_000;
/** Long enough for gossip to reconnect, for a second trial, and for a whole rollout. */
const RECOVERY_MS = 400_000;

/** Starts a random fault, and returns the function that ends it. */
function startFault(cluster: OrdersCluster, pick: <T>(items: readonly T[]) => T): () => void {
  const { world, servers, clients, wrappers } = cluster;
  const running = wrappers.filter(({ isRunning }) => isRunning);
  const holder = running.find(({ log }) => /Draining|Starting/.test(log.slice(-60)));
  const victim = pick([holder, undefined]) ?? (running.length > 0 ? pick(running) : undefined);
  const client = clients.find(({ host }) => host === victim?.options.host) ?? pick(clients);
  const leader = servers.find(({ isLeader }) => isLeader) ?? pick(servers);

  const crash = (agent: SimAgent) => {
    if (!agent.isUp) return () => {};
    agent.crash();
    return () => void agent.start();
  };
  const isolate = (agent: SimAgent) => {
    const others = [...servers, ...clients].filter((one) => one !== agent).map(({ host }) => host);
    const partition = world.network.links.partition([agent.host], others);
    return () => partition[Symbol.dispose]();
  };
  const kill = () => {
    victim?.kill();
    return () => void (victim && cluster.restart(victim));
  };
  return pick([
    () => crash(leader),
    () => isolate(leader),
    () => crash(client),
    () => isolate(client),
    kill,
  ])();
}

/** A starting instance takes no turn, and has no callers to lose. */
const hasStarted = ({ isRunning, log }: SimWrapper): boolean =>
  isRunning && log.includes("is healthy");

/** @returns the number of times that an instance has tried bad settings in a turn */
async function simulate(seed: number): Promise<number> {
  const size = { serverCount: 3, clientCount: 3 };
  await using cluster = await startOrdersCluster({ seed: `rollouts ${seed}`, ...size });
  const { clock, wrappers } = cluster;
  const random = cluster.world.random.fork("faults");
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random.float() * items.length)] as T;
  const report = (): string => [`seed ${seed}`, ...wrappers.map(({ log }) => log)].join("\n");
  for (let count = pick([2, 3, 4]); count > 0; count -= 1) cluster.start();
  await clock.run(4000);

  let mostOutCount = 0;
  using _sampler = every(clock, 90, () => {
    const out = wrappers.filter((one) => one.servedMode === undefined && hasStarted(one));
    mostOutCount = Math.max(mostOutCount, out.length);
  });

  // Faults overlap with each other and with the writes, and some outlast a turn.
  let [faultCount, mode] = [0, "v1"];
  for (let step = 0; step < STEP_COUNT; step += 1) {
    if (step === 0 || random.chance(0.6)) {
      mode = pick(["crash", "sick", "v1", `v${step + 2}`]);
      await cluster.set("mode", `${mode}\n`);
    }
    await clock.run(random.between(900, 4000));
    if (faultCount >= 2) continue;

    const end = startFault(cluster, pick);
    faultCount += 1;
    clock.after(random.chance(0.1) ? LONG_FAULT_MS : random.between(200, 6000), () => {
      end();
      faultCount -= 1;
    });
  }
  await cluster.waitFor(() => faultCount === 0);

  const outcome = await waitForOutcome(cluster, mode);
  expect(outcome, report()).toMatch(mode.startsWith("v") ? /^(applied|rejected)$/ : /^rejected$/);
  expect(mostOutCount, report()).toBeLessThan(2);
  return report().split("Going back").length - 1;
}

/**
 * Restarts exited wrappers as systemd would, until all apps serve, and either run the mode or
 * publish its rejection. A good mode may be rejected only because instances were killed.
 */
async function waitForOutcome(cluster: OrdersCluster, mode: string): Promise<string> {
  let last = "";
  for (let waitedMs = 0; waitedMs < RECOVERY_MS; waitedMs += 2000) {
    const latest = cluster.wrappers;
    for (const one of latest) if (!one.isRunning) cluster.restart(one);
    await cluster.clock.run(2000);
    if (!latest.every((one) => hasStarted(one) && one.servedMode !== undefined)) continue;

    const { state, text } = await cluster.rollout();
    const isJustified = !mode.startsWith("v") || /interrupted|abruptly/.test(text);
    if (state === "applied" && latest.every((one) => one.servedMode === mode)) return state;
    if (state === "rejected" && isJustified && (await cluster.problems()).includes(text)) {
      return state;
    }
    last = text;
  }
  return `unfinished: ${last}`;
}

testSeeds(
  "bad settings take out one instance at most, and every rollout finishes or is reported",
  { fixed: 5, random: 100 },
  async ({ from, count }) => {
    let failedTrialCount = 0;
    for (let seed = from; seed < from + count; seed += 1) failedTrialCount += await simulate(seed);
    expect(failedTrialCount).toBeGreaterThanOrEqual(Math.floor(count / 2));
  },
);
