import { readFileSync } from "node:fs";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { randomCommand } from "../../endpoints/random-commands.testkit.ts";
import { register, registration } from "../../endpoints/testkit.ts";
import { RollcallError } from "../../../errors/index.ts";
import {
  CONFIG_ENTRY_REQUEST,
  DirEntry,
  ZERO_CHECK,
  zeroValue,
  type Command,
} from "../../../model/index.ts";
import { MsgpackReader, MsgpackWriter } from "../../../encoding/msgpack/index.ts";
import {
  ChunkCollector,
  readChunkingState,
  splitCommand,
  type ChunkingState,
} from "../command-chunks.ts";
import { foldCase } from "../keys.ts";
import { decodeCommand, encodeCommand } from "../log-command.ts";
import { readAny, writeAny } from "../../../encoding/msgpack/msgpack-codec.ts";
import { decodeSnapshot } from "./snapshot-decode.ts";
import { encodeSnapshot, SLICE_BYTES, SLICE_RECORDS } from "./snapshot-encode.ts";
import { Store } from "../store.ts";
import type { Tables } from "../tables.ts";
import { plain } from "../testkit.ts";

const testdata = (name: string): Buffer =>
  readFileSync(new URL(`../testdata/${name}`, import.meta.url));

interface Backup {
  readonly header: { readonly LastIndex: number };
  readonly records: readonly { readonly type: number; readonly value: unknown }[];
}
const backup = JSON.parse(testdata("snapshot/backup.json").toString()) as Backup;
const stateBin = Uint8Array.from(testdata("snapshot/state.bin"));

function encoded(store: Store, chunks: ChunkingState = new Map()): Buffer {
  const { lastIndex } = store;
  return Buffer.concat([...encodeSnapshot({ tables: store.snapshot(), lastIndex, chunks })]);
}

async function restored(bytes: Uint8Array, sliceBytes = bytes.length): Promise<Store> {
  const store = new Store();
  store.restore(await decodeSnapshot(slicesOf(bytes, sliceBytes)));
  return store;
}

function* slicesOf(bytes: Uint8Array, sliceBytes: number): Generator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += sliceBytes) yield bytes.slice(at, at + sliceBytes);
}

/** Decodes the records of a snapshot without their schemas. */
function recordsIn(bytes: Uint8Array): Backup {
  const from = new MsgpackReader(bytes);
  const header = plain(readAny(from)) as Backup["header"];
  const records: Backup["records"][number][] = [];
  while (from.leftBytes > 0) {
    const type = from.peek();
    from.offset += 1;
    if (type === 22) records.push({ type, value: plain(CONFIG_ENTRY_REQUEST.read(from)) });
    else if (type === 29) {
      records.push({
        type,
        value: {
          ChunkMap: plain(Object.fromEntries(readChunkingState(from) as Map<never, never>)),
        },
      });
    } else records.push({ type, value: plain(readAny(from)) });
  }
  return { header, records };
}

/** Returns the rows of all tables in order. */
function contentOf(tables: Tables): unknown {
  const { indexes, services, imported, ...others } = tables;
  return {
    imported: [...imported.values()].map(contentOf),
    indexes: [...indexes.entries()],
    // A restore takes the spelling of a service's node from the node, in Consul too.
    services: services.rows
      .values()
      .map((service) => ({ ...service, Node: foldCase(service.Node) })),
    ...Object.fromEntries(
      Object.entries(others).map(([name, table]) => [name, table.rows.values()]),
    ),
  };
}

const OWN_PEER = "peer.~:";

describe("a snapshot from Consul", () => {
  test("is restored and encoded to the same records, with today's names of index rows", async () => {
    const store = await restored(stateBin);
    expect(store.lastIndex).toBe(51);
    const again = recordsIn(encoded(store));
    expect(again.header).toEqual(backup.header);
    const recorded = backup.records.map(({ type, value }) => ({ type, value: plain(value) }));
    // The recording has no peer in the names of the catalog's index rows.
    const renamed = again.records.map(({ type, value }) => {
      const { Key } = value as { readonly Key?: string };
      if (Key?.startsWith(OWN_PEER) !== true) return { type, value };
      return { type, value: { ...(value as object), Key: Key.slice(OWN_PEER.length) } };
    });
    expect(renamed).toEqual(recorded);
    expect(again.records).toContainEqual({ type: 16, value: { Key: "peer.~:nodes", Value: 46 } });
  });

  test.each([1, 7, 100, 5000])("can be decoded in slices of %i bytes", async (sliceBytes) => {
    const unsliced = await restored(stateBin);
    const sliced = await restored(stateBin, sliceBytes);
    expect(contentOf(sliced.snapshot())).toEqual(contentOf(unsliced.snapshot()));
  });

  test("is rejected if a record has an unknown type, and the state does not change", async () => {
    const store = await restored(stateBin);
    const before = contentOf(store.snapshot());
    const bad = Buffer.concat([stateBin, Buffer.from([44, 0x80])]);
    await expect(decodeSnapshot([bad])).rejects.toThrow("Unrecognized msg type 44");
    expect(contentOf(store.snapshot())).toEqual(before);
  });

  test.each([
    ["a map", 0x80, true],
    ["a text", 0xa0, true],
    ["a number", 0x01, false],
    ["nil", 0xc0, false],
  ])(
    "skips a record of an allowed type only if it can be msgpack: %s",
    async (_, byte, isSkipped) => {
      const bytes = Buffer.concat([stateBin, Buffer.from([44, byte])]);
      const outcome = await decodeSnapshot([bytes], { skipsType: () => true }).then(
        () => "skipped",
        String,
      );
      expect(outcome).toMatch(isSkipped ? /^skipped$/ : /is not msgpack/);
    },
  );

  test("yields to the scheduler after each 8 KB of a large slice", async () => {
    const store = new Store();
    const Value = new Uint8Array(1000);
    for (let index = 1; index <= 100; index += 1) {
      const DirEnt = { ...zeroValue(DirEntry), Key: `key${index}`, Value };
      store.apply(index, { type: "KVS", body: { Datacenter: "dc1", Op: "set", DirEnt } });
    }
    let yieldCount = 0;
    const scheduler = { yield: () => void (yieldCount += 1) };
    const bytes = encoded(store);
    expect((await decodeSnapshot([bytes], { scheduler })).tables.kv.size).toBe(100);
    expect(yieldCount).toBeGreaterThanOrEqual(Math.floor(bytes.length / (8192 + 1100)));
  });

  test("is rejected if it is truncated", async () => {
    await expect(decodeSnapshot([stateBin.subarray(0, 5000)])).rejects.toThrow(RollcallError);
    await expect(decodeSnapshot([])).rejects.toThrow("empty");
  });
});

test("a node without indexes gets the index of the snapshot's header, as in Consul", async () => {
  const store = new Store();
  store.apply(1, register("n1"));
  const tables = store.snapshot();
  for (const node of tables.nodes.rows.values("")) {
    tables.nodes.put({ ...node, CreateIndex: 0, ModifyIndex: 0 });
  }
  const copy = await decodeSnapshot(encodeSnapshot({ tables, lastIndex: 7, chunks: new Map() }));
  expect(copy.tables.nodes.get("n1")).toMatchObject({ CreateIndex: 7, ModifyIndex: 7 });
});

test("a restore invalidates every cached result and wakes its waiters, even if the index decreases", async () => {
  const store = new Store();
  store.apply(100, register("n1"));
  const result = store.read("nodes", (view) => view.nodes());
  let woken = 0;
  result.addWaiter({ wake: () => (woken += 1) });
  store.restore(await decodeSnapshot([stateBin]));
  expect([woken, result.isStale, store.lastIndex]).toEqual([1, true, 51]);
  expect(
    store
      .view()
      .nodes()
      .map(({ Node }) => Node),
  ).toEqual(["acl-1", "acl-c", "ext-3"]);
  expect(store.indexes.index("nodes")).toBe(46);
});

test("contains megabytes of metadata only once, and restores one list of tags for all checks", async () => {
  const store = new Store();
  const text = "x".repeat(200_000);
  const service = { ID: "web", Service: "web", Tags: ["primary"] };
  const check = (CheckID: string, ServiceID: string) => ({
    ...ZERO_CHECK,
    Node: "n1",
    CheckID,
    Status: "passing",
    ServiceID,
  });
  const checks = Array.from({ length: 500 }, (_, i) => check(`c${i}`, i % 2 === 0 ? "web" : ""));
  const body = registration("n1", { meta: { text }, service, checks });
  store.apply(1, { type: "Register", body });
  const bytes = encoded(store);
  expect(bytes.length).toBeLessThan(5 * text.length);
  const copy = await restored(bytes);
  expect(contentOf(copy.snapshot())).toEqual(contentOf(store.snapshot()));
  const tags = copy
    .view()
    .checksOfService("web")
    .map(({ ServiceTags }) => ServiceTags);
  expect(tags[0]).toEqual(["primary"]);
  expect(new Set(tags).size).toBe(1);
});

test("a restored store has the same state, and later commands have the same results", async () => {
  const history = fc.array(randomCommand, { maxLength: 40 });
  await fc.assert(
    fc.asyncProperty(history, history, async (before, after) => {
      const store = new Store();
      for (const [at, command] of before.entries()) store.apply(at + 1, command);
      const copy = await restored(encoded(store), 500);
      expect(contentOf(copy.snapshot())).toEqual(contentOf(store.snapshot()));
      for (const [at, command] of after.entries()) {
        const index = before.length + at + 1;
        expect(copy.apply(index, command)).toEqual(store.apply(index, command));
      }
      expect(contentOf(copy.snapshot())).toEqual(contentOf(store.snapshot()));
    }),
    { numRuns: 60 },
  );
});

test.each(["service-defaults", "proxy-defaults"])(
  "restores %s whose keys are long integers",
  { tags: "extended" },
  async (Kind) => {
    const Meta = { 10_000: "", 10_001: "", 10_002: "", 10_003: "" };
    // The record in a snapshot is a few bytes shorter than the command, so no limit may depend on
    // its length.
    for (let length = 600; length >= 0; length -= 1) {
      const Entry = {
        Kind,
        Name: "web",
        Meta: { ...Meta, pad: "x".repeat(length) },
        CreateIndex: 0n,
        ModifyIndex: 0n,
      };
      const body = { Datacenter: "", Entry, Op: "upsert-cas", Token: "" };
      const store = new Store();
      store.apply(1, decodeCommand(encodeCommand({ type: "ConfigEntry", body })) as Command);
      const copy = await restored(encoded(store));
      expect(copy.snapshot().configEntries.rows.values()).toHaveLength(1);
    }
  },
);

test("slices have a limited size, and do not contain later writes", () => {
  const store = new Store();
  const put = (index: number, Key: string, size: number): void => {
    store.apply(index, keyCommand(Key, new Uint8Array(size)));
  };
  for (let index = 1; index <= 600; index += 1) put(index, `k${index}`, 10);
  const slices = encodeSnapshot({ tables: store.snapshot(), lastIndex: 600, chunks: new Map() });
  const first = slices.next().value as Uint8Array;
  put(601, "k1", 3 * SLICE_BYTES);
  const rest = [...slices];
  expect(rest).toHaveLength(2);
  const { records } = recordsIn(Buffer.concat([first, ...rest]));
  expect(records).toHaveLength(602);
  expect(recordsIn(first).records).toHaveLength(SLICE_RECORDS);
  const large = [
    ...encodeSnapshot({ tables: store.snapshot(), lastIndex: 601, chunks: new Map() }),
  ];
  const longest = Math.max(...large.map(({ length }) => length));
  expect(longest).toBeLessThan(4 * SLICE_BYTES + 256 * 1024);
});

function keyCommand(Key: string, Value: Uint8Array): Extract<Command, { type: "KVS" }> {
  const DirEnt = {
    LockIndex: 0,
    Key,
    Flags: 0n,
    Value,
    Session: "",
    CreateIndex: 0,
    ModifyIndex: 0,
  };
  return { type: "KVS", body: { Datacenter: "dc1", Op: "set", DirEnt } };
}

describe("chunked commands", () => {
  const command = keyCommand("big", new Uint8Array(524_280).fill(0x5a));
  const token = "11111111-2222-3333-4444-555555555555";
  const encodedCommand = Uint8Array.from(
    encodeCommand({ type: "KVS", body: { ...command.body, Token: token } }),
  );
  const operation = 0xda803b59d8470db6n;

  /** Matchers are slow for half a megabyte. */
  const expectEncodedCommand = (bytes: Uint8Array | undefined): void => {
    expect(Buffer.compare(encodedCommand, bytes ?? new Uint8Array())).toBe(0);
  };

  test("are split like in Consul", () => {
    const recorded = JSON.parse(testdata("fsm/chunked-kv.json").toString()) as readonly {
      ExtensionsHex: string;
      DataLength: number;
      DataFirst64Hex: string;
      DataLast32Hex: string;
    }[];
    const varint = recordedOperation(recorded[0]?.ExtensionsHex ?? "");
    const chunks = splitCommand(encodedCommand, () => varint);
    expect(chunks).toHaveLength(2);
    for (const [at, { data, extensions }] of chunks.entries()) {
      const { ExtensionsHex, DataLength, DataFirst64Hex, DataLast32Hex } = recorded[at] ?? {};
      const hex = Buffer.from(data).toString("hex");
      expect(Buffer.from(extensions ?? []).toString("hex")).toBe(ExtensionsHex);
      expect(data.length).toBe(DataLength);
      expect(hex.slice(0, 128)).toBe(DataFirst64Hex);
      expect(hex.slice(-64)).toBe(DataLast32Hex);
    }
  });

  const chunks = splitCommand(encodedCommand, () => operation).map(({ data, extensions }) => ({
    data,
    extensions: extensions ?? new Uint8Array(),
  }));

  test("are complete with the last chunk, in any order", () => {
    for (const order of [chunks, chunks.toReversed()]) {
      const collector = new ChunkCollector();
      const [first, last] = order.map((chunk) => collector.add({ term: 2, ...chunk }));
      expect(first).toBeUndefined();
      expect(decodeCommand(last ?? new Uint8Array())?.type).toBe("KVS");
      expect(collector.state.size).toBe(0);
    }
  });

  test("are dropped when the term changes", () => {
    const collector = new ChunkCollector();
    const [first, second] = chunks;
    if (first === undefined || second === undefined) throw new Error("not split");
    collector.add({ term: 2, ...first });
    expect(collector.add({ term: 3, ...second })).toBeUndefined();
    expectEncodedCommand(collector.add({ term: 3, ...first }));
  });

  test("are part of a snapshot while incomplete, and can be completed after a restore", async () => {
    const collector = new ChunkCollector();
    const [first, second] = chunks;
    if (first === undefined || second === undefined) throw new Error("not split");
    collector.add({ term: 2, ...second });
    const bytes = encoded(new Store(), collector.state);
    const restoredContent = await decodeSnapshot(slicesOf(bytes, 1000));
    const other = new ChunkCollector();
    other.restore(restoredContent.chunks);
    expectEncodedCommand(other.add({ term: 2, ...first }));
  });

  test.each([
    ["whose count exceeds the list", 1, { SequenceNum: 0, NumChunks: 3_000_000 }],
    ["whose count is below the list's length", 2, { SequenceNum: 0, NumChunks: 1 }],
    ["at the wrong position", 2, { SequenceNum: 1, NumChunks: 2 }],
  ])("are rejected in a snapshot with a chunk %s", (_, count, place) => {
    const chunk = { OpNum: 7n, Term: 2, Data: new Uint8Array(1), ...place };
    const into = new MsgpackWriter();
    into.mapHeader(1);
    into.text("ChunkMap");
    into.mapHeader(1);
    into.wideInteger(7n);
    into.listHeader(count);
    writeAny(into, {
      ...chunk,
      SequenceNum: BigInt(place.SequenceNum),
      NumChunks: BigInt(place.NumChunks),
      Term: 2n,
    });
    for (let at = 1; at < count; at += 1) into.nil();
    const read = (): ChunkingState => readChunkingState(new MsgpackReader(into.finish()));
    expect(read).toThrow(/invalid chunk: number .* at position 0 of/);
  });

  test("any extensions are valid or malformed", () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 30 }), (extensions) => {
        try {
          new ChunkCollector().add({ term: 1, data: new Uint8Array(1), extensions });
        } catch (error) {
          if (!(error instanceof RollcallError) || error.code !== "wire/malformed") throw error;
        }
      }),
    );
  });
});

function recordedOperation(extensions: string): bigint {
  const bytes = [...Buffer.from(extensions, "hex")].slice(1, 11);
  return bytes.reduce((sum, byte, at) => sum | (BigInt(byte & 0x7f) << BigInt(7 * at)), 0n);
}

const FUZZ_RUNS = Number(process.env["FUZZ_RUNS"] ?? 300);

test("any bytes are either a valid snapshot or malformed", { tags: "extended" }, async () => {
  const mutated = fc
    .array(fc.tuple(fc.nat(stateBin.length - 1), fc.nat(255)), { minLength: 1, maxLength: 6 })
    .map((changes) => {
      const copy = Uint8Array.from(stateBin);
      for (const [at, value] of changes) copy[at] = value;
      return copy;
    });
  await fc.assert(
    fc.asyncProperty(
      fc.oneof(mutated, fc.uint8Array({ maxLength: 300 })),
      fc.constantFrom(900, 40_000),
      async (bytes, sliceBytes) => {
        try {
          encoded(await restored(bytes, sliceBytes));
        } catch (error) {
          if (!(error instanceof RollcallError) || error.code !== "wire/malformed") throw error;
        }
      },
    ),
    { numRuns: FUZZ_RUNS },
  );
});

test("a check of a node has the same long list of tags after a restore", async () => {
  const store = new Store();
  const ServiceTags = Array<string>(100).fill("t".repeat(100));
  const body = registration("n1", { checks: [{ CheckID: "c", ServiceTags }] });
  store.apply(1, { type: "Register", body });
  const tagCountOf = (of: Store) => of.view().checksOfNode("n1")[0]?.ServiceTags?.length;
  expect([store, await restored(encoded(store))].map(tagCountOf)).toEqual([100, 100]);
});
