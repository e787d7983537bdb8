/**
 * @module-tag simulation
 * @module-tag extended
 */
// The servers erase their logs, as a purge makes them do, during all other kinds of faults.
import { expect } from "vitest";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import { testSeeds } from "../harness/seed-tests.ts";
import { runCluster } from "./cluster-run.ts";
import { drawDamageSwarm, drawRestoreSwarm, drawSwarm } from "./cluster-swarm.ts";

const SWARMS = [drawSwarm, drawDamageSwarm, drawRestoreSwarm];

testSeeds(
  "clusters keep acknowledged writes while their servers erase their logs",
  { fixed: 24, random: 300 },
  async ({ from, count }) => {
    let purgeCount = 0;
    for (let seed = from; seed < from + count; seed += 1) {
      const drawn = (SWARMS[seed % SWARMS.length] ?? drawSwarm)(new SimRandom(seed).fork("swarm"));
      const swarm = { ...drawn, faults: [...drawn.faults, "purge", "purge"] as const };
      const { violation, timeline } = await runCluster({ seed, swarm });
      expect(violation, `SEED=${seed}\n${timeline.join("\n")}`).toBeUndefined();
      purgeCount += timeline.filter((line) => line.includes("purge")).length;
    }
    expect(purgeCount).toBeGreaterThan(0);
  },
);
