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
    const sizes = { usedBytes: usedMb * MB, bufferBytes: bufferMb * MB, limitBytes: limitMb * MB };
    expect(growthPercentOf({ ...sizes, isBusy: true })).toBe(busyPercent);
    expect(growthPercentOf({ ...sizes, isBusy: false })).toBe(idlePercent);
  },
);
