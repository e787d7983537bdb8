import { PassThrough, type Duplex } from "node:stream";
import { expect, test } from "vitest";
import { noLogger } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import type { RpcHandlers } from "./methods/table.ts";
import { RpcServer, type StreamKind } from "./rpc-server.ts";
import { encodeAny } from "./testkit.ts";
import { YamuxSession } from "./yamux-session.ts";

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

async function startServer(kind: StreamKind = "plain") {
  const { clock, scheduler, network } = simPlatform({ seed: 1 });
  const warnings: string[] = [];
  const warn = (message: string): void => void warnings.push(message);
  const server = new RpcServer({
    clock,
    scheduler,
    logger: { ...noLogger, warn },
    // Calls never end.
    handlers: { call: () => new Promise(() => {}) } as unknown as RpcHandlers,
    bufferedMaxBytes: 8 * MEBIBYTE,
    streamsMax: 10,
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
  return { clock, server, dial, send, warnings };
}
const isOpen = (stream: Duplex): boolean => !stream.readableEnded && !stream.destroyed;

test("closes the connection that uses the most memory, and serves the others", async () => {
  const { clock, server, dial, send, warnings } = await startServer();
  const peers = [await dial(), await dial(), await dial()];
  for (const peer of peers) await send(peer, UNFINISHED);
  const [first, second, third] = peers;
  await send(first as Duplex, Buffer.alloc(MEBIBYTE));
  await send(third as Duplex, Buffer.alloc(MEBIBYTE));
  for (let i = 0; i < 12 && isOpen(second as Duplex); i += 1) {
    await send(second as Duplex, Buffer.alloc(MEBIBYTE));
    expect(server.bufferedBytes).toBeLessThanOrEqual(8 * MEBIBYTE);
  }
  expect(peers.map(isOpen)).toEqual([true, false, true]);
  expect(warnings).toEqual(["connection closed: too much unsent or incomplete data"]);
  const other = await dial();
  let answer = "";
  other.on("data", (chunk: Buffer) => (answer += chunk.toString("latin1")));
  await send(other, PING);
  expect(answer).toContain("Status.Ping");
  for (const peer of [...peers, other]) peer.destroy();
  await clock.run(10);
  expect(server.bufferedBytes).toBe(0);
});

test.each([
  ["one address", () => "attacker", false],
  ["many addresses", (at: number) => `attacker-${at}`, true],
])(
  "small incomplete requests from %s do not close a large one of a server",
  async (_, addressOf, isRaft) => {
    const { server } = await startServer();
    const flood = Array.from({ length: 100 }, () => new PassThrough());
    for (const [at, one] of flood.entries()) server.limitMemory(one, addressOf(at)).add(100_000);
    const leader = new PassThrough();
    server.limitMemory(leader, "leader", isRaft).add(2 * MEBIBYTE);
    expect(flood.some(({ destroyed }) => destroyed)).toBe(true);
    expect(leader.destroyed).toBe(false);
  },
);

test("counts the decoded arguments of calls that wait", async () => {
  const { server, dial, send } = await startServer();
  const registration = (count: number): Uint8Array =>
    Buffer.concat([
      encodeAny({ Seq: 1, ServiceMethod: "Catalog.Register" }),
      encodeAny({
        Service: { Proxy: { Config: { a: Array.from({ length: count }, () => ({})) } } },
      }),
    ]);
  const peers = [await dial(), await dial()];
  await send(peers[0] as Duplex, registration(10_000));
  expect(server.bufferedBytes).toBeGreaterThan(2 * MEBIBYTE);
  await send(peers[1] as Duplex, registration(30_000));
  expect(peers.map(isOpen)).toEqual([true, false]);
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

test("resets the streams of a client that has too many, and keeps its connection", async () => {
  const { clock, dial, warnings } = await startServer("multiplexed");
  const connection = await dial();
  using session = new YamuxSession(connection, { clock, role: "dialer" });
  const refused: string[] = [];
  const open = (name: string): void => {
    const closed = (error: Error | undefined): void => void refused.push(`${name}: ${error}`);
    const stream = session.open({ data: () => {}, ended: () => {}, drained: () => {}, closed });
    stream.write(PING.subarray(0, 10));
  };
  for (let count = 1; count <= 12; count += 1) open(`${count}`);
  await clock.run(10);
  expect(refused).toEqual(["11: RollcallError: stream reset", "12: RollcallError: stream reset"]);
  expect([session.streamCount, isOpen(connection), warnings]).toEqual([10, true, []]);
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
