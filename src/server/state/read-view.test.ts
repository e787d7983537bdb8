import { expect, test } from "vitest";
import { runSteps } from "../../collections/index.ts";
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
