/**
 * Measures the memory of a server under malicious clients on its RPC port, and the response times of a normal client
 * meanwhile. The server, the attacker and the client are separate processes on loopback addresses. Needs `npx tsc -b`.
 *
 *   node scripts/rpc-hostile.mjs [first address]          default: 127.0.32.100
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";
import { fileURLToPath } from "node:url";
import { StreamMemory } from "../dist/limits/index.js";
import { testMemory } from "../dist/limits/testkit.js";
import { noLogger } from "../dist/platform/index.js";
import { nodePlatform } from "../dist/platform/node/index.js";
import { StreamTransport } from "../dist/raft/index.js";
import { encodeRaftRequest } from "../dist/raft/wire/index.js";
import { DEFAULT_QUERY, ConnectionDispatcher, RpcPool, RpcServer } from "../dist/rpc/index.js";
import { MsgpackWriter } from "../dist/msgpack/index.js";
import { encodeYamuxHeader, writeRpcRequestHeader } from "../dist/rpc/wire/index.js";

const FIRST_ADDRESS = process.env.RPC_HOSTILE ?? process.argv[2] ?? "127.0.32.100";
const PORT = 18_300;
const [, net, last] = /^(.*\.)(\d+)$/.exec(FIRST_ADDRESS);
const addressOf = (number) => `${net}${Number(last) + number}`;
const SERVER = { host: addressOf(0), port: PORT };
/** A server whose name the attacker knows. */
const SERVER_ID = "22222222-2222-4222-8222-222222222222";
const META = { Index: 7, KnownLeader: true, LastContactMs: 0 };
const MEBIBYTE = 2 ** 20;
const mebibytes = (bytes) => `${Math.round(bytes / MEBIBYTE)} MiB`;
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

async function runServer() {
  const { clock, scheduler, network } = nodePlatform();
  const Value = Buffer.alloc(MEBIBYTE, "x");
  const entry = { Value, Flags: 0n, LockIndex: 0, Session: "", CreateIndex: 1, ModifyIndex: 1 };
  const handlers = {
    call: async (_, { Key }) => ({
      value: { Entries: Key === "large" ? [{ Key, ...entry }] : [] },
      meta: META,
    }),
    hooks: {},
  };
  const memory = testMemory();
  const server = new RpcServer({ memory, clock, scheduler, logger: noLogger, handlers });
  const raft = new StreamTransport({
    clock,
    scheduler,
    logger: noLogger,
    self: { id: "self", address: `${SERVER.host}:${SERVER.port}` },
    dial: (_, signal) => network.connect(SERVER, { signal }),
    idAt: () => undefined,
    isKnown: (id) => id === SERVER_ID,
    shortTimeoutMs: 1000,
  });
  raft.serve(async () => ({ kind: "requestVote", term: 1, granted: false }));
  const dispatcher = new ConnectionDispatcher({
    clock,
    logger: noLogger,
    handshakeTimeoutMs: 5000,
    connectionsPerClientMax: 100,
    rpc: (stream, kind, from, onRequest) => server.serve(stream, kind, from, onRequest),
    raft: (stream, from, onRequest) => {
      const own = new StreamMemory(memory, stream, from);
      raft.accept(stream, { from, onRequest, onBuffered: (bytes) => own.add(bytes) });
    },
    snapshot: (stream) => stream.destroy(),
  });
  let open = 0;
  let peakBytes = 0;
  await network.listen(SERVER, (stream, peer) => {
    open += 1;
    stream.once("close", () => (open -= 1));
    dispatcher.accept(stream, peer);
  });
  setInterval(() => (peakBytes = Math.max(peakBytes, process.memoryUsage().rss)), 20);
  process.on("message", (command) => {
    if (command === "resetPeak") peakBytes = 0;
    globalThis.gc?.();
    const rss = process.memoryUsage().rss;
    process.send({
      rss,
      peakBytes: Math.max(peakBytes, rss),
      open,
      buffered: memory.usedBytes("requests") + memory.usedBytes("replies"),
    });
  });
  process.send("ready");
}

/** A normal client: makes up to ten calls per second, one after the other. */
async function runClient() {
  const { clock, scheduler, network } = nodePlatform();
  const dial = (_, signal) => network.connect(SERVER, { signal });
  const pool = new RpcPool({
    memory: testMemory(),
    clock,
    scheduler,
    logger: noLogger,
    datacenter: "dc1",
    dial,
  });
  let latencies = [];
  let failures = 0;
  process.on("message", () => {
    latencies.sort((a, b) => a - b);
    const of = (share) => latencies[Math.floor(share * (latencies.length - 1))] ?? 0;
    process.send({ count: latencies.length, failures, median: of(0.5), worst: of(1) });
    latencies = [];
    failures = 0;
  });
  process.send("ready");
  for (;;) {
    const startedAt = performance.now();
    try {
      const query = { ...DEFAULT_QUERY, Key: "small" };
      await pool.call({ name: "s", address: "s" }, "KVS.Get", query, { timeoutMs: 10_000 });
      latencies.push(performance.now() - startedAt);
    } catch {
      failures += 1;
    }
    await sleep(100);
  }
}

async function runAttacks() {
  const start = async (role, address) => {
    const env = { ...process.env, RPC_HOSTILE: FIRST_ADDRESS, RPC_HOSTILE_ROLE: role, address };
    const execArgv = ["--expose-gc"];
    const child = fork(fileURLToPath(import.meta.url), [], { env, execArgv });
    await once(child, "message");
    return child;
  };
  const query = async (child, command) => {
    child.send(command);
    return (await once(child, "message"))[0];
  };
  const server = await start("server");
  const client = await start("client");
  await sleep(1000);
  console.log(
    "| attack | memory before | peak | after | connections | client: calls, median, worst, failed |",
  );
  console.log("| --- | --: | --: | --: | --: | --- |");
  for (const [name, attack] of ATTACKS) {
    const before = await query(server, "resetPeak");
    await query(client, "report");
    const sockets = [];
    await attack((number, bytes) => dialFrom(sockets, number, bytes), sockets);
    const during = await query(server, "report");
    for (const socket of sockets) socket.destroy();
    const closedAt = performance.now();
    let after = await query(server, "report");
    while (after.open > 1 && performance.now() - closedAt < 20_000) {
      await sleep(100);
      after = await query(server, "report");
    }
    const { count, median, worst, failures } = await query(client, "report");
    console.log(
      `| ${String(name)} | ${mebibytes(before.rss)} | ${mebibytes(during.peakBytes)} | ${mebibytes(after.rss)} ` +
        `| ${Number(during.open)} | ${Number(count)}, ${median.toFixed(1)} ms, ${worst.toFixed(0)} ms, ${Number(failures)} |`,
    );
    if (after.open > 1) console.error(`${String(name)}: ${after.open} connections are still open`);
  }
  server.kill();
  client.kill();
}

/** @param number selects the client's address */
async function dialFrom(sockets, number, bytes) {
  const socket = connect({ ...SERVER, localAddress: addressOf(1 + number) });
  socket.on("error", () => {});
  sockets.push(socket);
  await eventOrClose(socket, "connect");
  if (bytes !== undefined) socket.write(bytes);
  return socket;
}

/** Waits for the event, or until the socket is closed. */
function eventOrClose(socket, event) {
  return new Promise((resolve) => {
    const done = () => {
      socket.off(event, done);
      socket.off("close", done);
      resolve();
    };
    socket.on(event, done);
    socket.on("close", done);
  });
}

function request(Key) {
  const writer = new MsgpackWriter();
  writeRpcRequestHeader(writer, { Seq: 1n, ServiceMethod: "KVS.Get" });
  const key = new MsgpackWriter();
  key.mapHeader(2);
  key.text("Datacenter");
  key.text("dc1");
  key.text("Key");
  key.text(Key);
  return Buffer.concat([writer.finish(), key.finish()]);
}
/** Returns a request that ends before its key of this many bytes. */
const unfinished = (bytes) => {
  const length = Buffer.alloc(5, 0xdb);
  length.writeUInt32BE(bytes, 1);
  return Buffer.concat([request("").subarray(0, -1), length]);
};
function frame(type, flags, streamId, payload = Buffer.alloc(0)) {
  const bytes = Buffer.alloc(12 + payload.length);
  encodeYamuxHeader({ type, flags, streamId, length: payload.length }, bytes, 0);
  bytes.set(payload, 12);
  return bytes;
}

const RAFT_VOTE = encodeRaftRequest({
  kind: "requestVote",
  body: {
    ProtocolVersion: 3,
    ID: Buffer.from(SERVER_ID),
    Addr: Buffer.from("s:8300"),
    Term: 1,
    Candidate: Buffer.from("s:8300"),
    LastLogIndex: 1,
    LastLogTerm: 1,
    LeadershipTransfer: false,
  },
});
/** An AppendEntries request that ends before an entry of 63 MiB. */
const RAFT_APPEND = Buffer.concat([
  Buffer.of(0, 0x81, 0xa7),
  Buffer.from("Entries"),
  Buffer.of(0x91, 0x81, 0xa4),
  Buffer.from("Data"),
  Buffer.of(0xdb, 0x03, 0xf0, 0, 0),
]);
const sendRaftMessage = (start) => async (dial) => {
  for (let i = 0; i < 40; i += 1) {
    const socket = await dial(1, Buffer.concat([Buffer.of(1), ...start, RAFT_APPEND]));
    socket.resume();
    for (let sent = 0; sent < 60 && !socket.destroyed; sent += 1) {
      if (!socket.write(Buffer.alloc(MEBIBYTE))) await eventOrClose(socket, "drain");
    }
  }
  await sleep(2000);
};

const ATTACKS = [
  ["none", () => sleep(3000)],
  [
    "100 connections announce a message of 1 GB",
    async (dial) => {
      const bytes = Buffer.concat([Buffer.of(0), unfinished(1e9)]);
      for (let i = 0; i < 100; i += 1) (await dial(1, bytes)).write(Buffer.alloc(100_000));
      await sleep(2000);
    },
  ],
  [
    "40 connections send 60 MiB of a 63 MiB message",
    async (dial) => {
      const head = Buffer.concat([Buffer.of(0), unfinished(63 * MEBIBYTE)]);
      const piece = Buffer.alloc(MEBIBYTE);
      for (let i = 0; i < 40; i += 1) {
        const socket = await dial(1, head);
        for (let sent = 0; sent < 60 && !socket.destroyed; sent += 1) {
          if (!socket.write(piece)) await eventOrClose(socket, "drain");
        }
      }
      await sleep(2000);
    },
  ],
  ["40 connections send 60 MiB of a Raft message", sendRaftMessage([])],
  [
    "40 connections send 60 MiB of a Raft message after a forged vote request",
    sendRaftMessage([RAFT_VOTE]),
  ],
  [
    "50 connections request 1 MiB on 100 streams each, without reading",
    async (dial) => {
      for (let i = 0; i < 50; i += 1) {
        const frames = [Buffer.of(4)];
        for (let stream = 0; stream < 100; stream += 1) {
          frames.push(frame(0, 1, 2 * stream + 1, request("large")));
        }
        (await dial(1)).pause().write(Buffer.concat(frames));
      }
      await sleep(15_000);
    },
  ],
  [
    "1,000 connections send nothing, and 1,000 only their first byte",
    async (dial) => {
      for (let i = 0; i < 2000; i += 1) {
        await dial(1 + (i % 25), i < 1000 ? undefined : Buffer.of(4));
      }
      await sleep(7000);
    },
  ],
  [
    "1 connection opens 65,536 idle streams",
    async (dial) => {
      const opens = Array.from({ length: 65_536 }, (_, i) => frame(1, 1, 2 * i + 1));
      const socket = await dial(1, Buffer.concat([Buffer.of(4), ...opens]));
      socket.resume();
      await sleep(5000);
    },
  ],
  [
    "20 connections open 65,536 idle streams each",
    async (dial) => {
      const opens = Array.from({ length: 65_536 }, (_, i) => frame(1, 1, 2 * i + 1));
      const bytes = Buffer.concat([Buffer.of(4), ...opens]);
      for (let i = 0; i < 20; i += 1) (await dial(1, bytes)).resume();
      await sleep(10_000);
    },
  ],
];

const role = { server: runServer, client: runClient }[process.env.RPC_HOSTILE_ROLE];
process.on("disconnect", () => process.exit());
await (role ?? runAttacks)();
