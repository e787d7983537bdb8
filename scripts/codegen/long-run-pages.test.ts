/** The verdict of the long run, and its published results. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import {
  NO_COUNTS,
  parseLongRun,
  type Counts,
  type LongRun,
} from "../../bench/long-run/samples.ts";
import { judge, type Verdict } from "../../bench/long-run/verdict.ts";
import { longRunChart } from "../../bench/pages/long-run-chart.ts";
import { withLongRunText } from "../../bench/pages/long-run-text.ts";

const read = (path: string): string =>
  readFileSync(new URL(`../../${path}`, import.meta.url), "utf8");

interface Course {
  readonly minutes?: number;
  readonly memoryMB?: (minute: number) => number;
  readonly counts?: Partial<Counts>;
  readonly hasConsul?: boolean;
}

/** Returns a run with one agent. Consul's has 50 MB. */
function runOf({ minutes = 120, memoryMB = () => 90, counts, hasConsul = true }: Course): LongRun {
  const products = hasConsul ? (["rollcall", "consul"] as const) : (["rollcall"] as const);
  const samples = products.flatMap((product) =>
    Array.from({ length: minutes + 1 }, (_, at) => {
      const minute = at + 1;
      const privateMB = product === "consul" ? 50 : memoryMB(minute);
      return {
        product,
        minute,
        isFinal: minute > 120,
        load: 1,
        counts: { ...NO_COUNTS, acknowledged: 9, verified: 9, kills: 12, ...counts },
        agents: { a: { uptimeMinutes: minute, privateMB, openFiles: 1, diskMB: 1 } },
      };
    }),
  );
  return { plannedMinutes: 120, speed: 1, cores: 2, versions: {}, samples };
}

const GOALS = ["isComplete", "isCorrect", "isFlat", "isNearConsul"] as const;

test.each<[string, Course, missed: (keyof Verdict)[]]>([
  ["level memory", {}, []],
  ["growth in the first hour", { memoryMB: (minute) => Math.min(90, 2 * minute) }, []],
  ["a slow leak", { memoryMB: (minute) => 70 + minute / 10 }, ["isFlat"]],
  ["growth of just over 5 %", { memoryMB: (m) => 80 + Math.max(0, m - 60) / 14 }, ["isFlat"]],
  ["a late jump", { memoryMB: (minute) => (minute > 116 ? 99 : 80) }, ["isFlat"]],
  ["restarts", { memoryMB: (minute) => 60 + 2 * ((minute + 5) % 20) }, []],
  ["rare collections", { memoryMB: (minute) => 80 + ((minute + 4) % 14) }, []],
  ["a leak behind restarts", { memoryMB: (m) => 60 + ((m + 5) % 20) + m / 10 }, ["isFlat"]],
  ["much memory for a while", { memoryMB: (m) => (m > 70 && m < 90 ? 101 : 90) }, ["isNearConsul"]],
  ["no Consul", { hasConsul: false }, ["isNearConsul"]],
  ["a lost write", { counts: { lost: 1 } }, ["isCorrect"]],
  ["a write that was never verified", { counts: { verified: 8 } }, ["isCorrect"]],
  ["a crash", { counts: { crashes: 1 } }, ["isCorrect"]],
  ["a leader that it failed to kill", { counts: { kills: 11 } }, ["isComplete"]],
  ["an early end", { minutes: 40 }, ["isComplete", "isFlat"]],
])("judges a run with %s", (_, course, missed) => {
  const verdict = judge(runOf(course));
  expect(GOALS.filter((goal) => !verdict[goal])).toEqual(missed);
});

test("reads the samples of a run that was killed within a line", () => {
  expect(parseLongRun('{"speed":1}\n{"minute":1}\n{"min').samples).toEqual([{ minute: 1 }]);
});

test("the README shows the stored samples", async () => {
  const run = parseLongRun(read("bench/long-run/samples.jsonl"));
  const page = withLongRunText(read("bench/long-run/README.md"), run);
  await expect(page).toMatchFileSnapshot("../../bench/long-run/README.md");
  await expect(longRunChart(run)).toMatchFileSnapshot("../../bench/long-run/chart.svg");
});
