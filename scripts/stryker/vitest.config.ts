/** Runs the unit tests in Stryker's sandbox, including those with the `ci` and `extended` tags. */
import { defineConfig } from "vitest/config";
import { COMMON_OPTIONS, projectsOf } from "../test/projects.ts";
import { listTestFiles, stagesOf } from "../test/stages.ts";
import { filtersUpTo } from "../test/suite-tags.ts";

const files = listTestFiles().filter(({ kind }) => kind === "unit");
const stages = stagesOf(files, { tagFilters: filtersUpTo("extended"), env: { FUZZ_RUNS: "2000" } });
// Stryker already starts one Vitest for each core.
const projects = projectsOf(stages, 0).map((project) => ({
  ...project,
  test: { ...project.test, maxWorkers: 1 },
}));

export default defineConfig({ test: { ...COMMON_OPTIONS, projects } });
