import { expect, test } from "vitest";
import type { Instant } from "../platform/index.ts";
import { CatchUp } from "./catch-up.ts";

type Report = readonly [commit: number, applied: number, atMs: number];

test.each<
  [what: string, reports: readonly Report[], applied: number, expected: boolean, earlier?: number]
>([
  ["has had only heartbeats", [[0, 0, 0]], 0, false],
  ["has not reached the first commit index", [[100, 0, 0]], 99, false],
  [
    "has reached it, and follows later writes",
    [
      [100, 0, 0],
      [200, 150, 5000],
    ],
    150,
    true,
  ],
  [
    "has applied nothing for a second",
    [
      [100, 100, 0],
      [101, 100, 10],
      [0, 100, 1010],
    ],
    100,
    false,
  ],
  [
    "applies again",
    [
      [100, 100, 0],
      [200, 100, 10],
      [0, 100, 1010],
    ],
    101,
    true,
  ],
  [
    "has nothing to apply",
    [
      [100, 100, 0],
      [0, 100, 60_000],
    ],
    100,
    true,
  ],
  [
    "has lost its leader before the last entries",
    [
      [100, 100, 0],
      [200, 100, 10],
    ],
    100,
    true,
  ],
  ["has restarted without a leader", [], 100, true, 100],
  ["has restarted, and is behind a leader", [[500, 100, 0]], 100, false, 100],
])("a server that %s", (_, reports, applied, expected, earlier) => {
  const catchUp = new CatchUp(1000, earlier);
  for (const [commit, before, atMs] of reports) catchUp.report(commit, before, atMs as Instant);
  expect(catchUp.hasCaughtUp(applied) && catchUp.isApplying(applied)).toBe(expected);
});

test("a state is as old as the last message of the leader whose index it has", () => {
  const catchUp = new CatchUp(1000);
  for (const index of [10, 11, 12]) catchUp.receive(index, 0, (index * 100) as Instant);
  expect([9, 10, 11].map((applied) => catchUp.currentAt(applied))).toEqual([undefined, 1000, 1100]);
});

test("messages that may have waited during a pause do not make a state current", () => {
  const catchUp = new CatchUp(1000);
  for (const atMs of [0, 30_000, 30_001]) catchUp.receive(10, 10, atMs as Instant);
  expect(catchUp.currentAt(10)).toBe(0);
  catchUp.receive(10, 10, 30_100 as Instant);
  expect(catchUp.currentAt(10)).toBe(30_100);
});
