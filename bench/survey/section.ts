/** Generates the survey's section of bench/RESULTS.md. */
import { figuresOf, type Entry } from "../harness/results.ts";
import { median } from "../harness/statistics.ts";
import { formatNumber, formatRatio, isLoss, isWin, markdownTable } from "../pages/comparison.ts";
import { ROWS, type SurveyRow } from "./stages.ts";

/** The most CPU time for a call at the larger size, as a multiple of Consul's. */
const BOUND = 2;
const KNOWN_BOUND = 1.25;
/** The same for a call that Consul lacks, as a multiple of its time at the smaller size. */
const GROWTH_BOUND = 12;

function judge({ rows }: Entry, { id, title, call }: SurveyRow) {
  const samples = rows[id];
  if (samples === undefined) return [];
  const ms = median(figuresOf(samples.rollcall, "value"));
  const smallMs = median(figuresOf(samples.rollcall, "smallMs"));
  const consulMs = median(figuresOf(samples.consul, "value"));
  const limitMs = call.isOwn
    ? GROWTH_BOUND * smallMs
    : (call.isKnown ? KNOWN_BOUND : BOUND) * consulMs;
  const hasFailed = Number.isNaN(ms);
  return [
    { title, call, ms, smallMs, consulMs, ratio: consulMs / ms, hasFailed, isMiss: ms > limitMs },
  ];
}
type Judged = ReturnType<typeof judge>[number];

function cellsOf({ title, ms, smallMs, consulMs, ratio, hasFailed, isMiss }: Judged) {
  if (hasFailed) return [title, "", "failed", "", "", ""];
  const [ratioText, consul] = Number.isNaN(ratio)
    ? ["", ""]
    : [formatRatio(ratio), formatNumber(consulMs)];
  const marked = isLoss(ratio) ? `**${ratioText}**` : ratioText;
  return [
    title,
    marked,
    formatNumber(ms),
    consul,
    formatRatio(ms / smallMs),
    isMiss ? "**missed**" : "met",
  ];
}

export function surveySection(entry: Entry) {
  const all = ROWS.flatMap((row) => judge(entry, row));
  const ratios = all.map(({ ratio }) => ratio).filter((ratio) => !Number.isNaN(ratio));
  const [wins, losses] = [ratios.filter(isWin).length, ratios.filter(isLoss).length];
  const count = (test: (row: Judged) => boolean) => all.filter(test).length;
  const failures = count(({ hasFailed }) => hasFailed);
  const others = all.filter(
    ({ call, isMiss, hasFailed, ratio }) => !call.isKnown && (isMiss || hasFailed || isLoss(ratio)),
  );
  const head = ["Ratio to Consul", "Rollcall (ms)", "Consul (ms)", "Growth", "Bound"];
  const table = (name: string, rows: readonly Judged[]) =>
    rows.length === 0 ? "" : `${markdownTable([[name, ...head], ...rows.map(cellsOf)])}\n\n`;

  return `## Survey of all calls

The [survey](survey/README.md) measures the CPU time of each HTTP route, DNS query and command at two sizes, ten times apart. The larger size has 1,000 nodes, 10,000 keys and 1,000 tokens. Of the ${ratios.length} calls that both products have, Rollcall is ahead in ${wins}, tied in ${ratios.length - wins - losses}, and behind in ${losses}. The median ratio is ${formatRatio(median(ratios))}. Another ${count(({ call, hasFailed }) => call.isOwn === true && !hasFailed)} calls exist only in Rollcall.${failures === 0 ? "" : ` Failed calls: ${failures}.`}

A call should need at most ${BOUND} times Consul's CPU time, or ${KNOWN_BOUND} times if it was once slow. Where Consul lacks the call, its growth (the cost at the larger size, divided by the cost at the smaller one) should be at most ${GROWTH_BOUND}. Calls that miss their bound: ${count(({ isMiss }) => isMiss)}. [results.json](results.json) has the calls that aren't shown here.

${table(
  "Calls that were once slow",
  all.filter(({ call }) => call.isKnown),
)}${table(
    "Other calls that lose or miss their bound",
    others.toSorted((a, b) => (a.ratio || 0) - (b.ratio || 0)),
  )}`;
}
