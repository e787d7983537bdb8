/** Reduces the samples of results.json to the figures that the pages show. */
import { figuresOf, samplesOf, type Entry, type Results, type Sample } from "../harness/results.ts";
import { indexOfMedian, percentile, sum } from "../harness/statistics.ts";
import type { Row } from "../harness/workload.ts";
import { COMPARISONS } from "../workloads/index.ts";

export const FULL_ROUNDS = 3;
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

/** Returns the ratio of a field in each round; above 1 if `ours` is better. */
function ratiosOf(
  ours: readonly Sample[] | undefined,
  theirs: readonly Sample[] | undefined,
  field: string,
  better: Row["better"],
) {
  const theirFigures = figuresOf(theirs, field);
  if (theirFigures.length === 0) return [];
  return figuresOf(ours, field).map(
    (figure, i) => (figure / (theirFigures[i] ?? NaN)) ** (better === "higher" ? 1 : -1),
  );
}

/** The figures of one row of the page. */
export type ComparedRow = ReturnType<typeof compareRow>;

/** A workload with the figures of its rows. */
export interface ComparedWorkload {
  readonly title: string;
  readonly description: string;
  readonly rows: readonly ComparedRow[];
}

/** Takes all figures from one round: the one with the median ratio to Consul. */
function compareRow(entry: Entry, id: string, row: Row) {
  const { title, unit, better, pooledPercentile, isLong } = row;
  const rounds = isLong ? 1 : entry.rounds;
  // Each product is in one of the two.
  const samples: Record<string, Sample[]> = {};
  const failures: Record<string, string> = {};
  for (const [product, list] of samplesOf(entry.rows[id])) {
    const failure = list.find(({ error }) => error)?.error;
    if (failure === undefined && list.length >= rounds) samples[product] = list;
    else failures[product] = failure ?? entry.error ?? "samples are missing";
  }
  if (samples.rollcall === undefined) {
    failures.rollcall ??= entry.error ?? "no samples";
  }

  const { rollcall, consul, bare } = samples;
  const ratios = ratiosOf(rollcall, consul, "value", better);
  const round = Math.max(
    0,
    indexOfMedian(ratios.length > 0 ? ratios : figuresOf(rollcall, "value")),
  );
  const valueOf = (list: readonly Sample[] = []) =>
    pooledPercentile === undefined
      ? (list[round]?.value ?? NaN)
      : percentile(
          list.flatMap(({ latenciesMs = [] }) => latenciesMs),
          pooledPercentile,
        );
  const median = (valueOf(rollcall) / valueOf(consul)) ** (better === "higher" ? 1 : -1);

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
    privateMB: [rollcall, consul].map((list) => figuresOf(list, "privateMB")[round] ?? NaN),
    privateRatio: ratiosOf(rollcall, consul, "privateMB", "lower")[round],
    ratio:
      ratios.length === 0
        ? undefined
        : { median, lowest: Math.min(...ratios), highest: Math.max(...ratios) },
    cpuRatio: ratiosOf(rollcall, consul, "cpuUs", "lower")[round],
    p99Ratio: ratiosOf(rollcall, consul, "p99Ms", "lower")[round],
    sizeRatio: ratiosOf(rollcall, consul, "bytes", "higher")[round],
    share: ratiosOf(rollcall, bare, "value", better)[round],
  };
}

/**
 * Returns each measured workload with the figures of its rows. A product that failed in one round
 * has no figure.
 */
export const compare = (results: Results): ComparedWorkload[] =>
  COMPARISONS.flatMap((workload) => {
    const entry = results[workload.name];
    if (entry === undefined) return [];
    return {
      title: workload.title,
      description: workload.describe(entry.settings),
      rows: Object.entries(workload.rows)
        .filter(([id]) => entry.rowIds?.includes(id) !== false)
        .map(([id, row]) => compareRow(entry, id, row)),
    };
  });
