import { describe, expect, test } from "vitest";
import { type CheckDefinition } from "../model/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { firstReport, start, withServer, withStreams } from "./testkit.ts";

/** Returns the report about a server that sends `bytes` and closes the connection. */
async function reportOfBytes(bytes: string) {
  const { platform } = await withStreams((stream) => stream.once("data", () => stream.end(bytes)));
  return (await firstReport(platform, { HTTP: "http://127.0.0.1/" })).report;
}

describe("an HTTP check has the status and output of Consul", () => {
  test.each([
    [200, "passing", "200 OK"],
    [201, "passing", "201 Created"],
    [204, "passing", "204 No Content"],
    [299, "passing", "299 unknown"],
    [300, "critical", "300 Multiple Choices"],
    [304, "critical", "304 Not Modified"],
    [404, "critical", "404 Not Found"],
    [429, "warning", "429 Too Many Requests"],
    [430, "critical", "430 unknown"],
    [503, "critical", "503 Service Unavailable"],
  ])("for %i: %s", async (statusCode, status, text) => {
    const { platform } = await withServer((_request, response) => {
      response.statusCode = statusCode;
      response.end("body");
    });
    const { report } = await firstReport(platform, { HTTP: "http://127.0.0.1/x" });
    const body = statusCode === 204 || statusCode === 304 ? "" : "body";
    expect(report).toBe(`${status}: HTTP GET http://127.0.0.1/x: ${text} Output: ${body}`);
  });

  test("for a long body, with its end", async () => {
    const { platform } = await withServer((_request, response) => {
      response.end(`${"a".repeat(100_000)}0123456789`);
    });
    const { report } = await firstReport(platform, { HTTP: "http://127.0.0.1/" }, 12);
    expect(report).toBe("passing: HTTP GET http://127.0.0.1/: 200 OK Output: aa0123456789");
  });

  const URL = "http://127.0.0.1/";
  const broken = `Get "${URL}": net/http: HTTP/1.x transport connection broken: `;
  test.each([
    ["HTTP/1.0 200 OK\r\n\r\nold body", `passing: HTTP GET ${URL}: 200 OK Output: old body`],
    ["HTTP/1.1 200 Very Fine\r\n\r\nx", `passing: HTTP GET ${URL}: 200 Very Fine Output: x`],
    ["", `critical: Get "${URL}": EOF`],
    ["garbage here\r\n\r\n", `critical: ${broken}malformed HTTP status code "here"`],
    ["garbage\r\n\r\n", `critical: ${broken}malformed HTTP response "garbage"`],
    ["HTTP/1.1 abc OK\r\n\r\n", `critical: ${broken}malformed HTTP status code "abc"`],
    [
      "HTTP/1.1 200 OK\r\nbad header line\r\n\r\nbody",
      `critical: ${broken}malformed MIME header: missing colon: "bad header line"`,
    ],
    [
      "HTTP/1.1 200 OK\r\nContent-Length: abc\r\n\r\nbody",
      `critical: ${broken}bad Content-Length "abc"`,
    ],
    [
      "HTTP/1.1 200 OK\r\nX: LONG\r\n\r\n",
      `critical: ${broken}net/http: server response headers exceeded 1048576 bytes; aborted`,
    ],
  ])("for the response %j", async (bytes, expected) => {
    const sent = bytes.replace("LONG", "y".repeat(1_100_000));
    expect(await reportOfBytes(sent)).toBe(expected);
  });

  test.each([
    ["lines that end in a newline only", "A: b\nContent-Length: 2\n\nok"],
    ["a space before a colon", "A : b\r\nContent-Length : 2\r\n\r\nok"],
    ["a folded header", "A: b\r\n c: d\r\n\te\r\nContent-Length:\r\n 2\r\n\r\nok"],
    ["odd characters in a name", "A(b) c@\u00fc: d\r\n: e\r\n\r\nok"],
    ["odd characters in a value", "A: \u0000\u0001\u007f\u00fc\rb\r\n\r\nok"],
    ["equal lengths", "Content-Length: 2\r\ncontent-length:2\r\n\r\nok"],
    [
      "a length and chunks",
      "Content-Length: 9\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n",
    ],
    [
      "chunks and a length",
      "Transfer-Encoding: chunked\r\nContent-Length: 9\r\n\r\n2\r\nok\r\n0\r\n\r\n",
    ],
    ["data after the body", "Connection: close\r\nContent-Length: 2\r\n\r\nok and more"],
  ])("for a response with %s", async (_what, rest) => {
    const expected = `passing: HTTP GET ${URL}: 200 OK Output: ok`;
    const bytes = `HTTP/1.1 200 OK${rest.includes("\r") ? "\r\n" : "\n"}${rest}`;
    expect(await reportOfBytes(bytes)).toBe(expected);
    expect(await reportOfBytes(`HTTP/1.1 103 Early Hints\nA : b\n\n${bytes}`)).toBe(expected);
    const { platform } = await withStreams((stream) =>
      stream.once("data", () => {
        for (const byte of Buffer.from(bytes)) stream.write(Uint8Array.of(byte));
        stream.end();
      }),
    );
    expect((await firstReport(platform, { HTTP: URL })).report).toBe(expected);
  });

  test("for up to five informational responses", async () => {
    const after = (count: number) =>
      reportOfBytes(
        `${"HTTP/1.1 100 Continue\r\n\r\n".repeat(count)}HTTP/1.1 204 No Content\r\n\r\n`,
      );
    expect(await after(5)).toMatch(/^passing/);
    expect(await after(6)).toMatch(/^critical.*too many 1xx informational responses/);
  });

  test("for a response with different lengths", async () => {
    const bytes = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nContent-Length: 3\r\n\r\nok";
    expect(await reportOfBytes(bytes)).toMatch(/^critical: /);
  });

  test.each([
    ["Content-Length: 100\r\n\r\npart", "part"],
    ["Transfer-Encoding: chunked\r\n\r\n4\r\npart\r\n", "part"],
    ["Transfer-Encoding: chunked\r\n\r\nzz\r\nbody", ""],
  ])("for an incomplete body: %j", async (rest, body) => {
    const { platform } = await withStreams((stream) =>
      stream.once("data", () => stream.end(`HTTP/1.1 200 OK\r\n${rest}`)),
    );
    const { report, log } = await firstReport(platform, { HTTP: URL });
    expect(report).toBe(`passing: HTTP GET ${URL}: 200 OK Output: ${body}`);
    expect(log[0]).toBe("WARN Check error while reading body check=c error=unexpected EOF");
  });

  test.each([
    [
      "http://127.0.0.1:1/",
      'Get "http://127.0.0.1:1/": dial tcp 127.0.0.1:1: connect: connection refused',
    ],
    [
      "http://nosuch.invalid/x",
      'Get "http://nosuch.invalid/x": dial tcp: lookup nosuch.invalid: no such host',
    ],
    [
      "http://127.0.0.1:99999/x",
      'Get "http://127.0.0.1:99999/x": dial tcp: address 99999: invalid port',
    ],
    ["http://127.0.0.1:abc/x", 'parse "http://127.0.0.1:abc/x": invalid port ":abc" after host'],
    ["ftp://x/y", 'Get "ftp://x/y": unsupported protocol scheme "ftp"'],
    ["/foo", 'Get "/foo": unsupported protocol scheme ""'],
    ["http:///x", 'Get "http:///x": http: no Host in request URL'],
    ["http://[::1", `parse "http://[::1": missing ']' in host`],
    ["127.0.0.1:80/x", 'parse "127.0.0.1:80/x": first path segment in URL cannot contain colon'],
    ["http://127.0.0.1/%zz", 'parse "http://127.0.0.1/%zz": invalid URL escape "%zz"'],
    [
      "http://me:pw@127.0.0.1:1/",
      'Get "http://***@127.0.0.1:1/": dial tcp 127.0.0.1:1: connect: connection refused',
    ],
  ])("for the URL %s", async (url, expected) => {
    const platform = simPlatform({ seed: 1 });
    const { report } = await firstReport(platform, { HTTP: url });
    expect(report).toBe(`critical: ${expected}`);
  });

  test.each<[Partial<CheckDefinition>, string]>([
    [{ Method: "A B" }, 'net/http: invalid method "A B"'],
    [
      { Header: { "bad name": ["1"] } },
      `Get "${URL}": net/http: invalid header field name "bad name"`,
    ],
    [{ Header: { X: ["a\nb"] } }, `Get "${URL}": net/http: invalid header field value for key X`],
  ])("for an invalid request: %j", async (fields, expected) => {
    const platform = simPlatform({ seed: 1 });
    const { report } = await firstReport(platform, { HTTP: URL, ...fields });
    expect(report).toBe(`critical: ${expected}`);
  });
});

describe("an HTTP check", () => {
  const text =
    'Get "http://127.0.0.1/": context deadline exceeded (Client.Timeout exceeded while awaiting headers)';

  test("is critical if the server does not respond", async () => {
    const { platform, openStreams } = await withStreams((stream) => stream.resume());
    using run = start(platform, { HTTP: "http://127.0.0.1/" });
    await platform.clock.run(12_000);
    expect(run.reports).toStrictEqual([`critical: ${text}`]);
    run[Symbol.dispose]();
    await platform.clock.settle();
    expect(openStreams()).toBe(0);
  });

  test("is critical if the host does not respond", async () => {
    const platform = simPlatform({ seed: 1 });
    using _silence = platform.network.silence("127.0.0.1");
    const { report } = await firstReport(platform, { HTTP: "http://127.0.0.1/" });
    expect(report).toBe(`critical: ${text}`);
  });

  test("reports the part of the body received before the timeout", async () => {
    const { platform, openStreams } = await withServer((_request, response) => {
      response.write("part");
    });
    const { report, log } = await firstReport(platform, { HTTP: "http://127.0.0.1/" });
    expect(report).toBe("passing: HTTP GET http://127.0.0.1/: 200 OK Output: part");
    expect(log[0]).toBe(
      "WARN Check error while reading body check=c error=context deadline exceeded (Client.Timeout or context cancellation while reading body)",
    );
    await platform.clock.settle();
    expect(openStreams()).toBe(0);
  });

  test("closes its connection when disposed during a request", async () => {
    const { platform, openStreams } = await withStreams((stream) => stream.resume());
    const run = start(platform, { HTTP: "http://127.0.0.1/" });
    await platform.clock.run(1_000);
    expect(openStreams()).toBe(1);
    run[Symbol.dispose]();
    await platform.clock.settle();
    expect(openStreams()).toBe(0);
    expect(platform.clock.timerCount).toBe(0);
    expect(run.reports).toStrictEqual([]);
  });
});

describe("an HTTP check closes the connection", () => {
  test.each([
    ["after a complete response", "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok", "passing"],
    [
      "after a redirect, without reading its body",
      "HTTP/1.1 302 Found\r\nLocation: ftp://x\r\n\r\nmoved",
      "critical",
    ],
    [
      "when the server switches protocols",
      "HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: x\r\n\r\n",
      "critical",
    ],
    ["when the response is not HTTP", "SSH-2.0-x\r\n", "critical"],
  ])("%s, even if the server does not", async (_when, bytes, status) => {
    const { platform, openStreams } = await withStreams((stream) =>
      stream.once("data", () => stream.write(bytes)),
    );
    using run = start(platform, { HTTP: "http://127.0.0.1/" });
    await platform.clock.run(1_000);
    expect(run.reports).toStrictEqual([expect.stringMatching(`^${status}: `)]);
    expect(openStreams()).toBe(0);
  });
});

describe("the request of an HTTP check", () => {
  async function requestOf(fields: Partial<CheckDefinition>) {
    const { platform, requests } = await withServer((_request, response) => response.end());
    await firstReport(platform, { HTTP: "http://127.0.0.1/", ...fields });
    const first = requests[0];
    if (first === undefined) throw new Error("no request received");
    return {
      line: `${first.request.method} ${first.request.url}`,
      headers: first.request.headers,
      body: first.body,
    };
  }

  test("has Consul's default headers, and Connection: close", async () => {
    expect(await requestOf({})).toStrictEqual({
      line: "GET /",
      headers: {
        host: "127.0.0.1",
        "user-agent": "Consul Health Check",
        accept: "text/plain, text/*, */*",
        connection: "close",
      },
      body: "",
    });
  });

  test("has Host first, and the header names as they were written, also after a redirect", async () => {
    const { platform, requests } = await withServer(({ url }, response) =>
      response.writeHead(url === "/" ? 302 : 200, { location: "/next" }).end(),
    );
    const Header = { "X-API-Key": ["k"], "x-low": ["1"] };
    await firstReport(platform, { HTTP: "http://127.0.0.1/", Header });
    expect(
      requests
        .slice(0, 2)
        .map(({ request }) => request.rawHeaders.filter((_, at) => at % 2 === 0).join(" ")),
    ).toEqual([
      "Host User-Agent Accept X-API-Key x-low Connection",
      "Host User-Agent Accept X-API-Key x-low Referer Connection",
    ]);
  });

  test("has the method, body and headers of the definition", async () => {
    const { line, headers, body } = await requestOf({
      Method: "POST",
      Body: "héllo",
      Header: {
        Host: ["my.host"],
        "User-Agent": ["mine"],
        Accept: [],
        "X-A": ["1", "2"],
        "X-Uni": ["ü"],
        "Content-Length": ["3"],
        Connection: ["keep-alive"],
      },
    });
    expect({ line, body }).toStrictEqual({ line: "POST /", body: "héllo" });
    expect(headers).toStrictEqual({
      host: "my.host",
      "user-agent": "mine",
      accept: "text/plain, text/*, */*",
      "x-a": "1, 2",
      "x-uni": Buffer.from("ü").toString("latin1"),
      "content-length": "6",
      connection: "close",
    });
  });

  test.each([
    ["http://127.0.0.1", "GET /"],
    ["http://127.0.0.1?x=1", "GET /?x=1"],
    ["HTTP://127.0.0.1/sp ace#top", "GET /sp%20ace"],
    ["http://127.0.0.1/a%2fb/ü?q=%20&r=ü", "GET /a%2fb/%C3%BC?q=%20&r=%C3%BC"],
  ])("for %s is %s", async (url, line) => {
    expect((await requestOf({ HTTP: url })).line).toBe(line);
  });

  test("has an Authorization header for credentials in the URL", async () => {
    const { headers } = await requestOf({ HTTP: "http://me:p%40w@127.0.0.1/" });
    expect(headers.authorization).toBe(`Basic ${Buffer.from("me:p@w").toString("base64")}`);
  });

  test("has a Content-Length even for an empty POST", async () => {
    expect((await requestOf({ Method: "POST" })).headers["content-length"]).toBe("0");
  });
});

test("truncates an output with a long status text", async () => {
  const { platform } = await withStreams((stream) => {
    stream.resume().end(`HTTP/1.1 200 ${"a".repeat(200_000)}\r\n\r\n`);
  });
  const { report } = await firstReport(platform, { HTTP: "http://127.0.0.1/" });
  expect(JSON.stringify(report)).toMatch(/passing.*a \.\.\. \(captured 13096 of 200\d+ bytes\)/);
});
