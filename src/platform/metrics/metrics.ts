/**
 * Metrics: gauges, counters and samples by name and labels, aggregated over intervals of 10 seconds
 * and since the start (Consul docs: "Telemetry"). Listeners receive each measurement immediately.
 *
 * Names are never freed, so they must come from a finite set, such as routes or methods, and never
 * from user input. Labels can contain user input, so each metric has its own limit for them, and
 * its idle label sets expire. Measurements beyond a limit are dropped, and counted in
 * `metrics.dropped`.
 */
import { groupBy } from "../../collections/index.ts";
import { secondsTimestamp } from "../log/log-timestamp.ts";
import type { Clock } from "../platform.ts";

export const METRICS_INTERVAL_MS = 10_000;
const NAMES_MAX = 4096;
/**
 * The number of label sets up to which a metric keeps the idle ones. Prometheus sees no increase in
 * the first value of a series, so alerts would miss it.
 */
const PERMANENT_SETS_MAX = 64;
const DEFAULT_RETENTION_MS = 60_000;
const DROPPED = "metrics.dropped";
/** Measurements with a longer label, or with more labels, are dropped. */
const LABEL_MAX_CHARS = 512;
const LABELS_MAX = 16;
/** Samples per name and interval that are kept for quantiles. */
const SAMPLE_VALUES_MAX = 256;

/** The labels of a metric, in the order that the caller gave. A name may occur more than once. */
export type Labels = ReadonlyArray<readonly [name: string, value: string]>;
const NO_LABELS: Labels = [];

interface MetricId {
  /** The full name of the metric, including the prefix. */
  readonly name: string;
  readonly labels: Labels;
}
export interface Aggregate extends MetricId {
  readonly count: number;
  readonly sum: number;
  readonly sumOfSquares: number;
  readonly min: number;
  readonly max: number;
}
export interface SampleAggregate extends Aggregate {
  /** The first values of the interval, for quantiles. */
  readonly values: readonly number[];
}
export interface Gauge {
  readonly name: string;
  readonly value: number;
  readonly labels?: Labels;
}
/** The metrics of one interval. All lists are sorted by name. */
export interface MetricsInterval {
  /** Wall-clock time of the start of the interval. */
  readonly beginMs: number;
  readonly gauges: readonly Gauge[];
  readonly counters: readonly Aggregate[];
  readonly samples: readonly SampleAggregate[];
}

export function standardDeviation({ count, sum, sumOfSquares }: Aggregate): number {
  const variance = count > 1 ? (count * sumOfSquares - sum * sum) / (count * (count - 1)) : 0;
  return Math.sqrt(Math.max(0, variance));
}

/** Returns the start of an interval as Go prints a time: `2026-11-23 13:22:40 +0000 UTC`. */
export const intervalTimestamp = ({ beginMs }: MetricsInterval): string =>
  secondsTimestamp(beginMs).replace("T", " ").replace("Z", " +0000 UTC");

/** Records the metrics of a component. */
export interface Meter {
  count(name: string, by?: number, labels?: Labels): void;
  sample(name: string, value: number, labels?: Labels): void;
}
export const noMeter: Meter = { count: () => {}, sample: () => {} };

/** Measures the duration of a call, whose result can be a promise. */
export function timeCall<T>(clock: Clock, meter: Meter, name: string, call: () => T): T {
  const startedAt = clock.now();
  const result = call();
  if (result instanceof Promise) {
    const record = (): void => meter.sample(name, clock.now() - startedAt);
    void result.then(record, record);
  } else meter.sample(name, clock.now() - startedAt);
  return result;
}

/** A metric that exists before its first measurement. */
export interface DeclaredMetric {
  readonly kind: Measurement["kind"];
  readonly name: string;
  /** The value that a gauge reports until it is set. */
  readonly value: number;
}

/** A measurement under its published name. */
export interface Measurement extends MetricId {
  readonly kind: "gauge" | "counter" | "sample";
  readonly value: number;
}
export type MeasurementListener = (measurement: Measurement) => void;

/** The published names of metrics, and which metrics are published. */
export interface MetricsNaming {
  /** Prefix of every name, without the dot; can be empty. */
  readonly prefix: string;
  /** Host name after the prefix of gauges; can be empty. */
  readonly gaugeHost: string;
  /**
   * Whether the filters let a metric be published.
   *
   * @param name including the prefixes
   */
  readonly allows: (name: string) => boolean;
}
const PLAIN: MetricsNaming = { prefix: "", gaugeHost: "", allows: () => true };

export interface MetricsOptions {
  readonly clock: Clock;
  /** Called whenever metrics are read: gauges are not recorded. */
  readonly readGauges: () => readonly Gauge[];
  readonly naming?: MetricsNaming;
  /** The metrics that are reported even without a measurement. Only `total` includes them. */
  readonly declared?: readonly DeclaredMetric[];
  /** The idle time after which a label set can leave `total`. Default, also for 0: a minute. */
  readonly retentionMs?: number;
  /** The limit on the number of label sets. By default, there is none. */
  readonly labelLimit?: LabelLimit;
}

interface LabelLimit {
  /** The maximum number of labels in all label sets of one metric together. */
  readonly value: number;
  readonly onExceeded?: (metric: string) => void;
}

export class Metrics implements Meter {
  readonly #clock: Clock;
  readonly #readGauges: MetricsOptions["readGauges"];
  readonly #declared: readonly DeclaredMetric[];
  readonly #retentionMs: number;
  readonly #labelsMax: number;
  readonly #listeners: MeasurementListener[] = [];
  #naming: MetricsNaming;
  /** Published names by internal name; undefined for metrics that are filtered out. */
  readonly #publishedNames = new Map<string, string | undefined>();
  #current: Interval;
  #last: Interval | undefined;
  readonly #sinceStart: Interval;

  constructor(options: MetricsOptions) {
    const { clock, readGauges, naming = PLAIN, declared = [], retentionMs } = options;
    const { labelLimit = { value: Infinity } } = options;
    this.#labelsMax = labelLimit.value;
    this.#sinceStart = new Interval(0, 0, labelLimit);
    this.#retentionMs = retentionMs || DEFAULT_RETENTION_MS;
    this.#clock = clock;
    this.#readGauges = readGauges;
    this.#naming = naming;
    this.#declared = declared;
    this.#current = this.#startInterval();
  }

  /** Applies new names to future measurements. */
  rename(naming: MetricsNaming): void {
    this.#naming = naming;
    this.#publishedNames.clear();
  }
  listen(listener: MeasurementListener): void {
    this.#listeners.push(listener);
  }

  count(name: string, by = 1, labels = NO_LABELS): void {
    this.#measure("counter", name, by, labels);
  }
  sample(name: string, value: number, labels = NO_LABELS): void {
    this.#measure("sample", name, value, labels);
  }
  /** Returns a gauge's published name without the hostname. */
  withoutHost(gaugeName: string): string {
    const { prefix, gaugeHost } = this.#naming;
    if (gaugeHost === "") return gaugeName;
    const start = prefix === "" ? "" : `${prefix}.`;
    return start + gaugeName.slice(start.length + gaugeHost.length + 1);
  }
  /** Sends the current gauges to the listeners. */
  publishGauges(): void {
    for (const gauge of this.#gauges()) {
      for (const listener of this.#listeners) {
        listener({ kind: "gauge", labels: NO_LABELS, ...gauge });
      }
    }
  }

  /** Returns the last complete interval, or the current one if there is none. */
  measured(): MetricsInterval {
    const current = this.#currentInterval();
    return this.#snapshotOf(this.#last ?? current);
  }
  /**
   * Returns the aggregates since the start, with the sample values of the current and the last
   * interval.
   */
  total(): MetricsInterval {
    const current = this.#currentInterval();
    const last = this.#last;
    const total = this.#snapshotOf(this.#sinceStart);
    const samples = total.samples.map((sample) => ({
      ...sample,
      values: (last?.samples.valuesOf(sample) ?? []).concat(current.samples.valuesOf(sample)),
    }));
    return {
      ...total,
      gauges: [...total.gauges, ...this.#missing("gauge", total.gauges)].toSorted(byName),
      counters: [...total.counters, ...this.#missing("counter", total.counters)].toSorted(byName),
      samples: [...samples, ...this.#missing("sample", samples)].toSorted(byName),
    };
  }

  /** Returns the declared metrics of a kind that are not among the measured ones. */
  #missing(
    kind: Measurement["kind"],
    measured: readonly Pick<Gauge, "name">[],
  ): (Gauge & SampleAggregate)[] {
    const names = new Set(measured.map(({ name }) => name));
    return this.#declared.flatMap((metric) => {
      if (metric.kind !== kind) return [];
      const name =
        kind === "gauge" ? this.#gaugeName(metric.name) : this.#publishedName(metric.name);
      if (name === undefined || names.has(name)) return [];
      return { ...emptyAggregate(name, NO_LABELS), value: metric.value };
    });
  }

  #measure(kind: "counter" | "sample", internalName: string, value: number, labels: Labels): void {
    const name = this.#publishedName(internalName);
    if (name === undefined) return;
    const current = this.#currentInterval();
    const running = current.of(kind).obtain(name, labels);
    // A label set expires only between two intervals, so one lookup for each interval is enough.
    const total = running?.total ?? this.#sinceStart.of(kind).obtain(name, labels);
    if (running !== undefined) {
      running.total = total;
      addValue(running, value);
    }
    if (total === undefined) {
      if (internalName !== DROPPED) this.count(DROPPED, 1, [["metric", name]]);
      return;
    }
    total.usedAt = current.beginAt;
    addValue(total, value);
    for (const listener of this.#listeners) listener({ kind, name, value, labels });
  }

  #publishedName(internalName: string): string | undefined {
    const known = this.#publishedNames.get(internalName);
    if (known !== undefined || this.#publishedNames.has(internalName)) return known;
    const { prefix, allows } = this.#naming;
    const name = prefix === "" ? internalName : `${prefix}.${internalName}`;
    const published = allows(name) ? name : undefined;
    if (this.#publishedNames.size < NAMES_MAX) this.#publishedNames.set(internalName, published);
    return published;
  }

  #gauges(): Gauge[] {
    const published: Gauge[] = [];
    // One gauge can have thousands of label sets, so each name is published and sorted only once.
    const groups = groupBy(this.#readGauges(), ({ name }) => name);
    for (const internalName of [...groups.keys()].sort()) {
      const name = this.#gaugeName(internalName);
      if (name === undefined) continue;
      for (const gauge of groups.get(internalName) ?? []) published.push({ ...gauge, name });
    }
    return published;
  }

  #gaugeName(internalName: string): string | undefined {
    const { prefix, gaugeHost, allows } = this.#naming;
    const name = `${prefix && `${prefix}.`}${gaugeHost && `${gaugeHost}.`}${internalName}`;
    return allows(name) ? name : undefined;
  }

  #snapshotOf(interval: Interval): MetricsInterval {
    return {
      beginMs: interval.beginWallMs,
      gauges: this.#gauges(),
      counters: interval.counters.snapshot(),
      samples: interval.samples.snapshot(),
    };
  }

  #startInterval(): Interval {
    const now = this.#clock.now();
    const wallMs = this.#clock.wallMs();
    const intoMs = wallMs % METRICS_INTERVAL_MS;
    return new Interval(now - intoMs, wallMs - intoMs, { value: this.#labelsMax });
  }

  #currentInterval(): Interval {
    const sinceMs = this.#clock.now() - this.#current.beginAt;
    if (sinceMs < METRICS_INTERVAL_MS) return this.#current;
    // If nothing was measured for a whole interval, the last one is empty.
    const isNext = sinceMs < 2 * METRICS_INTERVAL_MS;
    const next = this.#startInterval();
    this.#last = isNext
      ? this.#current
      : new Interval(next.beginAt - METRICS_INTERVAL_MS, next.beginWallMs - METRICS_INTERVAL_MS, {
          value: 0,
        });
    this.#current = next;
    const idleUntil = next.beginAt - METRICS_INTERVAL_MS - this.#retentionMs;
    this.#sinceStart.counters.expire(idleUntil);
    this.#sinceStart.samples.expire(idleUntil);
    return next;
  }
}

const byName = (a: { readonly name: string }, b: { readonly name: string }): number =>
  a.name < b.name ? -1 : a.name > b.name ? 1 : 0;

class Interval {
  readonly beginAt: number;
  readonly beginWallMs: number;
  readonly counters: Aggregates;
  readonly samples: Aggregates;

  constructor(beginAt: number, beginWallMs: number, limit: LabelLimit) {
    this.counters = new Aggregates(limit);
    this.samples = new Aggregates(limit);
    this.beginAt = beginAt;
    this.beginWallMs = beginWallMs;
  }

  of(kind: "counter" | "sample"): Aggregates {
    return kind === "counter" ? this.counters : this.samples;
  }
}

interface RunningAggregate extends MetricId {
  count: number;
  sum: number;
  sumOfSquares: number;
  min: number;
  max: number;
  readonly values: number[];
  /** The start of the interval with the last measurement. */
  usedAt: number;
  /** In the aggregate of an interval: the aggregate of the same label set since the start. */
  total: RunningAggregate | undefined;
}

function addValue(running: RunningAggregate, value: number): void {
  running.count += 1;
  running.sum += value;
  running.sumOfSquares += value * value;
  if (value < running.min) running.min = value;
  if (value > running.max) running.max = value;
  if (running.values.length < SAMPLE_VALUES_MAX) running.values.push(value);
}

function emptyAggregate(name: string, labels: Labels): RunningAggregate {
  return {
    name,
    labels,
    count: 0,
    sum: 0,
    sumOfSquares: 0,
    min: Infinity,
    max: -Infinity,
    values: [],
    usedAt: 0,
    total: undefined,
  };
}

/**
 * A node of the tree of a metric: the aggregate of its path, and the children with further labels.
 */
interface TreeNode {
  running?: RunningAggregate;
  next?: Map<string, TreeNode>;
}

/** The aggregates of one metric. */
class LabelSets {
  /** The aggregates of all label sets. The aggregate without labels is first. */
  readonly all: RunningAggregate[] = [];
  labelCount = 0;
  /**
   * The root of a tree in which a path has the name and value of each label. Building one string
   * key would cost more.
   */
  readonly #root: TreeNode = {};

  find(labels: Labels): RunningAggregate | undefined {
    let at: TreeNode | undefined = this.#root;
    for (const [label, value] of labels) at = at?.next?.get(label)?.next?.get(value);
    return at?.running;
  }

  insert(running: RunningAggregate): RunningAggregate {
    let at = this.#root;
    for (const part of running.labels.flat()) {
      at.next ??= new Map();
      const next: TreeNode = at.next.get(part) ?? {};
      at.next.set(part, next);
      at = next;
    }
    at.running = running;
    if (running.labels.length === 0) this.all.unshift(running);
    else this.all.push(running);
    this.labelCount += running.labels.length;
    return running;
  }
}

class Aggregates {
  readonly #metrics = new Map<string, LabelSets>();
  readonly #limit: LabelLimit;

  constructor(limit: LabelLimit) {
    this.#limit = limit;
  }

  /**
   * Returns the aggregate with this name and these labels, and creates it at its first use.
   *
   * @returns undefined if the labels are too long, or the limit of names or labels is reached
   */
  obtain(name: string, labels: Labels): RunningAggregate | undefined {
    return this.#metrics.get(name)?.find(labels) ?? this.#start(name, labels);
  }

  /**
   * Deletes the label sets whose last measurement is in an interval that began until this instant.
   */
  expire(idleUntil: number): void {
    for (const [name, { all }] of this.#metrics) {
      if (all.length <= PERMANENT_SETS_MAX) continue;
      const used = all.filter(({ usedAt }) => usedAt > idleUntil);
      if (used.length === all.length) continue;
      const sets = new LabelSets();
      for (const running of used) sets.insert(running);
      this.#metrics.set(name, sets);
    }
  }

  valuesOf({ name, labels }: MetricId): readonly number[] {
    return this.#metrics.get(name)?.find(labels)?.values ?? [];
  }

  snapshot(): SampleAggregate[] {
    return [...this.#metrics.values()]
      .flatMap(({ all }) => all)
      .map((running) => ({ ...running, total: undefined }))
      .toSorted(byName);
  }

  #start(name: string, labels: Labels): RunningAggregate | undefined {
    if (labels.length > LABELS_MAX || labels.some(([, text]) => text.length > LABEL_MAX_CHARS)) {
      return undefined;
    }
    const known = this.#metrics.get(name);
    if (known === undefined && this.#metrics.size >= NAMES_MAX && !name.endsWith(DROPPED)) {
      return undefined;
    }
    const sets = known ?? new LabelSets();
    if (sets.labelCount + labels.length > this.#limit.value) {
      this.#limit.onExceeded?.(name);
      return undefined;
    }
    this.#metrics.set(name, sets);
    return sets.insert(emptyAggregate(name, labels));
  }
}

export interface Timing {
  readonly clock: Clock;
  readonly meter: Meter;
}

export async function timed<T>(
  { clock, meter }: Timing,
  name: string,
  work: () => Promise<T>,
): Promise<T> {
  const startedAt = clock.now();
  const result = await work();
  meter.sample(name, clock.now() - startedAt);
  return result;
}
