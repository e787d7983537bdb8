import { Duplex } from "node:stream";
import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { roundTrip, type HttpRequest, type RoundTripOptions } from "./http-round-trip.ts";

/** Returns the body and its problem, from a server that always sends `Content-Encoding: gzip`. */
async function receive(
  sent: Uint8Array,
  { headers = {}, ...options }: Partial<RoundTripOptions & Pick<HttpRequest, "headers">> = {},
  length = sent.length,
) {
  const head = `HTTP/1.1 200 OK\r\nContent-Encoding: GZip\r\nContent-Length: ${length}\r\n\r\n`;
  const connection: Duplex = new Duplex({
    read() {},
    write(_request, _encoding, done) {
      done();
      if (connection.readableEnded) return;
      connection.push(Buffer.concat([Buffer.from(head), sent]));
      connection.push(null);
    },
  });
  const { body, bodyProblem, bodyTotalBytes } = await roundTrip(
    connection,
    { method: "GET", target: "/", headers, body: "" },
    { signal: new AbortController().signal, bodyMaxBytes: 8, followsRedirects: false, ...options },
  );
  return { body: Buffer.from(body).toString("latin1"), bodyProblem, bodyTotalBytes };
}

test("decompresses a body that the server compresses without being asked", async () => {
  const sent = gzipSync(`${"a".repeat(2_000_000)}all good`);
  expect(await receive(sent)).toMatchObject({ body: "all good", bodyProblem: undefined });
});

test("accepts an empty body with the header", async () => {
  expect(await receive(Buffer.alloc(0))).toMatchObject({ body: "", bodyProblem: undefined });
});

test.each(["Accept-Encoding", "range"])(
  "leaves the body to a caller that sets %s",
  async (name) => {
    const sent = gzipSync("ok");
    const { body } = await receive(sent, { headers: { [name]: "x" }, bodyMaxBytes: 100 });
    expect(body).toBe(sent.toString("latin1"));
  },
);

test("reports a body that is cut off or is not gzip", async () => {
  const sent = gzipSync("all good");
  const cut = sent.subarray(0, -4);
  expect((await receive(cut)).bodyProblem).toBe("unexpected EOF");
  expect((await receive(cut, {}, sent.length)).bodyProblem).toBe("unexpected EOF");
  expect((await receive(Buffer.from("plain"))).bodyProblem).toBe("gzip: incorrect header check");
});

test("stops decompressing a small body that expands to a gigabyte", async () => {
  const member = gzipSync(Buffer.alloc(2 ** 20));
  const bomb = Buffer.concat(Array.from({ length: 1024 }, () => member));

  const { bodyProblem, bodyTotalBytes } = await receive(bomb);
  expect(bodyProblem).toBe("decompressed response body exceeds 16777216 bytes");
  expect(bodyTotalBytes).toBeLessThan(17 * 2 ** 20);

  const limited = await receive(bomb, { rejectsLongBody: true, bodyMaxBytes: 5000 });
  expect(limited.bodyProblem).toBe("response body exceeds 5000 bytes");
});
