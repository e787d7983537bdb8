/** Random seeds for the nightly suite, which tries new ones for a fixed time. */
/* oxlint-disable no-restricted-globals -- the environment of the test run selects the seeds */
import { nodePlatform } from "../../../src/platform/node/index.ts";
import type { SeedRange } from "./seed-range.ts";

/** The limit of random seeds. It is small enough that seeds stay exact integers after additions. */
const SEED_MAX = 2 ** 40;

/** How long each test starts new batches. A part of the nightly suite sets it. */
export const SEED_TIME_MS = Number(process.env["SEED_MINUTES"] ?? 0) * 60_000;

/** Yields batches of seeds until the time is up, and at least one. Prints how to repeat each. */
export function* newSeeds(title: string, count: number, seedMax = SEED_MAX): Generator<SeedRange> {
  const { clock, random } = nodePlatform();
  const endMs = clock.now() + SEED_TIME_MS;
  do {
    const from = Math.floor(random.float() * seedMax);
    process.stdout.write(`${title}: SEED=${from} SEEDS=${count}\n`);
    yield { from, count };
  } while (clock.now() < endMs);
}
