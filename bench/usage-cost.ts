/**
 * Measures which share of a server's CPU time the record of usage takes in the mix. Needs a build,
 * Linux's `perf`, and the right to use it.
 *
 *     npx node bench/usage-cost.ts [SECONDS] [SIZE]
 *
 * The total is the CPU time of the process on all threads, in the kernel too. The share of usage is
 * the part with one of its functions on the stack, so it lacks the collection of its garbage.
 * `perf` samples only a thread that runs. V8's own profiler samples by the wall clock, and sees
 * only the main thread.
 *
 * The default of 70 seconds includes the update that each row gets once a minute. The warm-up and
 * the default size are those of `bench/run.ts mix`.
 */
import { execFile, spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { Command } from "./harness/processes.ts";
import { Load } from "./mix/load.ts";
import { SecureCluster } from "./mix/secure-cluster.ts";
import { DEFAULT_SETTINGS, sizesOf, prepareMix } from "./mix/prepare-mix.ts";

const USAGE_FILES = /^src\/(server\/usage\/|rpc\/top\/|http\/count-response)/;
const USAGE_FUNCTIONS = new Set(["useOf"]);
/**
 * The name of a function of the bundle, such as `JS:+'end /rollcall/dist/bin/server.cjs:14786:5`.
 */
const FUNCTION = /(\w*) (\S+\/dist\/bin\/\S+\.cjs):(\d+)/;

const mapOf = (pid: number) => `/tmp/perf-${pid}.map`;
const inCheckout = (path: string) => fileURLToPath(new URL(`../${path}`, import.meta.url));
const [seconds = 70, size = DEFAULT_SETTINGS.size] = process.argv.slice(2).map(Number);
const directory = mkdtempSync(join(tmpdir(), "rollcall-usage-"));
const profile = join(directory, "perf.data");

/**
 * By chunk of the bundle: the source file of each line. The bundler marks where each file begins.
 */
const sources = new Map<string, string[]>();
function sourceOf(chunk: string, lineNumber: number) {
  if (!sources.has(chunk)) {
    const lines = readFileSync(chunk, "utf8").split("\n");
    let file = "";
    sources.set(
      chunk,
      lines.map((line) => (file = /^\/\/(?:#region)? (src\/\S+)$/.exec(line)?.[1] ?? file)),
    );
  }
  return sources.get(chunk)?.[lineNumber - 1] ?? "";
}

/**
 * Returns a test for the addresses of a process. V8 reuses the addresses of collected code, and
 * `perf` would then choose any of their names. So this reads V8's list itself, in which the last
 * entry for an address is the current one.
 */
function usageAddressesOf(pid: number) {
  const lines = readFileSync(mapOf(pid), "utf8").trim().split("\n");
  const all = lines.map((line) => {
    const [start = NaN, length = NaN] = line.split(" ", 2).map((hex) => Number.parseInt(hex, 16));
    const [, name = "", chunk, lineNumber] = FUNCTION.exec(line) ?? [];
    const file = chunk === undefined ? "" : sourceOf(chunk, Number(lineNumber));
    const isOfUsage = USAGE_FUNCTIONS.has(name) || USAGE_FILES.test(file);
    return { start, end: start + length, isOfUsage };
  });
  const ofUsage = all.filter(({ isOfUsage }) => isOfUsage);
  const known = new Map<number, boolean>();
  return (address: number) => {
    let isOfUsage = known.get(address);
    if (isOfUsage === undefined) {
      const covers = ({ start, end }: { start: number; end: number }) =>
        start <= address && address < end;
      isOfUsage = ofUsage.some(covers) && all.findLast(covers)?.isOfUsage === true;
      known.set(address, isOfUsage);
    }
    return isOfUsage;
  };
}

/**
 * Counts the samples of a process, and those of usage. `perf` prints one address per line, and an
 * empty line after each sample.
 */
async function countSamples(pid: number, isOfUsage: (address: number) => boolean) {
  const args = ["script", "--no-inline", "-i", profile, "--pid", `${pid}`, "-F", "ip"];
  const { stdout } = spawn("perf", args, { stdio: ["ignore", "pipe", "inherit"] });
  const counts = { all: 0, usage: 0 };
  /** Undefined between samples. */
  let isInside: boolean | undefined;
  for await (const line of createInterface({ input: stdout })) {
    if (line.trim() !== "") isInside ||= isOfUsage(Number.parseInt(line, 16));
    else if (isInside !== undefined) {
      counts.all += 1;
      if (isInside) counts.usage += 1;
      isInside = undefined;
    }
  }
  if (counts.usage === 0) throw new Error("The profile has no function of usage. Check FUNCTION.");
  return counts;
}

const command: Command = [
  inCheckout("node_modules/.bin/node"),
  "--max-semi-space-size=8",
  // V8 writes the names of the functions to /tmp/perf-PID.map.
  "--perf-basic-prof",
  "--interpreted-frames-native-stack",
  "--no-logfile-per-isolate",
  "--logfile=/dev/null",
  inCheckout("bin/launch.cjs"),
];
const settings = { ...sizesOf(size), command, directory };
const cluster = new SecureCluster(settings);
let problemCount = 0;
function warn(text: string) {
  problemCount += 1;
  console.error(text);
}
const load = new Load({ limitMs: 30_000, onError: warn, onIncomplete: warn, onWrong: warn });
try {
  await cluster.start();
  (await prepareMix(cluster, load, settings)).run();
  await sleep(DEFAULT_SETTINGS.warmUpSeconds * 1000);
  const pids = cluster.servers.map(({ program }) => program.pid).join();
  const sampling = ["record", "-N", "-B", "-e", "cpu-clock", "-F", "4000", "-g", "-p", pids];
  await promisify(execFile)("perf", [...sampling, "-o", profile, "--", "sleep", `${seconds}`]);
  // Before the report below, because its code can get the addresses of code that was sampled.
  const tests = cluster.servers.map(
    (server) => [server, usageAddressesOf(server.program.pid)] as const,
  );
  if (problemCount > 0) {
    console.log(`The load had ${problemCount} problems, so this is not the mix.`);
  }
  const leader = await cluster.findLeader();
  const { Edges } = await cluster.manage<{ Edges: unknown[] }>("GET", "/v1/usage/graph");
  for (const [server, isOfUsage] of tests) {
    const { all, usage } = await countSamples(server.program.pid, isOfUsage);
    const role = server === leader ? "leader" : "follower";
    console.log(`${role}: ${usage} of ${all} samples, ${((100 * usage) / all).toFixed(2)} %`);
  }
  console.log(`The servers have recorded ${Edges.length} edges.`);
} finally {
  load.stop();
  const pids = cluster.agents
    .filter(({ wasStarted }) => wasStarted)
    .map(({ program }) => program.pid);
  await cluster.stop();
  for (const pid of pids) rmSync(mapOf(pid), { force: true });
  rmSync(directory, { recursive: true, force: true });
}
process.exit(0);
