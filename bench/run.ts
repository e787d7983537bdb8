/**
 * `npm run bench`: measures Rollcall beside Consul, etcd and a bare Node program, in about two
 * hours. Writes the samples to bench/results.json, and generates bench/RESULTS.md, its charts,
 * and the figures of the READMEs and docs/deploy/sizing.md from that file.
 *
 *     CONSUL_1_16=/path/to/consul npx node bench/run.ts [WORKLOAD…]
 *
 * With names of workloads (bench/workloads/), it replaces only their samples. The options:
 *
 * - `--headline`: measures only the ten rows that begin the page, which takes about 15 minutes. It
 *   prints them, and saves them only with `--output`.
 * - `--rows ID,ID`: measures only these rows, and also saves them only with `--output`.
 * - `--rounds N`: default 3, or that of the workload. The pages call fewer rounds a trial.
 * - `--program PATH`: the executable of Rollcall. The default is dist/rollcall.
 * - `--set NAME=VALUE`: changes a size, a rate or a duration in the `settings` of a workload.
 * - `--without NAME`: omits consul, etcd or bare.
 * - `--output DIRECTORY`: reads and writes the results there, instead of in the checkout.
 * - `--pages`: only generates the pages.
 *
 * Needs Linux, wrk and dnsperf. The data directories are in TMPDIR, or else in /var/tmp, which must
 * be on a disk. `small` and `scale-out` need permission to create control groups, and `wan` needs
 * root, perl and /dev/net/tun.
 */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { cpus, release, totalmem } from "node:os";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { HOST, nodeProgram } from "../scripts/build/node-programs.ts";
import { nonEmpty, required } from "../scripts/required.ts";
import type { Command } from "./harness/processes.ts";
import {
  samplesOf,
  type Entry,
  type Results,
  type Run,
  type SavedSample,
} from "./harness/results.ts";
import type { Product, ProductName, Settings, Workload } from "./harness/workload.ts";
import { chart } from "./pages/chart.ts";
import { FULL_ROUNDS, trialWarning } from "./pages/comparison.ts";
import { growthChart } from "./pages/growth-chart.ts";
import { readmePage, READMES } from "./pages/readme-pages.ts";
import { HEADLINE_ROWS, headlineTable, resultsPage } from "./pages/results-page.ts";
import { scaleOutChart } from "./pages/scale-out.ts";
import { sizingPage } from "./pages/sizing-page.ts";
import { WORKLOADS } from "./workloads/index.ts";

const inCheckout = (path: string) => fileURLToPath(new URL(`../${path}`, import.meta.url));
const { values: options, positionals: selected } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: "string" },
    program: { type: "string", default: inCheckout("dist/rollcall") },
    headline: { type: "boolean" },
    rows: { type: "string" },
    set: { type: "string", multiple: true, default: [] },
    without: { type: "string", multiple: true, default: [] },
    output: { type: "string" },
    pages: { type: "boolean" },
  },
});
const RESULTS = "bench/results.json";
const rowIds = options.headline ? Object.keys(HEADLINE_ROWS) : options.rows?.split(",");
/** Some rows of a workload must not replace all of its published ones. */
const output = options.output ?? (rowIds === undefined ? inCheckout("") : undefined);

function write(path: string, text: string) {
  if (output === undefined) return;
  mkdirSync(dirname(join(output, path)), { recursive: true });
  writeFileSync(join(output, path), text);
}

function writePages(results: Results) {
  write("bench/RESULTS.md", resultsPage(results));
  write("docs/drawings/benchmark.svg", chart(results));
  if (results.growth) write("docs/drawings/growth.svg", growthChart(results.growth));
  const scaleOut = results["scale-out"];
  if (scaleOut) write("docs/drawings/scale-out.svg", scaleOutChart(scaleOut));
  write(
    "docs/deploy/sizing.md",
    sizingPage(results, readFileSync(inCheckout("docs/deploy/sizing.md"), "utf8")),
  );
  for (const readme of READMES) {
    write(readme.path, readmePage(results, readme, readFileSync(inCheckout(readme.path), "utf8")));
  }
}

function readResults(): Results {
  if (output === undefined) return {};
  const file = join(output, RESULTS);
  return existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : {};
}

/** Puts each sample, and each other object without objects in it, on one line. */
const formatJson = (value: Results) =>
  `${JSON.stringify(value, undefined, 1).replace(/\{\n[^{}]*\}/g, (object) => object.replace(/\n */g, " "))}\n`;

function exitWith(message: string): never {
  process.stderr.write(`${message}\n`);
  process.exit(2);
}

const outputOf = (program: string, ...args: string[]) =>
  execFileSync(program, args, { encoding: "utf8", cwd: inCheckout("") }).trim();

const findConsul = () =>
  process.env.CONSUL_1_16 ?? exitWith("Set CONSUL_1_16 to the program of Consul 1.16.4.");

function findProducts() {
  const finders: [ProductName, () => Command][] = [
    ["rollcall", () => [resolve(options.program)]],
    ["consul", () => [resolve(findConsul())]],
    ["etcd", () => [join(outputOf("bash", "scripts/test/peers.sh", "etcd"), "etcd")]],
    ["bare", () => [nodeProgram(HOST), inCheckout("bench/harness/bare-agent.mjs")]],
  ];
  const omitted = options.headline ? [...options.without, "etcd", "bare"] : options.without;
  return finders
    .filter(([name]) => !omitted.includes(name))
    .map(([name, find]) => {
      const command = find();
      if (!existsSync(command[0])) exitWith(`The program of ${name} is missing: ${command[0]}`);
      const flag = name === "etcd" || name === "bare" ? "--version" : "version";
      const version = /\d+\.\d+\.\d+/.exec(outputOf(command[0], flag))?.[0];
      return { name, command, version: required(version, `the version of ${name}`) };
    });
}

/**
 * Returns the words before a command that give it a network namespace with only loopback; none
 * without the privilege.
 */
function findIsolation() {
  const words: Command = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "-"];
  return spawnSync(words[0], [...words.slice(1), "true"]).status === 0 ? words : [];
}

/**
 * Returns the CPU seconds so far of all but this process and its finished descendants. Only user
 * mode counts, since the threads of the kernel also work for the benchmark. In a virtual machine,
 * so does the steal time, in which the host ran something else although this machine had work.
 */
function otherCpuSeconds() {
  const numbers = (text: string) => text.trim().split(/\s+/).map(Number);
  const machine = numbers(readFileSync("/proc/stat", "latin1"));
  // proc_stat(5) lists the columns.
  const { 1: user = NaN, 2: nice = NaN, 8: steal = NaN } = machine;
  const [own = NaN, , descendants = NaN] = numbers(
    readFileSync("/proc/self/stat", "latin1").split(") ").pop() ?? "",
  ).slice(11);
  return (user + nice + steal - own - descendants) / 100;
}

/** Returns the settings of a workload with the values of `--set`; undefined if it has none. */
function settingsOf({ name, settings }: Workload): Settings | undefined {
  if (settings === undefined && options.set.length === 0) return undefined;
  const changed = options.set.map((text): [string, string | number] => {
    const [key = "", value = ""] = text.split("=");
    const type = typeof settings?.[key];
    if (type === "string") return [key, value];
    if (type === "number" && Number.parseFloat(value) >= 0) return [key, Number.parseFloat(value)];
    return exitWith(
      `--set ${text}: the defaults of ${name} are ${JSON.stringify(settings ?? {})}.`,
    );
  });
  return { ...settings, ...Object.fromEntries(changed) };
}

/** Runs a workload in its own process group, and returns its entry of the results. */
async function runWorkload(
  workload: Workload,
  allProducts: readonly Product[],
  run: Run,
): Promise<Entry> {
  const { name, rows, limitSeconds, compares = [], fullRounds = FULL_ROUNDS } = workload;
  const rounds = Number(options.rounds ?? fullRounds);
  const settings = settingsOf(workload);
  const products = allProducts.filter((one) =>
    ["rollcall", "consul", ...compares].includes(one.name),
  );
  const parent = mkdtempSync(join(process.env.TMPDIR ?? "/var/tmp", "rollcall-bench-"));
  const [directory, samplesFile] = [join(parent, "data"), join(parent, "samples")];
  mkdirSync(directory);
  writeFileSync(samplesFile, "");
  const task = JSON.stringify({ name, products, rounds, directory, settings, rowIds, samplesFile });
  const [program, ...args] = nonEmpty([
    ...findIsolation(),
    nodeProgram(HOST),
    // The generator of the fleet allocates much, and so needs a larger young generation.
    "--max-semi-space-size=64",
    inCheckout("bench/harness/run-workload.ts"),
    task,
  ]);
  const [start, otherBefore] = [performance.now(), otherCpuSeconds()];
  const child = spawn(program, args, { stdio: ["ignore", "inherit", "inherit"], detached: true });
  const kill = () => spawnSync("sh", ["-c", `kill -9 -${child.pid}`]);
  const cleanUp = () => {
    kill();
    rmSync(parent, { recursive: true, force: true, maxRetries: 5 });
  };
  process.on("exit", cleanUp);
  const timer = setTimeout(kill, (1000 * limitSeconds * Math.max(rounds, fullRounds)) / fullRounds);
  const [status] = await once(child, "exit");
  clearTimeout(timer);
  const seconds = Math.ceil((performance.now() - start) / 1000);
  const otherCores = Math.max(
    0,
    Math.round((100 * (otherCpuSeconds() - otherBefore)) / seconds) / 100,
  );
  const lines = readFileSync(samplesFile, "utf8").split("\n").slice(0, -1);
  process.off("exit", cleanUp);
  cleanUp();

  const entry: Entry = {
    run,
    rounds,
    fullRounds,
    settings,
    rowIds,
    seconds,
    otherCores,
    error: undefined,
    rows: {},
  };
  if (status !== 0) entry.error = `crashed, or reached its time limit, after ${seconds} s`;
  for (const line of lines) {
    const { row, product, ...sample }: SavedSample = JSON.parse(line);
    if (row === undefined || product === undefined) entry.error = sample.error;
    else {
      const { unit } = required(rows[row], `the row ${row}`);
      ((entry.rows[row] ??= { unit })[product] ??= []).push(sample);
    }
  }
  return entry;
}

const hasFailure = ({ error, rows }: Entry) =>
  error !== undefined ||
  Object.values(rows).some((row) =>
    samplesOf(row).some(([, samples]) => samples.some((sample) => sample.error)),
  );

async function measure() {
  const rounds = Number(options.rounds ?? FULL_ROUNDS);
  const names = WORKLOADS.map(({ name }) => name);
  if (!Number.isInteger(rounds) || rounds < 1) exitWith("--rounds needs a positive number.");
  if (selected.some((name) => !names.includes(name))) {
    exitWith(`The workloads are: ${names.join(", ")}.`);
  }
  for (const tool of ["wrk", "dnsperf"]) {
    if (spawnSync(tool, ["-h"]).error) exitWith(`Install ${tool}: apt-get install wrk dnsperf`);
  }
  const products = findProducts();
  const run = {
    startedAt: new Date().toISOString(),
    commit: outputOf("git", "rev-parse", "--short=8", "HEAD"),
    versions: Object.fromEntries(products.map(({ name, version }) => [name, version])),
    machine: {
      cpu: cpus()[0]?.model ?? "unknown",
      cores: cpus().length,
      memoryGB: Math.round(totalmem() / 2 ** 30),
      linux: release(),
    },
  };
  const results = readResults();
  for (const workload of WORKLOADS) {
    if (selected.length > 0 && !selected.includes(workload.name)) continue;
    if (selected.length === 0 && rowIds?.some((id) => id in workload.rows) === false) continue;
    const entry = await runWorkload(workload, products, run);
    results[workload.name] = entry;
    write(RESULTS, formatJson(results));
    if (hasFailure(entry)) process.exitCode = 1;
    process.stdout.write(
      `${workload.name}: ${hasFailure(entry) ? "FAILED" : "ok"}, ${entry.seconds} s\n`,
    );

    const warning = trialWarning([entry]);
    if (warning !== undefined) process.stdout.write(`${warning}\n`);
  }
  if (options.headline) process.stdout.write(`${headlineTable(results)}\n`);
}

if (!options.pages) await measure();
writePages(readResults());
