import { expect, test } from "vitest";
import { noLogger, type Instant } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { monitorHeap } from "./heap-monitor.ts";
import { testMemory } from "./testkit.ts";

/** The limit is 100 bytes. */
function setup(liveBytes: number, garbageBytes: number, collectionMs = 0) {
  const { clock } = simPlatform({ seed: 1 });
  const heap = { liveBytes, garbageBytes, collectionCount: 0, clearCount: 0 };
  const host = {
    memoryLimitBytes: 100,
    heapBytes: () => heap.liveBytes + heap.garbageBytes,
    collectGarbage(): void {
      heap.garbageBytes = 0;
      heap.collectionCount += 1;
    },
  };
  const memory = testMemory();
  memory.cache("dns", () => (heap.clearCount += 1));
  const now = () => (clock.now() + heap.collectionCount * collectionMs) as Instant;
  const slowClock = { now, wallMs: now, after: clock.after.bind(clock) };
  const monitor = monitorHeap({ clock: slowClock, host, logger: noLogger, memory });
  return { clock, heap, memory, monitor };
}

test("garbage does not make the heap full", async () => {
  const { clock, heap, memory, monitor } = setup(50, 45);
  await clock.run(10_000);
  expect([memory.isHeapFull, heap.collectionCount, heap.clearCount]).toEqual([false, 1, 0]);
  monitor[Symbol.dispose]();
  expect(clock.timerCount).toBe(0);
});

test("clears the caches of a full heap, and notices when data was deleted", async () => {
  const { clock, heap, memory } = setup(95, 0);
  await clock.run(1000);
  expect([memory.isHeapFull, heap.clearCount]).toEqual([true, 1]);
  Object.assign(heap, { liveBytes: 50, garbageBytes: 45 });
  await clock.run(1000);
  expect(memory.isHeapFull).toBe(false);
});

test("slow collections take a twentieth of the time", async () => {
  const { clock, heap, memory } = setup(95, 0, 1000);
  await clock.run(190_000);
  expect([memory.isHeapFull, heap.collectionCount]).toEqual([true, 10]);
});
