/** @module-tag extended */
import { expect, test, vi } from "vitest";
import { METHODS } from "../../../src/rpc/index.ts";
import { ReadView } from "../../../src/server/state/index.ts";
import { dependency } from "../../../src/server/state/watch-registry.ts";
import { findDetectingSeed } from "../harness/seed-range.ts";
import { testSeeds } from "../harness/seed-tests.ts";
import { describeViolation, runCachedReads, selectorsByMethod } from "./cached-reads-run.ts";
import { QUERY_NAMES } from "./random-reads.ts";

/** The number of seeds in which the result of each blocking query must change at least once. */
const COVERING_SEEDS = 200;

testSeeds(
  "cached results are current, and blocking queries return for each change",
  { fixed: 2, random: 300 },
  async ({ from, count }) => {
    const unchanged = new Set(QUERY_NAMES.filter((method) => METHODS[method].canBlock));
    for (let seed = from; seed < from + count; seed += 1) {
      const { violations, changed } = await runCachedReads(seed);
      expect(violations.map(describeViolation), `seed ${seed}`).toEqual([]);
      for (const { method } of changed) unchanged.delete(method);
    }
    // A query whose result never changes would pass the checks.
    if (count >= COVERING_SEEDS) expect([...unchanged]).toEqual([]);
  },
);

/**
 * A change of the generators changes what a seed does, so each of these defects also has a direct
 * test, most of them in `src/server/endpoints/missed-changes.test.ts`.
 */
test.each([
  [38, "the filtered list of services, after a node has changed"],
  [18, "the instances at an address, after their node has changed"],
  [7, "the trust domain, after the CA's configuration has changed"],
  [27, "the permissions of a legacy token, after its rules have changed"],
  [106, "the sessions of a node, after one was replaced"],
  [50, "a blocking query, after its token has gained a permission"],
  [39, "a blocking query for a node with merged settings, after its removal"],
  [205, "a blocking query for an address, after a config entry has changed"],
  [12, "a blocking query for checks, after their node has got another spelling"],
  [158, "a blocking query for a gateway, after the first system metadata"],
  [946_557_454_542, "a blocking query for a gateway's instances, after a destination has changed"],
])("seed %i no longer finds a defect in %s", async (seed) => {
  expect((await runCachedReads(seed)).violations.map(describeViolation)).toEqual([]);
});

test("seed 763 finds only that a prefix can keep its index when all keys are deleted", async () => {
  expect((await runCachedReads(763)).violations.map(describeViolation)).toEqual([]);
});

test("finds a filtered list of services that does not depend on the nodes", async () => {
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its object below
  const { nodeOf } = ReadView.prototype;
  const { node } = dependency;
  using _mutant = vi.spyOn(ReadView.prototype, "nodeOf").mockImplementation(function (
    this: ReadView,
    instance,
  ) {
    dependency.node = () => "nothing";
    const found = nodeOf.call(this, instance);
    dependency.node = node;
    return found;
  });

  const detected = await findDetectingSeed({ from: 38, count: 150 }, async (seed) => {
    const { violations } = await runCachedReads(seed);
    return violations.find(({ read }) => read.method === "Catalog.ListServices")?.kind;
  });
  expect(detected).toBeDefined();
});

test("takes the selectors of filters from the handlers", async () => {
  const expressionsOf = async (method: (typeof QUERY_NAMES)[number]) =>
    (await selectorsByMethod()).get(method)?.flat();
  expect(await expressionsOf("Catalog.ListServices")).toContain('NodeMeta.rack == ""');
  expect(await expressionsOf("Health.ServiceNodes")).toContain('Checks.ServiceTags contains "v1"');
  expect(await expressionsOf("KVS.Get")).toBeUndefined();
});
