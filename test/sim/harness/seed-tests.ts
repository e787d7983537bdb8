/**
 * Defines the tests of a simulation. Fixed seeds always run, so that a run can be repeated; random
 * ones are nightly. `SEED=4711 npx vitest run test/sim/cluster/cluster-run.test.ts` repeats one
 * seed, and `SEED=1 SEEDS=2000` runs a range.
 */
/* oxlint-disable no-restricted-globals -- the environment of the test run selects the seeds */
import { test } from "vitest";
import { newSeeds, SEED_TIME_MS } from "./new-seeds.ts";
import type { SeedRange } from "./seed-range.ts";

/** The timeout of a test for which `SEEDS` selects a large range. */
const TIMEOUT_MS = 24 * 3_600_000;
const BATCH_TIMEOUT_MS = 20 * 60_000;

interface SeedCounts {
  readonly fixed: number;
  /** The number of fixed seeds after the first ones, which only the nightly suite runs. */
  readonly further?: number;
  /** The size of one batch of random seeds. */
  readonly random: number;
}

/** Defines one test for each kind of seeds. */
export function testSeeds(
  title: string,
  counts: SeedCounts,
  run: (range: SeedRange) => void | Promise<void>,
): void {
  const define = (kind: string, { from, count }: SeedRange): void => {
    const tags = kind === "further" ? ["nightly"] : [];
    const options = kind === "given" && count > 100 ? { tags, timeout: TIMEOUT_MS } : { tags };
    test(`${title}: ${count} ${kind} seeds`, options, () => run({ from, count }));
  };
  const { SEED, SEEDS = 1 } = process.env;
  if (SEED !== undefined) return define("given", { from: Number(SEED), count: Number(SEEDS) });
  define("fixed", { from: 1, count: counts.fixed });
  if (counts.further !== undefined) {
    define("further", { from: 1 + counts.fixed, count: counts.further });
  }
  const options = { tags: ["nightly"], timeout: SEED_TIME_MS + BATCH_TIMEOUT_MS };
  test(`${title}: random seeds`, options, async () => {
    for (const range of newSeeds(title, counts.random)) await run(range);
  });
}
