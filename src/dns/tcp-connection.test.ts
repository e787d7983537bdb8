import { Duplex } from "node:stream";
import { expect, test } from "vitest";
import { simPlatform } from "../platform/sim/index.ts";
import { serveConnection } from "./tcp-connection.ts";

test("pipelined queries of many connections share the time of one iteration of the event loop", async () => {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  let busyMs = 0;
  const handle = (message: Uint8Array): Uint8Array => {
    busyMs += 4;
    scheduler.spend(4);
    return message;
  };
  const tenMessages = Buffer.alloc(30, Uint8Array.of(0, 1, 0));
  for (let i = 0; i < 10; i += 1) {
    const stream = new Duplex({ read: () => {}, write: (_chunk, _encoding, done) => done() });
    serveConnection({ stream, clock, handle, scheduler, client: "10.0.0.2", onClose: () => {} });
    stream.emit("data", tenMessages);
  }
  expect(busyMs).toBe(12);
  await clock.run(1000);
  expect(busyMs).toBe(400);
});

test("replies to a client that has closed its side, and then closes the connection", async () => {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  const sent: number[] = [];
  const stream = new Duplex({
    allowHalfOpen: false,
    read: () => {},
    write: (chunk: Buffer, _encoding, done) => {
      sent.push(...chunk);
      done();
    },
  });
  const handle = (message: Uint8Array): Promise<Uint8Array> =>
    new Promise((resolve) => clock.after(100, () => resolve(message)));
  serveConnection({ stream, clock, handle, scheduler, client: "10.0.0.2", onClose: () => {} });
  stream.push(Uint8Array.of(0, 1, 7));
  stream.push(null);
  await clock.run(1000);
  expect(sent).toEqual([7]);
  expect(stream.writableEnded).toBe(true);
});
