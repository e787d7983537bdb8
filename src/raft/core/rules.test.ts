// The rules that the driver of the core applies. The tests of the core cover all others.
import { expect, test } from "vitest";
import { RULES } from "./rules.ts";

test("a snapshot is installed only if the term has not changed while it arrived", () => {
  expect([2, 3].map((term) => RULES.mayInstallSnapshot(2, term))).toEqual([true, false]);
});

test("a follower's read does not share a request for the read index that is already sent", () => {
  expect(RULES.joinsSentRequest()).toBe(false);
});

test.each([
  { index: 4, term: 2, mayRead: false },
  { index: 5, term: 2, mayRead: true },
  { index: 6, term: 3, mayRead: true },
  { index: 9, term: 1, mayRead: false },
])(
  "a follower that has applied $index@$term may read at 5@2: $mayRead",
  ({ mayRead, ...applied }) => {
    expect(RULES.hasApplied(applied, { index: 5, term: 2 })).toBe(mayRead);
  },
);
