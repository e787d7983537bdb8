import { expect, test, vi } from "vitest";
import { FeatureGates } from "../../../src/server/gates/feature-gates.ts";
import { runMixedVersions } from "./mixed-versions.ts";
import { testSeeds } from "../harness/seed-tests.ts";

testSeeds(
  "servers of mixed versions keep the gates",
  { fixed: 6, further: 14, random: 50 },
  async ({ from, count }) => {
    let operations = 0;
    for (let seed = from; seed < from + count; seed += 1) {
      const result = await runMixedVersions({ seed });
      expect(result.violation, `repeat with SEED=${seed} SEEDS=1`).toBeUndefined();
      operations += result.operations;
    }
    expect(operations).toBeGreaterThan(0);
  },
);

test.each([
  ["open", undefined, /beside a server of Consul 1.8/],
  ["closed", "s1", /virtual-ips is not set/],
])("detects gates that are always %s", async (_, blocker, expected) => {
  using _gates = vi.spyOn(FeatureGates.prototype, "blockerOf").mockReturnValue(blocker);
  // In some runs the old server leads until it is upgraded.
  let violation: string | undefined;
  for (let seed = 1; seed <= 20 && violation === undefined; seed += 1) {
    ({ violation } = await runMixedVersions({ seed }));
  }
  expect(violation).toMatch(expected);
});
