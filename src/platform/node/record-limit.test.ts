import { PassThrough } from "node:stream";
import { expect, test } from "vitest";
import { yieldToEventLoop } from "./event-loop.ts";
import { RecordLimit, RECORDS_MAX } from "./record-limit.ts";

function start() {
  const limit = new RecordLimit();
  const calls: string[] = [];
  const connect = (name: string, reading = true): PassThrough => {
    const handle = {
      reading,
      readStart: () => calls.push(`start ${name}`),
      readStop: () => calls.push(`stop ${name}`),
    };
    const socket = Object.assign(new PassThrough(), { _handle: handle });
    limit.add(socket);
    return socket;
  };
  return { calls, connect };
}

test("after thousands of TLS records of one client, no socket is read until the next iteration", async () => {
  const { calls, connect } = start();
  const [flood] = [connect("flood"), connect("other"), connect("paused", false)];
  for (let i = 0; i <= RECORDS_MAX; i++) flood.push(Uint8Array.of(0));
  expect(calls.splice(0)).toEqual(["stop other", "stop flood"]);
  await yieldToEventLoop();
  expect(calls).toEqual(["start other", "start flood"]);
});

test.each(["keylog", "session"])("counts records without data, which emit %s", (event) => {
  const { calls, connect } = start();
  const flood = connect("flood");
  for (let i = 0; i <= RECORDS_MAX; i++) flood.emit(event);
  expect(calls).toEqual(["stop flood"]);
});

test("single records of many clients stop no socket", async () => {
  const { calls, connect } = start();
  const sockets = [connect("a"), connect("b")];
  for (let i = 0; i < 4 * RECORDS_MAX; i++) sockets[i % 2]?.push(Uint8Array.of(0));
  await yieldToEventLoop();
  expect(calls).toEqual([]);
});
