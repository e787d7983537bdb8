// A command that pauses has the same effect as one that does not, and nobody sees a part of it.
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { runSteps } from "../../collections/index.ts";
import type { Command, TxnOp } from "../../model/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import type { Entry } from "../../raft/index.ts";
import { KEYS, randomCommand, SESSIONS } from "../endpoints/random-commands.testkit.ts";
import { kvs, register, session } from "../endpoints/testkit.ts";
import { LockDelays } from "../leader/session-timers.ts";
import { encodeSnapshot, Store, type CachedResult } from "../state/index.ts";
import { createFsm } from "./fsm.ts";

const [ID = ""] = SESSIONS;
const COUNT = 130;

/** Returns all records, and what the tables derive from them. */
function stateOf(store: Store) {
  const { lastIndex, sizeBytes, tables } = store;
  // The live tables are encoded, because a copy would hide a missing copy in the store.
  const slices = [...encodeSnapshot({ tables, lastIndex, chunks: new Map() })];
  const view = store.view();
  const derived = [
    view.instanceGroups(),
    view.checksInState("passing").length,
    view.tombstoneIndexAt(0),
  ];
  return {
    sizeBytes,
    derived,
    key: view.key("a"),
    records: Buffer.concat(slices).toString("latin1"),
  };
}

const watchAll = (store: Store): CachedResult<object>[] => [
  ...KEYS.map((key) => store.read(`key ${key}`, (view) => [view.key(key)])),
  ...["", "a/", "b", ...KEYS].map((key) =>
    store.read(`tree ${key}`, (view) => view.keysUnder(key)),
  ),
  store.read("names", (view) => view.serviceNames()),
  store.read("checks", (view) => view.checksInState("any")),
];

/** Applies a command to two equal stores, to the first with pauses. Returns their number. */
function compare(pausing: Store, plain: Store, command: Command): number {
  const [index, before, watched] = [plain.lastIndex + 1, stateOf(plain), watchAll(plain)];
  plain.stepsPerPause = Infinity;
  const expected = plain.apply(index, command);

  // Watches that start during the last pause must wake too.
  pausing.clearCache();
  let lateWatches: CachedResult<object>[] | undefined;
  let pauseCount = 0;
  const steps = pausing.applyInSteps(index, command);
  let step = steps.next();
  for (; step.done !== true; step = steps.next()) {
    expect(stateOf(pausing)).toEqual(before);
    pausing.clearCache();
    lateWatches = watchAll(pausing);
    pauseCount += 1;
  }

  expect(step.value).toEqual(expected);
  expect(stateOf(pausing)).toEqual(stateOf(plain));
  expect((lateWatches ?? watched).map((one) => one.isStale)).toEqual(
    watched.map((one) => one.isStale),
  );
  return pauseCount;
}

const commandOfPeer = randomCommand
  .filter(({ type }) => type === "Register" || type === "Deregister")
  .map(({ type, body }) => ({ type, body: { ...(body as object), PeerName: "peer" } }) as Command);

test(
  "random commands have the same effect with pauses, and none before their end",
  { tags: "ci" },
  () => {
    const command = fc.oneof({ weight: 6, arbitrary: randomCommand }, commandOfPeer);
    const logs = fc.array(command, { minLength: 40, maxLength: 60 });
    let pauseCount = 0;
    fc.assert(
      fc.property(logs, fc.integer({ min: 1, max: 3 }), (log, stepsPerPause) => {
        const [pausing, plain] = [Object.assign(new Store(), { stepsPerPause }), new Store()];
        for (const one of log) pauseCount += compare(pausing, plain, one);
      }),
      { numRuns: 15 },
    );
    expect(pauseCount).toBeGreaterThan(10);
  },
);

/** Returns a store with `COUNT` locked keys, tombstones, and instances on one node. */
function largeStore(): Store {
  const store = Object.assign(new Store(), { stepsPerPause: 4 });
  const apply = (command: Command): unknown => store.apply(store.lastIndex + 1, command);
  apply(register("n1"));
  apply(session("create", { ID, Node: "n1", Behavior: "delete", LockDelay: 1e9 }));
  apply(kvs("set", "a/b"));
  for (let at = 0; at < COUNT; at += 1) {
    const service = { ID: `web${at}`, Service: `web${at}` };
    apply(register("n2", { service }));
    apply(kvs("lock", `a/${at}`, { Session: ID }));
    for (const op of ["set", "delete"] as const) apply(kvs(op, `old/${at}`));
  }
  return store;
}

function txn(...commands: readonly ReturnType<typeof kvs>[]): Command {
  const Ops = commands.map(({ body: { Op: Verb, DirEnt } }): TxnOp => {
    return { KV: { Verb, DirEnt, HasEmptyResult: false }, Node: null, Service: null, Check: null };
  });
  return { type: "Txn", body: { Datacenter: "dc1", Ops } };
}

const DELETE_TREE = kvs("delete-tree", "a/");
const NODE = { Datacenter: "dc1", Node: "n2", ServiceID: "", CheckID: "", PeerName: "" };

test.each<[string, number, Command]>([
  ["deletes a tree", 3, DELETE_TREE],
  ["commits a transaction", 3, txn(kvs("set", "z"), DELETE_TREE, kvs("set", "a"))],
  ["rolls a transaction back", 3, txn(kvs("set", "z"), DELETE_TREE, kvs("cas", "z"))],
  ["ends a session", 40, session("destroy", { ID })],
  ["changes a node", 1, register("n2", { address: "10.0.0.2" })],
  ["deregisters a node", 40, { type: "Deregister", body: NODE }],
  [
    "reaps tombstones",
    3,
    { type: "Tombstone", body: { Datacenter: "", Op: "reap", ReapIndex: 1e6 } },
  ],
])("pauses while it %s", (_, stepsPerPause, command) => {
  const pausing = Object.assign(largeStore(), { stepsPerPause });
  expect(compare(pausing, largeStore(), command)).toBeGreaterThanOrEqual(3);
});

test("tells exactly the observers that exist at the end of a command", () => {
  const store = largeStore();
  const told: string[] = [];
  const observe = (name: string): Disposable =>
    store.observe({ applied: () => told.push(name) < 0, restored: () => {} });
  const early = observe("early");
  store.observe({
    *prepare() {
      yield* Array.from<void>({ length: store.stepsPerPause });
      return () => told.push("preparing") < 0;
    },
    restored: () => {},
  });

  for (const _ of store.applyInSteps(store.lastIndex + 1, kvs("set", "z"))) {
    expect(told).toEqual([]);
    early[Symbol.dispose]();
    observe("late");
  }
  expect(told).toEqual(["preparing", "late"]);
});

test("does not continue a command after another one has changed the state", () => {
  const store = largeStore();
  const steps = store.applyInSteps(store.lastIndex + 1, DELETE_TREE);
  steps.next();
  store.apply(store.lastIndex + 1, kvs("set", "z"));

  expect(() => runSteps(steps)).toThrow("while a command pauses");
  expect(store.view().keyCount()).toBe(COUNT + 2);
});

test("a snapshot during a pause has the earlier chunks of the command", () => {
  const { random } = simPlatform({ seed: 1 });
  const [store, restored] = [largeStore(), new Store()];
  const [fsm, other] = [createFsm({ store, random }), createFsm({ store: restored, random })];
  const chunks = fsm.entriesOf(kvs("delete-tree", "a/", { Value: new Uint8Array(600_000) }));
  expect(chunks).toHaveLength(2);

  for (const [at, chunk] of chunks.entries()) {
    const entry = { ...chunk, index: 10_000 + at, term: 1, type: "command" } as Entry;
    for (const _ of fsm.stateMachine.applyInSteps(entry)) other.install(fsm.content());
    other.stateMachine.apply(entry);
  }
  expect(stateOf(restored)).toEqual(stateOf(store));
  expect(fsm.content().chunks.size).toBe(0);
});

test.each([2, 20_000])(
  "each of the %i lock delays of a command has its own end",
  async (length) => {
    const { clock } = simPlatform({ seed: 1 });
    using delays = new LockDelays(clock);
    const remaining = (): number[] => ["0", "1", "other"].map((key) => delays.remainingMs(key));
    delays.start(new Map(Array.from({ length }, (_, at) => [`${at}`, at === 0 ? 3e9 : 1e9])));

    await clock.run(2000);
    expect(remaining()).toEqual([1000, 0, 0]);
    delays.start(new Map([["1", 5e9]]));
    await clock.run(2000);
    expect(remaining()).toEqual([0, 3000, 0]);
  },
);
