/**
 * Names the agent's metrics, and sends them to StatsD, DogStatsD and statsite (Consul docs:
 * "Telemetry").
 */
import type { RuntimeConfig } from "../../config/index.ts";
import {
  DisposableScope,
  every,
  intervalTimestamp,
  METRICS_INTERVAL_MS,
  standardDeviation,
  type Aggregate,
  type Gauge,
  type IpAddress,
  type Logger,
  type Measurement,
  type Metrics,
  type MetricsInterval,
  type MetricsNaming,
  type Platform,
} from "../../platform/index.ts";
import { DatagramSink, StreamSink, type MetricsSink, type MetricsSinkOptions } from "./statsd.ts";

export type TelemetryConfig = RuntimeConfig["telemetry"];

/**
 * Returns the rules for the names of metrics: their prefix and their filters.
 *
 * @param hostname added to the names of gauges if the metrics are exported, to distinguish the
 *   machines
 */
export function metricsNaming(config: TelemetryConfig, hostname: string): MetricsNaming {
  const { metricsPrefix, disableHostname, prefixFilter: rules, filterDefault } = config;
  const isExported = configuredSinks(config).length > 0 || config.prometheusRetentionMs > 0;
  return {
    prefix: metricsPrefix,
    gaugeHost: isExported && !disableHostname ? hostname : "",
    allows: prefixFilter(rules, filterDefault),
  };
}

export interface TelemetryOptions {
  readonly platform: Pick<Platform, "clock" | "network">;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly config: TelemetryConfig;
}

/** Sends the metrics to the configured receivers until disposed. */
export function sendMetrics({
  platform,
  logger,
  metrics,
  config,
}: TelemetryOptions): AsyncDisposable {
  const scope = new DisposableScope();
  const sinks = configuredSinks(config);
  for (const { address, open, format } of sinks) {
    const remote = parseRemote(address);
    if (remote === undefined) continue;
    const sink = scope.use(open({ platform, logger, remote }));
    metrics.listen((measurement) => sink.write(format(measurement, metrics)));
  }
  if (sinks.length > 0) {
    scope.use(every(platform.clock, METRICS_INTERVAL_MS, () => metrics.publishGauges()));
  }
  return scope;
}

/** Returns a warning for each receiver that gets no metrics. */
export const telemetryWarnings = (config: TelemetryConfig): readonly string[] =>
  configuredSinks(config)
    .filter(({ address }) => parseRemote(address) === undefined)
    .map(({ key, address }) => {
      const reason = address.startsWith("unix://")
        ? "Node has no Unix datagram sockets. Use host:port, or global.metrics.datadog.dogstatsd.socketTransportType=UDP in Consul's Helm chart"
        : "it is not an address with a port";
      return `telemetry.${key}: no metrics are sent to ${address}: ${reason}`;
    });

interface Sink {
  readonly key: string;
  readonly address: string;
  readonly open: (options: MetricsSinkOptions) => MetricsSink;
  /** Returns the line to send. */
  readonly format: (measurement: Measurement, metrics: Metrics) => string;
}

function configuredSinks(config: TelemetryConfig): readonly Sink[] {
  const { statsdAddress, statsiteAddress, dogstatsdAddress, dogstatsdTags } = config;
  const all: readonly Sink[] = [
    {
      key: "statsd_address",
      address: statsdAddress,
      open: (options) => new DatagramSink(options),
      format: statsdLine,
    },
    {
      key: "statsite_address",
      address: statsiteAddress,
      open: (options) => new StreamSink(options),
      format: statsdLine,
    },
    {
      key: "dogstatsd_addr",
      address: dogstatsdAddress,
      open: (options) => new DatagramSink(options),
      // The Datadog Agent adds the host as a tag.
      format: (measurement, metrics) =>
        dogstatsdLine(
          measurement.kind === "gauge"
            ? { ...measurement, name: metrics.withoutHost(measurement.name) }
            : measurement,
          dogstatsdTags,
        ),
    },
  ];
  return all.filter(({ address }) => address !== "");
}

/** Parses `host:port`, with an IPv6 address in brackets. An empty host is 127.0.0.1. */
function parseRemote(text: string): IpAddress | undefined {
  const [, bracketed, bare, port] = /^(?:\[([^\]]*)\]|([^:]*)):(\d{1,5})$/.exec(text) ?? [];
  if (port === undefined) return undefined;
  return { host: bracketed || bare || "127.0.0.1", port: Number(port) };
}

const TYPES = { gauge: "g", counter: "c", sample: "ms" } as const;

/** Replaces characters that would end a name, a value or a line. */
const clean = (text: string): string => text.replace(/[:| \p{Cc}]/gu, "_");
const cleanTag = (text: string): string => text.replace(/[|,\p{Cc}]/gu, "_");
const float32 = (value: number): string => Math.fround(value).toFixed(6);

/**
 * Formats a measurement for StatsD (github.com/statsd/statsd, docs/metric_types.md). StatsD has no
 * labels: their values are appended to the name.
 */
export function statsdLine({ kind, name, value, labels }: Measurement): string {
  const parts = [name, ...labels.map(([, label]) => label)];
  return `${clean(parts.join("."))}:${float32(value)}|${TYPES[kind]}`;
}

/**
 * Formats a measurement for DogStatsD (docs.datadoghq.com: "Datagram format").
 *
 * @param tags `name:value` or `name`; they precede the measurement's labels
 */
export function dogstatsdLine(
  { kind, name, value, labels }: Measurement,
  tags: readonly string[],
): string {
  const own = labels.map(([label, text]) => (text === "" ? label : `${label}:${clean(text)}`));
  const all = [...tags, ...own].map(cleanTag);
  const number = kind === "counter" ? String(Math.trunc(value)) : float32(value);
  const suffix = all.length === 0 ? "" : `|#${all.join(",")}`;
  return `${clean(name)}:${number}|${TYPES[kind]}${suffix}`;
}

/**
 * Returns whether a metric is allowed by `telemetry.prefix_filter` and `telemetry.filter_default`.
 *
 * @param rules `+prefix` or `-prefix`. The longest matching prefix wins; for equal prefixes, `-`
 *   wins. Invalid rules are ignored: the configuration loader has logged them.
 */
export function prefixFilter(
  rules: readonly string[],
  filterDefault: boolean,
): (name: string) => boolean {
  const sorted = rules
    .filter((rule) => /^[+-]./.test(rule))
    .map((rule) => ({ prefix: rule.slice(1), allows: rule.startsWith("+") }))
    .toSorted((a, b) => b.prefix.length - a.prefix.length || Number(a.allows) - Number(b.allows));
  return (name) => sorted.find(({ prefix }) => name.startsWith(prefix))?.allows ?? filterDefault;
}

/**
 * Returns what the agent prints after SIGUSR1: one line for each gauge (`[G]`), counter (`[C]`) and
 * sample (`[S]`).
 */
export function dumpMetrics(interval: MetricsInterval): string {
  const line = (kind: string, name: string, text: string): string =>
    `[${intervalTimestamp(interval)}][${kind}] '${name}': ${text}\n`;
  return [
    ...interval.gauges.map((gauge) => line("G", nameOf(gauge), gauge.value.toFixed(3))),
    ...interval.counters.map((counter) => line("C", nameOf(counter), summarize(counter))),
    ...interval.samples.map((sample) => line("S", nameOf(sample), summarize(sample))),
  ].join("");
}

/**
 * Returns the name of a metric with the values of its labels. The values can contain the input of
 * clients, so control characters and separators are replaced.
 */
const nameOf = ({ name, labels = [] }: Omit<Gauge, "value">): string =>
  [name, ...labels.map(([, value]) => value.replace(/[: \p{Cc}]/gu, "_"))].join(".");

function summarize(aggregate: Aggregate): string {
  const { count, sum, min, max } = aggregate;
  const spread = { Min: min, Mean: sum / count, Max: max, Stddev: standardDeviation(aggregate) };
  const fields = Object.entries({ ...(min === max ? {} : spread), Sum: sum });
  return `Count: ${count} ${fields.map(([name, value]) => `${name}: ${value.toFixed(3)}`).join(" ")}`;
}
