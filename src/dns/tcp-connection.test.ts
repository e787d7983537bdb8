import { Duplex } from "node:stream";
import { expect, test } from "vitest";
import { RequestScheduler, type Instant } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { serveConnection } from "./tcp-connection.ts";

test("pipelined queries of many connections share the time of one iteration of the event loop", async () => {
  const { clock } = simPlatform({ seed: 1 });
  let busyMs = 0;
  const scheduler = new RequestScheduler({
    after: clock.after.bind(clock),
    now: () => (clock.now() + busyMs) as Instant,
  });
  const handle = (message: Uint8Array): Uint8Array => {
    busyMs += 10;
    return message;
  };
  const tenMessages = Buffer.alloc(30, Uint8Array.of(0, 1, 0));
  for (let i = 0; i < 10; i += 1) {
    const stream = new Duplex({ read: () => {}, write: (_chunk, _encoding, done) => done() });
    serveConnection({ stream, clock, handle, scheduler, client: "10.0.0.2", onClose: () => {} });
    stream.emit("data", tenMessages);
  }
  expect(busyMs).toBe(30);
  await clock.run(1000);
  expect(busyMs).toBe(1000);
});
