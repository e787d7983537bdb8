/** Runs the steps of a long computation in portions, with a pause between two portions. */
import type { Steps } from "./steps.ts";

/** The number of steps before the first pause. They usually take between 1 and 20 ms. */
const FIRST_PORTION_STEPS = 128;
/**
 * The number of steps between two pauses. While V8 marks a large heap for a full collection, it
 * interrupts the code for up to 5 ms after every 64 KB that the code allocates. A portion that
 * allocates a few megabytes would then block for hundreds of milliseconds.
 */
export const STEPS_PER_PORTION = 8;

/** Runs up to `count` steps. Returns undefined if the computation has more. */
export function runPortion<T>(
  steps: Steps<T>,
  count = FIRST_PORTION_STEPS,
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
    const done = runPortion(steps, STEPS_PER_PORTION);
    if (done !== undefined) return done.value;
  }
}
