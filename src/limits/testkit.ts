/** A memory budget for tests of the components that open accounts. */
import { noLogger, noMeter, type Instant, type Logger } from "../platform/index.ts";
import { LimitLog } from "./limit-log.ts";
import { MemoryBudget } from "./memory-budget.ts";

/** @param totalBytes default: that of a machine with 4 GiB */
export function testMemory(totalBytes = 2 ** 30, logger: Logger = noLogger): MemoryBudget {
  const clock = { now: () => 0 as Instant };
  return new MemoryBudget(totalBytes, new LimitLog({ clock, logger, meter: noMeter }));
}

/** Sweeps all caches of a budget, as an agent does in each `SWEEP_INTERVAL_MS`. */
export function sweepNow(memory: MemoryBudget, count = 1): void {
  for (let done = 0; done < count; done += 1) {
    for (const sweep of memory.sweeps) Array.from(sweep() ?? []);
  }
}

/** Returns a budget whose pool has at least this size, and a few bytes more at most. */
export function testMemoryWith(pool: "requests" | "replies", bytes: number, logger?: Logger) {
  const share = testMemory(1000).poolBytes(pool) / 1000;
  return testMemory(Math.ceil(bytes / share) + 1, logger);
}
