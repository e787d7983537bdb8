import { expect, test } from "vitest";
import { indexRow } from "../state/index.ts";
import { queryHandler } from "./blocking-query.ts";
import type { HandlerContext } from "./handler.ts";
import { endpointsUnderTest, kvs, query, register } from "./testkit.ts";
import { TimerBuckets } from "./timer-buckets.ts";

/**
 * Returns a long query, which counts the keys under `a/` in its first and its last step, and the
 * nodes in its last. Each complete evaluation runs the next function of `during` in between.
 */
function longQuery(latePrefix = "a/") {
  const { store, platform, apply } = endpointsUnderTest();
  const context = {
    store,
    platform,
    timeouts: new TimerBuckets(platform.clock),
    settings: { maxQueryTimeMs: 60_000 },
    leadership: { leader: () => "", stateAgeMs: () => 0 },
  } as unknown as HandlerContext;
  const during: (() => unknown)[] = [];
  const evaluated: string[] = [];
  const handle = queryHandler(({ Filter: name }) => ({
    cacheKey: name,
    *evaluate(view) {
      const first = view.keysUnder("a/").length;
      for (let step = 0; step < 2000; step += 1) {
        if (step === 1000) during.shift()?.();
        yield;
      }
      evaluated.push(name);
      return [first, view.keysUnder(latePrefix).length, view.nodeCount()];
    },
    index: (indexes) => indexes.index(indexRow.kv, indexRow.nodes),
  }));

  apply(kvs("set", "a/1"));
  const start = async (args = {}, signal?: AbortSignal) =>
    handle(context, query({ MaxQueryTimeMs: 1000, ...args }), signal);
  const { clock, scheduler } = platform;
  const read = (args = {}) => clock.until(start(args));
  return { store, clock, scheduler, apply, during, evaluated, start, read };
}

test.each([
  ["a key that it has read", "a/", kvs("set", "a/2"), [1, 1, 0], [2, 2, 0]],
  ["a key that it reads later", "b/", kvs("set", "b/1"), [1, 0, 0], [1, 1, 0]],
  ["a table that it reads later", "a/", register("n"), [1, 1, 0], [1, 1, 1]],
])(
  "sees one state, and is not cached, after a write of %s",
  async (_, prefix, command, before, after) => {
    const { store, apply, during, read } = longQuery(prefix);
    const Index = store.lastIndex;
    during.push(() => apply(command));
    expect(await read()).toMatchObject({ value: before, meta: { Index } });
    expect(store.watchedDependencyCount).toBe(0);
    expect((await read()).value).toEqual(after);
  },
);

test("is cached in spite of other writes, until its data changes", async () => {
  const { apply, during, read } = longQuery();
  during.push(() => apply(kvs("set", "b/1")));
  expect((await read()).value).toBe((await read()).value);
  apply(register("n"));
  expect((await read()).value).toEqual([1, 1, 1]);
});

test("shares an evaluation only among the calls before its start", async () => {
  const { clock, apply, during, evaluated, start } = longQuery();
  const calls = [start(), start()];
  during.push(() => [apply(register("n")), calls.push(start(), start())]);
  await clock.until(Promise.all(calls));
  const answers = await clock.until(Promise.all(calls));
  expect(answers.map(({ value }) => value[2])).toEqual([0, 0, 1, 1]);
  expect(evaluated).toHaveLength(2);
});

test("lets tokens take turns, and drops the reads whose callers have all left", async () => {
  const { clock, during, evaluated, start } = longQuery();
  const leaving = new AbortController();
  during.push(() => leaving.abort());
  const left = ["a0", "a1", "a9"].map((Filter) => start({ Filter, Token: "a" }, leaving.signal));
  const others = ["a1", "a2", "b1", "b2"].map((Filter) => start({ Filter, Token: Filter[0] }));
  const outcomes = await clock.until(Promise.allSettled([...left, ...others]));
  expect(outcomes.map(({ status }) => status[0]).join("")).toBe("rrrffff");
  expect(evaluated).toEqual(["b1", "a1", "b2", "a2"]);
});

test("starts again after a restore", async () => {
  const { store, apply, during, read } = longQuery();
  const saved = { tables: store.snapshot(), lastIndex: store.lastIndex };
  apply(register("n"));
  during.push(() => store.restore(saved));
  expect((await read()).value).toEqual([1, 1, 0]);
});

test("ends a blocking query for a write during or after its evaluation, or at its timeout", async () => {
  const { store, clock, apply, during, evaluated, read } = longQuery();
  const startedAt = clock.now();
  const block = async () => (await read({ MinQueryIndex: store.lastIndex })).value;
  during.push(() => apply(register("n")));
  expect(await block()).toEqual([1, 1, 1]);

  clock.after(100, () => apply(register("m")));
  expect(await block()).toEqual([1, 1, 2]);
  expect(clock.now() - startedAt).toBeLessThan(1000);

  expect(await block()).toEqual([1, 1, 2]);
  expect(clock.now() - startedAt).toBeGreaterThan(1000);
  expect(evaluated).toHaveLength(3);
});

test("reports the error of an evaluation, and continues with the next read", async () => {
  const { during, read } = longQuery();
  during.push(() => expect.fail("broken"));
  await expect(read()).rejects.toThrow("broken");
  expect((await read()).value).toEqual([1, 1, 0]);
});

test("lets other work run between the answers to the callers of one evaluation", async () => {
  const { clock, scheduler, start } = longQuery();
  const order: string[] = [];
  const call = async (): Promise<void> => {
    await start();
    order.push("answer");
    await scheduler.wait("normal", "long reads");
    order.push("other");
  };
  await clock.until(Promise.all([call(), call(), call(), call()]));
  expect(order.indexOf("other")).toBeLessThan(order.lastIndexOf("answer"));
});
