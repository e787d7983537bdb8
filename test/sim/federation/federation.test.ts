/**
 * @module-tag simulation
 * @module-tag extended
 */
// Five datacenters with an unreliable WAN; SEED=1 SEEDS=100 for more.
import { expect } from "vitest";
import { runFederation } from "./federation.ts";
import { testSeeds } from "../harness/seed-tests.ts";

testSeeds(
  "queries are answered by the datacenter that they name, or fail",
  { fixed: 1, further: 2, random: 5 },
  async ({ from, count }) => {
    for (let seed = from; seed < from + count; seed += 1) {
      const { violation, timeline, sent, answered, keyRequests } = await runFederation(seed);
      process.stdout.write(
        `five datacenters, seed ${seed}: ${sent} queries, ${answered} answered, ${keyRequests} requests to servers\n`,
      );
      expect(violation, `SEED=${seed}\n${timeline.join("\n")}`).toBeUndefined();
      // Most datacenters are available most of the time.
      expect(answered).toBeGreaterThan(sent / 4);
    }
  },
);
