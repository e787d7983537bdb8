import { expect, test } from "vitest";
import type { Random } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { SyncSchedule } from "./sync-schedule.ts";

/**
 * Each random part of a delay is half of its range.
 *
 * @param results of the first syncs; later ones succeed
 */
async function startSchedule(memberCount: number, results: boolean[] = []) {
  const { clock } = simPlatform({ seed: 1 });
  const startedAt = clock.now();
  const seconds: number[] = [];
  const sync = async (): Promise<boolean> => {
    seconds.push((clock.now() - startedAt) / 1000);
    return results.shift() ?? true;
  };
  const random = { float: () => 0.5 } as Random;
  const schedule = new SyncSchedule({ clock, random, memberCount: () => memberCount, sync });
  await schedule.start();
  return { clock, schedule, seconds };
}

test.each([
  [1, 1],
  [128, 1],
  [129, 2],
  [256, 2],
  [257, 3],
])("in a pool of %i members, the delays are %i times as long", async (memberCount, scale) => {
  const { clock, schedule, seconds } = await startSchedule(memberCount);
  schedule.serversChanged();
  await clock.run(100_000 * scale);
  expect(seconds).toEqual([0, 1.5 * scale, 91.5 * scale]);
});

test.each([
  [1, 1.5],
  [129, 2],
])(
  "in a pool of %i members, retries get slower up to a limit, and start again after a success",
  async (memberCount, factor) => {
    const { clock, seconds } = await startSchedule(memberCount, [
      ...Array.from({ length: 7 }, () => false),
      true,
      false,
    ]);
    await clock.run(600_000);
    const delays = seconds.slice(1).map((at, previous) => (at - (seconds[previous] ?? 0)) / factor);
    const [first = 0] = delays;
    expect([delays[1], delays[6], delays[8]]).toEqual([2 * first, 15, first]);
  },
);

test("a further change of the servers does not postpone a sync", async () => {
  const { clock, schedule, seconds } = await startSchedule(1);
  for (const _ of [1, 2]) {
    schedule.serversChanged();
    await clock.run(1000);
  }
  expect(seconds).toEqual([0, 1.5]);
  expect(clock.timerCount).toBe(1);
});

test("a closed schedule has no timer", async () => {
  const { clock, schedule } = await startSchedule(1);
  schedule[Symbol.dispose]();
  expect(clock.timerCount).toBe(0);
  schedule.serversChanged();
  expect(clock.timerCount).toBe(0);
});
