/** @module-tag ci */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ITEMS_PER_STEP, runSteps } from "../../collections/index.ts";
import { KeyComparator, compareKeys } from "../../encoding/go/index.ts";
import { startCpuTimer } from "../../platform/testkit.ts";
import { OrderedMap, OrderedSet } from "./ordered-map.ts";

test("deletes several keys, and keeps all others and earlier copies", () => {
  const numbers = fc.uniqueArray(fc.nat(300), { maxLength: 300 });
  fc.assert(
    fc.property(numbers, numbers, (present, deleted) => {
      const map = new OrderedMap<number>();
      const keyOf = (number: number): string => String(number).padStart(3, "0");
      for (const number of present) map.set(keyOf(number), number);
      const copy = map.clone();
      map.deleteAll(deleted.map(keyOf));
      const left = present.filter((number) => !deleted.includes(number));
      expect(map.values()).toEqual(left.toSorted((a, b) => a - b));
      expect([map.size, copy.size]).toEqual([left.length, present.length]);
      const isSelected = (number: number): boolean =>
        number >= 100 && number <= 200 && number % 3 > 0;
      const before = map.values();
      expect(map.deleteRange("100", "200", (number) => number % 3 > 0)).toEqual(
        before.filter(isSelected),
      );
      expect([map.values(), copy.size]).toEqual([
        before.filter((one) => !isSelected(one)),
        present.length,
      ]);
    }),
    { numRuns: 500 },
  );
});

test("a set deletes several records, and keeps all others and earlier copies", () => {
  const records = fc.uniqueArray(fc.record({ rank: fc.nat(300), isDeleted: fc.boolean() }), {
    maxLength: 300,
    selector: ({ rank }) => rank,
  });
  fc.assert(
    fc.property(records, (present) => {
      const compare = (a: { rank: number }, b: { rank: number }): number => a.rank - b.rank;
      const set = new OrderedSet<(typeof present)[number]>(compare);
      for (const record of present) set.add(record);
      const copy = set.clone();
      set.deleteAll(present.filter(({ isDeleted }) => isDeleted));
      expect([...set]).toEqual(present.filter(({ isDeleted }) => !isDeleted).toSorted(compare));
      expect([...copy]).toEqual(present.toSorted(compare));
    }),
    { numRuns: 500 },
  );
});

const KEY = fc
  .array(fc.constantFrom("a", "b/", "é", "\ue000", "\uffff", "😀", "\u{10ffff}", "\udcff"), {
    maxLength: 3,
  })
  .map((parts) => parts.join(""));

test("keys are sorted by their bytes, also with surrogates", () => {
  const write = fc.record({ key: KEY, kind: fc.constantFrom("set", "add", "delete", "clone") });
  fc.assert(
    fc.property(fc.array(write, { maxLength: 40 }), KEY, (writes, prefix) => {
      let map = new OrderedMap<number>(new KeyComparator());
      const expected = new Map<string, number>();
      for (const [at, { key, kind }] of writes.entries()) {
        const wasThere = expected.has(key);
        if (kind === "clone") {
          const other = map;
          map = map.clone();
          other.set(key, -1);
        } else if (kind === "delete") {
          expect(map.delete(key)).toBe(wasThere);
          expected.delete(key);
        } else if (kind === "set") {
          map.set(key, at);
          expected.set(key, at);
        } else {
          expect(map.add(key, at)).toBe(!wasThere);
          if (!wasThere) expected.set(key, at);
        }
        expect(map.get(key)).toBe(expected.get(key));
      }
      const inOrder = [...expected].toSorted(([a], [b]) => compareKeys(a, b));
      expect([...map.entries()]).toStrictEqual(inOrder);
      const under = inOrder.filter(([key]) => key.startsWith(prefix));
      expect([...map.entries(prefix)]).toStrictEqual(under);
      const shorter = inOrder.filter(([key]) => prefix.startsWith(key));
      expect([...map.prefixesOf(prefix)]).toStrictEqual(shorter.toReversed());
      expect(map.values(prefix)).toStrictEqual(under.map(([, value]) => value));
      expect(map.hasPrefix(prefix)).toBe(under.length > 0);
    }),
    { numRuns: 2000 },
  );
});

/** "\udcc3" is the first byte of "é", so in the order of bytes, "é" lies among its longer keys. */
test.each([
  ["plain", ["a", "b", "/", "é"]],
  ["any", ["a", "é", "\udcc3", "\udcff"]],
])("in a deep tree of %s keys, the values of a prefix are those of its entries", (_, parts) => {
  const key = (maxLength: number) =>
    fc.array(fc.constantFrom(...parts), { maxLength }).map((list) => list.join(""));
  const map = new OrderedMap<string>(new KeyComparator());
  const keys = fc.sample(key(8), { numRuns: 8000, seed: 1 });
  for (const one of keys) map.set(one, one);
  map.deleteAll(keys.slice(0, 500));
  expect(map.size).toBeGreaterThan(32 * 32);

  for (const prefix of new Set(fc.sample(key(4), { numRuns: 300, seed: 1 }))) {
    const expected = [...map.entries(prefix)].map(([, value]) => value);
    expect(map.values(prefix)).toEqual(expected);
    expect(runSteps(map.valuesInSteps(prefix))).toEqual(expected);
    expect([...map.valuesInSteps(prefix)].length).toBeGreaterThan(
      expected.length / ITEMS_PER_STEP - 2,
    );
  }
});

test("finds the prefixes of megabytes of text at once", { tags: "ci" }, () => {
  const map = new OrderedMap<number>(new KeyComparator());
  for (const key of ["", "a", "aaa", "aab", "b", "a".repeat(100_000)]) map.set(key, key.length);
  const cpuSeconds = startCpuTimer();
  for (let i = 0; i < 100; i++) {
    const found = [...map.prefixesOf(`${"a".repeat(5_000_000)}${i}`)].map(([, length]) => length);
    expect(found).toEqual([100_000, 3, 1, 0]);
  }
  expect(cpuSeconds()).toBeLessThan(3);
});
