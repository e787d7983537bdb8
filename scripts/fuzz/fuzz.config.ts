/**
 * The Vitest configuration of `fuzz.ts`: the usual one, and a report of each test's time and
 * memory.
 */
import { mergeConfig } from "vitest/config";
import tests from "../../vitest.config.ts";

export default mergeConfig(tests, {
  test: { setupFiles: ["./scripts/fuzz/fuzz-setup.ts"], execArgv: ["--expose-gc"] },
});
