/**
 * @module-tag simulation
 * @module-tag extended
 */
// Datacenters of complete agents, over HTTP, under faults;
// `npm run sim -- --datacenters --seeds 500` for more.
import { assert, expect, test } from "vitest";
import { DATACENTER_MUTANTS, datacenterViolationOf } from "./datacenter-mutants.ts";
import { runDatacenter } from "./datacenter-run.ts";
import { findDetectingSeed } from "../harness/seed-range.ts";
import { testSeeds } from "../harness/seed-tests.ts";

testSeeds(
  "datacenters keep their guarantees under faults and recover",
  { fixed: 4, further: 6, random: 25 },
  async ({ from, count }) => {
    const failed: string[] = [];
    let [elections, answered, locks, lockers, fencedWrites] = [0, 0, 0, 0, 0];
    for (let seed = from; seed < from + count && failed.length < 3; seed += 1) {
      const result = await runDatacenter({ seed });
      elections += result.elections;
      answered += result.answered;
      locks += result.locks;
      fencedWrites += result.fencedWrites;
      lockers += result.swarm.lockClientCount;
      if (result.violation !== undefined) {
        failed.push(`SEED=${seed}: ${result.violation}\n${result.timeline.join("\n")}`);
      }
    }
    expect(failed.join("\n")).toBe("");
    expect(elections).toBeGreaterThan(0);
    expect(answered).toBeGreaterThan(0);
    if (count > 1 && lockers > 0) {
      expect(locks).toBeGreaterThan(0);
      expect(fencedWrites).toBeGreaterThan(0);
    }
  },
);

// A restarted server forwards a stale query, and the leader crashes.
test("a forwarded query may return early without a change", async () => {
  expect((await runDatacenter({ seed: 460_578_775_531 })).violation).toBeUndefined();
});

test("a server that was forced to leave while it returned does not stay leaving", async () => {
  expect((await runDatacenter({ seed: 26_300_126 })).violation).toBeUndefined();
});

// The client learns of the leaves of all servers in a push/pull, so they are leaving when they join
// again.
test("a client uses servers that were leaving in their join events", async () => {
  expect((await runDatacenter({ seed: 30_200_251 })).violation).toBeUndefined();
});

// Both restart with new addresses, the second one during a partition.
test("servers that have joined only themselves find each other", async () => {
  expect((await runDatacenter({ seed: 30_203_532 })).violation).toBeUndefined();
});

// The leader proposes it while the member is failed, and it is committed 23 s later.
test("a critical status may be committed late", async () => {
  expect((await runDatacenter({ seed: 26_703_740 })).violation).toBeUndefined();
});

test("the same seed causes the same network traffic", async () => {
  const [once, again] = [await runDatacenter({ seed: "a" }), await runDatacenter({ seed: "a" })];
  expect(again).toEqual(once);
  expect((await runDatacenter({ seed: "b" })).traceHash).not.toBe(once.traceHash);
});

const SEEDS_PER_BUG = 11;

test.each(DATACENTER_MUTANTS)(
  "detects within a few seeds from $seed on: $name",
  { tags: "nightly" },
  async ({ seed: from, mutation, swarm, expected }) => {
    const found = await findDetectingSeed({ from, count: SEEDS_PER_BUG }, async (seed) => {
      const violation = await datacenterViolationOf({ mutation, swarm }, seed);
      return expected.test(violation ?? "") ? violation : undefined;
    });
    assert.isDefined(found, "no seed of the range detects the bug");
    const withoutBug = { mutation: () => ({}), swarm };
    expect(await datacenterViolationOf(withoutBug, found.seed)).toBeUndefined();
  },
);
