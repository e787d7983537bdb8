/** Requests that the server rejects without passing them to the core. */
import { expect, test } from "vitest";
import { RollcallError } from "../errors/index.ts";
import { noLogger } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import type { Handler, RaftOptions } from "./api.ts";
import { bootstrap, memorySnapshotStore, startRaft } from "./index.ts";
import type { VoteRequest } from "./core/messages.ts";
import { configuration, heartbeat } from "./core/scripted-testkit.ts";
import { memoryWal, type Wal } from "./wal/index.ts";
import { openWithSmallSegments } from "./wal/testkit.ts";

async function started(
  ids: readonly string[],
  wal: Wal = memoryWal(),
  { clock, scheduler, disk, random } = simPlatform({ seed: 1 }),
  options: Partial<RaftOptions<string>> = {},
) {
  let handle: Handler | undefined;
  await bootstrap(wal, {
    servers: ids.map((id) => ({ id, address: `${id}:8300`, suffrage: "voter" })),
  });
  const raft = await startRaft({
    id: "a",
    clock,
    scheduler,
    random,
    logger: noLogger,
    disk,
    directory: "/raft",
    wal,
    snapshots: memorySnapshotStore(),
    stateMachine: {
      apply: () => "done",
      snapshot: () => [],
      restore: () => Promise.resolve(),
      reset() {},
    },
    transport: {
      send: () => new Promise(() => {}),
      sendSnapshot: () => new Promise(() => {}),
      serve: (handler) => {
        handle = handler;
        return { [Symbol.dispose]: () => {} };
      },
    },
    heartbeatTimeoutMs: 1000,
    electionTimeoutMs: 1000,
    leaseTimeoutMs: 500,
    commitTimeoutMs: 50,
    snapshotIntervalMs: 60_000,
    snapshotThreshold: 1000,
    batchEntriesMax: 64,
    batchBytesMax: 1_000_000,
    inflightMax: 8,
    recentBytesMax: 1_000_000,
    uncommittedEntriesMax: 1000,
    trailingLogs: 10,
    ...options,
  });
  return { clock, raft, handle };
}

test("a server at the former address of another one does not vote in its place", async () => {
  const { clock, raft, handle } = await started(["a", "b"]);
  const request: VoteRequest = {
    kind: "requestVote",
    term: 5,
    candidate: "a",
    lastIndex: 100,
    lastTerm: 4,
    reason: "timeout",
  };
  await expect(handle?.(request, undefined)).rejects.toThrow("node is not the leader");
  const vote = handle?.({ ...request, candidate: "b" }, undefined);
  expect(await clock.until(vote ?? Promise.reject(new Error("no handler")))).toMatchObject({
    granted: true,
  });
  await raft[Symbol.asyncDispose]();
});

test("on a full disk, an error tells whether the command may be applied later", async () => {
  const platform = simPlatform({ seed: 1 });
  const { disk, clock } = platform;
  // Larger segments are allocated in advance.
  const wal = await openWithSmallSegments(disk, clock, "/wal");
  const { raft } = await started(["a"], wal, platform);
  await clock.run(5000);
  /** Returns the outcome after two seconds. */
  const apply = async (): Promise<unknown> => {
    let outcome: unknown = "pending";
    const data = new Uint8Array(1000);
    raft.apply(data).then(
      (result) => (outcome = result),
      (error: Error) => (outcome = error.message),
    );
    await clock.run(2000);
    return outcome;
  };
  expect(await apply()).toBe("done");
  disk.capacityBytes = 0;
  // The first command is in the log: it is written when there is space again.
  expect([await apply(), await apply()]).toEqual([
    "failed to write while committing log: no space left on device",
    "failed to write to the log: no space left on device",
  ]);
  disk.capacityBytes = Number.POSITIVE_INFINITY;
  await clock.run(1000);
  expect(await apply()).toBe("done");
  await raft[Symbol.asyncDispose]();
  await wal[Symbol.asyncDispose]();
});

test("large commands beyond the capacity of the log are refused", async () => {
  const { clock, raft } = await started(["a"]);
  await clock.run(5000);
  const megabyte = new Uint8Array(1024 * 1024);
  const outcomes = Array.from({ length: 40 }, () =>
    raft.apply(megabyte).catch((error: Error) => error.message),
  );
  const settled = await clock.until(Promise.all(outcomes));
  expect(settled.filter((outcome) => outcome === "done")).toHaveLength(16);
  expect(settled.filter((outcome) => outcome === "timed out enqueuing operation")).toHaveLength(24);
  // A command that is split into chunks is accepted completely or not at all.
  const pieces = Array.from({ length: 40 }, () => ({ data: megabyte }));
  const [accepted, refused] = [raft.applyAll(pieces), raft.applyAll(pieces)];
  await expect(refused).rejects.toThrow("timed out enqueuing operation");
  expect(await clock.until(accepted)).toHaveLength(40);
  await raft[Symbol.asyncDispose]();
});

test("uses pre-votes by default, so that a server without a majority keeps its term", async () => {
  const wal = memoryWal();
  const { clock, raft } = await started(["a", "b", "c"], wal);
  const { term } = wal.hardState;
  await clock.run(10_000);
  expect(wal.hardState.term).toBe(term);
  await raft[Symbol.asyncDispose]();
});

test("a follower reports its leader, and the time since their last contact", async () => {
  const { clock, raft, handle } = await started(["a", "b"]);
  expect([raft.leader(), raft.lastContactMs]).toEqual([undefined, undefined]);

  await clock.until(Promise.resolve(handle?.(heartbeat(), undefined)));
  await clock.run(300);
  expect(raft.leader()).toEqual({ id: "b", address: "b:8300" });
  expect(raft.lastContactMs).toBeCloseTo(300);
  expect(raft.lastResponseMs("b")).toBe(Infinity);
  await raft[Symbol.asyncDispose]();
});

test("a leader is always in contact, and applies commands with extensions", async () => {
  const { clock, raft } = await started(["a"]);
  await clock.run(100);
  const chunk = { data: Uint8Array.of(1), extensions: Uint8Array.of(2) };
  expect(await clock.until(raft.applyAll([chunk]))).toEqual(["done"]);
  expect([raft.lastContactMs, raft.stateAgeMs]).toEqual([0, 0]);
  await raft[Symbol.asyncDispose]();
});

test("a stopped server refuses requests and calls", async () => {
  const { raft, handle } = await started(["a", "b"]);
  await raft[Symbol.asyncDispose]();
  const shutdown = { reason: "shutdown" };
  await expect(handle?.(heartbeat(), undefined)).rejects.toMatchObject(shutdown);
  await expect(raft.snapshot()).rejects.toMatchObject(shutdown);
  await expect(raft.markDamaged("a test")).rejects.toMatchObject(shutdown);
  expect(await raft.followerRead("round")).toBe(false);
});

test.each([
  { cause: "a file", error: new RollcallError("disk/failed", "bad sector"), event: "restart" },
  { cause: "a bug", error: new TypeError("not a function"), event: "failed" },
])(
  "a log that cannot be read because of $cause ends with the event $event",
  async ({ error, event }) => {
    const wal = memoryWal();
    const { clock, raft } = await started(["a"], wal);
    await clock.run(100);
    const events: string[] = [];
    raft.subscribe(({ kind }) => void events.push(kind));

    wal.read = () => Promise.reject(error);
    await expect(clock.until(raft.barrier())).rejects.toThrow();
    await clock.run(100);
    expect(events.at(-1)).toBe(event);
    await raft[Symbol.asyncDispose]();
  },
);

test("a response with an implausible term is logged, and changes no term", async () => {
  const warnings: string[] = [];
  const platform = simPlatform({ seed: 1 });
  await platform.disk.makeDirectory("/raft");
  const { clock, raft } = await started(["a", "b"], memoryWal(), platform, {
    logger: { ...noLogger, warn: (message) => void warnings.push(message) },
    transport: {
      send: async () => ({ kind: "preVote", term: 2 ** 40, granted: false }),
      sendSnapshot: () => new Promise(() => {}),
      serve: () => ({ [Symbol.dispose]: () => {} }),
    },
  });
  await clock.run(300);
  expect(warnings).toEqual([
    "heartbeat timeout reached, starting election",
    "refused a raft message",
  ]);
  expect(raft.status.term).toBe(1);
  await raft[Symbol.asyncDispose]();
});

test("a cluster is bootstrapped only once, and only with a voter", async () => {
  const wal = memoryWal();
  await expect(bootstrap(wal, configuration([]))).rejects.toThrow("need at least one voter");
  await bootstrap(wal, configuration(["a"]));
  await expect(bootstrap(wal, configuration(["a"]))).rejects.toThrow("only works on new clusters");
});
