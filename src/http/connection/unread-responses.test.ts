import { PassThrough, type Duplex } from "node:stream";
import { expect, test } from "vitest";
import { UnreadResponses } from "./unread-responses.ts";

const bodyOf = (megabytes: number) => new Uint8Array(megabytes * 1024 * 1024);

/** Writes responses that nobody reads. */
function setup() {
  const responses = new UnreadResponses();
  const send = (client: string, body: Uint8Array): Duplex => {
    const stream = new PassThrough({ highWaterMark: 1 });
    stream.write("x");
    stream.write(body, responses.add(stream, client, body));
    return stream;
  };
  return { send, responses };
}

test("the client with the most unread bytes loses its oldest response", () => {
  const { send } = setup();
  const honest = send("honest", bodyOf(100));
  const [first, second, third] = [1, 2, 3].map(() => send("hostile", bodyOf(60)));
  expect([honest, first, second, third].map((stream) => stream?.destroyed)).toEqual([
    false,
    true,
    false,
    false,
  ]);
});

test("a body that many clients receive counts once", () => {
  const { send } = setup();
  const shared = bodyOf(100);
  const streams = [1, 2, 3, 4].map((client) => send(`client ${client}`, shared));
  streams.push(send("other", bodyOf(100)));
  expect(streams.some(({ destroyed }) => destroyed)).toBe(false);
});

test("a client with many readers of one body is not the largest", () => {
  const { send } = setup();
  const shared = bodyOf(50);
  const readers = Array.from({ length: 10 }, () => send("honest", shared));
  const hostile = Array.from({ length: 5 }, () => send("hostile", bodyOf(50)));
  expect(readers.some(({ destroyed }) => destroyed)).toBe(false);
  expect(hostile.map(({ destroyed }) => destroyed)).toEqual([true, false, false, false, false]);
});

test("a response that was read does not count any more", async () => {
  const { send } = setup();
  for (let left = 4; left > 0; left -= 1) {
    const stream = send("client", bodyOf(100));
    const drained = new Promise((resolve) => stream.once("drain", resolve));
    stream.resume();
    await drained;
    expect(stream.destroyed).toBe(false);
  }
});

test("a client can read a body above the limit while others get responses", () => {
  const { send } = setup();
  const streams = [send("first", bodyOf(300)), send("second", bodyOf(1))];
  expect(streams.map(({ destroyed }) => destroyed)).toEqual([false, false]);
  send("third", bodyOf(100));
  expect(streams.map(({ destroyed }) => destroyed)).toEqual([true, false]);
});

test("each part of a streamed response counts until it was sent", () => {
  const { responses } = setup();
  const stream = new PassThrough();
  const add = () => responses.add(stream, "client", bodyOf(100));
  const [onFirstSent] = [add(), add()];
  onFirstSent?.();
  add();
  expect(stream.destroyed).toBe(false);
  add();
  expect(stream.destroyed).toBe(true);
});
