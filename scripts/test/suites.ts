/** The stages of each test suite. suite-tags.ts says which tests belong to it. */
import { listParts } from "./parts.ts";
import { listTestFiles, stagesOf, type Stage, type TestFile } from "./stages.ts";
import { filtersFor, filtersUpTo, isAfter, type SuiteName } from "./suite-tags.ts";
import type { SummaryOptions } from "./summary-reporter.ts";

export interface Suite extends SummaryOptions {
  /** The groups run one after the other. The stages of a group share the cores. */
  readonly groups: readonly (readonly Stage[])[];
}

const { FUZZ_RUNS = "2000", SEED = "1", SEEDS = "4" } = process.env;

/** Returns the files that can have a test of the suite. Vitest need not load the others. */
const filesUpTo = (suite: SuiteName): TestFile[] =>
  listTestFiles().filter(({ tags }) => !isAfter(suite, tags));

/**
 * Real programs get a group of their own, because beside simulations they would miss their
 * deadlines. Vitest starts the stages of a group in alphabetical order, so the many short unit
 * tests keep all cores busy until the simulations have ended.
 */
const inGroups = (stages: readonly Stage[]): Stage[][] => [
  stages.filter(({ kind }) => kind !== "interop"),
  stages.filter(({ kind }) => kind === "interop"),
];

const quickSuite = (): Suite => ({
  groups: [
    stagesOf(filesUpTo("quick"), { tagFilters: filtersUpTo("quick") }).map((stage) =>
      stage.kind === "simulations" ? { ...stage, env: { SEED, SEEDS } } : stage,
    ),
  ],
  isQuiet: true,
  budget: { minutes: 3, listedFiles: 5 },
});

/** The gate has the tests of the quick suite too, so that it loads each file once. */
const ciSuite = (): Suite => ({
  groups: inGroups(stagesOf(filesUpTo("ci"), { tagFilters: filtersUpTo("ci") })),
  isQuiet: true,
  isStrict: true,
  // The build and the checks take the rest of the gate's 12 minutes.
  budget: { minutes: 9, listedFiles: 30 },
});

const extendedSuite = (): Suite => ({
  groups: inGroups(stagesOf(filesUpTo("extended"), { tagFilters: filtersFor("extended") })),
  isQuiet: true,
  isStrict: true,
  budget: { minutes: 40, listedFiles: 30 },
});

const nightlySuite = (): Suite => ({
  groups: listParts().map(({ stages }) => stages),
  isStrict: true,
  budget: { minutes: 20, isPerGroup: true, listedFiles: 20 },
});

/**
 * Each test file, for a command that names files, and for editors. Nightly tests can take many
 * minutes, so they run only in a file that has no others, or with `--tags-filter=nightly`.
 */
function allTests(hasTagFilter: boolean): Suite {
  if (hasTagFilter) return { groups: inGroups(stagesOf(listTestFiles())) };
  const nightly = listTestFiles().filter(({ tags }) => isAfter("extended", tags));
  return {
    groups: inGroups([
      ...stagesOf(filesUpTo("extended"), { tagFilters: filtersUpTo("extended") }),
      ...stagesOf(nightly).map((stage) => ({ ...stage, name: `nightly-${stage.name}` })),
    ]),
  };
}

const SUITES: Readonly<Record<string, () => Suite>> = {
  quick: quickSuite,
  ci: ciSuite,
  extended: extendedSuite,
  nightly: nightlySuite,
} satisfies Record<SuiteName, unknown>;

/** Gives the fuzz tests few inputs. Tests with real programs have their own, smaller defaults. */
const withShortFuzzing = (stage: Stage): Stage =>
  stage.kind === "unit" ? { ...stage, env: { FUZZ_RUNS } } : stage;

/** Returns the suite that Vitest's `--mode` flag selects. Any other mode has all tests. */
export function suiteOf(mode: string, { hasTagFilter = false } = {}): Suite {
  const suite = SUITES[mode]?.() ?? allTests(hasTagFilter);
  if (mode === "nightly") return suite;
  return { ...suite, groups: suite.groups.map((stages) => stages.map(withShortFuzzing)) };
}
