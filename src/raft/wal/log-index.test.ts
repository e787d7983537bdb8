/** The in-memory parts of the log, compared with simple models. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { DamagedRanges, EntryBuffer, TermIndex } from "./log-index.ts";
import { entry } from "./testkit.ts";

type Operation =
  | Readonly<{ kind: "push" | "truncate" | "drop" | "setTerm"; value: number }>
  | Readonly<{ kind: "remove"; value: number }>;
const operations = (...kinds: readonly Operation["kind"][]): fc.Arbitrary<Operation[]> =>
  fc.array(fc.record({ kind: fc.constantFrom(...kinds), value: fc.nat(20) }), { maxLength: 30 });

test("TermIndex returns the terms of the remaining entries", () => {
  fc.assert(
    fc.property(
      fc.nat(5),
      fc.nat(3),
      operations("push", "truncate", "drop"),
      (base, baseTerm, all) => {
        const terms = new TermIndex(base, baseTerm);
        let known = new Map([[base, baseTerm]]);
        let [first, last] = [base, base];
        for (const { kind, value } of all) {
          if (kind === "push") {
            last += 1;
            known.set(last, value % 4);
            terms.push(value % 4);
          } else if (kind === "truncate" && value > first) {
            last = Math.min(last, value - 1);
            terms.truncateFrom(value);
          } else if (kind === "drop" && value <= last) {
            first = Math.max(first, value);
            terms.dropBefore(value);
          }
          known = new Map([...known].filter(([index]) => index >= first && index <= last));
          expect(terms.lastIndex).toBe(last);
          for (let index = 0; index <= last + 2; index += 1) {
            const term = known.get(index) === 0 ? undefined : known.get(index);
            expect(terms.term(index)).toBe(index === 0 ? 0 : term);
          }
        }
      },
    ),
  );
});

test("DamagedRanges returns the lowest range of a set of indexes", () => {
  fc.assert(
    fc.property(operations("push", "truncate", "drop"), (all) => {
      const ranges = new DamagedRanges();
      let lost = new Set<number>();
      for (const { kind, value } of all) {
        if (kind === "push") {
          ranges.add(value);
          lost.add(value);
        } else if (kind === "truncate") {
          ranges.truncateFrom(value);
          lost = new Set([...lost].filter((index) => index < value));
        } else {
          ranges.dropBefore(value);
          lost = new Set([...lost].filter((index) => index >= value));
        }
        const fromIndex = Math.min(...lost);
        let throughIndex = fromIndex;
        while (lost.has(throughIndex + 1)) throughIndex += 1;
        expect(ranges.lowest).toEqual(lost.size === 0 ? undefined : { fromIndex, throughIndex });
      }
    }),
  );
});

test("EntryBuffer removes the oldest entries, but none from the given index on", () => {
  const keptBytesMax = 100_000;
  const buffer = new EntryBuffer();
  expect(buffer.firstIndex).toBe(Number.POSITIVE_INFINITY);
  const body = "x".repeat(1000);
  const count = Math.ceil((2 * keptBytesMax) / body.length);
  for (let index = 1; index <= count; index += 1) buffer.push(entry(index, 1, body));
  buffer.trimBefore(1, keptBytesMax);
  expect(buffer.firstIndex).toBe(1);
  buffer.trimBefore(11, keptBytesMax);
  expect(buffer.firstIndex).toBe(11);
  buffer.trimBefore(Number.POSITIVE_INFINITY, keptBytesMax);
  const left = count - buffer.firstIndex + 1;
  expect(buffer.sizeBytes).toBeGreaterThan(left * body.length);
  expect(buffer.sizeBytes).toBeLessThanOrEqual(keptBytesMax);
  expect(left * body.length).toBeGreaterThan(keptBytesMax / 2);
  expect(buffer.read(buffer.firstIndex, count, 1500)).toEqual([entry(buffer.firstIndex, 1, body)]);
  expect(buffer.read(count - 1, count + 5, 5000)).toEqual([
    entry(count - 1, 1, body),
    entry(count, 1, body),
  ]);
  buffer.truncateFrom(count);
  buffer.push(entry(count, 2));
  expect(buffer.read(count, count, 0)).toEqual([entry(count, 2)]);
  buffer.truncateFrom(1);
  expect(buffer.firstIndex).toBe(Number.POSITIVE_INFINITY);
  expect(buffer.sizeBytes).toBe(0);
  buffer.push(entry(1, 3));
  expect(buffer.read(1, 1, 0)).toEqual([entry(1, 3)]);
});
