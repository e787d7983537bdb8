import { PassThrough } from "node:stream";
import { expect, test } from "vitest";
import { FairReading, type Instant } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { limitResponse } from "./http2-session.ts";

test("responses to checks share the time for reading, and an endless one is closed", async () => {
  const { clock } = simPlatform({ seed: 1 });
  let busyMs = 0;
  const now = (): Instant => (clock.now() + busyMs) as Instant;
  const reading = new FairReading({ after: clock.after.bind(clock), now });
  const targets = Array.from({ length: 5 }, () => new PassThrough());
  for (const target of targets) limitResponse(target, reading).on("data", () => (busyMs += 20));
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
