/** The metrics as the agent prints them after SIGUSR1 (Consul docs: "Telemetry"). */
import {
  intervalTimestamp,
  standardDeviation,
  type Aggregate,
  type MetricsInterval,
} from "../../platform/index.ts";

/** Returns one line for each gauge (`[G]`), counter (`[C]`) and sample (`[S]`). */
export function dumpMetrics(interval: MetricsInterval): string {
  const line = (kind: string, name: string, text: string): string =>
    `[${intervalTimestamp(interval)}][${kind}] '${name}': ${text}\n`;
  return [
    ...interval.gauges.map(({ name, value }) => line("G", name, value.toFixed(3))),
    ...interval.counters.map((counter) => line("C", nameOf(counter), summarize(counter))),
    ...interval.samples.map((sample) => line("S", nameOf(sample), summarize(sample))),
  ].join("");
}

/** Appends the values of the labels. They can contain the input of clients, which must not start a line. */
const nameOf = ({ name, labels }: Aggregate): string =>
  [name, ...labels.map(([, value]) => value.replace(/[: \p{Cc}]/gu, "_"))].join(".");

function summarize(aggregate: Aggregate): string {
  const { count, sum, min, max } = aggregate;
  const spread = { Min: min, Mean: sum / count, Max: max, Stddev: standardDeviation(aggregate) };
  const fields = Object.entries({ ...(min === max ? {} : spread), Sum: sum });
  return `Count: ${count} ${fields.map(([name, value]) => `${name}: ${value.toFixed(3)}`).join(" ")}`;
}
