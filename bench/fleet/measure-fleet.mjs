/**
 * Measures one round of R14 for one program, in a new cluster: a steady phase, a deployment, and
 * the loss of a follower.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { assertNotStarved, SINGLE } from "../harness/at-same-time.mjs";
import { countWrites } from "../harness/processes.mjs";
import { percentile } from "../harness/statistics.mjs";
import { Load } from "../mix/load.mjs";
import { SecureCluster } from "../mix/secure-cluster.mjs";
import { CLIENT_PROFILES } from "./client-profiles.mjs";
import { Fleet } from "./fleet.mjs";

/**
 * Returns the figures of the phases `steady`, `deployment` and `loss`; see `measurePhase`.
 *
 * @param product with `name` and `command`
 * @param settings those of `DEFAULT_SETTINGS`, with one number as `agents`, and:
 * @param settings.directory for the data of the servers, and the logs
 * @param settings.schedule see `atSameTime`
 * @param settings.onSteady replaces the wait of the steady phase, for example to record a profile.
 *   Receives the cluster and the fleet
 * @throws if a watcher misses a change or ends with a wrong list, or if a call of the steady phase
 *   fails
 */
export async function measureFleet({ name, command }, settings) {
  const config = { performance: { raft_multiplier: settings.raftMultiplier } };
  const cluster = new SecureCluster({ command, directory: settings.directory, clients: 0, config });
  let fail;
  const failed = new Promise((_, reject) => (fail = (text) => reject(new Error(`R14: ${text}`))));
  const errors = [];
  const onError = (text) => errors.push(text);
  const load = new Load({ limitMs: 1000 * settings.limitSeconds, onError, onWrong: fail });
  const watch = (name === "rollcall" && settings.watch) || CLIENT_PROFILES[name].watch;
  const fleet = new Fleet(load, { ...CLIENT_PROFILES[name], watch }, settings.agents);
  try {
    return await Promise.race([failed, measure({ cluster, fleet, load, errors }, settings)]);
  } catch (error) {
    if (errors.length > 0) error.message += `; the last failed call: ${errors.at(-1)}`;
    throw error;
  } finally {
    load.stop();
    await cluster.stop();
  }
}

async function measure(round, settings) {
  const { cluster, fleet, load } = round;
  const { schedule = SINGLE, onSteady = () => sleep(1000 * settings.steadySeconds) } = settings;
  await logTime("started the servers", () => cluster.start());
  await logTime("filled the catalog", () => fleet.fill(cluster));
  await schedule.alone(() =>
    logTime(`connected ${settings.agents} agents`, () => fleet.connect(cluster)),
  );
  await schedule.together();
  fleet.run((settings.changes * settings.agents) / 1000);
  await sleep(1000 * settings.warmUpSeconds);

  const phases = { steady: await measurePhase(round, () => onSteady(cluster, fleet)) };
  // A program must not save CPU time by refusing calls.
  if (phases.steady.errors > 0) throw new Error("R14: calls have failed in the steady phase");
  await schedule.together();
  if (settings.replacements > 0) {
    const deploy = () => fleet.deploy(settings.replacements);
    phases.deployment = await schedule.alone(() => measurePhase(round, deploy));
    const leader = await cluster.findLeader();
    const lost = cluster.servers.findLast((server) => server !== leader);
    const lose = () => lost.program.stop().then(() => fleet.reachAllAgents());
    phases.loss = await schedule.alone(() => measurePhase(round, lose, lost));
  }
  await load.drain();
  await fleet.verify();
  // Only now have all changes of each phase ended.
  assertNotStarved(percentile(phases.steady.latenciesMs, 50));
  const summarize = ({ latenciesMs, ...figures }) => ({
    ...figures,
    changes: latenciesMs.length,
    p50Ms: percentile(latenciesMs, 50),
    p99Ms: percentile(latenciesMs, 99),
    maxMs: percentile(latenciesMs, 100),
  });
  return Object.fromEntries(Object.entries(phases).map(([id, phase]) => [id, summarize(phase)]));
}

async function logTime(done, action) {
  const startedAt = performance.now();
  await action();
  process.stderr.write(`R14: ${done} in ${Math.ceil((performance.now() - startedAt) / 1000)} s\n`);
}

/**
 * Runs `action`, and then verifies all lists. Returns for each server, the leader first: `cpu` in
 * percent of a core, and `memoryMB` as the resident memory at the end. `elections` counts new
 * terms, `errors` the calls and subscriptions that failed.
 *
 * @param lost the server that `action` stops
 */
async function measurePhase({ cluster, fleet, errors }, action, lost) {
  const leader = await cluster.findLeader();
  const servers = [leader, ...cluster.servers.filter((one) => one !== leader && one !== lost)];
  const readTerm = async () => {
    const { Stats } = await cluster.manage("GET", "/v1/agent/self", "", leader);
    return Number(Stats.raft.term);
  };
  const readCpu = () => servers.map(({ program }) => program.cpuSeconds());
  const term = await readTerm();
  const [startedAt, before, ownBefore] = [performance.now(), readCpu(), process.cpuUsage()];
  const latenciesMs = (fleet.latenciesMs = []);
  const readWrites = countWrites(servers.map(({ program }) => program));
  fleet.handshakeCount = 0;
  fleet.changeCount = 0;
  errors.length = 0;
  await action();
  const seconds = (performance.now() - startedAt) / 1000;
  const { user, system } = process.cpuUsage(ownBefore);
  fleet.latenciesMs = [];
  const figures = {
    seconds,
    latenciesMs,
    cpu: readCpu().map((after, i) => (100 * (after - before[i])) / seconds),
    loadCpu: (user + system) / 1e4 / seconds,
    memoryMB: servers.map(({ program }) => program.residentMB()),
    ...readWrites(fleet.changeCount),
    handshakes: fleet.handshakeCount,
    errors: errors.length,
    lastError: errors.at(-1),
    elections: (await readTerm()) - term,
  };
  await fleet.verify();
  return figures;
}
