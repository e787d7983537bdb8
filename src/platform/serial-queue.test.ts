import { expect, test } from "vitest";
import { SerialQueue, SerialQueues } from "./serial-queue.ts";
import { simPlatform } from "./sim/index.ts";

/** Returns a clock, and a function that creates jobs which record the time of their end. */
function setUp() {
  const { clock } = simPlatform({ seed: 1 });
  const startedAt = clock.now();
  const ends: string[] = [];
  const job = (name: string, durationMs: number) => async () => {
    await new Promise<void>((resolve) => clock.after(durationMs, resolve));
    ends.push(`${name} at ${clock.now() - startedAt}`);
    return name;
  };
  return { clock, ends, job };
}

test("runs jobs one at a time, in the order of their arrival", async () => {
  const { clock, ends, job } = setUp();
  const queue = new SerialQueue();
  const results = Promise.all([queue.run(job("slow", 30)), queue.run(job("fast", 1))]);
  void queue.idle.then(() => ends.push("idle"));
  expect(queue.size).toBe(2);

  await clock.run(100);
  expect(await results).toEqual(["slow", "fast"]);
  expect(ends).toEqual(["slow at 30", "fast at 31", "idle"]);
  expect(queue.size).toBe(0);
});

test("reports the failure of a job only to its own caller", async () => {
  const queue = new SerialQueue();
  const failed = queue.run(() => Promise.reject(new Error("disk full")));
  const idle = queue.idle;
  const next = queue.run(() => "done");

  await expect(failed).rejects.toThrow("disk full");
  await expect(idle).resolves.toBeUndefined();
  await expect(next).resolves.toBe("done");
  expect(queue.size).toBe(0);
});

test("runs jobs of different keys at the same time, and deletes a queue without jobs", async () => {
  const { clock, ends, job } = setUp();
  const queues = new SerialQueues();
  void queues.run("a", job("a1", 10));
  void queues.run("a", job("a2", 10));
  void queues.run("b", job("b1", 5));

  await clock.run(15);
  expect([queues.has("a"), queues.has("b")]).toEqual([true, false]);
  void queues.run("a", job("a3", 1));
  await clock.run(100);
  expect(ends).toEqual(["b1 at 5", "a1 at 10", "a2 at 20", "a3 at 21"]);
  expect(queues.has("a")).toBe(false);
});
