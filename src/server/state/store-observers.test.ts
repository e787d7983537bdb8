import { expect, test } from "vitest";
import { kvs } from "../endpoints/testkit.ts";
import { Store } from "./store.ts";

test("an observer of one table sees only the short commands that change it", () => {
  const store = new Store();
  const seen: string[] = [];
  for (const table of ["kv", "tombstones", "services"] as const) {
    const applied = (_: unknown, index: number): boolean => seen.push(`${index} ${table}`) < 0;
    store.observe({ table, applied, restored: () => {} });
  }

  store.apply(1, kvs("set", "a"));
  store.apply(2, kvs("delete", "a"));
  expect(seen).toEqual(["1 kv", "2 kv", "2 tombstones"]);
});
