/**
 * Random order of answers. A query can need hundreds of random numbers, so a fast generator creates
 * them. It is seeded once from the platform, which keeps simulations reproducible.
 */
import { mapInSteps, type Steps } from "../collections/index.ts";
import type { Random } from "../platform/index.ts";

/** Returns a uniformly distributed integer from 0 to `bound - 1`. `bound` is 1 to 2^31. */
export type RandomInt = (bound: number) => number;

const TWO_POW_32 = 4294967296;

/**
 * Returns a fast generator of random integers below a bound. It uses xorshift128 (Marsaglia,
 * "Xorshift RNGs", 2003, §3.1), scaled by multiplication.
 */
export function createRandomInt(random: Random): RandomInt {
  const seed = random.bytes(16);
  const view = new DataView(seed.buffer, seed.byteOffset, 16);
  let [x, y, z, w] = [view.getInt32(0), view.getInt32(4), view.getInt32(8), view.getInt32(12)];
  if ((x | y | z | w) === 0) w = 1; // From all zeros, the generator would return only zeros.
  return (bound) => {
    const t = x ^ (x << 11);
    x = y;
    y = z;
    z = w;
    w = w ^ (w >>> 19) ^ t ^ (t >>> 8);
    return Math.floor(((w >>> 0) / TWO_POW_32) * bound);
  };
}

/**
 * Runs one step of a Fisher–Yates shuffle: moves a random value from position `i` or later to `i`,
 * and returns it.
 *
 * Steps 0 to k-1 select k random values in random order, independent of the previous order, so
 * `order` can be reused.
 */
export function shuffleStep(order: Uint32Array, i: number, randomInt: RandomInt): number {
  const j = i + randomInt(order.length - i);
  const selected = order[j] ?? 0;
  order[j] = order[i] ?? 0;
  order[i] = selected;
  return selected;
}

/** Returns the items in random order. */
export function shuffledInSteps<T>(items: readonly T[], randomInt: RandomInt): Steps<T[]> {
  const order = new Uint32Array(items.length).map((_, i) => i);
  return mapInSteps(items, (_, i) => items[shuffleStep(order, i, randomInt)] as T);
}
