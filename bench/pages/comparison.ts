/** Reduces the samples of results.json to the figures that the pages show. */
import { figuresOf, samplesOf, type Entry, type Results, type Sample } from "../harness/results.ts";
import { median, percentile, sum } from "../harness/statistics.ts";
import type { Row } from "../harness/workload.ts";
import { COMPARISONS } from "../workloads/index.ts";

export const FULL_ROUNDS = 5;
/** The noise of a ratio. */
export const LEVEL = { from: 0.95, to: 1.05 };
/** More load from other programs makes a run a trial. */
const OTHER_CORES_MAX = 0.25;

/** Rounds to three digits. */
export function formatNumber(value: number) {
  return value.toLocaleString("en-US", { maximumSignificantDigits: 3 });
}
export const formatRatio = (ratio: number) => ratio.toFixed(ratio < 9.995 ? 2 : 1);
export const formatShare = (share: number) => `${Math.round(100 * share)}%`;
/** Decides by the figure that the reader sees. */
export const isLoss = (ratio: number) => Number(formatRatio(ratio)) < LEVEL.from;
export const isWin = (ratio: number) => Number(formatRatio(ratio)) > LEVEL.to;

export function markdownTable([head, ...rows]: readonly [string[], ...string[][]]) {
  const line = (cells: readonly string[]) => `| ${cells.join(" | ")} |`;
  return [head, head.map((_, i) => (i === 0 ? "---" : "--:")), ...rows].map(line).join("\n");
}

/**
 * Returns the warning for results of these workloads that are only a trial, and otherwise
 * undefined.
 */
export function trialWarning(entries: readonly Entry[]) {
  const short = entries.find(({ rounds, fullRounds = FULL_ROUNDS }) => rounds < fullRounds);
  const otherCores = Math.max(...entries.map((entry) => entry.otherCores));
  const reasons = [
    short && `${short.rounds} of ${short.fullRounds ?? FULL_ROUNDS} rounds`,
    otherCores > OTHER_CORES_MAX && `other processes used up to ${otherCores} cores`,
  ].filter(Boolean);
  return reasons.length === 0 ? undefined : `Only a trial: ${reasons.join(", and ")}.`;
}

/** Returns the median, lowest and highest ratio of the rounds; above 1 if `ours` is better. */
function ratioOf(
  ours: readonly Sample[] | undefined,
  theirs: readonly Sample[] | undefined,
  field: string,
  better: Row["better"],
) {
  const [ourFigures, theirFigures] = [figuresOf(ours, field), figuresOf(theirs, field)];
  if (ourFigures.length === 0 || theirFigures.length === 0) return undefined;
  const ratios = ourFigures.map(
    (figure, i) => (figure / (theirFigures[i] ?? NaN)) ** (better === "higher" ? 1 : -1),
  );
  return { median: median(ratios), lowest: Math.min(...ratios), highest: Math.max(...ratios) };
}

/** The figures of one row of the page. */
export type ComparedRow = ReturnType<typeof compareRow>;

/** A workload with the figures of its rows. */
export interface ComparedWorkload {
  readonly title: string;
  readonly description: string;
  readonly rows: readonly ComparedRow[];
}

function compareRow(entry: Entry, id: string, { title, unit, better, pooledPercentile }: Row) {
  // Each product is in one of the two.
  const samples: Record<string, Sample[]> = {};
  const failures: Record<string, string> = {};
  for (const [product, list] of samplesOf(entry.rows[id])) {
    const failure =
      list.find(({ error }) => error)?.error ??
      (list.length < entry.rounds ? entry.error : undefined);
    if (failure === undefined && list.length === entry.rounds) samples[product] = list;
    else failures[product] = failure ?? "samples are missing";
  }
  if (samples.rollcall === undefined) {
    failures.rollcall ??= entry.error ?? "no samples";
  }
  const { rollcall, consul, bare, previous } = samples;
  const valueOf = (list: readonly Sample[]) =>
    pooledPercentile === undefined
      ? median(figuresOf(list, "value"))
      : percentile(
          list.flatMap(({ latenciesMs = [] }) => latenciesMs),
          pooledPercentile,
        );
  /** For a pooled row, the ratio of all rounds replaces the median, and the range stays. */
  const ratioTo = (theirs: readonly Sample[] | undefined) => {
    const ratio = ratioOf(rollcall, theirs, "value", better);
    if (pooledPercentile === undefined || !ratio || !rollcall || !theirs) return ratio;
    return { ...ratio, median: valueOf(theirs) / valueOf(rollcall) };
  };

  return {
    id,
    title,
    unit,
    failures,
    elections: Object.entries(samples)
      .map(
        ([product, list]) =>
          [product, sum(list.map(({ figures }) => figures?.elections ?? 0))] as const,
      )
      .filter(([, count]) => count > 0),
    values: Object.fromEntries(
      Object.entries(samples).map(([product, list]) => [product, valueOf(list)]),
    ),
    privateMB: [rollcall, consul].map((list) => figuresOf(list, "privateMB")),
    privateRatio: ratioOf(rollcall, consul, "privateMB", "lower")?.median,
    ratio: ratioTo(consul),
    cpuRatio: ratioOf(rollcall, consul, "cpuUs", "lower")?.median,
    p99Ratio: ratioOf(rollcall, consul, "p99Ms", "lower")?.median,
    sizeRatio: ratioOf(rollcall, consul, "bytes", "higher")?.median,
    previousRatio: ratioTo(previous)?.median,
    share: ratioOf(rollcall, bare, "value", better)?.median,
  };
}

/**
 * Returns each measured workload with the figures of its rows. A product that failed in one round
 * has no figure.
 */
export const compare = (results: Results): ComparedWorkload[] =>
  COMPARISONS.flatMap((workload) => {
    const { name, title, rows, isOptional } = workload;
    const entry = results[name];
    const isShown = ([id, row]: [string, Row]) =>
      !(row.isOptional ?? isOptional) ||
      entry?.error !== undefined ||
      entry?.rows[id] !== undefined;
    const shown = Object.entries(rows).filter(isShown);
    if (entry === undefined || shown.length === 0) return [];
    return {
      title,
      description: workload.describe(entry.settings),
      rows: shown.map(([id, row]) => compareRow(entry, id, row)),
    };
  });
