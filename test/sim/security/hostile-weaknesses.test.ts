/**
 * @module-tag simulation
 * @module-tag extended
 */
// Datacenters with a hostile peer; `npm run sim -- --hostile --seeds 1000` for 100,000 runs.
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { DAMAGES, runHostile, RUNS_PER_SEED, type Damage } from "./hostile-run.ts";
import { WEAKNESSES } from "./hostile-weaknesses.ts";
import { testSeeds } from "../harness/seed-tests.ts";

testSeeds(
  "a hostile peer changes nothing from outside the pool, and causes no lasting damage from inside",
  { fixed: 4, further: 6, random: 30 },
  async ({ from, count }) => {
    const failed: string[] = [];
    let operations = 0;
    for (let seed = from; seed < from + count; seed += 1) {
      const result = await runHostile({ seed });
      operations += result.operations;
      if (result.violation !== undefined) failed.push(`SEED=${seed}: ${result.violation}`);
    }
    expect(failed.join("\n")).toBe("");
    expect(operations).toBeGreaterThan(count * RUNS_PER_SEED);
  },
);

test("SECURITY.md lists what a peer inside of the pool can do", async () => {
  const possible = new Set<Damage>();
  const all = Object.keys(DAMAGES);
  // A change of the product changes the run of a seed, and few runs remove a server.
  for (let seed = 1; seed < 100 && possible.size < all.length; seed += 2) {
    for (const damage of (await runHostile({ seed })).damages) possible.add(damage);
  }
  expect([...possible].toSorted()).toEqual(all.toSorted());
  const text = readFileSync(new URL("../../../SECURITY.md", import.meta.url), "utf8").replace(
    /\s+/g,
    " ",
  );
  for (const damage of all) expect(text).toContain(damage);
});

test("simulations find each deliberate weakness", { tags: "nightly" }, async () => {
  const script = fileURLToPath(new URL("../../../scripts/sim/sim.ts", import.meta.url));
  const { stdout } = await promisify(execFile)(process.execPath, [script, "--weaknesses"]);
  expect(stdout.match(/^seed \d+: /gm)).toHaveLength(WEAKNESSES.length);
});
