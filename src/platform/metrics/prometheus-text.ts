/**
 * Metrics in the text format of Prometheus, version 0.0.4 (prometheus.io, "Exposition formats").
 */
import { getOrCreate, groupBy } from "../../collections/index.ts";
import type { Gauge, Labels, MetricsInterval, SampleAggregate } from "./metrics.ts";
import type { Host } from "../platform.ts";

export const PROMETHEUS_TYPE = "text/plain; version=0.0.4; charset=utf-8";
const QUANTILES = [0.5, 0.9, 0.99] as const;

/** Returns the labels as an object. Of labels with the same name, the last one counts. */
function labelMap(labels: Labels): Record<string, string> {
  return Object.fromEntries(labels);
}

/**
 * Returns the metrics in the text format of Prometheus. Counters are totals since the start.
 * Samples are summaries with quantiles of the last seconds.
 */
export function prometheusText({ gauges, counters, samples }: MetricsInterval): string {
  const series: readonly Series[] = [
    ...[...groupBy(gauges, ({ name }) => name)].map(([name, all]) =>
      valueSeries("gauge", name, all),
    ),
    ...counters.map(({ name, labels, sum }) =>
      valueSeries("counter", name, [{ labels, value: sum }]),
    ),
    ...samples.map((sample) => ({
      type: "summary",
      name: promName(sample.name),
      text: summaryLines(sample),
    })),
  ];
  const sorted = series.toSorted((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0));
  return sorted
    .map(({ name, type, text }, i) => {
      const isFirst = sorted[i - 1]?.name !== name;
      return isFirst ? `# HELP ${name} ${name}\n# TYPE ${name} ${type}\n${text}` : text;
    })
    .join("");
}

/** Returns the standard process metrics (Prometheus, "Writing client libraries"). */
export function processText(host: Host): string {
  const { processorS, residentBytes, startedAtWallMs } = host.usage();
  const resources = host.processResources();
  const rows = [
    ["process_cpu_seconds_total", "counter", "Processor time, in seconds.", processorS],
    ["process_resident_memory_bytes", "gauge", "Resident memory, in bytes.", residentBytes],
    [
      "process_start_time_seconds",
      "gauge",
      "Start time since 1970, in seconds.",
      startedAtWallMs / 1000,
    ],
    ["process_open_fds", "gauge", "Open file descriptors.", resources?.openFiles],
    ["process_max_fds", "gauge", "Limit of open file descriptors.", resources?.openFilesMax],
    ["process_virtual_memory_bytes", "gauge", "Virtual memory, in bytes.", resources?.virtualBytes],
  ] as const;
  return rows
    .map(([name, type, help, value]) =>
      value === undefined
        ? ""
        : `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${name} ${numberText(value)}\n`,
    )
    .join("");
}

/** One or more time series. Series with the same name share a header. */
interface Series {
  readonly name: string;
  readonly type: string;
  readonly text: string;
}

const promName = (name: string): string => name.replace(/[.\- =/]/g, "_");

/** The text of each list of labels. A gauge with thousands of series keeps its lists. */
const labelTexts = new WeakMap<Labels, string>();

/** Returns `{a="1",b="2"}`, or "" without labels. */
const labelText = (labels: Labels): string =>
  getOrCreate(labelTexts, labels, () => formatLabels(labels));

function formatLabels(labels: Labels): string {
  const pairs = Object.entries(labelMap(labels)).map(([name, value]) => {
    const escaped = value.replaceAll("\\", "\\\\").replaceAll('"', '\\"').replaceAll("\n", "\\n");
    return `${promName(name)}="${escaped}"`;
  });
  return pairs.length === 0 ? "" : `{${pairs.join(",")}}`;
}

function valueSeries(type: string, metric: string, values: readonly Omit<Gauge, "name">[]): Series {
  const name = promName(metric);
  const lines = values.map(
    ({ labels = [], value }) => `${name}${labelText(labels)} ${numberText(value)}\n`,
  );
  return { type, name, text: lines.join("") };
}

function summaryLines({ name, labels, count, sum, values }: SampleAggregate): string {
  // A typed array sorts without a call for each comparison.
  const sorted = new Float64Array(values).sort();
  const prom = promName(name);
  const own = labelText(labels);
  const start = own === "" ? `${prom}{` : `${prom}${own.slice(0, -1)},`;
  let text = "";
  for (const quantile of QUANTILES) {
    text += `${start}quantile="${quantile}"} ${numberText(quantileOf(sorted, quantile))}\n`;
  }
  return `${text}${prom}_sum${own} ${numberText(sum)}\n${prom}_count${own} ${count}\n`;
}

/** Returns a quantile of sorted values, or NaN if there are none. */
function quantileOf(sorted: Float64Array, quantile: number): number {
  return sorted[Math.min(sorted.length - 1, Math.floor(quantile * sorted.length))] ?? NaN;
}

const numberText = (value: number): string =>
  Number.isNaN(value) ? "NaN" : value === Infinity ? "+Inf" : String(value);
