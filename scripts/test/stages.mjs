/** Runs the stages of a test suite, and keeps their results for summary.mjs. */
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runProgram } from "../run-program.mjs";
import { childSeconds } from "./cpu-time.mjs";

/**
 * @typedef {object} Stage One program that a suite runs.
 * @property {string} name
 * @property {readonly string[]} command
 * @property {NodeJS.ProcessEnv} [env] Additional variables.
 * @property {boolean} [isVitest] Whether the program is vitest, which must then report tests.
 * @property {string} [tagFilter] Selects the tests with a tag, or with `!TAG` those without it.
 * @property {boolean} [isQuiet] Whether the output appears only if the stage fails.
 */

/**
 * @typedef {object} StageResult
 * @property {Stage} stage
 * @property {number} exitCode
 * @property {number} seconds
 * @property {number} cpuSeconds Zero on other systems than Linux.
 * @property {string} report The JSON report of vitest; empty if it has written none.
 */

const PROGRESS_INTERVAL_MS = 500;
const CLEAR_LINE = "\r\u001B[K";

/** @param {string} path */
const readIfPresent = (path) => (existsSync(path) ? readFileSync(path, "utf8") : "");

export class Stages {
  /** @type {StageResult[]} */
  results = [];
  #directory = mkdtempSync(join(tmpdir(), "rollcall-suite-"));
  #cpuLog = join(this.#directory, "cpu-times");
  /** The CPU time of the child processes that had ended when the last stage ended. */
  #countedCpuSeconds = childSeconds();
  #isInterrupted = false;

  constructor() {
    process.once("exit", () => rmSync(this.#directory, { recursive: true, force: true }));
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) {
      process.on(signal, () => (this.#isInterrupted = true));
    }
  }

  /**
   * Runs a stage, and reports whether it has succeeded. Several stages can run at once.
   *
   * @param {Stage} stage
   */
  async run(stage) {
    const { name, command, env, isVitest, tagFilter, isQuiet } = stage;
    const folder = mkdtempSync(join(this.#directory, "stage-"));
    const [report, log] = [join(folder, "report.json"), join(folder, "output")];
    const flags = [
      ...(isVitest ? ["--reporter=default", "--reporter=json", `--outputFile.json=${report}`] : []),
      ...(tagFilter === undefined ? [] : [`--tags-filter=${tagFilter}`]),
    ];

    console.log(`Running the stage ${name} …`);
    const startMs = performance.now();
    const output = isQuiet ? openSync(log, "w") : "inherit";
    const hideProgress = isQuiet && isVitest ? this.#showProgress() : undefined;
    const exitCode = await runProgram([...command, ...flags], {
      env: { ...process.env, CPU_TIME_LOG: this.#cpuLog, ...env },
      stdio: ["ignore", output, output],
    });
    hideProgress?.();
    if (output !== "inherit") closeSync(output);
    if (this.#isInterrupted) process.exit(exitCode || 1);
    if (exitCode !== 0) process.stdout.write(readIfPresent(log));

    // Linux adds the time of a child process when it ends, so stages that overlap stay separate.
    const cpuSeconds = childSeconds() - this.#countedCpuSeconds;
    this.#countedCpuSeconds += cpuSeconds;
    const seconds = (performance.now() - startMs) / 1000;
    this.results.push({ stage, exitCode, seconds, cpuSeconds, report: readIfPresent(report) });
    return exitCode === 0;
  }

  /** Returns the test files that have ended, with the times that cpu-time.mjs has recorded. */
  readFileTimes() {
    const lines = readIfPresent(this.#cpuLog).matchAll(/^(\S+) (.+)$/gm);
    return Array.from(lines, ([, seconds, file = ""]) => ({ file, cpuSeconds: Number(seconds) }));
  }

  /** Counts the finished test files in a terminal, until the returned function is called. */
  #showProgress() {
    if (!process.stdout.isTTY) return undefined;
    const timer = setInterval(() => {
      process.stdout.write(`${CLEAR_LINE}  ${this.readFileTimes().length} test files done`);
    }, PROGRESS_INTERVAL_MS);
    return () => {
      clearInterval(timer);
      process.stdout.write(CLEAR_LINE);
    };
  }
}
