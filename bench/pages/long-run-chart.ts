/** Generates the chart of the long run: a panel for each figure, with a line for each product. */
import { groupBy } from "../../src/collections/index.ts";
import { median } from "../harness/statistics.ts";
import type { AgentSample, LongRun, Sample } from "../long-run/samples.ts";
import { loadedSamplesOf } from "../long-run/verdict.ts";
import { svgDocument, text } from "./chart.ts";

const COLUMNS = 3;
const PANEL = { width: 286, height: 190 };
/** The area of the lines within a panel. */
const PLOT = { left: 52, top: 40, width: 214, height: 116 };
/** Each point is the median of the samples of so many minutes. */
const POINT_MINUTES = 2;
const TICK_MINUTES = 30;
const PRODUCTS = [
  { name: "rollcall", title: "Rollcall", style: "ours" },
  { name: "consul", title: "Consul", style: "theirs" },
] as const;

const productsOf = ({ versions }: LongRun) => PRODUCTS.filter(({ name }) => name in versions);

type Figure = readonly [title: string, valueOf: (sample: Sample) => number | undefined];

const ofAgent = (title: string, name: string, field: keyof AgentSample): Figure => [
  `${name}: ${title}`,
  ({ agents }) => agents[name]?.[field],
];

const FIGURES: readonly Figure[] = [
  ...["server-1", "server-2", "server-3", "client-1", "client-2"].map((name) =>
    ofAgent("private memory (MB)", name, "privateMB"),
  ),
  ["Delay of a write, median (ms)", ({ medianDelayMs }) => medianDelayMs],
  ...["server-1", "client-1"].flatMap((name) => [
    ofAgent("heap (MB)", name, "heapMB"),
    ofAgent("open files", name, "openFiles"),
    ofAgent("disk (MB)", name, "diskMB"),
  ]),
];

/** Returns a round number that is at least `value`, and whose half is round too. */
function axisEndOf(value: number) {
  const power = 10 ** Math.floor(Math.log10(Math.max(value, 1)));
  return power * ([1, 1.2, 1.6, 2, 3, 4, 6, 8].find((step) => step * power >= value) ?? 10);
}

function pointsOf(samples: readonly Sample[], [, valueOf]: Figure) {
  const groups = groupBy(samples, ({ minute }) => Math.ceil(Math.round(minute) / POINT_MINUTES));
  return [...groups].flatMap(([at, group]) => {
    const value = median(group.flatMap((sample) => valueOf(sample) ?? []));
    return Number.isNaN(value) ? [] : { minute: at * POINT_MINUTES, value };
  });
}

function panelOf(run: LongRun, figure: Figure) {
  const lines = productsOf(run).map(({ name, style }) => ({
    style,
    points: pointsOf(loadedSamplesOf(run, name), figure),
  }));
  const highest = axisEndOf(
    Math.max(0, ...lines.flatMap(({ points }) => points.map((p) => p.value))),
  );
  const xOf = (minute: number) =>
    Math.round(PLOT.left + (PLOT.width * minute) / run.plannedMinutes);
  const yOf = (value: number) => Math.round(PLOT.top + PLOT.height * (1 - value / highest));

  const elements = [text(12, 24, figure[0], "bold")];
  for (let minute = 0; minute <= run.plannedMinutes; minute += TICK_MINUTES) {
    elements.push(text(xOf(minute), yOf(0) + 18, String(minute), "faint", "middle"));
  }
  for (const value of [0, highest / 2, highest]) {
    elements.push(
      `<path d="M${PLOT.left} ${yOf(value)}h${PLOT.width}" class="grid"/>`,
      text(PLOT.left - 8, yOf(value) + 4, value.toLocaleString("en-US"), "faint", "end"),
    );
  }
  for (const { style, points } of lines) {
    const corners = points.map(({ minute, value }) => `${xOf(minute)},${yOf(value)}`);
    elements.push(`<polyline points="${corners.join(" ")}" class="${style}"/>`);
  }
  return elements;
}

/** Returns the SVG document. */
export function longRunChart(run: LongRun) {
  const panels = FIGURES.map((figure, at) => {
    const [x, y] = [PANEL.width * (at % COLUMNS), PANEL.height * Math.floor(at / COLUMNS)];
    return `<g transform="translate(${x} ${y})">${panelOf(run, figure).join("")}</g>`;
  });

  const legendY = PANEL.height * Math.ceil(panels.length / COLUMNS) + 14;
  const legend = productsOf(run).flatMap(({ title, style }, at) => [
    `<path d="M${20 + 110 * at} ${legendY - 4}h30" class="${style}"/>`,
    text(58 + 110 * at, legendY, title),
  ]);
  const note = "X-axis: minutes. server-2 and server-3 are each killed every 20 minutes.";

  const title = "Memory, open files, disk usage and delay under churn";
  return svgDocument(title, legendY + 16, [
    ...panels,
    ...legend,
    text(250, legendY, note, "faint"),
  ]);
}
