/**
 * Measures one round of R13 for one program, in a new cluster. It has a long warm-up, because a
 * cluster in production has run for a while: its caches are filled, its heaps have grown, and V8
 * has compiled the code.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { assertNotStarved, SINGLE } from "../harness/at-same-time.mjs";
import { countWrites } from "../harness/processes.mjs";
import { percentile, sum } from "../harness/statistics.mjs";
import { Load } from "./load.mjs";
import { SecureCluster } from "./secure-cluster.mjs";
import { DEFAULT_SETTINGS, sizesOf, startMix } from "./start-mix.mjs";

const LIMIT_MS = 10_000;
/** A program must not save CPU time by running fewer checks. */
const CHECKS_MIN_SHARE = 0.85;
/** The setting that Consul recommends for production. */
const CONFIG = { performance: { raft_multiplier: 1 } };

const mean = (values) => sum(values) / values.length;

/**
 * Returns the CPU time in percent of a core, the mean resident memory of one agent, and the time
 * from a change to its last watcher. `counts` has the writes of the leader, a follower and a client
 * agent.
 *
 * @param options.command the program, and its arguments before `agent`
 * @param options.directory for the data of the servers, and the logs
 * @param options.schedule see `atSameTime`
 * @throws if a request fails, or an answer is wrong or missing
 */
export async function measureMix(options) {
  const settings = { ...DEFAULT_SETTINGS, schedule: SINGLE, ...options };
  Object.assign(settings, sizesOf(settings.size));
  const cluster = new SecureCluster({ config: CONFIG, ...settings });
  let fail;
  const failed = new Promise((_, reject) => (fail = (text) => reject(new Error(`R13: ${text}`))));
  const load = new Load({ limitMs: LIMIT_MS, onError: fail, onIncomplete: fail, onWrong: fail });
  try {
    return await Promise.race([failed, measure(cluster, load, settings)]);
  } finally {
    load.stop();
    await cluster.stop();
  }
}

async function measure(cluster, load, settings) {
  const { services } = await settings.schedule.alone(async () => {
    await cluster.start();
    return startMix(cluster, load, settings);
  });
  await settings.schedule.together();
  await sleep(settings.warmUpSeconds * 1000);
  const figures = await measureRound(cluster, load, services, settings);
  await load.drain();
  assertNotStarved(figures.p50Ms);
  return figures;
}

async function measureRound(cluster, load, services, settings) {
  const { servers, clients, agents } = cluster;
  const leader = await cluster.findLeader();
  const readCpu = () => new Map(agents.map((agent) => [agent, agent.program.cpuSeconds()]));
  const [startedAt, before, ownBefore] = [performance.now(), readCpu(), process.cpuUsage()];
  const kinds = [leader, servers.find((server) => server !== leader), clients[0]];
  const readWrites = countWrites(kinds.map(({ program }) => program));
  const memory = [];
  load.latenciesMs = [];
  services.checkCount = 0;
  for (let second = 0; second < settings.seconds; second += 1) {
    await sleep(1000);
    memory.push([servers, clients].map((group) => mean(group.map((a) => a.program.residentMB()))));
  }
  const [seconds, after] = [(performance.now() - startedAt) / 1000, readCpu()];
  const { user, system } = process.cpuUsage(ownBefore);
  const checksShare = services.checkCount / (services.checksPerSecond * seconds);
  if (checksShare < CHECKS_MIN_SHARE) throw new Error(`R13: only ${checksShare} of the checks ran`);

  const cpuOf = (group) => (100 * sum(group.map((a) => after.get(a) - before.get(a)))) / seconds;
  return {
    cpu: cpuOf(agents),
    leaderCpu: cpuOf([leader]),
    followerCpu: cpuOf(servers.filter((server) => server !== leader)) / (servers.length - 1),
    clientCpu: cpuOf(clients) / clients.length,
    loadCpu: (user + system) / 1e4 / seconds,
    serverMB: mean(memory.map(([server]) => server)),
    clientMB: mean(memory.map(([, client]) => client)),
    p50Ms: percentile(load.latenciesMs, 50),
    p99Ms: percentile(load.latenciesMs, 99),
    changes: load.latenciesMs.length,
    counts: readWrites(load.latenciesMs.length),
  };
}
