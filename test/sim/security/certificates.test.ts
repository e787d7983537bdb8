/**
 * @module-tag simulation
 * @module-tag extended
 */
// Certificates that expire, are replaced and removed, while clocks jump;
// `npm run sim -- --certificates --seeds 300` for more.
import { expect } from "vitest";
import { runCertificates } from "./certificates.ts";
import { testSeeds } from "../harness/seed-tests.ts";

testSeeds(
  "servers accept only valid certificates, and agents recover when theirs change",
  { fixed: 1, further: 2, random: 10 },
  async ({ from, count }) => {
    for (let seed = from; seed < from + count; seed += 1) {
      const { violation, operations, accepted, refused } = await runCertificates({ seed });
      expect(violation, `SEED=${seed}`).toBeUndefined();
      expect(Math.min(operations, accepted, refused), `SEED=${seed}`).toBeGreaterThan(0);
    }
  },
);
