/** Senders that do not identify themselves, and replaced connections. */
import { Duplex } from "node:stream";
import { describe, expect, test } from "vitest";
import { noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import type { Request } from "../core/messages.ts";
import { append, heartbeat, preVote, vote } from "../core/scripted-testkit.ts";
import { StreamTransport, type TransportOptions } from "./transport.ts";
import { encodeRaftRequest, type RaftRequest } from "../wire/index.ts";

const NOBODY = { ProtocolVersion: 3, ID: new Uint8Array(0), Addr: new Uint8Array(0) };
const TIMEOUT_NOW: RaftRequest = { kind: "timeoutNow", body: { ...NOBODY, Term: 0 } };
const VOTE: RaftRequest = {
  kind: "requestPreVote",
  body: { ...NOBODY, Term: 9, LastLogIndex: 9, LastLogTerm: 9 },
};

test.each([TIMEOUT_NOW, VOTE])(
  "refuses $kind without a sender, even from a server's address",
  async (request) => {
    const { clock, scheduler, network } = simPlatform({ seed: 1 });
    const handled: string[] = [];
    using transport = new StreamTransport({
      clock,
      scheduler,
      logger: noLogger,
      self: { id: "a", address: "10.0.0.1:8300" },
      dial: () => Promise.reject(new Error("not used")),
      shortTimeoutMs: 1000,
    });
    transport.serve(async ({ kind }) => {
      handled.push(kind);
      return { kind: "timeoutNow" };
    });
    const address = { host: "10.0.0.1", port: 8300 };
    await using _listener = await network.listen(address, (stream, peer) => {
      transport.accept(stream, { from: peer.host });
    });
    const { signal } = new AbortController();
    const stream = await clock.until(network.at("10.0.0.2").connect(address, { signal }));
    stream.on("error", () => {}).write(encodeRaftRequest(request));
    await clock.run(100);
    expect(handled).toEqual([]);
    stream.destroy();
  },
);

/**
 * Sends a thousand votes in one chunk, each of which takes a millisecond. Returns the numbers that
 * were examined at once, and at the end.
 */
async function floodWithVotes({ isKnown }: { readonly isKnown: boolean }) {
  const { clock, scheduler, network } = simPlatform({ seed: 1 });
  let count = 0;
  let countAtOnce: number | undefined;
  using transport = new StreamTransport({
    clock,
    scheduler,
    logger: noLogger,
    self: { id: "a", address: "10.0.0.1:8300" },
    dial: () => Promise.reject(new Error("not used")),
    isKnown: () => {
      if (++count === 1) clock.after(0, () => (countAtOnce = count));
      scheduler.spend(1);
      return isKnown;
    },
    hasAddress: () => false,
    shortTimeoutMs: 1000,
  });
  transport.serve(async () => ({ kind: "preVote", term: 1, granted: false }));
  const address = { host: "10.0.0.1", port: 8300 };
  await using _listener = await network.listen(address, (stream) => transport.accept(stream));
  const { signal } = new AbortController();
  const stream = await clock.until(network.connect(address, { signal }));
  const body = { ...NOBODY, ID: Buffer.from("b"), Term: 9, LastLogIndex: 9, LastLogTerm: 9 };
  const vote = encodeRaftRequest({ kind: "requestPreVote", body });
  stream.on("error", () => {}).resume();
  stream.write(Buffer.concat(Array.from({ length: 1000 }, () => vote)));
  await clock.run(1000);
  stream.destroy();
  return { countAtOnce, count };
}

test("ignores the requests after one that was refused", async () => {
  expect((await floodWithVotes({ isKnown: false })).count).toBeLessThan(10);
});

test("handles many small requests from an address of no server in portions", async () => {
  expect(await floodWithVotes({ isKnown: true })).toEqual({ countAtOnce: 20, count: 1000 });
});

test("replaces connections without losing a request", async () => {
  const { clock, scheduler, network } = simPlatform({ seed: 1 });
  const local = { host: "10.0.0.1", port: 8300 };
  const to = { id: "b", address: "10.0.0.1:8300" };
  const start = (dial: TransportOptions["dial"]) =>
    new StreamTransport({
      clock,
      scheduler,
      logger: noLogger,
      self: { id: "a", address: "10.0.0.2:8300" },
      dial,
      shortTimeoutMs: 1000,
    });
  using receiver = start(() => Promise.reject(new Error("not used")));
  receiver.serve(async ({ kind }) => {
    await new Promise<void>((resolve) => clock.after(20, resolve));
    expect(kind).toBe("timeoutNow");
    return { kind: "timeoutNow" };
  });
  const accepted: Duplex[] = [];
  await using _listener = await network.listen(local, (stream, { host }) => {
    accepted.push(stream);
    // The first byte selects Raft.
    stream.once("readable", () => {
      stream.read(1);
      receiver.accept(stream, { from: host });
    });
  });
  using sender = start((_, signal) => network.connect(local, { signal }));
  const send = () => sender.send(to, { kind: "timeoutNow", term: 1, leader: "a" });
  await clock.until(send());
  const before = [send(), send()];
  sender.replaceConnections();
  await clock.run(5);
  const after = [send(), send()];
  expect(await clock.until(Promise.all([...before, ...after]))).toHaveLength(4);
  await clock.run(10);
  expect(accepted.map(({ destroyed }) => destroyed)).toEqual([true, false]);
});

test.each([
  ["b", /granted/],
  ["successor", /Error: 10\.0\.0\.1:8300 now belongs to successor, not to b/],
])("a vote that was requested from b counts only if b gives it: %s", async (id, outcome) => {
  const { clock, scheduler, network } = simPlatform({ seed: 1 });
  const local = { host: "10.0.0.1", port: 8300 };
  const start = (self: TransportOptions["self"]) =>
    new StreamTransport({
      clock,
      scheduler,
      logger: noLogger,
      self,
      dial: (_, signal) => network.connect(local, { signal }),
      shortTimeoutMs: 1000,
    });
  using receiver = start({ id, address: "10.0.0.1:8300" });
  receiver.serve(async () => ({ kind: "requestVote", term: 2, granted: true }));
  await using _listener = await network.listen(local, (stream) => {
    stream.once("readable", () => {
      stream.read(1);
      receiver.accept(stream);
    });
  });

  using sender = start({ id: "a", address: "10.0.0.2:8300" });
  const request = {
    term: 2,
    candidate: "a",
    lastIndex: 1,
    lastTerm: 1,
    reason: "timeout",
  } as const;
  const to = { id: "b", address: "10.0.0.1:8300" };
  const sending = sender.send(to, { kind: "requestVote", ...request });
  expect(await clock.until(sending.then((it) => JSON.stringify(it), String))).toMatch(outcome);
});

test("marks each request whose sender has another address, also after a genuine one on the same connection", async () => {
  const { clock, scheduler, network } = simPlatform({ seed: 1 });
  const areForeign: boolean[] = [];
  const areFromCluster: boolean[] = [];
  using transport = new StreamTransport({
    clock,
    scheduler,
    logger: noLogger,
    self: { id: "a", address: "10.0.0.1:8300" },
    dial: () => Promise.reject(new Error("not used")),
    hasAddress: (id) => id === "b",
    isInCluster: (id) => id === "d",
    shortTimeoutMs: 1000,
  });
  transport.serve(async (request) => {
    areForeign.push("isForeign" in request);
    areFromCluster.push(request.isFromCluster === true);
    return { kind: "preVote", term: 1, granted: false };
  });
  const address = { host: "10.0.0.1", port: 8300 };
  await using _listener = await network.listen(address, (stream) => transport.accept(stream));
  const { signal } = new AbortController();
  const stream = await clock.until(network.connect(address, { signal }));
  stream.on("error", () => {}).resume();
  for (const id of ["c", "b", "b", "c", "c", "d"]) {
    const body = { ...NOBODY, ID: Buffer.from(id), Term: 9, LastLogIndex: 9, LastLogTerm: 9 };
    stream.write(encodeRaftRequest({ kind: "requestPreVote", body }));
  }
  await clock.run(100);
  expect(areForeign).toEqual([true, false, false, true, true, true]);
  expect(areFromCluster).toEqual([false, false, false, false, false, true]);
  stream.destroy();
});

describe("with a peer that never responds", () => {
  const PEER = { id: "b", address: "10.0.0.2:8300" };
  const silentStream = () => new Duplex({ read() {}, write: (_bytes, _encoding, done) => done() });

  function setUp() {
    const { clock, scheduler } = simPlatform({ seed: 1 });
    const dialed: string[] = [];
    const transport = new StreamTransport({
      clock,
      scheduler,
      logger: noLogger,
      self: { id: "a", address: "10.0.0.1:8300" },
      async dial({ address }) {
        dialed.push(address);
        return silentStream();
      },
      shortTimeoutMs: 1000,
    });
    return { clock, dialed, transport };
  }

  test.each<[what: string, timeoutMs: number, request: Request]>([
    ["a heartbeat", 1000, heartbeat()],
    ["a pre-vote", 1000, preVote()],
    ["a vote", 5000, vote()],
    ["entries", 10_000, append()],
  ])("the request for %s fails after %d ms", async (_, timeoutMs, request) => {
    const { clock, transport } = setUp();
    const startedAt = clock.now();
    await expect(clock.until(transport.send(PEER, request))).rejects.toThrow("response timed out");
    expect(clock.now() - startedAt).toBeCloseTo(timeoutMs);
  });

  test("heartbeats, entries and votes each have one connection", async () => {
    const { clock, dialed, transport } = setUp();
    const requests = [heartbeat(), heartbeat(), append(), append(), vote(), preVote()];
    await clock.until(Promise.allSettled(requests.map((request) => transport.send(PEER, request))));
    expect(dialed).toHaveLength(3);
  });

  test("a closed transport sends nothing, and accepts no connection", async () => {
    const { transport } = setUp();
    transport[Symbol.dispose]();
    await expect(transport.send(PEER, vote())).rejects.toThrow("the transport is closed");

    const stream = silentStream();
    transport.accept(stream);
    expect(stream.destroyed).toBe(true);
  });
});
