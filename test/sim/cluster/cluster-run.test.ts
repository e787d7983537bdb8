/** @module-tag simulation */
// Raft clusters with log, transport and disk, under faults; `npm run sim -- --seeds 2000` for more.
import { expect, test } from "vitest";
import { runCluster } from "./cluster-run.ts";
import { testSeeds } from "../harness/seed-tests.ts";

testSeeds(
  "clusters keep the invariants under faults and recover",
  { fixed: 30, further: 50, random: 400 },
  async ({ from, count }) => {
    const failed: string[] = [];
    let [elections, answered] = [0, 0];
    for (let seed = from; seed < from + count && failed.length < 10; seed += 1) {
      const result = await runCluster({ seed });
      elections += result.elections;
      answered += result.answered;
      if (result.violation !== undefined) {
        failed.push(`SEED=${seed}: ${result.violation}\n${result.timeline.join("\n")}`);
      }
    }
    expect(failed.join("\n")).toBe("");
    expect(elections).toBeGreaterThan(0);
    expect(answered).toBeGreaterThan(0);
  },
);

test("the same seed causes the same network traffic", async () => {
  const [once, again] = [await runCluster({ seed: "trace" }), await runCluster({ seed: "trace" })];
  expect(again).toEqual(once);
  expect((await runCluster({ seed: "another" })).traceHash).not.toBe(once.traceHash);
});
