// Two yamux sessions over a simulated connection that splits data at random.
import { Duplex } from "node:stream";
import { expect, test, vi } from "vitest";
import { simPlatform, SimRandom, type SimClock } from "../../platform/sim/index.ts";
import type { ByteStream, StreamEvents } from "../byte-stream.ts";
import { connectionPair, type ConnectionEnd } from "../testkit.ts";
import {
  encodeYamuxHeader,
  YAMUX_FLAG,
  YAMUX_GO_AWAY,
  YAMUX_HEADER_BYTES,
  YAMUX_TYPE,
  YAMUX_WINDOW_BYTES,
  YamuxDecoder,
  type YamuxHeader,
} from "../wire/index.ts";
import { YamuxSession } from "./yamux-session.ts";

/** Records received data, and releases it at once or never. */
class Listener implements StreamEvents {
  readonly pieces: Uint8Array[] = [];
  unreleasedBytes = 0;
  drains = 0;
  hasEnded = false;
  /** undefined until the stream is closed. */
  end: { readonly error: string | undefined } | undefined;
  stream: ByteStream | undefined;
  readonly #releases: "at once" | "never";
  readonly #onData: ((bytes: Uint8Array) => void) | undefined;

  constructor(releases: "at once" | "never" = "at once", onData?: (bytes: Uint8Array) => void) {
    this.#releases = releases;
    this.#onData = onData;
  }
  data(bytes: Uint8Array): void {
    this.pieces.push(Uint8Array.from(bytes));
    if (this.#releases === "at once") this.stream?.release(bytes.length);
    else this.unreleasedBytes += bytes.length;
    this.#onData?.(bytes);
  }
  ended(): void {
    this.hasEnded = true;
  }
  drained(): void {
    this.drains += 1;
  }
  closed(error: Error | undefined): void {
    this.end = { error: error?.message };
  }
  get received(): Buffer {
    return Buffer.concat(this.pieces);
  }
}

interface Pair {
  readonly clock: SimClock;
  readonly random: SimRandom;
  readonly dialer: YamuxSession;
  readonly acceptor: YamuxSession;
  /** The streams that the acceptor has accepted, in order. */
  readonly accepted: Listener[];
  readonly ends: readonly [ConnectionEnd, ConnectionEnd];
  readonly closed: { dialer?: string; acceptor?: string };
}

function pair(seed = 1, accepts: (stream: ByteStream) => Listener = () => new Listener()): Pair {
  const { clock } = simPlatform({ seed });
  const random = new SimRandom(seed);
  const ends = connectionPair(clock, random);
  const accepted: Listener[] = [];
  const closed: Pair["closed"] = {};
  const dialer = new YamuxSession(ends[0], {
    clock,
    role: "dialer",
    onClosed: (error) => (closed.dialer = error?.message ?? "disposed"),
  });
  const acceptor = new YamuxSession(ends[1], {
    clock,
    role: "acceptor",
    accept: (stream) => {
      const listener = accepts(stream);
      listener.stream = stream;
      accepted.push(listener);
      return listener;
    },
    onClosed: (error) => (closed.acceptor = error?.message ?? "disposed"),
  });
  return { clock, random, dialer, acceptor, accepted, ends, closed };
}

function open(session: YamuxSession, listener = new Listener()): Listener {
  listener.stream = session.open(listener);
  return listener;
}

test.each([1, 2, 3, 4, 5])(
  "transfers all data, however it is split (seed %i)",
  { tags: "ci" },
  async (seed) => {
    const echo = (stream: ByteStream): Listener =>
      new Listener("at once", (bytes) => void stream.write(Uint8Array.from(bytes)));
    const { clock, random, dialer } = pair(seed, echo);
    const sent = Array.from({ length: 60 }, () => {
      const opened = open(dialer);
      const parts = Array.from({ length: random.between(1, 6) }, () =>
        random.bytes(random.chance(0.1) ? 400_000 : random.between(0, 3000)),
      );
      return { opened, parts };
    });
    for (const { opened, parts } of sent) for (const part of parts) opened.stream?.write(part);
    const whole = sent.map(({ parts }) => Buffer.concat(parts));
    await clock.until(
      runUntil(clock, () =>
        sent.every(({ opened }, i) => opened.received.length === whole[i]?.length),
      ),
    );
    for (const [i, { opened }] of sent.entries()) {
      expect(opened.received.equals(whole[i] ?? Buffer.alloc(0))).toBe(true);
    }
    dialer[Symbol.dispose]();
    await clock.run(10);
  },
);

test("blocks only the stream whose data is not released", async () => {
  const { clock, dialer, accepted, closed } = pair(7, () => new Listener("never"));
  const slow = open(dialer);
  const million = new Uint8Array(1_000_000).fill(1);
  // The rest of the window is not a multiple of the frame size.
  expect(slow.stream?.write(new Uint8Array(1000).fill(1))).toBe(true);
  expect(slow.stream?.write(million.subarray(1000))).toBe(false);
  await clock.run(2000);
  // Exactly one window.
  expect(accepted[0]?.unreleasedBytes).toBe(YAMUX_WINDOW_BYTES);
  const other = open(dialer);
  expect(other.stream?.write(new Uint8Array(1000))).toBe(true);
  await clock.run(100);
  expect(accepted[1]?.received.length).toBe(1000);
  // Continues once half of the window is released.
  accepted[0]?.stream?.release(YAMUX_WINDOW_BYTES / 2 - 1);
  await clock.run(1000);
  expect(accepted[0]?.unreleasedBytes).toBe(YAMUX_WINDOW_BYTES);
  accepted[0]?.stream?.release(1);
  await clock.run(1000);
  expect(accepted[0]?.unreleasedBytes).toBe(1.5 * YAMUX_WINDOW_BYTES);
  expect(slow.drains).toBe(0);
  while ((accepted[0]?.unreleasedBytes ?? 0) < million.length) {
    accepted[0]?.stream?.release(YAMUX_WINDOW_BYTES / 2);
    await clock.run(1000);
  }
  expect(slow.drains).toBe(1);
  expect(accepted[0]?.received.equals(million)).toBe(true);
  // A connection that was blocked for a while is not timed out.
  await clock.run(15_000);
  expect(closed).toEqual({});
});

test("receives data after it has ended its side, and closes the stream once both have", async () => {
  const { clock, dialer, acceptor, accepted } = pair();
  const opener = open(dialer);
  opener.stream?.write(Buffer.from("question"));
  opener.stream?.end();
  await clock.run(200);
  const [acceptedStream] = accepted;
  expect(acceptedStream).toMatchObject({ hasEnded: true, end: undefined });
  acceptedStream?.stream?.write(Buffer.from("answer"));
  acceptedStream?.stream?.end();
  expect(opener.stream?.write(Buffer.from("too late"))).toBe(true);
  await clock.run(200);
  expect(opener.received.toString()).toBe("answer");
  expect(acceptedStream?.received.toString()).toBe("question");
  expect([opener.end, acceptedStream?.end]).toEqual([{ error: undefined }, { error: undefined }]);
  expect([dialer.streamCount, acceptor.streamCount]).toEqual([0, 0]);
});

test("sends all waiting data before the end", async () => {
  const { clock, dialer, accepted } = pair();
  const opened = open(dialer);
  const bytes = new Uint8Array(700_000).fill(7);
  opened.stream?.write(bytes);
  opened.stream?.end();
  await clock.run(5000);
  expect(accepted[0]?.received.equals(bytes)).toBe(true);
  expect(accepted[0]?.hasEnded).toBe(true);
});

test("closes a reset stream on both sides, and drops data in transit", async () => {
  const { clock, dialer, acceptor, accepted, closed } = pair();
  const opened = open(dialer);
  opened.stream?.write(new Uint8Array(1000));
  await clock.run(100);
  accepted[0]?.stream?.write(new Uint8Array(200_000));
  opened.stream?.destroy();
  await clock.run(1000);
  expect(accepted[0]?.end).toEqual({ error: "stream reset" });
  expect(opened.end).toBeUndefined();
  expect([dialer.streamCount, acceptor.streamCount]).toEqual([0, 0]);
  expect(closed).toEqual({});
});

/** A session whose peer is controlled by the test. */
function startWithManualPeer(
  role: "dialer" | "acceptor",
  accepts?: (stream: ByteStream) => Listener,
) {
  const { clock } = simPlatform({ seed: 1 });
  const [ownEnd, peerEnd] = connectionPair(clock, new SimRandom(1));
  const frames: (YamuxHeader & { payload: string })[] = [];
  const decoder = new YamuxDecoder();
  peerEnd.on("data", (chunk: Buffer) =>
    decoder.read(chunk, {
      header: (header) => void frames.push({ ...header, payload: "" }),
      payload: (bytes) => {
        const last = frames.at(-1);
        if (last !== undefined) last.payload += Buffer.from(bytes).toString("latin1");
      },
    }),
  );
  let closed: string | undefined;
  const session = new YamuxSession(ownEnd, {
    clock,
    role,
    ...(accepts === undefined ? {} : { accept: accepts }),
    onClosed: (error) => (closed = error?.message ?? "disposed"),
  });
  return {
    clock,
    session,
    peerEnd,
    frames,
    send: async (type: number, flags: number, streamId: number, length: number, payload = "") => {
      peerEnd.write(frame({ type, flags, streamId, length }, payload));
      await clock.run(50 + payload.length);
    },
    whyClosed: () => closed,
  };
}

function frame(header: YamuxHeader, payload = ""): Buffer {
  const bytes = Buffer.alloc(YAMUX_HEADER_BYTES + payload.length, payload, "latin1");
  encodeYamuxHeader(header, bytes, 0);
  bytes.write(payload, YAMUX_HEADER_BYTES, "latin1");
  return bytes;
}

/** Advances time until the condition is met. */
async function runUntil(clock: SimClock, condition: () => boolean): Promise<void> {
  for (let left = 10_000; left > 0 && !condition(); left -= 1) await clock.run(5);
  expect(condition()).toBe(true);
}

const { data, windowUpdate, ping, goAway } = YAMUX_TYPE;
const { syn, ack, fin, rst } = YAMUX_FLAG;

test("opens at most 256 streams that the peer has not accepted", async () => {
  const { clock, session, frames, send } = startWithManualPeer("dialer");
  const opened = Array.from({ length: 300 }, () => open(session));
  for (const { stream } of opened) stream?.write(Buffer.from("x"));
  await clock.run(3000);
  const opens = (): number => frames.filter(({ flags }) => (flags & syn) !== 0).length;
  expect(opens()).toBe(256);
  await send(windowUpdate, ack, 1, 0);
  await send(windowUpdate, rst, 3, 0);
  expect(opens()).toBe(258);
  expect(opened[1]?.end).toEqual({ error: "stream reset" });
  // Streams that were not opened yet are closed as well.
  session[Symbol.dispose]();
  expect(opened[299]?.end).toEqual({ error: "session shutdown" });
  expect(clock.timerCount).toBeLessThan(5);
});

test("opens and ends a stream with the same frames as Consul", async () => {
  const { clock, session, frames, send } = startWithManualPeer("dialer");
  const opened = open(session);
  opened.stream?.write(Buffer.from("hello"));
  await clock.run(100);
  opened.stream?.end();
  await clock.run(100);
  expect(frames).toEqual([
    { type: windowUpdate, flags: syn, streamId: 1, length: 0, payload: "" },
    { type: data, flags: 0, streamId: 1, length: 5, payload: "hello" },
    { type: windowUpdate, flags: fin, streamId: 1, length: 0, payload: "" },
  ]);
  // A reply with the acknowledgement and the end.
  await send(data, ack | fin, 1, 3, "bye");
  expect(opened).toMatchObject({ hasEnded: true, end: { error: undefined } });
  expect(opened.received.toString()).toBe("bye");
});

test("accepts a stream that is opened and ended by a data frame", async () => {
  const accepted = new Listener();
  const { frames, send } = startWithManualPeer("acceptor", (stream) => {
    accepted.stream = stream;
    return accepted;
  });
  await send(data, syn | fin, 1, 4, "once");
  expect(accepted.received.toString()).toBe("once");
  expect(accepted.hasEnded).toBe(true);
  expect(frames).toEqual([{ type: windowUpdate, flags: ack, streamId: 1, length: 0, payload: "" }]);
});

test.each<[string, number, number, number, number, string]>([
  ["more than the window", data, syn, 1, YAMUX_WINDOW_BYTES + 1, "receive window exceeded"],
  ["a stream with one of our ids", windowUpdate, syn, 2, 0, "duplicate stream 2"],
])("closes the session with a protocol error after %s", async (_, type, flags, id, length, why) => {
  const { frames, send, whyClosed } = startWithManualPeer("acceptor", () => new Listener());
  await send(type, flags, id, length);
  expect(whyClosed()).toBe(why);
  expect(frames.at(-1)).toMatchObject({ type: goAway, length: YAMUX_GO_AWAY.protocolError });
});

test("accepts a stream with its first data, and then uses the whole window of the peer", async () => {
  const accepted: Listener[] = [];
  const { frames, send, session } = startWithManualPeer("acceptor", (stream) => {
    const listener = new Listener();
    listener.stream = stream;
    accepted.push(listener);
    return listener;
  });
  await send(windowUpdate, syn, 1, 100_000);
  await send(windowUpdate, 0, 1, 50_000);
  await send(data, 0, 1, 0);
  expect([accepted.length, session.streamCount, frames]).toEqual([0, 0, []]);
  await send(data, 0, 1, 5, "hello");
  expect(accepted[0]?.received.toString()).toBe("hello");
  expect(frames).toMatchObject([{ type: windowUpdate, flags: ack, streamId: 1 }]);
  accepted[0]?.stream?.write(new Uint8Array(500_000));
  const sentBytes = (): number =>
    frames.reduce((sum, { type, length }) => sum + (type === data ? length : 0), 0);
  await send(ping, syn, 0, 1);
  await send(ping, syn, 0, 2);
  expect(sentBytes()).toBe(YAMUX_WINDOW_BYTES + 150_000);
});

test("resets streams without data beyond 512, and ends those that the peer ends", async () => {
  const { clock, peerEnd, frames, send } = startWithManualPeer("acceptor", () => new Listener());
  const opens = Array.from({ length: 514 }, (_, at) =>
    frame({ type: windowUpdate, flags: syn, streamId: 2 * at + 1, length: 0 }),
  );
  peerEnd.write(Buffer.concat(opens));
  await clock.run(5000);
  expect(frames).toMatchObject([
    { flags: rst, streamId: 1025 },
    { flags: rst, streamId: 1027 },
  ]);
  frames.length = 0;
  await send(windowUpdate, fin, 1, 0);
  await send(windowUpdate, rst, 3, 0);
  for (const streamId of [1029, 1031, 1033]) await send(windowUpdate, syn, streamId, 0);
  expect(frames).toMatchObject([
    { flags: ack | fin, streamId: 1 },
    { flags: rst, streamId: 1033 },
  ]);
});

test("closes the session if a stream is opened twice", async () => {
  const { send, whyClosed } = startWithManualPeer("acceptor", () => new Listener());
  await send(windowUpdate, syn, 1, 0);
  await send(windowUpdate, syn, 1, 0);
  expect(whyClosed()).toBe("duplicate stream 1");
});

test.each([
  ["another version", Buffer.from("010000000000000000000000", "hex"), "yamux version 1"],
  ["an unknown type", Buffer.from("000400000000000000000000", "hex"), "yamux frame of type 4"],
])("closes the session after %s", async (_, bytes, why) => {
  const { clock, peerEnd, whyClosed } = startWithManualPeer("acceptor", () => new Listener());
  peerEnd.write(bytes);
  await clock.run(100);
  expect(whyClosed()).toBe(why);
});

test("ignores frames of closed streams", async () => {
  const { clock, send, whyClosed, session } = startWithManualPeer("dialer");
  await send(data, 0, 77, 4, "lost");
  await send(windowUpdate, rst, 77, 0);
  await send(ping, ack, 0, 123);
  const opened = open(session);
  await clock.run(50);
  await send(data, ack, 1, 5, "still");
  expect(opened.received.toString()).toBe("still");
  expect(whyClosed()).toBeUndefined();
});

test("resets streams if it does not accept any", async () => {
  const { frames, send } = startWithManualPeer("dialer");
  await send(windowUpdate, syn, 2, 0);
  expect(frames).toMatchObject([{ type: windowUpdate, flags: rst, streamId: 2 }]);
});

test("replies to a ping with its ID", async () => {
  const { frames, send } = startWithManualPeer("acceptor", () => new Listener());
  await send(ping, syn, 0, 0xdeadbeef);
  expect(frames).toMatchObject([{ type: ping, flags: ack, streamId: 0, length: 0xdeadbeef }]);
});

test.each([
  ["dialer", 4000, 6000],
  ["acceptor", 30_000, 10_000],
] as const)(
  "the %s sends a ping after %i ms of silence, and closes the session after %i ms more",
  async (role, silenceMs, timeoutMs) => {
    const { clock, frames, send, session, whyClosed } = startWithManualPeer(role);
    const opened = open(session);
    const pings = (): YamuxHeader[] => frames.filter(({ type }) => type === ping);
    await clock.run(silenceMs - 10);
    expect(pings()).toEqual([]);
    await clock.run(timeoutMs - 500);
    expect(pings()).toMatchObject([{ flags: syn }]);
    // The reply can wait behind other data.
    await send(windowUpdate, 0, 77, 0);
    await clock.run(silenceMs + timeoutMs - 500);
    expect([pings().length, whyClosed()]).toEqual([2, undefined]);
    await clock.run(1000);
    expect(opened.end).toEqual({ error: "keepalive timeout" });
  },
);

test("only the answer to a probe limits the delay of the peer's frames", async () => {
  const { clock, frames, send, session } = startWithManualPeer("dialer");
  const startedAt = clock.now();
  await clock.run(1000);
  const probedAt = clock.now();
  session.probe();
  await clock.run(500);
  session.probe();
  await clock.run(500);
  expect(frames).toMatchObject([{ type: ping, flags: syn, length: 1 }]);

  // The peer can have sent these frames long before it received the probe.
  await send(windowUpdate, 0, 77, 0);
  await send(ping, ack, 0, 0);
  expect(session.delayMaxMs).toBe(clock.now() - startedAt);

  await send(ping, ack, 0, 1);
  await send(ping, ack, 0, 1);
  expect(session.delayMaxMs).toBe(clock.now() - probedAt);
  session.probe();
  await clock.run(100);
  expect(frames).toHaveLength(2);
});

const SIGN_OF_LIFE = 0xffff_0000;

test.each([
  ["4 s", SIGN_OF_LIFE + 4, 3500],
  ["8 s", SIGN_OF_LIFE + 8, 7500],
  ["too short a time", SIGN_OF_LIFE + 1, Infinity],
  ["no time, as Consul's", 4, Infinity],
])(
  "the acceptor sends signs of life after a ping that allows a silence of %s",
  async (_name, id, intervalMs) => {
    const { clock, frames, send, session } = startWithManualPeer("acceptor", () => new Listener());
    await send(ping, syn, 0, id);
    await clock.run(29_000);
    const signs = frames.filter(({ length }) => length === SIGN_OF_LIFE);
    expect(signs).toHaveLength(Math.floor(29_000 / intervalMs));
    // The acceptor has received one header.
    for (const { streamId } of signs) expect(streamId).toBe(12);
    session[Symbol.dispose]();
    await clock.run(100);
    expect(clock.timerCount).toBe(0);
  },
);

test("the dialer sends no pings while it gets signs of life, unless its data is unanswered", async () => {
  const { clock, frames, send, session, whyClosed } = startWithManualPeer("dialer");
  const pings = (): YamuxHeader[] => frames.filter(({ type }) => type === ping);
  const sendSigns = async (count: number): Promise<void> => {
    for (let left = count; left > 0; left -= 1) {
      await clock.run(3000);
      await send(ping, ack, 0, SIGN_OF_LIFE);
    }
  };
  await sendSigns(10);
  expect(pings()).toEqual([]);
  // The peer receives nothing from now on.
  open(session).stream?.write(Buffer.from("request"));
  await sendSigns(3);
  await clock.run(1000);
  expect(pings()).toMatchObject([{ flags: syn, length: SIGN_OF_LIFE + 4 }]);
  expect(whyClosed()).toBe("keepalive timeout");
});

test("a dialer needs one ping after a request, and then only signs of life", async () => {
  const { clock, dialer } = pair();
  using pings = vi.spyOn(dialer, "ping");
  open(dialer).stream?.write(Buffer.alloc(100_000));
  await clock.run(25_000);
  expect(pings).toHaveBeenCalledTimes(1);
  expect(dialer.canOpen).toBe(true);
});

test("signs of life do not hide a lost request, also after an earlier reply has arrived", async () => {
  const { clock, frames, send, session, whyClosed } = startWithManualPeer("dialer");
  const { stream } = open(session);
  stream?.write(Buffer.from("first"));
  await clock.run(100);
  const receivedBytes = 12 * frames.length + "first".length;
  // The peer receives nothing from now on.
  open(session).stream?.write(Buffer.from("second"));
  await send(data, ack, 1, 5, "reply");
  for (let count = 0; count < 3; count += 1) {
    await clock.run(3000);
    await send(ping, ack, receivedBytes, SIGN_OF_LIFE);
  }
  await clock.run(1000);
  expect(whyClosed()).toBe("keepalive timeout");
});

test("opens no streams after a go-away, and keeps existing ones", async () => {
  const { clock, dialer, acceptor, accepted, closed } = pair();
  const opened = open(dialer);
  await clock.run(100);
  acceptor.goAway();
  await clock.run(100);
  expect(dialer.canOpen).toBe(false);
  expect(() => open(dialer)).toThrow("remote end is not accepting connections");
  opened.stream?.write(Buffer.from("on"));
  await clock.run(100);
  expect(accepted[0]?.received.toString()).toBe("on");
  expect(closed).toEqual({});
});

test("accepts streams that the peer opened before it received a go-away", async () => {
  const { session, frames, send } = startWithManualPeer("acceptor", () => new Listener());
  session.goAway();
  await send(data, syn, 1, 1, "x");
  expect(frames).toMatchObject([
    { type: goAway, length: YAMUX_GO_AWAY.normal },
    { type: windowUpdate, flags: ack, streamId: 1 },
  ]);
});

test.each([
  [YAMUX_GO_AWAY.protocolError, "go away from peer: protocol error"],
  [YAMUX_GO_AWAY.internalError, "go away from peer: internal error"],
])("closes the session after a go-away with code %i", async (code, why) => {
  const { session, send, whyClosed } = startWithManualPeer("dialer");
  const opened = open(session);
  await send(goAway, 0, 0, code);
  expect(whyClosed()).toBe(why);
  expect(opened.end).toEqual({ error: why });
  expect(() => open(session)).toThrow("session shutdown");
});

test("closes all streams if the connection is lost", async () => {
  const { clock, dialer, ends, accepted, closed } = pair();
  const opened = [open(dialer), open(dialer)];
  for (const { stream } of opened) stream?.write(Buffer.from("x"));
  await clock.run(100);
  ends[1].destroy();
  await clock.run(100);
  expect(closed).toEqual({ dialer: "EOF", acceptor: "EOF" });
  expect(opened.map(({ end }) => end)).toEqual([{ error: "EOF" }, { error: "EOF" }]);
  expect(accepted.map(({ end }) => end)).toEqual([{ error: "EOF" }, { error: "EOF" }]);
  expect(clock.timerCount).toBe(0);
});

test("closes a connection that accepts no data for 10 s, and buffers little until then", async () => {
  const { clock, dialer, ends, closed } = pair(3);
  ends[1].dropsData = true;
  for (let i = 0; i < 100; i += 1) open(dialer).stream?.write(new Uint8Array(200_000));
  await clock.run(9000);
  expect(closed).toEqual({});
  expect(ends[0].writableLength).toBeLessThan(500_000);
  await clock.run(1500);
  expect(closed.dialer).toBe("connection write timeout");
});

test("the acceptor keeps a session open while its peer only reads, however slowly", async () => {
  const { clock } = simPlatform({ seed: 1 });
  const connection = new Duplex({
    read: () => {},
    writev: (_chunks, done) => void clock.after(15_000, () => done()),
  });
  const streams: ByteStream[] = [];
  using session = new YamuxSession(connection, {
    clock,
    role: "acceptor",
    accept: (stream) => (streams.push(stream), new Listener()),
  });
  for (const streamId of [1, 3, 5, 7]) {
    connection.push(frame({ type: data, flags: syn, streamId, length: 1 }));
    connection.push("x");
  }
  await clock.run(1);
  expect(streams).toHaveLength(4);
  for (const stream of streams) stream.write(new Uint8Array(250_000));
  await clock.run(120_000);
  expect(session.canOpen).toBe(true);
});

test("stops reading pings while the peer does not read the replies", async () => {
  const { clock, peerEnd, session } = startWithManualPeer("acceptor", () => new Listener());
  peerEnd.pause();
  const pings = Buffer.concat(
    Array.from({ length: 20_000 }, (_, length) =>
      frame({ type: ping, flags: syn, streamId: 0, length }),
    ),
  );
  const end = peerEnd.peer;
  for (let i = 0; i < 20; i += 1) peerEnd.write(pings);
  await clock.run(5000);
  // Some pings are still unread, since the replies were not sent.
  expect(peerEnd.writableLength).toBeGreaterThan(4_000_000);
  expect(end?.writableLength).toBeLessThan(500_000);
  session[Symbol.dispose]();
});

test("sends one go-away, closes its connection when it is disposed, and opens no stream after either", async () => {
  for (const goAwayCount of [0, 2]) {
    const { clock, session, peerEnd } = startWithManualPeer("acceptor");
    const write = vi.spyOn(peerEnd.peer ?? peerEnd, "write");
    for (let count = 0; count < goAwayCount; count += 1) session.goAway();
    expect(session.canOpen).toBe(goAwayCount === 0);
    await clock.run(100);
    session[Symbol.dispose]();
    session.ping(1000, "too late");
    await clock.run(100);
    expect(write.mock.calls.map(([chunk]) => chunk as Buffer)).toEqual([
      frame({ type: goAway, flags: 0, streamId: 0, length: 0 }),
    ]);
    expect([peerEnd.peer?.destroyed, session.canOpen, clock.timerCount]).toEqual([true, false, 0]);
  }
});

test("a queued stream that is destroyed is never opened, and each acknowledgement opens one other", () => {
  const { session, peerEnd } = startWithManualPeer("acceptor");
  const streams = Array.from({ length: 260 }, () => session.open(new Listener()));
  const idsOfLast = () => streams.slice(255).map(({ id }) => id);
  streams[256]?.destroy();
  expect([idsOfLast(), session.streamCount]).toEqual([[512, 0, 0, 0, 0], 259]);
  const acknowledgement = frame({ type: windowUpdate, flags: ack, streamId: 2, length: 0 });
  peerEnd.peer?.emit("data", Buffer.concat([acknowledgement, acknowledgement]));
  streams[0]?.destroy();
  expect(idsOfLast()).toEqual([512, 0, 514, 0, 0]);
  streams[1]?.destroy();
  expect(idsOfLast()).toEqual([512, 0, 514, 516, 0]);
});

test("queues at most 16,384 streams", () => {
  const { session } = startWithManualPeer("dialer");
  const listener = new Listener();
  for (let count = 0; count < 256 + 16_384; count += 1) session.open(listener);
  expect(() => session.open(listener)).toThrow("streams exhausted");
});

test("ends a stream only after the last byte of its last frame, which may be empty", () => {
  const { session, peerEnd } = startWithManualPeer("dialer");
  const [first, second] = [open(session), open(session)];
  const last = frame({ type: data, flags: fin, streamId: 1, length: 2 }, "ab");
  peerEnd.peer?.emit("data", last.subarray(0, -1));
  expect(first.hasEnded).toBe(false);
  peerEnd.peer?.emit("data", last.subarray(-1));
  peerEnd.peer?.emit("data", frame({ type: data, flags: fin, streamId: 3, length: 0 }));
  expect([first.hasEnded, second.hasEnded]).toEqual([true, true]);
});

test.each([
  ["dialer", true, "no answer"],
  ["dialer", false, undefined],
  ["acceptor", true, undefined],
] as const)(
  "if the %s gets only data after a ping, and that is pushed: %s, it closes with %s",
  async (role, receivesPushes, why) => {
    const { clock, session, send, whyClosed } = startWithManualPeer(role);
    const { id } = session.open(Object.assign(new Listener(), { receivesPushes }));
    await send(windowUpdate, ack, id, 0);
    session.ping(1000, "no answer");
    await send(data, 0, id, 1, "x");
    await clock.run(1000);
    expect(whyClosed()).toBe(why);
  },
);

test("pushed data ends a silence while nothing is unanswered", async () => {
  const { clock, session, frames, send } = startWithManualPeer("dialer");
  session.open(Object.assign(new Listener(), { receivesPushes: true }));
  await send(windowUpdate, ack, 1, 0);
  await clock.run(3000);
  await send(data, 0, 1, 1, "x");
  await clock.run(3000);
  expect(frames.filter(({ type }) => type === ping)).toEqual([]);
});

test("closes with the error of its connection", async () => {
  const { clock, peerEnd, whyClosed } = startWithManualPeer("dialer");
  peerEnd.peer?.destroy(new Error("connection reset"));
  await clock.settle();
  expect(whyClosed()).toBe("connection reset");
});
