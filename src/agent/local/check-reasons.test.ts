/** When the catalog gets the output of a check whose status stays the same. */
import { expect, test } from "vitest";
import { startTestAgent } from "../testkit.ts";

async function startCheck(status: string) {
  const running = await startTestAgent(`check { name = "a", ttl = "9h", status = "${status}" }`);
  const { clock } = running.platform;
  await clock.run(5000);
  const read = async () => {
    const checks = await running.get("/v1/health/state/any");
    return (checks as { CheckID: string; Output: string }[]).find(({ CheckID }) => CheckID === "a")
      ?.Output;
  };
  /** Reports an output, and returns the one that the catalog has after this time. */
  const report = async (Output: string, waitMs: number) => {
    await running.put("/v1/agent/check/update/a", { Status: status, Output });
    await clock.run(waitMs);
    return await read();
  };
  return { report, [Symbol.asyncDispose]: () => running[Symbol.asyncDispose]() };
}

test.for(["passing", "warning", "critical"])(
  "the first result of a %s check arrives at once",
  async (status) => {
    await using check = await startCheck(status);
    expect(await check.report("first", 10)).toBe("first");
  },
);

test.for(["warning", "critical"])("each new reason of a %s check takes 15 s", async (status) => {
  await using check = await startCheck(status);
  for (const reason of ["refused", "timed out", "disk full"]) {
    expect(await check.report(reason, 15_000)).toBe(reason);
  }
});

test("a new output of a passing check waits for check_update_interval", async () => {
  await using check = await startCheck("passing");
  await check.report("first", 10);
  expect(await check.report("second", 140_000)).toBe("first");
  expect(await check.report("second", 310_000)).toBe("second");
});

test("backs off for an output that changes with every run, until it repeats", async () => {
  await using check = await startCheck("critical");
  const written = new Set();
  for (let run = 0; run < 360; run += 1) written.add(await check.report(`run ${run}`, 10_000));
  expect(written.size).toBeGreaterThan(10);
  expect(written.size).toBeLessThan(25);

  await check.report("disk full", 10_000);
  expect(await check.report("disk full", 5000)).toBe("disk full");
});
