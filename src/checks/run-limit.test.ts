import { expect, test } from "vitest";
import { simPlatform } from "../platform/sim/index.ts";
import { GUARANTEED_RUNS, RUNS_MAX } from "./run-limit.ts";
import { repeat, Timetable } from "./timetable.ts";

function setUp() {
  const { clock, scheduler, random } = simPlatform({ seed: 1 });
  const timetable = new Timetable({ clock, scheduler }, random);
  /** Each run ends when the test calls its function. */
  const running: { readonly group: string; readonly end: () => void }[] = [];
  const add = (group: string, count: number): Disposable[] =>
    Array.from({ length: count }, () =>
      repeat({
        timetable,
        group,
        intervalMs: 60_000,
        firstDelayMs: 0,
        run: ({ signal }) =>
          new Promise((end) => {
            running.push({ group, end });
            signal.addEventListener("abort", () => end());
          }),
        onError: () => {},
      }),
    );
  const countOf = (name: string): number => running.filter(({ group }) => group === name).length;
  return { clock, running, add, countOf };
}

test("runs a limited number of checks together, and thousands of one service do not stop those of others", async () => {
  const { clock, add, countOf } = setUp();
  add("flood", 5000);
  add("web", 20);
  await clock.run(1000);
  expect([countOf("flood"), countOf("web")]).toEqual([RUNS_MAX, GUARANTEED_RUNS]);
});

test("starts every waiting run when others end", async () => {
  const { clock, running, add } = setUp();
  add("a", 2000);
  add("b", 500);
  await clock.run(100);
  for (let ended = 0; ended < running.length;) {
    for (const { end } of running.slice(ended, (ended = running.length))) end();
    await clock.run(100);
  }
  expect(running).toHaveLength(2500);
});

test("a stopped check does not start, and frees its place", async () => {
  const { clock, add, countOf } = setUp();
  const stopped = add("a", 2000);
  await clock.run(100);
  for (const schedule of stopped) schedule[Symbol.dispose]();
  add("b", 2000);
  await clock.run(1000);
  expect([countOf("a"), countOf("b")]).toEqual([RUNS_MAX, RUNS_MAX]);
});

test("each service has some runs, however many services there are", async () => {
  const { clock, running, add } = setUp();
  for (let i = 0; i < 2000; i++) add(`service-${i}`, 1);
  await clock.run(1000);
  expect(running).toHaveLength(2000);
});
