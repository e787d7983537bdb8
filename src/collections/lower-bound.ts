/** Binary search in a sorted list. */

/**
 * Returns the index of the first element for which `isBefore` is false. It must be false for all
 * later ones.
 */
export function lowerBound<T>(
  sorted: readonly T[],
  isBefore: (one: T) => boolean,
  from = 0,
  to = sorted.length,
): number {
  let low = from;
  let high = to;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(sorted[middle] as T)) low = middle + 1;
    else high = middle;
  }
  return low;
}
