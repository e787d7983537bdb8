/** @module-tag simulation */
// Hundreds of clusters of Raft cores; `npm run sim -- --cores --seeds 20000` for more.
import { expect } from "vitest";
import { runCores, runRestarts } from "./core-run.ts";
import { runHostilePeer } from "./hostile-peer.ts";
import { testSeeds } from "../harness/seed-tests.ts";

testSeeds(
  "cores keep the invariants under faults and recover",
  { fixed: 150, further: 150, random: 1500 },
  ({ from, count }) => {
    const failed: string[] = [];
    let elections = 0;
    for (let seed = from; seed < from + count && failed.length < 10; seed += 1) {
      const result = runCores({ seed });
      elections += result.elections;
      if (result.violation !== undefined) failed.push(`SEED=${seed}: ${result.violation}`);
    }
    expect(failed.join("\n")).toBe("");
    expect(elections).toBeGreaterThan(0);
  },
);

testSeeds(
  "reads stay linearizable while leaders restart quickly",
  { fixed: 50, random: 1000 },
  ({ from, count }) => {
    const results = Array.from({ length: count }, (_, at) => runRestarts({ seed: from + at }));
    const failed = results.flatMap(({ violation }, at) =>
      violation === undefined ? [] : [`SEED=${from + at}: ${violation}`],
    );
    expect(failed.slice(0, 10).join("\n")).toBe("");
    const resumed = results.filter(({ resumptions }) => resumptions > 0);
    expect(resumed.length).toBeGreaterThanOrEqual(Math.floor(count / 4));
  },
);

testSeeds(
  "no message of a hostile peer ends a server or exhausts its terms",
  { fixed: 2000, random: 10000 },
  ({ from, count }) => {
    const failed: string[] = [];
    let [refused, answered] = [0, 0];
    for (let seed = from; seed < from + count && failed.length < 5; seed += 1) {
      const result = runHostilePeer(seed);
      refused += result.refused;
      answered += result.answered;
      if (result.violation !== undefined) failed.push(`SEED=${seed}: ${result.violation}`);
    }
    expect(failed.join("\n")).toBe("");
    expect(Math.min(refused, answered)).toBeGreaterThan(count);
  },
);
