/** Installs Stryker if necessary, and runs it (test/README.md#mutation-testing). */
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join, posix, relative, resolve, sep } from "node:path";
import { parseArgs } from "node:util";
import { installPackages } from "../install-packages.mjs";
import { ROOT, runOrExit } from "../run-program.mjs";
import { strykerOptions } from "./stryker-options.ts";
import { changedLines, turnOf, wholeFiles, type Target } from "./targets.ts";

const USAGE = `Usage:
  npm run mutate -- PATH...               Mutates files or folders in src/
  npm run mutate -- --diff REF [PATH...]  Mutates the lines that have changed since REF
  npm run mutate -- --nightly             Mutates today's module

  --tests PATH     Also runs the unit tests in this file or folder; can be repeated
  --force          Ignores the results of earlier runs
  --concurrency N  Runs N test processes at once`;

const STRYKER = join(import.meta.dirname, "node_modules/@stryker-mutator/core/bin/stryker.js");
const DAY_MS = 86_400_000;

/** The nightly run fails if the tests kill a lower percentage of these modules' mutants. */
const MINIMUM_SCORE: Readonly<Record<string, number>> = {
  "src/agent": 60,
  "src/raft": 60,
  "src/rpc": 60,
  "src/server": 60,
};

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    diff: { type: "string" },
    nightly: { type: "boolean" },
    tests: { type: "string", multiple: true, default: [] },
    force: { type: "boolean", default: false },
    concurrency: { type: "string" },
  },
});

const { targets, folders, overrides } = select(positionals.map(fromRoot));
const tests = [...new Set([...folders, ...flags.tests.map(fromRoot)])].toSorted();
if (targets.length === 0) {
  console.log("No product code in src/ has changed, so there is nothing to mutate.");
  process.exit(0);
}

await installPackages(import.meta.dirname);

const options = { ...strykerOptions(targets, tests), ...overrides, force: flags.force };
const configFile = join(ROOT, options.incrementalFile.replace(/json$/, "config.json"));
mkdirSync(dirname(configFile), { recursive: true });
writeFileSync(configFile, JSON.stringify(options, null, 2));

console.log(`Running the unit tests in ${tests.join(", ")}.`);
const concurrency = flags.concurrency ? ["--concurrency", flags.concurrency] : [];
await runOrExit([process.execPath, STRYKER, "run", configFile, ...concurrency]);

/** Returns the code to mutate, the folders of its tests, and further options for Stryker. */
function select(paths: string[]): { targets: Target[]; folders: string[]; overrides?: object } {
  if (flags.nightly) {
    const { module, targets } = turnOf(Math.floor(Date.now() / DAY_MS), wholeFiles(["src"]));
    // Each mutant in code that runs during an import would need all tests of the module.
    const overrides = { ignoreStatic: true, thresholds: { break: MINIMUM_SCORE[module] ?? null } };
    return { targets, folders: [module], overrides };
  }

  if (flags.diff !== undefined) return withOwnTests(changedLines(flags.diff, paths));

  if (paths.length === 0) fail(USAGE);
  const targets = wholeFiles(paths);
  if (targets.length === 0) fail(`Found no product code in ${paths.join(", ")}.\n\n${USAGE}`);
  return withOwnTests(targets);
}

function withOwnTests(targets: Target[]): { targets: Target[]; folders: string[] } {
  return { targets, folders: targets.map(({ file }) => posix.dirname(file)) };
}

/** Returns a path in the form that git and Stryker use. Exits if the path does not exist. */
function fromRoot(path: string): string {
  const absolute = resolve(ROOT, path);
  if (!existsSync(absolute)) fail(`${path} does not exist. Paths start at the repository's root.`);
  return relative(ROOT, absolute).replaceAll(sep, "/") || ".";
}

function fail(message: string): never {
  console.error(message);
  process.exit(2);
}
