/**
 * Log entries that no server of this cluster would write. They must have the same effect on every
 * server, also on one that restores a snapshot in between, and none may stop a server. `FUZZ_RUNS`
 * sets the number of entries, `SEED` the seed.
 */
import { readFileSync } from "node:fs";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { RollcallError } from "../../errors/index.ts";
import { ZERO_QUERY, type Command, type ConfigEntry } from "../../model/index.ts";
import { any, codecOf, type AnyValue } from "../../encoding/msgpack/index.ts";
import { RandomBytes } from "../../encoding/msgpack/testkit.ts";
import { noLogger, noMeter, type Logger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import type { Entry } from "../../raft/index.ts";
import { randomCommand } from "../endpoints/random-commands.testkit.ts";
import { kvs, register, registration } from "../endpoints/testkit.ts";
import { purgeCommand } from "../history/index.ts";
import { createFsm, skipTypes } from "./fsm.ts";
import { timeCommands } from "../monitoring/server-metrics.ts";
import {
  COMMANDS,
  configEntryCommand,
  decodeCommand,
  encodeCommand,
  encodeSnapshot,
  encodeStamped,
  splitCommand,
  Store,
  type ApplyResult,
} from "../state/index.ts";
import { recordedCommands } from "../state/testkit.ts";

const RUNS = Number(process.env["FUZZ_RUNS"] ?? 6000);
const SEED = Number(process.env["SEED"] ?? 1);
const SNAPSHOT_EVERY = 500;
const CONFIG_ENTRY = 22;

const recorded = recordedCommands((name) =>
  readFileSync(new URL(`../state/testdata/${name}`, import.meta.url)),
).map(({ bytes }) => Uint8Array.from(bytes));
const generated = fc.sample(randomCommand, { numRuns: 300, seed: SEED }).map(encodeCommand);
const ANY = codecOf(any);

function start(logger: Logger = noLogger) {
  const store = new Store();
  const { clock, random } = simPlatform({ seed: 1 });
  const timing = { clock, meter: noMeter };
  const apply = timeCommands((index, command) => store.applyInSteps(index, command), timing);
  const fsm = createFsm({ store, random, logger, apply });
  const state = (): Uint8Array => Buffer.concat([...encodeSnapshot(fsm.content())]);
  return { ...fsm.stateMachine, store, state };
}

const entryOf = (index: number, data: Uint8Array, extensions?: Uint8Array): Entry => ({
  index,
  term: 1,
  type: "command",
  data,
  ...(extensions && { extensions }),
});

const HOSTILE: readonly AnyValue[] = [
  null,
  true,
  0n,
  -1n,
  2n ** 53n + 1n,
  2n ** 64n - 1n,
  -(2n ** 63n),
  NaN,
  Infinity,
  -0.5,
  "",
  "\0",
  "__proto__",
  "constructor",
  "set",
  "delete-tree",
  "\udcff\udc80",
  "é".repeat(5000),
  Uint8Array.of(0xff, 0),
  [],
  Array.from({ length: 2000 }, () => null),
  Array.from({ length: 50 }, () => ({})),
  {},
  JSON.parse('{"__proto__": {"a": null}, "toString": "x"}') as AnyValue,
  JSON.parse(`${"[".repeat(200)}${"]".repeat(200)}`) as AnyValue,
];

/** Replaces, removes or adds one value somewhere inside. */
function mutated(value: AnyValue, random: RandomBytes): AnyValue {
  const isLeaf = typeof value !== "object" || value === null || value instanceof Uint8Array;
  if (isLeaf || random.below(8) === 0) return random.from(HOSTILE);
  if (Array.isArray(value)) {
    const list = value as readonly AnyValue[];
    if (list.length === 0) return [random.from(HOSTILE)];
    const at = random.below(list.length);
    return list.map((element, place) => (place === at ? mutated(element, random) : element));
  }
  const fields = Object.entries(value);
  if (fields.length === 0) return { [random.from(["__proto__", "ID", "Name"])]: "x" };
  const at = random.below(fields.length);
  if (random.below(6) === 0) fields.splice(at, 1);
  else fields[at] = [fields[at]?.[0] ?? "", mutated(fields[at]?.[1] ?? null, random)];
  return Object.assign(Object.create(null) as object, Object.fromEntries(fields)) as AnyValue;
}

/** Returns a command with one to four hostile values, or with damaged bytes. */
function hostileCommand(random: RandomBytes): Uint8Array {
  const command = random.from(random.chance() ? recorded : generated);
  const [type = 0] = command;
  if (type === CONFIG_ENTRY || random.below(5) === 0) return random.damaged(command);
  let body = ANY.decode(command.subarray(1));
  for (let left = 1 + random.below(4); left > 0; left -= 1) body = mutated(body, random);
  return Buffer.concat([Uint8Array.of(type), ANY.encode(body)]);
}

/** Random positions in few chunked commands. */
function hostileExtensions(random: RandomBytes): Uint8Array {
  const position = [8, random.below(3), 16, random.below(4), 24, random.below(4)];
  return random.below(4) === 0 ? random.noise() : Uint8Array.from(position);
}

/**
 * Returns the result as text. Fails if the entry was skipped because of a bug instead of malformed
 * bytes.
 */
function outcomeOf(result: ApplyResult): string {
  if (result.kind === "done") return "done";
  const { cause } = result.error;
  if (cause !== undefined && !(cause instanceof RollcallError)) throw cause;
  return result.error.message;
}

test(
  "hostile log entries have the same effect on every server, and on its snapshots",
  { tags: ["fuzz", "ci"] },
  async () => {
    const random = new RandomBytes("hostile log", SEED);
    const [one, other] = [start(), start()];
    const seen = { done: 0, refused: 0 };
    for (let index = 1; index <= RUNS; index += 1) {
      const extensions = random.below(10) === 0 ? hostileExtensions(random) : undefined;
      const entry = entryOf(index, hostileCommand(random), extensions);
      const outcome = outcomeOf(one.apply(entry));
      expect(outcomeOf(other.apply(entry))).toBe(outcome);
      seen[outcome === "done" ? "done" : "refused"] += 1;
      if (index % SNAPSHOT_EVERY > 0) continue;
      const state = one.state();
      await other.restore(
        (async function* () {
          yield state;
        })(),
      );
      expect(Buffer.compare(other.state(), state)).toBe(0);
    }
    expect(seen.done).toBeGreaterThan(RUNS / 10);
    expect(seen.refused).toBeGreaterThan(RUNS / 10);
  },
);

describe("an entry that cannot be applied", () => {
  const set = encodeCommand(kvs("set", "key", {}));
  test.each<[what: string, data: Uint8Array, extensions?: Uint8Array]>([
    ["without a command", new Uint8Array()],
    ["of an unknown type", Uint8Array.of(44, 0x80)],
    ["with a truncated command", set.subarray(0, -3)],
    ["with a field of another type", Buffer.concat([set.subarray(0, 1), ANY.encode({ Op: 1n })])],
    [
      "beyond the limits of the decoder",
      encodeCommand(register("n", { meta: { ["k".repeat(9000)]: "" } })),
    ],
    ["with an invalid chunk", set, Uint8Array.of(24, 0)],
  ])(
    "%s is refused before it is stored, and skipped if it is in the log",
    (_, data, extensions) => {
      const logged: unknown[] = [];
      const { apply, faultOf, store } = start({
        ...noLogger,
        error: (text, fields) => logged.push([text, fields]),
      });
      const entry = entryOf(1, data, extensions);
      expect(faultOf?.(entry)).toBeDefined();
      expect(apply(entry)).toMatchObject({ kind: "refused" });
      expect(logged).toMatchObject([[expect.stringContaining("skipped"), { index: 1 }]]);
      expect(apply(entryOf(2, set)).kind).toBe("done");
      expect(store.lastIndex).toBe(2);
    },
  );

  test("is logged a limited number of times", () => {
    let count = 0;
    const { apply } = start({ ...noLogger, error: () => (count += 1) });
    for (let index = 1; index <= 1000; index += 1) apply(entryOf(index, Uint8Array.of(44)));
    expect(count).toBe(100);
  });
});

test("a purge drops the chunks of a write that an earlier leader has left incomplete", () => {
  const server = start();
  const Value = Buffer.alloc(600_000, "marked secret");
  const [chunk] = splitCommand(encodeCommand(kvs("set", "a", { Value })), () => 1n);
  server.apply(entryOf(1, chunk?.data ?? Value, chunk?.extensions));
  const hasSecret = (): boolean => Buffer.from(server.state()).includes("marked secret");
  expect(hasSecret()).toBe(true);

  const purge = purgeCommand({ Key: "a", Recurse: false, ID: "1", WallMs: 1 });
  server.apply({ ...entryOf(2, encodeCommand(purge)), term: 2 });
  expect(hasSecret()).toBe(false);
});

test("unknown types that Consul marks as optional are stored and ignored", () => {
  const { apply, faultOf } = start();
  const entry = entryOf(1, Uint8Array.of(44 | 0x80, 0xc1));
  expect(faultOf?.(entry)).toBeUndefined();
  expect(apply(entry).kind).toBe("done");
});

test("a checkpoint of Consul's log verification is stored and has no effect", () => {
  // Recorded from Consul 1.16.4.
  const checkpoint = entryOf(
    1,
    Uint8Array.of(0xa9, 0xc0),
    Buffer.from("03a59203d6f9d1af010000000000000059acbe69aad4e71e", "hex"),
  );
  const server = start();
  const before = server.state();
  expect(server.faultOf?.(checkpoint)).toBeUndefined();
  expect(server.apply(checkpoint).kind).toBe("done");
  expect(server.state()).toEqual(before);
});

test.each([
  ["a few bytes", 524_000, 525_000, 3],
  ["all bytes", 0, 1_200_000, 2],
])(
  "no chunk starts with the type of a checkpoint, if %s of a value have it",
  (_, from, to, count) => {
    const store = new Store();
    const fsm = createFsm({ store, random: simPlatform({ seed: 1 }).random });
    const Value = Buffer.alloc(1_200_000, "a").fill(Uint8Array.of(41, 0xa9), from, to);
    const command = kvs("set", "k", { Value });
    const entries = fsm.entriesOf(command);
    expect(entries.filter(({ data: [first = 0] }) => (first & 0x7f) === 41)).toEqual([]);
    expect(Buffer.concat(entries.map(({ data }) => data)).equals(encodeCommand(command))).toBe(
      true,
    );
    expect(entries.length).toBe(count);
  },
);

test("a small command that decodes to a million records is refused", () => {
  const { apply, store } = start();
  const count = 1_000_000;
  const checks = Buffer.concat([Uint8Array.of(0xdd, 0, 0, 0, 0), Buffer.alloc(count, 0x80)]);
  checks.writeUInt32BE(count, 1);
  const head = Buffer.concat([Uint8Array.of(0, 0x81, 0xa6), Buffer.from("Checks")]);
  const result = apply(entryOf(1, Buffer.concat([head, checks])));
  expect(result).toMatchObject({ kind: "refused", error: { message: /too many elements/ } });
  expect(store.lastIndex).toBe(0);
});

test("the leader proposes no command that its followers would refuse", () => {
  const { entriesOf } = createFsm({ store: new Store(), random: simPlatform({ seed: 1 }).random });
  const body = registration("n", { meta: { ["k".repeat(9000)]: "" } });
  expect(() => entriesOf({ type: "Register", body })).toThrow("does not fit the log: map key");
});

describe("an unknown verb or operation", () => {
  const marker = { KV: { Verb: "set", DirEnt: { Key: "marker" } } };
  const inTransactions = ["KV", "Node", "Service", "Check", "Session", "Intention"].map(
    (kind): [string, number, AnyValue] => {
      const op = { [kind]: { [kind === "Intention" ? "Op" : "Verb"]: "sett" } };
      return [`unknown ${kind} verb "sett"`, COMMANDS.Txn.code, { Ops: [marker, op] }];
    },
  );
  const types = `KVS Session ACL Tombstone PreparedQuery Intention ConnectCA ConnectCALeaf
    FederationState SystemMetadata`.split(/\s+/) as Command["type"][];
  const ofCommands = types.map((type): [string, number, AnyValue] => [
    `Invalid ${type} operation 'sett'`,
    COMMANDS[type].code,
    { Op: "sett" },
  ]);
  const entry = configEntryCommand("delete", { Kind: "mesh", Name: "mesh" } as ConfigEntry);
  const cases = [
    ...[...inTransactions, ...ofCommands].map(
      ([error, code, body]) =>
        [error, Buffer.concat([Uint8Array.of(code), ANY.encode(body)])] as const,
    ),
    [
      "Invalid ConfigEntry operation 'sett'",
      encodeCommand({ ...entry, body: { ...(entry.body as object), Op: "sett" } } as Command),
    ] as const,
  ];

  test.each(cases)("in the log has no effect, and is logged: %s", (error, data) => {
    const logged: unknown[] = [];
    const fsm = start({ ...noLogger, warn: (_, fields) => logged.push(fields) });
    // A fault would keep the entry out of the log, and an exception would damage the server.
    expect(fsm.faultOf(entryOf(1, data))).toBeUndefined();
    fsm.apply(entryOf(1, data));
    expect(fsm.store.sizeBytes).toBe(0);
    expect(logged).toEqual([{ index: 1, error }]);
    expect(fsm.apply(entryOf(2, encodeCommand(kvs("set", "key")))).kind).toBe("done");
  });

  test.each(cases)("is not proposed: %s", (error, data) => {
    const { random } = simPlatform({ seed: 1 });
    const { entriesOf } = createFsm({ store: new Store(), random });
    expect(() => entriesOf(decodeCommand(data) as Command)).toThrow(error);
  });

  test("is logged a limited number of times", () => {
    let count = 0;
    const { apply } = start({ ...noLogger, warn: () => (count += 1) });
    for (let index = 1; index <= 1000; index += 1) apply(entryOf(index, cases[0]![1]));
    expect(count).toBe(100);
  });
});

describe("a command or record of an unknown type", () => {
  const unknown = (type: number, body = ANY.encode({ Gates: [1n] })) =>
    Buffer.concat([Uint8Array.of(type), body]);
  const skipping = () => {
    const warnings: unknown[] = [];
    const logger = {
      ...noLogger,
      warn: (_: string, fields: unknown) => void warnings.push(fields),
    };
    const [store, { random }] = [new Store(), simPlatform({ seed: 1 })];
    const fsm = createFsm({ store, random, skipsType: skipTypes([50], logger) });
    return { ...fsm.stateMachine, store, warnings };
  };
  async function* snapshotWith(record: Uint8Array): AsyncIterable<Uint8Array> {
    const key = Buffer.concat([Uint8Array.of(2), ANY.encode({ Key: "after" })]);
    // Single bytes, so that the record spans slices.
    for (const byte of Buffer.concat([start().state(), record, key])) yield Uint8Array.of(byte);
  }

  test("is refused by default", async () => {
    expect(start().faultOf?.(entryOf(1, unknown(50)))).toContain("unknown log command type 50");
    await expect(start().restore(snapshotWith(unknown(50)))).rejects.toThrow("msg type 50");
  });

  test("is dropped with one warning if its type is skipped", async () => {
    const fsm = skipping();
    expect(fsm.faultOf?.(entryOf(1, unknown(50)))).toBeUndefined();
    expect(fsm.apply(entryOf(1, unknown(50))).kind).toBe("done");
    await fsm.restore(snapshotWith(unknown(50)));
    expect(fsm.store.view().key("after")).toBeDefined();
    expect(fsm.warnings).toEqual([{ type: 50 }]);
  });

  test("is still refused with another type, or if the record is not msgpack", async () => {
    const fsm = skipping();
    expect(fsm.faultOf?.(entryOf(1, unknown(51)))).toContain("type 51");
    await expect(fsm.restore(snapshotWith(unknown(51)))).rejects.toThrow("msg type 51");
    const protobuf = unknown(50, Uint8Array.of(2, 8, 1));
    await expect(fsm.restore(snapshotWith(protobuf))).rejects.toThrow("not msgpack");
  });
});

test("stores a template of Consul 1.16, and logs a template that it does not store", () => {
  const lines: string[] = [];
  const fsm = start({ ...noLogger, warn: (...line) => void lines.push(JSON.stringify(line)) });
  for (const [at, Service] of ['${true ? "a" : "b"}', '${"a" "b"}'].entries()) {
    const Query = {
      ...ZERO_QUERY,
      ID: `0000000${at}-secret`,
      Name: `name-${at}`,
      Template: { ...ZERO_QUERY.Template, Type: "name_prefix_match" },
      Service: { ...ZERO_QUERY.Service, Service },
    };
    const body = { Datacenter: "dc1", Op: "create", Query } as const;
    fsm.apply(entryOf(at + 1, encodeCommand({ type: "PreparedQuery", body })));
  }
  expect(fsm.store.view().preparedQueries()).toMatchObject([{ Name: "name-0" }]);
  expect(lines).toEqual([expect.stringContaining("did not store a prepared query")]);
  expect(lines[0]).toContain("00000001");
  expect(lines[0]).not.toContain("secret");
});

test.each(['${"a" "b"}', "${1.}", '${"\\d"}'])(
  "stores the template %s that a leader of 1.1.0 has accepted",
  (Service) => {
    const { clock, random } = simPlatform({ seed: 1 });
    const store = new Store();
    const { stateMachine } = createFsm({ store, random, logger: noLogger });
    const Query = {
      ...ZERO_QUERY,
      ID: "id",
      Template: { ...ZERO_QUERY.Template, Type: "name_prefix_match" },
      Service: { ...ZERO_QUERY.Service, Service },
    };
    const body = { Datacenter: "dc1", Op: "create", Query } as const;
    const stamp = { wallMs: clock.wallMs(), accessorId: "", source: "" };
    stateMachine.apply(entryOf(1, encodeStamped({ type: "PreparedQuery", body }, stamp).encoded));
    expect(store.view().preparedQueries()).toMatchObject([{ ID: "id" }]);
  },
);
