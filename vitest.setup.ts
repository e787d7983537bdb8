/** Runs before each test file. */
import { relative } from "node:path";
import * as fc from "fast-check";
import { expect } from "vitest";

// Property tests draw from one seed, so that a run can be repeated: `SEED=41 npm test`.
const DEFAULT_SEED = 20_261_125;
fc.configureGlobal({ seed: Number(process.env["SEED"] ?? DEFAULT_SEED) });

if (process.env["KEY_EFFECTS"] === "1") {
  const { requireEffects } = await import("./src/config/key-effects/testkit.ts");
  requireEffects(relative(import.meta.dirname, expect.getState().testPath ?? ""));
}
