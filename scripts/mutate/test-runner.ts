/**
 * Runs test files in a new process, with some switches on, until the first failure. Vitest itself
 * starts only once. A new process for each run costs about a second, but no change can leave state
 * behind, and changes of constants take effect.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative, resolve } from "node:path";
import { Writable } from "node:stream";
import { pathToFileURL } from "node:url";
import {
  BaseSequencer,
  createVitest,
  type TestSpecification,
  type TestUserConfig,
  type Vitest,
} from "vitest/node";
import { SWITCH_NAME, withSwitches, type Change } from "./changes.ts";

/** Instructions for `test-process.ts`. */
export interface Plan {
  /** The code with switches, by the URL of its file. */
  readonly sources: Readonly<Record<string, string>>;
  readonly switchName: string;
  readonly switchedOn: readonly number[];
  /** The IDs of the selected tests; undefined selects all. */
  readonly tests: readonly string[] | undefined;
  readonly journal: string;
}

export type JournalEntry =
  | { readonly type: "file"; readonly file: string; readonly pid: number }
  | { readonly type: "test"; readonly id: string; readonly name: string }
  | { readonly type: "reached"; readonly change: number }
  | { readonly type: "end"; readonly durationMs: number };

export interface TestRun {
  readonly id: string;
  readonly file: string;
  readonly name: string;
  readonly reached: Set<number>;
  durationMs: number;
}

export interface Failure {
  readonly file: string;
  /** The ID of the test, if the failure belongs to one. */
  readonly test: string | undefined;
  /** The name of the test, or what happened outside of a test. */
  readonly reason: string;
}

export interface RunRequest {
  readonly files: readonly string[];
  readonly switchedOn: readonly number[];
  readonly tests?: readonly string[] | undefined;
  /** A test that runs for longer counts as hung. */
  readonly testMsMax?: number;
}

export interface RunResult {
  readonly tests: readonly TestRun[];
  /**
   * Changes that were reached outside of a test, for example while a module was loaded. Any test
   * may depend on them.
   */
  readonly reachedAtLoad: ReadonlySet<number>;
  readonly failure: Failure | undefined;
}

/** For the start of the process, and for the modules that a test file loads. */
const LOAD_MS_MAX = 120_000;
const TEST_MS_MAX = 180_000;
const POLL_MS = 500;
/** A changed loop may allocate without end. */
const HEAP_MIB_MAX = 3072;

class GivenOrder extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return files;
  }
}

export class TestRunner {
  readonly #directory = mkdtempSync(join(tmpdir(), "rollcall-mutate-"));
  readonly #journal = join(this.#directory, "journal");
  readonly #sources: Record<string, string> = {};
  readonly #vitest: Promise<Vitest>;
  #failure: Failure | undefined;

  /** @param changes the position of a change is the number of its switch */
  constructor(changes: readonly Change[], config: TestUserConfig) {
    for (const file of new Set(changes.map((change) => change.file))) {
      const own = new Map([...changes.entries()].filter(([, change]) => change.file === file));
      this.#sources[pathToFileURL(file).href] = withSwitches(readFileSync(file, "utf8"), own);
    }
    process.env["MUTATION_PLAN"] = join(this.#directory, "plan");
    process.env["NODE_COMPILE_CACHE"] = join(this.#directory, "compile-cache");
    this.#vitest = this.#startVitest(config);
  }

  async run({ files, switchedOn, tests, testMsMax = TEST_MS_MAX }: RunRequest): Promise<RunResult> {
    const vitest = await this.#vitest;
    const [sources, journal] = [this.#sources, this.#journal];
    const plan: Plan = { sources, switchName: SWITCH_NAME, switchedOn, tests, journal };
    writeFileSync(join(this.#directory, "plan"), JSON.stringify(plan));
    writeFileSync(journal, "");
    this.#failure = undefined;
    const watchdog = this.#watchForHangs(testMsMax);
    const project = vitest.getRootProject();
    await vitest
      .runTestSpecifications(files.map((file) => project.createSpecification(resolve(file))))
      .finally(() => clearInterval(watchdog));
    return { ...summarize(this.#readJournal()), failure: this.#failure };
  }

  async close(): Promise<void> {
    await (await this.#vitest).close();
    rmSync(this.#directory, { recursive: true });
  }

  async #startVitest(config: TestUserConfig): Promise<Vitest> {
    const discard = new Writable({ write: (_chunk, _encoding, done) => done() });
    const test: TestUserConfig = {
      ...config,
      setupFiles: [join(import.meta.dirname, "test-process.ts"), config.setupFiles ?? []].flat(),
      execArgv: [...(config.execArgv ?? []), `--max-old-space-size=${HEAP_MIB_MAX}`],
      isolate: false,
      maxWorkers: 1,
      sequence: { sequencer: GivenOrder, setupFiles: "list" },
      // Changed code must not write snapshot files.
      update: "none",
      cache: false,
      onUnhandledError: (error) => {
        const { VITEST_TEST_PATH: path } = error as { VITEST_TEST_PATH?: string };
        this.#fail(path, `unhandled error: ${error.message}`);
      },
      reporters: [
        {
          onTestCaseResult: (result) => {
            if (result.result().state === "failed") {
              this.#fail(result.module.moduleId, result.name, result.id);
            }
          },
          onTestModuleEnd: (module) => {
            if (module.state() === "failed") {
              this.#fail(module.moduleId, module.errors()[0]?.message ?? "a hook failed");
            }
          },
          onTestRunEnd: (_modules, [error]) => {
            if (error !== undefined) this.#fail(undefined, error.message);
          },
        },
      ],
    };
    const streams = { stdout: discard, stderr: discard };
    const vitest = await createVitest("test", { config: false, watch: false }, { test }, streams);
    await vitest.standalone();
    return vitest;
  }

  #watchForHangs(testMsMax: number): NodeJS.Timeout {
    let stepCount = 0;
    let stepStartedAt = performance.now();
    return setInterval(() => {
      const steps = this.#readJournal().filter(({ type }) => type !== "reached");
      if (steps.length > stepCount) [stepCount, stepStartedAt] = [steps.length, performance.now()];
      const step = steps.at(-1);
      const isTest = step?.type === "test";
      if (performance.now() - stepStartedAt > (isTest ? testMsMax : LOAD_MS_MAX)) {
        this.#fail(
          undefined,
          `hangs: ${isTest ? step.name : "outside of a test"}`,
          isTest ? step.id : undefined,
        );
      }
    }, POLL_MS);
  }

  /**
   * Records the first failure of a run, and ends its process. Without a path, the failure belongs
   * to the current file.
   */
  #fail(path: string | undefined, reason: string, test?: string): void {
    if (this.#failure !== undefined) return;
    const current = this.#readJournal().findLast((entry) => entry.type === "file");
    if (current === undefined) throw new Error(`the test process did not start: ${reason}`);
    this.#failure = { file: path === undefined ? current.file : relative(".", path), test, reason };
    try {
      process.kill(current.pid, "SIGKILL");
    } catch {
      // The process has already exited.
    }
  }

  #readJournal(): JournalEntry[] {
    const lines = readFileSync(this.#journal, "utf8").split("\n").slice(0, -1);
    return lines.map((line) => JSON.parse(line) as JournalEntry);
  }
}

function summarize(journal: readonly JournalEntry[]): Omit<RunResult, "failure"> {
  const tests: TestRun[] = [];
  const reachedAtLoad = new Set<number>();
  let file = "";
  let test: TestRun | undefined;
  for (const entry of journal) {
    if (entry.type === "file") file = entry.file;
    else if (entry.type === "reached") (test?.reached ?? reachedAtLoad).add(entry.change);
    else if (entry.type === "test") {
      test = { id: entry.id, name: entry.name, file, reached: new Set(), durationMs: 0 };
      tests.push(test);
    } else if (test !== undefined) {
      test.durationMs = entry.durationMs;
      test = undefined;
    }
  }
  return { tests, reachedAtLoad };
}
