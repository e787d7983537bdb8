import { expect, test } from "vitest";
import { SizedCache } from "./sized-cache.ts";

function cacheOf(keys: string): SizedCache<string> {
  const cache = new SizedCache<string>(40);
  for (const key of keys) cache.set(key, key, 10);
  return cache;
}
const keysOf = (cache: SizedCache<string>): string =>
  ["a", "b", "c", "d", "e"].map((key) => cache.get(key) ?? "").join("");

test("deletes the least recently used entries when it is full", () => {
  const cache = cacheOf("abcd");
  cache.get("a");
  cache.set("e", "e", 10);
  expect(keysOf(cache)).toBe("ade");
});

test("counts a replaced entry once", () => {
  expect(keysOf(cacheOf("abbbbcd"))).toBe("abcd");
});

test("a value that is too large deletes only its own key", () => {
  const cache = cacheOf("abc");
  cache.set("b", "b", 41);
  expect(keysOf(cache)).toBe("ac");
});
