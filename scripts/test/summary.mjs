/**
 * Prints the last lines of a test run: times, skipped tests, failures, and the sums. Exits with 1 if anything failed or no
 * test passed. With `REQUIRE_PROGRAMS=1`, a skipped test counts as failed, unless it only lacks `FULL_SIZE=1`, or has
 * the tag that `OPTIONAL_PROGRAM` names.
 *
 *     node scripts/test/summary.mjs DIRECTORY BUDGET_MINUTES
 *
 * The file `stages` in the directory has a line `NAME EXIT_CODE WALL_SECONDS USER_SECONDS SYSTEM_SECONDS` for each stage.
 * `NAME.json` is the report of vitest; an empty report means that vitest ended before it wrote one. cpu-time.ts writes `cpu-times`.
 */
import { existsSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";

/** Two cores that are busy for 90 % of the time. */
const CPU_SECONDS_PER_MINUTE = 2 * 0.9 * 60;
const LISTED_FILES = 20;

const [directory, budgetMinutes] = process.argv.slice(2);
const requiresPrograms = process.env.REQUIRE_PROGRAMS === "1";
const isFullSize = process.env.FULL_SIZE === "1";

/** Vitest reports the tests that a stage's filter omits as skipped. Another stage runs them. */
const IS_OMITTED = {
  unit: (tags) => tags.includes("slow"),
  slow: (tags) => !tags.includes("slow"),
  samples: (tags) => !tags.includes("gate"),
};

const failures = [];
const skipCounts = new Map();
let passedCount = 0;
let slowCount = 0;

function countTest(stage, file, { status, tags = [], fullName, failureMessages }) {
  const needsFullSize = tags.includes("long") && !isFullSize;
  if (status === "passed") {
    passedCount += 1;
  } else if (status === "failed") {
    const isOwn = (line) => !/^\s*$|^\s+at .*(node:|node_modules)/.test(line);
    const lines = (failureMessages[0] ?? "").split("\n").filter(isOwn).slice(0, 8);
    failures.push([`${file}: ${fullName}`, ...lines].join("\n  "));
  } else if (status === "pending") {
    failures.push(`${file}: ${fullName}\n  has no result; its process may have crashed`);
  } else if (IS_OMITTED[stage]?.(tags)) {
    if (stage === "unit") slowCount += 1;
  } else if (requiresPrograms && !needsFullSize && !tags.includes(process.env.OPTIONAL_PROGRAM)) {
    failures.push(
      `${file}: ${fullName}\n  skipped, but REQUIRE_PROGRAMS is set; tags: ${tags.join(" ")}`,
    );
  } else {
    const needs = tags.length > 0 ? `need ${tags.join(", ")}` : `in ${file}`;
    const reason = needsFullSize ? "need FULL_SIZE=1" : needs;
    skipCounts.set(reason, (skipCounts.get(reason) ?? 0) + 1);
  }
}

function countReport(stage, text) {
  const files = text === "" ? [] : JSON.parse(text).testResults;
  if (files.length === 0) failures.push(`${stage}: vitest reported no tests; see its output above`);
  for (const { name, status, message, assertionResults } of files) {
    const file = relative(process.cwd(), name);
    // A file that cannot be loaded, or whose hook fails, has no failed test.
    if (status === "failed" && assertionResults.every((test) => test.status !== "failed")) {
      failures.push(`${file}: ${message || "a hook of a suite failed"}`);
    }
    for (const test of assertionResults) countTest(stage, file, test);
  }
}

const printRow = (number, text) => console.log(`${String(number).padStart(6)} ${text}`);

/** Returns the CPU seconds of each test file, summed over the stages, with the largest first. */
function readCpuTimes() {
  const log = join(directory, "cpu-times");
  const sums = new Map();
  for (const line of existsSync(log) ? readFileSync(log, "utf8").trim().split("\n") : []) {
    const [seconds, file] = line.split(" ");
    sums.set(file, (sums.get(file) ?? 0) + Number(seconds));
  }
  return [...sums].toSorted((a, b) => b[1] - a[1]);
}

let cpuSeconds = 0;
console.log("\nWall time of the stages, of which some overlap:");
for (const line of readFileSync(join(directory, "stages"), "utf8").trim().split("\n")) {
  const [stage, exitCode, seconds, userSeconds, systemSeconds] = line.split(" ");
  const stageCpuSeconds = Number(userSeconds) + Number(systemSeconds);
  cpuSeconds += stageCpuSeconds;
  const report = join(directory, `${stage}.json`);
  const failuresBefore = failures.length;
  if (existsSync(report)) countReport(stage, readFileSync(report, "utf8"));
  if (exitCode !== "0" && failures.length === failuresBefore) {
    failures.push(`${stage}: see its output above`);
  }
  printRow(seconds, `s ${stage}, with ${stageCpuSeconds} s of CPU time`);
}
console.log("CPU time of the largest files, with their child processes:");
for (const [file, seconds] of readCpuTimes().slice(0, LISTED_FILES)) {
  printRow(Math.round(seconds), `s ${file}`);
}
const budgetSeconds = Math.round(Number(budgetMinutes) * CPU_SECONDS_PER_MINUTE);
console.log(`CPU time of all stages: ${cpuSeconds} s; the budget is ${budgetSeconds} s`);
if (cpuSeconds > budgetSeconds) {
  console.log(
    "WARNING: this suite exceeds its budget. Make its largest tests cheaper, or move them (docs/internals/testing.md#time-budgets).",
  );
}
if (skipCounts.size > 0) console.log("Skipped tests:");
for (const [reason, count] of skipCounts) printRow(count, reason);
if (slowCount > 0) console.log(`${slowCount} slow unit tests belong to .ci/run`);
for (const failure of failures) console.log(`FAILED ${failure}`);
const skippedCount = [...skipCounts.values()].reduce((sum, count) => sum + count, 0);
console.log(`${passedCount} passed, ${failures.length} failed, ${skippedCount} skipped`);
process.exitCode = failures.length > 0 || passedCount === 0 ? 1 : 0;
