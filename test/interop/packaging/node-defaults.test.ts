/**
 * bin/rollcall does not inherit the defaults of Node. executable.test.ts runs the same tests.
 *
 * @module-tag nightly
 */
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { testNodeDefaults } from "./node-defaults.ts";
import { ROLLCALL, run } from "../harness/index.ts";

testNodeDefaults(() => ROLLCALL);

test("SIGHUP does not end an agent that still loads its code", async () => {
  // `load` returns before the code of the command is loaded.
  const program = `require(process.argv[1]).load("rollcall.cjs"); process.kill(process.pid, "SIGHUP");`;
  const launch = join(dirname(ROLLCALL), "launch.cjs");
  const result = await run([
    process.execPath,
    "-e",
    program,
    launch,
    "agent",
    "-config-file=/none",
  ]);
  expect(result).toMatchObject({ code: 1, stderr: expect.stringContaining("/none") as unknown });
});
