/** Timers on top of a `Clock`: intervals, and pauses that can be aborted. */
import type { Clock } from "./platform.ts";

/**
 * Calls `act` every `intervalMs` until disposed, for the first time after one interval. The next
 * interval starts when `act` returns, even if work that it has started is still running.
 */
export const every = (clock: Clock, intervalMs: number, act: () => void): Disposable =>
  repeatAfter(clock, () => intervalMs, act);

/**
 * Calls `act` at each multiple of `intervalMs` on the clock until disposed. Such timers wake the
 * process together, and an idle process spends most of its processor time on waking up.
 */
export const everyAligned = (clock: Clock, intervalMs: number, act: () => void): Disposable =>
  repeatAfter(clock, () => alignedDelayMs(clock, intervalMs), act);

/** Returns the time until the next multiple of `intervalMs` on the clock. */
export function alignedDelayMs(clock: Pick<Clock, "now">, intervalMs: number): number {
  const restMs = intervalMs - (clock.now() % intervalMs);
  // A timer that has fired slightly early must not fire again for the same multiple.
  return restMs < 2 ? restMs + intervalMs : restMs;
}

function repeatAfter(clock: Clock, delayMs: () => number, act: () => void): Disposable {
  let timer = clock.after(delayMs(), onTimer);
  let isStopped = false;
  function onTimer(): void {
    act();
    if (!isStopped) timer = clock.after(delayMs(), onTimer);
  }
  return {
    [Symbol.dispose]: () => {
      isStopped = true;
      timer[Symbol.dispose]();
    },
  };
}

const RUNNING_STEP_COUNT = 20;
/**
 * The shortest step in which running time is measured. A busy event loop delays timers by less than
 * this.
 */
const RUNNING_STEP_MIN_MS = 100;

/**
 * Calls `fire` after the process has run for `durationMs`. It is for all deadlines that declare a
 * device or a peer broken: a process that was stopped or got no processor time must not take its
 * own delay for theirs. The time passes in steps. If a step ends later than another one would last,
 * the process was paused, and the deadline moves by that delay. Otherwise it is as exact as
 * `Clock.after`. Each step counts in full, however late it ends, so no load can postpone the
 * deadline by more than the delays of 20 timers.
 */
export function afterRunningFor(clock: Clock, durationMs: number, fire: () => void): Disposable {
  return new RunningTimer(clock, durationMs, fire);
}

/**
 * The timer of `afterRunningFor`, which does not count pauses of the process. It is a class,
 * because each remote call has one, and V8 is slow to create objects with computed keys.
 */
class RunningTimer implements Disposable {
  readonly #clock: Clock;
  readonly #stepMs: number;
  readonly #fire: () => void;
  #dueAt: number;
  #timer: Disposable;

  constructor(clock: Clock, durationMs: number, fire: () => void) {
    const now = clock.now();
    this.#clock = clock;
    this.#stepMs = Math.max(RUNNING_STEP_MIN_MS, durationMs / RUNNING_STEP_COUNT);
    this.#fire = fire;
    this.#dueAt = now + durationMs;
    this.#timer = this.#startStep(now);
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
  }

  #startStep(startAt: number): Disposable {
    const restMs = this.#dueAt - startAt;
    if (restMs <= this.#stepMs) return this.#clock.after(Math.max(0, restMs), this.#fire);
    return this.#clock.after(this.#stepMs, () => {
      const now = this.#clock.now();
      const lateMs = now - startAt - this.#stepMs;
      if (lateMs > this.#stepMs) this.#dueAt += lateMs;
      this.#timer = this.#startStep(now);
    });
  }
}

/** Resolves after `durationMs`, or when `signal` aborts. */
export function pause(clock: Clock, durationMs: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) {
      resolve();
      return;
    }
    const end = (): void => {
      timer[Symbol.dispose]();
      signal.removeEventListener("abort", end);
      resolve();
    };
    const timer = clock.after(durationMs, end);
    signal.addEventListener("abort", end, { once: true });
  });
}

/**
 * Waits for `work`, but not longer than `maxMs`. The work then continues, and its failure is
 * ignored.
 */
export async function waitAtMost(
  clock: Clock,
  maxMs: number,
  work: PromiseLike<unknown>,
): Promise<void> {
  let expire = (): void => {};
  using _timer = clock.after(maxMs, () => expire());
  await Promise.race([work, new Promise<void>((resolve) => (expire = resolve))]);
}

/**
 * Stops a simulated clock until `work` has settled, and returns `work`. Use it for work that runs
 * on other threads, such as that of WebCrypto.
 */
export function onThreads<T>(clock: Clock, work: Promise<T>): Promise<T> {
  clock.stopDuring?.(work);
  return work;
}

const BACKOFF_MAX_MS = 30_000;

/**
 * Returns the pause before a retry: `firstMs` after the first failure in a row, then twice as long
 * each time, up to `maxMs`.
 */
export function backoffMs(
  failureCount: number,
  { firstMs = 1000, maxMs = BACKOFF_MAX_MS } = {},
): number {
  return Math.min(maxMs, firstMs * 2 ** (failureCount - 1));
}
