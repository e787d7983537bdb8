import { IncomingMessage, Server } from "node:http";
import { afterEach, expect, test, vi } from "vitest";
import { testMemory, testMemoryWith } from "../../limits/testkit.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { collectGarbage } from "../../platform/testkit.ts";
import { startTestServer, TEST_CONFIG } from "../testkit.ts";

const MIB = 1024 * 1024;

afterEach(() => vi.restoreAllMocks());

async function sendFromMany(request: string, count: number, memory = testMemory()) {
  const platform = simPlatform({ seed: 1 });
  const server = await startTestServer({
    platform,
    memory,
    config: { limits: { ...TEST_CONFIG.limits, httpMaxConnsPerClient: 0 } },
  });
  const streams = [];
  const bytes = Buffer.from(request);
  while (streams.length < count) {
    const stream = await server.connect();
    stream
      .on("error", () => {})
      .resume()
      .write(bytes);
    streams.push(stream);
    await platform.clock.run(10);
  }
  return { server, openCount: streams.filter(({ destroyed }) => !destroyed).length };
}

test("the number of connections follows from the budget", async () => {
  const sent = await sendFromMany("", 20, testMemoryWith("requests", 10 * 8192));
  await using _server = sent.server;
  expect(sent.openCount).toBe(10);
});

test("incomplete heads share a limit", async () => {
  const sent = await sendFromMany(
    `GET / HTTP/1.1\r\nA: ${"a".repeat(1_000_000)}`,
    20,
    testMemoryWith("requests", 10_500_000),
  );
  await using _server = sent.server;
  expect(sent.openCount).toBe(10);
});

test(
  "an idle connection keeps neither the head nor the body of its last request",
  { tags: "ci" },
  async () => {
    const usedBytes = (): number => {
      // The second collection waits until the buffers of the first one are freed.
      collectGarbage();
      collectGarbage();
      const { heapUsed, external } = process.memoryUsage();
      return heapUsed + external;
    };
    const before = usedBytes();
    const long = " ".repeat(999_999);
    const head = `PUT /v1/config HTTP/1.1\r\nHost: localhost\r\nA: a${long}a\r\nContent-Length: 999999`;
    const sent = await sendFromMany(`${head}\r\n\r\n${long}`, 40);
    await using _server = sent.server;
    expect(sent.openCount).toBe(40);
    expect(usedBytes() - before).toBeLessThan(15 * MIB);
  },
);

const GET = "GET /v1/unknown HTTP/1.1\r\nHost: localhost\r\nTE: trailers\r\n";

test("trailers share the limit of heads", async () => {
  const head = `${GET}Transfer-Encoding: chunked\r\n\r\n`;
  const sent = await sendFromMany(
    `${head}0\r\nA: ${"a".repeat(1_000_000)}\r\n\r\n`,
    20,
    testMemoryWith("requests", 10_500_000),
  );
  await using _server = sent.server;
  expect(sent.openCount).toBe(10);
});

test.each([
  { headerChars: 900, openCount: 1 },
  { headerChars: 5000, openCount: 0 },
])(
  "closes a connection only after long heads, which Node's parser keeps: $headerChars",
  async ({ headerChars, openCount }) => {
    const sent = await sendFromMany(`${GET}A: ${"a".repeat(headerChars)}\r\n\r\n`.repeat(100), 1);
    await using _server = sent.server;
    expect(sent.openCount).toBe(openCount);
    expect(process.getBuiltinModule("_http_common")).toMatchObject({ parsers: { max: 0 } });
  },
);

/** Sends a query that never gets a reply, and returns the request as Node has parsed it. */
async function sendUnreadBody(body: string) {
  const platform = simPlatform({ seed: 1 });
  const handlers = { "KVS.Get": () => new Promise<never>(() => {}) };
  const memory = testMemory();
  const server = await startTestServer({ platform, memory, handlers });
  const stream = await server.connect();
  const emit = vi.spyOn(Server.prototype, "emit");
  stream.write(
    `GET /v1/kv/a?index=9 HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n${body}`,
  );
  await platform.clock.run(100);
  const request = (emit.mock.calls.flat() as unknown[]).find(
    (one) => one instanceof IncomingMessage,
  );
  const usedBytes = memory.usedBytes("requests");
  stream.destroy();
  await platform.clock.run(5000);
  expect(memory.usedBytes("requests")).toBe(0);
  await server[Symbol.asyncDispose]();
  return { request, usedBytes };
}

test("small chunks count with the memory of their buffers", async () => {
  const { usedBytes } = await sendUnreadBody("1\r\na\r\n".repeat(2000));
  expect(usedBytes).toBeGreaterThan(2000 * 200);
});

test("a handler keeps neither the trailers nor the unread body of a closed connection", async () => {
  const { request } = await sendUnreadBody("3\r\nabc\r\n0\r\nA: b\r\n\r\n");
  expect([request?.rawTrailers, request?.readableLength]).toEqual([[], 0]);
});
