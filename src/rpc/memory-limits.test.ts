import { expect, test } from "vitest";
import { MsgpackWriter } from "../msgpack/index.ts";
import { noLogger } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import type { ByteStream, StreamEvents } from "./byte-stream.ts";
import {
  MemoryLimiter,
  ReplyQueue,
  UnsentReplies,
  type ConnectionMemory,
} from "./memory-limits.ts";
import { DEFAULT_QUERY } from "./methods/query.ts";
import { METHODS, type RpcHandlers } from "./methods/table.ts";
import { RpcServer } from "./rpc-server.ts";
import { writeRpcRequestHeader } from "./wire/index.ts";
import { YamuxSession } from "./yamux-session.ts";

function createConnections(maxBytes: number, names: readonly string[]) {
  const limit = new MemoryLimiter({ maxBytes, maxStreams: 10 });
  const closed: string[] = [];
  const connections = new Map<string, ConnectionMemory>();
  for (const name of names)
    connections.set(
      name,
      limit.addConnection(() => closed.push(name)),
    );
  const of = (name: string): ConnectionMemory => {
    const found = connections.get(name);
    if (found === undefined) throw new Error(`no ${name}`);
    return found;
  };
  return { limit, closed, of };
}

test("closes the connection that uses the most memory, even if another one exceeded the limit", () => {
  const { limit, closed, of } = createConnections(100, ["small", "large", "last"]);
  of("small").add(20);
  of("large").add(70);
  of("last").add(10);
  expect(closed).toEqual([]);
  of("last").add(1);
  expect(closed).toEqual(["large"]);
  expect(limit.totalBytes).toBe(31);
});

test("closes no more connections than necessary", () => {
  const { limit, closed, of } = createConnections(100, ["a", "b", "c"]);
  of("a").add(30);
  of("b").add(40);
  of("c").add(1000);
  expect(closed).toEqual(["c"]);
  of("a").add(70);
  expect(closed).toEqual(["c", "a"]);
  expect(limit.totalBytes).toBe(40);
});

test("ignores further reports of a closed connection", () => {
  const { limit, closed, of } = createConnections(100, ["a", "b"]);
  of("a").add(101);
  of("a").add(-101);
  of("a").add(5000);
  of("b").add(60);
  expect(closed).toEqual(["a"]);
  expect(limit.totalBytes).toBe(60);
  limit.remove(of("b"));
  limit.remove(of("b"));
  expect(limit.totalBytes).toBe(0);
});

test("limits the streams of the connections that have the most, without closing them", () => {
  const { limit, closed, of } = createConnections(100, ["busy", "quiet"]);
  const open = (name: string): boolean => {
    const { hasRoomForStream } = of(name);
    if (hasRoomForStream) of(name).addStream(1);
    return hasRoomForStream;
  };
  for (let count = 0; count < 10; count += 1) expect(open("busy")).toBe(true);
  expect(open("busy")).toBe(false);
  // Its share is half of the limit, regardless of the other connection.
  for (let count = 0; count < 5; count += 1) expect(open("quiet")).toBe(true);
  expect([open("quiet"), open("busy")]).toEqual([false, false]);
  expect(closed).toEqual([]);
  limit.remove(of("busy"));
  of("busy").addStream(-1);
  for (let count = 5; count < 10; count += 1) expect(open("quiet")).toBe(true);
  expect(open("quiet")).toBe(false);
});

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
  const server = new RpcServer({ clock, scheduler, logger: noLogger, handlers });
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
  return { clock, server, openClient };
}

test("encodes few replies for a client that does not read, and the rest when it reads", async () => {
  const { clock, server, openClient } = await startReplies();
  const idle = await openClient();
  await clock.run(1000);
  expect(server.bufferedBytes).toBeGreaterThan(4 * MEBIBYTE);
  expect(server.bufferedBytes).toBeLessThan(6 * MEBIBYTE);
  for (const client of idle) client.read();
  await clock.run(10_000);
  expect(idle.filter(({ receivedBytes }) => receivedBytes > MEBIBYTE)).toHaveLength(STREAMS);
  expect(server.bufferedBytes).toBeLessThan(MEBIBYTE);
});

test("limits the unsent replies of all clients, and still serves one that reads", async () => {
  const { clock, server, openClient } = await startReplies();
  for (let i = 0; i < 20; i += 1) await openClient();
  await clock.run(1000);
  expect(server.bufferedBytes).toBeGreaterThan(64 * MEBIBYTE);
  expect(server.bufferedBytes).toBeLessThan((64 + 20 + 1) * MEBIBYTE);
  const reading = await openClient();
  for (const client of reading) client.read();
  await clock.run(10_000);
  expect(reading.filter(({ receivedBytes }) => receivedBytes > MEBIBYTE)).toHaveLength(STREAMS);
});

test("continues with a delayed reply as soon as other clients read", async () => {
  const { clock } = simPlatform({ seed: 1 });
  const all = new UnsentReplies(clock);
  const others = Array.from({ length: 20 }, () => new ReplyQueue(all));
  for (const other of others) other.update(0, 4 * MEBIBYTE);
  const waiting = new ReplyQueue(all);
  waiting.update(0, 1);
  let isEncoded = false;
  waiting.wait(() => (isEncoded = true));
  await clock.run(1000);
  expect(isEncoded).toBe(false);
  for (const other of others) other.update(4 * MEBIBYTE, 0);
  await clock.run(1);
  expect(isEncoded).toBe(true);
});

test("connections that are opened one after the other do not multiply the streams", () => {
  const limit = new MemoryLimiter({ maxBytes: 1, maxStreams: 10_000 });
  const open = new Set<ConnectionMemory>();
  for (let count = 0; count < 1000; count += 1) {
    const connection = limit.addConnection(() => open.delete(connection));
    open.add(connection);
    while (open.has(connection) && connection.hasRoomForStream) connection.addStream(1);
    expect(connection.streams).toBeGreaterThanOrEqual(10);
  }
  expect([...open].reduce((sum, { streams }) => sum + streams, 0)).toBeLessThanOrEqual(15_000);
});
