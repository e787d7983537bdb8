/** The rule that assigns each test to a suite. Only the tags of a test count. */
import { EXTENDED_REQUIREMENTS } from "../../test/interop/harness/requirements.ts";

/**
 * The suites, from the earliest to the latest, and the tags that move a test to each. A test
 * belongs to the latest suite of which it has a tag.
 */
const TAGS_BY_SUITE = {
  quick: [],
  ci: ["ci"],
  extended: ["extended", ...EXTENDED_REQUIREMENTS],
  nightly: ["nightly"],
} as const satisfies Readonly<Record<string, readonly string[]>>;

export type SuiteName = keyof typeof TAGS_BY_SUITE;
export const SUITE_NAMES = Object.keys(TAGS_BY_SUITE) as SuiteName[];

const tagsOf = (suite: SuiteName): readonly string[] => TAGS_BY_SUITE[suite];
const suitesAfter = (suite: SuiteName) => SUITE_NAMES.slice(SUITE_NAMES.indexOf(suite) + 1);

/** Returns the suite to which a test with these tags belongs. */
export const suiteOfTags = (tags: readonly string[]): SuiteName =>
  SUITE_NAMES.findLast((suite) => tagsOf(suite).some((tag) => tags.includes(tag))) ?? "quick";

/** Whether the tests with these tags belong to a suite after the given one. */
export const isAfter = (suite: SuiteName, tags: readonly string[]): boolean =>
  suitesAfter(suite).includes(suiteOfTags(tags));

/** Returns Vitest's tag filters for the tests of a suite, and of the suites before it. */
export const filtersUpTo = (suite: SuiteName): string[] =>
  suitesAfter(suite).flatMap((later) => tagsOf(later).map((tag) => `!${tag}`));

/** Returns Vitest's tag filters for the tests of one suite alone. */
export const filtersFor = (suite: Exclude<SuiteName, "quick">): string[] => [
  tagsOf(suite).join(" || "),
  ...filtersUpTo(suite),
];

/** The start of the note of a test that is skipped on purpose. The reason follows. */
export const INAPPLICABLE = "do not apply: ";
