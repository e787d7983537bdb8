import * as fc from "fast-check";
import { expect, test } from "vitest";
import { filterIndirectTag, formatIndirectTag } from "./member-faults.ts";

test.each([
  [[], ""],
  [["b", "a.dc1"], "a.dc1,b"],
  [["a,b", "+1", "c"], "c,+2"],
  [["a".repeat(60), "b".repeat(60), "c"], `${"a".repeat(60)},c,+1`],
  [["a".repeat(101)], "+1"],
])("lists %j as %j", (names, value) => {
  expect(formatIndirectTag(names)).toBe(value);
});

test.each([
  ["a,b", "a,b"],
  ["a,secret", "a,+1"],
  ["secret,+2", "+3"],
  ["+2", "+2"],
])("hides members in %j: %j", (value, filtered) => {
  expect(filterIndirectTag(value, (name) => name !== "secret")).toBe(filtered);
});

test("returns only a count for any tag whose members are hidden", () => {
  fc.assert(
    fc.property(fc.string({ unit: fc.constantFrom("a", ",", "+", "1", "\n") }), (value) => {
      expect(filterIndirectTag(value, () => false)).toMatch(/^(\+\d+)?$/);
    }),
  );
});
