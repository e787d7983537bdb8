import { describe, expect, test } from "vitest";
import { METRICS_INTERVAL_MS, Metrics } from "./metrics.ts";
import { simPlatform } from "../sim/index.ts";

function underTest() {
  const { clock } = simPlatform({ seed: 1 });
  const gauges = [
    { name: "b", value: 2 },
    { name: "a", value: 1 },
  ];
  return { clock, metrics: new Metrics({ clock, readGauges: () => gauges }) };
}

test("returns the last complete interval; before that, the first one", () => {
  const { clock, metrics } = underTest();
  metrics.count("calls");
  metrics.count("calls", 4);
  const first = metrics.measured();
  expect(first.counters).toMatchObject([{ name: "calls", count: 2, sum: 5, min: 1, max: 4 }]);
  expect(first.beginMs % METRICS_INTERVAL_MS).toBe(0);
  clock.advance(METRICS_INTERVAL_MS);
  metrics.count("calls");
  const second = metrics.measured();
  expect(second.counters).toMatchObject([{ count: 2, sum: 5 }]);
  clock.advance(METRICS_INTERVAL_MS);
  expect(metrics.measured().counters).toMatchObject([{ count: 1, sum: 1 }]);
  expect(metrics.measured().beginMs).toBe(second.beginMs + METRICS_INTERVAL_MS);
});

test("the last interval is empty if nothing was measured, the total is not", () => {
  const { clock, metrics } = underTest();
  metrics.count("calls");
  metrics.sample("took", 7);
  clock.advance(10 * METRICS_INTERVAL_MS);
  expect(metrics.measured()).toMatchObject({ counters: [], samples: [] });
  const total = metrics.total();
  expect(total.counters).toMatchObject([{ name: "calls", sum: 1 }]);
  expect(total.samples).toMatchObject([{ name: "took", count: 1, sum: 7, values: [] }]);
});

test("the total has the sample values of the last intervals only", () => {
  const { clock, metrics } = underTest();
  metrics.sample("took", 1);
  clock.advance(METRICS_INTERVAL_MS);
  metrics.sample("took", 2);
  expect(metrics.total().samples).toMatchObject([{ count: 2, values: [1, 2] }]);
});

test("lists are sorted by name", () => {
  const { metrics } = underTest();
  for (const name of ["y", "x", "z"]) metrics.sample(name, 1);
  expect(metrics.measured().gauges.map(({ name }) => name)).toEqual(["a", "b"]);
  expect(metrics.measured().samples.map(({ name }) => name)).toEqual(["x", "y", "z"]);
});

test("aggregates different labels separately, even if their concatenation is equal", () => {
  const { clock, metrics } = underTest();
  metrics.sample("took", 1, [["a", "b"]]);
  metrics.sample("took", 2, [["a", "b"]]);
  metrics.sample("took", 3, [["a", "b,c:1:d"]]);
  metrics.sample("took", 4, [
    ["a", "b"],
    ["c", "d"],
  ]);
  metrics.sample("took", 5);
  expect(metrics.measured().samples.map(({ labels, sum }) => [labels, sum])).toEqual([
    [[], 5],
    [[["a", "b"]], 3],
    [[["a", "b,c:1:d"]], 3],
    [
      [
        ["a", "b"],
        ["c", "d"],
      ],
      4,
    ],
  ]);
  clock.advance(METRICS_INTERVAL_MS);
  expect(metrics.total().samples[1]?.values).toEqual([1, 2]);
});

test("adds the prefix to names and the host to gauges, and ignores filtered names", () => {
  const { clock } = simPlatform({ seed: 1 });
  const readGauges = () => [
    { name: "a", value: 1 },
    { name: "b", value: 2 },
  ];
  const naming = { prefix: "p", gaugeHost: "h", allows: (name: string) => !/(b|no)$/.test(name) };
  const metrics = new Metrics({ clock, readGauges, naming });
  const received: unknown[] = [];
  metrics.listen((measurement) => received.push(measurement));
  metrics.count("yes", 2, [["l", "v"]]);
  metrics.count("no");
  metrics.sample("took", 3);
  metrics.publishGauges();
  expect(metrics.measured()).toMatchObject({
    gauges: [{ name: "p.h.a" }],
    counters: [{ name: "p.yes" }],
    samples: [{ name: "p.took" }],
  });
  expect(received).toEqual([
    { kind: "counter", name: "p.yes", value: 2, labels: [["l", "v"]] },
    { kind: "sample", name: "p.took", value: 3, labels: [] },
    { kind: "gauge", name: "p.h.a", value: 1, labels: [] },
  ]);
  metrics.rename({ prefix: "", gaugeHost: "", allows: () => true });
  metrics.count("no");
  expect(metrics.measured()).toMatchObject({
    gauges: [{ name: "a" }, { name: "b" }],
    counters: [{ name: "no" }, { name: "p.yes" }],
  });
});

describe("memory is limited", () => {
  const query = (metrics: Metrics, from: number, to: number): void => {
    for (let i = from; i < to; i++) metrics.count("query", 1, [["service", `s${i}`]]);
  };
  const named = (metrics: Metrics, wanted: string) =>
    metrics.total().counters.filter(({ name }) => name === wanted);

  test("by the labels of each metric, which displace no other metric; drops are counted", () => {
    const exceeded: string[] = [];
    const metrics = new Metrics({
      clock: simPlatform({ seed: 1 }).clock,
      readGauges: () => [],
      labelLimit: { value: 2048, onExceeded: (name) => void exceeded.push(name) },
    });
    query(metrics, 0, 2100);
    expect(exceeded).toEqual(Array.from({ length: 52 }, () => "query"));
    metrics.count("limits.exceeded", 1, [["limit", "name_length"]]);
    expect(named(metrics, "query")).toHaveLength(2048);
    expect(named(metrics, "limits.exceeded")).toHaveLength(1);
    expect(named(metrics, "metrics.dropped")).toMatchObject([
      { labels: [["metric", "query"]], sum: 52 },
    ]);
    expect(metrics.measured().counters).toHaveLength(2050);
  });

  test("by the expiry of idle label sets, except in metrics that have few", () => {
    const { clock } = simPlatform({ seed: 1 });
    const metrics = new Metrics({
      clock,
      readGauges: () => [],
      retentionMs: 20_000,
      labelLimit: { value: 2048 },
    });
    query(metrics, 0, 2100);
    metrics.count("limits.exceeded", 1, [["limit", "name_length"]]);
    clock.advance(20_000);
    query(metrics, 0, 1);
    expect(named(metrics, "query")).toHaveLength(2048);
    clock.advance(10_000);
    query(metrics, 3000, 3001);
    expect(named(metrics, "query")).toMatchObject([
      { labels: [["service", "s0"]], sum: 2 },
      { labels: [["service", "s3000"]], sum: 1 },
    ]);
    expect(named(metrics, "limits.exceeded")).toHaveLength(1);
  });

  test("by the number of labels of one measurement", () => {
    const { metrics } = underTest();
    for (const length of [16, 17]) {
      metrics.count(
        `n${length}`,
        1,
        Array.from({ length }, () => ["tag", "a"] as const),
      );
    }
    expect(metrics.measured().counters).toMatchObject([
      { name: "metrics.dropped" },
      { name: "n16" },
    ]);
  });

  test("by the number of names and sample values", () => {
    const { metrics } = underTest();
    for (let i = 0; i < 10_000; i++) metrics.count(`name-${i}`);
    for (let i = 0; i < 10_000; i++) metrics.sample("one", i);
    const { counters, samples } = metrics.measured();
    expect(counters.filter(({ name }) => name !== "metrics.dropped")).toHaveLength(4096);
    expect(counters[0]).toMatchObject({ name: "metrics.dropped" });
    expect(samples).toMatchObject([{ count: 10_000, max: 9999 }]);
    expect(samples[0]?.values).toHaveLength(256);
  });
});
