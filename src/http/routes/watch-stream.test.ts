import { setImmediate as afterTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import { RollcallError } from "../../errors/index.ts";
import { testMemory, testMemoryWith } from "../../limits/testkit.ts";
import type { StreamPiece, StreamSink } from "../response.ts";
import type { Random } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import type { WatchEvent } from "./watch-event.ts";
import { SharedWatches, Subscriber, type WatchResult } from "./watch-stream.ts";

test("disconnects a client that has read nothing by the second heartbeat", () => {
  const event = { encode: () => [{ chunk: Buffer.alloc(1_000_000) }] } as unknown as WatchEvent;
  let isClosed = false;
  const sink = {
    backlogBytes: 1_000_000,
    write: () => {},
    close: () => (isClosed = true),
    drained: () => new Promise<boolean>(() => {}),
  } as unknown as StreamSink;
  const subscriber = new Subscriber({ resync: () => {}, onDispose: () => {} });
  subscriber.start(sink, "events");
  subscriber.send(event);
  subscriber.sendHeartbeat(event);
  expect(isClosed).toBe(false);
  subscriber.sendHeartbeat(event);
  expect(isClosed).toBe(true);
});

test("sends nothing more to a client whose connection has closed", async () => {
  const event = { encode: () => [{ chunk: Buffer.alloc(1) }] } as unknown as WatchEvent;
  let sentCount = 0;
  const sink = {
    backlogBytes: 1_000_000,
    write: () => {},
    close: () => {},
    drained: () => Promise.resolve(false),
  } as unknown as StreamSink;
  const subscriber = new Subscriber({
    resync: () => {
      sentCount += 1;
      // More would never end: all of them run before any other event.
      if (sentCount < 10) subscriber.send(event);
    },
    onDispose: () => {},
  });
  subscriber.start(sink, "events");
  subscriber.send(event);
  await afterTurn();
  expect(sentCount).toBe(0);
});

test("limits the size of all watches together, but not that of a single one", async () => {
  const { clock, scheduler, random } = simPlatform({ seed: 1 });
  const watches = new SharedWatches(
    { clock, scheduler, random },
    testMemoryWith("replies", 10_000_000),
  );
  const item = "x".repeat(1_000_000);
  const resultOf = (itemCount: number): WatchResult => ({
    index: 1,
    items: new Map(Array.from({ length: itemCount }, (_, i) => [String(i), item])),
  });
  const changes: (() => void)[] = [];
  const open = async (name: string, itemCount: number) => {
    const watch = watches.get(name, async (minIndex) => {
      if (minIndex > 0) await new Promise<void>((resolve) => changes.push(resolve));
      return { ...resultOf(minIndex > 0 ? 7 : itemCount), index: minIndex + 1 };
    });
    const subscriber = watch.subscribe();
    await watch.started;
    await clock.run(1);
    return { watch, subscriber };
  };
  const large = await open("large", 10);
  large.subscriber[Symbol.dispose]();

  const opened = [await open("first", 1), await open("second", 3), await open("third", 3)];
  const closed: number[] = [];
  for (const [at, { watch, subscriber }] of opened.entries()) {
    const sink = { backlogBytes: 0, write: () => {}, close: () => closed.push(at) };
    watch.start(subscriber, sink as unknown as StreamSink, "lines", 1);
  }
  await expect(open("refused", 4)).rejects.toThrow("(limit: memory_replies)");
  await open("fourth", 2);
  await clock.run(1);
  expect(closed).toEqual([]);
  // The first watch grows, and would be the largest.
  changes[1]?.();
  await clock.run(1);
  expect(closed).toEqual([0]);
  // A smaller watch displaces the largest one.
  await open("fifth", 2);
  await clock.run(1);
  expect(closed).toEqual([0, 1]);
});

test("disconnects its clients when their token is deleted, and lets no other join", async () => {
  const { clock, scheduler, random } = simPlatform({ seed: 1 });
  const watches = new SharedWatches({ clock, scheduler, random }, testMemory());
  let deleteToken = (): void => {};
  let isDeleted = false;
  const open = async () => {
    const watch = watches.get("keys", async (minIndex) => {
      if (minIndex > 0) await new Promise<void>((resolve) => (deleteToken = resolve));
      if (isDeleted) throw new RollcallError("request/forbidden", "ACL not found");
      return { index: 1, items: new Map([["k", "secret"]]) };
    });
    const subscriber = watch.subscribe();
    await watch.started;
    return { watch, subscriber };
  };
  const { watch, subscriber } = await open();
  let isClosed = false;
  const sink = { backlogBytes: 0, write: () => {}, close: () => (isClosed = true) };
  watch.start(subscriber, sink as unknown as StreamSink, "lines", 0);
  await clock.settle();
  isDeleted = true;
  deleteToken();
  await expect.poll(() => isClosed).toBe(true);
  await expect(open()).rejects.toThrow("ACL not found");
});

test("sends a change to many clients in portions, and the events of each in their order", async () => {
  const { clock, scheduler, random } = simPlatform({ seed: 1 });
  const watches = new SharedWatches({ clock, scheduler, random }, testMemory());
  let change = (): void => {};
  const watch = watches.get("keys", async (minIndex) => {
    if (minIndex > 0) await new Promise<void>((resolve) => (change = resolve));
    return { index: minIndex + 1, items: new Map([["k", `"${minIndex + 1}"`]]) };
  });
  await watch.started;
  const received: string[][] = [];
  const connect = (): void => {
    const events: string[] = [];
    received.push(events);
    const write = ({ bytes }: StreamPiece): void => {
      const { Event, Index } = JSON.parse(Buffer.from(bytes).toString()) as {
        readonly Event: string;
        readonly Index: number;
      };
      events.push(`${Event} ${Index}`);
      scheduler.spend(1);
    };
    const sink = { backlogBytes: 0, write, close: () => {} } as unknown as StreamSink;
    watch.start(watch.subscribe(), sink, "lines", 0);
  };
  for (let i = 0; i < 100; i += 1) connect();
  await clock.run(0);
  change();
  await clock.settle();
  expect(received.filter((events) => events.length === 2).length).toBeLessThanOrEqual(20);
  connect();
  change();
  await clock.run(0);
  expect(new Set(received.slice(0, 100).map(String))).toEqual(
    new Set(["state 1,change 2,change 3"]),
  );
  expect(received[100]).toEqual(["state 2", "change 3"]);
});

test("repeats the slow queries of many watches in portions", async () => {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  let [readCount, togetherCount, togetherMax] = [0, 0, 0];
  // Without jitter, all retries are due together, as after a long iteration of the event loop.
  const watches = new SharedWatches(
    { clock, scheduler, random: { float: () => 0 } as Random },
    testMemory(),
  );
  const read = async (minIndex: number): Promise<WatchResult> => {
    if (minIndex === 0) return { index: 1, items: new Map() };
    scheduler.spend(200);
    readCount += 1;
    togetherCount += 1;
    togetherMax = Math.max(togetherMax, togetherCount);
    clock.after(0, () => (togetherCount = 0));
    throw new RollcallError("request/refused", "Filter takes too long");
  };
  for (let i = 0; i < 100; i += 1) watches.get(String(i), read).subscribe();
  await clock.run(2000);
  expect(readCount).toBeGreaterThan(200);
  expect(togetherMax).toBeLessThan(5);
});
