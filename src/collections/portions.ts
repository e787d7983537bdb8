/** Runs the steps of a long computation in portions, with a pause between two portions. */
import type { Steps } from "./steps.ts";

/** The number of steps between two pauses. They take between 1 and 20 ms. */
const STEPS_PER_PORTION = 128;

/** Runs up to `count` steps. Returns undefined if the computation has more. */
export function runPortion<T>(
  steps: Steps<T>,
  count = STEPS_PER_PORTION,
): { readonly value: T } | undefined {
  for (let left = count; left > 0; left -= 1) {
    const step = steps.next();
    if (step.done === true) return step;
  }
  return undefined;
}

/**
 * Runs all steps, and returns their result. A computation of one portion needs no promise.
 *
 * @param pause lets other work run. Its error ends the computation.
 */
export function runInPortions<T>(
  steps: Steps<T>,
  pause: () => Promise<void> | undefined,
): T | Promise<T> {
  const done = runPortion(steps);
  return done === undefined ? runRest(steps, pause) : done.value;
}

async function runRest<T>(steps: Steps<T>, pause: () => Promise<void> | undefined): Promise<T> {
  for (;;) {
    await pause();
    const done = runPortion(steps);
    if (done !== undefined) return done.value;
  }
}
