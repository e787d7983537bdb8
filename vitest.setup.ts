/** Runs before each test file. */
import module from "node:module";
import { relative } from "node:path";
import * as fc from "fast-check";
import { afterAll, expect } from "vitest";
import { recordCpuTime } from "./scripts/test/cpu-time.mjs";

const file = relative(import.meta.dirname, expect.getState().testPath ?? "");

// Property tests draw from one seed, so that a run can be repeated: `SEED=41 npm test`.
const DEFAULT_SEED = 20_261_125;
fc.configureGlobal({ seed: Number(process.env["SEED"] ?? DEFAULT_SEED) });

// The hook that is registered first runs last, so the programs of the file have ended by then.
const cpuLog = process.env["CPU_TIME_LOG"];
if (cpuLog !== undefined) afterAll(() => recordCpuTime(cpuLog, file));

// Vitest ends a process with a signal, before Node saves scripts/test/compile-cache.mjs's entries.
afterAll(() => module.flushCompileCache?.());

if (process.env["KEY_EFFECTS"] === "1") {
  const { requireEffects } = await import("./src/config/key-effects/testkit.ts");
  requireEffects(file);
}
