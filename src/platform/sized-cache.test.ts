import { expect, test } from "vitest";
import { SizedCache } from "./sized-cache.ts";

type Cache = SizedCache<string>;

/** The cache can store four of the first entries. */
// oxfmt-ignore
const TABLE: readonly (readonly [rule: string, first: string, act: (cache: Cache) => unknown, kept: string, evicted: string])[] = [
  ["evicts the least recently used entry when it is full", "abcd", (cache) => [cache.get("a"), cache.set("e", "e", 10)], "cdae", "b"],
  ["evicts as many entries as a large one needs", "abcd", (cache) => cache.set("e", "e", 21), "de", "abc"],
  ["counts a replaced entry once, and as used", "abbbbcda", () => {}, "bcda", ""],
  ["evicts only the value itself if it is too large", "abc", (cache) => cache.set("b", "B", 41), "ac", "B"],
  ["keeps a value that fills it", "ab", (cache) => cache.set("c", "c", 40), "c", "ab"],
  ["does not count peek and resize as uses", "abc", (cache) => [cache.peek("a"), cache.resize("a", 20)], "abc", ""],
  ["evicts when an entry grows", "abcd", (cache) => cache.resize("c", 11), "bcd", "a"],
  ["ignores the size of an unknown key", "abcd", (cache) => cache.resize("e", 10), "abcd", ""],
  ["keeps its limit after a value of infinite size", "abcd", (cache) => [cache.set("x", "x", Infinity), cache.set("e", "e", 10)], "bcde", "xa"],
  ["keeps its limit after an entry has grown to an infinite size", "abcd", (cache) => [cache.resize("b", Infinity), cache.set("e", "e", 20)], "cde", "ba"],
  ["reuses the capacity of a deleted entry", "abcd", (cache) => [cache.delete("b"), cache.set("e", "e", 10)], "acde", ""],
  ["evicts all entries when it is cleared", "abcd", (cache) => [cache.clear(), cache.set("e", "e", 40)], "e", "abcd"],
];

test.each(TABLE)("%s", (_, first, act, kept, expectedEvicted) => {
  let evicted = "";
  const cache = new SizedCache<string>(40, (value) => (evicted += value));
  for (const key of first) cache.set(key, key, 10);
  act(cache);
  expect([cache.values().join(""), evicted]).toEqual([kept, expectedEvicted]);
  for (const key of "abcde") expect(cache.get(key)).toBe(kept.includes(key) ? key : undefined);
});

test("a sweep evicts the entries that were unused since the previous one, unless they are needed", () => {
  const evicted: string[] = [];
  const cache = new SizedCache<string>(10, (value) => evicted.push(value));
  const sweep = () => Array.from(cache.sweep((value) => value === "needed"));
  for (const key of ["needed", "read", "peeked", "replaced"]) cache.set(key, key);

  sweep();
  expect(evicted).toEqual([]);

  cache.get("read");
  cache.peek("peeked");
  cache.set("replaced", "replaced");
  sweep();
  expect(evicted).toEqual(["peeked"]);

  sweep();
  expect(cache.values()).toEqual(["needed"]);
});
