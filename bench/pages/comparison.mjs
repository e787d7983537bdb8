/** Reduces the samples of results.json to the figures that the pages show. */
import { median, sum } from "../harness/statistics.mjs";
import { COMPARISONS } from "../workloads/index.mjs";

export const FULL_ROUNDS = 5;
/** The noise of a ratio. */
export const LEVEL = { from: 0.95, to: 1.05 };
/** More load from other programs makes a run a trial. */
const OTHER_CORES_MAX = 0.25;

/** Rounds to three digits. */
export function formatNumber(value) {
  return value.toLocaleString("en-US", { maximumSignificantDigits: 3 });
}
export const formatRatio = (ratio) => ratio.toFixed(ratio < 9.995 ? 2 : 1);
export const formatShare = (share) => `${Math.round(100 * share)} %`;
/** Decides by the figure that the reader sees. */
export const isLoss = (ratio) => Number(formatRatio(ratio)) < LEVEL.from;
export const isWin = (ratio) => Number(formatRatio(ratio)) > LEVEL.to;

export function markdownTable([head, ...rows]) {
  const line = (cells) => `| ${cells.join(" | ")} |`;
  return [head, head.map((_, i) => (i === 0 ? "---" : "--:")), ...rows].map(line).join("\n");
}

/**
 * Returns the warning for results of these workloads that are only a trial, and otherwise
 * undefined.
 */
export function trialWarning(entries) {
  const short = entries.find(({ rounds, fullRounds = FULL_ROUNDS }) => rounds < fullRounds);
  const otherCores = Math.max(...entries.map((entry) => entry.otherCores));
  const reasons = [
    short && `${short.rounds} of ${short.fullRounds ?? FULL_ROUNDS} rounds`,
    otherCores > OTHER_CORES_MAX && `other programs used up to ${otherCores} cores`,
  ].filter(Boolean);
  return reasons.length === 0 ? undefined : `Only a trial: ${reasons.join(", and ")}.`;
}

/** Returns the median, lowest and highest ratio of the rounds; above 1 if `ours` is better. */
function ratioOf(ours, theirs, field, better) {
  if (ours?.[0][field] === undefined || theirs?.[0][field] === undefined) return undefined;
  const ratios = ours.map(
    (sample, i) => (sample[field] / theirs[i][field]) ** (better === "higher" ? 1 : -1),
  );
  return { median: median(ratios), lowest: Math.min(...ratios), highest: Math.max(...ratios) };
}

function compareRow(entry, id, { title, unit, better }) {
  const { unit: _, ...samples } = entry?.rows[id] ?? {};
  const failures = {};
  for (const [product, list] of Object.entries(samples)) {
    const failure =
      list.find(({ error }) => error)?.error ??
      (list.length < entry.rounds ? entry.error : undefined);
    if (failure === undefined && list.length === entry.rounds) continue;
    failures[product] = failure ?? "samples are missing";
    delete samples[product];
  }
  if (entry !== undefined && samples.rollcall === undefined) {
    failures.rollcall ??= entry.error ?? "no samples";
  }
  const { rollcall, consul, bare, previous } = samples;
  const valueOf = (list) => median(list.map(({ value }) => value));
  return {
    title,
    unit,
    failures,
    elections: Object.entries(samples)
      .map(([product, list]) => [product, sum(list.map(({ figures }) => figures?.elections ?? 0))])
      .filter(([, count]) => count > 0),
    values: Object.fromEntries(
      Object.entries(samples).map(([product, list]) => [product, valueOf(list)]),
    ),
    ratio: ratioOf(rollcall, consul, "value", better),
    cpuRatio: ratioOf(rollcall, consul, "cpuUs", "lower")?.median,
    p99Ratio: ratioOf(rollcall, consul, "p99Ms", "lower")?.median,
    sizeRatio: ratioOf(rollcall, consul, "bytes", "higher")?.median,
    previousRatio: ratioOf(rollcall, previous, "value", better)?.median,
    share: ratioOf(rollcall, bare, "value", better)?.median,
  };
}

/**
 * Returns each measured workload with the figures of its rows. A product that failed in one round
 * has no figure.
 */
export const compare = (results) =>
  COMPARISONS.flatMap(({ name, title, description, rows, isOptional }) => {
    const entry = results[name];
    const isShown = ([id]) =>
      !isOptional || entry?.error !== undefined || entry?.rows[id] !== undefined;
    const shown = Object.entries(rows).filter(isShown);
    if (entry === undefined || shown.length === 0) return [];
    return {
      title,
      description: typeof description === "function" ? description(entry?.settings) : description,
      rows: shown.map(([id, row]) => compareRow(entry, id, row)),
    };
  });
