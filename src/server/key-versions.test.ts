import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import type { KeyVersion } from "../model/index.ts";
import { endpointsUnderTest, kvs, query, registration, session } from "./endpoints/testkit.ts";
import { KeyVersions } from "./key-versions.ts";
import { Store } from "./state/index.ts";

const S1 = "5e551011-0000-4000-8000-000000000001";
const value = (text: string) => ({ Value: new TextEncoder().encode(text) });
const line = ({ Index, IsDeleted, Value }: KeyVersion): string =>
  `${Index} ${IsDeleted ? "deleted" : new TextDecoder().decode(Value ?? undefined)}`;

test("returns the last versions, latest first, without those that only changed the lock", async () => {
  const { apply, delegate } = endpointsUnderTest();
  apply({ type: "Register", body: registration("n1") });
  apply(session("create", { ID: S1, Node: "n1" }));
  apply(kvs("set", "a", value("red")));
  apply(kvs("set", "a", value("blue")));
  apply(kvs("lock", "a", { ...value("blue"), Session: S1 }));
  apply(kvs("delete", "a"));
  apply(kvs("set", "ab", value("other")));
  const read = async (Key: string) =>
    (await delegate.call("KVS.Versions", query({ Key }))).value.Versions;
  expect((await read("a")).map(line)).toEqual(["6 deleted", "4 blue", "3 red"]);
  expect((await read("a")).every(({ Time }) => Time !== null)).toBe(true);
  expect(await read("ghost")).toEqual([]);
});

function recorded(maxPerKey: number) {
  const store = new Store();
  const versions = new KeyVersions({ maxPerKey, timeOf: () => null });
  const set = (key: string, text: string): void =>
    void store.apply(store.lastIndex + 1, kvs("set", key, value(text)));
  set("a", "before");
  store.observe(versions);
  return { set, versions };
}

test("keeps a number of versions of each key, and the value from before the start", () => {
  const { set, versions } = recorded(3);
  set("a", "1");
  expect(versions.of("a")?.map(line)).toEqual(["2 1", "1 before"]);
  for (const text of ["2", "3"]) set("a", text);
  expect(versions.of("a")?.map(line)).toEqual(["4 3", "3 2", "2 1"]);
  versions.restored();
  expect(versions.of("a")).toEqual([]);
  expect(recorded(0).versions.of("a")).toBeUndefined();
});

test("an expiring key whose versions were removed does not get new ones", () => {
  const store = new Store();
  const versions = new KeyVersions({ maxPerKey: 20, timeOf: () => null });
  store.apply(1, kvs("set", "old", { ExpiresAt: 1 }));
  store.observe(versions);
  store.apply(2, kvs("set", "recent", { ...value("a"), ExpiresAt: 1 }));
  store.apply(3, kvs("delete-tree", ""));
  expect(versions.of("old")).toEqual([]);
  expect(versions.of("recent")?.map(line)).toEqual(["3 deleted", "2 a"]);
});

test(
  "limits the memory of all keys: those that changed longest ago lose their versions",
  { tags: "slow" },
  () => {
    const { set, versions } = recorded(20);
    const large = "x".repeat(500_000);
    for (let i = 0; i < 100; i += 1) {
      set(`k${i}`, large);
      set("often", `${i}${large}`);
    }
    const kept = Array.from({ length: 100 }, (_, i) => versions.of(`k${i}`)?.length ?? 0);
    const count = kept.filter((length) => length > 0).length;
    expect(count).toBeGreaterThan(20);
    expect(count).toBeLessThan(68);
    expect(kept.at(-1)).toBe(1);
    expect(versions.of("often")).toHaveLength(20);
  },
);

test("counts the names of keys", () => {
  const { set, versions } = recorded(20);
  const nameOf = (i: number): string => `${i}${"x".repeat(8000)}`;
  for (let i = 0; i < 5000; i += 1) set(nameOf(i), "");
  expect(versions.of(nameOf(0))).toEqual([]);
  expect(versions.of(nameOf(4999))).toHaveLength(1);
});

test("writing the same keys again and again uses no more memory", { tags: "slow" }, () => {
  const { set, versions } = recorded(20);
  setFlagsFromString("--expose-gc");
  const collectGarbage = runInNewContext("gc") as () => void;
  const usedBytes = (): number => {
    collectGarbage();
    return process.memoryUsage().heapUsed;
  };
  // The name is a new text each time, as it is in a decoded command.
  const nameOf = (i: number): string => Buffer.alloc(8000, `${i % 60} `).toString();
  const before = usedBytes();
  for (let i = 0; i < 10_000; i += 1) set(nameOf(i), String(i));
  expect(usedBytes() - before).toBeLessThan(20_000_000);
  expect(versions.of(nameOf(0))).toHaveLength(20);
});
