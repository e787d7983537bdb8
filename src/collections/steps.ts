/**
 * Long computations as generators. Each `yield` ends a short step, after which the caller may let
 * other work run. The computation itself needs no clock and no promise.
 */

/** A computation that returns a `T`. It does nothing until it is run, usually with `yield*`. */
export type Steps<T = void> = Generator<void, T, void>;

/** The number of items in one step, for work that takes about a microsecond for each. */
export const ITEMS_PER_STEP = 32;

/** Runs all steps without a pause, and returns their result. */
export function runSteps<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** Calls `visit` for each item, with `ITEMS_PER_STEP` items in a step. */
export function* forEachInSteps<T>(
  items: Iterable<T>,
  visit: (item: T, at: number) => unknown,
): Steps {
  let count = 0;
  // Across a `yield`, V8 cannot optimize the iterator of an array away, which doubles the time.
  if (Array.isArray(items)) {
    while (count < items.length) {
      visit(items[count] as T, count);
      if (++count % ITEMS_PER_STEP === 0) yield;
    }
    return;
  }
  for (const item of items) {
    visit(item, count);
    if (++count % ITEMS_PER_STEP === 0) yield;
  }
}

/** Returns the same as `items.some(isLast)`. */
export function* someInSteps<T>(items: readonly T[], isLast: (item: T) => boolean): Steps<boolean> {
  for (let count = 0; count < items.length;) {
    if (isLast(items[count] as T)) return true;
    if (++count % ITEMS_PER_STEP === 0) yield;
  }
  return false;
}

/** Returns the same as `Array.from(items, convert)`. */
export function* mapInSteps<T, U>(
  items: Iterable<T>,
  convert: (item: T, at: number) => U,
): Steps<U[]> {
  const converted: U[] = [];
  yield* forEachInSteps(items, (item, at) => converted.push(convert(item, at)));
  return converted;
}

/** Returns the same as `[...items].filter(isKept)`. */
export function* filterInSteps<T>(items: Iterable<T>, isKept: (item: T) => boolean): Steps<T[]> {
  const kept: T[] = [];
  yield* forEachInSteps(items, (item) => isKept(item) && kept.push(item));
  return kept;
}

/**
 * Returns the same as `items.toSorted(compare)`. It merges the runs that are in order already, so
 * sorted items need only one pass.
 */
export function* sortInSteps<T>(items: Iterable<T>, compare: (a: T, b: T) => number): Steps<T[]> {
  let runs: T[][] = [];
  yield* forEachInSteps(items, (item) => {
    const run = runs.at(-1);
    if (run !== undefined && compare(run.at(-1) as T, item) <= 0) run.push(item);
    else runs.push([item]);
  });

  while (runs.length > 1) {
    const merged: T[][] = [];
    for (let at = 0; at < runs.length; at += 2) {
      merged.push(yield* merge(runs[at] ?? [], runs[at + 1] ?? [], compare));
    }
    runs = merged;
  }
  return runs[0] ?? [];
}

function* merge<T>(a: readonly T[], b: readonly T[], compare: (a: T, b: T) => number): Steps<T[]> {
  const merged: T[] = [];
  for (let inA = 0, inB = 0; inA < a.length || inB < b.length;) {
    if (merged.length % ITEMS_PER_STEP === 0) yield;
    const takesA = inB === b.length || (inA < a.length && compare(a[inA] as T, b[inB] as T) <= 0);
    merged.push((takesA ? a[inA++] : b[inB++]) as T);
  }
  return merged;
}
