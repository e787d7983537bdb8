import { Duplex } from "node:stream";
import { expect, test } from "vitest";
import { ConnectionStream } from "./byte-stream.ts";

const KIB = 1024;

function connect() {
  const socket = new Duplex({ read: () => {}, write: (_chunk, _encoding, done) => done() });
  const events: string[] = [];
  const stream = new ConnectionStream(socket, {
    data: ({ length }) => events.push(`${length} bytes`),
    ended: () => events.push("ended"),
    drained: () => events.push("drained"),
    closed: (error) => events.push(`closed: ${error?.message}`),
  });
  socket.on("error", () => {});
  return { socket, stream, events };
}

test("pauses its connection at 256 KiB of unreleased bytes, until half of them are released", () => {
  const { socket, stream } = connect();
  const steps = [
    () => socket.emit("data", new Uint8Array(256 * KIB - 1)),
    () => socket.emit("data", new Uint8Array(1)),
    () => stream.release(128 * KIB - 1),
    () => stream.release(1),
  ];
  expect(steps.map((step) => (step(), socket.isPaused()))).toEqual([false, true, true, false]);
});

test("passes on the events of its connection, and none after it has closed", () => {
  const { socket, stream, events } = connect();
  socket.emit("data", new Uint8Array(3));
  stream.end();
  expect(socket.writableEnded).toBe(true);
  socket.destroy(new Error("reset"));
  for (const event of ["drain", "end", "close", "drain"]) socket.emit(event);
  expect(events).toEqual(["3 bytes", "drained", "ended", "closed: reset"]);
});

test("reports no event after it is destroyed, and makes no writer wait", () => {
  const { socket, stream, events } = connect();
  stream.destroy();
  for (const event of ["drain", "end", "close"]) socket.emit(event);
  expect([socket.destroyed, stream.write(new Uint8Array(1)), events]).toEqual([true, true, []]);
});
