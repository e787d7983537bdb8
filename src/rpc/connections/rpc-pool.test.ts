// RPC calls from a pool to a server, over a simulated network.
import type { Duplex } from "node:stream";
import { afterEach, expect, test, vi } from "vitest";
import { RollcallError } from "../../errors/index.ts";
import { testMemory, testMemoryWith } from "../../limits/testkit.ts";
import { ZERO_KV_ENTRY, type DirEntry, type KvsRequest } from "../../model/index.ts";
import { MsgpackWriter } from "../../encoding/msgpack/index.ts";
import { DisposableScope, noLogger, type Clock } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import type { ByteStream, StreamEvents } from "../byte-stream.ts";
import { outcomeOf } from "../call-failure.ts";
import {
  ConnectionDispatcher,
  DEFAULT_QUERY,
  RpcPool,
  RpcServer,
  type RpcHandlers,
} from "../index.ts";
import type { RemoteServer } from "../known-server.ts";
import type { KeyQuery } from "../methods/kv.ts";
import { plaintextRpc } from "./rpc-tls.ts";
import { rpcRequestReader, writeRpcResponseHeader } from "../wire/index.ts";
import { YamuxSession } from "../yamux/yamux-session.ts";

const SERVER = { name: "s1", address: "10.0.0.1:8300" };
const PORT = { host: "10.0.0.1", port: 8300 };
const META = { Index: 7, KnownLeader: true, LastContactMs: 0 };
const nothing = { value: { Entries: [] }, meta: META };
const query = (Key: string, MinQueryIndex = 0): KeyQuery => ({
  ...DEFAULT_QUERY,
  Key,
  MinQueryIndex,
});

let scope = new DisposableScope();
afterEach(async () => {
  await scope[Symbol.asyncDispose]();
  scope = new DisposableScope();
});

type Handler = (method: string, args: never, signal: AbortSignal) => Promise<unknown>;

/** @param serveConnection handles the connections instead of the server */
async function startPool(
  handle: Handler = async () => nothing,
  serveConnection?: (clock: Clock, connection: Duplex) => void,
  serverMemory = testMemoryWith("replies", 64 * 2 ** 20),
  memberCount = 0,
) {
  const { clock, scheduler, network } = simPlatform({ seed: 1 });
  const handlers = {
    call: (method: string, args: never, { signal }: { signal: AbortSignal }) =>
      handle(method, args, signal),
    hooks: {},
  } as unknown as RpcHandlers;
  const logger = noLogger;
  const server = new RpcServer({
    clock,
    scheduler,
    logger,
    handlers,
    memory: serverMemory,
  });
  const dispatcher = new ConnectionDispatcher({
    clock,
    logger,
    handshakeTimeoutMs: 5000,
    connectionsPerClientMax: 100,
    rpc: (stream, kind) => {
      if (serveConnection === undefined) server.serve(stream, kind);
      else serveConnection(clock, stream);
    },
    raft: (stream) => stream.destroy(),
    snapshot: (stream) => stream.destroy(),
    grpc: (stream) => stream.destroy(),
    sendGoAway: (stream) => server.sendGoAway(stream),
    tls: plaintextRpc(network),
  });
  const arrived: Duplex[] = [];
  const listener = await network.listen(PORT, (stream, peer) => {
    arrived.push(stream);
    dispatcher.accept(stream, peer);
  });
  const memory = testMemory();
  /** As results that wait for their encoding on the client. */
  const pause = (): Disposable => {
    const account = memory.open("replies", "client");
    account.grow(memory.poolBytes("replies") / 3);
    return account;
  };
  const pool: RpcPool = new RpcPool({
    memory,
    clock,
    scheduler,
    logger,
    datacenter: "dc1",
    blocking: { maxQueryTimeMs: 600_000, rpcHoldTimeoutMs: 7000 },
    memberCount: () => memberCount,
    dial: (_address, _datacenter, signal) => network.connect(PORT, { signal }),
  });
  scope.use(pool);
  scope.use(listener);
  const call = (key = "k", options = {}) => pool.call(SERVER, "KVS.Get", query(key), options);
  return { clock, scheduler, network, pool, pause, call, arrived, server, dispatcher, listener };
}

const errorOf = (call: Promise<unknown>): Promise<RollcallError> =>
  call.then(
    () => {
      throw new Error("no error");
    },
    (error: RollcallError) => error,
  );

test.each([
  ["a blocking query", 100, 10],
  ["a blocking query", 768, 12],
  ["a blocking query", 50_000, 14],
  ["a read", 50_000, 10],
])("%s among %i agents notices a silent server after %i s", async (kind, memberCount, seconds) => {
  const ignore = (_: Clock, connection: Duplex) => void connection.resume();
  const { clock, pool } = await startPool(undefined, ignore, undefined, memberCount);
  const startedAt = clock.now();
  const watch = errorOf(pool.call(SERVER, "KVS.Get", query("k", 7)));
  await clock.run(1000);
  if (kind === "a read") void errorOf(pool.call(SERVER, "KVS.Get", query("k")));
  expect((await clock.until(watch)).message).toContain("keepalive timeout");
  expect(Math.round((clock.now() - startedAt) / 1000)).toBe(seconds);
});

test("uses one connection for all calls to a server", async () => {
  const { clock, call, arrived } = await startPool();
  const replies = await clock.until(Promise.all(Array.from({ length: 300 }, () => call())));
  expect(replies).toHaveLength(300);
  expect(replies[299]).toEqual(nothing);
  expect(arrived).toHaveLength(1);
});

test.each([
  { program: "Consul", Features: {}, sent: [] },
  { program: "Rollcall", Features: { pv: 1 }, sent: ["Peering.List"] },
])("sends $program no RPC for peerings that it does not have", async ({ Features, sent }) => {
  const methods: string[] = [];
  const { clock, pool } = await startPool(async (method) => {
    methods.push(method);
    throw new RollcallError("net/dial", "failed");
  });
  // Consul gets the call by gRPC, for which this server closes the connection.
  const server = { ...SERVER, tags: { Features } };
  await clock.until(errorOf(pool.call(server, "Peering.List", DEFAULT_QUERY)));
  expect(methods).toEqual(sent);
});

test("thousands of blocking queries leave streams for other calls", async () => {
  const { clock, pool, arrived } = await startPool(
    async (_, { MinQueryIndex }: KeyQuery) => (MinQueryIndex > 0 ? new Promise(() => {}) : nothing),
    undefined,
    testMemoryWith("requests", 2000 * 5120),
  );
  for (let at = 0; at < 3000; at += 1) {
    pool.call(SERVER, "KVS.Get", query(`k${at}`, 1)).catch(() => {});
  }
  await clock.run(1000);
  expect(await clock.until(pool.call(SERVER, "KVS.Get", query("a")))).toEqual(nothing);
  expect(arrived).toHaveLength(2);
});

test("transfers arguments and replies of several megabytes", async () => {
  const Value = Buffer.alloc(5_000_000, "some bytes");
  const entry = { Key: "k", Value, Flags: 0n, LockIndex: 0, Session: "" };
  const DirEnt = { ...entry, CreateIndex: 1, ModifyIndex: 1 };
  let stored: KvsRequest | undefined;
  const { clock, pool, call } = await startPool(async (method, args) => {
    if (method === "KVS.Get") return { value: { Entries: [DirEnt] }, meta: META };
    stored = args;
    return true;
  });
  const args = { Datacenter: "", Op: "set", DirEnt } as const;
  expect(await clock.until(pool.call(SERVER, "KVS.Apply", args))).toBe(true);
  const got = await clock.until(call());
  const hasValue = (entry: DirEntry | undefined): boolean =>
    Value.equals(entry?.Value ?? Buffer.alloc(0));
  expect([stored?.Datacenter, hasValue(stored?.DirEnt), hasValue(got.value.Entries[0])]).toEqual([
    "dc1",
    true,
    true,
  ]);
});

test.each([
  ["No cluster leader", "raft/no-leader"],
  ["rpc error making call: No cluster leader", "raft/no-leader"],
  ["leadership transfer in progress", "raft/no-leader"],
  ["No path to datacenter", "dc/unknown"],
  ["Query not found", "request/not-found"],
  ["Permission denied", "request/forbidden"],
  ["ACL support disabled", "feature/disabled"],
  ["Must provide node", "request/refused"],
])("maps the error %o to %s, and adds a prefix", async (text, code) => {
  const { clock, call, arrived } = await startPool(async (_, { Key }: KeyQuery) => {
    if (Key === "bad") throw new RollcallError("request/bad", text);
    return nothing;
  });
  const error = await clock.until(errorOf(call("bad")));
  expect(error).toMatchObject({ code, message: `rpc error making call: ${text}` });
  expect(outcomeOf(error)).toBeUndefined();
  await clock.until(call());
  expect(arrived).toHaveLength(1);
});

test("reports a refused connection as not sent", async () => {
  const { clock, call, listener } = await startPool();
  await listener[Symbol.asyncDispose]();
  const error = await clock.until(errorOf(call()));
  expect(error).toMatchObject({
    code: "net/dial",
    message: "rpc error getting client: dial tcp 10.0.0.1:8300: connect: connection refused",
  });
  expect(outcomeOf(error)).toBe("not sent");
});

test("stops connecting after 10 s", async () => {
  const { clock, scheduler, pool } = await startPool();
  const slow = new RpcPool({
    memory: testMemory(),
    clock,
    scheduler,
    logger: noLogger,
    datacenter: "dc1",
    dial: (_address, _datacenter, signal) =>
      new Promise((_resolve, reject) => {
        signal.addEventListener("abort", () => reject(signal.reason as Error));
      }),
  });
  scope.use(slow);
  const since = clock.now();
  const error = await clock.until(errorOf(slow.call(SERVER, "Status.Ping", {})));
  expect(clock.now() - since).toBe(10_000);
  expect(error.message).toBe("rpc error getting client: i/o timeout");
  expect(outcomeOf(error)).toBe("not sent");
  await pool[Symbol.asyncDispose]();
});

test("reports an unknown outcome if the connection is lost during a call", async () => {
  const { clock, call, arrived } = await startPool(() => new Promise(() => {}));
  const pending = errorOf(call());
  await clock.run(10);
  arrived[0]?.destroy();
  const error = await clock.until(pending);
  expect(error).toMatchObject({ code: "net/dial", message: "rpc error making call: EOF" });
  expect(outcomeOf(error)).toBe("unknown");
});

test("reconnects after a connection was lost", async () => {
  const { clock, call, arrived } = await startPool();
  await clock.until(call());
  arrived[0]?.destroy();
  await clock.run(10);
  expect(await clock.until(call())).toEqual(nothing);
  expect(arrived).toHaveLength(2);
});

test("reconnects after a go-away from the server, and still receives the last reply", async () => {
  const sessions: YamuxSession[] = [];
  const answers: (() => void)[] = [];
  const { clock, call, arrived } = await startPool(undefined, (own, connection) =>
    sessions.push(serveManually(own, connection, (reply) => answers.push(reply))),
  );
  const first = call();
  await clock.run(10);
  sessions[0]?.goAway();
  await clock.run(10);
  const second = call();
  await clock.run(10);
  expect(arrived).toHaveLength(2);
  for (const answer of answers) answer();
  expect(await clock.until(Promise.all([first, second]))).toEqual([nothing, nothing]);
});

/** Handles blocking queries when the test calls `answer`. */
function answerLater() {
  const waiting: (() => void)[] = [];
  const handle: Handler = (_, { MinQueryIndex }: KeyQuery) =>
    MinQueryIndex === 0
      ? Promise.resolve(nothing)
      : new Promise((resolve) => waiting.push(() => resolve(nothing)));
  return { handle, answer: () => waiting.splice(0).forEach((resolve) => resolve()) };
}

test.each<[who: string, replace: (_: Awaited<ReturnType<typeof startPool>>) => void]>([
  ["the client", ({ pool }) => pool.replaceConnections()],
  ["the server", ({ dispatcher }) => dispatcher.replaceConnections()],
])("if %s replaces its connections, no call fails, and idle ones close", async (_, replace) => {
  const { handle, answer } = answerLater();
  const started = await startPool(handle);
  const { clock, pool, call, arrived } = started;
  await clock.until(call());
  const blocking = pool.call(SERVER, "KVS.Get", query("k", 9));
  await clock.run(10);
  replace(started);
  const during = Array.from({ length: 20 }, () => call());
  expect(await clock.until(Promise.all(during))).toHaveLength(20);
  await clock.until(call());
  expect(arrived.map(({ destroyed }) => destroyed)).toEqual([false, false]);
  answer();
  expect(await clock.until(blocking)).toEqual(nothing);
  await clock.run(10);
  expect(arrived.map(({ destroyed }) => destroyed)).toEqual([true, false]);
  replace(started);
  await clock.run(10);
  await clock.until(call());
  expect(arrived.map(({ destroyed }) => destroyed)).toEqual([true, true, false]);
  const late = errorOf(pool.call(SERVER, "KVS.Get", query("k", 9)));
  await clock.run(10);
  replace(started);
  await clock.run(30_000);
  expect(outcomeOf(await late)).toBe("unknown");
});

test("a server that stops waits 1 s for calls in progress", async () => {
  const { handle, answer } = answerLater();
  const { clock, pool, server, call } = await startPool(handle);
  const drain = async (): Promise<number> => {
    const since = clock.now();
    await clock.until(server.drain());
    return clock.now() - since;
  };
  expect(await drain()).toBe(0);
  const block = () => pool.call(SERVER, "KVS.Get", query("k", 9));
  await clock.until(call());
  expect(await drain()).toBeLessThan(10);
  const first = block();
  await clock.run(10);
  clock.after(300, answer);
  expect(await drain()).toBeLessThan(310);
  expect(await clock.until(first)).toEqual(nothing);
  void block().catch(() => {});
  await clock.run(10);
  expect(await drain()).toBe(1000);
});

test("keeps a connection that cannot be replaced", async () => {
  const { clock, scheduler, network, arrived } = await startPool();
  let dials = 0;
  const pool = new RpcPool({
    memory: testMemory(),
    clock,
    scheduler,
    logger: noLogger,
    datacenter: "dc1",
    dial: async (_address, _datacenter, signal) => {
      dials += 1;
      if (dials === 2) throw new RollcallError("net/dial", "x509: certificate has expired");
      return network.connect(PORT, { signal });
    },
  });
  scope.use(pool);
  const call = () => pool.call(SERVER, "Status.Ping", {});
  await clock.until(call());
  pool.replaceConnections();
  await clock.run(10);
  await clock.until(call());
  expect([dials, arrived.length]).toEqual([2, 1]);
});

test("aborts a call on the server, and no other", async () => {
  const ended: string[] = [];
  const { clock, pool, call, arrived } = await startPool(
    (_, { Key, MinQueryIndex }: KeyQuery, signal) =>
      MinQueryIndex === 0
        ? Promise.resolve(nothing)
        : new Promise((_resolve, reject) => {
            signal.addEventListener("abort", () => {
              ended.push(Key);
              reject(signal.reason as Error);
            });
          }),
  );
  const controller = new AbortController();
  const pending = errorOf(
    pool.call(SERVER, "KVS.Get", query("pending", 9), { signal: controller.signal }),
  );
  const other = errorOf(pool.call(SERVER, "KVS.Get", query("other", 9)));
  await clock.run(10);
  const reason = new RollcallError("request/aborted");
  controller.abort(reason);
  expect(await clock.until(pending)).toBe(reason);
  await clock.run(10);
  expect(ended).toEqual(["pending"]);
  await clock.until(call());
  expect(arrived).toHaveLength(1);
  await pool[Symbol.asyncDispose]();
  expect(outcomeOf(await other)).toBe("unknown");
});

test("aborts a call after its timeout, with an unknown outcome", async () => {
  let isAborted = false;
  const { clock, call } = await startPool(
    (_, _args, signal) =>
      new Promise(() => signal.addEventListener("abort", () => (isAborted = true))),
  );
  const since = clock.now();
  const error = await clock.until(errorOf(call("k", { timeoutMs: 50 })));
  expect(clock.now() - since).toBe(50);
  expect(error.message).toBe("rpc error making call: i/o deadline reached");
  expect(outcomeOf(error)).toBe("unknown");
  await clock.run(10);
  expect(isAborted).toBe(true);
});

test("ends a blocking query that a server with a working connection never answers", async () => {
  const { clock, pool } = await startPool(() => new Promise(() => {}));
  const since = clock.now();
  const args = { ...query("k", 7), MaxQueryTimeMs: 16_000 };
  const error = await clock.until(errorOf(pool.call(SERVER, "KVS.Get", args)), 60_000);
  expect(Math.round((clock.now() - since) / 1000)).toBe(16 + 1 + 7 + 2);
  expect([error.message, outcomeOf(error)]).toEqual([
    "rpc error making call: i/o deadline reached",
    "unknown",
  ]);
});

test("interrupts the calls to a server that may be repeated, and lets other writes finish", async () => {
  let finish = (): void => {};
  const finished = new Promise<boolean>((resolve) => (finish = () => resolve(true)));
  const { clock, pool, call } = await startPool(() => finished);
  const reading = errorOf(call());
  const request: KvsRequest = { Datacenter: "", Op: "set", DirEnt: ZERO_KV_ENTRY };
  const writing = pool.call(SERVER, "KVS.Apply", request);
  await clock.run(100);
  pool.interrupt(SERVER, "replaced");
  expect((await reading).message).toBe("rpc error making call: replaced");
  finish();
  expect(await clock.until(writing)).toBe(true);
});

test("does not connect for an aborted call", async () => {
  const { call, arrived } = await startPool();
  const reason = new RollcallError("request/aborted");
  expect(await errorOf(call("k", { signal: AbortSignal.abort(reason) }))).toBe(reason);
  expect(arrived).toHaveLength(0);
});

test("keeps connecting for other calls if one is aborted", async () => {
  const { clock, call, arrived } = await startPool();
  const controller = new AbortController();
  const first = errorOf(call("k", { signal: controller.signal }));
  const second = call();
  const reason = new RollcallError("request/aborted");
  controller.abort(reason);
  expect(await first).toBe(reason);
  expect(await clock.until(second)).toEqual(nothing);
  expect(arrived).toHaveLength(1);
});

test("closes a connection that was unused for 2 minutes", async () => {
  let finish = (): void => {};
  const { clock, pool, call, arrived } = await startPool((_, { Key }: KeyQuery) =>
    Key === "k"
      ? Promise.resolve(nothing)
      : new Promise((resolve) => (finish = () => resolve(nothing))),
  );
  await clock.until(call());
  await clock.run(119_000);
  expect(arrived[0]?.destroyed).toBe(false);
  const pending = call("pending");
  await clock.run(500_000);
  expect(arrived[0]?.destroyed).toBe(false);
  finish();
  await clock.until(pending);
  await clock.run(119_000);
  expect(arrived[0]?.destroyed).toBe(false);
  await clock.run(2000);
  expect(arrived[0]?.destroyed).toBe(true);
  await pool[Symbol.asyncDispose]();
  expect(clock.timerCount).toBe(0);
});

test("reuses streams, and closes surplus ones", { tags: "ci" }, async () => {
  const streams = new Set<StreamEvents>();
  let opened = 0;
  const { clock, call } = await startPool(undefined, (own, connection) =>
    serveManually(
      own,
      connection,
      (answer) => answer(),
      (stream, isOpen) => {
        if (isOpen) opened += 1;
        if (isOpen) streams.add(stream);
        else streams.delete(stream);
      },
    ),
  );
  for (let i = 0; i < 5; i += 1) await clock.until(call());
  expect(opened).toBe(1);
  await clock.until(Promise.all(Array.from({ length: 600 }, () => call())));
  await clock.run(10);
  expect(opened).toBe(600);
  expect(streams.size).toBe(512);
  // Repeated batches of calls open no more streams than one batch needs.
  for (let times = 0; times < 100; times += 1) {
    await clock.until(Promise.all(Array.from({ length: 200 }, () => call())));
    await clock.run(300);
  }
  expect(opened).toBe(600);
  expect(streams.size).toBe(200);
  await clock.run(10_000);
  expect(streams.size).toBe(32);
});

test.each<[string, (seq: bigint) => Uint8Array]>([
  ["a reply to another call", (seq) => response(seq + 1n)],
  ["an invalid reply", () => Buffer.from("c1", "hex")],
  ["a reply of another type", (seq) => Buffer.concat([responseHeader(seq), Buffer.of(5)])],
])("reports an unknown outcome after %s, and closes the stream", async (_, reply) => {
  let isOpen = true;
  const { clock, call } = await startPool(undefined, (own, connection) =>
    serveManually(
      own,
      connection,
      (answer) => answer(),
      (_stream, is) => (isOpen = is),
      reply,
    ),
  );
  const error = await clock.until(errorOf(call()));
  expect(outcomeOf(error)).toBe("unknown");
  await clock.run(10);
  expect(isOpen).toBe(false);
});

test("refuses a reply of 1 GB at its first bytes", async () => {
  const reply = (): Uint8Array => Buffer.from("db40000000", "hex");
  const { clock, call } = await startPool(undefined, (own, connection) =>
    serveManually(own, connection, (answer) => answer(), undefined, reply),
  );
  expect((await clock.until(errorOf(call()))).message).toContain("(limit: reply_size)");
});

test("rejects calls after it is disposed", async () => {
  const { pool, call, arrived } = await startPool();
  await pool[Symbol.asyncDispose]();
  const error = await errorOf(call());
  expect(outcomeOf(error)).toBe("not sent");
  expect(arrived).toHaveLength(0);
});

test("rejects pending calls when the server is disposed", async () => {
  const { clock, call, server } = await startPool(() => new Promise(() => {}));
  const pending = errorOf(call());
  await clock.run(10);
  server[Symbol.dispose]();
  expect(outcomeOf(await clock.until(pending))).toBe("unknown");
});

test("accepts calls on a plain connection", async () => {
  const { clock, network } = await startPool();
  const connection = await clock.until(
    network.connect(PORT, { signal: new AbortController().signal }),
  );
  const received: Buffer[] = [];
  connection.on("data", (chunk: Buffer) => received.push(chunk));
  const ping = Buffer.from(
    "0082a353657101ad536572766963654d6574686f64ab5374617475732e50696e6780",
    "hex",
  );
  connection.write(ping);
  connection.write(ping.subarray(1));
  await clock.run(10);
  const pong = "83a54572726f72a0a353657101ad536572766963654d6574686f64ab5374617475732e50696e6780";
  expect(Buffer.concat(received).toString("hex")).toBe(pong + pong);
  connection.end();
  await clock.run(10);
  expect(connection.destroyed).toBe(true);
});

function responseHeader(Seq: bigint): Uint8Array {
  const writer = new MsgpackWriter();
  writeRpcResponseHeader(writer, { Error: "", Seq, ServiceMethod: "KVS.Get" });
  return writer.finish();
}
function response(seq: bigint): Uint8Array {
  const meta = "84b0436f6e73697374656e63794c6576656ca0a5496e64657807ab4b6e6f776e4c6561646572c3";
  return Buffer.concat([
    responseHeader(seq),
    Buffer.from(`${meta}ab4c617374436f6e7461637400`, "hex"),
  ]);
}

/** A server whose replies are controlled by the test. */
function serveManually(
  clock: Clock,
  connection: Duplex,
  onRequest: (answer: () => void) => void,
  streams: (stream: StreamEvents, isOpen: boolean) => void = () => {},
  reply: (seq: bigint) => Uint8Array = response,
): YamuxSession {
  return new YamuxSession(connection, {
    clock,
    role: "acceptor",
    accept: (stream) => {
      const reader = rpcRequestReader();
      const events: StreamEvents = {
        data: (bytes) => {
          reader.add(bytes);
          stream.release(bytes.length);
          for (let call = reader.take(); call !== undefined; call = reader.take()) {
            const { Seq } = call.header;
            onRequest(() => stream.write(reply(Seq)));
          }
        },
        ended: () => {
          stream.end();
        },
        drained: () => {},
        closed: () => streams(events, false),
      };
      streams(events, true);
      return events;
    },
  });
}

test("a short reply with thousands of values waits during a pause, like a long one", async () => {
  const Keys = Array.from({ length: 5000 }, () => "");
  const { clock, pool, pause } = await startPool(async () => ({ value: { Keys }, meta: META }));
  const paused = pause();
  let isReceived = false;
  const args = { ...DEFAULT_QUERY, Prefix: "", Seperator: "" };
  const reply = pool.call(SERVER, "KVS.ListKeys", args).finally(() => (isReceived = true));
  await clock.run(100);
  expect(isReceived).toBe(false);
  paused[Symbol.dispose]();
  expect((await clock.until(reply)).value.Keys).toHaveLength(5000);
});

test.each([
  ["different results", true, 5],
  ["one result", false, 0],
])(
  "a server limits the memory of unread replies with %s",
  { tags: "ci" },
  async (_, isCopied, refusedCount) => {
    const value = { Entries: [{ ...ZERO_KV_ENTRY, Key: "k", Value: new Uint8Array(5 * 2 ** 20) }] };
    const { clock, pause, call } = await startPool(async () => ({
      value: isCopied ? { ...value } : value,
      meta: META,
    }));
    const paused = pause();
    const codes: string[] = [];
    const calls = Array.from({ length: 17 }, () =>
      call().then(
        () => {},
        (error: RollcallError) => codes.push(error.code),
      ),
    );
    await clock.run(100);
    paused[Symbol.dispose]();
    await clock.until(Promise.all(calls));
    expect(codes).toEqual(Array<string>(refusedCount).fill("request/overloaded"));
  },
);

test("beyond 32 calls, blocking queries use a second connection, and other calls do not", async () => {
  const { clock, pool, arrived } = await startPool(() => new Promise(() => {}));
  const connectionsAfter = async (count: number, minIndex: number): Promise<number> => {
    for (let at = 0; at < count; at += 1) {
      void errorOf(pool.call(SERVER, "KVS.Get", query("k", minIndex)));
    }
    await clock.run(100);
    return arrived.length;
  };
  expect([
    await connectionsAfter(32, 7),
    await connectionsAfter(1, 0),
    await connectionsAfter(40, 7),
  ]).toEqual([1, 1, 2]);
});

test("logs why it has lost a connection", async () => {
  using debug = vi.spyOn(noLogger, "debug");
  const { clock, call } = await startPool(undefined, (_, connection) => void connection.resume());
  await clock.until(errorOf(call()));
  expect(debug).toHaveBeenCalledWith("RPC connection closed", { error: "keepalive timeout" });
});

test("a server that stops does not wait once its last client has disconnected", async () => {
  const { clock, call, server } = await startPool();
  await clock.until(call());
  await expect(clock.until(server.drain(), 500)).resolves.toBeUndefined();
});

test("uses another connection for bulk replies, and for a server with a new address", async () => {
  const { clock, pool, call, arrived } = await startPool();
  await clock.until(call());
  const bulk = pool.call(SERVER, "KVS.List", query("k"));
  await clock.until(bulk.catch(() => {}));
  await clock.until(call());
  expect(arrived).toHaveLength(2);
  await clock.until(pool.call({ ...SERVER, address: "10.0.0.9:8300" }, "KVS.Get", query("k")));
  expect(arrived).toHaveLength(3);
});

test("fails the calls to a suspected server that does not respond within 2 s", async () => {
  const { clock, pool, call } = await startPool(undefined, (_, connection) => connection.resume());
  const failure = errorOf(call());
  await clock.run(100);
  pool.closeIfSilent(SERVER, "suspected");
  expect((await clock.until(failure, 2000)).message).toContain("suspected");
});

const DISTANT = { ...SERVER, datacenter: "dc2" };

test.each([
  ["shares a connection within", SERVER, 1],
  ["has another connection outside of", DISTANT, 2],
])("a blocking query of the catalog %s the datacenter", async (_name, server, count) => {
  const { clock, pool, arrived } = await startPool(() => new Promise(() => {}));
  const watch = { ...DEFAULT_QUERY, MinQueryIndex: 1, Node: "n" };
  pool.call(server, "Health.NodeChecks", watch).catch(() => {});
  pool.call(server, "KVS.Get", query("k", 1)).catch(() => {});
  await clock.run(100);
  expect(arrived).toHaveLength(count);
});

test("only a last resort waits 30 s for a silent datacenter, and new calls connect again", async () => {
  const { clock, pool, arrived } = await startPool(undefined, (_, connection) => {
    connection.resume();
  });
  const startedAt = clock.now();
  const call = (isLastResort: boolean) =>
    errorOf(pool.call(DISTANT, "KVS.Get", query("k"), { isLastResort })).then(() =>
      Math.round((clock.now() - startedAt) / 1000),
    );
  const last = call(true);
  expect(await clock.until(call(false))).toBe(10);
  expect(await clock.until(call(false))).toBe(20);
  expect(arrived).toHaveLength(2);
  expect(await clock.until(last)).toBe(30);
});

/** Reads keys whose replies begin and never end, and counts the calls on each connection. */
async function startLongReplies(server: RemoteServer, keys: string, index: number) {
  const counts: number[] = [];
  const { clock, pool, arrived } = await startPool(undefined, (ownClock, connection) => {
    const at = counts.push(0) - 1;
    const accept = (stream: ByteStream): StreamEvents => {
      counts[at] = (counts[at] ?? 0) + 1;
      const beginMap = () => void stream.write(Uint8Array.of(0x83));
      return { data: beginMap, ended: () => {}, drained: () => {}, closed: () => {} };
    };
    scope.use(new YamuxSession(connection, { clock: ownClock, role: "acceptor", accept }));
  });
  for (const key of keys.split(" ")) {
    pool.call(server, "KVS.Get", query(`${key}/value`, index)).catch(() => {});
    await clock.run(100);
  }
  return { clock, counts, arrived };
}

test.each([
  ["avoids a long reply from another datacenter, once it can", DISTANT, "a b b b", 0, [2, 2]],
  ["follows a long reply about the same subject", DISTANT, "a a a", 0, [3]],
  ["waits if three connections have long replies", DISTANT, "a b c d e f g", 0, [5, 1, 1]],
  ["follows a long reply within the datacenter", SERVER, "a b b", 0, [3]],
  ["that blocks follows a long reply", DISTANT, "a b b", 1, [3]],
])("a call %s", async (_name, server, keys, index, counts) => {
  expect((await startLongReplies(server, keys, index)).counts).toEqual(counts);
});

test("sends the type of a further connection at once, before the handshake timeout", async () => {
  expect((await startLongReplies(DISTANT, "a b", 0)).counts).toEqual([2, 0]);
});

test("closes a connection that it has opened beside a long reply, and never used", async () => {
  const { clock, arrived } = await startLongReplies(DISTANT, "a b", 0);
  await clock.run(121_000);
  expect(arrived.map(({ destroyed }) => destroyed)).toEqual([false, true]);
});

test.for([
  ["no method of Rollcall to Consul", {}, 0],
  [
    "these methods to a development agent, which has Consul's features",
    { RollcallVersion: "1.3.0" },
    2,
  ],
] as const)("sends %s", async ([, own, expectedCount]) => {
  let callCount = 0;
  const { clock, pool } = await startPool(async (method) => {
    callCount += 1;
    throw new RollcallError("request/refused", `rpc: can't find method ${method}`);
  });
  const server = { ...SERVER, tags: { Version: "1.16.4", Features: {}, ...own } };
  const args = { Datacenter: "dc1" };

  await clock.until(pool.call(server, "Operator.Storage", args));
  // With this prefix, the agent that has sent the call knows that only the leader lacks the method.
  await expect(clock.until(pool.call(server, "Operator.Replications", args))).rejects.toThrow(
    "rpc error making call: rpc: can't find method Operator.Replications",
  );
  expect(callCount).toBe(expectedCount);
});

test("never repeats the variant of a method under its plain name", async () => {
  const methods: string[] = [];
  const { clock, pool } = await startPool(async (method, args) => {
    methods.push(`${method} ${"hasExpiry" in args}`);
    throw new RollcallError("request/refused", `rpc: can't find method ${method}`);
  });
  const args = { Datacenter: "dc1", Ops: [], hasExpiry: true };
  await expect(clock.until(pool.call(SERVER, "Txn.Apply", args))).rejects.toThrow(
    "Txn.ApplyExpiring: upgrade the servers first",
  );
  expect(methods).toEqual(["Txn.Apply true"]);
});

test.for([
  ["once if it lacks the method", "", 1],
  ["each time if it has only forwarded the call", "rpc error making call: ", 3],
] as const)("a server is asked %s", async ([, prefix, expectedCount]) => {
  let callCount = 0;
  const { clock, pool } = await startPool(async (method) => {
    callCount += 1;
    throw new RollcallError("request/refused", `${prefix}rpc: can't find method ${method}`);
  });

  for (let count = 0; count < 3; count += 1) {
    const usage = await clock.until(pool.call(SERVER, "Operator.Storage", { Datacenter: "dc1" }));
    expect(usage).toEqual({ SizeBytes: 0, QuotaBytes: 0 });
  }
  expect(callCount).toBe(expectedCount);
});
