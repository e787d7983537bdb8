/**
 * Runs Vitest on a few small files, with the projects and the reporter of the suites.
 *
 * @module-tag ci
 */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { ROOT } from "../run-program.mjs";

const CONFIG = `
  import { COMMON_OPTIONS, projectsOf } from ${JSON.stringify(join(ROOT, "scripts/test/projects.ts"))};
  import { SummaryReporter } from ${JSON.stringify(join(ROOT, "scripts/test/summary-reporter.ts"))};
  COMMON_OPTIONS.setupFiles = [];
  COMMON_OPTIONS.tags.push({ name: "missing", skip: true });
  const isStrict = process.env.IS_STRICT === "1";
  const stage = { name: "unit", kind: "unit", include: ["*.test.js"], tagFilters: ["!ci", "!nightly"] };
  export default { test: { projects: projectsOf([stage], 0), reporters: [new SummaryReporter({ isStrict })] } };`;

/** Returns the exit code and the lines of the output. A key of `files` is a name without suffix. */
function runVitest(files: Readonly<Record<string, string>>, env: NodeJS.ProcessEnv = {}) {
  const cwd = mkdtempSync(join(tmpdir(), "rollcall-summary-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  symlinkSync(join(ROOT, "node_modules"), join(cwd, "node_modules"));
  writeFileSync(join(cwd, "vitest.config.mjs"), CONFIG);
  for (const [name, text] of Object.entries(files)) {
    writeFileSync(join(cwd, `${name}.test.js`), text);
  }

  const vitest = [join(ROOT, "node_modules/vitest/vitest.mjs"), "run", "--globals", "--no-cache"];
  const { status, stdout } = spawnSync(process.execPath, [...vitest, "--configLoader=native"], {
    cwd,
    env,
  });
  return { status, lines: stdout.toString().trimEnd().split("\n") };
}

const TAGGED = `
  test("passes", () => {});
  test("later", { tags: ["ci", "missing"] }, () => {});
  test("at night", { tags: "nightly" }, () => {});
  test("needs a program", { tags: "missing" }, () => {});
  test("needs Consul", { tags: "consul-1_16" }, () => {});`;

test("counts a test as skipped only if the machine lacks something, and gives the reason", () => {
  const { status, lines } = runVitest({ tagged: TAGGED });
  expect([status, ...lines.slice(-8)]).toEqual([
    0,
    "Other tests in the same files:",
    "     1 belong to the ci suite",
    "     1 belong to the nightly suite",
    "Skipped tests:",
    "     1 need missing",
    "     1 need consul-1_16",
    "Expected failures: 0",
    "1 passed, 0 failed, 2 skipped",
  ]);
});

test("a strict suite fails each skipped test, whatever skips it", () => {
  const skipped = 'test.skip("off", () => {}); test("gives up", ({ skip }) => skip());';
  const { status, lines } = runVitest({ tagged: TAGGED, skipped }, { IS_STRICT: "1" });
  expect([status, lines.at(-1)]).toEqual([1, "1 passed, 4 failed, 0 skipped"]);
});

test("names expected failures, and does not count them as passed", () => {
  const known = 'test("passes", () => {}); test.fails("a fault", () => expect(1).toBe(2));';
  const { status, lines } = runVitest({ known });
  expect([status, ...lines.slice(-3)]).toEqual([
    0,
    "EXPECTED FAILURE known.test.js: a fault",
    "Expected failures: 1",
    "1 passed, 0 failed, 0 skipped",
  ]);
});

test("reports a failed test, a failed hook, an unknown tag and a crashed process", () => {
  const { status, lines } = runVitest({
    failed: 'test("fails", () => expect(1).toBe(2));',
    hook: 'describe("suite", () => { test("passes", () => {}); afterAll(() => expect(1).toBe(2)); });',
    tag: 'test("unknown", { tags: "unknown" }, () => {});',
    crash: 'test("crashes", () => process.kill(process.pid, "SIGKILL"));',
  });
  expect([status, lines.at(-1)]).toEqual([
    1,
    expect.stringMatching(/^1 passed, [45] failed, 0 skipped$/),
  ]);
  expect(lines).toEqual(
    expect.arrayContaining([
      "FAILED failed.test.js: fails",
      "FAILED hook.test.js",
      "FAILED tag.test.js",
      "FAILED outside of a test",
    ]),
  );
});

test("fails if no test has passed", () => {
  const { status, lines } = runVitest({ skipped: 'test("skips", { tags: "missing" }, () => {});' });
  expect([status, lines.at(-1)]).toEqual([1, "0 passed, 0 failed, 1 skipped"]);
});
