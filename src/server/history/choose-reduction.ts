/** Decides which data a full journal deletes next. The writers that use the most space lose their data first. */
import type { QueuedEntry, Usage } from "./journal-format.ts";
import { dropValues, mergeEntries } from "./reduce-entries.ts";

/**
 * When a journal is full, the writer with the most data first loses the previous values of the records that it changed. Once
 * those values make up only this fraction of its data, its changes are merged into summaries (name prefixes with counts) instead.
 * If all values were dropped before any name, the names would fill the journal, and even the writer's latest request would have
 * no values with which to undo it.
 */
const VALUE_SHARE_MIN = 1 / 4;

interface Measured {
  readonly sizeBytes: number;
  readonly usage: Usage | undefined;
}

interface Reduction {
  readonly lost: "previous values" | "names";
  readonly heaviestWriter: string;
  readonly apply: (entries: readonly QueuedEntry[]) => readonly QueuedEntry[];
  /** Estimates how many bytes the reduction saves in a segment. Returns 0 if the segment has nothing to reduce. */
  readonly savedBytesOf: (segment: Measured) => number;
}

/**
 * Returns which data of which writers to drop next. Returns undefined if that would not help, because at least half of the data
 * is already summarized or belongs to many writers with little data each.
 */
export function chooseReduction(segments: readonly Measured[]): Reduction | undefined {
  const totals = new Map<string, number>();
  for (const { usage = [] } of segments)
    for (const [writer, { sizeBytes }] of usage)
      totals.set(writer, (totals.get(writer) ?? 0) + sizeBytes);
  const ranking = [...totals].sort(([, a], [, b]) => b - a);
  const [heaviestWriter = "", heaviestBytes = 0] = ranking[0] ?? [];
  if (sum(ranking, ([, bytes]) => bytes) <= sum(segments, (one) => one.sizeBytes) / 2)
    return undefined;
  // Only successive entries can be merged, so two writers that alternate could not be reduced one at a time. All writers with at
  // least half the data of the heaviest writer are therefore reduced together.
  const writers = new Set(
    ranking.flatMap(([one, bytes]) => (bytes >= heaviestBytes / 2 ? one : [])),
  );
  const bytesOf = (field: "sizeBytes" | "valueBytes") => (segment: Measured) =>
    sum([...(segment.usage ?? [])], ([writer, used]) => (writers.has(writer) ? used[field] : 0));
  const [sizeOf, valuesOf] = [bytesOf("sizeBytes"), bytesOf("valueBytes")];
  const hasValues = sum(segments, valuesOf) > sum(segments, sizeOf) * VALUE_SHARE_MIN;
  return {
    lost: hasValues ? "previous values" : "names",
    heaviestWriter,
    apply: (entries) => (hasValues ? dropValues : mergeEntries)(entries, writers),
    savedBytesOf: hasValues ? valuesOf : sizeOf,
  };
}

const sum = <T>(items: readonly T[], measure: (item: T) => number): number =>
  items.reduce((total, item) => total + measure(item), 0);
