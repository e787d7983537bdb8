import { defineConfig } from "vitest/config";
import { parseCLI } from "vitest/node";
import { COMMON_OPTIONS, projectsOf } from "./scripts/test/projects.ts";
import { suiteOf } from "./scripts/test/suites.ts";
import { SummaryReporter } from "./scripts/test/summary-reporter.ts";

export default defineConfig(({ mode }) => {
  // `npm test -- PATH` runs the tests in that path, also those that the quick suite leaves out.
  const { filter, options } = parseCLI(["vitest", ...process.argv.slice(2)]);
  const namesPaths = mode === "quick" && filter.length > 0;
  const suite = suiteOf(namesPaths ? "test" : mode, { hasTagFilter: "tagsFilter" in options });

  return {
    test: {
      ...COMMON_OPTIONS,
      projects: suite.groups.flatMap(projectsOf),
      reporters: [new SummaryReporter(suite)],
      silent: suite.isQuiet ? "passed-only" : false,
    },
  };
});
