import { once } from "node:events";
import { connect, type ClientHttp2Session, type ClientHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { connect as connectTcp, createServer, type Server } from "node:net";
import type { Duplex } from "node:stream";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { MemoryBudget } from "../limits/index.ts";
import { testMemory } from "../limits/testkit.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { collectGarbage } from "../platform/testkit.ts";
import { toFrames } from "./frames.ts";
import { GrpcServer } from "./grpc-server.ts";

const { clock, scheduler } = simPlatform({ seed: 1 });
let memory: MemoryBudget;
let grpc: GrpcServer;
let listener: Server;
const clients: ClientHttp2Session[] = [];
let closedCount = 0;
const LARGE_MESSAGE = toFrames([Buffer.alloc(1024 * 1024)]);

beforeEach(async () => {
  // Repeats each message, and accepts a caller with its first one.
  const start: ConstructorParameters<typeof GrpcServer>[0]["start"] = (call) => ({
    receive: (message) => {
      const text = Buffer.from(message).toString();
      if (text === "refuse me") return call.end("permissionDenied", "permission denied");
      call.accept();
      if (text === "slow") scheduler.spend(5);
      if (text === "large") return call.send(LARGE_MESSAGE);
      call.send(toFrames([message]));
    },
    ended: () => call.end("ok", ""),
    closed: () => {
      closedCount += 1;
    },
  });
  closedCount = 0;
  memory = testMemory(32 * 1024 * 1024);
  const limits = { messageMaxBytes: 4 * 1024 * 1024, callsMax: 4, closesUnaccepted: true };
  grpc = new GrpcServer({ clock, scheduler, memory, start, ...limits });
  listener = createServer({ allowHalfOpen: false }, (stream) => grpc.accept(stream));
  listener.listen(0, "127.0.0.1");
  await once(listener, "listening");
});
afterEach(async () => {
  for (const client of clients.splice(0)) client.destroy();
  grpc[Symbol.dispose]();
  listener.close();
  await once(listener, "close");
});

function newClient(): ClientHttp2Session {
  const client = connect(`http://127.0.0.1:${(listener.address() as AddressInfo).port}`);
  client.on("error", () => {});
  clients.push(client);
  return client;
}
function call(client = newClient()): ClientHttp2Stream {
  const headers = { ":method": "POST", ":path": "/a/B", "content-type": "application/grpc" };
  const stream = client.request(headers);
  stream.on("error", () => {});
  return stream;
}
function frame(text: string, length = text.length): Buffer {
  const head = Buffer.alloc(5);
  head.writeUInt32BE(length, 1);
  return Buffer.concat([head, Buffer.from(text)]);
}
const trailersOf = async (stream: ClientHttp2Stream): Promise<unknown> => {
  stream.resume();
  const trailers = await new Promise<Record<string, string>>((resolve) => {
    stream.on("trailers", resolve);
    stream.on("response", (headers) => "grpc-status" in headers && resolve(headers as never));
  });
  return [trailers["grpc-status"], trailers["grpc-message"]];
};

test("a stream that was reset before it was accepted has no effect", async () => {
  const http2Frame = (type: number, flags: number, payload: Uint8Array): Buffer => {
    const head = Buffer.from([0, 0, payload.length, type, flags, 0, 0, 0, type === 4 ? 0 : 1]);
    return Buffer.concat([head, payload]);
  };
  const header = (name: string, value: string): Buffer =>
    Buffer.concat([
      Buffer.from([0, name.length]),
      Buffer.from(name),
      Buffer.from([value.length]),
      Buffer.from(value),
    ]);
  const headers = { ":method": "GET", ":scheme": "http", ":path": "/x", ":authority": "a" };
  const connections: Duplex[] = [];
  listener.removeAllListeners("connection");
  listener.on("connection", (stream: Duplex) => connections.push(stream));
  const client = connectTcp((listener.address() as AddressInfo).port, "127.0.0.1");
  client.write(
    Buffer.concat([
      Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"),
      http2Frame(4, 0, Buffer.alloc(0)),
      http2Frame(1, 4, Buffer.concat(Object.entries(headers).map((one) => header(...one)))),
      http2Frame(3, 0, Buffer.from([0, 0, 0, 8])),
    ]),
  );
  await expect.poll(() => connections.length).toBe(1);
  const [connection] = connections;
  if (connection === undefined) throw new Error("there is no connection");
  // All bytes are in the buffer of the stream before the server reads them.
  await once(connection, "readable");
  connection.removeAllListeners("readable");
  grpc.accept(connection);
  const stream = call();
  listener.removeAllListeners("connection");
  stream.destroy();
  await once(client, "data");
  client.destroy();
});

test("disconnects a client that requests messages and does not read them", async () => {
  const stream = call();
  const request = frame("x".repeat(1_000_000));
  for (let i = 0; i < 12; i++) stream.write(request);
  await expect.poll(() => closedCount).toBe(1);
});

test("limits the messages that all clients together do not read", async () => {
  const fitting = Math.floor(memory.poolBytes("replies") / 2 ** 20);
  for (let i = 0; i < fitting + 4; i++) call().write(frame("large"));
  await expect.poll(() => closedCount).toBeGreaterThanOrEqual(3);
  const other = call();
  other.write(frame("hello"));
  await once(other, "data");
  expect(closedCount).toBeLessThanOrEqual(4);
  expect(memory.usedBytes("replies")).toBeLessThanOrEqual(memory.poolBytes("replies"));
});

const closed = (one: ClientHttp2Session | ClientHttp2Stream): Promise<void> =>
  new Promise((resolve) => one.once("close", resolve));

test("reads messages that arrive in parts, and several at once", async () => {
  const stream = call();
  const bytes = Buffer.concat([frame("first"), frame("second")]);
  let received = Buffer.alloc(0);
  stream.on("data", (chunk: Buffer) => (received = Buffer.concat([received, chunk])));
  for (const byte of bytes.subarray(0, 12)) stream.write(Buffer.of(byte));
  stream.write(bytes.subarray(12));
  while (received.length < bytes.length) await once(stream, "data");
  expect(received).toEqual(bytes);
  stream.end();
  expect(await trailersOf(stream)).toEqual(["0", ""]);
});

test("yields to the event loop between portions of many messages", async () => {
  const stream = call();
  const bytes = Buffer.concat(Array.from({ length: 40 }, () => frame("slow")));
  let receivedCount = 0;
  stream.on("data", (chunk: Buffer) => (receivedCount += chunk.length / frame("slow").length));
  stream.write(bytes);
  await expect.poll(() => receivedCount).toBeGreaterThan(0);
  expect(receivedCount).toBeLessThan(4);
  await clock.run(1000);
  await expect.poll(() => receivedCount).toBe(40);
});

test.each([
  ["an error of the handler", frame("refuse me"), ["7", "permission denied"]],
  [
    "a message that is too long",
    frame("", 2 ** 31),
    ["8", "grpc: received message larger than max (2147483648 vs. 4194304)"],
  ],
  ["compression", Buffer.of(1, 0, 0, 0, 0), ["12", "compression is not supported"]],
])("ends the call after %s", async (_, bytes, trailers) => {
  const stream = call();
  stream.write(bytes);
  expect(await trailersOf(stream)).toEqual(trailers);
});

test("closes connections whose caller is not accepted in time", async () => {
  const accepted = call();
  accepted.write(frame("hello"));
  await once(accepted, "data");
  const idle = newClient();
  const incomplete = call();
  incomplete.write(frame("", 1000));
  await Promise.all([once(idle, "remoteSettings"), once(incomplete, "ready")]);
  clock.advance(10_000);
  await Promise.all([closed(idle), closed(incomplete)]);
  accepted.write(frame("again"));
  await once(accepted, "data");
});

test("keeps no connection in memory that sent another protocol", async () => {
  const references: WeakRef<Duplex>[] = [];
  listener.removeAllListeners("connection").on("connection", (socket) => {
    references.push(new WeakRef(socket));
    grpc.accept(socket);
  });
  for (let i = 0; i < 20; i += 1) {
    const socket = connectTcp((listener.address() as AddressInfo).port, "127.0.0.1");
    socket.on("error", () => {}).write("x".repeat(1500));
    await new Promise((resolve) => socket.resume().once("close", resolve));
  }
  const countReferenced = (): number => {
    collectGarbage();
    return references.filter((reference) => reference.deref() !== undefined).length;
  };
  await expect.poll(countReferenced).toBeLessThan(3);
});

test("closes a call that has ended, although the client keeps its side open", async () => {
  const stream = call();
  stream.write(frame("refuse me"));
  expect(await trailersOf(stream)).toEqual(["7", "permission denied"]);
  await expect.poll(() => closedCount).toBe(1);
});

test("closes a connection ten seconds after its last accepted call", async () => {
  const client = newClient();
  for (const [at, stream] of [call(client), call(client)].entries()) {
    stream.write(frame("hello"));
    await once(stream, "data");
    clock.advance(10_000);
    stream.end();
    expect(await trailersOf(stream)).toEqual(["0", ""]);
    await expect.poll(() => closedCount).toBe(at + 1);
  }
  clock.advance(10_000);
  await closed(client);
});

test("counts idle connections if they may stay open, as on the port of servers", async () => {
  grpc[Symbol.dispose]();
  const start = () => expect.fail("a call");
  grpc = new GrpcServer({ clock, scheduler, memory, start, messageMaxBytes: 1024, callsMax: 4 });
  const client = newClient();
  await expect.poll(() => memory.usedBytes("requests")).toBeGreaterThan(0);
  client.destroy();
  await expect.poll(() => memory.usedBytes("requests")).toBe(0);
});

test("closes connections without an accepted caller when memory is short", async () => {
  const accepted = call();
  accepted.write(frame("hello"));
  await once(accepted, "data");
  const idle = Array.from({ length: 100 }, newClient);
  await Promise.any(idle.map(closed));
  accepted.write(frame("again"));
  await once(accepted, "data");
  for (const client of clients) client.destroy();
  await expect.poll(() => memory.usedBytes("requests") + memory.usedBytes("replies")).toBe(0);
});

test(
  "the incomplete messages of other callers do not end an accepted call",
  { tags: "ci" },
  async () => {
    const accepted = call();
    const large = frame("x".repeat(1_000_000));
    accepted.write(frame("hello"));
    await once(accepted, "data");
    await new Promise((resolve) => accepted.write(large.subarray(0, -1), resolve));
    const others = Array.from({ length: 20 }, () => call());
    const refusal = Promise.any(others.map(trailersOf));
    const part = large.subarray(0, 500_000);
    await Promise.all(others.map((one) => new Promise((resolve) => one.write(part, resolve))));
    expect(await refusal).toEqual(["8", expect.stringContaining("memory_requests")]);
    accepted.end(large.subarray(-1));
    expect(await trailersOf(accepted)).toEqual(["0", ""]);
  },
);
