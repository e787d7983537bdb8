import { getEventListeners } from "node:events";
import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { LastReply, type Wait } from "./last-reply.ts";
import type { Answer } from "../methods/query.ts";

const answerOf = (Index: number, LastContactMs = 0) =>
  ({
    value: {},
    meta: { Index, LastContactMs, KnownLeader: LastContactMs === 0 },
  }) as Answer<object>;

/** Follows a reply with the index 5. The test answers the queries. */
function follow() {
  const { clock } = simPlatform({ seed: 1 });
  const last = new LastReply(clock, answerOf(5));
  const waits: Wait[] = [];
  let settle: (result: Answer<object> | Error) => void = () => {};
  last.follow((wait) => {
    waits.push(wait);
    return new Promise((resolve, reject) => {
      settle = (result) => (result instanceof Error ? reject(result) : resolve(result));
    });
  });
  const respond = async (result: Answer<object> | Error, thenMs = 0): Promise<void> => {
    settle(result);
    await clock.settle();
    await clock.run(thenMs);
  };
  return { clock, last, waits, respond };
}

test("asks again at once after a change, and after a second otherwise", async () => {
  const { clock, last, waits, respond } = follow();
  await respond(answerOf(6));
  await clock.run(400);
  await respond(answerOf(6), 599);
  expect(waits.map(({ MinQueryIndex }) => MinQueryIndex)).toEqual([5, 6]);
  await clock.run(1);
  expect(waits.at(2)).toEqual({ MinQueryIndex: 6, MaxQueryTimeMs: 0 });
  expect([last.reply.meta.Index, last.isCurrent, last.ageMs]).toEqual([6, true, 0]);
});

test("a reply of a server without a leader has the age of that server's state", async () => {
  const { last, waits, respond } = follow();
  await respond(answerOf(6, 20_000), 100);
  expect([last.isCurrent, last.ageMs]).toEqual([false, 20_100]);
  expect(waits.at(-1)).toEqual({ MinQueryIndex: 6, MaxQueryTimeMs: 5000 });
});

test.each([
  [10_000, 10_000],
  [300_000, 30_000],
])(
  "after a query fails after %i ms, the reply is %i ms old, and the next query does not block",
  async (blockedMs, ageMs) => {
    const { clock, last, waits, respond } = follow();
    await clock.run(blockedMs);
    await respond(new Error("EOF"));
    expect(last.ageMs).toBe(ageMs);
    await clock.run(60_000);
    await respond(new Error("EOF"), 60_000);
    expect(last.ageMs).toBe(ageMs + 120_000);
    await respond(answerOf(5));
    expect(waits.map(({ MinQueryIndex }) => MinQueryIndex)).toEqual([5, 0, 0, 5]);
    expect(last.ageMs).toBe(0);
  },
);

type Event = (followed: ReturnType<typeof follow>, caller: AbortController) => unknown;

test.each<[title: string, minIndex: number, event: Event, endsAt: string]>([
  ["an index that is greater already", 4, () => {}, "once"],
  ["a greater index", 5, ({ respond }) => respond(answerOf(6)), "the event"],
  ["a lower index", 5, ({ respond }) => respond(answerOf(4)), "the event"],
  ["the same index", 5, ({ respond }) => respond(answerOf(5)), "its deadline"],
  ["an index that the caller has", 6, ({ respond }) => respond(answerOf(6)), "its deadline"],
  ["an abort", 5, (_, caller) => caller.abort(), "the event"],
  ["the end of the queries", 5, ({ last }) => last[Symbol.dispose](), "the event"],
])("a wait with %s (index %i) ends, and leaves no listener", async (_, minIndex, event, endsAt) => {
  const followed = follow();
  const caller = new AbortController();
  let step = "once";
  const waiting = followed.last.waitForChange(minIndex, 500, caller.signal).then(() => step);
  await followed.clock.settle();
  step = "the event";
  await event(followed, caller);
  await followed.clock.run(499);
  step = "its deadline";
  expect(await followed.clock.until(waiting)).toBe(endsAt);
  expect(getEventListeners(caller.signal, "abort")).toEqual([]);
});

test("a wait does not start after an abort, or after the end of the queries", async () => {
  const { last } = follow();
  await last.waitForChange(5, 500, AbortSignal.abort());
  last[Symbol.dispose]();
  await expect(last.waitForChange(5, 500, new AbortController().signal)).resolves.toBeUndefined();
});
