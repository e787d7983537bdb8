import { createServer, type ServerHttp2Stream } from "node:http2";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { simPlatform } from "../platform/sim/index.ts";
import { decodeServingStatus, encodeHealthRequest } from "./grpc.ts";
import { start } from "./testkit.ts";

type Respond = (stream: ServerHttp2Stream) => void;

interface ReceivedRequest {
  readonly path: string | undefined;
  readonly authority: string | undefined;
  readonly body: string;
}

/**
 * Returns the report about a gRPC server on 127.0.0.1:80, its requests, and the connections and
 * timers left open.
 */
async function reportOf(respond: Respond, target = "127.0.0.1:80") {
  const platform = simPlatform({ seed: 1 });
  const requests: ReceivedRequest[] = [];
  const server = createServer();
  server
    .on("sessionError", () => {})
    .on("stream", (stream, headers) => {
      const chunks: Buffer[] = [];
      stream.on("error", () => {}).on("data", (chunk: Buffer) => chunks.push(chunk));
      stream.on("end", () => {
        const body = Buffer.concat(chunks).toString("hex");
        requests.push({ path: headers[":path"], authority: headers[":authority"], body });
        respond(stream);
      });
    });
  let open = 0;
  await platform.network.listen({ host: "127.0.0.1", port: 80 }, (stream) => {
    open += 1;
    stream.on("close", () => (open -= 1));
    server.emit("connection", stream);
  });
  using run = start(platform, { GRPC: target });
  await platform.clock.run(1_000);
  // Node's HTTP/2 needs several event loop iterations. Only then advance the clock to the timeout.
  await settleUntil(platform, () => run.reports.length > 0);
  if (run.reports.length === 0) await platform.clock.run(10_000);
  const report = run.reports[0];
  run[Symbol.dispose]();
  await settleUntil(platform, () => open === 0);
  // Delivers the last bytes in transit.
  await platform.clock.run(100);
  return { report, requests, open, timers: platform.clock.timerCount };
}

async function settleUntil(platform: ReturnType<typeof simPlatform>, isDone: () => boolean) {
  for (let i = 0; i < 100 && !isDone(); i += 1) await platform.clock.settle();
}

const GRPC_HEADERS = { ":status": 200, "content-type": "application/grpc" };

const withMessage =
  (message: readonly number[], status = "0"): Respond =>
  (stream) => {
    stream.respond(GRPC_HEADERS, { waitForTrailers: true });
    stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": status }));
    stream.end(Buffer.from([0, 0, 0, 0, message.length, ...message]));
  };
const withStatus =
  (status: string, message: string): Respond =>
  (stream) => {
    const headers = { ...GRPC_HEADERS, "grpc-status": status, "grpc-message": message };
    stream.respond(headers, { endStream: true });
  };
const withHttp =
  (status: number, contentType: string): Respond =>
  (stream) => {
    stream.respond({ ":status": status, "content-type": contentType });
    stream.end("nope");
  };

describe("a gRPC check", () => {
  const unhealthy = (status: string): string =>
    `critical: gRPC 127.0.0.1:80 serving status: ${status}`;
  const failed = (code: string, text: string): string =>
    `critical: rpc error: code = ${code} desc = ${text}`;

  // Consul 1.16.4 reports the same for these responses. It has a longer text for a closed
  // connection, and a higher limit for the size.
  test.each<[string, Respond, string]>([
    ["serving", withMessage([8, 1]), "passing: gRPC check 127.0.0.1:80: success"],
    ["not serving", withMessage([8, 2]), unhealthy("NOT_SERVING")],
    ["an unknown status", withMessage([8, 3]), unhealthy("SERVICE_UNKNOWN")],
    ["a status without a name", withMessage([8, 9]), unhealthy("9")],
    ["an empty message", withMessage([]), unhealthy("UNKNOWN")],
    ["no message", withStatus("0", ""), "critical: EOF"],
    [
      "not found",
      withStatus("5", "unknown service x%20y"),
      failed("NotFound", "unknown service x y"),
    ],
    ["an unknown status code", withStatus("99", "odd"), failed("Code(99)", "odd")],
    [
      "a malformed message",
      withMessage([0xff, 0xff]),
      failed(
        "Internal",
        "grpc: failed to unmarshal the received message: proto: cannot parse invalid wire-format data",
      ),
    ],
    [
      "a 404",
      withHttp(404, "text/plain"),
      failed(
        "Unimplemented",
        'unexpected HTTP status code received from server: 404 (Not Found); transport: received unexpected content-type "text/plain"',
      ),
    ],
    [
      "a web page",
      withHttp(200, "text/html"),
      failed("Unknown", 'transport: received unexpected content-type "text/html"'),
    ],
    [
      "a proxy's error with the content type of gRPC",
      withHttp(503, "application/grpc"),
      failed(
        "Unavailable",
        "unexpected HTTP status code received from server: 503 (Service Unavailable)",
      ),
    ],
    [
      "no trailers",
      (stream) => {
        stream.respond(GRPC_HEADERS);
        stream.end(Buffer.from([0, 0, 0, 0, 2, 8, 1]));
      },
      failed("Internal", "server closed the stream without sending trailers"),
    ],
    [
      "a stream reset",
      (stream) => stream.close(2),
      failed("Internal", "stream terminated by RST_STREAM with error code: INTERNAL_ERROR"),
    ],
    [
      "a closed connection",
      (stream) => stream.session?.destroy(),
      failed("Unavailable", "transport is closing"),
    ],
    ["no response", () => {}, failed("DeadlineExceeded", "context deadline exceeded")],
    [
      "a response that is too large",
      (stream) => {
        stream.respond(GRPC_HEADERS);
        stream.end(Buffer.from([0, 0, 3, 0x0d, 0x40]));
      },
      failed("ResourceExhausted", "grpc: received message larger than max (200000 vs. 65536)"),
    ],
  ])("reports %s", async (_name, respond, expected) => {
    const { report, open, timers } = await reportOf(respond);
    expect(report).toBe(expected);
    expect(open).toBe(0);
    expect(timers).toBe(0);
  });

  test.each([
    ["127.0.0.1:80", "0000000000"],
    ["127.0.0.1:80/", "0000000000"],
    ["127.0.0.1:80/my.svc", "00000000080a066d792e737663"],
    ["127.0.0.1:80/a/b", "00000000050a03612f62"],
  ])("sends the same bytes as Consul to %s", async (target, body) => {
    const { report, requests } = await reportOf(withMessage([8, 1]), target);
    expect(report).toBe(`passing: gRPC check ${target}: success`);
    const path = "/grpc.health.v1.Health/Check";
    expect(requests[0]).toStrictEqual({ path, authority: "127.0.0.1:80", body });
  });

  // These authorities are invalid in a URL.
  test.each([
    [":80", "localhost:80"],
    ["127.0.0.1:http", "127.0.0.1:http"],
  ])("connects to %s with the authority %s", async (target, authority) => {
    const { report, requests, open } = await reportOf(withMessage([8, 1]), target);
    expect(report).toBe(`passing: gRPC check ${target}: success`);
    expect(requests[0]?.authority).toBe(authority);
    expect(open).toBe(0);
  });

  const dialing = (problem: string): string =>
    failed("Unavailable", `connection error: desc = "transport: Error while dialing: ${problem}"`);
  test.each([
    ["127.0.0.1:1", "dial tcp 127.0.0.1:1: connect: connection refused"],
    ["127.0.0.1", "dial tcp: address 127.0.0.1: missing port in address"],
    ["127.0.0.1:foo", "dial tcp: address tcp/foo: unknown port"],
  ])("is critical if it cannot connect to %s", async (target, problem) => {
    const { report } = await reportOf(withMessage([8, 1]), target);
    expect(report).toBe(dialing(problem));
  });

  test("is critical if the server does not support HTTP/2", async () => {
    const platform = simPlatform({ seed: 1 });
    await platform.network.listen({ host: "127.0.0.1", port: 80 }, (stream) =>
      stream.once("data", () => stream.end("HTTP/1.1 400 Bad Request\r\n\r\n")),
    );
    using run = start(platform, { GRPC: "127.0.0.1:80" });
    await platform.clock.run(1_000);
    await settleUntil(platform, () => run.reports.length > 0);
    expect(run.reports).toStrictEqual([failed("Unavailable", "connection closed")]);
  });
});

describe("gRPC health messages", () => {
  test("encode the length of a long service name in two bytes", () => {
    const bytes = encodeHealthRequest("s".repeat(300));
    expect([...bytes.subarray(0, 3)]).toStrictEqual([0x0a, 0xac, 0x02]);
    expect(bytes).toHaveLength(303);
  });

  test.each([
    [[8, 1], true],
    [[8, 2], false],
    [[8, 2, 8, 1], true],
    [[8, 0x81, 0], true],
    [[0x12, 2, 8, 1], false],
    [[0x12, 1, 8, 8, 1], true],
    [[0x11, 0, 0, 0, 0, 0, 0, 0, 0, 8, 1], true],
    [[0x15, 0, 0, 0, 0, 8, 1], true],
    [[8], undefined],
    [[0x12, 9, 8, 1], undefined],
    [[0x13, 1], undefined],
    [[0, 1], undefined],
    [Array.from({ length: 12 }, () => 0xff), undefined],
  ])("%j decodes to serving = %j", (bytes, expected) => {
    const status = decodeServingStatus(Uint8Array.from(bytes));
    expect(status === undefined ? undefined : status === "SERVING").toBe(expected);
  });

  test("decoding accepts or rejects any bytes without throwing", () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
        expect(["string", "undefined"]).toContain(typeof decodeServingStatus(bytes));
      }),
    );
  });
});
