import { expect, test } from "vitest";
import type { Instant } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { RebuildQueue } from "./rebuild-queue.ts";

const STEP_MS = 10;

function queueUnderTest() {
  const { clock } = simPlatform({ seed: 1 });
  const events: string[] = [];
  const portionsMs: number[] = [];
  let workedMs = 0;
  const queue = new RebuildQueue({
    after: (delayMs, run) =>
      clock.after(delayMs, () => {
        const beforeMs = workedMs;
        run();
        portionsMs.push(workedMs - beforeMs);
      }),
    now: () => (clock.now() + workedMs) as Instant,
    wallMs: () => clock.wallMs(),
  });
  /** @param stepCounts for each attempt; the last one repeats */
  const add = (name: string, ...stepCounts: number[]) => {
    const rebuild = function* () {
      events.push(`${name} starts`);
      const stepCount = (stepCounts.length > 1 ? stepCounts.shift() : stepCounts[0]) ?? 0;
      for (let i = 0; i < stepCount; i += 1) {
        workedMs += STEP_MS;
        yield;
      }
      events.push(`${name} ends`);
    };
    queue.add(rebuild);
    return rebuild;
  };
  return { clock, queue, events, portionsMs, add };
}

test("long rebuilds run one at a time and in portions, and do not delay short ones", async () => {
  const { clock, events, portionsMs, add } = queueUnderTest();
  add("a", 500);
  add("b", 500);
  add("short", 1);
  await clock.run(10_000);
  expect(events.join(", ")).toBe(
    "a starts, b starts, short starts, short ends, a ends, b starts, b ends",
  );
  expect(Math.max(...portionsMs)).toBeLessThanOrEqual(140);
});

test("a rebuild runs again after a change during its steps", async () => {
  const { clock, queue, events, add } = queueUnderTest();
  const rebuild = add("a", 500);
  await clock.run(100);
  queue.add(rebuild);
  await clock.run(10_000);
  expect(events).toEqual(["a starts", "a ends", "a starts", "a ends"]);
});

test("abandons a rebuild that is deleted", async () => {
  const { clock, queue, events, add } = queueUnderTest();
  const rebuild = add("a", 500);
  await clock.run(100);
  queue.delete(rebuild);
  await clock.run(10_000);
  expect(events).toEqual(["a starts"]);
});

test("a rebuild that is slow only once does not wait for the long ones", async () => {
  const { clock, queue, events, add } = queueUnderTest();
  add("long", 5000);
  const rebuild = add("short", 1, 20, 1);
  await clock.run(200);
  queue.add(rebuild);
  await clock.run(10_000);
  expect(events.slice(-2)).toEqual(["short ends", "long ends"]);
});
