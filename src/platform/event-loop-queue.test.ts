import { expect, test } from "vitest";
import { EventLoopQueue, type Job } from "./event-loop-queue.ts";
import type { Instant } from "./platform.ts";
import { simPlatform } from "./sim/index.ts";

function underTest() {
  const { clock } = simPlatform({ seed: 1 });
  const queue = new EventLoopQueue(clock);
  const done: number[] = [];
  const jobs = Array.from({ length: 1000 }, (_, i): Job => ({ run: () => void done.push(i) }));
  return { clock, queue, done, jobs };
}

test("runs up to 32 jobs between two other events, in order", () => {
  const { clock, queue, done, jobs } = underTest();
  for (const job of jobs) queue.add(job);
  const counts = [done.length];
  const countDone = (): void => {
    counts.push(done.length);
    if (done.length < jobs.length) clock.after(0, countDone);
  };
  clock.after(0, countDone);
  clock.advance(0);
  const portions = counts.slice(1).map((count, i) => count - (counts[i] ?? 0));
  expect(counts[0]).toBe(32);
  expect(portions).toEqual([...Array.from({ length: 30 }, () => 32), 8]);
  expect(done).toEqual(jobs.map((_, i) => i));
});

test("runs slow jobs in portions of a few milliseconds", () => {
  const { clock, queue, done } = underTest();
  const job = (): Job => ({
    run: () => {
      clock.advance(2);
      done.push(clock.now());
    },
  });
  for (let i = 0; i < 10; i += 1) queue.add(job());
  expect(done).toHaveLength(3);
});

test("runs fewer jobs while their promises are slow", async () => {
  const timers: Array<() => void> = [];
  let nowMs = 0;
  let promiseMs = 1;
  let count = 0;
  const queue = new EventLoopQueue({
    now: () => nowMs as Instant,
    after(_delayMs, fire) {
      timers.push(fire);
      return { [Symbol.dispose]: () => {} };
    },
  });
  const run = (): void => {
    count += 1;
    queueMicrotask(() => (nowMs += promiseMs));
  };
  for (let i = 0; i < 1000; i += 1) queue.add({ run });
  const portions: number[] = [];
  for (let iteration = 0; iteration < 8; iteration += 1) {
    await Promise.resolve();
    count = 0;
    if (iteration === 3) promiseMs = 0;
    for (const fire of timers.splice(0)) await Promise.resolve(fire());
    portions.push(count);
  }
  expect(portions).toEqual([32, 5, 10, 5, 10, 20, 32, 32]);
});

test("runs a waiting job once, and not after it was deleted", () => {
  const { clock, queue, done, jobs } = underTest();
  for (const job of jobs) queue.add(job);
  const [repeated, deleted] = jobs.slice(-2) as [Job, Job];
  queue.add(repeated);
  queue.delete(deleted);
  clock.advance(0);
  expect(done).toEqual(jobs.slice(0, -1).map((_, i) => i));
  expect(clock.timerCount).toBe(0);
});

test("the slow jobs of one client do not delay those of another", () => {
  const { clock } = simPlatform({ seed: 1 });
  let order = "";
  const queue = new EventLoopQueue({
    after: clock.after.bind(clock),
    now: () => (30 * order.replaceAll("b", "").length) as Instant,
  });
  for (const client of "aaaaabbb") queue.add({ client, run: () => void (order += client) });
  clock.advance(0);
  expect(order).toBe("aabbbaaa");
});

test("with pauses, other work gets as much time as a slow job", () => {
  let now = 0;
  const delays: number[] = [];
  const after = (delayMs: number): Disposable => {
    delays.push(delayMs);
    return { [Symbol.dispose]: () => {} };
  };
  const queue = new EventLoopQueue({ now: () => now as Instant, after }, "pause after slow jobs");
  for (let i = 0; i < 2; i += 1) queue.add({ run: () => void (now += 200) });
  expect([now, delays]).toEqual([200, [200]]);
});
