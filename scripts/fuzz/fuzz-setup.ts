/** Reports the duration and memory of each test to `fuzz.ts`. */
import { appendFileSync } from "node:fs";
import { afterEach, beforeEach, expect } from "vitest";

/** A line of the report. */
export interface Measurement {
  readonly test: string | undefined;
  readonly seconds: number;
  readonly beforeBytes: number;
  readonly afterBytes: number;
  readonly peakBytes: number;
}

const report = process.env["FUZZ_REPORT"];

/** Returns the resident memory of the process after garbage collection. */
function residentBytes(): number {
  for (let round = 0; round < 3; round++) globalThis.gc?.();
  return process.memoryUsage().rss;
}

let before = { bytes: 0, startedAt: 0 };

beforeEach(() => {
  before = { bytes: residentBytes(), startedAt: performance.now() };
});

afterEach(() => {
  if (report === undefined) return;
  const seconds = (performance.now() - before.startedAt) / 1000;
  const measured: Measurement = {
    test: expect.getState().currentTestName,
    seconds,
    beforeBytes: before.bytes,
    afterBytes: residentBytes(),
    peakBytes: process.resourceUsage().maxRSS * 1024,
  };
  appendFileSync(report, `${JSON.stringify(measured)}\n`);
});
