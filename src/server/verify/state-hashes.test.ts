import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Command } from "../../model/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { randomCommand } from "../endpoints/random-commands.testkit.ts";
import { kvs, register } from "../endpoints/testkit.ts";
import { decodeSnapshot, encodeSnapshot, Store, type Tables } from "../state/index.ts";
import { firstDifference, hashOf, hashState } from "./state-hashes.ts";
import { StateRecording } from "./state-recording.ts";

const { clock, scheduler } = simPlatform({ seed: 1 });
const condition = () => ({ kind: "current", reason: "", hasState: true }) as const;
const hashOfAll = (tables: Tables) => hashState(tables, scheduler, { hasNodeIndexes: true });
const differenceOf = async (expected: Tables, actual: Tables) =>
  firstDifference(await hashOfAll(expected), await hashOfAll(actual));

function applyAll(commands: readonly Command[], store = new Store()): Store {
  for (const command of commands) store.apply(store.lastIndex + 1, command);
  return store;
}
const history = fc.array(randomCommand, { maxLength: 30 });

test("a restored state has the same hashes", async () => {
  await fc.assert(
    fc.asyncProperty(history, async (commands) => {
      const tables = applyAll(commands).snapshot();
      const copy = await decodeSnapshot(
        encodeSnapshot({ tables, lastIndex: 0, chunks: new Map() }),
      );
      expect(await differenceOf(tables, copy.tables)).toBeUndefined();
    }),
  );
});

test("a recording returns the state at an earlier index", async () => {
  await fc.assert(
    fc.asyncProperty(history, history, history, async (before, during, after) => {
      const store = applyAll(before);
      const recording = new StateRecording({
        condition,
        clock,
        scheduler,
        store,
        appliedIndex: () => store.lastIndex,
      });
      const [expected, index] = [applyAll(during, store).snapshot(), store.lastIndex];
      applyAll(after, store);
      expect(await differenceOf(expected, await recording.stateAt(index))).toBeUndefined();
    }),
  );
});

test("a recording fails after a restore", async () => {
  const store = new Store();
  const recording = new StateRecording({
    condition,
    clock,
    scheduler,
    store,
    appliedIndex: () => 9,
  });
  store.restore({ tables: new Store().snapshot(), lastIndex: 9 });
  await expect(recording.stateAt(9)).rejects.toThrow("interrupted by a restore");
});

test.each(["k0000", "k0255", "k0256", "k0511", "k0512"])(
  "names the key %s among several pages",
  async (Record) => {
    const keys = Array.from({ length: 513 }, (_, at) => `k${String(at).padStart(4, "0")}`);
    const all = applyAll(keys.map((key) => kvs("set", key, {}))).snapshot();
    const [without, changed] = [new Store(all).snapshot(), new Store(all).snapshot()];
    changed.kv.put({
      ...(without.kv.remove(Record) as NonNullable<ReturnType<typeof all.kv.get>>),
      Flags: 1n,
    });
    const found = { Table: "kv", Record };
    expect(await differenceOf(all, without)).toEqual({ ...found, Difference: "missing" });
    expect(await differenceOf(without, all)).toEqual({ ...found, Difference: "extra" });
    expect(await differenceOf(all, changed)).toEqual({ ...found, Difference: "changed" });
  },
);

test("ignores the order of metadata, but no key with an empty value", async () => {
  const withMeta = (meta: Record<string, string>): Tables =>
    applyAll([register("n", { meta })]).snapshot();
  expect(
    await differenceOf(withMeta({ a: "", b: "1" }), withMeta({ b: "1", a: "" })),
  ).toBeUndefined();
  expect(await differenceOf(withMeta({ a: "" }), withMeta({}))).toMatchObject({ Record: "n" });
});

test("finds a node with another index, which decides a check-and-set", async () => {
  const registeredAt = (index: number): Tables => {
    const store = new Store();
    store.apply(index, register("n"));
    return store.snapshot();
  };
  expect(await differenceOf(registeredAt(1), registeredAt(2))).toMatchObject({ Record: "n" });
});

test("gives other servers the hashes of the previous release", async () => {
  const store = new Store();
  store.apply(1, register("n"));
  const { tables } = await hashState(store.snapshot(), scheduler);
  expect(tables.find(({ Name }) => Name === "nodes")?.Pages).toEqual(["d24c64bf2f3c7c39"]);
  // A leader compares the names and their order too.
  expect(hashOf(tables.map(({ Name }) => Name).join())).toBe("42823e858bcc98f9");
});

test("compares a later table only if it has records, so that earlier releases agree", async () => {
  const { tables } = applyAll([register("n")]);
  const namesWith = async (later: unknown): Promise<string[]> => {
    const hashed = await hashState({ ...tables, later } as Tables, scheduler);
    return hashed.tables.map(({ Name }) => Name);
  };
  expect([...(await namesWith(tables.kv)), "later"]).toEqual(await namesWith(tables.nodes));
});

test("names a token by its accessor, never by its secret", async () => {
  const tables = new Store().snapshot();
  tables.aclTokens.put({ SecretID: "secret", AccessorID: "accessor" });
  expect(await differenceOf(new Store().snapshot(), tables)).toMatchObject({ Record: "accessor" });
});
