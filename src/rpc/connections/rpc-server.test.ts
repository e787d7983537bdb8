import type { Duplex } from "node:stream";
import { expect, test } from "vitest";
import { testMemory, testMemoryWith } from "../../limits/testkit.ts";
import { noLogger, type LogFields } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { CONNECTION_TYPE, ConnectionDispatcher } from "./connection-dispatcher.ts";
import type { RpcHandlers } from "../methods/table.ts";
import { RpcServer, type StreamKind } from "./rpc-server.ts";
import { encodeAny } from "../testkit.ts";
import { YamuxSession } from "../yamux/yamux-session.ts";

const PORT = { host: "10.0.0.1", port: 8300 };
const MEBIBYTE = 1024 * 1024;
const PING = Buffer.from(
  "82a353657101ad536572766963654d6574686f64ab5374617475732e50696e6780",
  "hex",
);
/** A request of KVS.Get that ends before its key of 40 MiB. */
const UNFINISHED = Buffer.from(
  "82a353657101ad536572766963654d6574686f64a74b56532e47657481a34b6579db02800000",
  "hex",
);

async function startServer(kind: StreamKind = "plain", poolBytes = 8 * MEBIBYTE) {
  const { clock, scheduler, network } = simPlatform({ seed: 1 });
  const warnings: string[] = [];
  const warn = (_: string, fields?: LogFields): void =>
    void warnings.push(String(fields?.["limit"]));
  const memory = testMemoryWith("requests", poolBytes, { ...noLogger, warn });
  const server = new RpcServer({
    clock,
    scheduler,
    logger: noLogger,
    // Calls never end.
    handlers: { call: () => new Promise(() => {}) } as unknown as RpcHandlers,
    memory,
  });
  await network.listen(PORT, (stream) => server.serve(stream, kind));
  const dial = async (): Promise<Duplex> => {
    const stream = await clock.until(
      network.connect(PORT, { signal: new AbortController().signal }),
    );
    stream.on("data", () => {});
    return stream;
  };
  const send = async (stream: Duplex, bytes: Uint8Array): Promise<void> => {
    stream.write(bytes);
    await clock.run(1);
  };
  return { clock, server, memory, dial, send, warnings };
}
const isOpen = (stream: Duplex): boolean => !stream.readableEnded && !stream.destroyed;

test("closes the connection that uses the most memory, and serves the others", async () => {
  const { clock, memory, dial, send, warnings } = await startServer();
  const peers = [await dial(), await dial(), await dial()];
  for (const peer of peers) await send(peer, UNFINISHED);
  const [first, second, third] = peers;
  await send(first as Duplex, Buffer.alloc(MEBIBYTE));
  await send(third as Duplex, Buffer.alloc(MEBIBYTE));
  for (let i = 0; i < 12 && isOpen(second as Duplex); i += 1) {
    await send(second as Duplex, Buffer.alloc(MEBIBYTE));
    expect(memory.usedBytes("requests")).toBeLessThanOrEqual(8 * MEBIBYTE);
  }
  expect(peers.map(isOpen)).toEqual([true, false, true]);
  expect(warnings).toEqual(["memory_requests"]);
  const other = await dial();
  let answer = "";
  other.on("data", (chunk: Buffer) => (answer += chunk.toString("latin1")));
  await send(other, PING);
  expect(answer).toContain("Status.Ping");
  for (const peer of [...peers, other]) peer.destroy();
  await clock.run(10);
  expect(memory.usedBytes("requests")).toBe(0);
});

test("counts the decoded arguments of calls that wait", async () => {
  const { memory, dial, send } = await startServer();
  const registration = (count: number): Uint8Array =>
    Buffer.concat([
      encodeAny({ Seq: 1, ServiceMethod: "Catalog.Register" }),
      encodeAny({
        Service: { Proxy: { Config: { a: Array.from({ length: count }, () => ({})) } } },
      }),
    ]);
  const peers = [await dial(), await dial()];
  await send(peers[0] as Duplex, registration(10_000));
  expect(memory.usedBytes("requests")).toBeGreaterThan(2 * MEBIBYTE);
  let answer = "";
  peers[1]?.on("data", (chunk: Buffer) => (answer += chunk.toString("latin1")));
  await send(peers[1] as Duplex, registration(15_000));
  expect(answer).toContain("(limit: memory_requests)");
});

test.each([
  [
    "of an unknown method",
    Buffer.from(UNFINISHED.toString("latin1").replace("Get", "Got"), "latin1"),
  ],
  ["without a header", Buffer.from("82a353657101ad536572766963654d6574686f64db02800000", "hex")],
])("closes a connection with a large request %s", async (_, start) => {
  const { dial, send } = await startServer();
  const stream = await dial();
  await send(stream, start);
  await send(stream, Buffer.alloc(60_000));
  expect(isOpen(stream)).toBe(true);
  await send(stream, Buffer.alloc(10_000));
  expect(isOpen(stream)).toBe(false);
});

test("refuses the calls and then the streams of a client that has too many, and keeps its connection", async () => {
  // Room for the connection, ten calls with their streams, and two further streams.
  const { clock, dial, warnings } = await startServer("multiplexed", 8192 + 10 * 5200 + 2 * 1024);
  const connection = await dial();
  using session = new YamuxSession(connection, { clock, role: "dialer" });
  const refused: string[] = [];
  for (let count = 1; count <= 14; count += 1) {
    const data = (bytes: Uint8Array): void =>
      void refused.push(`${count}: ${/limit: \w+/.exec(String(Buffer.from(bytes)))?.[0]}`);
    const closed = (error: Error | undefined): void =>
      void refused.push(`${count}: ${error?.message}`);
    const stream = session.open({ data, ended: () => {}, drained: () => {}, closed });
    stream.write(
      Buffer.concat([encodeAny({ Seq: 1, ServiceMethod: "KVS.Get" }), encodeAny({ Key: "a" })]),
    );
    await clock.run(10);
  }
  expect(refused).toEqual([
    "11: limit: memory_requests",
    "12: limit: memory_requests",
    "13: stream reset",
    "14: stream reset",
  ]);
  expect([isOpen(connection), warnings]).toEqual([true, ["memory_requests"]]);
});

test("closes all connections, and rejects new ones, after it is disposed", async () => {
  const { clock, server, dial } = await startServer();
  const before = await dial();
  await clock.run(1);
  server[Symbol.dispose]();
  const after = await dial();
  await clock.run(10);
  expect([isOpen(before), isOpen(after)]).toEqual([false, false]);
  expect(clock.timerCount).toBe(0);
});

test.each([
  ["a server", "10.0.0.7"],
  ["a client", "10.0.0.2"],
])("a call with an origin and the certificate of %s has the source %s", async (owner, source) => {
  const { clock, scheduler, network } = simPlatform({ seed: 1 });
  const sources: string[] = [];
  const handlers = {
    isServerAddress: () => true,
    refusalOf: (_name, _rate, caller) => void sources.push(caller.source),
    call: () => new Promise(() => {}),
  } satisfies Partial<RpcHandlers> as unknown as RpcHandlers;
  const shared = { clock, logger: noLogger };
  using server = new RpcServer({ ...shared, scheduler, handlers, memory: testMemory() });
  using dispatcher = new ConnectionDispatcher({
    ...shared,
    handshakeTimeoutMs: 5000,
    connectionsPerClientMax: 0,
    tls: {
      isRequired: true,
      logPlaintext: () => {},
      accept: async (stream) => ({ stream, isServer: owner === "a server", protocol: "" }),
      acceptNewClient: async () => undefined,
    },
    rpc: (...connection) => server.serve(...connection),
    raft: () => {},
    snapshot: () => {},
    grpc: () => {},
    sendGoAway: () => {},
  });
  await network.listen(PORT, (stream, peer) => dispatcher.accept(stream, peer));
  const { signal } = new AbortController();
  const stream = await clock.until(network.at("10.0.0.2").connect(PORT, { signal }));
  const header = encodeAny({ Origin: "10.0.0.7", Seq: 1, ServiceMethod: "KVS.Get" });
  const types = Uint8Array.of(CONNECTION_TYPE.tls, CONNECTION_TYPE.plain);
  stream.write(Buffer.concat([types, header, encodeAny({ Key: "a" })]));
  await clock.run(100);
  expect(sources).toEqual([source]);
});
