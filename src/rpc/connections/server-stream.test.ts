// The server side of an RPC stream: requests may be split into chunks of any size.
import { PassThrough } from "node:stream";
import { describe, expect, test, vi } from "vitest";
import { refused, RollcallError } from "../../errors/index.ts";
import { LimitError, LimitLog, StreamMemory } from "../../limits/index.ts";
import { testMemory, testMemoryWith } from "../../limits/testkit.ts";
import { ZERO_KV_ENTRY } from "../../model/index.ts";
import { MsgpackWriter } from "../../encoding/msgpack/index.ts";
import { noLogger, noMeter, type Logger } from "../../platform/index.ts";
import { yieldToEventLoop } from "../../platform/node/event-loop.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { collectGarbage } from "../../platform/testkit.ts";
import type { UsageSink } from "../top/index.ts";
import { errorOfText } from "../call-failure.ts";
import type { ByteStream } from "../byte-stream.ts";
import type { KeyQuery } from "../methods/kv.ts";
import { DEFAULT_QUERY } from "../methods/query.ts";
import type { MethodScope } from "../methods/server-codecs.ts";
import { METHODS, type RpcHandlers } from "../methods/table.ts";
import { ReplyQueue } from "./reply-queue.ts";
import { ServerStream, STREAM_BYTES } from "./server-stream.ts";
import {
  PUSH_HEADER,
  rpcResponseReader,
  writeRpcRequestHeader,
  writeRpcResponseHeader,
} from "../wire/index.ts";

const nothing = { value: { Entries: [] }, meta: { Index: 7, KnownLeader: true, LastContactMs: 0 } };

/** A client that reads only while `isReading`. */
class Peer implements ByteStream {
  readonly written: Uint8Array[] = [];
  releasedBytes = 0;
  isReading = true;
  hasEnded = false;
  isDestroyed = false;
  write(bytes: Uint8Array): boolean {
    this.written.push(bytes);
    return this.isReading;
  }
  release(bytes: number): void {
    this.releasedBytes += bytes;
  }
  end(): void {
    this.hasEnded = true;
  }
  destroy(): void {
    this.isDestroyed = true;
  }
  /** `Seq` and `Error` of the replies. */
  replies(): readonly string[] {
    const reader = rpcResponseReader();
    for (const bytes of this.written) reader.add(bytes);
    const replies: string[] = [];
    for (let reply = reader.take(); reply !== undefined; reply = reader.take()) {
      replies.push(
        `${reply.header.Seq}${reply.header.Error === "" ? "" : ` ${reply.header.Error}`}`,
      );
    }
    return replies;
  }
}

type Handler = (args: KeyQuery, signal: AbortSignal) => Promise<unknown>;

function startStream(
  handle: Handler = async () => nothing,
  logger: Logger = noLogger,
  scope: MethodScope = "all",
  { clock, scheduler } = simPlatform({ seed: 1 }),
  budget = testMemory(),
) {
  const peer = new Peer();
  const handlers = {
    call: (_: string, args: KeyQuery, { signal }: { signal: AbortSignal }) => handle(args, signal),
    hooks: {},
  } as unknown as RpcHandlers;
  const replies = new ReplyQueue(clock, budget);
  const memory = new StreamMemory(budget, new PassThrough(), "10.0.0.2");
  memory.add(STREAM_BYTES);
  /** Besides those of an idle stream. */
  const usedBytes = (): number => Math.max(0, budget.usedBytes("requests") - STREAM_BYTES);
  const stream = new ServerStream(peer, {
    logger,
    handlers,
    memory,
    replies,
    limitLog: new LimitLog({ clock, logger: noLogger, meter: noMeter }),
    scheduler,
    budget,
    from: "10.0.0.2",
    canBeServer: true,
    onRequest: () => {},
    scope,
  });
  const block = (durationMs: number): void => scheduler.spend(durationMs);
  return { peer, stream, handlers, usedBytes, clock, block, scheduler, replies, memory };
}

let seq = 0n;
function request(Key: string, method = "KVS.Get", wait = {}): Uint8Array {
  seq += 1n;
  const writer = new MsgpackWriter();
  writeRpcRequestHeader(writer, { Seq: seq, ServiceMethod: method });
  const { args } = METHODS["KVS.Get"];
  args.codec.write(writer, args.toWire({ ...DEFAULT_QUERY, Key, ...wait }, "dc1"));
  return writer.finish();
}
function requests(...keys: readonly string[]): Buffer {
  seq = 0n;
  return Buffer.concat(keys.map((key) => request(key)));
}

test.each([
  ["all", "KVS.Apply", false],
  ["new-client", "AutoConfig.InitialConfiguration", true],
  ["new-client", "AutoEncrypt.Sign", true],
] as const)("on a connection for %s, %s with 70 kB is refused: %s", (scope, method, isRefused) => {
  const { peer, stream } = startStream(undefined, undefined, scope);
  const writer = new MsgpackWriter();
  writeRpcRequestHeader(writer, { Seq: 1n, ServiceMethod: method });
  // The first part of one msgpack value with 1 MiB.
  const body = Buffer.concat([Buffer.from("c600100000", "hex"), Buffer.alloc(70_000)]);
  stream.data(Buffer.concat([writer.finish(), body]));
  expect(peer.isDestroyed).toBe(isRefused);
});

test("handles one call after the other", async () => {
  const order: string[] = [];
  const waiting = new Map<string, () => void>();
  const { peer, stream } = startStream(({ Key }) => {
    order.push(Key);
    return new Promise((resolve) => waiting.set(Key, () => resolve(nothing)));
  });
  stream.data(requests("a", "b", "c"));
  await yieldToEventLoop();
  expect(order).toEqual(["a"]);
  waiting.get("a")?.();
  await yieldToEventLoop();
  expect(order).toEqual(["a", "b"]);
  expect(peer.replies()).toEqual(["1"]);
  waiting.get("b")?.();
  await yieldToEventLoop();
  waiting.get("c")?.();
  await yieldToEventLoop();
  expect(peer.replies()).toEqual(["1", "2", "3"]);
});

test("accepts a request byte by byte, and releases all bytes", async () => {
  const { peer, stream, usedBytes } = startStream();
  const bytes = requests("a", "b");
  for (const byte of bytes) {
    stream.data(Uint8Array.of(byte));
    await yieldToEventLoop();
  }
  expect(peer.replies()).toEqual(["1", "2"]);
  expect(peer.releasedBytes).toBe(bytes.length);
  expect(usedBytes()).toBe(0);
});

test("counts a few bytes of a request as 4 KiB, until the request is complete", async () => {
  const { stream, usedBytes } = startStream();
  const bytes = requests("a");
  stream.data(bytes.subarray(0, 10));
  expect(usedBytes()).toBe(4096);
  stream.data(bytes.subarray(10));
  await yieldToEventLoop();
  expect(usedBytes()).toBe(0);
});

test("neither decodes nor releases further data during a call", async () => {
  let finish = (): void => {};
  const { peer, stream } = startStream(
    () => new Promise((resolve) => (finish = () => resolve(nothing))),
  );
  const first = requests("a");
  stream.data(first);
  const released = peer.releasedBytes;
  expect(released).toBe(first.length);
  stream.data(request("b"));
  stream.data(Buffer.from("\xc1 is invalid", "latin1"));
  expect(peer.releasedBytes).toBe(released);
  finish();
  await yieldToEventLoop();
  finish();
  await yieldToEventLoop();
  expect(peer.replies()).toEqual(["1", "2"]);
  expect(peer.isDestroyed).toBe(true);
});

test("delays the next call until the last reply was sent", async () => {
  const called: string[] = [];
  const { peer, stream, usedBytes } = startStream(async ({ Key }) => {
    called.push(Key);
    return nothing;
  });
  peer.isReading = false;
  stream.data(requests("a", "b"));
  await yieldToEventLoop();
  expect(called).toEqual(["a"]);
  expect(usedBytes()).toBeGreaterThan(peer.written[0]?.length ?? 0);
  peer.isReading = true;
  stream.drained();
  await yieldToEventLoop();
  expect(called).toEqual(["a", "b"]);
  expect(usedBytes()).toBe(0);
});

test("replies with the error of a handler, and continues", async () => {
  const { peer, stream } = startStream(async ({ Key }) => {
    if (Key === "bad") throw new RollcallError("raft/no-leader");
    return nothing;
  });
  stream.data(requests("bad", "good"));
  await yieldToEventLoop();
  expect(peer.replies()).toEqual(["1 No cluster leader", "2"]);
  expect(peer.hasEnded).toBe(false);
});

test("replies with an unexpected error, and logs its stack", async () => {
  const logged: unknown[] = [];
  const logger = { ...noLogger, error: (_: string, fields: unknown) => logged.push(fields) };
  const bug = new TypeError("not a function");
  const { peer, stream } = startStream(() => Promise.reject(bug), logger);
  stream.data(requests("a"));
  await yieldToEventLoop();
  expect(peer.replies()).toEqual(["1 not a function"]);
  expect(logged).toEqual([{ method: "KVS.Get", error: bug.stack }]);
});

test("replaces an empty error text", async () => {
  const { peer, stream } = startStream(() =>
    Promise.reject(new RollcallError("request/refused", "")),
  );
  stream.data(requests("a"));
  await yieldToEventLoop();
  expect(peer.replies()).toEqual(["1 unknown error"]);
});

test("replies with an error if the reply cannot be encoded", async () => {
  const { peer, stream } = startStream(async () => ({
    ...nothing,
    meta: { ...nothing.meta, Index: 0.5 },
  }));
  stream.data(requests("a", "b"));
  await yieldToEventLoop();
  expect(peer.replies()).toEqual(["1 not an integer: 0.5", "2 not an integer: 0.5"]);
});

// Without the method's types, the length of its arguments is unknown.
test.each([
  ["KVS.Bar", "1 rpc: can't find method KVS.Bar"],
  ["Foo.Bar", "1 rpc: can't find service Foo.Bar"],
])("replies to %s with an error, and ends the stream", async (method, reply) => {
  const { peer, stream, usedBytes } = startStream();
  seq = 0n;
  stream.data(request("a", method));
  stream.data(request("b"));
  await yieldToEventLoop();
  expect(peer.replies()).toEqual([reply]);
  expect(peer.hasEnded).toBe(true);
  expect(usedBytes()).toBe(0);
});

test("replies to invalid arguments with an error, and ends the stream", async () => {
  const { peer, stream } = startStream();
  const writer = new MsgpackWriter();
  writeRpcRequestHeader(writer, { Seq: 5n, ServiceMethod: "KVS.Get" });
  writer.integer(5);
  stream.data(writer.finish());
  await yieldToEventLoop();
  expect(peer.replies()).toEqual(["5 expected a map, found 0x05"]);
  expect(peer.hasEnded).toBe(true);
});

test("aborts the call of a client that has ended its side, and replies", async () => {
  let reason: unknown;
  const { peer, stream } = startStream(
    (_, signal) =>
      new Promise((_resolve, reject) => {
        signal.addEventListener("abort", () => {
          reason = signal.reason;
          reject(signal.reason as Error);
        });
      }),
  );
  stream.data(requests("a"));
  stream.ended();
  await yieldToEventLoop();
  expect(reason).toMatchObject({ code: "request/aborted" });
  expect(peer.replies()).toEqual(["1 Client closed the connection"]);
  expect(peer.hasEnded).toBe(true);
});

test("replies to all requests before it ends the stream", async () => {
  const { peer, stream } = startStream();
  stream.data(requests("a", "b"));
  stream.ended();
  await yieldToEventLoop();
  expect(peer.replies()).toEqual(["1", "2"]);
  expect(peer.hasEnded).toBe(true);
});

test("aborts the call of a closed stream, and does not reply", async () => {
  let isAborted = false;
  const { peer, stream, usedBytes } = startStream(
    (_, signal) =>
      new Promise((_resolve, reject) => {
        signal.addEventListener("abort", () => {
          isAborted = true;
          reject(signal.reason as Error);
        });
      }),
  );
  stream.data(requests("a"));
  stream.closed();
  await yieldToEventLoop();
  expect(isAborted).toBe(true);
  expect(peer.written).toEqual([]);
  expect(usedBytes()).toBe(0);
});

test("refuses a message of 1 GB at its first bytes", () => {
  const { peer, stream, usedBytes } = startStream();
  const head = request("");
  // Replaces the empty key by the header of a 1 GB key.
  const at = Buffer.from(head).lastIndexOf("Key") + 3;
  stream.data(Buffer.concat([head.subarray(0, at), Buffer.from("db40000000", "hex")]));
  expect(peer.isDestroyed).toBe(true);
  expect(usedBytes()).toBe(0);
});

test("refuses a list of a billion elements at its first bytes", () => {
  const { peer, stream } = startStream();
  stream.data(Buffer.from("dd3b9aca00", "hex"));
  expect(peer.isDestroyed).toBe(true);
});

test("refuses a message of more than 64 MiB in total, and buffers at most twice as much", async () => {
  const { peer, stream, usedBytes, clock } = startStream();
  const head = request("");
  const at = Buffer.from(head).lastIndexOf("Key") + 3;
  const sixtyMebibytes = Buffer.from("db03c00000", "hex");
  const mebibyte = new Uint8Array(1024 * 1024);
  stream.data(Buffer.concat([head.subarray(0, at), sixtyMebibytes]));
  for (let sent = 0; sent < 60; sent += 1) {
    stream.data(mebibyte);
    await clock.settle();
  }
  expect(peer.isDestroyed).toBe(false);
  expect(usedBytes()).toBeLessThan(128 * 1024 * 1024);
  stream.data(Buffer.concat([Buffer.from("a5546f6b656e", "hex"), sixtyMebibytes]));
  expect(peer.isDestroyed).toBe(true);
  expect(usedBytes()).toBe(0);
});

test("after a long request, the next one waits for another iteration of the event loop", async () => {
  const keys: string[] = [];
  const { stream, clock, usedBytes, block } = startStream(async ({ Key }) => {
    keys.push(Key);
    block(300);
    return nothing;
  });
  stream.data(Buffer.concat([request("a"), request("b")]));
  await clock.settle();
  expect(keys).toEqual(["a"]);
  expect(usedBytes()).toBeGreaterThan(0);
  await clock.run(10);
  expect(keys).toEqual(["a", "b"]);
});

test.each([
  ["KVS.Get", "normal"],
  ["Session.Renew", "liveness"],
  ["Status.Leader", "liveness"],
] as const)(
  "a call of %s waits with the priority %s, until its stream closes",
  (kind, priority) => {
    const { stream, block, scheduler } = startStream();
    scheduler.mayStart("normal");
    block(300);
    const add = vi.spyOn(scheduler, "add");
    stream.data(request("a", kind));
    expect(add.mock.calls).toMatchObject([[{ priority, kind, client: "10.0.0.2" }]]);
    stream.closed();
    expect(scheduler.countWaiting(priority)).toBe(0);
  },
);

test("a client that pipelines may send only as much as the server has handled", () => {
  const { peer, stream } = startStream(() => new Promise(() => {}));
  const release = vi.spyOn(peer, "release");
  stream.data(Buffer.concat(Array.from({ length: 100 }, () => request("a"))));
  expect(release.mock.calls).toEqual([[request("a").length]]);
});

test(
  "refuses a reply that repeats a long text, and serves the next call",
  { tags: "ci" },
  async () => {
    const entry = { ...ZERO_KV_ENTRY, Key: "x".repeat(1_000_000) };
    const repeated = { ...nothing, value: { Entries: Array.from({ length: 5000 }, () => entry) } };
    const { peer, stream, clock } = startStream(async ({ Key }) =>
      Key === "a" ? repeated : nothing,
    );
    stream.data(requests("a", "b"));
    await clock.run(1);
    const error = "the response is too large: request less data (limit: reply_size)";
    expect(peer.replies()).toEqual([`1 ${error}`, "2"]);
  },
);

test.each([
  ["a limit", new LimitError("waiting_requests")],
  ["a forwarded limit", errorOfText(new LimitError("waiting_requests").message)],
  ["a name that looks like a limit", refused("unknown type: x (limit: waiting_requests)")],
])("the client gets the code of an error that ends with %s", async (_, error) => {
  const { peer, stream, clock } = startStream(() => Promise.reject(error));
  stream.data(request("a"));
  await clock.run(1);
  const [text = ""] = peer.replies().map((reply) => reply.slice("1 ".length));
  expect(text).toContain(error.message);
  expect(errorOfText(text).code).toBe(error.code);
});

test.each([
  ["a small reply does not wait for large ones", 0, 30_000, ["1"]],
  ["a large reply waits for them", 0, 40_000, []],
  ["a small reply waits for many small ones", 16, 100, []],
])("%s", async (_, unsentSmallCount, valueBytes, expected) => {
  const Entries = [{ ...ZERO_KV_ENTRY, Value: new Uint8Array(valueBytes) }];
  const { peer, stream, replies, clock } = startStream(async () => ({
    ...nothing,
    value: { Entries },
  }));
  replies.update(0, 10_000_000);
  for (let count = 0; count < unsentSmallCount; count++) replies.update(0, 32_768);
  stream.data(requests("a"));
  await clock.run(1);
  expect(peer.replies()).toEqual(expected);
  replies.update(10_000_000, 0);
  await clock.run(1);
  expect(peer.replies()).toEqual(["1"]);
});

test("aborts the calls of thousands of closed streams in portions", async () => {
  const platform = simPlatform({ seed: 1 });
  const { clock, scheduler } = platform;
  let [abortedAtLastStart, abortedCount] = [0, 0];
  const wait: Handler = (_, signal) => {
    abortedAtLastStart = abortedCount;
    signal.addEventListener("abort", () => {
      abortedCount += 1;
      scheduler.spend(1);
    });
    return new Promise(() => {});
  };
  const call = (): ServerStream => {
    const { stream } = startStream(wait, noLogger, "all", platform);
    stream.data(request("a"));
    return stream;
  };
  const streams = Array.from({ length: 1000 }, call);
  await clock.run(100);
  for (const stream of streams) stream.closed();
  await clock.settle();
  expect(abortedCount).toBe(10);
  // A new call of this client waits for its aborts.
  call();
  await clock.run(100);
  expect(abortedAtLastStart).toBe(1000);
});

test(
  "a stream that its client keeps open does not keep a refused request in memory",
  { tags: "ci" },
  () => {
    const usedBytes = (): number => {
      collectGarbage();
      // V8 frees buffers in the background, and finishes this before the next collection.
      collectGarbage();
      return process.memoryUsage().arrayBuffers;
    };
    const bytes = request("k".repeat(10_000_000), "KVS.Unknown");
    const streams = Array.from({ length: 10 }, () => startStream());
    const before = usedBytes();
    for (const { stream } of streams) stream.data(bytes);
    expect(usedBytes() - before).toBeLessThan(30_000_000);
    expect(streams.every(({ peer }) => peer.hasEnded)).toBe(true);
  },
);

test("a refused stream and its unread reply count until the client closes it", () => {
  const { peer, stream, memory } = startStream();
  peer.isReading = false;
  stream.data(request("a", "KVS.Unknown"));
  expect(memory.requests.sizeBytes).toBeGreaterThan(STREAM_BYTES);
  stream.closed();
  expect(memory.requests.sizeBytes).toBe(0);
});

test("replies to a request with too many elements before it resets the stream", () => {
  const { peer, stream } = startStream();
  const writer = new MsgpackWriter();
  writeRpcRequestHeader(writer, { Seq: 5n, ServiceMethod: "Catalog.Register" });
  stream.data(Buffer.concat([writer.finish(), Buffer.from("dd00100000", "hex")]));
  expect(peer.replies()).toEqual([
    expect.stringMatching(/^5 rpc: cannot read request: .*limit: request_values/),
  ]);
  expect(peer.isDestroyed).toBe(true);
});

test("limits the large calls that continue after their streams were closed", async () => {
  const budget = testMemoryWith("requests", 5_000_000);
  const waiting: Array<(reply: unknown) => void> = [];
  const wait: Handler = () => new Promise((resolve) => waiting.push(resolve));
  const callAndClose = (keyChars: number): readonly string[] => {
    const { peer, stream } = startStream(wait, noLogger, "all", undefined, budget);
    stream.data(requests("k".repeat(keyChars)));
    stream.closed();
    return peer.replies();
  };
  for (let count = 0; count < 200; count += 1) callAndClose(8000);
  expect(waiting.length).toBeLessThan(120);
  expect(callAndClose(8000)).toEqual([expect.stringContaining("Retry later")]);
  expect(callAndClose(100)).toEqual([]);
  for (const finish of waiting) finish(nothing);
  await yieldToEventLoop();
  expect(callAndClose(8000)).toEqual([]);
});

test.each([
  [undefined, true, "10.0.0.2"],
  ["10.0.0.7", true, "10.0.0.7"],
  ["10.0.0.7", false, "10.0.0.2"],
])(
  "a call with the origin %s from a server (%s) counts for the limits of %s",
  async (Origin, isServer, source) => {
    const { stream, handlers, clock } = startStream();
    const refusalOf = vi.fn<NonNullable<RpcHandlers["refusalOf"]>>();
    Object.assign(handlers, { refusalOf, isServerAddress: () => isServer });
    const writer = new MsgpackWriter();
    writeRpcRequestHeader(writer, { Seq: 1n, ServiceMethod: "KVS.Get", Origin });
    const { args } = METHODS["KVS.Get"];
    args.codec.write(writer, args.toWire({ ...DEFAULT_QUERY, Key: "k", Token: "t" }, "dc1"));
    stream.data(writer.finish());
    await clock.settle();
    expect(refusalOf.mock.calls.map(([, , caller]) => caller)).toEqual([{ token: "t", source }]);
  },
);

describe("a feed", () => {
  const MESSAGE = (() => {
    const writer = new MsgpackWriter();
    writeRpcResponseHeader(writer, PUSH_HEADER);
    writer.text("event");
    return writer.finish();
  })();

  /** Starts a call that replies after `finish`. */
  function startFeed() {
    let finish = (): void => {};
    const started = startStream(() => new Promise((resolve) => (finish = () => resolve(nothing))));
    started.stream.data(requests("a"));
    return { ...started, retry: vi.fn<() => void>(), finish: () => finish() };
  }

  test("waits with its next message and its reply until the last message is sent", async () => {
    const { clock, peer, stream, usedBytes, retry, finish } = startFeed();
    expect(stream.hasRoom(retry)).toBe(true);
    peer.isReading = false;
    stream.push(MESSAGE);
    expect([stream.hasRoom(retry), usedBytes()]).toEqual([false, 4096 + MESSAGE.buffer.byteLength]);
    stream.drained();
    stream.drained();
    expect(retry).toHaveBeenCalledTimes(1);

    stream.push(MESSAGE);
    finish();
    await clock.run(1);
    expect(peer.replies()).toEqual(["0", "0"]);
    stream.drained();
    expect(peer.replies()).toEqual(["0", "0", "1"]);
  });

  test("waits once for the unsent replies of other streams", async () => {
    const { clock, stream, replies, retry } = startFeed();
    replies.update(0, 10_000_000);
    expect([stream.hasRoom(retry), stream.hasRoom(retry)]).toEqual([false, false]);
    replies.update(10_000_000, 0);
    await clock.run(1);
    expect([retry.mock.calls.length, stream.hasRoom(retry)]).toEqual([1, true]);
  });

  test.each(["replies", "is closed"])("that %s no longer waits for room", async (end) => {
    const { clock, stream, replies, retry, finish } = startFeed();
    replies.update(0, 10_000_000);
    stream.hasRoom(retry);
    if (end === "replies") finish();
    else stream.closed();
    await clock.run(1);
    replies.update(10_000_000, 0);
    await clock.run(1);
    expect([retry.mock.calls, stream.hasRoom(retry)]).toEqual([[], end === "replies"]);
  });
});

test("counts each call for top and for the record of usage", async () => {
  const { clock, stream, handlers } = startStream(async ({ Key }) => {
    if (Key === "denied") throw new RollcallError("request/forbidden");
    if (Key === "failed") throw new RollcallError("raft/no-leader");
    return nothing;
  });
  const [count, start, end] = [
    vi.fn<(call: object) => void>(),
    vi.fn<UsageSink["start"]>(),
    vi.fn<UsageSink["end"]>(),
  ];
  Object.assign(handlers, { recorder: { isRecording: true, count, usage: { start, end } } });
  stream.data(request("a", "KVS.Get", { Token: "t", MinQueryIndex: 5 }));
  stream.push(new Uint8Array(3));
  stream.data(Buffer.concat([request("denied"), request("failed")]));
  await clock.run(1);
  expect(count.mock.calls.flat()).toMatchObject([
    { method: "Health.Feed", token: "t", isBlocking: true, hasFailed: false, sizeBytes: 3 },
    { method: "KVS.Get", token: "t", isBlocking: true, hasFailed: false, via: "agent" },
    { method: "KVS.Get", token: "", isBlocking: false, hasFailed: true },
    { hasFailed: true },
  ]);
  expect(start.mock.calls[0]).toMatchObject([
    { source: "10.0.0.2", token: "t", subjects: ["key a"] },
  ]);
  expect(end.mock.calls.map(([, isDenied]) => isDenied)).toEqual([undefined, true, false]);
});

test("replies with the error of a rate limit, without calling the handler", async () => {
  const { clock, peer, stream, handlers } = startStream(() => expect.fail("it is limited"));
  Object.assign(handlers, {
    refusalOf: () => new RollcallError("request/rate-limited", "slow down"),
  });
  stream.data(requests("a"));
  await clock.run(1);
  expect(peer.replies()).toEqual(["1 slow down"]);
});

test.each<[title: string, error: Error, end: "ended" | "closed" | undefined, isLogged: boolean]>([
  ["a failure of the disk", new RollcallError("disk/failed"), undefined, true],
  ["an error after the client has ended its side", new Error("aborted"), "ended", false],
  ["an error after the stream was closed", new Error("aborted"), "closed", false],
])(
  "logs only unexpected failures of a call that someone awaits: %s",
  async (_, error, end, isLogged) => {
    using logError = vi.spyOn(noLogger, "error");
    const { clock, stream } = startStream(() => Promise.reject(error));
    stream.data(requests("a"));
    if (end !== undefined) stream[end]();
    await clock.run(1);
    expect(logError).toHaveBeenCalledTimes(Number(isLogged));
  },
);

describe("a large reply", () => {
  const largeReply = async () => ({
    ...nothing,
    value: { Entries: [{ ...ZERO_KV_ENTRY, Value: new Uint8Array(100_000) }] },
  });

  test.each(["is sent at once", "drained", "closed"] as const)(
    "counts in the pool of replies until: %s",
    async (end) => {
      const budget = testMemory();
      const { clock, peer, stream, replies, usedBytes } = startStream(
        largeReply,
        noLogger,
        "all",
        undefined,
        budget,
      );
      const update = vi.spyOn(replies, "update");
      peer.isReading = end === "is sent at once";
      stream.data(requests("a"));
      await clock.run(1);
      expect([budget.usedBytes("replies") > 100_000, usedBytes()]).toEqual([!peer.isReading, 0]);
      if (end !== "is sent at once") stream[end]();
      const unsentBytes = update.mock.calls.reduce((sum, [before, now]) => sum + now - before, 0);
      expect([budget.usedBytes("replies"), unsentBytes]).toEqual([0, 0]);
    },
  );

  test.each([0, 10_000_000])(
    "is refused if the pool is full, behind %i unsent bytes",
    async (unsentBytes) => {
      const { clock, peer, stream, replies, memory } = startStream(largeReply);
      memory.replies.hold = () => false;
      replies.update(0, unsentBytes);
      stream.data(requests("a", "b"));
      await clock.run(1);
      expect(peer.replies()).toEqual(
        [1, 2].map((seq) => `${seq} ${memory.replies.exceeded().message}`),
      );
    },
  );

  test("that has waited for room leaves no memory, and the next call follows", async () => {
    const budget = testMemory();
    const { clock, peer, stream, replies } = startStream(
      largeReply,
      noLogger,
      "all",
      undefined,
      budget,
    );
    replies.update(0, 10_000_000);
    stream.data(requests("a", "b"));
    await clock.run(1);
    replies.update(10_000_000, 0);
    await clock.run(1);
    expect([peer.replies(), budget.usedBytes("replies")]).toEqual([["1", "2"], 0]);
  });
});

test.each([
  [100, 0, 0],
  [2000, 4 * (2000 - 1024), 0],
  [20_000, 0, 20_000 - 1024 + 3 * 16_384],
])(
  "a request of %i bytes counts %i more for its connection, and %i on its own",
  (sizeBytes, shared, own) => {
    const { stream, memory, usedBytes } = startStream(() => new Promise(() => {}));
    const overheadBytes = requests("k".repeat(1000)).length - 1000;
    stream.data(requests("k".repeat(Math.max(0, sizeBytes - overheadBytes))));
    expect([memory.requests.sizeBytes - STREAM_BYTES, usedBytes()]).toEqual([
      4096 + shared,
      4096 + shared + own,
    ]);
  },
);

test.each([
  ["KVS.Get", { MinQueryIndex: 5 }, "watch"],
  ["KVS.Get", { MaxQueryTimeMs: 1 }, "watch"],
  ["KVS.Get", { MaxQueryTimeMs: 2 }, "normal"],
  ["KVS.Apply", { MinQueryIndex: 5 }, "normal"],
  ["Operator.Usage", { MinQueryIndex: 5 }, "liveness"],
])("%s with %j waits with the priority %s", (method, wait, priority) => {
  const { stream, block, scheduler } = startStream();
  scheduler.mayStart("normal");
  block(300);
  const add = vi.spyOn(scheduler, "add");
  stream.data(request("a", method, wait));
  expect(add.mock.calls).toMatchObject([[{ priority }]]);
});

test("aborts a call that has waited for the scheduler while its client ended its side", async () => {
  const { clock, peer, stream, block, scheduler } = startStream(
    (_, signal) =>
      new Promise((resolve) => signal.addEventListener("abort", () => resolve(nothing))),
  );
  scheduler.mayStart("normal");
  block(300);
  stream.data(requests("a"));
  stream.ended();
  await clock.run(10);
  expect([peer.replies(), peer.hasEnded]).toEqual([["1"], true]);
});

test("releases the data of a stopped stream, so that its client is not blocked", () => {
  const { peer, stream } = startStream();
  const bytes = Buffer.concat([request("a", "KVS.Unknown"), request("b")]);
  stream.data(bytes);
  stream.data(bytes);
  expect(peer.releasedBytes).toBe(2 * bytes.length);
});

test.each([
  ["an unknown method", "82a353657101ad536572766963654d6574686f64a3412e42c600100000"],
  ["a long header", "81db00100000"],
])("closes the stream after 64 KiB of a request with %s", (_, start) => {
  const { peer, stream } = startStream();
  const bytes = Buffer.concat([Buffer.from(start, "hex")], 65_536);
  stream.data(bytes);
  expect([peer.isDestroyed, peer.releasedBytes]).toEqual([false, bytes.length]);
  stream.data(Uint8Array.of(0));
  expect([peer.isDestroyed, peer.written]).toEqual([true, []]);
});

test("encodes a large reply in portions, before the next one, unless the stream closes", async () => {
  const entry = { ...ZERO_KV_ENTRY, Value: new Uint8Array(10_000) };
  const large = { ...nothing, value: { Entries: Array.from({ length: 1000 }, () => entry) } };
  const { peer, stream, clock, scheduler, replies } = startStream(async ({ Key }) =>
    Key === "large" ? large : nothing,
  );
  const waitForPortions = async (count: number): Promise<void> => {
    for (let left = count; left > 0; left -= 1) await scheduler.wait("normal", "large replies");
  };

  stream.data(requests("large", "small"));
  await waitForPortions(3);
  expect([peer.replies(), replies.hasRoom]).toEqual([[], false]);
  await clock.until(waitForPortions(60));
  expect([peer.replies(), replies.hasRoom]).toEqual([["1", "2"], true]);

  stream.data(request("large"));
  await waitForPortions(3);
  stream.closed();
  await clock.until(waitForPortions(60));
  expect([peer.replies(), replies.hasRoom]).toEqual([["1", "2"], true]);
});
