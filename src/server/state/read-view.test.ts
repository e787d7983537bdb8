import * as fc from "fast-check";
import { expect, test } from "vitest";
import { runSteps } from "../../collections/index.ts";
import { intervalOfPrefix, selectIntervals, clipIntervals } from "../../model/index.ts";
import { kvs } from "../endpoints/testkit.ts";
import type { ReadView } from "./read-view.ts";
import { Store } from "./store.ts";

test.each<[title: string, read: (view: ReadView) => unknown, dependsOnKey: boolean]>([
  ["the keys under a prefix", (view) => view.keysUnder("a/"), true],
  ["the keys under another prefix", (view) => view.keysUnder("b/"), false],
  ["a page of keys", (view) => [...view.keysAfter("a/", "")], true],
  ["a page without readable keys", (view) => [...view.keysAfter("a/", "", [])], false],
  ["the tombstones under a prefix", (view) => runSteps(view.tombstoneIndex("a/")), true],
  ["tombstones without readable keys", (view) => runSteps(view.tombstoneIndex("a/", [])), false],
])("a result with %s depends on the key a/1 only if it could show it", (_, read, dependsOnKey) => {
  const store = new Store();
  store.apply(1, kvs("set", "a/1"));
  const result = store.read("query", (view) => ({ found: read(view) }));
  store.apply(2, kvs("delete", "a/1"));
  expect(result.isStale).toBe(dependsOnKey);
});

test("the keys in intervals are the same, whether they are collected or yielded one by one", () => {
  const key = (maxLength: number) =>
    fc.array(fc.constantFrom("a", "b", "/", "é"), { maxLength }).map((parts) => parts.join(""));
  const store = new Store();
  for (const [at, one] of fc.sample(key(6), { numRuns: 1500, seed: 1 }).entries()) {
    store.apply(at + 1, kvs("set", one || "a"));
  }
  fc.assert(
    fc.property(key(2), fc.array(key(4), { maxLength: 20 }), (prefix, readable) => {
      const isReadable = (one: string) => readable.some((start) => one.startsWith(start));
      const intervals = clipIntervals(
        selectIntervals(readable.map(intervalOfPrefix), isReadable),
        intervalOfPrefix(prefix),
      );
      const view = store.view();
      expect(runSteps(view.keysInSteps(prefix, intervals)).map(({ Key }) => Key)).toEqual(
        [...view.keysAfter(prefix, "", intervals)].map(({ Key }) => Key),
      );
    }),
    { numRuns: 200, seed: 1 },
  );
});
