/** @module-tag ci */
import { expect, test, vi } from "vitest";
import { Journal } from "../../../src/server/history/journal.ts";
import { runHistory, type HistoryCounts } from "./history-run.ts";
import { testSeeds } from "../harness/seed-tests.ts";

async function runSeeds({ from = 1, count = 200 }): Promise<HistoryCounts> {
  const counts: HistoryCounts = {};
  for (let seed = from; seed < from + count; seed += 1) await runHistory(seed, counts);
  return counts;
}

testSeeds(
  "each change is in each history once, or in a gap",
  { fixed: 3, random: 50 },
  async (range) => {
    const counts = await runSeeds(range);
    if (range.count > 8) process.stdout.write(`${JSON.stringify(counts)}\n`);
    // One large gap would pass the check.
    expect(counts["recorded"]).toBeGreaterThan(range.count < 8 ? -1 : 30 * range.count);
  },
);

test("finds a journal that hides its gaps", async () => {
  using _mutant = vi.spyOn(Journal.prototype, "addGap").mockImplementation(function (
    this: Journal,
    _,
    index,
  ) {
    this.advance(index);
  });
  await expect(runSeeds({ from: 49 })).rejects.toThrow("0 times, and no gap");
});

test("finds a purge that keeps the changes", { tags: "nightly" }, async () => {
  using _mutant = vi.spyOn(Journal.prototype, "clear").mockImplementation(() => {});
  await expect(runSeeds({})).rejects.toThrow("after a purge");
});
