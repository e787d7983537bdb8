/**
 * Frames of a careless or hostile server, such as the target of a health check. `FUZZ_RUNS` sets
 * the number of runs.
 */
import { Duplex } from "node:stream";
import { expect, test } from "vitest";
import { RandomBytes } from "../encoding/msgpack/testkit.ts";
import type { Clock } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { toFrames } from "./frames.ts";
import { GrpcChannel } from "./grpc-channel.ts";
import { encodeHeaders } from "./hpack.ts";
import { FRAME } from "./http2-output.ts";
import { GrpcError } from "./status.ts";
import { frame, uint32 } from "./testkit.ts";
import { TransportError } from "./transport-error.ts";

const headers = (fields: Record<string, string>, flags = 4): Buffer =>
  frame(FRAME.headers, flags, 1, encodeHeaders(fields));
const goAway = (code: number): Buffer =>
  frame(FRAME.goAway, 0, 0, Buffer.concat([uint32(0), uint32(code)]));

const SETTINGS = frame(FRAME.settings, 0, 0, Buffer.concat([Buffer.of(0, 4), uint32(65_535)]));
const ACK = frame(FRAME.ping, 1, 0, Buffer.alloc(8));
const HEAD = headers({ ":status": "200", "content-type": "application/grpc" });
const MESSAGE = frame(FRAME.data, 0, 1, toFrames([Buffer.of(8, 1)]));
const OK = headers({ "grpc-status": "0" }, 5);

/** Returns trailers in frames of `sizeBytes`. */
function splitTrailers(fields: Record<string, string>, sizeBytes: number): Buffer[] {
  const block = encodeHeaders(fields);
  const frames: Buffer[] = [];
  for (let at = 0; at < block.length; at += sizeBytes) {
    const flags = (at === 0 ? 1 : 0) | (at + sizeBytes >= block.length ? 4 : 0);
    const type = at === 0 ? FRAME.headers : FRAME.continuation;
    frames.push(frame(type, flags, 1, block.subarray(at, at + sizeBytes)));
  }
  return frames;
}

/** Starts a call and a ping, whose server sends these bytes and then closes the connection. */
function exchange(clock: Clock, chunks: Iterable<Uint8Array>) {
  const socket = new Duplex({ read() {}, write: (_bytes, _encoding, done) => done() });
  const channel = new GrpcChannel(socket, { clock, authority: "a", messageMaxBytes: 100 });
  const ends: { call?: unknown; ping?: string } = {};
  void channel.ping().then((outcome) => (ends.ping = outcome));
  channel.unary({ path: "/a.B/C" }, Buffer.of(), undefined).then(
    () => (ends.call = "ok"),
    (error: unknown) => (ends.call = error),
  );

  for (const chunk of chunks) socket.push(chunk);
  socket.push(null);
  return ends;
}

async function endsOf(frames: readonly Buffer[]) {
  const { clock } = simPlatform({ seed: 1 });
  const ends = exchange(clock, frames);
  await clock.run(10);
  return ends;
}

// oxfmt-ignore
test.each([
  ["a response without settings", [HEAD, MESSAGE, OK], "connection closed"],
  ["data before the headers", [SETTINGS, MESSAGE, HEAD, OK], "PROTOCOL_ERROR"],
  ["an incomplete message", [SETTINGS, HEAD, MESSAGE, frame(FRAME.data, 0, 1, Buffer.of(0)), OK], "unexpected EOF"],
  ["no content type", [SETTINGS, headers({ ":status": "404" }, 5)], "malformed header: missing HTTP content-type"],
  ["no trailers", [SETTINGS, HEAD, frame(FRAME.data, 1, 1, Buffer.of())], "without sending trailers"],
  ["a reset", [SETTINGS, frame(FRAME.reset, 0, 1, uint32(8))], "error code: CANCEL"],
  ["a reset without a code", [SETTINGS, frame(FRAME.reset, 0, 1, Buffer.of())], "transport is closing"],
  ["a graceful shutdown", [SETTINGS, goAway(0)], "REFUSED_STREAM"],
  ["a shutdown with an error", [SETTINGS, goAway(11)], "transport is closing"],
  ["trailers in too many frames", [SETTINGS, HEAD, MESSAGE, ...splitTrailers({ "grpc-status": "0", a: "b" }, 1)], "transport is closing"],
  ["trailers that are too large", [SETTINGS, HEAD, MESSAGE, ...splitTrailers({ "grpc-status": "0", a: "b".repeat(70_000) }, 16_384)], "transport is closing"],
])("a call fails with a transport error after %s", async (_, frames, text) => {
  const { call } = await endsOf(frames);
  expect(call).toBeInstanceOf(TransportError);
  expect(String(call)).toContain(text);
});

// oxfmt-ignore
test.each([
  ["an interim response", [SETTINGS, headers({ ":status": "103" }), HEAD, MESSAGE, OK]],
  ["large trailers", [SETTINGS, HEAD, MESSAGE, ...splitTrailers({ "grpc-status": "0", a: "b".repeat(60_000) }, 16_384)]],
])("a call succeeds with %s", async (_, frames) => {
  expect((await endsOf(frames)).call).toBe("ok");
});

test.each([
  ["acknowledged", "an acknowledgment", [SETTINGS, ACK]],
  ["canceled", "an acknowledgment without settings", [ACK]],
  ["canceled", "a shutdown", [SETTINGS, goAway(0), ACK]],
  [
    "canceled",
    "a frame of an unknown stream",
    [SETTINGS, frame(FRAME.reset, 0, 3, uint32(8)), ACK],
  ],
  ["closed", "a ping of the server", [SETTINGS, frame(FRAME.ping, 0, 0, Buffer.alloc(8))]],
])("a ping is %s after %s", async (outcome, _, frames) => {
  expect((await endsOf(frames)).ping).toBe(outcome);
});

test(
  "damaged responses end each call and ping, and leave no timers",
  { tags: "fuzz" },
  async () => {
    const random = new RandomBytes("grpc-client", Number(process.env["SEED"] ?? 1));
    const { clock } = simPlatform({ seed: 1 });
    const valid = [SETTINGS, ACK, HEAD, MESSAGE, OK];
    /** Inserts a frame with a valid length, so that the client reads its other fields. */
    const withRandomFrame = (): Buffer[] => {
      const payload = Buffer.from(
        Array.from({ length: random.below(13) }, () => random.below(256)),
      );
      const inserted = frame(random.below(11), random.below(64), random.below(3), payload);
      return valid.toSpliced(random.below(valid.length), 0, inserted);
    };

    const seen = new Set<string>();
    for (let run = Number(process.env["FUZZ_RUNS"] ?? 2000); run > 0; run -= 100) {
      const exchanges = Array.from({ length: 100 }, () => {
        const bytes = random.chance()
          ? Buffer.concat(withRandomFrame())
          : random.damaged(Buffer.concat(valid));
        return exchange(clock, random.pieces(bytes));
      });
      await clock.run(10);

      for (const { call, ping } of exchanges) {
        seen.add(call instanceof GrpcError ? "failed" : String(call)).add(String(ping));
      }
      expect(clock.timerCount).toBe(0);
    }
    expect(seen).toEqual(new Set(["ok", "failed", "acknowledged", "canceled", "closed"]));
  },
);
