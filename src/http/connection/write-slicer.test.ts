import { once } from "node:events";
import { connect } from "node:http2";
import { Duplex, Writable } from "node:stream";
import { expect, test } from "vitest";
import { yieldToEventLoop } from "../../platform/node/event-loop.ts";
import { nodePlatform } from "../../platform/node/index.ts";
import { anEntry, META, startTestServer, TEST_CONFIG } from "../testkit.ts";
import { WriteSlicer } from "./write-slicer.ts";

/** Returns a stream whose writes complete only when `read` is called. */
function createStream(slicer: WriteSlicer) {
  const writes: Buffer[] = [];
  const callbacks: ((error?: Error) => void)[] = [];
  const stream = new Writable({
    decodeStrings: false,
    writev(chunks, done) {
      writes.push(Buffer.concat(chunks.map(({ chunk, encoding }) => Buffer.from(chunk, encoding))));
      callbacks.push(done);
    },
    write(chunk, encoding, done) {
      writes.push(Buffer.from(chunk, encoding));
      callbacks.push(done);
    },
  });
  slicer.add(stream);
  const read = async (error?: Error): Promise<void> => {
    callbacks.shift()?.(error);
    await yieldToEventLoop();
  };
  return { stream, writes, read };
}

const body = Buffer.from(Array.from({ length: 300_000 }, (_, at) => at % 251));

test("sends a large write in slices, each after the previous one, and keeps the order", async () => {
  const { stream, writes, read } = createStream(new WriteSlicer());
  stream.cork();
  stream.write("h\xe9ad", "latin1");
  stream.write(body);
  stream.uncork();
  stream.end("end");
  expect(writes.map(({ length }) => length)).toEqual([65_536]);
  while (!stream.writableFinished) await read();
  expect(Math.max(...writes.map(({ length }) => length))).toBe(65_536);
  const expected = Buffer.concat([Buffer.from("h\xe9ad", "latin1"), body, Buffer.from("end")]);
  expect(Buffer.concat(writes).equals(expected)).toBe(true);
});

test("the streams of a connection get smaller slices while others are not read", async () => {
  const slicer = new WriteSlicer();
  const streams = Array.from({ length: 8 }, () => createStream(slicer));
  for (const { stream } of streams) stream.write(body);
  expect(streams.map(({ writes }) => writes[0]?.length)).toEqual([
    65_536, 32_768, 16_384, 8192, 4096, 2048, 2048, 2048,
  ]);
  for (const { stream, read } of streams) while (stream.writableLength > 0) await read();
  expect(slicer.sliceBytes).toBe(65_536);
});

test("sends no slice after an error", async () => {
  const { stream, writes, read } = createStream(new WriteSlicer());
  stream.on("error", () => {});
  stream.write(body);
  await read(new Error("reset"));
  expect([stream.errored?.message, writes.length]).toEqual(["reset", 1]);
});

/** Starts an HTTPS port that records what it passes to TLS at once. */
async function startRecordingServer(protocol: "h2" | "http/1.1") {
  const writeSizes: number[] = [];
  const Entries = [anEntry("a", "x".repeat(500_000))];
  const server = await startTestServer({
    platform: nodePlatform(),
    handlers: { "KVS.Get": () => ({ value: { Entries }, meta: META }) },
    config: { ports: { ...TEST_CONFIG.ports, http: -1, https: 0 } },
    acceptTls: async (socket) => {
      const send = (bytes: Buffer, done: () => void): void => {
        writeSizes.push(bytes.length);
        socket.write(bytes, done);
      };
      const stream = new Duplex({
        read() {},
        write: (bytes, _, done) => send(bytes, done),
        writev: (chunks, done) => send(Buffer.concat(chunks.map(({ chunk }) => chunk)), done),
        final: (done) => void socket.end(done),
      });
      socket.on("data", (bytes) => stream.push(bytes)).on("close", () => stream.destroy());
      return { stream, protocol };
    },
  });
  return { server, writeSizes };
}

test("the HTTPS port encrypts a large response of HTTP/1.1 in slices", async () => {
  const { server, writeSizes } = await startRecordingServer("http/1.1");
  await using _server = server;
  expect((await server.send({ path: "/v1/kv/a?raw" })).body).toHaveLength(500_000);
  expect(Math.max(...writeSizes)).toBe(65_536);
});

test("the HTTPS port copies few bytes of many large responses of HTTP/2 at once", async () => {
  const { server, writeSizes } = await startRecordingServer("h2");
  await using _server = server;
  const settings = { initialWindowSize: 2 ** 30 };
  const client = connect(`http://127.0.0.1:${server.address.port}`, { settings });
  await once(client, "connect");
  client.setLocalWindowSize(2 ** 30);
  const read = async (): Promise<number> =>
    Buffer.concat(await client.request({ ":path": "/v1/kv/a?raw" }).toArray()).length;
  const sizes = await Promise.all(Array.from({ length: 20 }, read));
  client.destroy();
  expect(new Set(sizes)).toEqual(new Set([500_000]));
  expect(Math.max(...writeSizes)).toBeLessThan(200_000);
});
