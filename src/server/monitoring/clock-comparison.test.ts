import { expect, test } from "vitest";
import { offsetFromMajority } from "./clock-comparison.ts";

test.each([
  ["a single server", [], 0],
  ["a minute is tolerated", [60, -60], 0],
  ["ahead of both others", [61, 61], 61],
  ["behind both others", [-3600, -3600], -3600],
  ["one of two others is wrong", [0, 3600], 0],
  ["two of four others are wrong", [0, 0, 3600, 3600], 0],
  ["three of four others differ", [0, 90, 3600, 9000], 3600],
  ["two servers have no majority", [3600], 3600],
])("%s: offsets of %j s give %i s", (_, offsetsS, expectedS) => {
  expect(offsetFromMajority(offsetsS.map((seconds) => seconds * 1000))).toBe(expectedS * 1000);
});
