import { expect, test } from "vitest";
import { testMemory, testMemoryWith } from "../../limits/testkit.ts";
import { MsgpackWriter } from "../../encoding/msgpack/index.ts";
import { noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import type { ByteStream, StreamEvents } from "../byte-stream.ts";
import { ReplyQueue, SMALL_REPLY_BYTES } from "./reply-queue.ts";
import { DEFAULT_QUERY } from "../methods/query.ts";
import { METHODS, type RpcHandlers } from "../methods/table.ts";
import { RpcServer } from "./rpc-server.ts";
import { writeRpcRequestHeader } from "../wire/index.ts";
import { YamuxSession } from "../yamux/yamux-session.ts";

const PORT = { host: "10.0.0.1", port: 8300 };
const MEBIBYTE = 1024 * 1024;
const STREAMS = 8;

function request(): Uint8Array {
  const writer = new MsgpackWriter();
  writeRpcRequestHeader(writer, { Seq: 1n, ServiceMethod: "KVS.Get" });
  const { args } = METHODS["KVS.Get"];
  args.codec.write(writer, args.toWire({ ...DEFAULT_QUERY, Key: "large" }, "dc1"));
  return writer.finish();
}

/** Receives data, and releases it only after `read` was called. */
class Client implements StreamEvents {
  stream: ByteStream | undefined;
  receivedBytes = 0;
  #unreadBytes = 0;
  #isReading = false;

  data({ length }: Uint8Array): void {
    this.receivedBytes += length;
    this.#unreadBytes += length;
    if (this.#isReading) this.read();
  }
  read(): void {
    this.#isReading = true;
    this.stream?.release(this.#unreadBytes);
    this.#unreadBytes = 0;
  }
  ended(): void {}
  drained(): void {}
  closed(): void {}
}

async function startReplies() {
  const { clock, scheduler, network } = simPlatform({ seed: 1 });
  const entry = { Key: "large", Value: Buffer.alloc(MEBIBYTE, "x"), Flags: 0n, LockIndex: 0 };
  const value = { Entries: [{ ...entry, Session: "", CreateIndex: 1, ModifyIndex: 1 }] };
  const meta = { Index: 1, KnownLeader: true, LastContactMs: 0 };
  const handlers = { call: async () => ({ value, meta }), hooks: {} } as unknown as RpcHandlers;
  const memory = testMemoryWith("replies", 64 * MEBIBYTE);
  const server = new RpcServer({ memory, clock, scheduler, logger: noLogger, handlers });
  await network.listen(PORT, (stream) => server.serve(stream, "multiplexed"));
  const openClient = async (): Promise<readonly Client[]> => {
    const { signal } = new AbortController();
    const connection = await clock.until(network.connect(PORT, { signal }));
    const session = new YamuxSession(connection, { clock, role: "dialer" });
    return Array.from({ length: STREAMS }, () => {
      const client = new Client();
      client.stream = session.open(client);
      client.stream.write(request());
      return client;
    });
  };
  return { clock, memory, openClient };
}

test("encodes few replies for a client that does not read, and the rest when it reads", async () => {
  const { clock, memory, openClient } = await startReplies();
  const idle = await openClient();
  await clock.run(1000);
  expect(memory.usedBytes("replies")).toBeGreaterThan(4 * MEBIBYTE);
  expect(memory.usedBytes("replies")).toBeLessThan(6 * MEBIBYTE);
  for (const client of idle) client.read();
  await clock.run(10_000);
  expect(idle.filter(({ receivedBytes }) => receivedBytes > MEBIBYTE)).toHaveLength(STREAMS);
  expect(memory.usedBytes("replies")).toBeLessThan(MEBIBYTE);
});

test(
  "limits the unsent replies of all clients, and still serves one that reads",
  { tags: "ci" },
  async () => {
    const { clock, memory, openClient } = await startReplies();
    for (let i = 0; i < 10; i += 1) await openClient();
    await clock.run(1000);
    expect(memory.usedBytes("replies")).toBeGreaterThan(16 * MEBIBYTE);
    expect(memory.usedBytes("replies")).toBeLessThan((16 + 10 + 1) * MEBIBYTE);
    const reading = await openClient();
    for (const client of reading) client.read();
    await clock.run(10_000);
    expect(reading.filter(({ receivedBytes }) => receivedBytes > MEBIBYTE)).toHaveLength(STREAMS);
  },
);

test("continues with a delayed reply when other clients read", async () => {
  const { clock } = simPlatform({ seed: 1 });
  const memory = testMemory();
  const others = memory.open("replies", "others");
  others.grow(memory.poolBytes("replies") / 2);
  const waiting = new ReplyQueue(clock, memory);
  waiting.update(0, 1);
  let isEncoded = false;
  waiting.wait(() => (isEncoded = true));
  await clock.run(1000);
  expect(isEncoded).toBe(false);
  others[Symbol.dispose]();
  await clock.run(100);
  expect(isEncoded).toBe(true);
});

test("has room below 4 MiB of unsent replies, and for small ones below 512 KiB of these", () => {
  const queue = new ReplyQueue(simPlatform({ seed: 1 }).clock, testMemory());
  for (let count = 0; count < 16; count += 1) queue.update(0, SMALL_REPLY_BYTES);
  queue.update(0, 3.5 * MEBIBYTE);
  expect([queue.hasRoom, queue.hasRoomForSmall]).toEqual([false, false]);
  queue.update(SMALL_REPLY_BYTES, SMALL_REPLY_BYTES - 1);
  expect([queue.hasRoom, queue.hasRoomForSmall]).toEqual([true, true]);
});

test("calls the waiting replies in order once there is room, except for removed ones", () => {
  const { clock } = simPlatform({ seed: 1 });
  const queue = new ReplyQueue(clock, testMemory());
  const called: string[] = [];
  const replies = ["a", "b", "c"].map((name) => () => void called.push(name));
  queue.update(0, 4 * MEBIBYTE);
  for (const reply of replies) queue.wait(reply);
  queue.remove(replies[1] ?? expect.fail());
  expect(clock.timerCount).toBe(0);
  queue.update(4 * MEBIBYTE, 1);
  queue.update(1, 0);
  expect(clock.timerCount).toBe(1);
  clock.advance(0);
  expect([called, clock.timerCount]).toEqual([["a", "c"], 0]);

  const unneeded = (): void => expect.fail("it was removed");
  queue.wait(unneeded);
  queue.remove(unneeded);
  expect(clock.timerCount).toBe(0);
});

test("while the server's pool is busy, only a connection without unsent replies has room", () => {
  const memory = testMemory();
  const queue = new ReplyQueue(simPlatform({ seed: 1 }).clock, memory);
  memory.open("replies", "others").grow(memory.poolBytes("replies") / 3);
  expect(queue.hasRoom).toBe(true);
  queue.update(0, 1);
  expect(queue.hasRoom).toBe(false);
});
