import { expect, test } from "vitest";
import { Dependencies, SharedSources, type Source } from "./shared-sources.ts";

test("stops a computation that reads too many values, but not the next one", () => {
  using dependencies = new Dependencies(new SharedSources(), () => {});
  const source: Source<number> = { follow: async (emit) => emit(1) };
  const read = (length: number) =>
    dependencies.run(() => Array.from({ length }, () => dependencies.read("key", source)));
  expect(() => read(150_001)).toThrow("more than 150000 query results");
  expect(read(2)).toEqual([1, 1]);
});
