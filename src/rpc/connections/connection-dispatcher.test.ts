import { PassThrough, type Duplex } from "node:stream";
import { expect, test } from "vitest";
import type { Logger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import {
  CONNECTION_TYPE,
  ConnectionDispatcher,
  negotiateType,
  prefaceOf,
  type ConnectionDispatcherOptions,
} from "./connection-dispatcher.ts";
import { plaintextRpc } from "./rpc-tls.ts";

const PORT = { host: "10.0.0.1", port: 8300 };

async function startDispatcher({
  connectionsPerClientMax = 100,
  tls,
}: Partial<Pick<ConnectionDispatcherOptions, "connectionsPerClientMax" | "tls">> = {}) {
  const { clock, network } = simPlatform({ seed: 1 });
  const seen: string[] = [];
  const logged: string[] = [];
  const log = (message: string): void => void logged.push(message);
  const logger = { warn: log, error: log } as unknown as Logger;
  const handler = (what: string) => (stream: Duplex, kind?: string, onRequest?: () => void) => {
    let text = "";
    stream.on("data", (chunk: Buffer) => {
      text += chunk.toString();
      onRequest?.();
    });
    stream.on("end", () => seen.push([what, kind, text].filter((part) => part).join(" ")));
  };
  const dispatcher = new ConnectionDispatcher({
    clock,
    logger,
    handshakeTimeoutMs: 5000,
    connectionsPerClientMax,
    rpc: (stream, kind, _from, onRequest) => handler("rpc")(stream, kind, onRequest),
    raft: handler("raft"),
    snapshot: handler("snapshot"),
    grpc: handler("grpc"),
    sendGoAway: () => seen.push("go away"),
    tls: tls ?? plaintextRpc(network),
  });
  await network.listen(PORT, (stream, peer) => dispatcher.accept(stream, peer));
  const dialed: Duplex[] = [];
  const dial = async (from = network): Promise<Duplex> => {
    const stream = await clock.until(from.connect(PORT, { signal: new AbortController().signal }));
    dialed.push(stream);
    stream.on("data", () => {});
    return stream;
  };
  const isOpen = (stream: Duplex): boolean => !stream.readableEnded && !stream.destroyed;
  return { clock, network, seen, logged, dial, isOpen, dispatcher };
}

test.each([
  [0, "rpc plain"],
  [4, "rpc multiplexed"],
  [1, "raft 10.0.0.1"],
  [5, "snapshot 10.0.0.1"],
  [8, "grpc 10.0.0.1"],
])("dispatches %i to %s, with all data after it", async (first, what) => {
  const { clock, dial, seen } = await startDispatcher();
  const stream = await dial();
  stream.write(Buffer.from([first, 0x61]));
  await clock.run(10);
  stream.write("bc");
  await clock.run(6000);
  stream.end();
  await clock.run(10);
  expect(seen).toEqual([`${what} abc`]);
});

test.each([
  [2, "unrecognized RPC byte"],
  [6, "unrecognized RPC byte"],
  [9, "unrecognized RPC byte"],
])("disconnects a client that sends %i: %s", async (first, why) => {
  const { clock, dial, isOpen, logged } = await startDispatcher();
  const stream = await dial();
  stream.write(Buffer.from([first]));
  await clock.run(10);
  expect(isOpen(stream)).toBe(false);
  expect(logged).toEqual([why]);
});

/** The simulated network has no TLS: both sides see plaintext. */
const tlsOf = (
  isRequired: boolean,
  isServer = true,
  protocol = "",
): ConnectionDispatcherOptions["tls"] => ({
  isRequired,
  logPlaintext: () => {},
  accept: async (stream) => ({ stream, isServer, protocol }),
  acceptNewClient: async (stream) => stream,
});

test("after 3, performs the TLS handshake, and dispatches the connection by its next byte", async () => {
  const { clock, dial, seen } = await startDispatcher({ tls: tlsOf(true) });
  const stream = await dial();
  stream.write(Buffer.from([3, 4, 0x61]));
  await clock.run(10);
  stream.end("bc");
  await clock.run(10);
  expect(seen).toEqual(["rpc multiplexed abc"]);
});

test.each([
  ["consul/rpc-grpc", true, ["grpc 10.0.0.1 \x16a"]],
  ["consul/rpc-multi", false, ["rpc multiplexed \x16a"]],
  ["consul/raft", true, ["raft 10.0.0.1 \x16a"]],
  ["consul/raft", false, []],
  ["", true, []],
])(
  "dispatches a connection that starts with TLS by its protocol %j (of a server: %s)",
  async (protocol, isServer, expected) => {
    const { clock, dial, seen } = await startDispatcher({ tls: tlsOf(true, isServer, protocol) });
    const stream = await dial();
    stream.end("\x16a");
    await clock.run(10);
    expect(seen).toEqual(expected);
  },
);

test("after 7, accepts only the calls of new clients", async () => {
  const { clock, dial, seen } = await startDispatcher({ tls: tlsOf(true) });
  const stream = await dial();
  stream.end(Buffer.from([7, 0x61]));
  await clock.run(10);
  expect(seen).toEqual(["rpc new-client a"]);
});

test.each([
  ["TLS inside TLS", [3, 3], ["unrecognized RPC byte"]],
  ["plaintext if TLS is required", [4, 0], []],
  ["Raft without TLS if it is required", [1], []],
])("refuses %s", async (_, bytes, why) => {
  const { clock, dial, isOpen, logged, seen } = await startDispatcher({ tls: tlsOf(true) });
  const stream = await dial();
  stream.write(Buffer.from(bytes));
  await clock.run(10);
  expect(isOpen(stream)).toBe(false);
  expect(logged).toEqual(why);
  expect(seen).toEqual([]);
});

test("accepts Raft over TLS only from servers", async () => {
  const raftFrom = async (isServer: boolean): Promise<unknown> => {
    const { clock, dial, logged, seen } = await startDispatcher({ tls: tlsOf(true, isServer) });
    const stream = await dial();
    stream.end(Buffer.from([3, 1, 0x61]));
    await clock.run(10);
    return [seen, logged];
  };
  expect(await raftFrom(true)).toEqual([["raft 10.0.0.1 a"], []]);
  const refusal = "Raft connection refused: the certificate is not a server certificate";
  expect(await raftFrom(false)).toEqual([[], [refusal]]);
});

test("disconnects a client that sends nothing after the TLS handshake for 5 s", async () => {
  const { clock, dial, isOpen } = await startDispatcher({ tls: tlsOf(false) });
  const stream = await dial();
  stream.write(Buffer.from([3]));
  await clock.run(4999);
  expect(isOpen(stream)).toBe(true);
  await clock.run(10);
  expect(isOpen(stream)).toBe(false);
});

test("disconnects a client that sends nothing for 5 s", async () => {
  const { clock, dial, isOpen, logged } = await startDispatcher();
  const stream = await dial();
  await clock.run(4990);
  expect(isOpen(stream)).toBe(true);
  await clock.run(20);
  expect(isOpen(stream)).toBe(false);
  expect(logged).toEqual(["connection closed: no data received before the handshake timeout"]);
});

test("removes the timer of a client that disconnects without sending anything", async () => {
  const { clock, dial } = await startDispatcher();
  (await dial()).destroy();
  await clock.run(10);
  expect(clock.timerCount).toBe(0);
});

test("allows 100 connections per client", async () => {
  const { clock, network, dial, isOpen, logged } = await startDispatcher();
  const client = network.at("10.0.0.2");
  const streams: Duplex[] = [];
  for (let i = 0; i < 101; i += 1) {
    const stream = await dial(client);
    stream.write(Buffer.from([4, 0x61]));
    await clock.run(1);
    streams.push(stream);
  }
  await clock.run(10);
  expect(streams.map(isOpen)).toEqual([...Array.from({ length: 100 }, () => true), false]);
  expect(logged).toEqual(["connection refused: too many connections"]);
  // Other clients are not affected.
  const other = await dial(network.at("10.0.0.3"));
  await clock.run(10);
  expect(isOpen(other)).toBe(true);
  streams[0]?.destroy();
  await clock.run(10);
  const again = await dial(client);
  await clock.run(10);
  expect(isOpen(again)).toBe(true);
});

test.each([
  ["nothing", []],
  ["only their first byte", [4]],
])("connections that have sent %s make room for new ones, oldest first", async (_, sent) => {
  const { clock, network, dial, isOpen, logged } = await startDispatcher();
  const client = network.at("10.0.0.2");
  const used = await dial(client);
  used.write(Buffer.from([4, 0x61]));
  const idle: Duplex[] = [];
  for (let i = 0; i < 99; i += 1) {
    const stream = await dial(client);
    stream.write(Buffer.from(sent));
    await clock.run(1);
    idle.push(stream);
  }
  const other = await dial(network.at("10.0.0.3"));
  const agents = [await dial(client), await dial(client)];
  await clock.run(10);
  expect([used, other, ...agents].every(isOpen)).toBe(true);
  expect(idle.map(isOpen)).toEqual(idle.map((_stream, at) => at >= 2));
  expect(logged).toEqual(Array(2).fill("idle connection closed: too many connections"));
});

test("does not limit connections if the limit is 0", async () => {
  const { clock, dial, isOpen } = await startDispatcher({ connectionsPerClientMax: 0 });
  const streams: Duplex[] = [];
  for (let i = 0; i < 150; i += 1) streams.push(await dial());
  await clock.run(10);
  expect(streams.every(isOpen)).toBe(true);
});

test("closes all connections when it is disposed", async () => {
  const { clock, dial, isOpen, dispatcher } = await startDispatcher();
  const streams = [await dial(), await dial()];
  streams[0]?.write(Buffer.from([4]));
  await clock.run(10);
  dispatcher[Symbol.dispose]();
  await clock.run(10);
  expect(streams.some(isOpen)).toBe(false);
  expect(clock.timerCount).toBe(0);
});

test("replaces connections in groups, and gives each 30 s for its calls in progress", async () => {
  const { clock, dial, isOpen, dispatcher, seen } = await startDispatcher({ tls: tlsOf(false) });
  const old = await Promise.all(Array.from({ length: 25 }, () => dial()));
  for (const stream of old) stream.write(Buffer.from([4, 0x61]));
  await clock.run(10);
  dispatcher.replaceConnections();
  const later = await dial();
  later.write(Buffer.from([4, 0x61]));
  expect(seen).toEqual(Array(10).fill("go away"));
  await clock.run(250);
  expect(seen).toEqual(Array(25).fill("go away"));
  await clock.run(29_700);
  expect(old.every(isOpen)).toBe(true);
  await clock.run(300);
  expect([old.some(isOpen), isOpen(later)]).toEqual([false, true]);
});

test("a connection whose type was negotiated in its handshake has no first byte", async () => {
  const protocols: string[] = [];
  const stream = await negotiateType(
    CONNECTION_TYPE.raft,
    async (protocol) => (protocols.push(protocol), new PassThrough()),
  );
  expect([protocols, [...prefaceOf(stream, CONNECTION_TYPE.raft)]]).toEqual([["consul/raft"], []]);
});
