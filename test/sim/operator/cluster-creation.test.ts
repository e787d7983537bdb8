/** @module-tag extended */
import { testSeeds } from "../harness/seed-tests.ts";
import { simulateCreation } from "./cluster-creation.ts";

testSeeds("a cluster is created once", { fixed: 6, further: 40, random: 5 }, async (seeds) => {
  for (let seed = seeds.from; seed < seeds.from + seeds.count; seed += 1) {
    await simulateCreation(seed).catch((error: unknown) => {
      throw new Error(`seed ${seed}`, { cause: error });
    });
  }
});
