import { createServer } from "node:http";
import type { Duplex } from "node:stream";
import { describe, expect, test, vi } from "vitest";
import type { ApiRequest } from "../../api/index.ts";
import { deadlineSignal } from "../../platform/index.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { ApiClient } from "./api-client.ts";
import type { ApiConfig } from "./api-config.ts";

const remote = { host: "127.0.0.66", port: 80 };
const config: ApiConfig = {
  origin: "http://agent",
  pathPrefix: "",
  remote,
  tls: undefined,
  certificates: {},
  headers: {},
  query: [],
  stale: false,
};

const fetchText = async (
  api: ApiClient,
  method: ApiRequest["method"],
  path: string,
  rest?: Partial<ApiRequest>,
) => (await api.send({ method, path, ...rest })).text();

/** Sends one request to an agent that handles the connection with `serve`. */
async function fetchFrom(
  serve: (stream: Duplex) => void,
  platform: SimPlatform = simPlatform({ seed: 1 }),
): Promise<string> {
  await using _listener = await platform.network.listen(remote, serve);
  using api = new ApiClient(config, platform);
  return await fetchText(api, "GET", "/v1/x").then(
    (body) => `response: ${body}`,
    (error: Error) => error.message,
  );
}

const respondWith =
  (bytes: string) =>
  (stream: Duplex): void => {
    stream.once("data", () => stream.end(Buffer.from(bytes)));
  };

test.each([
  [6, { body: "abcdef", isTooLarge: false }],
  [5, { body: "", isTooLarge: true }],
])("reads a body of six bytes with a limit of %i", async (bodyMaxBytes, expected) => {
  const platform = simPlatform({ seed: 1 });
  const response = "HTTP/1.1 200 OK\r\nX-Consul-Index: 7\r\nContent-Length: 6\r\n\r\nabcdef";
  await using _listener = await platform.network.listen(remote, respondWith(response));
  using api = new ApiClient(config, platform);

  const read = await api.send({ method: "GET", path: "/", bodyMaxBytes });
  expect(read).toMatchObject({ status: 200, index: 7n, ...expected });
});

test("closes the connection of a body that exceeds its limit", async () => {
  const platform = simPlatform({ seed: 1 });
  let isClosed = false;
  await using _listener = await platform.network.listen(remote, (stream) => {
    stream.once("data", () => stream.write("HTTP/1.1 200 OK\r\nContent-Length: 999\r\n\r\nabcdef"));
    for (const event of ["end", "error"]) stream.on(event, () => (isClosed = true));
  });
  using api = new ApiClient(config, platform);

  await api.send({ method: "GET", path: "/", bodyMaxBytes: 5 });
  await platform.clock.run(1000);
  expect(isClosed).toBe(true);
});

describe("a write without a response", () => {
  const write = (api: ApiClient, signal?: AbortSignal) =>
    api.call("PUT /v1/kv/:key", { path: "a", body: "1", signal });

  test("was not sent if it had no connection", async () => {
    const platform = simPlatform({ seed: 1 });
    using api = new ApiClient(config, platform);

    await expect(write(api)).rejects.toMatchObject({ code: "net/dial", outcome: "not-sent" });
    await expect(write(api, AbortSignal.abort())).rejects.toMatchObject({ outcome: "not-sent" });
  });

  test.each(["closes", "aborts"])("has an unknown outcome if the connection %s", async (end) => {
    const platform = simPlatform({ seed: 1 });
    const stop = new AbortController();
    await using _listener = await platform.network.listen(remote, (stream) => {
      stream.on("error", () => {});
      stream.once("data", () => (end === "closes" ? stream.end() : stop.abort()));
    });
    using api = new ApiClient(config, platform);

    await expect(write(api, stop.signal)).rejects.toMatchObject({ outcome: "unknown" });
  });
});

describe("returns the response or an error when the agent", () => {
  test.each([
    ["closes the connection", "", 'Get "http://agent/v1/x": EOF'],
    [
      "closes the connection during the response",
      "HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nabc",
      'Get "http://agent/v1/x": unexpected EOF',
    ],
    [
      "closes the connection during the headers",
      "HTTP/1.1 2",
      'Get "http://agent/v1/x": unexpected EOF',
    ],
    [
      "responds with an invalid status",
      "HTTP/1.1 OK\r\n\r\n",
      'Get "http://agent/v1/x": malformed HTTP response ("HTTP/1.1 OK")',
    ],
    [
      "responds with 503",
      "HTTP/1.1 503 X\r\nContent-Length: 4\r\n\r\nbusy",
      "Unexpected response code: 503 (busy)",
    ],
    ["responds with 200", "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok", "response: ok"],
    [
      "responds in chunks, after an interim response",
      "HTTP/1.1 100 Continue\r\n\r\n" +
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2;x=1\r\nab\r\n1\r\nc\r\n0\r\nTrailer: 1\r\n\r\n",
      "response: abc",
    ],
    [
      "responds with an invalid chunk",
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n-1\r\n",
      'Get "http://agent/v1/x": invalid byte in chunk length',
    ],
    ["responds until it closes the connection", "HTTP/1.0 200 OK\r\n\r\nok", "response: ok"],
    [
      "redirects to another host",
      "HTTP/1.1 301 X\r\nLocation: http://evil/\r\nContent-Length: 0\r\n\r\n",
      'Get "http://agent/v1/x": 301 response redirects to another host: http://evil/',
    ],
  ])("%s", async (_behavior, bytes, expected) => {
    expect(await fetchFrom(respondWith(bytes))).toBe(expected);
  });

  test("speaks another protocol", async () => {
    expect(await fetchFrom(respondWith("SSH-2.0-x\r\n"))).toBe(
      'Get "http://agent/v1/x": malformed HTTP response ("SSH-2.0")',
    );
  });

  test("redirects in a loop", async () => {
    let count = 0;
    const server = createServer((_request, response) => {
      count += 1;
      response.writeHead(301, { location: "/v1/x" }).end();
    });
    expect(await fetchFrom((stream) => void server.emit("connection", stream))).toBe(
      'Get "http://agent/v1/x": stopped after 10 redirects',
    );
    expect(count).toBe(11);
  });
});

test("times out after 30 s if the agent does not accept the connection", async () => {
  const platform = simPlatform({ seed: 1 });
  platform.network.silence("127.0.0.66");
  using api = new ApiClient(config, platform);
  const failed = expect(fetchText(api, "GET", "/v1/x")).rejects.toThrow(
    'Get "http://agent/v1/x": ',
  );
  await platform.clock.run(30_000);
  await failed;
});

test("rejects a request whose signal aborts while it connects", async () => {
  const platform = simPlatform({ seed: 1 });
  platform.network.silence("127.0.0.66");
  using api = new ApiClient(config, platform);
  using deadline = deadlineSignal(platform.clock, 1000);

  const sending = api.send({ method: "GET", path: "/v1/x", signal: deadline.signal });
  const failed = expect(sending).rejects.toMatchObject({ code: "request/aborted" });
  await platform.clock.run(1000);
  await failed;
});

test("reuses one connection for sequential requests", async () => {
  const platform = simPlatform({ seed: 1 });
  // Node warns if each request leaves a listener on the connection.
  using warn = vi.spyOn(process, "emitWarning");
  let connectionCount = 0;
  const server = createServer((request, response) => response.end(request.url));
  await using _listener = await platform.network.listen(remote, (stream) => {
    connectionCount += 1;
    server.emit("connection", stream);
  });
  using api = new ApiClient(
    { ...config, pathPrefix: "/p", query: [["dc", "a"]], stale: true },
    platform,
  );
  for (let index = 0; index < 20; index += 1) {
    expect(await fetchText(api, "GET", `/v1/kv/${index} b`)).toBe(
      `/p/v1/kv/${index}%20b?dc=a&stale=`,
    );
  }
  expect(await fetchText(api, "PUT", "/v1/x", { body: "b" })).toBe("/p/v1/x?dc=a");
  expect(connectionCount).toBe(1);
  expect(warn).not.toHaveBeenCalled();
});

test("opens another connection after the agent has closed an idle one", async () => {
  const platform = simPlatform({ seed: 1 });
  const response = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";
  await using _listener = await platform.network.listen(remote, (stream) => {
    stream.once("data", () => stream.write(response));
    platform.clock.after(1000, () => stream.end());
  });
  using api = new ApiClient(config, platform);

  expect(await fetchText(api, "GET", "/v1/x")).toBe("ok");
  await platform.clock.run(2000);
  expect(await fetchText(api, "GET", "/v1/x")).toBe("ok");
});

test("streams all bytes that arrived before the connection closed", async () => {
  const platform = simPlatform({ seed: 1 });
  const serve = respondWith("HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nabc");
  await using _listener = await platform.network.listen(remote, serve);
  using api = new ApiClient(config, platform);
  const body = await api.stream({ method: "GET", path: "/v1/x" });
  await platform.clock.run(1000);

  let received = "";
  const read = async (): Promise<void> => {
    for await (const chunk of body) received += chunk.toString();
  };
  await expect(read()).rejects.toThrow("unexpected EOF");
  expect(received).toBe("abc");
});

test("reports the error of an upload's source, and does not complete the request", async () => {
  const platform = simPlatform({ seed: 1 });
  const server = createServer((request, response) =>
    request.resume().on("end", () => response.end()),
  );
  await using _listener = await platform.network.listen(remote, (stream) => {
    server.emit("connection", stream);
  });
  using api = new ApiClient(config, platform);
  async function* slices(): AsyncGenerator<Uint8Array> {
    yield Buffer.from("abc");
    throw new Error("input/output error");
  }

  await expect(fetchText(api, "PUT", "/v1/x", { body: slices() })).rejects.toThrow(
    'Put "http://agent/v1/x": input/output error',
  );
});

test.each([
  ["GET", 301, "/new", "GET /new secret "],
  ["PUT", 307, "/new", "PUT /new secret value"],
  ["DELETE", 308, "http://agent/new", "DELETE /new secret value"],
  ["PUT", 301, "/new", "301 (the request had no effect, because it was redirected to /new"],
  ["DELETE", 302, "/new", "302 (the request had no effect"],
  ["POST", 303, "/new", "303 (the request had no effect"],
  ["PUT", 307, "http://agent.evil/new", "redirects to another host"],
] as const)("%s with the redirect %i to %s: %s", async (method, status, location, expected) => {
  const platform = simPlatform({ seed: 1 });
  const server = createServer((request, response) => {
    if (request.url !== "/new") return void response.writeHead(status, { location }).end();
    response.write(`${request.method} /new ${String(request.headers["x-consul-token"])} `);
    request.pipe(response);
  });
  await using _listener = await platform.network.listen(remote, (stream) => {
    server.emit("connection", stream);
  });
  using api = new ApiClient(config, platform);
  const request = { token: "secret", body: method === "GET" ? "" : "value" };
  expect(await fetchText(api, method, "/v1/x", request).catch(String)).toContain(expected);
});
