/**
 * Generates the chart of bench/RESULTS.md: for each row, a bar for the ratio to Consul, and one for
 * the share of bare Node.
 */
import type { Results } from "../harness/results.ts";
import {
  compare,
  formatRatio,
  formatShare,
  isLoss,
  isWin,
  trialWarning,
  type ComparedRow,
} from "./comparison.ts";

const WIDTH = 860;
const TOP = 52;
const LINE = 19;
/**
 * The scale of the ratios is logarithmic, so that a half is as long as twice. Longer bars are cut.
 */
const RATIO = {
  oneAt: 400,
  doubling: 40,
  lowest: 1 / 4,
  highest: 64,
  ticks: [0.5, 1, 2, 4, 8, 16, 32] as const,
};
const SHARE = { zeroAt: 695, full: 110, highest: 1 };

const STYLE = `
    text { font: 12px system-ui, sans-serif; fill: #1c1f1d; }
    .bold { font-weight: 600; }
    .faint { fill: #5b645f; }
    .page { fill: #fff; }
    .grid { stroke: #dde2df; }
    .axis { stroke: #5b645f; }
    .track { fill: #e9edea; }
    .win { fill: #15803d; }
    .level, .share { fill: #7d8882; }
    .loss { fill: #c2410c; }
    .ours, .theirs { fill: none; stroke: #15803d; stroke-width: 2.5; }
    .theirs { stroke: #7d8882; stroke-dasharray: 6 4; }
    @media (prefers-color-scheme: dark) {
      text { fill: #e4e8e5; }
      .faint { fill: #9aa59f; }
      .page { fill: #131614; }
      .grid { stroke: #303833; }
      .axis { stroke: #9aa59f; }
      .track { fill: #262c28; }
      .win { fill: #4ade80; }
      .level, .share { fill: #9aa59f; }
      .loss { fill: #fb923c; }
      .ours { stroke: #4ade80; }
    }`;

/** Returns a text element. `style` has classes of the document. */
export const text = (x: number, y: number, content: string, style: string = "", anchor = "start") =>
  `<text x="${x}" y="${y}"${style && ` class="${style}"`} text-anchor="${anchor}">${content.replaceAll("`", "")}</text>`;
/** Returns a bar that lines up with text at the same `y`. */
export const bar = (x: number, y: number, width: number, style: string) =>
  `<rect x="${x}" y="${y - 10}" width="${Math.max(1, width)}" height="12" class="${style}"/>`;

function ratioX(ratio: number) {
  const shown = Math.min(Math.max(ratio, RATIO.lowest), RATIO.highest);
  return RATIO.oneAt + Math.round(RATIO.doubling * Math.log2(shown));
}

function ratioBar({ ratio, failures }: ComparedRow, y: number) {
  if (ratio === undefined) {
    return [
      text(
        RATIO.oneAt + 5,
        y,
        Object.keys(failures).length > 0 ? "failed" : "not measured",
        "faint",
      ),
    ];
  }
  const end = ratioX(ratio.median);
  const [left, right] = [Math.min(RATIO.oneAt, end), Math.max(RATIO.oneAt, end)];
  const style = isLoss(ratio.median) ? "loss" : isWin(ratio.median) ? "win" : "level";
  return [bar(left, y, right - left, style), text(right + 5, y, formatRatio(ratio.median))];
}

function shareBar({ share }: ComparedRow, y: number) {
  if (share === undefined) return [];
  return [
    bar(SHARE.zeroAt, y, SHARE.full, "track"),
    bar(SHARE.zeroAt, y, Math.round(SHARE.full * Math.min(share, SHARE.highest)), "share"),
    text(WIDTH - 10, y, formatShare(share), "", "end"),
  ];
}

export function chart(results: Results) {
  const elements = [];
  let y = TOP - LINE;
  for (const { title, rows } of compare(results)) {
    elements.push(text(10, (y += LINE + 6), title, "bold"));
    for (const row of rows) {
      y += LINE;
      elements.push(text(20, y, row.title), ...ratioBar(row, y), ...shareBar(row, y));
    }
  }
  const ticks = RATIO.ticks.flatMap((tick) => [
    `<path d="M${ratioX(tick)} ${TOP - 6}V${y + 6}" class="${tick === 1 ? "axis" : "grid"}"/>`,
    text(ratioX(tick), TOP - 12, `${tick}×`, "faint", "middle"),
  ]);
  const heads = [
    text(
      10,
      20,
      trialWarning(Object.values(results)) === undefined ? "" : "Only a trial",
      "bold loss",
    ),
    text(ratioX(RATIO.ticks[0]) - 12, 20, "Ratio to Consul: above 1, Rollcall is better", "bold"),
    text(SHARE.zeroAt, 20, "Share of bare Node", "bold"),
  ];
  const title =
    "Rollcall's performance in each workload, relative to Consul and to a bare Node server";
  return svgDocument(title, y + 16, [...heads, ...ticks, ...elements]);
}

/** Returns a drawing with the width and the colors that all charts share. */
export function svgDocument(title: string, height: number, elements: readonly string[]) {
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" width="${WIDTH}" height="${height}" role="img">
  <title>${title}</title>
  <style>${STYLE}
  </style>
  <rect width="${WIDTH}" height="${height}" rx="6" class="page"/>
  ${elements.join("\n  ")}
</svg>
`;
}
