// Three datacenters that peer. SEED=1 SEEDS=5000 for more, with `-t model` or `-t agents`.
import { expect, test } from "vitest";
import { nodePlatform } from "../src/platform/node/index.ts";
import { runPeering } from "./peering.ts";
import { seedRanges } from "./seeds.ts";

const RANGES = (
  [
    ["model", 60],
    ["agents", 1],
  ] as const
).flatMap(([kind, fixed]) =>
  seedRanges({ fixed, fresh: 0 }, nodePlatform().random, process.env)
    .filter(({ count }) => count > 0)
    .map((range) => ({ ...range, kind })),
);

test.each(RANGES)(
  "imported catalogs converge to the exports, and stay out of local results: $count $name seeds of $kind",
  { timeout: 3_600_000 },
  async ({ from, count, kind }) => {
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
