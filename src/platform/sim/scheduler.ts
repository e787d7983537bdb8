/**
 * The scheduler of a simulated process. Virtual time stands still during computation, so no time
 * slice would ever end. This scheduler charges each job a time from the seed instead.
 */
import { afterPromises } from "../node/event-loop.ts";
import type { Clock, Random } from "../platform.ts";
import { Scheduler, SLICE_MS } from "../scheduler.ts";
import type { SimClock } from "./clock.ts";

/** The longest simulated duration of a usual job. */
const SHORT_JOB_MS = 0.02;

type SchedulerClock = Pick<Clock, "now" | "after"> & Partial<Pick<SimClock, "afterIteration">>;

interface Work {
  spentMs: number;
  /** The part of `spentMs` that has delayed the clock. */
  passedMs: number;
  reportCollection?: (pauseMs: number, startedAtMs: number) => void;
}

export class SimScheduler extends Scheduler {
  readonly #work: Work;
  readonly #clock: SchedulerClock;

  /**
   * @param longJobRate the share of jobs that take up to two slices. With 0, a test can run
   *   hundreds of jobs without advancing the clock. Otherwise, the time of jobs also delays the
   *   next slice.
   */
  constructor(clock: SchedulerClock, random: Random, longJobRate = 0) {
    const work: Work = { spentMs: 0, passedMs: 0 };
    const afterWork = (fire: () => void): void => {
      const restMs = work.spentMs - work.passedMs;
      if (longJobRate === 0 || restMs < SLICE_MS) return fire();
      work.passedMs = work.spentMs;
      clock.after(restMs, fire);
    };
    super({
      now: () => clock.now() + work.spentMs,
      afterEvents(run) {
        const fire = (): void => afterWork(run);
        if (clock.afterIteration === undefined) clock.after(0, fire);
        else clock.afterIteration(fire);
      },
      afterPromises(run) {
        const isLong = random.float() < longJobRate;
        work.spentMs += random.float() * (isLong ? 2 * SLICE_MS : SHORT_JOB_MS);
        afterPromises(run);
      },
      onCollection: (report) => void (work.reportCollection = report),
    });
    this.#work = work;
    this.#clock = clock;
  }

  /** Simulates a computation of this duration. Only the scheduler notices it. */
  spend(durationMs: number): void {
    this.#work.spentMs += durationMs;
  }

  /**
   * Simulates a garbage collection of this duration. As on Node, the scheduler learns of it two
   * iterations later.
   */
  collectGarbage(pauseMs: number): void {
    const clock = this.#clock;
    const startedAtMs = clock.now() + this.#work.spentMs;
    this.spend(pauseMs);
    clock.after(0, () => clock.after(0, () => this.#work.reportCollection?.(pauseMs, startedAtMs)));
  }
}
