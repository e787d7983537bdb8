import * as fc from "fast-check";
import { expect, test } from "vitest";
import { addedItems, applyRuns, runsBetween } from "./list-difference.ts";

const runsOf = (base: readonly number[], target: readonly number[]) =>
  runsBetween(new Float64Array(base), new Float64Array(target));

test.each([
  ["no change", [1, 2, 3], [0, 3]],
  ["a replaced item", [1, 9, 3], [0, 1, -1, 1, 2, 1]],
  ["a removed item", [2, 3], [1, 2]],
  ["added items", [8, 9, 1, 2, 3], [-1, 2, 0, 3]],
  ["another order", [3, 1, 2], [2, 1, 0, 2]],
  ["no items", [], []],
])("describes %s", (_, target, runs) => {
  expect(runsOf([1, 2, 3], target)).toEqual(runs);
});

test("the runs and the added items restore the target, also with repeated items", () => {
  const ids = fc.array(fc.nat(12), { maxLength: 20 });
  fc.assert(
    fc.property(ids, ids, (base, target) => {
      const runs = runsOf(base, target);
      expect(applyRuns(base, runs, addedItems(target, runs))).toEqual(target);
    }),
  );
});

test.each([
  ["pass the end of the base", [1, 3, -1, 1]],
  ["start before the base", [-2, 1, -1, 1]],
  ["need more added items", [-1, 2]],
  ["leave an added item", [0, 3]],
  ["have a negative count", [1, -1, -1, 1]],
  ["lack a count", [-1, 1, 0]],
  ["multiply the base", [0, 3, 0, 3, -1, 1]],
])("refuses runs that %s", (_, runs) => {
  expect(() => applyRuns(["a", "b", "c"], runs, ["d"])).toThrow("does not fit");
});
