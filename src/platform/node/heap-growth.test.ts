import { expect, test } from "vitest";
import { calmSecondsAfter, growthPercentOf } from "./heap-growth.ts";

const MB = 2 ** 20;

test.each([
  // heap, buffers and limit in MB; growth of a busy and of an idle process in percent
  [20, 1, 4096, 500, 0],
  [200, 1, 4096, 100, 100],
  [20, 600, 4096, 100, 100],
  [20, 100, 432, 100, 100],
  [200, 1, 432, 50, 50],
  [20, 180, 432, 51, 51],
  [400, 1, 432, 10, 10],
])(
  "a heap of %i MB with %i MB of buffers and a limit of %i MB grows by %i percent, or by %i while idle",
  (usedMb, bufferMb, limitMb, busyPercent, idlePercent) => {
    const sizes = {
      usedBytes: usedMb * MB,
      bufferBytes: bufferMb * MB,
      limitBytes: limitMb * MB,
      hasSmallQuota: false,
    };
    expect(growthPercentOf({ ...sizes, cpuMs: 1000 })).toBe(busyPercent);
    expect(growthPercentOf({ ...sizes, cpuMs: 0 })).toBe(idlePercent);
  },
);

test.each([
  // heap in MB, CPU time in ms, growth in percent
  [64, 150, 50],
  [64, 300, 100],
  [64, 500, 150],
  [100, 0, 50],
  [100, 1000, 100],
  [200, 150, 100],
])("a heap of %i MB with %i ms of CPU time grows by %i percent", (usedMb, cpuMs, percent) => {
  const state = {
    usedBytes: usedMb * MB,
    bufferBytes: MB,
    limitBytes: 4096 * MB,
    cpuMs,
    hasSmallQuota: false,
  };
  expect(growthPercentOf(state)).toBe(percent);
});

test.each([
  // heap and limit in MB, growth in percent
  [5, 216, 300],
  [30, 216, 200],
  [50, 216, 100],
  [30, 120, 100],
  [100, 216, 49],
])(
  "under a small CPU quota, an idle heap of %i of %i MB grows by %i percent",
  (usedMb, limitMb, percent) => {
    const sizes = { usedBytes: usedMb * MB, bufferBytes: MB, limitBytes: limitMb * MB };
    expect(growthPercentOf({ ...sizes, cpuMs: 0, hasSmallQuota: true })).toBe(percent);
  },
);

test.each([
  // budget in MB, growth in percent
  [0, 200],
  [1024, 200],
  [256, 125],
  [128, 50],
  [16, 25],
])("with a budget of %i MB, a busy heap of 48 MB grows by %i percent", (budgetMb, percent) => {
  const sizes = { usedBytes: 48 * MB, bufferBytes: MB, limitBytes: 4096 * MB };
  const state = { ...sizes, budgetBytes: budgetMb * MB, cpuMs: 1000, hasSmallQuota: false };
  expect(growthPercentOf(state)).toBe(percent);
});

test.each([
  // heap and budget in MB, growth in percent
  [40, 0, 60],
  [40, 64, 25],
  [100, 0, 50],
])(
  "a light client's heap of %i MB with a budget of %i MB grows by %i percent",
  (usedMb, budgetMb, percent) => {
    const sizes = { usedBytes: usedMb * MB, bufferBytes: MB, limitBytes: 4096 * MB };
    const state = { ...sizes, budgetBytes: budgetMb * MB, cpuMs: 0, hasSmallQuota: false };
    expect(growthPercentOf({ ...state, isLightClient: true })).toBe(percent);
  },
);

type Interval = readonly [cpuMs: number, wasCollected: boolean];
const repeat = (count: number, ...intervals: Interval[]): Interval[] =>
  Array.from({ length: count }, () => intervals).flat();
const calm = (seconds: number) => repeat(seconds, [20, false]);

test.each<[string, Interval[], usedMb: number, percent: number]>([
  ["59 calm seconds", calm(59), 80, 50],
  ["a calm minute", calm(60), 80, 10],
  ["a calm minute", calm(60), 40, 10],
  // Collections of a large heap are long pauses.
  ["a calm minute", calm(60), 200, 100],
  ["a collection that came early", [...calm(200), [90, true], ...calm(20), [90, true]], 80, 10],
  ["a short burst", [...calm(600), ...repeat(3, [900, true])], 80, 10],
  ["seven seconds of full load", [...calm(600), ...repeat(7, [500, false])], 80, 100],
  ["frequent collections", [...calm(600), ...repeat(10, ...calm(10), [90, true])], 80, 50],
])("after %s, the heap grows as its load requires", (_, intervals, usedMb, percent) => {
  const calmSeconds = intervals.reduce((saved, one) => calmSecondsAfter(saved, ...one), 0);
  const [cpuMs = 0] = intervals.at(-1) ?? [];
  const sizes = { usedBytes: usedMb * MB, bufferBytes: MB, limitBytes: 4096 * MB };
  expect(growthPercentOf({ ...sizes, cpuMs, hasSmallQuota: false, calmSeconds })).toBe(percent);
});
