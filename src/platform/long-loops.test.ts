import { expect, test } from "vitest";
import { paced } from "./long-loops.ts";
import { simPlatform } from "./sim/index.ts";

test("the time that the consumer of an item takes ends the slice", async () => {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  const consumed: number[] = [];
  const consume = async (): Promise<void> => {
    for await (const item of paced([1, 2, 3, 4, 5, 6], scheduler, "")) {
      consumed.push(item);
      scheduler.spend(4);
    }
  };
  scheduler.mayStart("normal");
  const done = consume();
  await clock.settle();
  expect(consumed).toEqual([1, 2, 3]);
  await clock.until(done);
  expect(consumed).toHaveLength(6);
});
