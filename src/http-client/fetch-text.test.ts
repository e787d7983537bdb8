import { createServer, type RequestListener } from "node:http";
import { expect, test } from "vitest";
import type { IpAddress } from "../platform/index.ts";
import { nodePlatform } from "../platform/node/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { fetchText } from "./fetch-text.ts";

const LIMITS = { timeoutMs: 1000, bodyMaxBytes: 100 };

/** Sends a request to a server on 127.0.0.1:80. */
async function fetchFrom(respond: RequestListener, url = "http://127.0.0.1/keys") {
  const platform = simPlatform({ seed: 1 });
  const server = createServer(respond);
  let openCount = 0;
  await platform.network.listen({ host: "127.0.0.1", port: 80 }, (stream) => {
    openCount += 1;
    stream.on("close", () => (openCount -= 1));
    server.emit("connection", stream);
  });
  const result = fetchText(platform, { method: "GET", url }, LIMITS).catch((error: unknown) =>
    String(error),
  );
  await platform.clock.run(2000);
  return { result: await result, openCount };
}

test("returns status and body", async () => {
  const { result } = await fetchFrom((_, response) => response.writeHead(201).end("é"));
  expect(result).toMatchObject({ statusCode: 201, statusText: "Created", body: "é" });
});

test("fails if the packet with the headers also contains an invalid body", async () => {
  // Only real sockets emit the end of the response before the caller can listen to it.
  const platform = nodePlatform();
  const address = { host: "127.0.0.1", port: 0 };
  await using listener = await platform.network.listen(address, (stream) => {
    stream.end("HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\nzz\r\n");
  });
  const { port } = listener.address as IpAddress;
  const url = `http://127.0.0.1:${port}/`;
  const limits = { ...LIMITS, timeoutMs: 120_000 };
  await expect(fetchText(platform, { method: "GET", url }, limits)).rejects.toThrow("EOF");
});

test("returns a redirect without following it", async () => {
  const urls: unknown[] = [];
  const { result } = await fetchFrom(({ url }, response) => {
    urls.push(url);
    response.writeHead(302, { location: "/other" }).end();
  });
  expect(result).toMatchObject({ statusCode: 302 });
  expect(urls).toEqual(["/keys"]);
});

test("closes the connection to a server that sends an endless body", async () => {
  const { result, openCount } = await fetchFrom((_, response) => {
    response.write("x".repeat(101));
  });
  expect(result).toBe('Error: Get "http://127.0.0.1/keys": response body exceeds 100 bytes');
  expect(openCount).toBe(0);
});

test.each([
  ["does not respond", () => {}, "context deadline exceeded"],
  [
    "does not complete its response",
    (_, response) => void response.write("x"),
    "context deadline exceeded (Client.Timeout or context cancellation while reading body)",
  ],
] as ReadonlyArray<readonly [string, RequestListener, string]>)(
  "ends at the deadline if the server %s",
  async (_, respond, problem) => {
    const { result, openCount } = await fetchFrom(respond);
    expect(result).toBe(`Error: Get "http://127.0.0.1/keys": ${problem}`);
    expect(openCount).toBe(0);
  },
);

test("does not show the password of the URL in errors", async () => {
  const { result } = await fetchFrom(() => {}, "http://u:secret@127.0.0.1:1/");
  expect(result).toContain('Get "http://u:***@127.0.0.1:1/": dial tcp 127.0.0.1:1');
});
