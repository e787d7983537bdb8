import { expect, test } from "vitest";
import { paced, pacedBytes } from "./long-loops.ts";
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

test("splits slices for their decoding, and loses no byte", async () => {
  const { scheduler, random } = simPlatform({ seed: 1 });
  const sent = [20_000, 0, 8192, 1].map((sizeBytes) => random.bytes(sizeBytes));
  async function* slices(): AsyncGenerator<Uint8Array, void> {
    yield* sent;
  }
  const parts: Uint8Array[] = [];
  for await (const part of pacedBytes(slices(), scheduler)) parts.push(part);
  expect(parts.map(({ length }) => length)).toEqual([8192, 8192, 3616, 8192, 1]);
  expect(Buffer.concat(parts).equals(Buffer.concat(sent))).toBe(true);
});
