import { expect, test } from "vitest";
import { runInPortions } from "./portions.ts";
import { forEachInSteps } from "./steps.ts";

test("visits 4,096 items at once, and then pauses after every 256", async () => {
  let count = 0;
  const pausedAt: number[] = [];
  const steps = forEachInSteps(Array.from({ length: 5000 }), () => (count += 1));

  await runInPortions(steps, () => void pausedAt.push(count));

  expect(pausedAt).toEqual([4096, 4352, 4608, 4864]);
  expect(count).toBe(5000);
});
