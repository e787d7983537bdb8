/**
 * Searches for a test that detects each change, with as little CPU time as possible.
 *
 * 1. The tests of the changed folders run once with all switches off. That shows which tests reach
 *    which change.
 * 2. Each change runs alone, with the tests that reach it, the cheapest files first. Most of the
 *    changes are detected here.
 * 3. All other tests run once, with the switches of all survivors on together. If a test fails, a
 *    bisection finds the change that it detects, and steps 1 and 2 confirm that.
 *
 * A change counts as detected only if a test fails with that change alone, and passes without it.
 * In step 3 one survivor can hide another, so the result can be too low, but not too high.
 */
import type { Failure, RunRequest, RunResult, TestRun, TestRunner } from "./test-runner.ts";

/**
 * A change is unreached if no test runs its code, or if it would not have altered any value in a
 * test.
 */
export type Verdict = "detected" | "survived" | "unreached";

/**
 * A test whose duration is known counts as hung after this multiple of it, plus a margin for a busy
 * machine.
 */
const HANG_FACTOR = 10;
const HANG_MARGIN_MS = 10_000;
/**
 * In step 3, a test that runs for longer is only suspected to hang. Steps 1 and 2 then measure it.
 */
const SUSPECT_MS = 30_000;

export class Search {
  /** By the number of the change. */
  readonly verdicts: Verdict[];
  /** Test files that fail without any change, and so detect nothing. */
  readonly brokenFiles: Failure[] = [];
  readonly #runner: Pick<TestRunner, "run">;
  readonly #onDetected: (change: number, by: Failure) => void;

  constructor(
    runner: Pick<TestRunner, "run">,
    changeCount: number,
    onDetected: (change: number, by: Failure) => void,
  ) {
    this.#runner = runner;
    this.#onDetected = onDetected;
    this.verdicts = Array.from({ length: changeCount }, () => "unreached");
  }

  get undetected(): number[] {
    return [...this.verdicts.keys()].filter((id) => this.verdicts[id] !== "detected");
  }

  /**
   * Steps 1 and 2.
   *
   * @param selected the IDs of the only tests to run
   */
  async tryEachAlone(
    files: readonly string[],
    changes: readonly number[],
    selected?: readonly string[],
  ): Promise<void> {
    const { tests, reachedAtLoad } = await this.#runUnchanged(files, selected);
    for (let open = changes; open.length > 0;) {
      const usable = tests.filter(({ file }) => !this.#isBroken(file));
      const failures = new Map<number, Failure>();
      for (const change of open) {
        const reaches = ({ reached }: TestRun) => reached.has(change) || reachedAtLoad.has(change);
        const failure = await this.#tryAlone(change, usable.filter(reaches));
        if (failure !== undefined) failures.set(change, failure);
      }
      // A test can also fail because it depends on an earlier test that was not selected. It then
      // fails without the change, too.
      const failed = [...failures.values()];
      const ids = failed.flatMap(({ test }) => test ?? []);
      await this.#runUnchanged([...new Set(failed.map(({ file }) => file))], ids);
      for (const [change, by] of failures) {
        if (this.#isBroken(by.file)) continue;
        this.verdicts[change] = "detected";
        this.#onDetected(change, by);
      }
      open = [...failures.keys()].filter((change) => this.verdicts[change] !== "detected");
    }
  }

  /** Step 3. */
  async tryTogether(files: readonly string[]): Promise<void> {
    for (let rest = files; rest.length > 0 && this.undetected.length > 0;) {
      const { undetected } = this;
      const result = await this.#run({
        files: rest,
        switchedOn: undetected,
        testMsMax: SUSPECT_MS,
      });
      const { failure } = result;
      if (failure === undefined) return;
      const { file, test } = failure;
      if (test !== undefined) {
        await this.tryEachAlone([file], await this.#bisect(result, file, test), [test]);
      }
      const isExplained = this.undetected.length < undetected.length;
      if (!isExplained) await this.tryEachAlone([file], undetected);
      // After an explained failure, the later tests of the file have still to run.
      rest = [...(isExplained ? [file] : []), ...after(rest, failure)];
    }
  }

  /** Returns the change that has probably made a test fail; none if the test has reached none. */
  async #bisect(
    { tests, reachedAtLoad }: RunResult,
    file: string,
    test: string,
  ): Promise<number[]> {
    const reached = tests.find(({ id }) => id === test)?.reached;
    let suspects = this.undetected.filter(
      (change) => reached?.has(change) === true || reachedAtLoad.has(change),
    );
    while (suspects.length > 1) {
      const half = suspects.slice(0, Math.floor(suspects.length / 2));
      const { failure } = await this.#run({
        files: [file],
        tests: [test],
        switchedOn: half,
        testMsMax: SUSPECT_MS,
      });
      suspects = failure === undefined ? suspects.slice(half.length) : half;
    }
    return suspects;
  }

  async #tryAlone(change: number, reaching: readonly TestRun[]): Promise<Failure | undefined> {
    if (reaching.length === 0) return undefined;
    const costs = new Map<string, number>();
    for (const { file, durationMs } of reaching) {
      costs.set(file, (costs.get(file) ?? 0) + durationMs);
    }
    const longestMs = Math.max(...reaching.map(({ durationMs }) => durationMs));
    const { failure } = await this.#run({
      files: [...costs].sort(([, a], [, b]) => a - b).map(([file]) => file),
      switchedOn: [change],
      tests: reaching.map(({ id }) => id),
      testMsMax: HANG_MARGIN_MS + HANG_FACTOR * longestMs,
    });
    return failure;
  }

  /** Runs the files with all switches off, and notes those that fail. */
  async #runUnchanged(
    files: readonly string[],
    selected?: readonly string[],
  ): Promise<Omit<RunResult, "failure">> {
    const tests: TestRun[] = [];
    const reachedAtLoad = new Set<number>();
    for (let rest = files; rest.length > 0;) {
      const result = await this.#run({ files: rest, switchedOn: [], tests: selected });
      tests.push(...result.tests);
      for (const change of result.reachedAtLoad) reachedAtLoad.add(change);
      if (result.failure !== undefined) this.brokenFiles.push(result.failure);
      rest = after(rest, result.failure);
    }
    return { tests, reachedAtLoad };
  }

  async #run(request: RunRequest): Promise<RunResult> {
    const result = await this.#runner.run(request);
    for (const reached of [result.reachedAtLoad, ...result.tests.map((test) => test.reached)]) {
      for (const change of reached) {
        if (this.verdicts[change] === "unreached") this.verdicts[change] = "survived";
      }
    }
    return result;
  }

  #isBroken(file: string): boolean {
    return this.brokenFiles.some((failure) => failure.file === file);
  }
}

/** Returns the files that a run has left out because of its failure. */
function after(files: readonly string[], failure: Failure | undefined): readonly string[] {
  return failure === undefined ? [] : files.slice(Math.max(0, files.indexOf(failure.file)) + 1);
}
