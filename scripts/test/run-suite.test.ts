/**
 * Each suite runs all its stages, and fails if one of them fails.
 *
 * @module-tag slow
 */
import { expect, test } from "vitest";
import { createCheckout } from "./testkit.ts";

const runSuite = (words: string, variables: Readonly<Record<string, string>> = {}) =>
  createCheckout().run(`scripts/test/run-suite.mjs ${words}`, variables);

test("the longer suite runs the rest of the gate", () => {
  const { status, calls } = runSuite("longer");
  expect(status).toBe(0);
  expect(calls.slice(0, -3).toSorted()).toEqual([
    "KEY_EFFECTS=1 vitest --project=unit src/config/derive-connect.test.ts",
    "npm run --silent build",
    "npm run --silent check",
    "peers.sh --gate",
    "tools.sh --gate",
    "vitest --project=unit src/tagged.test.ts sim/features/history.test.ts --tags-filter=slow",
  ]);
  expect(calls.slice(-3)).toEqual([
    "vitest --project=interop interop/ui/tagged.test.ts --tags-filter=gate",
    expect.stringMatching(/^vitest --project=interop --exclude=\S+ interop\/cluster\/ /),
    "vitest --project=simulations",
  ]);
});

test.for([
  ["quick", "bundle", "output of npm run --silent bundle"],
  ["longer", "build", "FAILED build"],
  ["longer", "check", "FAILED check"],
  ["longer", "filter=slow", "FAILED slow: vitest reported no tests"],
] as const)("the %s suite fails if the program with `%s` fails", ([suite, FAILING, text]) => {
  const { status, stdout } = runSuite(suite, { FAILING });
  expect([status, stdout]).toEqual([1, expect.stringContaining(text)]);
});

test("each part runs at full size, with only its own variables", () => {
  expect(runSuite("part history-2 ui").calls).toEqual([
    "npm run --silent build",
    "tools.sh ",
    "peers.sh ",
    "FULL_SIZE=1 SHARD=2/2 vitest sim/features/history.test.ts",
    "FULL_SIZE=1 vitest interop/ui/plain.test.ts interop/ui/tagged.test.ts",
  ]);
});

test.for([
  ["skipped", "long", "FULL_SIZE=0", "0 failed, 0 skipped", 0],
  ["skipped", "long", "FULL_SIZE=1", "0 failed, 1 skipped", 0],
  ["skipped", "envoy", "REQUIRE_PROGRAMS=1", "1 failed, 0 skipped", 1],
  ["failed", "slow", "FULL_SIZE=1", "1 failed, 0 skipped", 1],
  ["pending", "slow", "FULL_SIZE=1", "1 failed, 0 skipped", 1],
] as const)("counts a %s test with the tag %s under %s as %s", (row) => {
  const [status, tag, variable, sums, exitCode] = row;
  const TESTS = JSON.stringify([{ status: "passed" }, { status, tags: [tag] }]);
  const run = runSuite("part history-1", { TESTS, ...Object.fromEntries([variable.split("=")]) });
  expect([run.status, run.stdout.split("\n").at(-2)]).toEqual([exitCode, `1 passed, ${sums}`]);
});
