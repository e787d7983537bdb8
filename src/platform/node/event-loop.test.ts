import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { nodeClock } from "./clock.ts";
import { onCollection, yieldToEventLoop } from "./event-loop.ts";

test("reports the start of a garbage collection as an instant of the clock", async () => {
  setFlagsFromString("--expose-gc");
  const collectGarbage = runInNewContext("gc") as (options: { type: "minor" }) => void;
  const starts: number[] = [];
  using _observer = onCollection((_pauseMs, startedAtMs) => starts.push(startedAtMs));

  const before = nodeClock.now();
  collectGarbage({ type: "minor" });
  while (starts.length === 0) await yieldToEventLoop();

  // The start is converted between two clocks, which are read one after the other. If the process
  // is paused in between, the start seems earlier by at most the duration of this test.
  const after = nodeClock.now();
  expect(starts.at(-1)).toBeGreaterThan(before - (after - before));
  expect(starts.at(-1)).toBeLessThan(after);
});
