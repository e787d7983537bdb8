import * as fc from "fast-check";
import { expect, test } from "vitest";
import { diffLines, withoutDistantLines, withSymbols } from "./diff.ts";

const MARKS = { same: " ", removed: "-", added: "+" } as const;
const show = (before: string, after: string): string =>
  diffLines(before, after)
    .map(({ kind, text }) => MARKS[kind] + text)
    .join("");

test.each([
  ["a b c", "a x c", " a-b+x c"],
  ["a b", "a b", " a b"],
  ["", "a", "+a"],
  ["a b c d", "a d", " a-b-c d"],
])("%s to %s: %s", (before, after, expected) => {
  expect(show(before.replaceAll(" ", "\n"), after.replaceAll(" ", "\n"))).toBe(expected);
});

test.each([
  ["\uFEFFa", "a", "-<BOM>a+a"],
  ["a\r\nb", "a\nb", "-a␍+a b"],
  ["a\r\nb\n", "a\r\nc\n", " a␍-b+c "],
  ["a\r\nb", "a\r\nc", " a-b+c"],
])("shows the invisible differences of %j and %j", (before, after, expected) => {
  expect(show(...withSymbols(before, after))).toBe(expected);
});

test("contains all lines of both texts", () => {
  const text = fc
    .array(fc.constantFrom("a", "b", "c"), { minLength: 1 })
    .map((lines) => lines.join("\n"));
  fc.assert(
    fc.property(text, text, (before, after) => {
      const lines = diffLines(before, after);
      const without = (kind: string): string =>
        lines
          .filter((line) => line.kind !== kind)
          .map((line) => line.text)
          .join("\n");
      expect([without("added"), without("removed")]).toEqual([before, after]);
    }),
  );
});

test("leaves out lines that are far from a change", () => {
  const lines = diffLines("1\n2\n3\n4\n5", "1\n2\n3\n4\nx");
  expect(withoutDistantLines(lines, 1).map((line) => line?.text)).toEqual([
    undefined,
    "4",
    "5",
    "x",
  ]);
});

test("shows a text with more than 2,000 changed lines as replaced", () => {
  expect(show("a", `a${"\nb".repeat(2001)}`)).toBe(`-a+a${"+b".repeat(2001)}`);
});

test("shows control characters, invisible characters and halves of surrogate pairs", () => {
  const [, shown] = withSymbols("", "a\0\u200B\u00A0\u202E\uD83D\t😀\n");
  expect(shown).toBe("a<U+0000><U+200B><U+00A0><U+202E><U+D83D>\t😀\n");
});
