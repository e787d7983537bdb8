/**
 * Makes small random changes to the code, and reports those that no test detects.
 * docs/internals/testing.md explains the results.
 */
import { matchesGlob } from "node:path";
import { parseArgs } from "node:util";
import type { TestUserConfig } from "vitest/node";
import projectConfig from "../../vitest.config.ts";
import type { Change } from "./changes.ts";
import { changesIn, draw, filesOfPath, linesOfPath, linesSince } from "./draw.ts";
import { Search, type Verdict } from "./search.ts";
import { testsBeside, testsThatLoad } from "./test-files.ts";
import { TestRunner } from "./test-runner.ts";

const USAGE = `usage: npm run mutate -- [options] [FOLDER | FILE | FILE:LINE | FILE:FROM-TO]…

Each path has a sample of its own. Paths that are joined by commas share one.

  --diff REVISION    draws from the lines of src/ that have changed since the revision
  --seed TEXT        selects the changes; default: today's date
  --count N          changes for each path, and for the diff; default: 20
  --minimum PERCENT  exits with 1 if the tests detect fewer of the changes
  --near             runs only the tests in the folders of the changed files
  --slow             also runs the tests with the tag "slow"
  --list             prints the changes, and runs no test`;

/** The simulations of the quick suite. The others take minutes for each change. */
const SHORT_SIMULATION = /^sim\/(.*\/)?(core|cluster)-run\.test\.ts$/;
const SHORT_SEEDS = { SEED: "1", SEEDS: "10" };
const QUICK_FUZZ_RUNS = "2000";
const SNIPPET_LENGTH_MAX = 100;

const { values: options, positionals: paths } = parseArgs({
  allowPositionals: true,
  options: {
    diff: { type: "string" },
    seed: { type: "string", default: new Date().toISOString().slice(0, "2000-01-01".length) },
    count: { type: "string", default: "20" },
    minimum: { type: "string", default: "0" },
    near: { type: "boolean" },
    slow: { type: "boolean" },
    list: { type: "boolean" },
  },
});
const [count, minimum] = [Number(options.count), Number(options.minimum)];
if ((paths.length === 0 && options.diff === undefined) || !(count > 0 && minimum >= 0)) fail(USAGE);

const samples = paths.map((path) => ({
  name: path,
  possible: changesIn(path.split(",").flatMap(linesOfPath)),
}));
for (const { name, possible } of samples) {
  if (possible.length === 0) fail(`${name} has no code that can be changed`);
}
if (options.diff !== undefined) {
  samples.push({ name: `diff to ${options.diff}`, possible: changesIn(linesSince(options.diff)) });
}
const changes = samples.flatMap(({ name, possible }) =>
  draw(possible, options.seed, count).map((change) => ({ ...change, sample: name })),
);
const changeOf = (id: number) => changes[id] ?? fail(`there is no change ${id}`);

if (options.list === true) for (const change of changes) console.log(describe(change));
else process.exitCode = report(await findVerdicts()) >= minimum ? 0 : 1;

async function findVerdicts(): Promise<readonly Verdict[]> {
  const { projects: _, ...config } = projectConfig.test ?? {};
  const tagsFilter = [options.slow === true ? "!long" : "!long && !slow"];
  process.env["FUZZ_RUNS"] ??= QUICK_FUZZ_RUNS;
  const runner = new TestRunner(changes, { ...config, tagsFilter });
  const search = new Search(runner, changes.length, (id, { file, reason }) => {
    console.log(`detected  ${describe(changeOf(id))}\n  by ${file}: ${snippet(reason)}`);
  });
  const filesOf = (ids: readonly number[]): string[] => ids.map((id) => changeOf(id).file);
  const unitTests = testsOfProject("unit");
  const untried = new Set<string>();
  try {
    for (const { name } of samples) {
      const undetected = (): number[] =>
        search.undetected.filter((id) => changeOf(id).sample === name);
      const files = filesOf(undetected());
      const near = testsThatLoad(files, testsBeside(files, unitTests));
      await search.tryEachAlone(near, undetected());
      for (const test of testsThatLoad(filesOf(undetected()), unitTests)) {
        if (!near.includes(test)) untried.add(test);
      }
    }
    if (options.near === true) return search.verdicts;
    for (const id of search.undetected) console.log(`so far    ${describe(changeOf(id))}`);
    console.log(`Running ${untried.size} more test files, after ${elapsed()}.`);
    await search.tryTogether(testsThatLoad(filesOf(search.undetected), [...untried]));
    Object.assign(process.env, SHORT_SEEDS);
    const simulations = testsOfProject("simulations").filter((test) => SHORT_SIMULATION.test(test));
    await search.tryTogether(testsThatLoad(filesOf(search.undetected), simulations));
    return search.verdicts;
  } finally {
    await runner.close();
    for (const { file, reason } of search.brokenFiles) {
      console.log(`ignored   ${file} fails without any change: ${snippet(reason)}`);
    }
  }
}

function testsOfProject(name: string): string[] {
  const projects = projectConfig.test?.projects as readonly { readonly test: TestUserConfig }[];
  const { include = [], exclude = [] } =
    projects.find(({ test }) => test.name === name)?.test ?? {};
  const matches = (file: string, globs: readonly string[]): boolean =>
    globs.some((glob) => matchesGlob(file, glob));
  return filesOfPath("*.test.ts").filter(
    (file) => matches(file, include) && !matches(file, exclude),
  );
}

/** Prints the undetected changes and the sums, and returns the percentage of detected changes. */
function report(verdicts: readonly Verdict[]): number {
  const results = changes.map((change, id) => ({ ...change, verdict: verdicts[id] ?? "" }));
  for (const result of results) {
    if (result.verdict !== "detected") {
      console.log(`${result.verdict.padEnd(9)} ${describe(result)}`);
    }
  }
  const summarize = (some: typeof results) => {
    const [detected = 0, survived, unreached] = ["detected", "survived", "unreached"].map(
      (type) => some.filter(({ verdict }) => verdict === type).length,
    );
    const percent = some.length === 0 ? 100 : (100 * detected) / some.length;
    const text = `${detected} of ${some.length} detected (${Math.floor(percent)} %), ${survived} survived, ${unreached} unreached`;
    return { percent, text };
  };
  for (const { name, possible } of samples) {
    const { text } = summarize(results.filter(({ sample }) => sample === name));
    console.log(`${name}, ${possible.length} possible changes: ${text}`);
  }
  const { percent, text } = summarize(results);
  console.log(`${text}; seed ${options.seed}, ${elapsed()}`);
  return percent;
}

function describe({ file, line, operator, before, after }: Change): string {
  return `${file}:${line} ${operator}: ${snippet(before)}  →  ${snippet(after)}`;
}

function snippet(text: string): string {
  const line = text.replaceAll(/\s+/g, " ");
  return line.length > SNIPPET_LENGTH_MAX ? `${line.slice(0, SNIPPET_LENGTH_MAX)}…` : line;
}

function elapsed(): string {
  return `${Math.round(process.uptime())} s`;
}

function fail(message: string): never {
  console.error(message);
  process.exit(2);
}
