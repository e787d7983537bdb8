import { expect, test } from "vitest";
import { noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { Dependencies, SharedSources, VALUES_MAX_BYTES, type Source } from "./shared-sources.ts";

function sourcesUnderTest() {
  const { clock } = simPlatform({ seed: 1 });
  const sources = new SharedSources({ clock, logger: noLogger });
  const started: string[] = [];
  /** Follows a value that has this percentage of the limit. */
  const use = (token: string, percent: number) => {
    const key = `${token} ${percent}`;
    const follow: Source<number>["follow"] = async (emit, _, resize) => {
      started.push(key);
      resize(Math.floor((percent * VALUES_MAX_BYTES) / 100));
      emit(percent);
    };
    return sources.use(key, { token, follow }, () => {});
  };
  return { clock, sources, started, use };
}

test("stops a computation that reads too many values, but not the next one", () => {
  using dependencies = new Dependencies(sourcesUnderTest().sources, () => {});
  const source: Source<number> = { follow: async (emit) => emit(1) };
  const read = (length: number) =>
    dependencies.run(() => Array.from({ length }, () => dependencies.read("key", source)));
  expect(() => read(150_001)).toThrow("more than 150000 query results");
  expect(read(2)).toEqual([1, 1]);
});

test("discards the largest value of the token with the most bytes, and reads it again later", async () => {
  const { clock, use } = sourcesUnderTest();
  const used = [use("a", 20), use("a", 30), use("a", 15), use("b", 40)];
  expect(used.map(({ value }) => value)).toEqual([20, undefined, 15, 40]);
  used[0]?.[Symbol.dispose]();
  await clock.run(60_000);
  expect(used.slice(1).map(({ value }) => value)).toEqual([30, 15, 40]);
});

test("does not read a discarded value again that is no longer used", async () => {
  const { clock, started, use } = sourcesUnderTest();
  const used = use("a", 101);
  expect(used.value).toBeUndefined();
  used[Symbol.dispose]();
  await clock.run(120_000);
  expect(started).toEqual(["a 101"]);
});

test("starts and stops thousands of sources in portions", async () => {
  const { clock, sources } = sourcesUnderTest();
  const signals: AbortSignal[] = [];
  const source: Source<number> = { follow: async (_, signal) => void signals.push(signal) };
  const used = Array.from({ length: 2000 }, (_, at) => sources.use(`key ${at}`, source, () => {}));
  expect(signals).toHaveLength(32);
  used.pop()?.[Symbol.dispose]();
  await clock.run(1000);
  for (const one of used) one[Symbol.dispose]();
  expect(signals.filter(({ aborted }) => aborted).length).toBeLessThanOrEqual(32);
  await clock.run(1000);
  expect(signals.map(({ aborted }) => aborted)).toEqual(Array(1999).fill(true));
});
