/** Generates the table, the chart and the projection of the `scale-out` workload. */
import { figuresOf, type Entry } from "../harness/results.ts";
import { indexOfMedian, sum } from "../harness/statistics.ts";
import {
  DEFAULT_SETTINGS,
  FIGURES,
  rowIdOf,
  SHAPES,
  VOTERS,
  WATCHERS_MAX,
  type Figure,
  type Shape,
} from "../scale-out/settings.ts";
import { bar, svgDocument, text } from "./chart.ts";
import { formatNumber, formatRatio, markdownTable, trialWarning } from "./comparison.ts";

const CAPACITIES: readonly Figure[] = ["reads", "dns", "watchers"];
const [, BASELINE, , LARGEST] = SHAPES;
/** The layout of the chart, which has a panel of bars for each capacity. */
const PANEL = { left: 170, width: 230, longestBar: 160, top: 54, line: 24 };

const settingsOf = (entry: Entry) => ({ ...DEFAULT_SETTINGS, ...entry.settings });

function titleOf({ product, replicas }: Shape) {
  if (product === "consul") return `Consul, ${VOTERS} servers`;
  return replicas === 0 ? `Rollcall, ${VOTERS} voters` : `${VOTERS} voters + ${replicas} replicas`;
}

const samplesOf = (entry: Entry, figure: string, { product, replicas }: Shape) =>
  entry.rows[rowIdOf(figure, replicas)]?.[product] ?? [];

/** Returns the value of each round; nothing unless all rounds have succeeded. */
function valuesOf(entry: Entry, figure: string, shape: Shape) {
  const values = figuresOf(samplesOf(entry, figure, shape), "value");
  return values.length === entry.rounds ? values : [];
}

/** Returns what the most replicas gain in each round. */
function gainsOf(entry: Entry, figure: string) {
  const baseline = valuesOf(entry, figure, BASELINE);
  return valuesOf(entry, figure, LARGEST).map((value, round) => value / (baseline[round] ?? NaN));
}

/** Returns the round with the median gain, from which all figures of a row come. */
const roundOf = (entry: Entry, figure: string) =>
  Math.max(0, indexOfMedian(gainsOf(entry, figure)));

const valueOf = (entry: Entry, figure: string, shape: Shape) =>
  valuesOf(entry, figure, shape)[roundOf(entry, figure)] ?? NaN;

/** Returns the value of one round, followed by the range of all. */
function formatRounds(values: readonly number[], round: number, format: (value: number) => string) {
  const value = values[round] ?? NaN;
  if (Number.isNaN(value)) return "no result";
  const [lowest, highest] = [Math.min(...values), Math.max(...values)];
  return format(value) + (lowest < highest ? ` (${format(lowest)}–${format(highest)})` : "");
}

function table(entry: Entry) {
  const rows = Object.entries(FIGURES).map(([figure, { title }]) => {
    const round = roundOf(entry, figure);
    const cells = SHAPES.map((shape) =>
      formatRounds(valuesOf(entry, figure, shape), round, formatNumber),
    );
    return [title, ...cells, formatRounds(gainsOf(entry, figure), round, formatRatio)];
  });
  return markdownTable([
    ["Measurement", ...SHAPES.map(titleOf), `${LARGEST.replicas} replicas vs. none`],
    ...rows,
  ]);
}

/** Reports the linearizability check, or else the first error. */
function verdict(entry: Entry) {
  const samples = SHAPES.flatMap((shape) => samplesOf(entry, "reads", shape));
  const error = entry.error ?? samples.find((sample) => sample.error)?.error;
  if (error !== undefined) return `**A round failed:** \`${error.split("\n")[0]}\``;

  const count = sum(figuresOf(samples, "checkedReads")).toLocaleString("en-US");
  return `All ${count} of those reads were linearizable.`;
}

/** Returns the section of bench/RESULTS.md. */
export function scaleOutSection(entry: Entry) {
  const { millicores, p99Ms, concurrency, warmUpSeconds, seconds } = settingsOf(entry);
  return `## Scaling out

Each server is limited to ${millicores / 10}% of a core, so adding a read replica adds CPU time just as another machine would. The first four rows show what each cluster serves within a p99 of ${p99Ms} ms, and the last two show what replicas cost the leader. Consul offers read replicas only in its Enterprise edition.

${table(entry)}

![The first three rows of the table as a bar chart](../docs/drawings/scale-out.svg)

Each round starts fresh clusters with the default \`raft_multiplier\` and no ACLs or TLS, then measures them one at a time. Requests go straight to the servers.

- **Consistent reads** run for ${seconds} s after ${warmUpSeconds} s of warm-up, over ${concurrency} connections per server, or fewer if any server misses the p99. Each cluster is credited with the best of three layouts: reading from all servers, from all but the leader, or from the leader alone. With Rollcall, sparing the leader (as its client agents do) usually wins, because every read waits for the leader. That's why the gain can exceed the growth in server count.
- **Linearizability** is checked under that load: a writer increments a key, which is read from every server during and right after each write. ${verdict(entry)}
- **DNS lookups** go to all servers and return three addresses. They're stale reads, the default in both products.
- **Watchers** are blocking queries with \`?stale\`, spread across all servers. Their number doubles until a write twice takes too long to reach a sample of them, and the result is interpolated between the last two steps. The search stops at ${WATCHERS_MAX.toLocaleString("en-US")}, so that figure is a lower bound. One pause on any server can decide a step, so this is the noisiest row.

`;
}

/** Returns the SVG document of the capacities. */
export function scaleOutChart(entry: Entry) {
  const { millicores, p99Ms } = settingsOf(entry);
  const yOf = (line: number) => PANEL.top + PANEL.line * line;

  const panels = CAPACITIES.flatMap((figure, column) => {
    const x = PANEL.left + PANEL.width * column;
    const values = SHAPES.map((shape) => valueOf(entry, figure, shape) || 0);
    const highest = Math.max(...values);

    const bars = SHAPES.flatMap((shape, line) => {
      const value = values[line] ?? 0;
      if (value === 0) return text(x, yOf(line), "no result", "faint");
      const width = Math.round((PANEL.longestBar * value) / highest);
      return [
        bar(x, yOf(line), width, shape.product === "consul" ? "level" : "win"),
        text(x + width + 5, yOf(line), formatNumber(value)),
      ];
    });
    return [text(x, 26, FIGURES[figure].title, "bold"), ...bars];
  });

  const note = `Served within a p99 of ${p99Ms} ms, with each server limited to ${millicores / 10}% of a core. Higher is better.`;
  const bottom = yOf(SHAPES.length) + 6;
  return svgDocument("Read capacity with and without read replicas", bottom + 16, [
    text(12, 26, trialWarning([entry]) === undefined ? "" : "Only a trial", "bold loss"),
    ...SHAPES.map((shape, line) => text(12, yOf(line), titleOf(shape))),
    ...panels,
    text(PANEL.left, bottom, note, "faint"),
  ]);
}

/**
 * Returns the projection of docs/deploy/sizing.md. It omits the watchers, which memory limits as
 * much as CPU time does.
 */
export function scaleOutProjection(entry: Entry | undefined) {
  if (entry === undefined) return "The current benchmark results don't include read replicas.";

  const { millicores } = settingsOf(entry);
  const factor = 1000 / millicores;
  const shapes = SHAPES.filter(({ product }) => product === "rollcall");
  const project = (figure: Figure) => [
    FIGURES[figure].title,
    ...shapes.map((shape) => {
      const value = factor * valueOf(entry, figure, shape);
      return Number.isNaN(value) ? "no result" : `≈ ${formatNumber(Number(value.toPrecision(2)))}`;
    }),
  ];

  return [
    `**This table is a projection, not a measurement.** The [benchmark](../../bench/RESULTS.md#scaling-out) limits each server to ${millicores / 10}% of a core, and we multiplied its rates by ${formatNumber(factor)}. It uses small responses, few writes, and no ACLs, TLS or real network, so expect less in production.`,
    markdownTable([
      ["Projected with a full core per server", ...shapes.map(titleOf)],
      project("reads"),
      project("dns"),
    ]),
  ].join("\n\n");
}
