import { once } from "node:events";
import { connect, constants, type ClientHttp2Session, type ClientHttp2Stream } from "node:http2";
import { Duplex } from "node:stream";
import { gzipSync } from "node:zlib";
import { afterEach, beforeEach, expect, test } from "vitest";
import { LimitLog, type MemoryBudget } from "../../limits/index.ts";
import { testMemory } from "../../limits/testkit.ts";
import { noLogger, noMeter } from "../../platform/index.ts";
import { yieldToEventLoop } from "../../platform/node/event-loop.ts";
import { nodePlatform } from "../../platform/node/index.ts";
import {
  anEntry,
  META,
  startTestServer,
  TEST_CONFIG,
  type TestServer,
  type WireRequest,
} from "../testkit.ts";
import { Connections } from "./connections.ts";
import { Http2Server } from "./http2-server.ts";

/** HTTP/2 has no text for a status, and no headers about the connection. */
const VARYING = ["date", "connection"];

let http1: TestServer;
let server: TestServer;
let memory: MemoryBudget;
let client: ClientHttp2Session;
/** Signals of the blocking queries in progress. */
let blocked: AbortSignal[];
let written: string[];
/** Completes the slow request. */
let complete: () => void;

async function block(signal = new AbortController().signal): Promise<void> {
  blocked.push(signal);
  await once(signal, "abort");
  throw signal.reason;
}

beforeEach(async () => {
  blocked = [];
  written = [];
  const slow = new Promise<void>((resolve) => (complete = resolve));
  const handlers: Parameters<typeof startTestServer>[0]["handlers"] = {
    "KVS.Get": async ({ Key, MinQueryIndex }, signal) => {
      if (Key === "slow") await slow;
      if (MinQueryIndex > 0) await block(signal);
      const Entries = Key === "none" ? [] : [anEntry("a", Key === "large" ? "x".repeat(3e5) : "v")];
      return { value: { Entries }, meta: META };
    },
    "KVS.List": async ({ MinQueryIndex }, signal) => {
      if (MinQueryIndex > 0) await block(signal);
      return { value: { Entries: [anEntry("a", "v")] }, meta: META };
    },
    "KVS.Apply": ({ DirEnt }) => written.push(Buffer.from(DirEnt.Value ?? "").toString()) > 0,
  };
  const platform = nodePlatform();
  http1 = await startTestServer({ platform, handlers });
  const config = { ports: { ...TEST_CONFIG.ports, http: -1, https: 0 } };
  memory = testMemory();
  server = await startTestServer({ platform, memory, handlers, config });
  client = connect(`http://127.0.0.1:${server.address.port}`);
  client.on("error", () => {});
});
afterEach(async () => {
  client.destroy();
  await Promise.all([http1, server].map((one) => one[Symbol.asyncDispose]()));
});

function start({ method = "GET", path, headers = {}, body }: WireRequest): ClientHttp2Stream {
  const length = body === undefined ? {} : { "content-length": String(body.length) };
  const all = { ...headers, ...length, host: "test", ":method": method, ":path": path };
  const stream = client.request(all, { endStream: body === undefined });
  stream.on("error", () => {});
  if (body !== undefined) stream.end(body);
  return stream;
}

async function responseTo(request: WireRequest): Promise<readonly unknown[]> {
  const stream = start(request);
  let text = "";
  stream.on("data", (bytes: Buffer) => (text += bytes.toString("latin1")));
  const [headers] = (await once(stream, "response")) as [Record<string, string>];
  await once(stream, "close");
  const shown = Object.entries(headers).filter(([name]) => !VARYING.includes(name));
  return [...shown.map(([name, value]) => `${name}: ${value}`).toSorted(), text];
}

test.each<WireRequest & { readonly method: string }>([
  { method: "GET", path: "/v1/kv/a" },
  { method: "GET", path: "/v1/kv/large?raw" },
  { method: "GET", path: "/v1/kv/none" },
  { method: "GET", path: "/v1/kv//a" },
  { method: "GET", path: "/v1/kv/%01" },
  { method: "GET", path: "/v1/nope" },
  { method: "HEAD", path: "/v1/kv/a" },
  { method: "POST", path: "/v1/kv/a", body: "v" },
  { method: "PUT", path: "/v1/kv/a", body: "new" },
  { method: "PUT", path: "/v1/kv/a", body: "new", headers: { expect: "100-continue" } },
  { method: "PUT", path: "/v1/kv/a", body: "x".repeat(600_000) },
  { method: "PUT", path: "/v1/txn", body: "{" },
])("responds as with HTTP/1.1: $method $path", async (request) => {
  const expected = await http1.send({ ...request, headers: {} });
  const before = written.splice(0);
  const headers = expected.headers.map(([name, value]) => [name.toLowerCase(), value] as const);
  const shown = headers.filter(([name]) => !VARYING.includes(name));
  expect(await responseTo(request)).toEqual([
    ...[[":status", expected.status] as const, ...shown].map(([n, v]) => `${n}: ${v}`).toSorted(),
    expected.body,
  ]);
  expect(written).toEqual(before);
});

const BLOCKING = { path: "/v1/kv/a?index=7&wait=10m" };

async function waitForBlocked(count: number): Promise<void> {
  while (blocked.length < count) await yieldToEventLoop();
}

test("a blocking query ends when the client resets its stream, or closes the connection", async () => {
  const [first] = [start(BLOCKING), start(BLOCKING)];
  await waitForBlocked(2);
  first?.close(constants.NGHTTP2_CANCEL);
  await once(blocked[0] as AbortSignal, "abort");
  expect(blocked[1]?.aborted).toBe(false);
  client.destroy();
  await once(blocked[1] as AbortSignal, "abort");
});

test("sends many large responses at the same time", { tags: "extended" }, async () => {
  const request = { path: "/v1/kv/large?raw" };
  await once(client, "remoteSettings");
  const responses = await Promise.all(Array.from({ length: 400 }, () => responseTo(request)));
  expect(new Set(responses.map((lines) => String(lines.at(-1)).length))).toEqual(new Set([3e5]));
});

test("sends the events of a watch", async () => {
  const stream = start({ path: "/v1/watch/kv/a" });
  const [bytes] = (await once(stream, "data")) as [Buffer];
  expect(bytes.toString()).toContain('"Event"');
  stream.close();
});

test("refuses the streams that do not fit into the budget, and frees their memory", async () => {
  await responseTo({ path: "/v1/kv/a" });
  await expect.poll(() => memory.usedBytes("requests")).toBeLessThan(30_000);
  const idleBytes = memory.usedBytes("requests");
  // Other clients leave room for 100 streams.
  const freeBytes = memory.poolBytes("requests") - idleBytes - 100.5 * 16_500;
  for (let at = 0; at < 1000; at += 1) {
    memory.open("requests", `${at}`, () => {}).grow(Math.floor(freeBytes / 1000));
  }
  const fullBytes = memory.usedBytes("requests");
  const streams = Array.from({ length: 150 }, () => start(BLOCKING));
  const countRefused = () =>
    streams.filter(({ rstCode }) => rstCode === constants.NGHTTP2_REFUSED_STREAM).length;
  while (blocked.length + countRefused() < 150) await yieldToEventLoop();
  expect([blocked.length, countRefused()]).toEqual([100, 50]);
  for (const stream of streams) stream.close(constants.NGHTTP2_CANCEL);
  await expect.poll(() => memory.usedBytes("requests")).toBeLessThanOrEqual(fullBytes);
});

/** Returns a frame (RFC 9113 §4.1). */
function frame(type: number, flags: number, streamId: number, payload = Buffer.alloc(0)): Buffer {
  const header = Buffer.alloc(9);
  header.writeUIntBE(payload.length, 0, 3);
  header.writeUIntBE(type, 3, 1);
  header.writeUIntBE(flags, 4, 1);
  header.writeUInt32BE(streamId, 5);
  return Buffer.concat([header, payload]);
}

test("ignores a client that resets many requests", async () => {
  const [headers, reset, settings, goAway] = [1, 3, 4, 7];
  const stream = await server.connect();
  const received: Buffer[] = [];
  stream.on("data", (bytes: Buffer) => received.push(bytes));
  stream.write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
  stream.write(frame(settings, 0, 0));
  // GET, http, /
  const get = Buffer.of(0x82, 0x86, 0x84);
  const cancel = Buffer.of(0, 0, 0, constants.NGHTTP2_CANCEL);
  let id = 1;
  while (!Buffer.concat(received).includes(Buffer.of(goAway, 0, 0, 0, 0, 0)) && id < 10_000) {
    stream.write(Buffer.concat([frame(headers, 5, id, get), frame(reset, 0, id, cancel)]));
    id += 2;
    if (id % 100 === 1) await yieldToEventLoop();
  }
  stream.destroy();
  expect(id).toBeLessThan(10_000);
});

test("closes a connection that sends a body in frames of one byte", async () => {
  const [data, headers, settings] = [0, 1, 4];
  const stream = await server.connect();
  stream.resume();
  // PUT, http, /v1/txn
  const put = Buffer.from("\x02\x03PUT\x86\x04\x07/v1/txn\x01\x04test", "latin1");
  const body = Array.from({ length: 1000 }, () => frame(data, 0, 1, Buffer.from(" ")));
  stream.write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
  stream.write(Buffer.concat([frame(settings, 0, 0), frame(headers, 4, 1, put), ...body]));
  await new Promise((resolve) => stream.once("close", resolve));
  expect(server.delegate.calls).toEqual([]);
});

test(
  "accepts any number of requests with small bodies on one connection",
  { tags: "extended" },
  async () => {
    for (let i = 0; i < 600; i++) await responseTo({ method: "PUT", path: "/v1/kv/a", body: "v" });
    expect(written).toHaveLength(600);
  },
);

test("at shutdown, blocking queries end at once, and other requests get their response", async () => {
  const blocking = start(BLOCKING);
  await waitForBlocked(1);
  const slow = responseTo({ path: "/v1/kv/slow?raw" });
  while (server.delegate.calls.length < 2) await yieldToEventLoop();
  const closed = server[Symbol.asyncDispose]();
  await once(blocking, "close");
  complete();
  expect((await slow).at(-1)).toBe("v");
  await closed;
});

test("a frame that is written while the connection ends does not end the process", async () => {
  const { clock, scheduler } = nodePlatform();
  const connections = new Connections({
    memory: testMemory(),
    clock,
    scheduler,
    maxPerClient: () => 0,
    limitLog: new LimitLog({ clock, logger: noLogger, meter: noMeter }),
  });
  const http2 = new Http2Server({ clock, scheduler, connections, handle: () => {} });
  let finish: (() => void) | undefined;
  // Its end stays pending, as with a client that does not read.
  const connection = new Duplex({
    read() {},
    write: (_bytes, _encoding, done) => done(),
    final: (done) => void (finish = done),
  });
  await http2.accept(connection, { host: "127.0.0.1", port: 1 });
  connection.push(null);
  await expect.poll(() => finish).toBeDefined();
  // Sends GOAWAY. An uncaught error fails the test run.
  const closed = http2[Symbol.asyncDispose]();
  await yieldToEventLoop();
  await yieldToEventLoop();
  connection.destroy();
  await expect(closed).resolves.toBeUndefined();
});

test.each([
  ["stream", { "content-length": "1000" }],
  ["stream", {}],
  ["connection", {}],
])("does not store a part of a value after its %s was closed (%j)", async (closed, headers) => {
  const other = connect(`http://127.0.0.1:${server.address.port}`).on("error", () => {});
  const stream = other.request({ ...headers, ":method": "PUT", ":path": "/v1/kv/a" });
  stream.on("error", () => {}).write("part");
  await once(other.request({ ":path": "/v1/kv/a" }).resume(), "end");
  (closed === "stream" ? stream : other).destroy();
  await once(stream, "close");
  await responseTo({ path: "/v1/kv/a" });
  await responseTo({ method: "PUT", path: "/v1/kv/a", body: "whole" });
  other.destroy();
  expect(written).toEqual(["whole"]);
});

test("resets the stream with an error if a snapshot is incomplete", async () => {
  async function* truncate(): AsyncGenerator<Uint8Array, void> {
    yield gzipSync("state").subarray(0, -4);
  }
  const save = async () => ({ index: 1, knownLeader: true, lastContactMs: 0, archive: truncate() });
  await using failing = await startTestServer({
    platform: nodePlatform(),
    config: { ports: { ...TEST_CONFIG.ports, http: -1, https: 0 } },
    snapshots: { save } as never,
  });
  const other = connect(`http://127.0.0.1:${failing.address.port}`).on("error", () => {});
  const closed = once(other.request({ ":path": "/v1/snapshot" }).resume(), "close");
  await expect(closed.finally(() => other.destroy())).rejects.toThrow("NGHTTP2_INTERNAL_ERROR");
});

test("a body that no handler reads shares the limit of heads", async () => {
  const stream = start({ path: "/v1/kv/a?index=9", body: "x".repeat(50_000) });
  await once(stream, "finish");
  await responseTo({ path: "/v1/kv/a" });
  expect(memory.usedBytes("requests")).toBeGreaterThan(100_000);
});
