/** Timers on top of a `Clock`: intervals, and pauses that can be aborted. */
import type { Clock } from "./platform.ts";

/** Calls `act` every `intervalMs` until disposed. The interval starts after each call. */
export function every(clock: Clock, intervalMs: number, act: () => void): Disposable {
  let timer = clock.after(intervalMs, onTimer);
  let isStopped = false;
  function onTimer(): void {
    act();
    if (!isStopped) timer = clock.after(intervalMs, onTimer);
  }
  return {
    [Symbol.dispose]: () => {
      isStopped = true;
      timer[Symbol.dispose]();
    },
  };
}

/** An iteration of the event loop that takes less has handled no events. */
const IDLE_ITERATION_MS = 0.05;
/** Under a constant load, the work continues after this time. */
const YIELD_MAX_MS = 5;

/**
 * Resolves after the other events that are due. Splits long work, so that they do not wait for all of it.
 *
 * Node accepts only one connection in each iteration of the event loop, so several iterations pass while they have work.
 */
export async function yieldToEvents(clock: Clock): Promise<void> {
  const startedAt = clock.now();
  for (let at = startedAt; ;) {
    await new Promise<void>((resolve) => clock.after(0, resolve));
    const now = clock.now();
    if (now - at < IDLE_ITERATION_MS || now - startedAt >= YIELD_MAX_MS) return;
    at = now;
  }
}

const PORTION_MS = 20;

/** Calls `run` for one item after the other, and yields to the event loop every `PORTION_MS`. */
export async function runInPortions<T>(
  clock: Clock,
  items: Iterable<T>,
  run: (item: T) => Promise<void> | void,
): Promise<void> {
  let startedAt = clock.now();
  for (const item of items) {
    const running = run(item);
    if (running !== undefined) await running;
    if (clock.now() - startedAt < PORTION_MS) continue;
    await yieldToEvents(clock);
    startedAt = clock.now();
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

/** Returns work that runs on other threads, as that of WebCrypto does. A simulated clock stands still meanwhile. */
export function onThreads<T>(clock: Clock, work: Promise<T>): Promise<T> {
  clock.stopDuring?.(work);
  return work;
}

const BACKOFF_MAX_MS = 30_000;

/** Returns the pause before a retry: `firstMs` after the first failure in a row, then twice as long each time, up to `maxMs`. */
export function backoffMs(
  failureCount: number,
  { firstMs = 1000, maxMs = BACKOFF_MAX_MS } = {},
): number {
  return Math.min(maxMs, firstMs * 2 ** (failureCount - 1));
}
