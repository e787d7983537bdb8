/** Finds the client that uses the most of a limited resource. */

/**
 * Returns the entry of a map whose value is the largest.
 *
 * @param map must not be empty
 */
export function largestOf<K, V>(map: ReadonlyMap<K, V>, sizeOf: (value: V) => number): [K, V] {
  let largest: [K, V] | undefined;
  for (const entry of map) {
    if (largest === undefined || sizeOf(entry[1]) > sizeOf(largest[1])) largest = entry;
  }
  return largest as [K, V];
}
