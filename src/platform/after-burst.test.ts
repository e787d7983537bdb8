import { expect, test } from "vitest";
import { AfterBurst } from "./after-burst.ts";
import { simPlatform } from "./sim/index.ts";

/** Adds 32 items in each of several iterations of the event loop. Returns how many were waiting before each. */
function waitingBefore(iterations: number): readonly number[] {
  const { clock } = simPlatform({ seed: 1 });
  const handled: number[] = [];
  const later = new AfterBurst<number>(clock, (item) => void handled.push(item));
  const waiting: number[] = [];
  let count = 0;
  const addPortion = (): void => {
    waiting.push(count - handled.length);
    for (let i = 0; i < 32; i += 1) later.add(count++);
    if (waiting.length < iterations) clock.after(0, addPortion);
  };
  addPortion();
  clock.advance(0);
  expect(handled).toEqual(Array.from({ length: count }, (_, i) => i));
  return waiting;
}

test("handles items in order when no more are added", () => {
  expect(waitingBefore(4)).toEqual([0, 32, 64, 96]);
});

test("does not wait for the end of a long burst", () => {
  expect(Math.max(...waitingBefore(1000))).toBeLessThanOrEqual(256);
});
