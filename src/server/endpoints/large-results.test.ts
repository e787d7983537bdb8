// The handlers keep their guarantees for results that are read in portions.
import { expect, test, vi } from "vitest";
import { ZERO_QUERY, type TxnOp } from "../../model/index.ts";
import { aclUnderTest } from "../access/testkit.ts";
import { Store } from "../state/index.ts";
import { endpointsUnderTest, kvs, query, registration } from "./testkit.ts";

const op = (Verb: string, key: string): TxnOp => ({
  KV: { Verb, DirEnt: kvs("set", key).body.DirEnt, HasEmptyResult: false },
  Node: null,
  Service: null,
  Check: null,
});
const GET_TREE = op("get-tree", "a/");

function addKeys(store: Store, length: number): Store {
  const Ops = Array.from({ length }, (_, at) => op("set", `a/${at}`));
  store.apply(store.lastIndex + 1, { type: "Txn", body: { Datacenter: "", Ops } });
  return store;
}

test("the index of a long list includes a deletion whose tombstone was reaped early", async () => {
  const { store, platform, delegate, apply } = endpointsUnderTest(1, addKeys(new Store(), 17_000));
  apply(kvs("delete", "a/0"));
  const ReapIndex = store.lastIndex;
  apply({ type: "Tombstone", body: { Datacenter: "", Op: "reap", ReapIndex, IsEarly: true } });

  const listing = delegate.call("KVS.ListKeys", query({ Prefix: "a/", Seperator: "" }));
  expect((await platform.clock.until(listing)).meta.Index).toBe(ReapIndex);
});

test("a call whose caller has left does not wait for a long read", async () => {
  const store = addKeys(new Store(), 17_000);
  for (let at = 0; at < 8500; at += 1) {
    const body = registration("n", { service: { ID: `web${at}`, Service: "web" } });
    store.apply(store.lastIndex + 1, { type: "Register", body });
  }
  const { platform, delegate } = endpointsUnderTest(1, store);
  const Query = { ...ZERO_QUERY, Name: "q", Service: { ...ZERO_QUERY.Service, Service: "web" } };
  await delegate.call("PreparedQuery.Apply", { Datacenter: "", Op: "create", Query });

  const options = { signal: AbortSignal.abort("left") };
  const origin = { Source: { Node: "", Ip: "" }, Agent: { Node: "" } };
  const args = query({
    Query,
    QueryIDOrName: "q",
    Limit: 1,
    Connect: false,
    Ops: [GET_TREE],
    ...origin,
  });
  for (const method of [
    "Txn.Read",
    "Txn.Apply",
    "PreparedQuery.Execute",
    "PreparedQuery.ExecuteRemote",
  ] as const) {
    const outcome = delegate.call(method, args, options).then(() => "answered", String);
    expect.soft(await platform.clock.until(outcome), method).toBe("left");
  }
});

test("only as many results of transactions wait for their filter as fit the memory", async () => {
  const server = await aclUnderTest();
  addKeys(server.store, 4000);
  const wait = vi.spyOn(server.platform.scheduler, "wait").mockReturnValue(new Promise(() => {}));
  const Ops = [op("set", "b"), GET_TREE, GET_TREE, GET_TREE, GET_TREE];

  const lengths: unknown[] = [];
  for (let count = 0; count < 12; count += 1) {
    void server.call("Txn.Apply", { Ops }).then(({ Results }) => lengths.push(Results?.length));
  }
  await server.platform.clock.run(1);
  expect(wait).toHaveBeenCalled();
  expect(lengths).toContain(16_001);
});
