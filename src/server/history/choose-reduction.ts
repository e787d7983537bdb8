/**
 * Decides which data a full journal deletes next. The writers (ACL tokens, or agents without a
 * token) whose changes use the most space lose their data first.
 */
import type { Steps } from "../../collections/index.ts";
import type { QueuedEntry, Usage } from "./journal-format.ts";
import { dropValues, mergeEntries } from "./reduce-entries.ts";

/**
 * A full journal frees space from the token or agent with the most data, in one of two ways. While
 * the previous values of the records that it changed exceed this fraction of its bytes, the oldest
 * values are dropped. Otherwise its oldest changes are replaced by prefixes with counts, such as
 * "500 keys under `app/`". If all values were dropped first, even its latest request could not be
 * undone.
 */
const VALUE_SHARE_MIN = 1 / 4;

interface Measured {
  readonly sizeBytes: number;
  readonly usage: Usage | undefined;
}

export interface Reduction {
  readonly lost: "previous values" | "names";
  readonly heaviestWriter: string;
  readonly apply: (entries: readonly QueuedEntry[]) => Steps<readonly QueuedEntry[]>;
  /**
   * Estimates how many bytes `apply` frees in a segment (one file of the history). Returns 0 if the
   * segment has none of the data to drop.
   */
  readonly savedBytesOf: (segment: Measured) => number;
}

/**
 * Chooses how a full journal frees space: which writers (tokens or agents) lose data, and whether
 * they lose the previous values or the names of the records that they changed. Returns undefined if
 * that would not help, because at least half of the bytes cannot be made smaller, or belong to many
 * writers with little data each.
 */
export function chooseReduction(segments: readonly Measured[]): Reduction | undefined {
  const totals = new Map<string, number>();
  for (const { usage = [] } of segments) {
    for (const [writer, { sizeBytes }] of usage) {
      totals.set(writer, (totals.get(writer) ?? 0) + sizeBytes);
    }
  }
  const ranking = [...totals].sort(([, a], [, b]) => b - a);
  const [heaviestWriter = "", heaviestBytes = 0] = ranking[0] ?? [];
  if (sum(ranking, ([, bytes]) => bytes) <= sum(segments, (one) => one.sizeBytes) / 2) {
    return undefined;
  }
  // Space is freed by merging successive entries of the chosen writers (tokens or agents) into one.
  // If two writers alternate (A, B, A, B) and only A were chosen, nothing could be merged. So every
  // writer with at least half the bytes of the largest writer is chosen.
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
