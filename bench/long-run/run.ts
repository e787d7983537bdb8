/**
 * The long run: two hours of light churn on Rollcall and Consul at the same time, to show whether
 * memory follows the live data, and whether acknowledged writes survive the death of leaders.
 *
 *     CONSUL_1_16=/path/to/consul npx node bench/long-run/run.ts --out DIRECTORY
 *       [--program dist/rollcall] [--minutes 120] [--speed 1] [--snapshots 30,90]
 *
 * Without CONSUL_1_16, it runs only Rollcall. `--speed 10` puts ten minutes of churn into each
 * minute, to find a leak quickly. It exaggerates whatever agents release by age.
 *
 * `--snapshots` writes a heap snapshot of each agent at these minutes, for compare-heaps.ts. The
 * program must then be bin/launch.cjs, which is the default (`npm run bundle`). A snapshot raises
 * the private memory for good, so such a run has no verdict.
 *
 * DIRECTORY receives the logs, and each sample as soon as it is taken. publish.ts turns the samples
 * into the verdict and the chart, also for a run that is still going or was cut short.
 */
import { appendFileSync, mkdirSync, writeFileSync } from "node:fs";
import { availableParallelism, loadavg } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { required } from "../../scripts/required.ts";
import { messageOf } from "../harness/message-of.ts";
import { runCommand, type Command } from "../harness/processes.ts";
import { median } from "../harness/statistics.ts";
import { Load } from "../mix/load.ts";
import { SecureCluster } from "../mix/secure-cluster.ts";
import { disturb, makeLeader } from "./disturbances.ts";
import { commandForSnapshots, takeSnapshots } from "./heap-snapshots.ts";
import { Life, type Stage } from "./lives.ts";
import { ifPrompt, measureAgents } from "./measure.ts";
import { SHARED_AUTH_METHOD, SHARED_POLICY } from "./records.ts";
import { NO_COUNTS, SAMPLES_FILE, type Header, type ProductName, type Sample } from "./samples.ts";

const CLIENTS = 2;
const SAMPLES_PER_MINUTE = 3;
const HOLD_MINUTES = 0.5;

const { values: options } = parseArgs({
  options: {
    out: { type: "string" },
    program: { type: "string" },
    minutes: { type: "string", default: "120" },
    speed: { type: "string", default: "1" },
    snapshots: { type: "string" },
  },
});
const out = resolve(required(options.out, "--out"));
const minutes = Number(options.minutes);
const speed = Number(options.speed);
const minuteMs = 60_000 / speed;
const snapshotMinutes = options.snapshots?.split(",").map(Number) ?? [];
const snapshotDirectory = join(out, "snapshots");

function save(line: Header | Sample) {
  const round = (_: string, value: unknown) =>
    typeof value === "number" ? Math.round(100 * value) / 100 : value;
  appendFileSync(join(out, SAMPLES_FILE), `${JSON.stringify(line, round)}\n`);
}

async function prepare(product: ProductName, command: Command): Promise<Stage> {
  const directory = join(out, product);
  const cluster = new SecureCluster({ command, directory, clients: CLIENTS });
  const log = (text: string) =>
    appendFileSync(join(directory, "load.log"), `${new Date().toISOString()} ${text}\n`);
  const holdMs = HOLD_MINUTES * minuteMs;
  const stage = { cluster, counts: { ...NO_COUNTS }, delaysMs: [], holdMs, log };

  await cluster.start();
  await cluster.manage("PUT", "/v1/acl/policy", SHARED_POLICY);
  await cluster.manage("PUT", "/v1/acl/auth-method", SHARED_AUTH_METHOD);
  await makeLeader({ ...stage, counts: { ...NO_COUNTS } }, cluster.servers[0]);
  return stage;
}

/** Counts and restarts each agent that ends although the run has not killed it. */
function restartCrashedAgents({ cluster, counts, log }: Stage) {
  for (const agent of cluster.agents) {
    const { isRunning, child } = agent.program;
    if (isRunning || child.killed) continue;
    counts.crashes += 1;
    log(`CRASH: ${agent.name}: ${agent.program.endOfLog()}`);
    cluster.restart(agent).catch((error: unknown) => log(`restart failed: ${messageOf(error)}`));
  }
}

async function run(product: ProductName, stage: Stage) {
  const { cluster, counts, delaysMs, log } = stage;
  const firstTerm = await cluster.readTerm();
  const startedAt = performance.now();
  const reachMinute = (minute: number) =>
    sleep(Math.max(0, startedAt + minute * minuteMs - performance.now()));

  const measure = async (): Promise<Sample> => {
    const minute = (performance.now() - startedAt) / minuteMs;
    const [agents, term] = await Promise.all([
      measureAgents(cluster, minuteMs),
      ifPrompt(cluster.readTerm()),
    ]);
    const delays = delaysMs.splice(0);
    return {
      product,
      minute,
      load: loadavg()[0] ?? 0,
      terms: term && term - firstTerm,
      ...(delays.length > 0 && { medianDelayMs: median(delays), maxDelayMs: Math.max(...delays) }),
      counts,
      agents,
    };
  };

  const snapshot = async () => {
    for (const minute of product === "rollcall" ? snapshotMinutes : []) {
      await reachMinute(minute);
      await takeSnapshots(cluster, snapshotDirectory, minute);
    }
  };

  const load = new Load({
    onError: (text) => {
      counts.abandoned += 1;
      log(`ABANDONED: ${text}`);
    },
  });
  load.repeat("life", speed, (number) => new Life(stage, number).run());
  const disturbed = Promise.all([disturb(stage, minutes, reachMinute), snapshot()]);
  for (let count = 1; count <= minutes * SAMPLES_PER_MINUTE; count += 1) {
    await reachMinute(count / SAMPLES_PER_MINUTE);
    restartCrashedAgents(stage);
    save(await measure());
  }

  await Promise.all([load.drain(), disturbed]);
  save({ ...(await measure()), isFinal: true });
  await cluster.stop();
}

const { CONSUL_1_16: consul } = process.env;
const rollcall: Command =
  snapshotMinutes.length === 0
    ? [resolve(options.program ?? "dist/rollcall")]
    : commandForSnapshots(resolve(options.program ?? "bin/launch.cjs"), snapshotDirectory);
const programs = new Map<ProductName, Command>([["rollcall", rollcall]]);
if (consul !== undefined) programs.set("consul", [resolve(consul)]);

const versions: Header["versions"] = {};
for (const [product, program] of programs) {
  versions[product] = (await runCommand([...program, "version"])).split("\n")[0] ?? "";
}
mkdirSync(out, { recursive: true });
// The flag refuses to overwrite the samples of an earlier run.
writeFileSync(join(out, SAMPLES_FILE), "", { flag: "wx" });
save({ plannedMinutes: minutes, speed, snapshotMinutes, cores: availableParallelism(), versions });

const stages = await Promise.all(
  [...programs].map(async ([product, program]) => ({
    product,
    stage: await prepare(product, program),
  })),
);
console.log(`The clusters are ready. Samples and logs: ${out}`);
await Promise.all(stages.map(({ product, stage }) => run(product, stage)));
console.log("The run is complete.");
process.exit();
