import { PassThrough } from "node:stream";
import { expect, test } from "vitest";
import { readFairly } from "./fair-reading.ts";
import { afterPromises, yieldToEventLoop } from "./node/event-loop.ts";
import { readThrough } from "./pause-reading.ts";
import { Scheduler } from "./scheduler.ts";

test("expensive bytes of many connections are handled in portions, also if they arrived before their reader", async () => {
  let nowMs = 0;
  const afterEvents = (run: () => void): void => void yieldToEventLoop().then(run);
  const scheduler = new Scheduler({ now: () => nowMs, afterEvents, afterPromises });
  const sent = Buffer.from(Array.from({ length: 60_000 }, (_, at) => at % 251));
  const streams = Array.from({ length: 20 }, () => {
    const connection = new PassThrough();
    readFairly(connection, scheduler, "");
    const stream = readThrough(connection, () => true);
    connection.push(sent);
    return stream;
  });
  await yieldToEventLoop();
  let receivedBytes = 0;
  const received = streams.map((stream) => {
    const slices: Buffer[] = [];
    stream.on("data", (slice: Buffer) => {
      slices.push(slice);
      receivedBytes += slice.length;
      nowMs += slice.length / 100;
    });
    return slices;
  });
  let longestMs = 0;
  while (receivedBytes < streams.length * sent.length) {
    const startedAt = nowMs;
    await yieldToEventLoop();
    longestMs = Math.max(longestMs, nowMs - startedAt);
  }
  expect(longestMs).toBeLessThan(250);
  expect(received.every((slices) => Buffer.concat(slices).equals(sent))).toBe(true);
});
