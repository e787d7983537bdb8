import { expect, test } from "vitest";
import { testMemory } from "../../limits/testkit.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { Dependencies, SharedSources, type Source } from "./shared-sources.ts";

function sourcesUnderTest() {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  const memory = testMemory();
  const sources = new SharedSources({ clock, scheduler, memory });
  const started: string[] = [];
  /** Follows a value that has this percentage of the pool. */
  const use = (token: string, percent: number) => {
    const key = `${token} ${percent}`;
    const follow: Source<number>["follow"] = async (emit, _, resize) => {
      started.push(key);
      resize(Math.floor((percent * memory.poolBytes("mesh")) / 100));
      emit(percent);
    };
    return sources.use(key, { token, follow }, () => {});
  };
  return { clock, scheduler, sources, started, use };
}

test("a computation that reads too much gets only required values, but not the next one", async () => {
  const { clock, sources } = sourcesUnderTest();
  using dependencies = new Dependencies(sources, 2000, () => {});
  const required: Source<number> = { follow: async (emit) => emit(1) };
  const read = (length: number) =>
    dependencies.run(() => [
      ...Array.from({ length }, () => dependencies.read("a", { ...required, token: "" })),
      dependencies.read("b", required),
    ]);
  read(1);
  await clock.run(10);
  expect([read(3), dependencies.isTooLarge]).toEqual([[1, 1, undefined, 1], true]);
  expect([read(1), dependencies.isTooLarge]).toEqual([[1, 1], false]);
});

test("discards the largest value of the token with the most bytes, and reads it again later", async () => {
  const { clock, use } = sourcesUnderTest();
  const used = [use("a", 20), use("a", 30), use("a", 15), use("b", 40)];
  await clock.run(10);
  expect(used.map(({ entry }) => entry.value)).toEqual([20, undefined, 15, 40]);
  used[0]?.[Symbol.dispose]();
  await clock.run(60_000);
  expect(used.slice(1).map(({ entry }) => entry.value)).toEqual([30, 15, 40]);
});

test("does not read a discarded value again that is no longer used", async () => {
  const { clock, started, use } = sourcesUnderTest();
  const used = use("a", 101);
  await clock.run(10);
  expect(used.entry).toMatchObject({ value: undefined, isDiscarded: true });
  used[Symbol.dispose]();
  await clock.run(120_000);
  expect(started).toEqual(["a 101"]);
});

test("starts and stops many sources in portions", async () => {
  const { clock, scheduler, sources } = sourcesUnderTest();
  const signals: AbortSignal[] = [];
  const follow: Source<number>["follow"] = async (_, signal) => {
    scheduler.spend(1);
    signal.addEventListener("abort", () => scheduler.spend(1));
    signals.push(signal);
  };
  const used = Array.from({ length: 200 }, (_, at) => sources.use(`${at}`, { follow }, () => {}));
  await clock.settle();
  expect(signals.length).toBeLessThanOrEqual(10);
  used.pop()?.[Symbol.dispose]();
  await clock.run(1000);
  for (const one of used) one[Symbol.dispose]();
  await clock.settle();
  expect(signals.filter(({ aborted }) => aborted).length).toBeLessThanOrEqual(10);
  await clock.run(1000);
  expect(signals.map(({ aborted }) => aborted)).toEqual(Array(199).fill(true));
});
