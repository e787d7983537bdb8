/**
 * Deleted and expired tokens under partitions; SEED=1 SEEDS=100 for more.
 *
 * @module-tag extended
 */
import { expect } from "vitest";
import { runRevokedTokens } from "./revoked-tokens.ts";
import { testSeeds } from "../harness/seed-tests.ts";

testSeeds(
  "a deleted or expired token is refused as soon as an agent can know of it",
  { fixed: 3, random: 10 },
  async ({ from, count }) => {
    const totals = { deleted: 0, expired: 0, accepted: 0, refused: 0 };
    for (let seed = from; seed < from + count; seed += 1) {
      const result = await runRevokedTokens(seed);
      const { violation, timeline } = result;
      expect(violation, `SEED=${seed}\n${timeline.join("\n")}`).toBeUndefined();
      for (const name of ["deleted", "expired", "accepted", "refused"] as const) {
        totals[name] += result[name];
      }
    }
    // In a single run, no token may have expired.
    expect(Math.min(...Object.values(totals)), `SEED=${from}`).toBeGreaterThan(0);
  },
);
