/** The seeds of tests that compare random inputs with Consul, or give them to Envoy. */
import { newSeeds } from "../../sim/harness/new-seeds.ts";
import { IS_FULL_SIZE } from "./requirements.ts";

export { SEED_TIME_MS } from "../../sim/harness/new-seeds.ts";

/** Seeds also appear in the names of records, so they stay short. */
const SEED_MAX = 1_000_000;

const { SEED, SEEDS = 1 } = process.env;

/**
 * Yields the seeds that follow a test's usual ones: those that `SEED` and `SEEDS` select, or at
 * full size, new ones for a fixed time.
 */
export function* furtherSeeds(title: string, batchSize: number): Generator<number> {
  const random = IS_FULL_SIZE ? newSeeds(title, batchSize, SEED_MAX) : [];
  const ranges = SEED === undefined ? random : [{ from: Number(SEED), count: Number(SEEDS) }];
  for (const { from, count } of ranges) {
    for (let seed = from; seed < from + count; seed += 1) yield seed;
  }
}
