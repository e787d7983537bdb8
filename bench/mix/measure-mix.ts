/**
 * Measures one round of the mix for one program, in a new cluster: soon after its start, and again
 * when it is warm.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { assertNotStarved, type Schedule } from "../harness/at-same-time.ts";
import { countWrites } from "../harness/processes.ts";
import { percentile, sum } from "../harness/statistics.ts";
import { createFailure, Load, type ChangeKind } from "./load.ts";
import type { SecureAgent } from "./secure-agent.ts";
import { SecureCluster, type SecureClusterOptions } from "./secure-cluster.ts";
import type { Services } from "./services.ts";
import { prepareMix, sizesOf, type MixSettings } from "./prepare-mix.ts";

const LIMIT_MS = 10_000;
/** A program must not save CPU time by running fewer checks. */
const CHECKS_MIN_SHARE = 0.85;
/** The setting that Consul recommends for production. */
const CONFIG = { performance: { raft_multiplier: 1 } };

/** The settings of the mix, and the program and the directory of one round. */
interface MixRound extends MixSettings, Pick<SecureClusterOptions, "command" | "directory"> {
  readonly schedule: Schedule;
  readonly round: number;
}

const mean = (values: readonly number[]) => sum(values) / values.length;

/**
 * Returns the CPU time in percent of a core, the mean memory of one agent, and the time
 * from a change to its last watcher. `counts` has the writes of the leader, a follower and a client
 * agent. `first` and `warm` each have these figures.
 *
 * @throws if a request fails, or an answer is wrong or missing
 */
export async function measureMix(settings: MixRound) {
  const cluster = new SecureCluster({ ...settings, ...sizesOf(settings.size), config: CONFIG });
  const { failed, fail } = createFailure("mix");
  const load = new Load({ limitMs: LIMIT_MS, onError: fail, onIncomplete: fail, onWrong: fail });
  try {
    return await Promise.race([failed, measure(cluster, load, settings)]);
  } finally {
    load.stop();
    await cluster.stop();
  }
}

async function measure(cluster: SecureCluster, load: Load, settings: MixRound) {
  const { services, run } = await settings.schedule.alone(async () => {
    await cluster.start();
    return prepareMix(cluster, load, sizesOf(settings.size));
  });

  // A product whose load started earlier would be warmer, and need up to a tenth less CPU time.
  await settings.schedule.together();
  run(settings.round);
  const warmAt = performance.now() + settings.warmAfterSeconds * 1000;

  const measureAfter = async (delayMs: number) => {
    await sleep(Math.max(0, delayMs));
    const figures = await measureRound(cluster, load, services, settings);
    assertNotStarved(figures.p50Ms);
    return figures;
  };
  const first = await measureAfter(settings.warmUpSeconds * 1000);
  const warm =
    settings.warmAfterSeconds > 0 ? await measureAfter(warmAt - performance.now()) : undefined;

  await load.drain();
  return { first, warm };
}

async function measureRound(
  cluster: SecureCluster,
  load: Load,
  services: Services,
  settings: MixRound,
) {
  const { servers, clients, agents } = cluster;
  const leader = await cluster.findLeader();
  const readCpu = () => new Map(agents.map((agent) => [agent, agent.program.cpuSeconds()]));
  const [startedAt, before, ownBefore] = [performance.now(), readCpu(), process.cpuUsage()];
  const followers = servers.filter((server) => server !== leader);
  const kinds = [leader, ...followers.slice(0, 1), ...clients.slice(0, 1)];
  const readWrites = countWrites(kinds.map(({ program }) => program));
  const memoryOf = (group: readonly SecureAgent[]) => ({
    residentMB: mean(group.map(({ program }) => program.residentMB())),
    privateMB: mean(group.map(({ program }) => program.privateMB())),
  });
  const memory = [];
  const msByKind: Record<ChangeKind, number[]> = { key: [], lock: [], service: [] };
  load.latenciesMs = [];
  load.onChange = (kind, latencyMs) => msByKind[kind].push(latencyMs);
  services.checkCount = 0;
  for (let second = 0; second < settings.seconds; second += 1) {
    await sleep(1000);
    memory.push({ server: memoryOf(servers), client: memoryOf(clients) });
  }
  const [seconds, after] = [(performance.now() - startedAt) / 1000, readCpu()];
  const { user, system } = process.cpuUsage(ownBefore);
  const checksShare = services.checkCount / (services.checksPerSecond * seconds);
  if (checksShare < CHECKS_MIN_SHARE) throw new Error(`mix: only ${checksShare} of the checks ran`);

  const cpuOf = (group: readonly SecureAgent[]) =>
    (100 * sum(group.map((a) => (after.get(a) ?? NaN) - (before.get(a) ?? NaN)))) / seconds;
  return {
    cpu: cpuOf(agents),
    leaderCpu: cpuOf([leader]),
    followerCpu: cpuOf(followers) / followers.length,
    clientCpu: cpuOf(clients) / clients.length,
    loadCpu: (user + system) / 1e4 / seconds,
    serverMB: mean(memory.map(({ server }) => server.residentMB)),
    serverPrivateMB: mean(memory.map(({ server }) => server.privateMB)),
    clientMB: mean(memory.map(({ client }) => client.residentMB)),
    clientPrivateMB: mean(memory.map(({ client }) => client.privateMB)),
    p50Ms: percentile(load.latenciesMs, 50),
    keyP50Ms: percentile(msByKind.key, 50),
    lockP50Ms: percentile(msByKind.lock, 50),
    serviceP50Ms: percentile(msByKind.service, 50),
    p99Ms: percentile(load.latenciesMs, 99),
    latenciesMs: [...load.latenciesMs],
    counts: readWrites(load.latenciesMs.length),
  };
}
