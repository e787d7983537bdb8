/** Decides which data a full journal deletes next. The writers that use the most space lose their data first. */
import type { QueuedEntry, Usage } from "./journal-format.ts";
import { dropValues, mergeEntries } from "./reduce-entries.ts";

/**
 * A heavy writer first loses the previous values of its changes. Once the values are only this share of its data, its changes are
 * merged into summaries instead. If the values always went first, the names of a busy writer's changes would fill the journal,
 * and even its latest request could not be undone.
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
 * Returns the next reduction. Returns undefined if no reduction helps, because most of the data is already summarized or belongs
 * to many light writers.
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
