/** Fencing numbers, and sessions that wait for a lock. */
import { expect, test } from "vitest";
import { ZERO_KV_ENTRY, type KvsOp } from "../../model/index.ts";
import { encodeSnapshot, decodeSnapshot, ChunkCollector } from "../state/index.ts";
import { endpointsUnderTest, kvs, register, session } from "./testkit.ts";

const sessionId = (at: number): string => `00000000-0000-0000-0000-${String(at).padStart(12, "0")}`;
const [ANN, BOB] = [sessionId(1), sessionId(2)];

function setUp({ sessions = 2 } = {}) {
  const endpoints = endpointsUnderTest();
  const { apply, delegate, store, platform, others } = endpoints;
  apply(register("n1"));
  for (let at = 1; at <= sessions; at += 1) {
    apply(session("create", { ID: sessionId(at), Node: "n1" }));
  }
  const write = (Op: KvsOp, Key: string, Fence: number, { Lock = "lock", ModifyIndex = 0 } = {}) =>
    delegate.call("KVS.ApplyFenced", {
      Datacenter: "",
      Op,
      DirEnt: { ...ZERO_KV_ENTRY, Key, ModifyIndex, Value: Buffer.from(String(store.lastIndex)) },
      Fence,
      Lock,
    });
  const acquire = (Session: string, WaitMs = 0, signal?: AbortSignal) =>
    delegate.call(
      "KVS.Acquire",
      { Datacenter: "", DirEnt: { ...ZERO_KV_ENTRY, Key: "lock", Session }, WaitMs },
      signal === undefined ? {} : { signal },
    );
  const release = (Session: string) => apply(kvs("unlock", "lock", { Session }));
  return { store, platform, others, apply, write, acquire, release };
}

test("a fenced write succeeds only while the session that got the number holds the lock", async () => {
  const { write, acquire, release, apply } = setUp();
  const ann = await acquire(ANN);
  expect(ann.IsAcquired).toBe(true);
  expect(await acquire(BOB)).toEqual({ IsAcquired: false, Fence: 0 });
  expect(await write("set", "data", ann.Fence)).toBe(true);
  expect(await write("cas", "data", ann.Fence, { ModifyIndex: 1 })).toBe(false);
  // The holder can write to the lock's key again and again.
  for (let at = 0; at < 3; at += 1) expect(await write("set", "lock", ann.Fence)).toBe(true);
  release(ANN);
  expect(await write("set", "data", ann.Fence)).toBe(false);
  const bob = await acquire(BOB);
  expect([await write("set", "data", ann.Fence), await write("set", "data", bob.Fence)]).toEqual([
    false,
    true,
  ]);

  // LockIndex starts again, the number does not.
  apply(kvs("delete", "lock"));
  expect(await write("delete", "data", bob.Fence)).toBe(false);
  const again = await acquire(ANN);
  expect(again.Fence).toBeGreaterThan(bob.Fence);
  expect(await write("delete", "data", again.Fence)).toBe(true);
});

test("a fenced write cannot acquire another lock, which could have a lock delay", async () => {
  const { write, acquire } = setUp();
  const { Fence } = await acquire(ANN);
  await expect(write("lock", "other", Fence)).rejects.toThrow('Invalid operation "lock"');
});

test("a key with the highest LockIndex can be locked and stored in a snapshot", async () => {
  const { store, apply, acquire } = setUp();
  // Requests with it are refused, but older logs can contain them.
  apply(kvs("set", "lock", { LockIndex: Number.MAX_SAFE_INTEGER }));
  expect(await acquire(ANN)).toMatchObject({ IsAcquired: true });
  expect(store.view().key("lock")?.LockIndex).toBe(Number.MAX_SAFE_INTEGER);
});

test("a restored snapshot with an earlier holder makes no number of a later one valid", async () => {
  const { write, acquire, release, store, apply } = setUp();
  const ann = await acquire(ANN);
  const state = { tables: store.snapshot(), lastIndex: 100, chunks: new ChunkCollector().state };
  const archive = Buffer.concat([...encodeSnapshot(state)]);
  release(ANN);
  const bob = await acquire(BOB);
  store.restore(
    await decodeSnapshot(
      (async function* () {
        yield archive;
      })(),
    ),
  );
  expect(await write("set", "data", bob.Fence)).toBe(false);
  expect(await write("set", "data", ann.Fence)).toBe(true);
  apply(kvs("set", "lock", { Value: Buffer.from("changed") }));
  expect([await write("set", "data", ann.Fence), await write("set", "data", bob.Fence)]).toEqual([
    false,
    false,
  ]);
  const renewed = await acquire(ANN);
  expect(renewed.Fence).toBeGreaterThan(bob.Fence);
  expect(await write("set", "data", renewed.Fence)).toBe(true);
});

test("1,000 waiting sessions get the lock in their order, with one wake-up and one log command each", async () => {
  const count = 1000;
  const { acquire, release, store, platform } = setUp({ sessions: count });
  await acquire(ANN);
  const order: number[] = [];
  let wakeUps = 0;
  const waiting = Array.from({ length: count - 1 }, async (_, at) => {
    const { IsAcquired } = await acquire(sessionId(at + 2), 60_000);
    wakeUps += 1;
    if (IsAcquired) order.push(at + 2);
  });
  await platform.clock.settle();
  const firstIndex = store.lastIndex;
  for (let holder = 1; holder < count; holder += 1) {
    release(sessionId(holder));
    await platform.clock.settle();
  }
  await Promise.all(waiting);
  expect(order).toEqual(Array.from({ length: count - 1 }, (_, at) => at + 2));
  expect(wakeUps).toBe(count - 1);
  // One release and one acquisition for each.
  expect(store.lastIndex - firstIndex).toBe(2 * (count - 1));
});

test("a session keeps its place between two requests, and a request can end without the lock", async () => {
  const { acquire, release, platform } = setUp({ sessions: 3 });
  const { clock } = platform;
  await acquire(ANN);
  const abort = new AbortController();
  const first = acquire(BOB, 1000);
  const second = acquire(sessionId(3), 60_000, abort.signal);
  await clock.run(1000);
  expect(await first).toEqual({ IsAcquired: false, Fence: 0 });
  const repeated = acquire(BOB, 60_000);
  release(ANN);
  expect((await clock.until(repeated)).IsAcquired).toBe(true);
  abort.abort(new Error("disconnected"));
  await expect(second).rejects.toThrow("disconnected");
  await clock.run(60_000);
  expect(clock.timerCount).toBe(0);
});

test("the end of a waiting session does not stop the others", async () => {
  const { acquire, release, apply, platform } = setUp({ sessions: 3 });
  await acquire(ANN);
  const ended = expect(acquire(BOB, 60_000)).rejects.toThrow(`invalid session "${BOB}"`);
  const next = acquire(sessionId(3), 60_000);
  apply(session("destroy", { ID: BOB }));
  release(ANN);
  expect((await platform.clock.until(next)).IsAcquired).toBe(true);
  await ended;
});

test("a request that is repeated while its session acquires the lock reports the lock", async () => {
  const { acquire, others, platform } = setUp();
  others.commitMs = 10;
  void acquire(ANN, 60_000);
  await platform.clock.run(1);
  expect(await platform.clock.until(acquire(ANN, 60_000))).toMatchObject({ IsAcquired: true });
});
