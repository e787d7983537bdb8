/**
 * Runs one simulation for each seed. Prints the violations, with the failing run shrunk, and exits
 * with 1 if there are any.
 *
 *     npm run sim -- --seeds 20000             Raft clusters, from a random seed on
 *     npm run sim -- --seeds 1 --from 4711     repeats one seed
 *     npm run sim -- --seeds 20000 --cores     bare Raft cores
 *     npm run sim -- --seeds 5000 --restarts   bare Raft cores whose leaders restart quickly
 *     npm run sim -- --seeds 10000 --reads     Raft clusters whose clients read on followers and nonvoters
 *     npm run sim -- --seeds 5000 --damage     Raft clusters with damaged and lost files, lost folders, exceptions and hung disks
 *     npm run sim -- --seeds 3000 --restores   Raft clusters with restores, slow followers, removals of dead servers and damage
 *     npm run sim -- --seeds 500 --datacenters datacenters of complete agents
 *     npm run sim -- --seeds 500 --damaged-datacenters  the same with damage, full heaps, a full quota and cut ports
 *     npm run sim -- --seeds 20000 --locks     datacenters whose clients write with fencing numbers
 *     npm run sim -- --seeds 1000 --hostile    datacenters with a hostile peer, 100 short runs each
 *     npm run sim -- --seeds 300 --certificates datacenters whose certificates expire, are replaced and removed
 *     npm run sim -- --seeds 3000 --operator   an operator who adds, reboots, replaces and removes servers
 *     npm run sim -- … --operator --logs       also prints the logs of the agents of a failing run
 *     npm run sim -- … --workers 4             number of threads; default 1
 *     npm run sim -- … --stop-after 1          stops after this number of violations; default: never
 *     npm run sim -- --mutants                 prints the first seed that detects each deliberate bug; also with --damage
 *     npm run sim -- --weaknesses              the same for deliberate weaknesses, with hostile peers or certificates
 *     npm run sim -- --explore                 explores all states of a few cores within bounds
 */
import { randomInt } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import { rolldown, type Plugin } from "rolldown";
import type * as Simulations from "../../test/sim/index.ts";
import type { Weakness } from "../../test/sim/security/hostile-weaknesses.ts";

const HOUR_MS = 3_600_000;
const PROGRESS_EVERY_MS = 60_000;
/** A bug counts as undetected after this number of seeds. */
const MUTANT_SEEDS_MAX = 10_000;
/** Datacenters that must find a weakness. */
const WEAKNESS_SEEDS_MAX = 20;
/** Small enough for exact integers after additions. */
const SEED_MAX = 2 ** 40;

/** The options that select a simulation. Without one, it is "clusters". */
const KIND_OPTIONS = [
  "cores",
  "restarts",
  "reads",
  "damage",
  "restores",
  "datacenters",
  "damaged-datacenters",
  "locks",
  "hostile",
  "certificates",
  "operator",
] as const;
type Kind = (typeof KIND_OPTIONS)[number] | "clusters";

/** The result of one simulation. */
interface Outcome {
  readonly violation: string | undefined;
  readonly simulatedMs: number;
  readonly operations: number;
  readonly elections: number;
  /** The settings that the seed has drawn. */
  readonly swarm?: unknown;
  readonly timeline?: readonly string[];
}

type Simulate = (options: { seed: number; keepsLogs: boolean }) => Outcome | Promise<Outcome>;

/** The message of a worker about one seed. */
interface SeedResult extends Omit<Outcome, "swarm" | "timeline"> {
  readonly seed: number;
  /** The description of a failing run, shrunk if its simulation can do that. */
  shrunk: string;
}

/** The seeds of one worker: `from`, and then each `stride`th seed below `end`. */
interface WorkerTask {
  /** The path of the bundled simulations. */
  readonly program: string;
  readonly kind: Kind;
  readonly keepsLogs: boolean;
  readonly from: number;
  readonly stride: number;
  readonly end: number;
}

interface SeedsOptions extends Pick<WorkerTask, "program" | "kind" | "from"> {
  readonly count: number;
  readonly workers: number;
  /** The number of violations after which the run stops. */
  readonly stopAfter: number;
  readonly keepsLogs?: boolean;
}

const importSimulations = (program: string): Promise<typeof Simulations> => import(program);

let bundleCount = 0;

if (isMainThread) await main();
else await work(workerData);

async function main() {
  const { values } = parseArgs({
    options: {
      seeds: { type: "string", default: "100" },
      from: { type: "string" },
      workers: { type: "string", default: "1" },
      cores: { type: "boolean", default: false },
      restarts: { type: "boolean", default: false },
      reads: { type: "boolean", default: false },
      datacenters: { type: "boolean", default: false },
      damage: { type: "boolean", default: false },
      "damaged-datacenters": { type: "boolean", default: false },
      restores: { type: "boolean", default: false },
      locks: { type: "boolean", default: false },
      hostile: { type: "boolean", default: false },
      certificates: { type: "boolean", default: false },
      operator: { type: "boolean", default: false },
      logs: { type: "boolean", default: false },
      weaknesses: { type: "boolean", default: false },
      "stop-after": { type: "string", default: "Infinity" },
      mutants: { type: "boolean", default: false },
      explore: { type: "boolean", default: false },
    },
  });
  const count = Number(values.seeds);
  const from = values.from === undefined ? randomInt(SEED_MAX) : Number(values.from);
  const workers = Number(values.workers);
  const stopAfter = Number(values["stop-after"]);
  const isUsable = [count, from, workers].every(Number.isSafeInteger) && stopAfter >= 1;
  if (!isUsable || count < 1 || workers < 1) {
    console.error(
      "usage: npm run sim -- --seeds <count> [--from <seed>] [--workers <count>] [--stop-after <count>] " +
        "[--cores | --restarts | --reads | --damage | --restores | --datacenters | --damaged-datacenters | --locks | --hostile | --certificates | --operator [--logs]]",
    );
    process.exit(2);
  }
  const directory = mkdtempSync(join(tmpdir(), "rollcall-sim-"));
  try {
    const program = await bundle(directory);
    if (values.mutants) await runMutants(program, kindOf(values));
    else if (values.explore) await runExploration(program);
    else if (values.weaknesses) await runWeaknesses(program, directory, kindOf(values));
    else {
      const kind = kindOf(values);
      const options = { count, from, workers, stopAfter, keepsLogs: values.logs };
      const { violations } = await runSeeds({ program, kind, ...options });
      process.exitCode = violations > 0 ? 1 : 0;
    }
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** @returns the selected simulation; default: "clusters" */
function kindOf(values: Partial<Record<Kind, boolean>>): Kind {
  return KIND_OPTIONS.find((kind) => values[kind]) ?? "clusters";
}

/**
 * Bundles the simulation into one file, in which a line of the product can be replaced.
 *
 * @param weakness replaces a line of the product by a wrong one
 */
async function bundle(directory: string, weakness?: Weakness) {
  const input = fileURLToPath(new URL("../../test/sim/index.ts", import.meta.url));
  const transform = { target: "node20" };
  const plugins = weakness === undefined ? [] : [replaceLine(weakness)];
  const bundle = await rolldown({ input, platform: "node", transform, plugins, logLevel: "warn" });
  const file = join(directory, `sim${bundleCount++}.mjs`);
  await bundle.write({ format: "esm", file, codeSplitting: false });
  await bundle.close();
  return file;
}

/**
 * @throws if the file does not contain the line exactly once: then
 *   `test/sim/security/hostile-weaknesses.ts` is outdated
 */
function replaceLine({ name, file, line, replacement }: Weakness): Plugin {
  return {
    name: "weakness",
    transform(code, id) {
      if (!id.endsWith(`/${file}`)) return undefined;
      const parts = code.split(line);
      if (parts.length !== 2) {
        throw new Error(`${name}: ${file} has ${parts.length - 1} times ${line}`);
      }
      return { code: parts.join(replacement) };
    },
  };
}

/**
 * Fails if a simulation does not find its weakness.
 *
 * @param selected "hostile" or "certificates"; default: both
 */
async function runWeaknesses(program: string, directory: string, selected: Kind) {
  const { WEAKNESSES } = await importSimulations(program);
  for (const weakness of WEAKNESSES) {
    if (selected !== "clusters" && selected !== weakness.simulation) continue;
    console.log(`\n## ${weakness.name}`);
    const changed = await bundle(directory, weakness);
    const options = { count: WEAKNESS_SEEDS_MAX, from: weakness.seed, workers: 1, stopAfter: 1 };
    const kind = weakness.simulation;
    const { violations } = await runSeeds({ program: changed, ...options, kind });
    if (violations === 0) process.exitCode = 1;
  }
}

async function runSeeds({
  program,
  count,
  from,
  workers,
  stopAfter,
  kind,
  keepsLogs = false,
}: SeedsOptions) {
  console.log(`${kind}: ${count} seeds from ${from}`);
  const startedAt = performance.now();
  const sum = { done: 0, violations: 0, simulatedMs: 0, operations: 0, elections: 0 };
  const summary = () => {
    const seconds = (performance.now() - startedAt) / 1000;
    const hours = sum.simulatedMs / HOUR_MS;
    const pace = (hours / seconds).toPrecision(2);
    return (
      `${sum.done} seeds, ${sum.violations} violations, ${hours.toFixed(1)} simulated hours in ` +
      `${seconds.toFixed(0)} s (${pace} per s), ${sum.operations} operations, ${sum.elections} elections`
    );
  };
  const progress = setInterval(() => console.log(summary()), PROGRESS_EVERY_MS);
  const onResult = (result: SeedResult) => {
    sum.done += 1;
    for (const part of ["simulatedMs", "operations", "elections"] as const) {
      sum[part] += result[part];
    }
    if (result.violation === undefined) return;
    sum.violations += 1;
    console.log(`\nseed ${result.seed}: ${result.violation}\n${result.shrunk}\n`);
    if (sum.violations >= stopAfter) for (const worker of running) void worker.terminate();
  };
  const running = Array.from({ length: Math.min(workers, count) }, (_, index) => {
    const data: WorkerTask = {
      program,
      kind,
      keepsLogs,
      from: from + index,
      stride: workers,
      end: from + count,
    };
    return new Worker(new URL(import.meta.url), { workerData: data });
  });
  await Promise.all(running.map((worker) => waitForExit(worker, onResult)));
  clearInterval(progress);
  console.log(summary());
  return sum;
}

/**
 * Prints the first seed that detects each deliberate bug, for test/sim/cluster/mutants.ts.
 *
 * @param selected such as "damage"; default: all
 */
async function runMutants(program: string, selected: Kind) {
  const { MUTANTS, findDetectingSeed, violationOf } = await importSimulations(program);
  console.log("| bug | in | seeds | seconds | detected as |\n| --- | --- | --: | --: | --- |");
  for (const mutant of MUTANTS) {
    if (selected !== "clusters" && selected !== mutant.where) continue;
    const startedAt = performance.now();
    const range = { from: 1, count: MUTANT_SEEDS_MAX };
    const found = await findDetectingSeed(range, (one) => violationOf(mutant, one));
    const { seed = MUTANT_SEEDS_MAX, violation } = found ?? {};
    const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
    const [detected] = (violation ?? "not detected").split("\n");
    console.log(`| ${mutant.name} | ${mutant.where} | ${seed} | ${seconds} | ${detected} |`);
    if (violation === undefined) process.exitCode = 1;
  }
}

/** Prints a table of the explored states. */
async function runExploration(program: string) {
  const { explore, describeBounds, GATE_BOUNDS, NIGHTLY_BOUNDS } = await importSimulations(program);
  console.log("| Start | Steps | Messages | States | Seconds |\n| --- | --- | --: | --: | --: |");
  for (const bounds of [...GATE_BOUNDS, ...NIGHTLY_BOUNDS]) {
    const before = process.cpuUsage().user;
    const { violation, trace, isDone, states } = explore(bounds);
    const seconds = ((process.cpuUsage().user - before) / 1e6).toFixed(0);
    const found = `${isDone ? "" : "more than "}${states.toLocaleString("en")}`;
    console.log(`| ${[...describeBounds(bounds), found, seconds].join(" | ")} |`);
    if (violation === undefined) continue;
    console.log(`\n${violation}\n${trace.join("\n")}\n`);
    process.exitCode = 1;
  }
}

function waitForExit(worker: Worker, onResult: (result: SeedResult) => void) {
  return new Promise((resolve, reject) => {
    worker.on("message", onResult).on("error", reject).on("exit", resolve);
  });
}

async function work({ program, kind, keepsLogs, from, stride, end }: WorkerTask) {
  const simulations = await importSimulations(program);
  const { runCertificates, runCluster, runCores, runDatacenter, runHostile } = simulations;
  const { runLocks, shrinkCluster, shrinkDatacenter } = simulations;
  const kinds: Record<
    Kind,
    { simulate: Simulate; shrink?: (options: { seed: number }) => Promise<Outcome> }
  > = {
    cores: { simulate: runCores },
    restarts: { simulate: simulations.runRestarts },
    clusters: { simulate: runCluster, shrink: shrinkCluster },
    datacenters: { simulate: runDatacenter, shrink: shrinkDatacenter },
    reads: { simulate: simulations.runReads },
    damage: { simulate: simulations.runDamagedCluster },
    restores: { simulate: simulations.runRestores },
    "damaged-datacenters": { simulate: simulations.runDamagedDatacenter },
    locks: { simulate: runLocks },
    hostile: { simulate: runHostile },
    certificates: { simulate: runCertificates },
    operator: { simulate: simulations.runOperator },
  };
  const { simulate, shrink } = kinds[kind];
  // Report unhandled errors as violations instead of exiting.
  let unhandled: string | undefined;
  const recordError = (error: unknown) =>
    (unhandled ??= `unhandled error: ${error instanceof Error ? error.stack : String(error)}`);
  process.on("unhandledRejection", recordError).on("uncaughtException", recordError);
  for (let seed = from; seed < end; seed += stride) {
    unhandled = undefined;
    // The last check of a state store throws, while the simulation stops its servers.
    const outcome = await Promise.resolve(simulate({ seed, keepsLogs })).catch(
      (error: unknown): Outcome => {
        recordError(error);
        return { violation: undefined, simulatedMs: 0, operations: 0, elections: 0 };
      },
    );
    const { simulatedMs, operations, elections } = outcome;
    const violation = outcome.violation ?? unhandled;
    const result: SeedResult = { seed, violation, simulatedMs, operations, elections, shrunk: "" };
    if (violation !== undefined && shrink !== undefined) {
      result.shrunk = `shrunk: ${describe(await shrink({ seed }))}`;
    } else if (violation !== undefined && outcome.swarm !== undefined) {
      result.shrunk = describe({ ...outcome, violation: "" });
    }
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread, not a window
    parentPort?.postMessage(result);
  }
}

/** Formats a run. */
function describe({ violation, swarm, timeline = [] }: Outcome) {
  return `${violation}\n${JSON.stringify(swarm)}\n${timeline.join("\n")}`;
}
