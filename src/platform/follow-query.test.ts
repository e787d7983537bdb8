import { expect, test } from "vitest";
import { followQuery } from "./follow-query.ts";
import { simPlatform } from "./sim/index.ts";

const FAILS = undefined;

test.each([
  {
    what: "pauses longer after each failure in a row, and reports no error after its abort",
    options: { waitsAfterError: true },
    results: [FAILS, FAILS, 7, FAILS, FAILS],
    log: "0@0 failure1 0@1000 failure2 0@3000 7@3000 failure1 7@4000",
  },
  {
    what: "does not wait for a change after a failure",
    options: { firstIndex: 5, retryMs: (count: number) => 10 * count },
    results: [7, FAILS, FAILS, 8],
    log: "5@0 7@0 failure1 0@10 failure2 0@30",
  },
  {
    what: "starts again from 0 after a lower index",
    options: { gapMs: 100 },
    results: [7, 7, 3, 3, 4],
    log: "0@0 7@100 7@200 0@300 3@400",
  },
])("a followed query $what", async ({ options, results, log }) => {
  const { clock } = simPlatform({ seed: 1 });
  const startedAt = clock.now();
  const stopped = new AbortController();
  const events: string[] = [];
  const read = async (minIndex: number) => {
    events.push(`${minIndex}@${clock.now() - startedAt}`);
    if (results.length === 1) stopped.abort();
    return results.shift() ?? expect.fail("no server");
  };
  const onError = (_: unknown, count: number) => void events.push(`failure${count}`);

  await clock.until(followQuery(clock, stopped.signal, { ...options, read, onError }));

  expect(events.join(" ")).toBe(log);
});

test.each([
  ["throws", () => expect.fail("a bug")],
  ["rejects", () => Promise.reject(new Error("a bug"))],
])("a followed query ends if the handler of its result %s", async (_, onResult) => {
  const { clock } = simPlatform({ seed: 1 });
  const errors: unknown[] = [];
  const following = followQuery(clock, new AbortController().signal, {
    read: async () => ({ index: 7 }),
    onResult,
    onError: (error) => void errors.push(error),
    gapMs: 100,
  });

  await expect(clock.until(following, 5000)).rejects.toThrow("a bug");
  expect(errors).toEqual([]);
});

test("a followed query handles no result that arrives after its abort", async () => {
  const { clock } = simPlatform({ seed: 1 });
  const stopped = new AbortController();
  const handled: number[] = [];
  const following = followQuery(clock, stopped.signal, {
    gapMs: 100,
    read: async (minIndex) => {
      if (minIndex === 2) stopped.abort();
      return { index: minIndex + 1 };
    },
    onResult: ({ index }) => void handled.push(index),
    onError: () => {},
  });

  await clock.until(following, 5000);
  expect(handled).toEqual([1, 2]);
});
