/**
 * Works through a long list without stalling the connections of the process. The scheduler's slices
 * of 10 ms would be too long, because a request and its response each wait for one.
 */
import type { Clock } from "../platform/index.ts";

/** Decoding this many entries takes about two milliseconds. */
const PORTION_SIZE = 32;

export const yieldToConnections = (clock: Clock): Promise<void> =>
  new Promise((resolve) => clock.after(0, resolve));

/** Maps the items in order, and yields to the event loop after each full portion. */
export async function mapInPortions<T, U>(
  clock: Clock,
  items: Iterable<T>,
  convert: (item: T) => U,
): Promise<U[]> {
  const results: U[] = [];
  for (const item of items) {
    if (results.push(convert(item)) % PORTION_SIZE === 0) await yieldToConnections(clock);
  }
  return results;
}
