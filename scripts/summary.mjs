/**
 * Prints the last lines of a test run: the names of failed tests, then the sums over the given JSON reports of vitest.
 * Exits with 1 if a test failed or none passed.
 *
 *     node scripts/summary.mjs [--failed STEP]… REPORT…
 *
 * `--failed` names a step that exited with an error. It counts as one failure, unless its report contains failed tests.
 */
import { readFileSync } from "node:fs";
import { basename, relative } from "node:path";
import { parseArgs } from "node:util";

const { values, positionals } = parseArgs({
  options: { failed: { type: "string", multiple: true, default: [] } },
  allowPositionals: true,
});
const uncounted = new Set(values.failed);
const total = { passed: 0, failed: 0, skipped: 0, slow: 0 };
for (const path of positionals) {
  const failedBefore = total.failed;
  const report = JSON.parse(readFileSync(path, "utf8"));
  for (const file of report.testResults) {
    const name = relative(process.cwd(), file.name);
    // A file that cannot be loaded, or whose hook fails, has no failed test. It counts as one failure.
    if (file.status === "failed" && file.assertionResults.every((it) => it.status !== "failed")) {
      total.failed++;
      console.log(`FAILED ${name}: ${file.message || "a hook of a suite failed"}`);
    }
    for (const test of file.assertionResults) {
      const isOmitted = test.status === "skipped" && basename(path) === "unit.json";
      if (isOmitted && test.tags.includes("slow")) total.slow++;
      // A test that passed when it was repeated keeps the messages of its first run.
      const [message] = test.failureMessages ?? [];
      if (message === undefined) continue;
      const outcome = test.status === "failed" ? "FAILED" : "PASSED ONLY WHEN REPEATED";
      const isOwn = (line) => !/^\s*$|^\s+at .*(node:|node_modules)/.test(line);
      const lines = message.split("\n").filter(isOwn).slice(0, 8);
      console.log([`${outcome} ${name}: ${test.fullName}`, ...lines].join("\n  "));
    }
  }
  total.passed += report.numPassedTests;
  total.failed += report.numFailedTests;
  total.skipped += report.numPendingTests + report.numTodoTests;
  if (total.failed > failedBefore) uncounted.delete(basename(path, ".json"));
}
for (const step of uncounted) console.log(`FAILED ${step}: see its output above`);
total.failed += uncounted.size;
if (total.slow > 0) console.log(`${total.slow} slow unit tests belong to \`npm run test:all\``);
total.skipped -= total.slow;
console.log(`${total.passed} passed, ${total.failed} failed, ${total.skipped} skipped`);
process.exit(total.failed > 0 || total.passed === 0 ? 1 : 0);
