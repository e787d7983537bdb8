import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Store } from "./store.ts";
import { WatchRegistry } from "./watch-registry.ts";
import {
  CachedResult,
  estimateResultBytes,
  ResultCache,
  type ResultWaiter,
} from "./result-cache.ts";

/** In results of 1 KiB. */
const GENERATION = 100;

/** Counts how often the cache visits a result: each visit checks once for waiters. */
class CountedResult extends CachedResult<object> {
  static visits = 0;
  override get hasWaiters(): boolean {
    CountedResult.visits += 1;
    return super.hasWaiters;
  }
}

function underTest() {
  const watches = new WatchRegistry();
  const cache = new ResultCache(watches, GENERATION * 1024);
  const add = (cacheKey: string, size = 1): CountedResult => {
    const result = new CountedResult({}, [`dependency ${cacheKey}`]);
    cache.add(cacheKey, result, size * 1024);
    return result;
  };
  return { watches, cache, add };
}
const waiter = (): ResultWaiter & { count: number } => ({
  count: 0,
  wake() {
    this.count += 1;
  },
});

test("the size is bounded", () => {
  const { watches, add } = underTest();
  for (let i = 0; i < 10_000; i++) add(`q${i}`);
  expect(watches.size).toBeLessThanOrEqual(3 * GENERATION);
});

test("clearing keeps only the results with waiters", () => {
  const { cache, add } = underTest();
  const watched = add("watched");
  watched.addWaiter(waiter());
  add("unused");
  cache.clear();
  expect([cache.get("watched") === watched, cache.get("unused")]).toEqual([true, undefined]);
});

test("results that are read again survive, the others are dropped", () => {
  const { cache, add } = underTest();
  const hot = add("hot");
  add("cold");
  for (let i = 0; i < 5 * GENERATION; i++) {
    add(`q${i}`);
    expect(cache.get("hot")).toBe(hot);
  }
  expect(cache.get("cold")).toBeUndefined();
});

test("keeps results that are read in turn, if they fit into both generations", () => {
  const { cache, add } = underTest();
  const keys = Array.from({ length: 36 }, (_, i) => `q${i}`);
  for (const key of keys) add(key, 5);
  const missed = [...keys, ...keys, ...keys].filter((key) => cache.get(key) === undefined);
  expect(missed).toEqual([]);
});

test("results with waiters are kept, and a change wakes the waiters", () => {
  const { watches, cache, add } = underTest();
  const waiters = Array.from({ length: 4 * GENERATION }, (_, i) => {
    const result = add(`watched ${i}`);
    const one = waiter();
    result.addWaiter(one);
    return { result, one };
  });
  for (let i = 0; i < 20 * GENERATION; i++) add(`q${i}`);
  for (const [i, { result, one }] of waiters.entries()) {
    expect(cache.get(`watched ${i}`)).toBe(result);
    watches.invalidate([`dependency watched ${i}`]);
    expect(one.count).toBe(1);
    expect(cache.get(`watched ${i}`)).toBeUndefined();
  }
});

test("thousands of results with waiters keep only their dependencies", () => {
  const { watches, cache, add } = underTest();
  const waiters = Array.from({ length: 30 * GENERATION }, (_, i) => {
    const one = waiter();
    const result = add(`watched ${i}`);
    result.addWaiter(one);
    return { result, one };
  });
  const released = waiters[10 * GENERATION];
  expect(() => released?.result.value).toThrow("released");
  expect(cache.get(`watched ${10 * GENERATION}`)).toBeUndefined();
  const { size } = watches;
  released?.result.removeWaiter(released.one);
  expect(watches.size).toBe(size - 1);
  watches.invalidate([`dependency watched ${11 * GENERATION}`]);
  expect(waiters[11 * GENERATION]?.one.count).toBe(1);
  cache.invalidateAll();
  expect(waiters.filter(({ one }) => one.count !== 1)).toEqual([released]);
  expect(watches.size).toBe(0);
});

test("the cost of adding a result does not depend on the number of results with waiters", () => {
  const { add } = underTest();
  let most = 0;
  for (let i = 0; i < 100 * GENERATION; i++) {
    CountedResult.visits = 0;
    add(`watched ${i}`).addWaiter(waiter());
    most = Math.max(most, CountedResult.visits);
  }
  expect(most).toBeLessThanOrEqual(3);
});

test("stale results and results without waiters are dropped eventually", () => {
  const { watches, add } = underTest();
  const watched = Array.from({ length: 10 * GENERATION }, (_, i) => {
    const result = add(`watched ${i}`);
    const one = waiter();
    result.addWaiter(one);
    return { result, one };
  });
  for (let i = 0; i < 5 * GENERATION; i++) add(`q${i}`);
  for (const [i, { result, one }] of watched.entries()) {
    if (i % 2 === 0) result.removeWaiter(one);
    else watches.invalidate([`dependency watched ${i}`]);
  }
  for (let i = 0; i < 20 * GENERATION; i++) add(`r${i}`);
  expect(watches.size).toBeLessThanOrEqual(3 * GENERATION);
});

test("returns the last added result that is not stale, and a change wakes all waiters", () => {
  const cacheKey = fc.nat({ max: 30 }).map((i) => `q${i}`);
  const step = fc.oneof(
    fc.tuple(fc.constant("read" as const), cacheKey, fc.integer({ min: 1, max: 150 })),
    fc.tuple(fc.constant("wait" as const), cacheKey, fc.constant(0)),
    fc.tuple(fc.constant("touch" as const), cacheKey, fc.constant(0)),
  );
  fc.assert(
    fc.property(fc.array(step, { maxLength: 200 }), (steps) => {
      const { watches, cache, add } = underTest();
      const last = new Map<string, CountedResult>();
      const waiters: {
        readonly of: CachedResult<object>;
        readonly one: ReturnType<typeof waiter>;
      }[] = [];
      for (const [kind, name, size] of steps) {
        if (kind === "touch") {
          watches.invalidate([`dependency ${name}`]);
          continue;
        }
        const known = cache.get(name);
        if (known !== undefined) {
          expect(known).toBe(last.get(name));
          expect(known.isStale).toBe(false);
        }
        if (kind === "wait" && known !== undefined) {
          const one = waiter();
          known.addWaiter(one);
          waiters.push({ of: known, one });
        }
        if (kind === "read" && known === undefined) last.set(name, add(name, size));
      }
      for (let i = 0; i <= 30; i++) watches.invalidate([`dependency q${i}`]);
      for (const { of, one } of waiters) {
        expect(of.isStale).toBe(true);
        expect(one.count).toBe(1);
      }
    }),
    { numRuns: 500 },
  );
});

test("whoever is woken reads no outdated result, whatever the order of the results", () => {
  const watches = new WatchRegistry();
  const cache = new ResultCache(watches, 10);
  const results = ["a", "b", "c"].map((key) => {
    const result = new CachedResult({ key }, ["dependency"]);
    cache.add(key, result, 1);
    return result;
  });
  const seen: unknown[] = [];
  for (const result of results) {
    result.addWaiter({ wake: () => seen.push(["a", "b", "c"].map((key) => cache.get(key))) });
  }
  watches.invalidate(["dependency"]);
  expect(seen).toEqual(Array.from({ length: 3 }, () => [undefined, undefined, undefined]));
});

test.each<[title: string, resultWith: (count: number) => object, bytesEach: number]>([
  ["texts", (count) => ({ Keys: Array.from({ length: count }, String) }), 128],
  ["records", (count) => ({ Nodes: Array.from({ length: count }, () => ({})) }), 1024],
  ["records in a bare list", (count) => Array.from({ length: count }, () => ({})), 1024],
  [
    "texts in a list of lists",
    (count) => ({ Lists: [Array.from({ length: count }, String)] }),
    128,
  ],
  [
    "references in a record",
    (count) => ({ Nodes: [{ Checks: Array.from({ length: count }) }] }),
    8,
  ],
])("the estimated size of a result grows with its %s", (_, resultWith, bytesEach) => {
  const sizeWith = (count: number): number => estimateResultBytes(resultWith(count), Infinity);
  expect(sizeWith(0)).toBeGreaterThan(0);
  expect(sizeWith(100) - sizeWith(0)).toBe(100 * bytesEach);
});

test("a result has its value until it expires", () => {
  const result = new CachedResult({ a: 1 }, []);
  expect(result.value).toEqual({ a: 1 });
  result.expire();
  expect(() => result.value).toThrow("released");
});

test("a store with little data keeps few results, however large the share of its cache is", () => {
  const store = new Store();
  const items = Array.from({ length: 1024 }, () => ({}));
  // Each result counts as 1 MiB.
  const read = (cacheKey: string) => store.read(cacheKey, () => ({ items }));
  const results = Array.from({ length: 100 }, (_, at) => read(`query ${at}`));
  expect(read("query 90")).toBe(results[90]);
  expect(read("query 0")).not.toBe(results[0]);
});

test("a cache that never fills drops the results that nobody reads or waits for", () => {
  const { watches, cache, add } = underTest();
  const dropUnused = () => Array.from(cache.dropUnused());
  const [read, watched, waiting] = [add("read"), add("watched"), waiter()];
  add("unused");
  watched.addWaiter(waiting);

  for (let count = 0; count < 5; count += 1) {
    dropUnused();
    expect(cache.get("read")).toBe(read);
  }
  expect([watches.size, cache.get("unused")]).toEqual([2, undefined]);
  expect(cache.get("watched")).toBe(watched);

  watched.removeWaiter(waiting);
  for (let count = 0; count < 3; count += 1) dropUnused();
  expect(watches.size).toBe(0);
});
