/** Each test belongs to one suite, and no test file or source folder is left out. */
import { existsSync, globSync } from "node:fs";
import { join, sep } from "node:path";
import { createTagsFilter } from "@vitest/runner/utils";
import { expect, test } from "vitest";
import { ROOT } from "../run-program.mjs";
import { PART_ROWS } from "./parts.ts";
import { COMMON_OPTIONS } from "./projects.ts";
import { listTestFiles, type Stage } from "./stages.ts";
import { suiteOfTags } from "./suite-tags.ts";
import { suiteOf } from "./suites.ts";

const testFiles = globSync(["**/*.test.ts"], {
  cwd: ROOT,
  exclude: ["**/node_modules/**", "**/dist/**"],
})
  .map((file) => file.replaceAll(sep, "/"))
  .toSorted();

const stagesOf = (mode: string): Stage[] => suiteOf(mode).groups.flat();

test("each test file runs at its full size in a part of the nightly suite", () => {
  expect(testFiles.length).toBeGreaterThan(500);
  const fullSize = stagesOf("nightly").filter(({ env }) => env?.["FULL_SIZE"] !== "0");
  const included = new Set(fullSize.flatMap(({ include }) => include));
  expect(testFiles.filter((file) => !included.has(file))).toEqual([]);
});

test.for<[string, string]>([
  ["", "quick ci"],
  ["linux fuzz", "quick ci"],
  ["ci", "ci"],
  ["ci serf root-namespaces", "ci"],
  ["ci consul-1_16", "extended"],
  ["haproxy", "extended"],
  ["ci extended", "extended"],
  ["ci nightly", ""],
  ["consul-1_16 nightly", ""],
])("before the night, a test with the tags [%s] runs in the suites [%s]", ([tags, expected]) => {
  const runsIn = (mode: string): boolean =>
    stagesOf(mode).some(({ tagFilters = [] }) =>
      createTagsFilter([...tagFilters], COMMON_OPTIONS.tags)(tags.split(" ")),
    );
  expect(["quick", "ci", "extended"].filter(runsIn).join(" ")).toBe(expected);
});

test("the quick suite starts real processes only in its smoke test", () => {
  const quick = listTestFiles().filter(({ tags }) => suiteOfTags(tags) === "quick");
  expect(
    quick.filter(({ kind }) => kind === "interop").map(({ path }) => path),
    "give the other files the module tag ci, extended or nightly",
  ).toEqual(["test/interop/cluster/smoke.test.ts"]);
});

// Vitest refuses an unknown tag only in the files that it loads.
test("each module tag is known", () => {
  const known = new Set(COMMON_OPTIONS.tags.map(({ name }) => name));
  expect(listTestFiles().filter(({ tags }) => !tags.every((tag) => known.has(tag)))).toEqual([]);
});

test("the gate runs a file of each folder of test/interop/", () => {
  const folderOf = (file: string) => /^test\/interop\/[^/]+/.exec(file) ?? [];
  const covered = stagesOf("ci").flatMap(({ include }) => include.flatMap(folderOf));
  expect(new Set(testFiles.flatMap(folderOf))).toEqual(new Set(covered));
});

test("each path that a part names exists", () => {
  const prefixes = PART_ROWS.flatMap(({ files, except = [] }) => [...files, ...except]);
  expect(prefixes.filter((one) => !testFiles.some((file) => file.startsWith(one)))).toEqual([]);
  const subjects = PART_ROWS.flatMap((row) => row.subjects);
  expect(subjects.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
});

test("each part names the folders that it tests", () => {
  expect(PART_ROWS.filter(({ subjects }) => subjects.length === 0)).toEqual([]);
});
