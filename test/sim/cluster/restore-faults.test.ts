/**
 * @module-tag simulation
 * @module-tag extended
 */
// Restores together with other faults; `npm run sim -- --restores` for more.
import { expect } from "vitest";
import { testSeeds } from "../harness/seed-tests.ts";
import { runRestores } from "./cluster-run.ts";

testSeeds(
  "clusters keep acknowledged writes when restores meet slow followers, elections, removals and damage",
  { fixed: 15, random: 300 },
  async ({ from, count }) => {
    let answered = 0;
    for (let seed = from; seed < from + count; seed += 1) {
      const { violation, timeline, ...result } = await runRestores({ seed });
      expect(violation, `SEED=${seed}\n${timeline.join("\n")}`).toBeUndefined();
      answered += result.answered;
    }
    expect(answered).toBeGreaterThan(0);
  },
);
