// One stream, with a session that only records its frames.
import { expect, test } from "vitest";
import { YAMUX_FLAG, YAMUX_TYPE, YAMUX_WINDOW_BYTES } from "../wire/index.ts";
import { YamuxStream, type FrameSender } from "./yamux-stream.ts";

const HALF_WINDOW_BYTES = YAMUX_WINDOW_BYTES / 2;

function describeFrame(type: number, flags: number, length: number): string {
  if (flags === YAMUX_FLAG.fin) return "fin";
  if (flags === YAMUX_FLAG.rst) return "rst";
  return `${type === YAMUX_TYPE.data ? "data" : "window"} ${length}`;
}

/** @param id 0 for a stream that the session has not opened yet */
function createStream(id = 1, receivesPushes = false) {
  const log: string[] = [];
  const connection = { hasRoom: true };
  const session: FrameSender = {
    send: (type, flags, _streamId, length) => void log.push(describeFrame(type, flags, length)),
    hasRoom: () => connection.hasRoom,
    waitForRoom: () => void log.push("waits"),
    remove: () => void log.push("removed"),
  };
  const stream = new YamuxStream(session, { openedBy: "self" });
  stream.id = id;
  stream.listen({
    receivesPushes,
    data: () => void log.push("received"),
    ended: () => void log.push("ended"),
    drained: () => void log.push("drained"),
    closed: () => void log.push("closed"),
  });
  /** Returns the frames and events since its last call. */
  const takeLog = (): string => log.splice(0).join(", ");
  return { stream, connection, takeLog };
}

test("sends frames of at most 64 KiB while the window lasts, and reports once that the rest is sent", () => {
  const { stream, takeLog } = createStream();
  expect(stream.write(new Uint8Array())).toBe(true);
  expect(stream.write(new Uint8Array(YAMUX_WINDOW_BYTES + 10))).toBe(false);
  expect(takeLog()).toBe("data 65536, data 65536, data 65536, data 65536");
  stream.increaseSendWindow(4);
  expect(takeLog()).toBe("data 4");
  stream.increaseSendWindow(100);
  stream.increaseSendWindow(100);
  expect(takeLog()).toBe("data 6, drained");
});

test("keeps its data and its end until it is opened, and until the connection has room", () => {
  const { stream, connection, takeLog } = createStream(0);
  stream.write(new Uint8Array(5));
  stream.end();
  expect(takeLog()).toBe("");
  [stream.id, connection.hasRoom] = [1, false];
  stream.pump();
  expect(takeLog()).toBe("waits");
  connection.hasRoom = true;
  stream.pump();
  expect(takeLog()).toBe("data 5, fin, drained");
});

test("drops data after its end, and closes once when the peer ends too", () => {
  const { stream, takeLog } = createStream();
  stream.end();
  expect(stream.write(new Uint8Array(5))).toBe(true);
  stream.onPeerEnd();
  expect(takeLog()).toBe("fin, ended, removed, closed");
});

test("gives back the receive window in halves, until the peer ends its side", () => {
  const { stream, takeLog } = createStream();
  expect([stream.reserveWindow(YAMUX_WINDOW_BYTES), stream.reserveWindow(1)]).toEqual([
    true,
    false,
  ]);
  stream.release(HALF_WINDOW_BYTES - 1);
  expect(takeLog()).toBe("");
  stream.release(1);
  expect(takeLog()).toBe(`window ${HALF_WINDOW_BYTES}`);
  stream.onPeerEnd();
  stream.onPeerEnd();
  stream.release(HALF_WINDOW_BYTES);
  expect(takeLog()).toBe("ended");
});

test.each([
  [1, "removed, rst"],
  [0, "removed"],
])("a destroyed stream with the ID %i does nothing after: %s", (id, expected) => {
  const { stream, takeLog } = createStream(id);
  stream.reserveWindow(YAMUX_WINDOW_BYTES);
  stream.destroy();
  stream.destroy();
  stream.release(YAMUX_WINDOW_BYTES);
  stream.receive(new Uint8Array(5));
  expect(stream.write(new Uint8Array(5))).toBe(true);
  stream.end();
  expect(takeLog()).toBe(expected);
});

test.each([true, false])("tells its session whether it receives pushes: %s", (receivesPushes) => {
  expect(createStream(1, receivesPushes).stream.receivesPushes).toBe(receivesPushes);
});
