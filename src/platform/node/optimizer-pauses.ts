/**
 * Decides when an agent's optimizing compilers pause. V8 optimizes a function after a number of
 * calls, however long they take to add up. Under a light load, code that runs once a minute is then
 * compiled for hours, which costs about 5 MB an hour and saves no noticeable time.
 */

/** The time after the start in which the compilers never pause. */
const WARM_UP_SECONDS = 900;
/**
 * Later, they run in the first part of each period. V8 discards optimized code now and then, and a
 * frequent function reaches its number of calls again within that part.
 */
const PERIOD = { seconds: 600, runningSeconds: 60 };
/** They also run for some time after each interval that has needed more than this CPU time. */
const LOAD = { cpuMs: 300, runningSeconds: 10 };

export class OptimizerPauses {
  #seconds = 0;
  #runsUntil = WARM_UP_SECONDS;

  /** Returns whether the compilers pause in the next second, given the CPU time of the last. */
  isPausedAfter(cpuMs: number): boolean {
    this.#seconds += 1;
    if (cpuMs > LOAD.cpuMs) {
      this.#runsUntil = Math.max(this.#runsUntil, this.#seconds + LOAD.runningSeconds);
    }
    return (
      this.#seconds >= this.#runsUntil && this.#seconds % PERIOD.seconds >= PERIOD.runningSeconds
    );
  }
}
