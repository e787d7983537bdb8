import { expect, test } from "vitest";
import type { Instant } from "../platform/index.ts";
import { DeferredQueries } from "./deferred-queries.ts";

function underTest() {
  const timers: Array<() => void> = [];
  let now = 0;
  const queries = new DeferredQueries({
    now: () => now as Instant,
    after(_delayMs, fire) {
      timers.push(fire);
      return { [Symbol.dispose]: () => {} };
    },
  });
  const results: boolean[] = [];
  return {
    queries,
    results,
    /** Returns a function that disconnects the client. */
    wait(): () => void {
      let abort = (): void => {};
      const job = { run: () => void results.push(true) };
      queries.add(job, { onAborted: (listener) => void (abort = listener) });
      return abort;
    },
    /** One iteration of the event loop, which takes 10 ms. */
    async iterate(responseCount: number): Promise<void> {
      now += 10;
      const due = timers.splice(0);
      for (let i = 0; i < responseCount; i += 1) queries.countResponse();
      for (const fire of due) fire();
      await Promise.resolve();
    },
  };
}

test("defers blocking queries during a burst of responses, and then starts them in portions", async () => {
  const { results, wait, iterate } = underTest();
  await iterate(32);
  for (let i = 0; i < 40; i += 1) wait();
  await iterate(32);
  expect(results).toHaveLength(0);
  await iterate(1);
  expect(results).toHaveLength(32);
  await iterate(0);
  expect(results).toEqual(Array.from({ length: 40 }, () => true));
});

test("an endless burst defers a query for half a second", async () => {
  const { results, wait, iterate } = underTest();
  await iterate(32);
  wait();
  for (let i = 0; i < 49; i += 1) await iterate(32);
  expect(results).toEqual([]);
  await iterate(32);
  expect(results).toEqual([true]);
});

test("does not start the query of a client that has disconnected", async () => {
  const { results, wait, iterate } = underTest();
  await iterate(16);
  wait()();
  await iterate(0);
  expect(results).toEqual([]);
});

test("does not start a query whose client has disconnected before it is added", () => {
  const { queries, results } = underTest();
  queries.add({ run: () => void results.push(true) }, { onAborted: (listener) => listener() });
  expect(results).toEqual([]);
});

test("starts a query at once after a few responses", async () => {
  const { results, wait, iterate } = underTest();
  await iterate(15);
  wait();
  await Promise.resolve();
  expect(results).toEqual([true]);
});
