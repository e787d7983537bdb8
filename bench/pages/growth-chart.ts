/**
 * Generates the chart of the workload "growth": a panel for each figure, with a line for each
 * product. Both axes are logarithmic, so growth in proportion to the data is a straight line.
 */
import { type Entry } from "../harness/results.ts";
import { FIGURES, KEY_COUNTS, rowIdOf } from "../workloads/growth.ts";
import { svgDocument, text } from "./chart.ts";
import { compare, formatNumber, trialWarning } from "./comparison.ts";

const COLUMNS = 3;
const PANEL = { width: 286, height: 200 };
/** The area of the lines within a panel. */
const PLOT = { left: 64, top: 42, width: 184, height: 122 };
const PRODUCTS = [
  { name: "rollcall", title: "Rollcall", style: "ours" },
  { name: "consul", title: "Consul", style: "theirs" },
] as const;

const xOf = (sizeNumber: number) => PLOT.left + (PLOT.width * sizeNumber) / (KEY_COUNTS.length - 1);

/** Returns the elements of one figure. A size that has failed or was not measured has no point. */
function panelOf(entry: Entry, figure: string) {
  const rows = compare({ growth: entry }).flatMap((group) => group.rows);
  const lines = PRODUCTS.map(({ name, style }) => ({
    style,
    points: KEY_COUNTS.flatMap((keyCount, at) => {
      const value = rows.find(({ id }) => id === rowIdOf(figure, keyCount))?.values[name];
      return value === undefined ? [] : { x: xOf(at), exponent: Math.log10(value) };
    }),
  }));

  const exponents = lines.flatMap(({ points }) => points.map(({ exponent }) => exponent));
  const lowest = Math.floor(Math.min(...exponents));
  const highest = Math.floor(Math.max(...exponents)) + 1;
  const yOf = (exponent: number) =>
    Math.round(PLOT.top + (PLOT.height * (highest - exponent)) / (highest - lowest));

  const elements = KEY_COUNTS.map((count, at) =>
    text(xOf(at), PLOT.top + PLOT.height + 18, formatNumber(count), "faint", "middle"),
  );
  for (let exponent = lowest; exponent <= highest; exponent += 1) {
    elements.push(
      `<path d="M${PLOT.left} ${yOf(exponent)}h${PLOT.width}" class="grid"/>`,
      text(PLOT.left - 8, yOf(exponent) + 4, formatNumber(10 ** exponent), "faint", "end"),
    );
  }
  for (const { style, points } of lines) {
    const corners = points.map(({ x, exponent }) => `${x},${yOf(exponent)}`);
    elements.push(`<polyline points="${corners.join(" ")}" class="${style}"/>`);
  }
  return elements;
}

const legendOf = (entry: Entry) => [
  ...PRODUCTS.flatMap(({ title, style }, at) => [
    `<path d="M20 ${60 + 22 * at}h30" class="${style}"/>`,
    text(60, 64 + 22 * at, title),
  ]),
  text(20, 120, "X-axis: number of keys.", "faint"),
  text(20, 138, "Lower is better.", "faint"),
  text(20, 164, trialWarning([entry]) === undefined ? "" : "Only a trial", "bold loss"),
];

/** Returns the SVG document for the results of the workload. */
export function growthChart(entry: Entry) {
  const panels = Object.entries(FIGURES).map(([figure, { title, unit }]) => [
    text(12, 24, `${title.charAt(0).toUpperCase()}${title.slice(1)} (${unit})`, "bold"),
    ...panelOf(entry, figure),
  ]);
  const groups = [...panels, legendOf(entry)].map((elements, at) => {
    const [x, y] = [PANEL.width * (at % COLUMNS), PANEL.height * Math.floor(at / COLUMNS)];
    return `<g transform="translate(${x} ${y})">${elements.join("")}</g>`;
  });

  const title = "Memory usage and latency of Rollcall and Consul at three data sizes";
  return svgDocument(title, PANEL.height * Math.ceil(groups.length / COLUMNS), groups);
}
