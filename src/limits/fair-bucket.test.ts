import { expect, test } from "vitest";
import type { Instant } from "../platform/index.ts";
import { FairBucket, type Caller } from "./fair-bucket.ts";

const RATE = { perSecond: 10, burst: 100 };
const SECONDS = 60;

/**
 * Sends 1,000 calls a second for the flood. Two a second of `other` begin 20 s before it. Returns
 * the admitted calls during the flood.
 */
function run(floodOf: (at: number) => Caller, other: Caller) {
  let nowMs = 0;
  const bucket = new FairBucket({ now: () => nowMs as Instant });
  const admitted = { flood: 0, other: 0 };
  for (; nowMs < 20_000; nowMs += 500) bucket.take(RATE, other);
  for (let at = 0; at < SECONDS * 1000; at += 1, nowMs += 1) {
    if (bucket.take(RATE, floodOf(at))) admitted.flood += 1;
    if (at % 500 === 499 && bucket.take(RATE, other)) admitted.other += 1;
  }
  return admitted;
}

const OTHER = { token: "other", source: "other" };

test.each<[string, (at: number) => Caller]>([
  ["another token at another source", () => ({ token: "a", source: "a" })],
  ["another token at the same source", () => ({ ...OTHER, token: "a" })],
  ["the same token at another source", () => ({ ...OTHER, source: "a" })],
  ["one token at many sources", (at) => ({ token: "a", source: `s${at % 499}` })],
  ["many tokens at one source", (at) => ({ token: `t${at}`, source: "a" })],
  ["three callers", (at) => ({ token: `t${at % 3}`, source: `s${at % 3}` })],
])("admits all calls of a light caller during a flood of %s", (_, floodOf) => {
  const { flood, other } = run(floodOf, OTHER);
  expect(other).toBe(2 * SECONDS);
  expect(flood + other).toBeGreaterThanOrEqual(RATE.perSecond * SECONDS + RATE.burst - 2);
  expect(flood + other).toBeLessThanOrEqual(RATE.perSecond * SECONDS + 2 * RATE.burst);
});

test("lends nothing to its only caller, and at most one burst to all", () => {
  const admittedOf = (callerOf: (at: number) => Caller): number => {
    const bucket = new FairBucket({ now: () => 0 as Instant });
    return Array.from({ length: 1000 }).filter((_, at) => bucket.take(RATE, callerOf(at))).length;
  };
  expect(admittedOf(() => OTHER)).toBe(100);
  expect(admittedOf((at) => ({ token: `t${at}`, source: `s${at}` }))).toBe(200);
});

test("divides the rate between two floods of different sizes", () => {
  let nowMs = 0;
  const bucket = new FairBucket({ now: () => nowMs as Instant });
  let ofSmaller = 0;
  for (; nowMs < 100_000; nowMs += 1) {
    bucket.take(RATE, { token: "a", source: "a" });
    if (nowMs % 10 === 0 && bucket.take(RATE, OTHER) && nowMs >= 50_000) ofSmaller += 1;
  }
  expect(ofSmaller / (50 * RATE.perSecond)).toBeCloseTo(0.5, 1);
});
