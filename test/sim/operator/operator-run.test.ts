/**
 * @module-tag simulation
 * @module-tag extended
 */
import { expect, test } from "vitest";
import { testSeeds } from "../harness/seed-tests.ts";
import { runOperator } from "./operator-run.ts";

testSeeds(
  "a cluster keeps its leader, data and features while an operator changes its servers",
  { fixed: 5, further: 7, random: 150 },
  async ({ from, count }) => {
    for (let seed = from; seed < from + count; seed += 1) {
      const { violation, timeline } = await runOperator({ seed });
      const repeat = `npm run sim -- --operator --seeds 1 --from ${seed} --logs`;
      expect(violation, [...timeline, `repeat with: ${repeat}`].join("\n")).toBeUndefined();
    }
  },
);

test("a server's leave waits for its removal, even if the leader misses the announcement", async () => {
  const { violation, timeline } = await runOperator({ seed: 95_320_308_535 });
  expect(violation, timeline.join("\n")).toBeUndefined();
});
