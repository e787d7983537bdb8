/**
 * The monotonic clock of real processes.
 *
 * @module-tag extended
 */
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { AGENT_NODE, run } from "../harness/index.ts";

const MODULE = fileURLToPath(new URL("../../../src/platform/node/clock.ts", import.meta.url));

/** Prints the clock's position within its second, for a fixed time of the machine. */
const PROGRAM = `
  process.hrtime = () => [100, 0];
  console.log(require(process.argv[1]).nodeClock.now() % 1000);
`;

test("processes on one machine align their timers to different moments", async () => {
  const runs = await Promise.all([1, 2, 3, 4].map(() => run([AGENT_NODE, "-e", PROGRAM, MODULE])));

  expect(runs.map(({ code }) => code)).toEqual([0, 0, 0, 0]);
  expect(new Set(runs.map(({ stdout }) => stdout)).size).toBeGreaterThan(1);
});
