/**
 * @module-tag simulation
 * @module-tag extended
 */
// Each deliberate bug is detected by a seed of its range, and that seed finds no violation without
// the bug.
import { assert, expect, test } from "vitest";
import { findDetectingSeed } from "../harness/seed-range.ts";
import { MUTANTS, seedsOf, violationOf } from "./mutants.ts";

test.each(MUTANTS)("the simulation of $where detects: $name", async (mutant) => {
  const { where, swarm = {} } = mutant;
  const found = await findDetectingSeed(seedsOf(mutant), (seed) => violationOf(mutant, seed));
  assert.isDefined(found, "no seed of the range detects the bug");
  expect(await violationOf({ where, swarm, mutation: {} }, found.seed)).toBeUndefined();
});
