import { expect, test, vi } from "vitest";
import { noLogger } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { SWEEP_INTERVAL_MS, sweepRegularly, type Sweep } from "./cache-sweeps.ts";

test("runs all steps of each sweep in each interval, also after one has failed", async () => {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  const logger = { ...noLogger, error: vi.fn<typeof noLogger.error>() };
  let stepCount = 0;
  const sweeps = new Set<Sweep>([
    () => {
      throw new Error("broken");
    },
    function* () {
      for (let step = 0; step < 5; step += 1) yield void (stepCount += 1);
    },
  ]);

  const timer = sweepRegularly({ clock, scheduler, logger, sweeps });
  await clock.run(3 * SWEEP_INTERVAL_MS + 1);
  expect([stepCount, logger.error.mock.calls.length]).toEqual([15, 3]);

  timer[Symbol.dispose]();
  expect(clock.timerCount).toBe(0);
});
