/** The key/value commands, one row per rule (Consul: agent/consul/state/kvs.go). */
import { expect, test } from "vitest";
import { runSteps } from "../../../collections/index.ts";
import { kvs, register, session } from "../../endpoints/testkit.ts";
import type { Command, DirEntry } from "../../../model/index.ts";
import { Store } from "../store.ts";

const A = "a0000000-0000-4000-8000-000000000000";
const B = "b0000000-0000-4000-8000-000000000000";
const text = (value: string): Uint8Array => new TextEncoder().encode(value);

/** A store with a node and two sessions at indexes 1 to 3. */
function storeWithSessions(): { store: Store; apply: (command: Command) => unknown } {
  const store = new Store();
  const apply = (command: Command) => {
    const result = store.apply(store.lastIndex + 1, command);
    return result.kind === "done" ? result.value : result.error.message;
  };
  apply(register("n"));
  apply(session("create", { ID: A, Node: "n", LockDelay: 15e9 }));
  apply(session("create", { ID: B, Node: "n", Behavior: "delete" }));
  return { store, apply };
}
const entry = (store: Store, key: string): DirEntry | undefined => store.view().key(key);

test.each<[string, readonly Command[], unknown, Partial<DirEntry> | undefined]>([
  ["set creates", [kvs("set", "k")], true, { CreateIndex: 4, ModifyIndex: 4, LockIndex: 0 }],
  [
    "set keeps CreateIndex",
    [kvs("set", "k"), kvs("set", "k", { Flags: 7n })],
    true,
    { CreateIndex: 4, ModifyIndex: 5, Flags: 7n },
  ],
  [
    "an equal set changes nothing",
    [kvs("set", "k", { Value: text("v") }), kvs("set", "k", { Value: text("v") })],
    true,
    { ModifyIndex: 4 },
  ],
  ["cas 0 creates", [kvs("cas", "k")], true, { ModifyIndex: 4 }],
  ["cas 0 does not overwrite", [kvs("set", "k"), kvs("cas", "k")], false, { ModifyIndex: 4 }],
  [
    "cas writes if the index matches",
    [kvs("set", "k"), kvs("cas", "k", { ModifyIndex: 4, Flags: 1n })],
    true,
    { ModifyIndex: 5 },
  ],
  [
    "cas fails with a stale index",
    [kvs("set", "k"), kvs("cas", "k", { ModifyIndex: 3, Flags: 1n })],
    false,
    { ModifyIndex: 4 },
  ],
  ["delete of an unknown key returns true", [kvs("delete", "k")], true, undefined],
  ["delete-cas of nothing is true", [kvs("delete-cas", "k", { ModifyIndex: 9 })], true, undefined],
  [
    "delete-cas fails with a stale index",
    [kvs("set", "k"), kvs("delete-cas", "k", { ModifyIndex: 9 })],
    false,
    { ModifyIndex: 4 },
  ],
  [
    "delete-tree deletes all keys with the prefix",
    [kvs("set", "k"), kvs("set", "kk"), kvs("delete-tree", "k")],
    true,
    undefined,
  ],
  ["lock creates", [kvs("lock", "k", { Session: A })], true, { Session: A, LockIndex: 1 }],
  [
    "lock again by the holder writes and keeps LockIndex",
    [kvs("lock", "k", { Session: A }), kvs("lock", "k", { Session: A, Flags: 1n })],
    true,
    { Session: A, LockIndex: 1, Flags: 1n },
  ],
  [
    "lock fails while another session holds it",
    [kvs("lock", "k", { Session: A }), kvs("lock", "k", { Session: B })],
    false,
    { Session: A },
  ],
  ["lock without a session", [kvs("lock", "k")], "missing session", undefined],
  [
    "lock with an unknown session",
    [kvs("lock", "k", { Session: "nobody" })],
    'invalid session "nobody"',
    undefined,
  ],
  [
    "unlock by the holder",
    [kvs("lock", "k", { Session: A }), kvs("unlock", "k", { Session: A })],
    true,
    { Session: "", LockIndex: 1 },
  ],
  [
    "unlock by another session",
    [kvs("lock", "k", { Session: A }), kvs("unlock", "k", { Session: B })],
    false,
    { Session: A },
  ],
  [
    "set on a locked key keeps the lock and resets LockIndex",
    [kvs("lock", "k", { Session: A }), kvs("set", "k", { Flags: 1n })],
    true,
    { Session: A, LockIndex: 0 },
  ],
  [
    "destroying a session releases its locks",
    [kvs("lock", "k", { Session: A }), session("destroy", { ID: A })],
    null,
    { Session: "", LockIndex: 1, ModifyIndex: 5 },
  ],
  [
    "destroying a session with the behavior delete deletes its locked keys",
    [kvs("lock", "k", { Session: B }), session("destroy", { ID: B })],
    null,
    undefined,
  ],
])("%s", (_, commands, result, expected) => {
  const { store, apply } = storeWithSessions();
  const results = commands.map(apply);
  expect(results.at(-1)).toEqual(result);
  if (expected === undefined) expect(entry(store, "k")).toBeUndefined();
  else expect(entry(store, "k")).toMatchObject(expected);
});

test("destroying a session returns the lock delay of its locks, one minute at most, and none for released ones", () => {
  const { store } = storeWithSessions();
  const apply = (command: Command) => store.apply(store.lastIndex + 1, command);
  apply(kvs("lock", "locked", { Session: A }));
  apply(kvs("lock", "unlocked", { Session: A }));
  apply(kvs("unlock", "unlocked", { Session: A }));
  expect(apply(session("destroy", { ID: A }))).toMatchObject({
    effects: { lockDelays: new Map([["locked", 15e9]]), destroyedSessions: [A] },
  });
  apply(session("create", { ID: A, Node: "n", LockDelay: 3600e9 }));
  apply(kvs("lock", "locked", { Session: A }));
  expect(apply(session("destroy", { ID: A }))).toMatchObject({
    effects: { lockDelays: new Map([["locked", 60e9]]) },
  });
});

test("keys are sorted by their bytes", () => {
  const { store, apply } = storeWithSessions();
  const keys = ["z", "\u{1f600}", "\uffee", "é", "a/b", "a", "a0"];
  for (const key of keys) apply(kvs("set", key));
  const bytes = (key: string): string => Buffer.from(key).toString("hex");
  const expected = keys.toSorted((a, b) => (bytes(a) < bytes(b) ? -1 : 1));
  expect(
    store
      .view()
      .keysUnder("")
      .map(({ Key }) => Key),
  ).toEqual(expected);
});

test("reaping deletes tombstones and lowers the index of their prefix", () => {
  const { store, apply } = storeWithSessions();
  apply(kvs("set", "p/1"));
  apply(kvs("delete", "p/1"));
  expect(runSteps(store.view().tombstoneIndex("p/"))).toBe(5);
  apply({ type: "Tombstone", body: { Datacenter: "dc1", Op: "reap", ReapIndex: 4 } });
  expect(runSteps(store.view().tombstoneIndex("p/"))).toBe(5);
  apply({ type: "Tombstone", body: { Datacenter: "dc1", Op: "reap", ReapIndex: 5 } });
  expect(runSteps(store.view().tombstoneIndex("p/"))).toBe(0);
});

test("one command deletes a tree of any size", () => {
  const { store, apply } = storeWithSessions();
  for (let at = 0; at < 10_000; at += 1) apply(kvs("set", `tree/${at}`));
  expect(store.view().keysUnder("tree/")).toHaveLength(10_000);
  apply(kvs("delete-tree", "tree/"));
  expect(store.view().keysUnder("tree/")).toEqual([]);
});

test("the deletion of a tree wakes the readers of exactly its keys", () => {
  const { store, apply } = storeWithSessions();
  const keys = ["tree", "tree0", ...Array.from({ length: 70 }, (_, at) => `tree/${at}`)];
  for (const key of keys) apply(kvs("lock", key, { Session: A }));
  const reads = keys.map((key) => store.read(key, (view) => ({ entry: view.key(key) })));
  apply(kvs("delete-tree", "tree/"));
  expect(keys.filter((_, at) => !reads[at]?.isStale)).toEqual(["tree", "tree0"]);
  const { kv, tombstones } = store.tables;
  expect([kv.size, kv.index("locked").size, tombstones.size]).toEqual([2, 2, 1]);
});
