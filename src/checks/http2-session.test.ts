import { PassThrough } from "node:stream";
import { expect, test } from "vitest";
import { simPlatform } from "../platform/sim/index.ts";
import { limitResponse } from "./http2-session.ts";

test("responses to checks share the time for reading, and an endless one is closed", async () => {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  let busyMs = 0;
  const work = (): void => {
    busyMs += 20;
    scheduler.spend(20);
  };
  const targets = Array.from({ length: 5 }, () => new PassThrough());
  for (const target of targets) limitResponse(target, scheduler).on("data", work);
  await clock.settle();
  const sendAll = (): void => targets.forEach((target) => target.write(new Uint8Array(60_000)));
  sendAll();
  await clock.settle();
  expect(busyMs).toBe(2 * 20);
  await clock.run(10);
  // Each response has 30 slices.
  expect(busyMs).toBe(5 * 30 * 20);
  sendAll();
  sendAll();
  await clock.run(20);
  expect(targets.every(({ destroyed }) => destroyed)).toBe(true);
});
