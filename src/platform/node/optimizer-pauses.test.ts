import { expect, test } from "vitest";
import { OptimizerPauses } from "./optimizer-pauses.ts";

test("the compilers run at first, under load, and otherwise for one minute in ten", () => {
  const pauses = new OptimizerPauses();
  const countRunning = (seconds: number, cpuMs: number) =>
    Array.from({ length: seconds }, () => pauses.isPausedAfter(cpuMs)).filter((is) => !is).length;

  expect(countRunning(899, 50)).toBe(899);
  expect(countRunning(6000, 50)).toBe(600);
  expect(countRunning(1200, 400)).toBe(1200);
  expect(countRunning(60, 50)).toBe(9);
});
