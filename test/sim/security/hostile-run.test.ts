// One datacenter for each position of a hostile peer; hostile-weaknesses.test.ts has more.
import { expect, test } from "vitest";
import { runHostile, RUNS_PER_SEED } from "./hostile-run.ts";

test.each<[seed: number, position: "outside" | "inside", title: string]>([
  [2, "outside", "a hostile peer outside of the gossip pool changes nothing"],
  [1, "inside", "a hostile peer inside of the gossip pool causes no lasting damage"],
  [26_400_687, "inside", "the leader finds a server again whose ID was forged for another one"],
  [55_238_926_463, "inside", "a server that was removed and got a forged port joins again"],
])("seed %i, %s: %s", { tags: "extended" }, async (seed, position) => {
  const { violation, operations } = await runHostile({ seed, position });
  expect(violation).toBeUndefined();
  expect(operations).toBeGreaterThan(RUNS_PER_SEED);
});
