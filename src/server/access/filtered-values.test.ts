import { expect, test } from "vitest";
import type { Authorizer } from "../../acl/index.ts";
import { testMemory } from "../../limits/testkit.ts";
import { FilteredValues } from "./filtered-values.ts";

const RESULT = { Names: Array.from({ length: 200 }, (_, at) => `n${at}`) };
const keepHalf = ({ Names }: typeof RESULT) => ({ Names: Names.slice(100) });

function cacheUnderTest() {
  // Its share holds the parts of three callers.
  const memory = testMemory(12_000_000);
  const cache = new FilteredValues(memory);
  const newCaller = () => {
    const authorizer = {} as Authorizer;
    return () => cache.get(RESULT, authorizer, keepHalf);
  };
  return { memory, newCaller };
}

test("keeps a part until the share of the memory budget is used up", () => {
  const { newCaller } = cacheUnderTest();
  const read = newCaller();
  const first = read();
  for (let left = 2; left > 0; left -= 1) void newCaller()();
  expect(read()).toBe(first);
  for (let left = 2; left > 0; left -= 1) void newCaller()();
  expect(read()).not.toBe(first);
  expect(read()).toEqual({ value: keepHalf(RESULT), isPartial: true });
});

test("frees all parts when the heap is full", () => {
  const { memory, newCaller } = cacheUnderTest();
  const read = newCaller();
  const first = read();
  memory.clearCaches();
  expect(read()).not.toBe(first);
});

test("callers share a result from which their permissions remove nothing", async () => {
  const cache = new FilteredValues(testMemory());
  const value = { Items: [{ Secret: "s" }] };
  const read = async (Items: typeof value.Items) =>
    (await cache.get(value, {} as Authorizer, () => ({ Items }))).value;
  expect(await read([...value.Items])).toBe(value);
  expect(await read([{ Secret: "" }])).toEqual({ Items: [{ Secret: "" }] });
});
