import { expect, test } from "vitest";
import { growthPercentOf } from "./heap-growth.ts";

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

test.each([
  // seconds without a full collection, heap in MB, CPU time in ms, growth in percent
  [59, 80, 0, 50],
  [60, 80, 0, 10],
  [60, 40, 0, 10],
  // The collection itself makes an interval busy.
  [60, 80, 499, 10],
  [60, 80, 500, 100],
  // Collections of a large heap are long pauses.
  [60, 200, 0, 100],
])(
  "after %i s without a collection, a heap of %i MB with %i ms of CPU time grows by %i percent",
  (uncollectedSeconds, usedMb, cpuMs, percent) => {
    const sizes = { usedBytes: usedMb * MB, bufferBytes: MB, limitBytes: 4096 * MB };
    const state = { ...sizes, cpuMs, hasSmallQuota: false, uncollectedSeconds };
    expect(growthPercentOf(state)).toBe(percent);
  },
);
