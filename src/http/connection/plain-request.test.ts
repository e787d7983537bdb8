import { createServer } from "node:http";
import { once } from "node:events";
import { connect, type AddressInfo } from "node:net";
import * as fc from "fast-check";
import { afterAll, beforeAll, expect, test } from "vitest";
import { startCpuTimer } from "../../platform/testkit.ts";
import { PLAIN_MAX_BYTES, PlainRequestParser, type PlainRequest } from "./plain-request.ts";
import { escapeTarget } from "../target.ts";

const read = (text: string) => new PlainRequestParser().parse(Buffer.from(text, "latin1"));
function readPlain(text: string): PlainRequest {
  const request = read(text);
  if (typeof request === "string") throw new Error(`${request}: ${text}`);
  return request;
}

test("parses a plain request", () => {
  const request = readPlain(
    "PUT /v1/kv/a?cas=1 HTTP/1.1\r\nHost: x:8500\r\nX-Empty:\r\nContent-Length: 3 \r\n\r\nabc",
  );
  expect(request).toMatchObject({ method: "PUT", url: "/v1/kv/a?cas=1" });
  expect(request.headers).toEqual({ host: "x:8500", "x-empty": "", "content-length": "3" });
  expect(Buffer.from(request.body).toString()).toBe("abc");
});

test("accepts non-ASCII bytes in the target", () => {
  expect(readPlain("GET /v1/kv/\xc3\xbc HTTP/1.1\r\nHost: x\r\n\r\n").url).toBe("/v1/kv/\xc3\xbc");
});

const HOST = "Host: x\r\n";
test.each([
  ["invalid bytes before the end of the line", "\0\x01 no request"],
  ["an unsupported version before the end of the head", `GET / HTTP/1.0\r\n${HOST}`],
  ["an incomplete head that is too long", `GET /${"x".repeat(9000)}`],
  ["HTTP/1.0", `GET / HTTP/1.0\r\n${HOST}\r\n`],
  ["another method", `PATCH / HTTP/1.1\r\n${HOST}\r\n`],
  ["two spaces", `GET  / HTTP/1.1\r\n${HOST}\r\n`],
  ["a control character in the target", `GET /\x7f HTTP/1.1\r\n${HOST}\r\n`],
  ["no Host", "GET / HTTP/1.1\r\nA: b\r\n\r\n"],
  ["no header", "GET / HTTP/1.1\r\n\r\n"],
  ["two Hosts", `GET / HTTP/1.1\r\n${HOST}${HOST}\r\n`],
  ["a header twice", `GET / HTTP/1.1\r\n${HOST}A: 1\r\na: 2\r\n\r\n`],
  ["a folded header", `GET / HTTP/1.1\r\n${HOST}A: 1\r\n 2\r\n\r\n`],
  ["a space before the colon", `GET / HTTP/1.1\r\n${HOST}A : 1\r\n\r\n`],
  ["a bare line feed", `GET / HTTP/1.1\r\n${HOST}A: 1\nB: 2\r\n\r\n`],
  ["a bare carriage return", `GET / HTTP/1.1\r\n${HOST}A: 1\rB: 2\r\n\r\n`],
  ["a control character", `GET / HTTP/1.1\r\n${HOST}A: \x01\r\n\r\n`],
  ["a chunked body", `PUT / HTTP/1.1\r\n${HOST}Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n`],
  ["Expect", `PUT / HTTP/1.1\r\n${HOST}Expect: 100-continue\r\nContent-Length: 0\r\n\r\n`],
  ["Connection: close", `GET / HTTP/1.1\r\n${HOST}Connection: close\r\n\r\n`],
  ["an invalid length", `PUT / HTTP/1.1\r\n${HOST}Content-Length: +1\r\n\r\na`],
  ["a long head", `GET / HTTP/1.1\r\n${HOST}A: ${"x".repeat(9000)}\r\n\r\n`],
  [
    "a long body",
    `PUT / HTTP/1.1\r\n${HOST}Content-Length: ${PLAIN_MAX_BYTES}\r\n\r\n${"x".repeat(PLAIN_MAX_BYTES)}`,
  ],
])("leaves to Node: %s", (_, text) => {
  expect(read(text)).toBe("not plain");
});

test("reads headers with many spaces in linear time", { tags: "ci" }, () => {
  const head = (value: string) => `GET / HTTP/1.1\r\n${HOST}A:${value}\r\n\r\n`;
  const blanks = " \t".repeat(2000);
  expect(readPlain(head(`${blanks}\xa0b c\xa0${blanks}`)).headers["a"]).toBe("\xa0b c\xa0");
  const cpuSeconds = startCpuTimer();
  // With quadratic time, each would take 30 ms.
  for (let i = 0; i < 2000; i++) expect(read(head(`${blanks}${blanks}\x01`))).toBe("not plain");
  expect(cpuSeconds()).toBeLessThan(10);
});

test("recognizes every incomplete plain request", () => {
  const head = `PUT /v1/kv/a HTTP/1.1\r\n${HOST}Content-Length: 3\r\n\r\n`;
  for (let end = 0; end < head.length; end++) {
    expect(read(head.slice(0, end))).toBe("partial head");
  }
  for (const body of ["", "a", "ab"]) expect(read(head + body)).toBe("partial body");
});

test("ignores the bytes after a request", () => {
  const first = `PUT / HTTP/1.1\r\n${HOST}Content-Length: 1\r\n\r\na`;
  for (const rest of ["b", first, "\0", "x".repeat(2 * PLAIN_MAX_BYTES)]) {
    expect(readPlain(first + rest)).toMatchObject({ sizeBytes: first.length });
  }
  const without = `PUT / HTTP/1.1\r\n${HOST}\r\n`;
  expect(readPlain(`${without}ab`)).toMatchObject({ sizeBytes: without.length });
});

test("never returns cached headers of another request", () => {
  const requests = new PlainRequestParser();
  for (let i = 0; i < 2000; i++) {
    const text = `GET /${i} HTTP/1.1\r\nHost: x\r\nX-Consul-Token: ${i}\r\n\r\n`;
    expect(requests.parse(Buffer.from(text))).toMatchObject({
      headers: { host: "x", "x-consul-token": `${i}` },
    });
  }
});

const node = createServer((request, response) => {
  const chunks: Buffer[] = [];
  request.on("data", (chunk: Buffer) => chunks.push(chunk));
  request.on("end", () => {
    const { method, url, headers } = request;
    const body = Buffer.concat(chunks).toString("latin1");
    response.end(JSON.stringify({ method, url, headers, body }));
  });
});
beforeAll(async () => {
  node.listen(0, "127.0.0.1");
  await once(node, "listening");
});
afterAll(() => void node.close());

/** Returns the response of Node's HTTP server; "" if it rejects the bytes. */
async function sendToNode(bytes: Buffer): Promise<string> {
  const socket = connect((node.address() as AddressInfo).port, "127.0.0.1");
  socket.end(bytes);
  let text = "";
  socket.on("data", (chunk: Buffer) => (text += chunk.toString("latin1")));
  socket.on("error", () => {});
  await once(socket, "close");
  return text;
}

test("parses plain requests like Node", async () => {
  const piece = fc.constantFrom(
    ..."GET |PUT |/|?a=b| HTTP/1.1|\r\n|\r|\n|\r\n\r\n|Host: x\r\n|host:y|Content-Length: 1|Content-Length: 0\r\n".split(
      "|",
    ),
    ..."A: b\r\n|: |,|\t| |x|é|\0|Connection: keep-alive\r\n|Connection: close\r\n|Expect: x\r\n".split(
      "|",
    ),
  );
  const plain = fc
    .tuple(
      fc.constantFrom("GET", "PUT"),
      fc.constantFrom("", "a", "abc"),
      fc.array(piece, { maxLength: 3 }),
    )
    .map(([method, body, noise]) => {
      const length = body === "" ? "" : `Content-Length: ${body.length}\r\n`;
      return `${method} /v1/${noise.join("")} HTTP/1.1\r\nHost: x\r\nB: ${noise.join("")}\r\n${length}\r\n${body}`;
    });
  let plainCount = 0;
  await fc.assert(
    fc.asyncProperty(
      fc.oneof(
        plain,
        fc.array(piece).map((p) => p.join("")),
      ),
      async (text) => {
        const bytes = Buffer.from(text, "latin1");
        const request = new PlainRequestParser().parse(bytes);
        if (typeof request === "string") return;
        plainCount++;
        const { method, url, headers } = request;
        const body = Buffer.from(request.body).toString("latin1");
        const response = await sendToNode(escapeTarget(bytes.subarray(0, request.sizeBytes)));
        const json = Buffer.from(response.slice(response.indexOf("\r\n\r\n") + 4), "latin1");
        expect(JSON.parse(json.toString())).toEqual({
          method,
          url: url.replaceAll("é", "%e9"),
          headers,
          body,
        });
        expect(response.match(/HTTP\/1\.1 /g)).toHaveLength(1);
      },
    ),
    { numRuns: 1500 },
  );
  expect(plainCount).toBeGreaterThan(50);
});
