/**
 * Node's event loop: its scheduler, its pauses for garbage collections, and steps for simulations.
 */
import { Scheduler } from "../scheduler.ts";
import { nodeClock } from "./clock.ts";

const RESOLVED = Promise.resolve();
const tickAgain = (run: () => void): void => process.nextTick(run);

/**
 * Calls `run` after all pending promises and those that they trigger: Node runs a tick of a promise
 * only after them. The second tick lets the ticks of these promises run first, in which streams and
 * TLS do their work.
 */
export function afterPromises(run: () => void): void {
  void RESOLVED.then(() => process.nextTick(tickAgain, run));
}

/**
 * Reports each pause for a garbage collection (`Host.onCollection`). It costs nothing between
 * collections, and does not keep the process alive.
 */
export function onCollection(report: (pauseMs: number, startedAtMs: number) => void): Disposable {
  const { PerformanceObserver, performance } = process.getBuiltinModule("node:perf_hooks");
  const observer = new PerformanceObserver((list) => {
    const originMs = nodeClock.now() - performance.now();
    for (const { duration, startTime } of list.getEntries()) report(duration, originMs + startTime);
  });
  observer.observe({ type: "gc" });
  return { [Symbol.dispose]: () => observer.disconnect() };
}

/**
 * The scheduler of this process. All agents in it share the scheduler, as they share the event
 * loop.
 */
export const nodeScheduler = new Scheduler({
  now: () => nodeClock.now(),
  afterEvents: (run) => void setImmediate(run),
  afterPromises,
  onCollection,
});

/**
 * Resolves after one iteration of the event loop, when all pending promises, ticks and immediates
 * have run. Simulations need it for streams, which progress in ticks: these do not run while only
 * promises are awaited.
 */
export function yieldToEventLoop(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** Steps per iteration of the event loop. Polling for I/O takes longer than most steps. */
const STEPS_PER_ITERATION = 16;

/**
 * Calls `step` until it returns true. All promises and ticks that a step triggered run before the
 * next one.
 *
 * @throws the error of a step
 */
export function runSteps(step: () => boolean): Promise<void> {
  return new Promise((resolve, reject) => {
    let isDone = false;
    const next = (): void => {
      if (isDone) return;
      try {
        isDone = step();
        if (isDone) resolve();
      } catch (error) {
        isDone = true;
        reject(error);
      }
    };
    const scheduleSteps = (): void => {
      if (isDone) return;
      for (let i = 0; i < STEPS_PER_ITERATION; i += 1) setImmediate(next);
      setImmediate(scheduleSteps);
    };
    scheduleSteps();
  });
}
