/**
 * Measures all products at the same time. The CPU time of an operation depends on the state of the
 * machine, such as its caches and its other guests. Products that run together share that state, so
 * their ratio varies much less than it does when they take turns.
 */
import type { Product } from "./workload.ts";

/**
 * A process that lacks CPU time merges its work, and so looks cheap. A round with a higher median
 * delay is not a measurement.
 */
const MEDIAN_DELAY_MAX_MS = 300;

/**
 * @throws if the median time from a change to its last watcher shows that the machine was too busy
 */
export function assertNotStarved(p50Ms: number) {
  if (p50Ms > MEDIAN_DELAY_MAX_MS) {
    throw new Error(`the machine is too busy: the median delay is ${Math.round(p50Ms)} ms`);
  }
}

/** Coordinates the phases of the products in one round. */
export interface Schedule {
  /**
   * Resolves when each product has called it or has ended, so that their next phases start at the
   * same moment.
   */
  together(): Promise<void>;
  /** Runs the actions of the products in turn, for phases that can saturate the machine. */
  alone<T>(action: () => Promise<T>): Promise<T>;
}

/**
 * Runs `measure(product, schedule)` for all products, and resolves when all have ended.
 */
export async function atSameTime(
  products: readonly Product[],
  measure: (product: Product, schedule: Schedule) => Promise<void>,
) {
  let runningCount = products.length;
  const waiting: (() => void)[] = [];
  const releaseIfComplete = () => {
    if (waiting.length >= runningCount) for (const release of waiting.splice(0)) release();
  };
  let lastAction: Promise<unknown> = Promise.resolve();
  const schedule: Schedule = {
    together: () =>
      new Promise((resolve) => {
        waiting.push(resolve);
        releaseIfComplete();
      }),
    alone(action) {
      const result = lastAction.then(action);
      lastAction = result.catch(() => {});
      return result;
    },
  };
  await Promise.all(
    products.map((product) =>
      measure(product, schedule).finally(() => {
        runningCount -= 1;
        releaseIfComplete();
      }),
    ),
  );
}

/** The schedule of a product that is measured without others. */
export const SINGLE: Schedule = { together: async () => {}, alone: (action) => action() };
