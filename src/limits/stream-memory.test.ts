import { once } from "node:events";
import { PassThrough, type Duplex } from "node:stream";
import { expect, test } from "vitest";
import { StreamMemory } from "./stream-memory.ts";
import { testMemoryWith } from "./testkit.ts";

const bodyOf = (kilobytes: number) => new Uint8Array(kilobytes * 1000);
const areClosed = (streams: readonly Duplex[]) => streams.map(({ destroyed }) => destroyed);

/** Writes responses that nobody reads. The pool has 256 kB. */
function setup() {
  const memory = testMemoryWith("replies", 256_000);
  const send = (client: string, body: Uint8Array): Duplex => {
    const stream = new PassThrough({ highWaterMark: 1 }).on("error", () => {});
    stream.write("x");
    stream.write(body, new StreamMemory(memory, stream, client).holdUntilSent(body));
    return stream;
  };
  return { send, memory };
}

test("the client with the most unread bytes loses a response", () => {
  const { send } = setup();
  const streams = [send("honest", bodyOf(80)), ...[1, 2, 3].map(() => send("hostile", bodyOf(60)))];
  expect(areClosed(streams)).toEqual([false, true, false, false]);
});

test("a client with many readers of one body is not the largest", () => {
  const { send } = setup();
  const shared = bodyOf(50);
  const readers = Array.from({ length: 10 }, () => send("honest", shared));
  const hostile = Array.from({ length: 5 }, () => send("hostile", bodyOf(50)));
  expect(areClosed(readers)).not.toContain(true);
  expect(areClosed(hostile)).toEqual([true, false, false, false, false]);
});

test("a response does not count after it was read, or its stream has closed", async () => {
  const { send, memory } = setup();
  await once(send("client", bodyOf(100)).resume(), "drain");
  await once(send("client", bodyOf(100)).destroy(), "close");
  expect(memory.usedBytes("replies")).toBe(0);
});

test("a client can read a body above the size of the pool while others get responses", () => {
  const { send } = setup();
  const streams = [send("first", bodyOf(300)), send("second", bodyOf(1))];
  expect(areClosed(streams)).toEqual([false, false]);
  send("third", bodyOf(85));
  send("fourth", bodyOf(85));
  expect(areClosed(streams)).toEqual([true, false]);
});

test("each part of a streamed response counts until it was sent", () => {
  const stream = new PassThrough();
  const own = new StreamMemory(setup().memory, stream, "client");
  const add = () => own.holdUntilSent(bodyOf(100));
  const [onFirstSent] = [add(), add()];
  onFirstSent?.();
  add();
  expect(stream.destroyed).toBe(false);
  add();
  expect(stream.destroyed).toBe(true);
});

test.each([
  ["one address", () => "attacker", "requests"],
  ["many addresses", (at: number) => `attacker-${at}`, "raft"],
] as const)(
  "small incomplete requests from %s do not close a large one of a server",
  (_, addressOf, pool) => {
    const memory = testMemoryWith("requests", 8_000_000);
    const flood = Array.from({ length: 100 }, () => new PassThrough());
    for (const [at, one] of flood.entries()) {
      new StreamMemory(memory, one, addressOf(at)).add(100_000);
    }
    const leader = new PassThrough();
    new StreamMemory(memory, leader, "leader", pool).add(2_000_000);
    expect([areClosed(flood).includes(true), leader.destroyed]).toEqual([true, false]);
  },
);
