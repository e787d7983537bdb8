import { expect, test } from "vitest";
import { distancesFrom, roundTripMs } from "./round-trip.ts";

const at = (x: number, y: number, Adjustment = 0) => ({
  Vec: [x, y],
  Error: 0,
  Height: 0.001,
  Adjustment,
});

test("adds the access links and the adjustments, unless the result is negative", () => {
  expect(roundTripMs(at(0, 0), at(0.003, 0.004))).toBeCloseTo(7);
  expect(roundTripMs(at(0, 0, 0.001), at(0.003, 0.004, 0.001))).toBeCloseTo(9);
  expect(roundTripMs(at(0, 0, -1), at(0.003, 0.004))).toBeCloseTo(7);
});

test("sorts other nodes by distance", () => {
  const node = (Node: string, x: number) => ({ Node, Segment: "", Coord: at(x, 0) });
  const all = [node("a", 0), node("far", 0.01), node("near", 0.002)];
  expect(distancesFrom("a", all).map((one) => one.node)).toEqual(["near", "far"]);
  expect(distancesFrom("unknown", all)).toEqual([]);
});
