import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  filterInSteps,
  ITEMS_PER_STEP,
  mapInSteps,
  runSteps,
  someInSteps,
  sortInSteps,
} from "./steps.ts";

const lists = fc.array(fc.nat(20), { maxLength: 300, size: "max" });

test("returns the same as the methods of arrays", () => {
  fc.assert(
    fc.property(lists, (numbers) => {
      const items = numbers.map((value, at) => ({ value, at }));
      const compare = (a: { value: number }, b: { value: number }): number => a.value - b.value;
      const isSmall = (value: number): boolean => value < 9;

      expect(runSteps(mapInSteps(numbers, (value, at) => ({ value, at })))).toEqual(items);
      expect(runSteps(filterInSteps(numbers, isSmall))).toEqual(numbers.filter(isSmall));
      expect(runSteps(someInSteps(numbers, (value) => value === 7))).toBe(numbers.includes(7));
      expect(runSteps(sortInSteps(items, compare))).toEqual(items.toSorted(compare));
    }),
  );
});

test("sorts with few comparisons in each step", () => {
  fc.assert(
    fc.property(lists, (numbers) => {
      const counts = [0];
      const compare = (a: number, b: number): number => {
        counts.push((counts.pop() ?? 0) + 1);
        return a - b;
      };
      for (const _ of sortInSteps(numbers, compare)) counts.push(0);
      expect(Math.max(...counts)).toBeLessThanOrEqual(ITEMS_PER_STEP);
    }),
  );
});
