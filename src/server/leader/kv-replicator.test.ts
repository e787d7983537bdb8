/**
 * KV replication between two stores, over a WAN with delays and outages, in virtual time.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { aclUnderTest } from "../access/testkit.ts";
import { endpointsUnderTest, kvs } from "../endpoints/testkit.ts";
import { RollcallError } from "../../errors/index.ts";
import {
  sameBytes,
  ZERO_POLICY,
  ZERO_TOKEN,
  type AclPolicy,
  type TxnOp,
} from "../../model/index.ts";
import { noLogger, pause } from "../../platform/index.ts";
import type { Delegate } from "../../rpc/index.ts";
import { encodeCommand, splitCommand } from "../state/index.ts";
import { KvReplicator, toReplicationCommand } from "./kv-replicator.ts";

const WAN_DELAY_MS = 50;
/** Time until a dead connection is detected. */
const KEEPALIVE_MS = 40_000;

function setup(source = endpointsUnderTest(1), token = "") {
  const target = endpointsUnderTest(2);
  const { clock, random } = source.platform;
  const wan = { isCut: false, callCount: 0 };
  const writes = { isFailing: false, keysMax: Infinity };
  const batches: (readonly TxnOp[])[] = [];
  /** Keys that were written without a change. */
  const redundant: string[] = [];
  const never = new AbortController().signal;
  const crossWan = async (): Promise<void> => {
    await pause(clock, WAN_DELAY_MS, never);
    if (!wan.isCut) return;
    await pause(clock, KEEPALIVE_MS, never);
    throw new RollcallError("net/dial", "keepalive timeout");
  };
  const delegate: Delegate = {
    call: async (method, args, options) => {
      wan.callCount += 1;
      await crossWan();
      const reply = await source.delegate.call(method, args, options);
      await crossWan();
      return reply;
    },
  };
  const keyOf = (Key: string) => target.store.view().key(Key);
  const start = (): KvReplicator =>
    new KvReplicator({
      clock,
      random,
      scheduler: source.platform.scheduler,
      logger: noLogger,
      rule: { prefix: "config/", from: "dc1", writable: false },
      store: target.store,
      delegate,
      token: () => token,
      write: async (ops) => {
        if (writes.isFailing) throw new RollcallError("raft/no-leader");
        const isFull = target.store.view().keysUnder("").length >= writes.keysMax;
        if (isFull && ops.some(({ KV }) => KV?.Verb !== "delete")) {
          throw new RollcallError("storage/full");
        }
        for (const { KV } of ops) {
          const { Key = "", Value = null } = KV?.DirEnt ?? {};
          const known = keyOf(Key);
          const isThere =
            known !== undefined && sameBytes(known.Value ?? NO_BYTES, Value ?? NO_BYTES);
          if (KV?.Verb === "delete" ? known === undefined : isThere) redundant.push(Key);
        }
        batches.push(ops);
        await pause(clock, 2, never);
        const command = toReplicationCommand("dc2", ops);
        splitCommand(encodeCommand(command), () => 0n);
        target.apply(command);
      },
    });
  const contentOf = ({ store }: typeof source): string =>
    store
      .view()
      .keysUnder("config/")
      .map(({ Key, Value }) => `${Key}=${Buffer.from(Value ?? []).toString()}`)
      .join("\n");
  const set = (Key: string, value: string) => {
    source.apply(kvs("set", Key, { Value: Buffer.from(value) }));
  };
  return { source, target, clock, wan, writes, batches, redundant, start, contentOf, set };
}
const NO_BYTES = new Uint8Array(0);

for (const [keyCount, tags] of [
  [10_000, "ci"],
  [100_000, "nightly"],
] as const) {
  test(`copies ${keyCount} keys in bounded batches, then only changes`, { tags }, async () => {
    const { source, target, clock, wan, batches, redundant, start, contentOf, set } = setup();
    for (let i = 0; i < keyCount; i += 1) set(`config/${i}`, `value ${i}`);
    set("elsewhere", "stays");
    using replicator = start();
    const earlyMs = keyCount / 50;
    await clock.run(earlyMs);
    expect(replicator.lagMs).toBe(earlyMs);
    await clock.run(10_000 - earlyMs);
    expect(contentOf(target) === contentOf(source)).toBe(true);
    expect(target.store.view().key("elsewhere")).toBeUndefined();
    expect(batches.length).toBe(Math.ceil(keyCount / 64));
    expect(Math.max(...batches.map((ops) => ops.length))).toBe(64);
    expect(replicator.state).toMatchObject({ Written: keyCount, Lag: 0, LastError: "" });

    set("config/5", "another");
    source.apply(kvs("delete", "config/6"));
    source.apply(kvs("delete-tree", "config/7"));
    await clock.run(2000);
    expect(contentOf(target) === contentOf(source)).toBe(true);
    expect(replicator.state.Index).toBe(source.store.lastIndex);
    // One changed, one was deleted, and so were all keys that begin with a 7.
    expect(replicator.state.Written).toBe(keyCount + 1 + 1 + (keyCount - 1) / 9);
    expect(redundant).toEqual([]);
    const callCount = wan.callCount;
    await clock.run(60_000);
    expect(wan.callCount - callCount).toBeLessThanOrEqual(6);
  });
}

test("WAN outages cause lag, but no lost or redundant writes", async () => {
  const { source, target, clock, wan, redundant, start, contentOf, set } = setup();
  let replicator = start();
  for (let round = 0; round < 40; round += 1) {
    wan.isCut = round % 4 === 2;
    for (let i = 0; i < 30; i += 1) {
      set(`config/${(round * 7 + i) % 100}`, `${round}.${i}`);
      if (i % 10 === 9) source.apply(kvs("delete", `config/${(round * 3 + i) % 100}`));
      await clock.run(wan.isCut ? 1000 : 100);
    }
    if (wan.isCut) expect(replicator.lagMs).toBeGreaterThan(10_000);
    if (round % 10 === 5) {
      // A new leader starts without the index of the previous one.
      replicator[Symbol.dispose]();
      replicator = start();
    }
  }
  wan.isCut = false;
  await clock.run(120_000);
  expect(contentOf(target) === contentOf(source)).toBe(true);
  expect(contentOf(source).split("\n").length).toBeGreaterThan(50);
  expect(redundant).toEqual([]);
  expect(replicator.lagMs).toBe(0);
  replicator[Symbol.dispose]();
  await clock.run(60_000);
  expect(clock.timerCount).toBe(0);
});

test("follows a source that was restored from a snapshot", async () => {
  const { source, target, clock, start, contentOf, set } = setup();
  set("config/a", "old");
  const tables = source.store.snapshot();
  set("config/a", "new");
  set("config/b", "new");
  using _replicator = start();
  await clock.run(1000);
  expect(contentOf(target)).toBe("config/a=new\nconfig/b=new");
  source.store.restore({ tables, lastIndex: source.store.lastIndex });
  await clock.run(30_000);
  expect(contentOf(target)).toBe("config/a=old");
});

test("limits the size of batches with large values", async () => {
  const { source, target, clock, batches, start, contentOf, set } = setup();
  for (let i = 0; i < 9; i += 1) set(`config/${i}`, `${i}`.repeat(200 * 1024));
  using _replicator = start();
  await clock.run(1000);
  expect(contentOf(target) === contentOf(source)).toBe(true);
  expect(batches.map((ops) => ops.length)).toEqual([2, 2, 2, 2, 1]);
});

test("an empty source at first contact does not clear the copy; deleting its last key does", async () => {
  const { source, target, clock, start, contentOf, set } = setup();
  target.apply(kvs("set", "config/a", { Value: Buffer.from("kept") }));
  set("elsewhere", "1");
  using replicator = start();
  await clock.run(5000);
  expect(contentOf(target)).toBe("config/a=kept");
  expect(replicator.state.LastError).toMatch(/^dc1 has no keys under "config\/"/);

  set("config/a", "new");
  await clock.run(30_000);
  expect(contentOf(target)).toBe("config/a=new");
  source.apply(kvs("delete", "config/a"));
  await clock.run(30_000);
  expect(contentOf(target)).toBe("");
  expect(replicator.state.LastError).toBe("");
});

test("deletes the last key, also if the next query compares all keys", async () => {
  const { source, target, clock, start, contentOf, set } = setup();
  set("config/a", "1");
  using replicator = start();
  // Two changes in a row, so that the replicator pauses from 599.8 to 600.2 s.
  await clock.run(599_600);
  set("config/a", "2");
  await clock.run(150);
  set("config/a", "3");
  await clock.run(250);
  expect(contentOf(target)).toBe("config/a=3");
  source.apply(kvs("delete", "config/a"));
  await clock.run(30_000);
  expect([contentOf(target), replicator.state.LastError]).toEqual(["", ""]);
});

test("deletes the last keys, also if the first attempt to delete them here fails", async () => {
  const { source, target, clock, writes, start, contentOf, set } = setup();
  set("config/a", "1");
  using replicator = start();
  await clock.run(1000);
  writes.isFailing = true;
  source.apply(kvs("delete", "config/a"));
  await clock.run(1000);
  expect(replicator.state.LastError).toBe("No cluster leader");
  writes.isFailing = false;
  await clock.run(30_000);
  expect([contentOf(target), replicator.state.LastError]).toEqual(["", ""]);
});

test("a source that lost its data during an outage does not clear the copy", async () => {
  const { source, target, clock, wan, start, contentOf, set } = setup();
  const tables = source.store.snapshot();
  set("config/a", "kept");
  using replicator = start();
  await clock.run(1000);
  wan.isCut = true;
  source.store.restore({ tables, lastIndex: source.store.lastIndex });
  set("elsewhere", "1");
  await clock.run(KEEPALIVE_MS);
  wan.isCut = false;
  await clock.run(60_000);
  expect(contentOf(target)).toBe("config/a=kept");
  expect(replicator.state.LastError).toMatch(/^dc1 has no keys under "config\/"/);
});

test("keeps keys that the token can no longer read at the source", async () => {
  const acl = await aclUnderTest();
  const setRules = (Policy: Partial<AclPolicy>) =>
    acl.call("ACL.PolicySet", { Policy: { ...ZERO_POLICY, Name: "p", ...Policy } });
  const { ID } = await setRules({ Rules: 'key_prefix "config/" { policy = "read" }' });
  const ACLToken = { ...ZERO_TOKEN, Policies: [{ ID, Name: "" }] };
  const { SecretID } = await acl.call("ACL.TokenSet", { ACLToken, Create: true });
  const { target, clock, start, contentOf, set } = setup(acl, SecretID);
  set("config/a", "1");
  set("config/b", "2");
  {
    using _replicator = start();
    await clock.run(5000);
  }
  expect(contentOf(target)).toBe("config/a=1\nconfig/b=2");
  await setRules({ ID, Rules: 'key "config/a" { policy = "read" }' });
  // A new leader compares all keys.
  using replicator = start();
  await clock.run(5000);
  expect(contentOf(target)).toBe("config/a=1\nconfig/b=2");
  expect(replicator.state.LastError).toContain('cannot read "config/b" in dc1');
  await setRules({ ID, Rules: 'key_prefix "config/" { policy = "read" }' });
  acl.apply(kvs("delete", "config/b"));
  await clock.run(60_000);
  expect([contentOf(target), replicator.state.LastError]).toEqual(["config/a=1", ""]);
});

test("copies a value that is too large for a transaction", async () => {
  const { source, target, clock, start, contentOf, set } = setup();
  for (const key of ["a", "b", "c"]) set(`config/${key}`, "x".repeat(key === "b" ? 9_000_000 : 1));
  using _replicator = start();
  await clock.run(5000);
  expect(contentOf(target) === contentOf(source)).toBe(true);
});

test("a full copy receives deletions, and then the keys that it has refused", async () => {
  const { source, target, clock, writes, start, contentOf, set } = setup();
  for (const key of ["a", "b"]) set(`config/${key}`, "1");
  using _replicator = start();
  await clock.run(5000);
  writes.keysMax = 2;
  set("config/c", "1");
  await clock.run(5000);
  expect(contentOf(target)).toBe("config/a=1\nconfig/b=1");
  source.apply(kvs("delete", "config/a"));
  await clock.run(120_000);
  expect(contentOf(target)).toBe("config/b=1\nconfig/c=1");
});
