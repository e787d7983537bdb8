/**
 * Makes the memory of caches follow the live data. A limit in bytes alone would let a cache fill
 * with entries for deleted records, so each cache also drops regularly what nobody needs any more.
 * A sweep keeps anything that the agent would need during an outage.
 */
import type { Steps } from "../collections/index.ts";
import { messageOf } from "../errors/index.ts";
import { everyAligned, type Clock, type Logger, type Scheduler } from "../platform/index.ts";

/** An entry that stays unused for a whole interval is dropped, so within twice this time. */
export const SWEEP_INTERVAL_MS = 120_000;

/** Removes what a cache no longer needs. Work that grows with the cache must be done in steps. */
export type Sweep = () => Steps | undefined;

interface SweepOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly sweeps: ReadonlySet<Sweep>;
}

export function sweepRegularly({ clock, scheduler, logger, sweeps }: SweepOptions): Disposable {
  let isRunning = false;

  const run = async (sweep: Sweep): Promise<void> => {
    try {
      for (const _ of sweep() ?? []) {
        const turn = scheduler.yield("bulk", "sweeps");
        if (turn !== undefined) await turn;
      }
    } catch (error) {
      logger.error("Failed to sweep a cache", { error: messageOf(error) });
    }
  };

  const runAll = async (): Promise<void> => {
    if (isRunning) return;
    isRunning = true;
    for (const sweep of sweeps) await run(sweep);
    isRunning = false;
  };

  return everyAligned(clock, SWEEP_INTERVAL_MS, () => void runAll());
}
