import { expect, test } from "vitest";
import { ZERO_KV_ENTRY, type Command, type TxnOp } from "../../model/index.ts";
import { endpointsUnderTest, kvs, register, session } from "../endpoints/testkit.ts";
import { PendingInvalidations } from "./pending-invalidations.ts";

const HOLDER = "00000000-0000-0000-0000-000000000001";
const NO_OP: TxnOp = { KV: null, Node: null, Service: null, Check: null };
const txn = (Ops: readonly TxnOp[]): Command => ({ type: "Txn", body: { Datacenter: "", Ops } });
const lockOp = (Key: string): TxnOp => ({
  ...NO_OP,
  KV: { Verb: "lock", DirEnt: { ...ZERO_KV_ENTRY, Key, Session: HOLDER }, HasEmptyResult: false },
});

/**
 * A session of the node n1 holds the key "lock". Proposed commands stay in flight until `commit`.
 */
function setUp() {
  const { apply, store, platform } = endpointsUnderTest();
  apply(register("n1"));
  apply(session("create", { ID: HOLDER, Node: "n1" }));
  apply(kvs("lock", "lock", { Session: HOLDER }));
  const invalidations = new PendingInvalidations(store, platform.scheduler);
  let commit = (): void => {};
  const committed = new Promise<never>((resolve) => (commit = () => resolve(undefined as never)));
  const track = invalidations.track(() => committed);
  const propose = (command: Command): void => void track(command);
  const nodeOp = (Verb: "get" | "delete"): TxnOp => ({
    ...NO_OP,
    Node: { Verb, Node: store.view().node("n1")! },
  });
  return {
    clock: platform.clock,
    scheduler: platform.scheduler,
    invalidations,
    propose,
    commit,
    nodeOp,
  };
}

test("a lock waits for a transaction that writes the node of its holder, but not for one that reads it", () => {
  const { invalidations, propose, nodeOp } = setUp();
  propose(txn([nodeOp("get")]));
  expect(invalidations.wait(["lock"], [])).toBeUndefined();
  propose(txn([nodeOp("delete")]));
  expect(invalidations.wait(["lock"], [])).toBeInstanceOf(Promise);
});

test("waits for thousands of acquires in flight instead of examining them", async () => {
  const { invalidations, propose, commit, clock } = setUp();
  const keys = Array.from({ length: 999 }, () => "lock");
  propose(register("other"));
  propose(txn(keys.map(lockOp)));
  expect(invalidations.wait(["lock"], [])).toBeUndefined();
  const wait = invalidations.wait(keys, []);
  expect(wait).toBeInstanceOf(Promise);
  commit();
  await clock.until(wait!);
  expect(invalidations.wait(keys, [])).toBeUndefined();
});

test("requests that waited for one command continue in portions", async () => {
  const { invalidations, propose, commit, clock, scheduler } = setUp();
  propose(session("destroy", { ID: HOLDER }));
  let resumedCount = 0;
  const waits = Array.from({ length: 1000 }, async () => {
    await invalidations.wait(["lock"], []);
    resumedCount += 1;
    scheduler.spend(1);
  });
  commit();
  await clock.settle();
  expect(resumedCount).toBe(10);
  await clock.until(Promise.all(waits));
});
