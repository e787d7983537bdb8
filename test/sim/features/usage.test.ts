/** @module-tag extended */
import { expect, test, vi } from "vitest";
import { ServerRuns } from "../../../src/server/usage/server-runs.ts";
import { ServerUsage } from "../../../src/server/usage/server-usage.ts";
import { testSeeds } from "../harness/seed-tests.ts";
import { runUsage, type UsageCounts } from "./usage-run.ts";

async function runSeeds({ from = 1, count = 100 }): Promise<UsageCounts> {
  const counts: UsageCounts = {};
  for (let seed = from; seed < from + count; seed += 1) await runUsage(seed, counts);
  return counts;
}

testSeeds(
  "nothing that was used is reported as unused",
  { fixed: 4, random: 200 },
  async (range) => {
    const counts = await runSeeds(range);
    if (range.count > 8) process.stdout.write(`${JSON.stringify(counts)}\n`);
    // Servers that always answer "unknown" would pass the check.
    if (range.count >= 4) expect(counts["unused"]).toBeGreaterThan(range.count);
  },
);

test(
  "is exact once a new server has learned that another one left",
  { tags: "extended" },
  async () => {
    const counts = await runSeeds({ from: 836_533_635_649, count: 1 });
    expect(counts).toMatchObject({ replacement: 1, restart: 2 });
    expect(counts["unknown"]).toBeUndefined();
  },
);

test(
  "is exact once each server has learned that a leave is complete",
  { tags: "extended" },
  async () => {
    const counts = await runSeeds({ from: 901_631_109_836, count: 1 });
    expect(counts).toMatchObject({ replacement: 3 });
    expect(counts["unknown"]).toBeUndefined();
  },
);

test("is exact if the servers restart after one has left", { tags: "extended" }, async () => {
  const counts = await runSeeds({ from: 6, count: 1 });
  expect(counts).toMatchObject({ replacement: 1, "restart of all": 2 });
  expect(counts["unknown"]).toBeUndefined();
});

test("is safe if a restarted server is lost just after it has caught up", async () => {
  const counts = await runSeeds({ from: 987_661_490_122, count: 1 });
  expect(counts).toMatchObject({ "damaged file": 1, "lost server": 1 });
  expect(counts["unknown"]).toBeGreaterThan(0);
});

test("finds servers that hide their gaps", { tags: "nightly" }, async () => {
  using _mutant = vi.spyOn(ServerRuns.prototype, "gaps").mockReturnValue([]);
  await expect(runSeeds({})).rejects.toThrow("was used, but is reported as unused");
});

test("finds servers that lose the rows of a replaced one", { tags: "nightly" }, async () => {
  using _mutant = vi.spyOn(ServerUsage.prototype, "takeOver").mockResolvedValue();
  await expect(runSeeds({})).rejects.toThrow("is unknown without a fault");
});
