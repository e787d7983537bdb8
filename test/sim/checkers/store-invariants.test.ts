// Each invariant of the state store detects a deliberate bug in the store's own code.
import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import { afterEach, expect, test, vi } from "vitest";
import { ZERO_SESSION, type Command } from "../../../src/model/index.ts";
import { simPlatform } from "../../../src/platform/sim/index.ts";
import { createFsm } from "../../../src/server/consensus/fsm.ts";
import { kvs, register, session } from "../../../src/server/endpoints/testkit.ts";
import {
  decodeSnapshot,
  Store,
  tablesOfPeer,
  type Tables,
} from "../../../src/server/state/index.ts";
import { OrderedMap, OrderedSet } from "../../../src/server/state/ordered-map.ts";
import { emptyTables } from "../../../src/server/state/tables.ts";
import { WriteTx } from "../../../src/server/state/write-tx.ts";
import { runDatacenter } from "../datacenter/datacenter-run.ts";
import { StoreInvariants } from "../../../src/agent/simulation/store-invariants.testkit.ts";
import {
  namedTablesOf,
  validateTable,
} from "../../../src/agent/simulation/table-checks.testkit.ts";

afterEach(() => void vi.restoreAllMocks());

const ID = "00000000-0000-4000-8000-000000000001";
const WEB = { ID: "w", Service: "web", Tags: ["blue"] };
const DEREGISTER_WEB: Command = {
  type: "Deregister",
  body: { Datacenter: "dc1", Node: "n", ServiceID: "w", CheckID: "" },
};

/** Returns a checked store with a node, a service, a session and its lock, at index 4. */
function checkedStore() {
  const { clock } = simPlatform({ seed: 1 });
  const store = new Store();
  const invariants = new StoreInvariants(store, "s1", clock);
  const apply = (command: Command): void => void store.apply(store.lastIndex + 1, command);
  apply(register("n", { service: WEB }));
  apply(session("create", { ID, Node: "n" }));
  apply(kvs("lock", "lock", { Session: ID }));
  apply(kvs("set", "expiring", { ExpiresAt: 1 }));
  return { store, invariants, apply, runTimers: () => clock.advance(0) };
}

/** Makes each transaction store what `change` returns in place of a record, or else nothing. */
function changePuts(change: (record: object) => object | undefined): void {
  const put = Reflect.get(WriteTx.prototype, "put") as (...args: unknown[]) => void;
  vi.spyOn(WriteTx.prototype, "put").mockImplementation(function (this: WriteTx, table, record) {
    const changed = change(record as object);
    if (changed !== undefined) put.call(this, table, changed);
  });
}

/** Makes each fifth command set its index rows to 1. */
function bumpToOne(): void {
  vi.spyOn(WriteTx.prototype, "bump").mockImplementation(function (this: WriteTx, ...rows) {
    for (const row of rows as string[]) this.setRow(row, this.index % 5 === 0 ? 1 : this.index);
  });
}

interface Bug {
  readonly name: string;
  readonly inject: (tables: Tables) => unknown;
  readonly command: Command;
  readonly expected: string;
}

test.each<Bug>([
  {
    name: "an index row is set to an old index",
    inject: bumpToOne,
    command: kvs("set", "key"),
    expected: "the index row kvs decreases from 4 to 1",
  },
  {
    name: "a service's row is deleted, and no other row takes over",
    inject: () => vi.spyOn(WriteTx.prototype, "bump").mockReturnValue(),
    command: DEREGISTER_WEB,
    expected: "the index row service.web decreases from 1 to 0",
  },
  {
    name: "a key gets an old ModifyIndex",
    inject: () => changePuts((record) => ({ ...record, ModifyIndex: 2 })),
    command: kvs("set", "lock", { Flags: 1n }),
    expected: 'the ModifyIndex of "lock" in kv decreases from 3 to 2',
  },
  {
    name: "a deletion leaves no tombstone",
    inject: () => changePuts(() => undefined),
    command: kvs("delete", "lock"),
    expected: 'the deleted key "lock" has no tombstone',
  },
  {
    name: "a record is not added to an index",
    inject: ({ kv }) => vi.spyOn(kv.index("locked"), "set").mockReturnValue(),
    command: kvs("lock", "other", { Session: ID }),
    expected: 'the locked index of kv lacks the record "other"',
  },
  {
    name: "a replaced record stays in an index",
    inject: () => vi.spyOn(OrderedMap.prototype, "delete").mockReturnValue(true),
    command: register("n", { address: "10.0.0.2" }),
    expected: 'the byAddress index of nodes keeps an old version of "n"',
  },
  {
    name: "a destroyed session keeps its locks",
    inject: () => changePuts(() => undefined),
    command: session("destroy", { ID }),
    expected: `the lock on "lock" belongs to the missing session ${ID}`,
  },
  {
    name: "a lock is granted to an unknown session",
    inject: () => changePuts((record) => ({ ...record, Session: "unknown" })),
    command: kvs("lock", "other", { Session: ID }),
    expected: 'the lock on "other" belongs to the missing session unknown',
  },
])("ends the simulation after the command if $name", ({ inject, command, expected }) => {
  const correct = checkedStore();
  correct.apply(command);
  expect(() => correct.invariants.finish()).not.toThrow();

  const { store, invariants, apply, runTimers } = checkedStore();
  inject(store.tables);
  apply(command);
  expect(runTimers).toThrow(`on s1 at index 5, ${expected}`);
  expect(() => invariants.finish()).not.toThrow();
});

test.each<Bug>([
  {
    name: "a deleted key stays in the queue of expiries",
    inject: () => vi.spyOn(OrderedSet.prototype, "delete").mockReturnValue(),
    command: kvs("delete", "expiring"),
    expected: "the records of kv do not match its queue",
  },
  {
    name: "a stored record is changed in place",
    inject: ({ services }) => Object.assign(services.rows.values()[0]?.Service.Tags ?? [], ["red"]),
    command: kvs("set", "key"),
    expected: "the records of services do not match its counts",
  },
  {
    name: "a write bypasses the size of its table",
    inject: ({ kv }) => kv.rows.set("key", kvs("set", "key").body.DirEnt),
    command: kvs("delete", "missing"),
    expected: "the records of kv do not match its size",
  },
  {
    name: "a record is stored under another key",
    inject: ({ kv }) => kv.putAt("wrong", kvs("set", "key").body.DirEnt),
    command: kvs("delete", "missing"),
    expected: 'kv has another record at "wrong"',
  },
])("ends the simulation with the process if $name", ({ inject, command, expected }) => {
  const { store, invariants, apply } = checkedStore();
  inject(store.tables);
  apply(command);
  expect(() => invariants.finish()).toThrow(expected);
});

test("detects a command that is applied out of order", () => {
  const { store, runTimers } = checkedStore();
  store.apply(3, kvs("delete", "missing"));
  expect(runTimers).toThrow("the last index decreases from 4");
});

test("checks the whole state from time to time", () => {
  const { store, apply, runTimers } = checkedStore();
  store.tables.sessions.index("byNode").set("stray", ZERO_SESSION);
  for (let count = 0; count < 100; count += 1) apply(kvs("delete", "missing"));
  expect(runTimers).toThrow("the byNode index of sessions has an entry that belongs to no record");
});

test("lets a restore lower the indexes, but not drop the session of a lock", () => {
  const { store, apply, runTimers } = checkedStore();
  const tables = store.snapshot();
  store.restore({ tables: emptyTables(), lastIndex: 0 });
  apply(kvs("set", "lock"));
  expect(runTimers).not.toThrow();

  tables.sessions.remove(ID);
  store.restore({ tables, lastIndex: 4 });
  expect(runTimers).toThrow('the lock on "lock" belongs to the missing session');
});

test("lets a session that a transaction deletes keep its locks, as Consul does", () => {
  const { store, invariants, apply } = checkedStore();
  apply({ type: "Txn", body: { Datacenter: "dc1", Ops: [deleteSessionOp(ID)] } });
  expect([store.tables.sessions.size, store.view().key("lock")?.Session]).toEqual([0, ID]);
  expect(() => invariants.finish()).not.toThrow();
});

test("checks each secondary index of each table, also in the catalog of a peer", () => {
  const tables = emptyTables();
  tablesOfPeer(tables, "east");
  const checked: string[] = [];
  for (const named of namedTablesOf(tables)) {
    for (const index of Object.keys(named.schema.indexes ?? {})) {
      named.table.index(index).set("stray", {});
      expect(validateTable(named)).toContain(`the ${index} index of ${named.name} has an entry`);
      named.table.index(index).delete("stray");
      checked.push(`${named.name}.${index}`);
    }
  }
  expect(checked).toEqual(expect.arrayContaining(["peerings.byName", "east/services.byMesh"]));
});

// The simulations use few kinds of commands. These recordings have random writes of all kinds.
test.each(["consul-leader-log", "rollcall-leader-log", "mixed-log"])(
  "the invariants hold for the recording %s",
  { tags: "ci" },
  async (name) => {
    const url = new URL(`../../../src/server/state/testdata/${name}.json.gz`, import.meta.url);
    const { before, entries } = JSON.parse(gunzipSync(readFileSync(url)).toString()) as {
      before: string;
      entries: [index: number, term: number, data: string, extensions: string][];
    };
    const { clock, random } = simPlatform({ seed: 1 });
    const store = new Store();
    const invariants = new StoreInvariants(store, "s1", clock);
    const { install, stateMachine } = createFsm({ store, random });
    const bytesOf = (base64: string): Uint8Array => Uint8Array.from(Buffer.from(base64, "base64"));

    install(await decodeSnapshot([bytesOf(before)]));
    for (const [index, term, data, extensions] of entries) {
      const bytes = { data: bytesOf(data), extensions: bytesOf(extensions) };
      stateMachine.apply({ index, term, type: "command", ...bytes });
    }
    expect(() => invariants.finish()).not.toThrow();
  },
);

test("a simulation of whole agents reports the violation", { tags: "ci" }, async () => {
  bumpToOne();
  const { violation } = await runDatacenter({ seed: 1, swarm: { serverCount: 3 } });
  expect(violation).toMatch(/^on s\d at index \d+, the index row \S+ decreases/);
});

function deleteSessionOp(id: string) {
  const Session = { Verb: "delete", Session: { ...ZERO_SESSION, ID: id } };
  return { KV: null, Node: null, Service: null, Check: null, Session };
}
