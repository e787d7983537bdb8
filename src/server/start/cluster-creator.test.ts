import { expect, test } from "vitest";
import { pause } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { untilStalled } from "./cluster-creator.ts";

// HTTP/2 has no time limit for a body, and that of HTTP/1 grows with the bytes received.
test("accepts a slow upload, and gives it up after a long pause", async () => {
  const { clock } = simPlatform({ seed: 1 });
  async function* upload(): AsyncGenerator<Uint8Array> {
    for (const seconds of [25, 26, 35]) {
      await pause(clock, seconds * 1000, new AbortController().signal);
      yield Uint8Array.of(seconds);
    }
  }
  const received: number[] = [];
  const read = async (): Promise<void> => {
    for await (const part of untilStalled(clock, upload())) received.push(...part);
  };

  await expect(clock.until(read())).rejects.toThrow("the upload has stalled");
  expect(received).toEqual([25, 26]);
});
