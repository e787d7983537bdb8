/**
 * Prints the last lines of a test run: times, skipped tests, failures, and the sums.
 *
 * A test that belongs to another suite does not count as skipped, so "skipped" means that this
 * machine lacks something. With `REQUIRE_PROGRAMS=1`, such a test counts as failed, unless it has
 * the tag that `OPTIONAL_PROGRAM` names.
 */
import { relative } from "node:path";
import { ROOT } from "../run-program.mjs";

/**
 * @import {
 *   JsonAssertionResult,
 *   JsonTestResult
 * } from "vitest/node"
 */
/**
 * @import {
 *   Stage,
 *   StageResult,
 *   Stages
 * } from "./stages.mjs"
 */

/**
 * @typedef {object} Outcome The result of a test, or a failure outside of the tests.
 * @property {"passed" | "failed" | "skipped" | "other suite" | "other stage"} kind
 * @property {string} [text] The failure, the reason to skip the test, or the other suite.
 */

/** Two cores that are busy for 90 % of the time. */
const CPU_SECONDS_PER_MINUTE = 2 * 0.9 * 60;
const FAILURE_LINES_MAX = 8;

/** @type {(...lines: string[]) => Outcome} */
const failure = (...lines) => ({ kind: "failed", text: lines.join("\n  ") });

/** @type {(stage: Stage, file: string, test: JsonAssertionResult) => Outcome} */
function classifyTest({ tagFilter, env }, file, { status, tags, fullName, failureMessages }) {
  const title = `${file}: ${fullName}`;
  if (status === "passed") return { kind: "passed" };
  if (status === "pending") return failure(title, "has no result; its process may have crashed");
  if (status === "failed") {
    const ownLines = (failureMessages?.[0] ?? "")
      .split("\n")
      .filter((line) => !/^\s*$|^\s+at .*(node:|node_modules)/.test(line));
    return failure(title, ...ownLines.slice(0, FAILURE_LINES_MAX));
  }

  // Vitest also reports the tests that the stage does not select as skipped.
  const { FULL_SIZE, REQUIRE_PROGRAMS, OPTIONAL_PROGRAM = "" } = { ...process.env, ...env };
  if (tagFilter?.startsWith("!") === false && !tags.includes(tagFilter)) {
    return { kind: "other stage" };
  }
  if (tags.includes("long") && FULL_SIZE !== "1") {
    return { kind: "other suite", text: "belong to the scheduled suite (npm run test:part)" };
  }
  if (tags.includes("slow") && tagFilter === "!slow") {
    return { kind: "other suite", text: "belong to the gate (.ci/run)" };
  }

  if (REQUIRE_PROGRAMS === "1" && !tags.includes(OPTIONAL_PROGRAM)) {
    return failure(title, `skipped, but REQUIRE_PROGRAMS is set; tags: ${tags.join(" ")}`);
  }
  return { kind: "skipped", text: tags.length > 0 ? `need ${tags.join(", ")}` : `in ${file}` };
}

/** @type {(result: StageResult) => Outcome[]} */
function listOutcomes({ stage, exitCode, report }) {
  /** @type {JsonTestResult[]} */
  const files = report === "" ? [] : JSON.parse(report).testResults;
  if (stage.isVitest && files.length === 0) {
    return [failure(`${stage.name}: vitest reported no tests; see its output above`)];
  }

  const outcomes = files.flatMap(({ name, status, message, assertionResults }) => {
    const file = relative(ROOT, name);
    const tests = assertionResults.map((test) => classifyTest(stage, file, test));
    // A file that cannot be loaded, or whose hook fails, has no failed test.
    if (status === "failed" && assertionResults.every((test) => test.status !== "failed")) {
      tests.push(failure(`${file}: ${message || "a hook of a suite failed"}`));
    }
    return tests;
  });
  if (exitCode !== 0 && outcomes.every(({ kind }) => kind !== "failed")) {
    outcomes.push(failure(`${stage.name}: see its output above`));
  }
  return outcomes;
}

/** @type {(number: number, text: string) => void} */
const printRow = (number, text) => console.log(`${number.toFixed(0).padStart(6)} ${text}`);

/**
 * Prints the sum of the numbers of each text, with the largest first.
 *
 * @param {string} heading
 * @param {{ text?: string; number?: number }[]} rows A row without a number counts as 1.
 */
function printSums(heading, rows, rowsMax = Infinity) {
  /** @type {Map<string, number>} */
  const sums = new Map();
  for (const { text = "", number = 1 } of rows) sums.set(text, (sums.get(text) ?? 0) + number);
  const largest = [...sums].sort((a, b) => b[1] - a[1]).slice(0, rowsMax);
  if (largest.length > 0) console.log(heading);
  for (const [text, sum] of largest) printRow(sum, text);
}

/**
 * @typedef {object} Budget
 * @property {number} minutes The time that the suite may take on two cores.
 * @property {number} listedFiles How many of the most expensive test files the summary names.
 */

/** @type {(stages: Stages, budget: Budget) => void} */
function printTimes(stages, { minutes, listedFiles }) {
  const totalSeconds = Math.round(stages.results.reduce((sum, one) => sum + one.cpuSeconds, 0));
  console.log("\nWall time of the stages:");
  for (const { stage, seconds, cpuSeconds } of stages.results) {
    const cpuTime = totalSeconds > 0 ? `, with ${Math.round(cpuSeconds)} s of CPU time` : "";
    printRow(seconds, `s ${stage.name}${cpuTime}`);
  }
  printSums(
    "CPU time of the largest files, with their child processes:",
    stages
      .readFileTimes()
      .map(({ file, cpuSeconds }) => ({ text: `s ${file}`, number: cpuSeconds })),
    listedFiles,
  );
  if (totalSeconds === 0) return;

  const budgetSeconds = Math.round(minutes * CPU_SECONDS_PER_MINUTE);
  console.log(`CPU time of all stages: ${totalSeconds} s; the budget is ${budgetSeconds} s`);
  if (totalSeconds > budgetSeconds) {
    console.log(
      "WARNING: this suite exceeds its budget. Make its largest tests cheaper, or move them (docs/internals/testing.md#time-budgets).",
    );
  }
}

/**
 * Prints the summary, and reports whether a test has passed and nothing has failed.
 *
 * @param {Stages} stages
 * @param {Budget} budget
 */
export function printSummary(stages, budget) {
  const outcomes = stages.results.flatMap(listOutcomes);
  /** @param {Outcome["kind"]} kind */
  const select = (kind) => outcomes.filter((outcome) => outcome.kind === kind);
  const [passed, failed, skipped] = [select("passed"), select("failed"), select("skipped")];

  printTimes(stages, budget);
  printSums("Other tests in the same files:", select("other suite"));
  printSums("Skipped tests:", skipped);
  for (const { text } of failed) console.log(`FAILED ${text}`);
  console.log(`${passed.length} passed, ${failed.length} failed, ${skipped.length} skipped`);
  return passed.length > 0 && failed.length === 0;
}
