import { expect, test } from "vitest";
import {
  DEFAULT_SERVICE,
  Node as NodeSchema,
  ZERO_CHECK,
  ZERO_KV_ENTRY,
  type TxnOp,
} from "../../model/index.ts";
import { zeroValue } from "../../model/schema/zero-value.ts";
import { endpointsUnderTest, query, register, session } from "./testkit.ts";

const kv = (Verb: string, Key: string): TxnOp => ({
  KV: { Verb, DirEnt: { ...ZERO_KV_ENTRY, Key, Value: Buffer.from("x") }, HasEmptyResult: false },
  Node: null,
  Service: null,
  Check: null,
});

test("returns trees of any size, but each only a few times", async () => {
  const { delegate, apply } = endpointsUnderTest(1);
  const Value = Buffer.alloc(500_000);
  for (let i = 0; i < 70; i += 1) {
    const DirEnt = { ...ZERO_KV_ENTRY, Key: `tree/${i}`, Value };
    apply({ type: "KVS", body: { Datacenter: "dc1", Op: "set", DirEnt } });
  }
  const trees = (length: number) => Array.from({ length }, () => kv("get-tree", "tree/"));
  const { value } = await delegate.call("Txn.Read", query({ Ops: trees(4) }));
  expect([value.Results?.length, value.Errors]).toEqual([280, null]);
  const Ops = [...trees(5), kv("set", "new")];
  await expect(delegate.call("Txn.Apply", { Datacenter: "dc1", Ops })).rejects.toThrow(
    "(limit: txn_trees)",
  );
  expect((await delegate.call("KVS.Get", query({ Key: "new" }))).value.Entries).toEqual([]);
});

test("get-or-empty returns an empty entry for a missing key, also after other operations", async () => {
  const { delegate, apply } = endpointsUnderTest(1);
  const DirEnt = { ...ZERO_KV_ENTRY, Key: "known", Value: new TextEncoder().encode("v") };
  apply({ type: "KVS", body: { Datacenter: "dc1", Op: "set", DirEnt } });
  const reads = [kv("get-or-empty", "known"), kv("get-or-empty", "new")];
  const found = [
    { KV: { Key: "known", Value: DirEnt.Value } },
    { KV: { Key: "new", Value: null, ModifyIndex: 0 } },
  ];
  const { value } = await delegate.call("Txn.Read", query({ Ops: reads }));
  expect(value).toMatchObject({ Results: found, Errors: null });

  const write = (Ops: readonly TxnOp[]) =>
    delegate.call("Txn.Apply", { Datacenter: "dc1", Token: "", Ops });
  const Ops = [...reads, kv("set", "new"), kv("delete", "known"), ...reads];
  expect(await write(Ops)).toMatchObject({
    Results: [
      ...found,
      { KV: { Key: "new" } },
      { KV: { Key: "known", Value: null } },
      { KV: { Key: "new", Value: new TextEncoder().encode("x") } },
    ],
    Errors: null,
  });
  expect(await write([kv("cas", "new"), kv("get-or-empty", "new")])).toMatchObject({
    Errors: [{ OpIndex: 0 }],
  });
});

test("get-or-empty returns an empty entry for a key that another operation deletes by ending its session", async () => {
  const { delegate, apply, store } = endpointsUnderTest(1);
  const check = { ...ZERO_CHECK, Node: "n1", CheckID: "c", Name: "c", Status: "passing" };
  apply(register("n1", { checks: [check] }));
  const ID = "5e551011-0000-4000-8000-000000000001";
  const NodeChecks = ["c"];
  apply(session("create", { ID, Node: "n1", Behavior: "delete", NodeChecks, Checks: NodeChecks }));
  const DirEnt = { ...ZERO_KV_ENTRY, Key: "held", Session: ID };
  apply({ type: "KVS", body: { Datacenter: "dc1", Op: "lock", DirEnt } });
  expect(store.view().key("held")?.Session).toBe(ID);
  const failing = { Verb: "set", Check: { ...check, Status: "critical" } };
  const Ops = [{ ...kv("get", ""), KV: null, Check: failing }, kv("get-or-empty", "held")];
  const before = store.lastIndex;
  const written = await delegate.call("Txn.Apply", { Datacenter: "dc1", Token: "", Ops });
  expect(written).toMatchObject({
    Results: [{}, { KV: { Key: "held", Value: null } }],
    Errors: null,
  });
  expect(store.lastIndex - before).toBe(2);
});

test("a transaction cannot end a session and acquire its lock during the lock delay", async () => {
  const { delegate, apply } = endpointsUnderTest(1);
  const [holder, other] = ["1", "2"].map((digit) => `5e551011-0000-4000-8000-00000000000${digit}`);
  for (const [i, ID] of [holder, other].entries()) {
    apply(register(`n${i}`));
    apply(session("create", { ID: ID ?? "", Node: `n${i}`, LockDelay: 15e9 }));
  }
  const lock = (Session = ""): TxnOp => {
    const DirEnt = { ...ZERO_KV_ENTRY, Key: "lock", Session };
    return { ...kv("lock", ""), KV: { Verb: "lock", DirEnt, HasEmptyResult: false } };
  };
  const run = (...Ops: readonly TxnOp[]) =>
    delegate.call("Txn.Apply", { Datacenter: "dc1", Token: "", Ops });
  expect(await run(lock(holder))).toMatchObject({ Errors: null });
  const Node = { ...zeroValue(NodeSchema), Node: "n0" };
  const deletion = { ...kv("get", ""), KV: null, Node: { Verb: "delete", Node } };
  expect(await run(deletion, lock(other))).toMatchObject({
    Errors: [{ OpIndex: 1, What: 'failed to lock key "lock" due to lock delay' }],
  });
});

test("a transaction with unknown verbs fails with Consul's errors, and never enters the log", async () => {
  const { delegate, store } = endpointsUnderTest(1);
  const [Verb, Node, blank] = ["sett", "n", { ...kv("", ""), KV: null }];
  const Ops = [
    kv("set", "a"),
    kv(Verb, "a"),
    { ...blank, Node: { Verb, Node: { ...zeroValue(NodeSchema), Node } } },
    { ...blank, Service: { Verb, Node, Service: { ...DEFAULT_SERVICE, Service: "web" } } },
    { ...blank, Check: { Verb, Check: { ...ZERO_CHECK, Node, CheckID: "c" } } },
  ];
  const before = store.lastIndex;
  expect(await delegate.call("Txn.Apply", { Datacenter: "dc1", Token: "", Ops })).toEqual({
    Results: null,
    Errors: ["KV", "Node", "Service", "Check"].map((kind, at) => ({
      OpIndex: at + 1,
      What: `unknown ${kind} verb "sett"`,
    })),
  });
  expect(store.lastIndex).toBe(before);
});

test("limits the operations of a transaction", async () => {
  const { delegate } = endpointsUnderTest(1);
  const Ops = Array.from({ length: 1001 }, () => kv("get", "a"));
  await expect(delegate.call("Txn.Read", query({ Ops }))).rejects.toThrow("too many operations");
  const request = { Datacenter: "dc1", Token: "", Ops };
  await expect(delegate.call("Txn.Apply", request)).rejects.toThrow("too many operations");
});

test("a read-only transaction refuses writes", async () => {
  const { delegate } = endpointsUnderTest(1);
  const Ops = [kv("get-tree", "a"), kv("delete-tree", "a")];
  const { value } = await delegate.call("Txn.Read", query({ Ops }));
  expect(value.Errors).toEqual([{ OpIndex: 1, What: "cannot write in a read-only transaction" }]);
});
