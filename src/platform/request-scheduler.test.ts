import { expect, test } from "vitest";
import type { Instant } from "./platform.ts";
import { RequestScheduler } from "./request-scheduler.ts";
import { simPlatform } from "./sim/index.ts";

/**
 * Receives requests of these durations together. Returns the order of the requests and of the iterations of the event loop.
 * @param kinds one character for each request, like `clients`
 */
async function orderOf(durationsMs: readonly number[], kinds = "", clients = ""): Promise<string> {
  const { clock } = simPlatform({ seed: 1 });
  let busyMs = 0;
  const scheduler = new RequestScheduler({
    after: clock.after.bind(clock),
    now: () => (clock.now() + busyMs) as Instant,
  });
  const order: string[] = [];
  const iterate = (): void => {
    if (order.at(-1) !== "|") order.push("|");
    if (durationsMs.some((_, number) => !order.includes(String(number)))) clock.after(1, iterate);
  };
  clock.after(0, iterate);
  for (const [number, durationMs] of durationsMs.entries()) {
    const handle = async (): Promise<void> => {
      order.push(String(number));
      await Promise.resolve();
      busyMs += durationMs;
    };
    if (scheduler.mayStart()) await handle();
    else scheduler.wait(() => void handle(), kinds[number], clients[number]);
  }
  await clock.run(100);
  expect(clock.timerCount).toBe(0);
  return order.join("");
}

test("starts short requests at once", async () => {
  expect(await orderOf([1, 1, 1, 1])).toBe("0123|");
});

test("starts one long request in each iteration of the event loop, in order", async () => {
  expect(await orderOf([300, 300, 1, 1, 300, 300])).toBe("0|1|234|5|");
});

test("long requests of many clients do not delay requests of another kind", async () => {
  expect(await orderOf([300, 300, 300, 300, 1, 1], "rrrrww", "abcdee")).toBe("0|1|452|3|");
});

test("long requests of one client do not delay those of another client", async () => {
  expect(await orderOf([300, 300, 300, 300, 1, 1], "rrrrrr", "aaaabb")).toBe("0|1|452|3|");
});

test("many short requests of one kind do not delay a long one of another kind", async () => {
  expect(await orderOf([300, 20, 20, 20, 20, 300], "wwwwwr")).toBe("0|12|5|34|");
});

test.each(["a", "b", "c", "ab", "abc"])(
  "does not start the removed requests %s",
  async (removed) => {
    const { clock } = simPlatform({ seed: 1 });
    const scheduler = new RequestScheduler(clock);
    const started: string[] = [];
    const wait = (name: string) => scheduler.wait(() => started.push(name));
    scheduler.mayStart();
    const waiting = new Map(["a", "b", "c"].map((name) => [name, wait(name)]));
    for (const name of removed + removed) waiting.get(name)?.[Symbol.dispose]();
    wait("d");
    await clock.run(100);
    expect(started).toEqual(["a", "b", "c", "d"].filter((name) => !removed.includes(name)));
    expect(clock.timerCount).toBe(0);
  },
);

test.each([
  [300, [16, 17, 18]],
  [0, [100, 100, 100]],
])("requests of one chunk whose promises take %i ms start in portions", async (costMs, counts) => {
  const { clock } = simPlatform({ seed: 1 });
  let count = 0;
  const scheduler = new RequestScheduler({
    after: clock.after.bind(clock),
    now: () => (clock.now() + costMs * count) as Instant,
  });
  const handle = (): void => void Promise.resolve().then(() => (count += 1));
  for (let left = 100; left > 0; left -= 1) {
    if (scheduler.mayStart()) handle();
    else scheduler.wait(handle);
  }
  const seen = new Set<number>();
  const iterate = (): void => {
    seen.add(count);
    if (count < 100) clock.after(1, iterate);
  };
  clock.after(0, iterate);
  await clock.run(1000);
  expect([...seen].slice(0, 3)).toEqual([...new Set(counts)]);
  expect(count).toBe(100);
});

test("long requests that waited for the same event continue in different iterations", async () => {
  const { clock } = simPlatform({ seed: 1 });
  const started: number[] = [];
  const scheduler = new RequestScheduler({
    after: clock.after.bind(clock),
    now: () => (clock.now() + 300 * started.length) as Instant,
  });
  const event = Promise.resolve();
  const aborting = new AbortController();
  const requests = [0, 1, 2, 3, 4].map(async (number) => {
    await event;
    await scheduler.stagger("", "", number === 3 ? aborting.signal : undefined);
    started.push(number);
  });
  const outcomes = Promise.allSettled(requests);
  await clock.run(1);
  expect(started).toEqual([0, 1]);
  aborting.abort();
  await clock.run(100);
  expect(started).toEqual([0, 1, 2, 4]);
  expect((await outcomes)[3]?.status).toBe("rejected");
});
