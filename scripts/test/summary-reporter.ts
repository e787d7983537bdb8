/**
 * Vitest's default reporter with another summary: CPU times, the reasons for skipped tests, the
 * expected failures, the failures, and `N passed, N failed, N skipped` as the last line.
 *
 * Vitest counts the tests that a filter leaves out as skipped. This summary does not, so "skipped"
 * means that the machine lacks something, or that the test does not apply. Vitest also counts a
 * known fault (`test.fails`) as passed, whereas this summary names each one, and counts them by
 * themselves.
 */
import { createTagsFilter } from "@vitest/runner/utils";
import { DefaultReporter, type TestCase, type TestModule } from "vitest/node";
import { INAPPLICABLE, SUITE_NAMES, suiteOfTags } from "./suite-tags.ts";

export interface SummaryOptions {
  /** Whether to print only the test files that fail. */
  readonly isQuiet?: boolean;
  /** Whether a skipped test counts as failed. */
  readonly isStrict?: boolean;
  readonly budget?: Budget;
}

interface Budget {
  /** The time that the suite, or each of its groups, may take on two cores. */
  readonly minutes: number;
  readonly isPerGroup?: boolean;
  /** How many of the most expensive test files the summary names. */
  readonly listedFiles: number;
}

/** The result of a test, or a failure outside of the tests. */
interface Outcome {
  readonly kind:
    | "passed"
    | "failed"
    | "expected failure"
    | "skipped"
    | "other suite"
    | "not selected";
  /** The failure, the reason to skip the test, or the other suite. */
  readonly text?: string;
}

/** The tags that are no requirements. */
const OTHER_TAGS: readonly string[] = [...SUITE_NAMES, "fuzz", "simulation"];

/** Two cores that are busy for 90 % of the time. */
const CPU_SECONDS_PER_MINUTE = 2 * 0.9 * 60;

const failure = (title: string, message = ""): Outcome => ({
  kind: "failed",
  text: `${title}\n  ${message.split("\n")[0]}`,
});

/** Returns the outcome of a test that a filter has left out; undefined if it is selected. */
function classifyFiltered({ project, tags, fullName }: TestCase): Outcome | undefined {
  const { tagsFilter = [], tags: knownTags, testNamePattern } = project.config;
  if (testNamePattern?.test(fullName.replaceAll(" > ", " ")) === false) {
    return { kind: "not selected" };
  }

  if (createTagsFilter(tagsFilter, knownTags)(tags)) return undefined;
  return { kind: "other suite", text: `belong to the ${suiteOfTags(tags)} suite` };
}

function classifyTest(test: TestCase, isStrict: boolean): Outcome {
  const result = test.result();
  const { state, errors } = result;
  const file = test.module.relativeModuleId;
  const title = `${file}: ${test.fullName}`;
  if (state === "passed") {
    return test.options.fails ? { kind: "expected failure", text: title } : { kind: "passed" };
  }
  if (state === "failed") return failure(title, errors[0]?.message);

  const filtered = classifyFiltered(test);
  if (filtered !== undefined) return filtered;
  if (state === "pending") return failure(title, "has no result; its process may have crashed");

  if (result.state === "skipped" && result.note?.startsWith(INAPPLICABLE)) {
    return { kind: "skipped", text: result.note };
  }

  const needs = test.tags.filter((tag) => !OTHER_TAGS.includes(tag)).join(", ");
  const reason = needs === "" ? `in ${file}` : `need ${needs}`;
  // One nightly test needs envconsul, which the suites do not install.
  if (isStrict && !test.tags.includes("envconsul")) {
    return failure(title, `this suite allows no skipped tests (${reason})`);
  }
  return { kind: "skipped", text: reason };
}

function classifyFile(file: TestModule, isStrict: boolean): Outcome[] {
  // A file that cannot be loaded, or whose hook fails, may have no failed test.
  const errors = [file, ...file.children.allSuites()].flatMap((suite) => suite.errors());
  return [
    ...Array.from(file.children.allTests(), (test) => classifyTest(test, isStrict)),
    ...errors.map(({ message }) => failure(file.relativeModuleId, message)),
  ];
}

/**
 * Returns a heading, and below it the sum of the numbers of each text, with the largest first. A
 * row without a number counts as 1.
 */
function formatSums(
  heading: string,
  rows: readonly { text?: string; number?: number }[],
  rowsMax = Infinity,
): string[] {
  const sums = new Map<string, number>();
  for (const { text = "", number = 1 } of rows) sums.set(text, (sums.get(text) ?? 0) + number);
  const largest = [...sums].sort((a, b) => b[1] - a[1]).slice(0, rowsMax);
  const lines = largest.map(([text, sum]) => `${sum.toFixed(0).padStart(6)} ${text}`);
  return lines.length > 0 ? [heading, ...lines] : [];
}

function formatTimes(files: readonly TestModule[], budget: Budget): string[] {
  const secondsOf = (file: TestModule): number => file.meta().cpuSeconds ?? 0;
  const timesBy = (nameOf: (file: TestModule) => string) =>
    files.map((file) => ({ text: `s ${nameOf(file)}`, number: secondsOf(file) }));
  const groups = new Set(files.map(({ project }) => project.config.sequence.groupOrder));
  const allowed = budget.minutes * CPU_SECONDS_PER_MINUTE * (budget.isPerGroup ? groups.size : 1);
  const used = files.reduce((sum, file) => sum + secondsOf(file), 0);

  const lines = [
    ...formatSums(
      "CPU time of the stages:",
      timesBy((file) => file.project.name),
    ),
    ...formatSums(
      "CPU time of the largest files, with their child processes:",
      timesBy((file) => file.relativeModuleId),
      budget.listedFiles,
    ),
    `CPU time of all files: ${used.toFixed(0)} s; the budget is ${allowed.toFixed(0)} s`,
  ];
  if (used > allowed) {
    lines.push(
      "WARNING: this suite exceeds its budget. Make its largest tests cheaper (test/README.md#time-budgets).",
    );
  }
  return lines;
}

export class SummaryReporter extends DefaultReporter {
  readonly #options: SummaryOptions;

  constructor(options: SummaryOptions) {
    super();
    this.#options = options;
  }

  protected override printTestModule(file: TestModule): void {
    if (!this.#options.isQuiet || file.state() === "failed") super.printTestModule(file);
  }

  /** Also fails the run if no test has passed. */
  override reportTestSummary(
    ...[tasks, errors]: Parameters<DefaultReporter["reportTestSummary"]>
  ): void {
    const files = tasks.map((task) => this.ctx.state.getReportedEntity(task) as TestModule);
    const outcomes = [
      ...files.flatMap((file) => classifyFile(file, this.#options.isStrict ?? false)),
      ...errors.map((error) => failure("outside of a test", (error as Error | null)?.message)),
    ];
    const select = (kind: Outcome["kind"]) => outcomes.filter((one) => one.kind === kind);
    const [passed, failed, skipped] = [select("passed"), select("failed"), select("skipped")];

    const expected = select("expected failure");

    const { budget } = this.#options;
    const lines = [
      "",
      ...(budget === undefined ? [] : formatTimes(files, budget)),
      `Elapsed time: ${((this.end - this.start) / 1000).toFixed(0)} s`,
      ...formatSums("Other tests in the same files:", select("other suite")),
      ...formatSums("Skipped tests:", skipped),
      ...expected.map(({ text }) => `EXPECTED FAILURE ${text}`),
      ...failed.map(({ text }) => `FAILED ${text}`),
      `Expected failures: ${expected.length}`,
      `${passed.length} passed, ${failed.length} failed, ${skipped.length} skipped`,
    ];
    this.log(lines.join("\n"));
    if (passed.length === 0 || failed.length > 0) process.exitCode = 1;
  }
}
