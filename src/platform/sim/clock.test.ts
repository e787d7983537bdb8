import { pbkdf2 } from "node:crypto";
import { promisify } from "node:util";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { onThreads } from "../timers.ts";
import { SimClock } from "./clock.ts";

test("timers fire by instant, then in start order, with any cancellations", () => {
  const timerCase = fc.record({ delayMs: fc.nat({ max: 20 }), cancelled: fc.boolean() });
  fc.assert(
    fc.property(
      fc.array(timerCase, { maxLength: 40 }),
      fc.nat({ max: 25 }),
      (timerCases, durationMs) => {
        const clock = new SimClock();
        const start = clock.now();
        const fired: (readonly [atMs: number, startOrder: number])[] = [];
        const timers = timerCases.map(({ delayMs }, startOrder) =>
          clock.after(delayMs, () => fired.push([clock.now() - start, startOrder])),
        );
        timerCases.forEach(({ cancelled }, startOrder) => {
          if (cancelled) timers[startOrder]?.[Symbol.dispose]();
        });
        clock.advance(durationMs);

        const expected = timerCases
          .map(({ delayMs, cancelled }, startOrder) => ({ delayMs, cancelled, startOrder }))
          .filter(({ delayMs, cancelled }) => !cancelled && delayMs <= durationMs)
          .toSorted((a, b) => a.delayMs - b.delayMs || a.startOrder - b.startOrder);
        expect(fired).toEqual(expected.map(({ delayMs, startOrder }) => [delayMs, startOrder]));
        const alive = timerCases.filter(({ cancelled }) => !cancelled).length;
        expect(clock.timerCount).toBe(alive - fired.length);
        expect(clock.now() - start).toBe(durationMs);
      },
    ),
  );
});

test("a timer can cancel another one that is due at the same instant", () => {
  const clock = new SimClock();
  const fired: string[] = [];
  clock.after(5, () => {
    fired.push("first");
    second[Symbol.dispose]();
  });
  const second = clock.after(5, () => fired.push("second"));
  clock.advance(5);
  expect(fired).toEqual(["first"]);
});

test("a timer without a delay that is started while another fires, fires in the same advance", () => {
  const clock = new SimClock();
  const fired: string[] = [];
  clock.after(5, () => clock.after(0, () => fired.push("inner")));
  clock.advance(5);
  expect(fired).toEqual(["inner"]);
});

test("run completes the work of a timer before the next timer fires", async () => {
  const clock = new SimClock();
  const sleep = (ms: number): Promise<void> =>
    new Promise((wake) => {
      clock.after(ms, wake);
    });
  const events: string[] = [];
  const start = clock.now();
  const loop = async (): Promise<void> => {
    for (let round = 0; round < 3; round += 1) {
      await sleep(10);
      await Promise.resolve();
      events.push(`woke at ${clock.now() - start}`);
    }
  };
  void loop();
  clock.after(15, () => events.push("timer at 15"));
  await clock.run(25);
  expect(events).toEqual(["woke at 10", "timer at 15", "woke at 20"]);
  expect(clock.now() - start).toBe(25);
});

test("until stops when the work is done, and fails after a virtual time limit", async () => {
  const clock = new SimClock();
  const start = clock.now();
  const after = (ms: number): Promise<string> =>
    new Promise((resolve) => {
      clock.after(ms, () => resolve("done"));
    });
  clock.after(100, () => {});
  expect(await clock.until(after(60))).toBe("done");
  expect(clock.now() - start).toBe(60);
  await expect(clock.until(after(500), 200)).rejects.toThrow("still pending after 200 ms");
  expect(clock.now() - start).toBe(260);
  await expect(clock.until(Promise.reject(new Error("failed")))).rejects.toThrow("failed");
});

test("jumpWall changes the wall clock only", () => {
  const clock = new SimClock();
  const now = clock.now();
  const wallMs = clock.wallMs();
  clock.jumpWall(-3_600_000);
  expect(clock.now()).toBe(now);
  expect(clock.wallMs()).toBe(wallMs - 3_600_000);
});

test("virtual time stands still during work on threads", async () => {
  const clock = new SimClock();
  const events: string[] = [];
  clock.after(1, () => {
    const work = promisify(pbkdf2)("password", "salt", 10_000, 32, "sha256");
    void onThreads(clock, work).then(() => events.push("work"));
  });
  clock.after(2, () => events.push("timer"));
  await clock.run(2);
  expect(events).toEqual(["work", "timer"]);
});
