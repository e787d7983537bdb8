/**
 * Raft messages to port 8300 from a host that is no server, or from a hostile server of the pool.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { testConfig } from "../../config/testkit.ts";
import { noLogger, type Logger } from "../../platform/index.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { startCpuTimer } from "../../platform/testkit.ts";
import { encodeRaftRequest, type RaftRequest } from "../../raft/wire/index.ts";
import { ZERO_CHECK } from "../../model/index.ts";
import { kvs, registration } from "../endpoints/testkit.ts";
import type { Server } from "../server.ts";
import { singleServerPool, startBareServer } from "../testkit.ts";

const OTHER_ID = "22222222-2222-4222-8222-222222222222";
const RAFT_BYTE = Uint8Array.of(1);

async function start() {
  const platform = simPlatform({ seed: 1 });
  const [own] = singleServerPool.members();
  if (own === undefined) throw new Error("no member");
  const other = {
    ...own,
    name: "n2",
    address: "10.0.0.2",
    status: "failed" as const,
    tags: { ...own.tags, id: OTHER_ID },
  };
  const warnings: unknown[] = [];
  const logger: Logger = {
    ...noLogger,
    named: () => logger,
    warn: (text, fields) => {
      if (text.includes("refused")) warnings.push(fields);
    },
  };
  const server = await startBareServer({
    platform,
    logger,
    config: {
      ...testConfig,
      devMode: false,
      bootstrap: true,
      bindAddr: "10.0.0.1",
      dataDir: "/data",
    },
    pool: { ...singleServerPool, members: () => [own, other] },
  });
  await platform.clock.run(5000);
  return { platform, server, warnings };
}

/**
 * Sends a request.
 *
 * @returns whether the server closed the connection
 */
async function send(
  { clock, network: ownNetwork }: SimPlatform,
  request: RaftRequest,
  from = "10.0.0.2",
): Promise<boolean> {
  const network = ownNetwork.at(from);
  const { signal } = new AbortController();
  const address = { host: "10.0.0.1", port: testConfig.ports.server };
  const stream = await clock.until(network.connect(address, { signal }));
  let isClosed = false;
  stream.on("error", () => {});
  stream.on("close", () => (isClosed = true));
  stream.resume();
  stream.write(Buffer.concat([RAFT_BYTE, encodeRaftRequest(request)]));
  await clock.run(1000);
  stream.destroy();
  return isClosed;
}

async function canWrite({ clock }: SimPlatform, server: Server): Promise<boolean> {
  const { body } = kvs("set", "key", {});
  if (!("DirEnt" in body)) throw new Error("not a KVS command");
  return clock.until(server.delegate.call("KVS.Apply", body));
}

const senderOf = (id: string) => ({
  ProtocolVersion: 3,
  ID: Buffer.from(id),
  Addr: Buffer.from("10.0.0.2:8300"),
});
const vote = (id: string, term: number): RaftRequest => ({
  kind: "requestVote",
  body: {
    ...senderOf(id),
    Term: term,
    Candidate: Buffer.from("10.0.0.2:8300"),
    LastLogIndex: 1000,
    LastLogTerm: term,
    LeadershipTransfer: true,
  },
});
const append = (id: string, Type: number, Data = Uint8Array.of(2, 0x80)): RaftRequest => ({
  kind: "appendEntries",
  body: {
    ...senderOf(id),
    Term: 100,
    Leader: Buffer.from("10.0.0.2:8300"),
    PrevLogEntry: 0,
    PrevLogTerm: 0,
    Entries: [{ Index: 1, Term: 100, Type, Data, Extensions: null }],
    LeaderCommitIndex: 0,
    ReadIndex: 0,
  },
});

const noSender = { ProtocolVersion: 3, ID: new Uint8Array(0), Addr: new Uint8Array(0) };

test.each<[what: string, request: RaftRequest]>([
  [
    "a vote without a candidate",
    {
      kind: "requestVote",
      body: {
        ...noSender,
        Term: 100,
        Candidate: noSender.ID,
        LastLogIndex: 1000,
        LastLogTerm: 100,
        LeadershipTransfer: true,
      },
    },
  ],
  ["a vote of an unknown server", vote("33333333-3333-4333-8333-333333333333", 100)],
  ["a vote of a server that only gossip knows", vote(OTHER_ID, 100)],
  ["a vote in the last term", vote(OTHER_ID, 2 ** 53 - 1)],
  ["an entry that replaces a committed one", append(OTHER_ID, 0)],
  ["an unreadable configuration", append(OTHER_ID, 5)],
  ["a command of an unknown type", append(OTHER_ID, 0, Uint8Array.of(31))],
])("%s closes the connection and changes nothing", async (_, request) => {
  const { platform, server, warnings } = await start();
  const { term } = server.consensus;
  for (let count = 0; count < 10; count += 1) expect(await send(platform, request)).toBe(true);
  expect(server.consensus).toMatchObject({ isLeader: true, term });
  expect(warnings).toHaveLength(1);
  expect(warnings).toMatchObject([{ from: "10.0.0.2" }]);
  expect(await canWrite(platform, server)).toBe(true);
  await server[Symbol.asyncDispose]();
});

test.each([0, 100])(
  "configurations from another address in term %d are not decoded",
  { tags: "ci" },
  async (Term) => {
    const { platform, server } = await start();
    const Data = Buffer.alloc(1_000_005, 0xa0);
    Data.writeUInt8(0xdd);
    Data.writeUInt32BE(1_000_000, 1);
    const { body } = append(OTHER_ID, 0) as Extract<RaftRequest, { kind: "appendEntries" }>;
    const sendEntries = (count: number): Promise<boolean> => {
      const Entries = Array.from({ length: count }, (_, at) => ({
        Index: at + 1,
        Term,
        Type: 2,
        Data,
        Extensions: null,
      }));
      return send(
        platform,
        { kind: "appendEntries", body: { ...body, Term, Entries } },
        "10.0.0.9",
      );
    };
    // A first request permits larger ones.
    await sendEntries(0);
    const cpuSeconds = startCpuTimer();
    await sendEntries(16);
    expect(cpuSeconds()).toBeLessThan(1.5);
    expect(await canWrite(platform, server)).toBe(true);
    await server[Symbol.asyncDispose]();
  },
);

test("a vote of a server in the Raft configuration is answered, if it comes from its address", async () => {
  const { platform, server } = await start();
  const change = { kind: "addNonvoter", id: OTHER_ID, address: "10.0.0.2:8300" } as const;
  await platform.clock.until(server.consensus.change(change));
  const { term } = server.consensus;
  expect(await send(platform, vote(OTHER_ID, 100), "10.0.0.9")).toBe(true);
  expect(server.consensus).toMatchObject({ isLeader: true, term });
  expect(await send(platform, vote(OTHER_ID, 100))).toBe(false);
  expect(server.consensus.term).toBeGreaterThanOrEqual(100);
  await server[Symbol.asyncDispose]();
});

test("a request whose log entry would be too long is refused before it reaches the log", async () => {
  const { platform, server } = await start();
  const { lastIndex } = server.consensus;
  const checks = Array.from({ length: 40_000 }, () => ({ ...ZERO_CHECK, CheckID: "c" }));
  const request = server.delegate.call("Catalog.Register", registration("n9", { checks }));
  const error = await platform.clock.until(request.catch((reason: unknown) => reason));
  expect(error).toMatchObject({ status: 413 });
  expect((error as Error).message).toMatch(/needs a log entry of \d+ bytes, max size: 8388608/);
  expect(server.consensus.lastIndex).toBe(lastIndex);
  expect(await canWrite(platform, server)).toBe(true);
  await server[Symbol.asyncDispose]();
});
