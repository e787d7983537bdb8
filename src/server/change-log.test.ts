import { setFlagsFromString } from "node:v8";
import { ALL_CHANGES } from "./endpoints/testkit.ts";
import { runInNewContext } from "node:vm";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  DEFAULT_SERVICE,
  Node as NodeSchema,
  ZERO_CHECK,
  ZERO_KV_ENTRY,
  zeroValue,
  type TxnOp,
  type Command,
  type StateChange,
} from "../model/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { ChangeLog } from "./change-log.ts";
import { endpointsUnderTest, kvs, query, registration, session } from "./endpoints/testkit.ts";
import { Store } from "./state/index.ts";

const line = ({ Kind, Action, Name, Before, Status, Count }: StateChange): string => {
  const status = Kind === "check" ? ` ${Before}->${Status}` : "";
  return `${Kind} ${Action} ${Name}${status}${Count > 0 ? ` (${Count})` : ""}`;
};
const register = (of: Parameters<typeof registration>[1]): Command => ({
  type: "Register",
  body: registration("n1", of),
});
const deregister = (ServiceID: string): Command => ({
  type: "Deregister",
  body: { Datacenter: "dc1", Node: "n1", ServiceID, CheckID: "" },
});
const web = { ID: "web-1", Service: "web" };
const check = (Status: string, Output = "") => ({
  CheckID: "c",
  Name: "HTTP",
  Status,
  Output,
  ServiceID: "web-1",
});
const S1 = "5e551011-0000-4000-8000-000000000001";

test.each<readonly [string, readonly Command[], readonly string[]]>([
  [
    "a node with a service, and its critical check, is a registration",
    [register({ service: web, checks: [check("critical")] })],
    ["node created n1", "service created web-1"],
  ],
  [
    "only the status of a check counts, not its output",
    [
      register({ service: web, checks: [check("passing")] }),
      register({ checks: [check("passing", "200 OK")] }),
      register({ checks: [check("critical", "refused")] }),
    ],
    ["node created n1", "service created web-1", "check changed HTTP passing->critical"],
  ],
  [
    "a deleted node or service stands for everything on it",
    [
      register({ service: web, checks: [check("critical")] }),
      register({ service: { ID: "db", Service: "db" } }),
      deregister("web-1"),
      deregister(""),
    ],
    [
      "node created n1",
      "service created web-1",
      "service created db",
      "service deleted web-1",
      "node deleted n1",
    ],
  ],
  [
    "locks, and writes of keys that change something",
    [
      register({}),
      session("create", { ID: S1, Node: "n1", Name: "job" }),
      kvs("set", "a"),
      kvs("set", "a"),
      kvs("set", "a", { Value: new Uint8Array(1) }),
      kvs("lock", "a", { Session: S1 }),
      kvs("delete", "a"),
    ],
    [
      "node created n1",
      "session created job",
      "key created a",
      "key changed a",
      "key locked a",
      "key deleted a",
    ],
  ],
  [
    "a large folder is one change",
    [...Array.from({ length: 65 }, (_, i) => kvs("set", `x/k${i}`)), kvs("delete-tree", "x/")],
    [...Array.from({ length: 65 }, (_, i) => `key created x/k${i}`), "key deleted x/k (65)"],
  ],
  ["a failed command changes nothing", [kvs("lock", "a", { Session: S1 })], []],
])("%s", async (_, commands, expected) => {
  const { apply, delegate } = endpointsUnderTest();
  for (const command of commands) apply(command);
  const { value } = await delegate.call(
    "Internal.RecentChanges",
    query({ ...ALL_CHANGES, After: 0 }),
  );
  expect((value.Changes ?? []).map(line)).toEqual(expected);
});

test("a blocking query returns the next change only", async () => {
  const { apply, delegate } = endpointsUnderTest();
  apply(kvs("set", "a"));
  const { meta } = await delegate.call(
    "Internal.RecentChanges",
    query({ ...ALL_CHANGES, After: 0 }),
  );
  const args = query({ ...ALL_CHANGES, After: meta.Index, MinQueryIndex: meta.Index });
  const next = delegate.call("Internal.RecentChanges", args);
  apply({ type: "CoordinateBatchUpdate", body: [] });
  apply(kvs("set", "b"));
  expect((await next).value.Changes?.map(line)).toEqual(["key created b"]);
  expect((await next).meta.Index).toBe(3);
});

/** A server that replays its log, and follows a leader. */
function follower() {
  const { clock } = simPlatform({ seed: 1 });
  const store = new Store();
  const log = new ChangeLog({ clock, server: "s1" });
  store.observe(log);
  const set = (key: string): void => void store.apply(store.lastIndex + 1, kvs("set", key));
  const changes = (): readonly string[] => (log.after(0).Changes ?? []).map(line);
  return { clock, log, set, changes };
}
const leader = (name: string, isSelf = false) => ({ name, isSelf });

test("does not record commands from before the start, whose times are unknown", () => {
  const { log, set, changes } = follower();
  set("before the first leader");
  log.leaderChanged(leader("s1", true), 2);
  set("replayed");
  set("new");
  expect(changes()).toEqual(["key created new"]);
});

test("starts again after this server may have missed changes", () => {
  const { clock, log, set, changes } = follower();
  log.leaderChanged(leader("s2"), 0);
  clock.advance(2000);
  set("a");
  log.leaderChanged(undefined, 1);
  clock.advance(5000);
  log.leaderChanged(leader("s3"), 1);
  set("b");
  expect(changes()).toEqual(["key created a", "leader elected s3", "key created b"]);
  log.leaderChanged(undefined, 2);
  clock.advance(60_000);
  log.leaderChanged(leader("s3"), 2);
  set("missed");
  clock.advance(2000);
  set("c");
  expect(changes()).toEqual(["key created c"]);
});

test("keeps the failure of a node while keys change all the time", () => {
  const { log, set, changes } = follower();
  log.leaderChanged(leader("s1", true), 0);
  log.restored(1);
  for (let i = 0; i < 12_000; i += 1) set(`k${i}`);
  expect(changes()).toHaveLength(5001);
  expect(changes()).toContain("snapshot restored ");
});

test("does not keep the long outputs of checks in memory", { tags: "slow" }, () => {
  const { clock } = simPlatform({ seed: 1 });
  const store = new Store();
  const log = new ChangeLog({ clock, server: "s1" });
  store.observe(log);
  log.leaderChanged(leader("s1", true), 0);
  setFlagsFromString("--expose-gc");
  const collectGarbage = runInNewContext("gc") as () => void;
  const usedBytes = (): number => {
    collectGarbage();
    return process.memoryUsage().heapUsed;
  };
  const before = usedBytes();
  for (let i = 1; i <= 200; i++) {
    // The output is a new text each time, as it is in a decoded command.
    const output = Buffer.alloc(1_000_000, `${i} `).toString();
    const status = i % 2 === 0 ? "critical" : "warning";
    store.apply(i, register({ service: web, checks: [check(status, output)] }));
  }
  expect(log.after(0).Changes?.length).toBeGreaterThan(190);
  expect(usedBytes() - before).toBeLessThan(50_000_000);
});

test("a transaction that creates a node and a service and deletes them again takes effect", () => {
  const store = new Store();
  const log = new ChangeLog({ clock: simPlatform({ seed: 1 }).clock, server: "s1" });
  log.leaderChanged({ name: "s1", isSelf: true }, 0);
  store.observe(log);
  const none = { KV: null, Node: null, Service: null, Check: null };
  const Node = { ...zeroValue(NodeSchema), Node: "n1", Address: "10.0.0.1" };
  const Ops = [
    { ...none, Node: { Verb: "set", Node } },
    { ...none, Service: { Verb: "set", Node: "n1", Service: { ...DEFAULT_SERVICE, ...web } } },
    { ...none, Node: { Verb: "delete", Node } },
  ];
  const result = store.apply(1, { type: "Txn", body: { Datacenter: "dc1", Ops } });
  expect(result).toMatchObject({ kind: "done", value: { Errors: null } });
});

test("describes any sequence of transactions", () => {
  const none = { KV: null, Node: null, Service: null, Check: null };
  const ops = fc
    .tuple(
      fc.constantFrom("set", "set", "delete"),
      fc.constantFrom("n1", "N1"),
      fc.constantFrom("a", ""),
    )
    .chain(([Verb, Node, ServiceID]) =>
      fc.constantFrom<TxnOp>(
        { ...none, Node: { Verb, Node: { ...zeroValue(NodeSchema), Node } } },
        {
          ...none,
          Service: { Verb, Node, Service: { ...DEFAULT_SERVICE, ID: "a", Service: Node } },
        },
        { ...none, Check: { Verb, Check: { ...ZERO_CHECK, Node, CheckID: "c", ServiceID } } },
        { ...none, KV: { Verb, DirEnt: { ...ZERO_KV_ENTRY, Key: Node }, HasEmptyResult: false } },
      ),
    );
  const applyAll = (transactions: readonly (readonly TxnOp[])[]): boolean => {
    const store = new Store();
    const log = new ChangeLog({ clock: simPlatform({ seed: 1 }).clock, server: "s1" });
    log.leaderChanged({ name: "s1", isSelf: true }, 0);
    store.observe(log);
    return transactions.every(
      (Ops, at) =>
        store.apply(at + 1, { type: "Txn", body: { Datacenter: "dc1", Ops } }).kind === "done",
    );
  };
  fc.assert(fc.property(fc.array(fc.array(ops, { maxLength: 5 })), applyAll), { numRuns: 1000 });
});

test("cached results follow a command even if an observer fails", () => {
  const store = new Store();
  const errors: unknown[] = [];
  const applied = (): never => {
    throw new Error("a bug");
  };
  store.observe({ applied, restored: () => {} }, (error) => errors.push(error));
  const read = () => store.read("a", (view) => ({ entry: view.key("a") })).value.entry;
  expect(read()).toBeUndefined();
  expect(store.apply(1, kvs("set", "a")).kind).toBe("done");
  expect([read()?.ModifyIndex, errors.length]).toEqual([1, 1]);
});
