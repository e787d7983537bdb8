/**
 * @module-tag simulation
 * @module-tag extended
 */
// Three datacenters that peer. SEED=1 SEEDS=5000 for more, with `-t model` or `-t agents`.
import { expect } from "vitest";
import { runPeering } from "./peering.ts";
import { testSeeds } from "../harness/seed-tests.ts";

const KINDS = [
  ["model", { fixed: 25, further: 35, random: 300 }],
  ["agents", { fixed: 1, random: 3 }],
] as const;

for (const [kind, counts] of KINDS) {
  testSeeds(
    `imported catalogs converge to the exports, and stay out of local results, with ${kind}`,
    counts,
    async ({ from, count }) => {
      let total = 0;
      for (let seed = from; seed < from + count; seed += 1) {
        const { violation, timeline, importedCount } = await runPeering(seed, kind);
        expect(violation, `SEED=${seed}\n${timeline.join("\n")}`).toBeUndefined();
        total += importedCount;
      }
      process.stdout.write(
        `peering, ${kind}: ${count} seeds from ${from} ended with ${total} imported instances\n`,
      );
      if (count > 1) expect(total).toBeGreaterThan(count);
    },
  );
}
