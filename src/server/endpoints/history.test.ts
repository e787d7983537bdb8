import * as fc from "fast-check";
import { expect, test } from "vitest";
import { decodeConfigEntry } from "../../mesh/config-entries/index.ts";
import {
  DEFAULT_SERVICE,
  Node as NodeSchema,
  ZERO_CHECK,
  ZERO_KV_ENTRY,
  zeroValue,
  type Command,
  type HistoryFilter,
  type KeyVersion,
  type StateChange,
  type TxnOp,
  ZERO_INTENTION,
} from "../../model/index.ts";
import { measureHeap } from "../../platform/testkit.ts";
import { finishMigrationCommand, Store } from "../state/index.ts";
import {
  ALL_CHANGES,
  endpointsUnderTest,
  kvs,
  query,
  registration,
  session,
  type EndpointsUnderTest,
} from "./testkit.ts";
import { legacyIntentionCommand } from "../state/legacy/testkit.ts";

const pageOf = async ({ delegate }: EndpointsUnderTest, filter: Partial<HistoryFilter> = {}) =>
  (await delegate.call("Internal.RecentChanges", query({ ...ALL_CHANGES, ...filter }))).value;
const changesOf = async (server: EndpointsUnderTest, filter?: Partial<HistoryFilter>) =>
  (await pageOf(server, filter)).Changes ?? [];
const value = (text: string) => ({ Value: new TextEncoder().encode(text) });
const textOf = (bytes?: Uint8Array | null): string => new TextDecoder().decode(bytes ?? undefined);
const none = { KV: null, Node: null, Service: null, Check: null };
const txn = (...ops: readonly (readonly [verb: string, key: string, text?: string])[]): Command => {
  const Ops = ops.map(([Verb, Key, text = ""]) => ({
    ...none,
    KV: { Verb, DirEnt: { ...ZERO_KV_ENTRY, Key, ...value(text) }, HasEmptyResult: false },
  }));
  return { type: "Txn", body: { Datacenter: "dc1", Ops } };
};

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
    "a deleted node or service has changes for its instances and failing checks",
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
      "check deleted HTTP critical->",
      "service deleted db",
      "node deleted n1",
    ],
  ],
  [
    "only writes that change the value of a key count",
    [
      register({}),
      session("create", { ID: S1, Node: "n1", Name: "job" }),
      kvs("set", "a"),
      kvs("set", "a"),
      kvs("set", "a", { Value: new Uint8Array(1) }),
      kvs("lock", "a", { Session: S1, Value: new Uint8Array(1) }),
      kvs("delete", "a"),
    ],
    ["node created n1", "session created job", "key created a", "key changed a", "key deleted a"],
  ],
  [
    "a large folder is one change",
    [...Array.from({ length: 65 }, (_, i) => kvs("set", `x/k${i}`)), kvs("delete-tree", "x/")],
    [...Array.from({ length: 65 }, (_, i) => `key created x/k${i}`), "key deleted x/k (65)"],
  ],
  [
    "an instance that gets another service is deleted and created",
    [register({ service: web }), register({ service: { ...web, Service: "api" } })],
    ["node created n1", "service created web-1", "service deleted web-1", "service created web-1"],
  ],
  [
    "expiring keys do not count, unless they replace a lasting value",
    [
      kvs("set", "a", { ExpiresAt: 1 }),
      kvs("set", "b"),
      kvs("set", "b", { ExpiresAt: 1 }),
      kvs("delete-tree", ""),
    ],
    ["key created b", "key changed b"],
  ],
  [
    "a transaction has one change for each key",
    [txn(["set", "a", "1"], ["set", "b"], ["set", "a", "2"], ["delete", "b"])],
    ["key created a"],
  ],
  ["a failed command changes nothing", [kvs("lock", "a", { Session: S1 })], []],
])("%s", async (_, commands, expected) => {
  const server = endpointsUnderTest();
  for (const command of commands) server.apply(command);
  expect((await changesOf(server)).map(line).toSorted()).toEqual(expected.toSorted());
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

test("pages return each key of a recursive delete once, with the value from before the request", async () => {
  const server = endpointsUnderTest();
  const names = Array.from({ length: 250 }, (_, at) => `x/${at}`).toSorted();
  for (const name of names) server.apply(kvs("set", name, value(name)));
  server.apply(txn(["set", "x/0", "replaced"], ["delete-tree", "x/"]));
  await server.platform.clock.run(1000);
  const found: StateChange[] = [];
  let Before = "";
  do {
    const page = await pageOf(server, { Request: 251, HasValues: true, Limit: 100, Before });
    found.push(...(page.Changes ?? []));
    Before = page.Next;
  } while (Before !== "");
  expect(
    found.map(({ Name, Previous, IsRecursive }) => [Name, textOf(Previous?.Value), IsRecursive]),
  ).toEqual(names.map((name) => [name, name, true]));
  await expect(pageOf(server, { Before: "x" })).rejects.toThrow("Invalid before");
});

test("a page ends after 4 MiB of values, or 16 MiB of the journals", { tags: "ci" }, async () => {
  const server = endpointsUnderTest();
  server.apply(kvs("set", "first"));
  const { clock } = server.platform;
  for (let at = 0; at < 34; at += 1) {
    server.apply(kvs("set", "large", { Value: new Uint8Array(512 * 1024).fill(at) }));
    await clock.run(1000);
  }
  expect(await changesOf(server, { HasValues: true })).toHaveLength(8);
  const page = await pageOf(server, { Prefix: "first" });
  expect(page).toMatchObject({ Changes: [], Next: expect.stringMatching(/./) });
});

test("selects changes by time, kind and service", async () => {
  const server = endpointsUnderTest();
  const { clock } = server.platform;
  server.apply(register({ service: { ID: "db", Service: "db" } }));
  await clock.run(120_000);
  const SinceMs = clock.wallMs();
  server.apply(register({ service: web }));
  server.apply(kvs("set", "web"));
  const linesOf = async (filter: Partial<HistoryFilter>) =>
    (await changesOf(server, filter)).map(line);
  expect(await linesOf({ SinceMs })).toEqual(["key created web", "service created web-1"]);
  expect(await linesOf({ UntilMs: SinceMs - 1, Kinds: ["service"] })).toEqual([
    "service created db",
  ]);
  expect(await linesOf({ Service: "WEB" })).toEqual(["service created web-1", "node created n1"]);
});

async function writeEntry({ delegate }: EndpointsUnderTest, entry: object): Promise<void> {
  const Entry = decodeConfigEntry(JSON.stringify(entry));
  await delegate.call("ConfigEntry.Apply", { Datacenter: "dc1", Token: "", Op: "upsert", Entry });
}

test("records config entries and intentions with their previous JSON", async () => {
  const server = endpointsUnderTest();
  server.apply(finishMigrationCommand());
  for (const Protocol of ["tcp", "http"]) {
    await writeEntry(server, { Kind: "service-defaults", Name: "db", Protocol });
  }
  for (const Action of ["allow", "deny"]) {
    await writeEntry(server, {
      Kind: "service-intentions",
      Name: "db",
      Sources: [{ Name: "web", Action }],
    });
  }
  await server.platform.clock.run(1000);
  const changes = await changesOf(server, { HasValues: true, Service: "db" });
  expect(
    changes.map((one) => [
      line(one),
      one.Output,
      JSON.parse(textOf(one.Previous?.Value) || "null"),
    ]),
  ).toMatchObject([
    ["intention changed db", "web: allow → deny", { Sources: [{ Name: "web", Action: "allow" }] }],
    ["intention created db", "web: none → allow", null],
    ["config-entry changed service-defaults/db", "", { Protocol: "tcp" }],
    ["config-entry created service-defaults/db", "", null],
  ]);
});

test("an intention in the legacy table has no previous value", async () => {
  const server = endpointsUnderTest();
  const names = { SourceName: "web", DestinationName: "db" };
  server.apply(
    legacyIntentionCommand("create", { ...ZERO_INTENTION, ...names, ID: "a", Action: "deny" }),
  );
  expect(await changesOf(server, { HasValues: true })).toMatchObject([
    { Action: "changed", Name: "db", Output: "web: none → deny", Withheld: "not-kept" },
  ]);
});

test("returns the last versions, latest first, without those that only changed the lock", async () => {
  const { apply, delegate, platform } = endpointsUnderTest();
  apply({ type: "Register", body: registration("n1") });
  apply(session("create", { ID: S1, Node: "n1" }));
  apply(kvs("set", "a", value("red")));
  apply(kvs("set", "a", value("blue")));
  await platform.clock.run(1000);
  apply(kvs("lock", "a", { ...value("blue"), Session: S1 }));
  apply(kvs("delete", "a"));
  apply(kvs("set", "ab", value("other")));
  const read = async (Key: string) =>
    (await delegate.call("KVS.Versions", query({ Key }))).value.Versions;
  const show = ({ Index, IsDeleted, Value }: KeyVersion): string =>
    `${Index} ${IsDeleted ? "deleted" : textOf(Value)}`;
  expect((await read("a")).map(show)).toEqual(["6 deleted", "4 blue", "3 red"]);
  expect((await read("a")).every(({ Time }) => Time !== null)).toBe(true);
  expect(await read("ghost")).toEqual([]);
  for (let at = 0; at < 30; at += 1) apply(kvs("set", "a", value(`v${at}`)));
  expect((await read("a")).map(show)).toEqual(
    Array.from({ length: 20 }, (_, at) => `${37 - at} v${29 - at}`),
  );
});

test("does not keep the long outputs of checks in memory", { tags: "ci" }, async () => {
  const server = endpointsUnderTest();
  const before = measureHeap();
  for (let i = 1; i <= 200; i++) {
    // The output is a new text each time, as it is in a decoded command.
    const output = Buffer.alloc(1_000_000, `${i} `).toString();
    const status = i % 2 === 0 ? "critical" : "warning";
    server.apply(register({ service: web, checks: [check(status, output)] }));
  }
  expect(measureHeap() - before).toBeLessThan(50_000_000);
  expect((await changesOf(server)).length).toBeGreaterThan(190);
});

test("a transaction that creates a node and a service and deletes them again takes effect", () => {
  const { store } = endpointsUnderTest();
  const Node = { ...zeroValue(NodeSchema), Node: "n1", Address: "10.0.0.1" };
  const Ops = [
    { ...none, Node: { Verb: "set", Node } },
    { ...none, Service: { Verb: "set", Node: "n1", Service: { ...DEFAULT_SERVICE, ...web } } },
    { ...none, Node: { Verb: "delete", Node } },
  ];
  const result = store.apply(1, { type: "Txn", body: { Datacenter: "dc1", Ops } });
  expect(result).toMatchObject({ kind: "done", value: { Errors: null } });
});

test("describes any sequence of transactions", { tags: "ci" }, () => {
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
    const { store } = endpointsUnderTest();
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
