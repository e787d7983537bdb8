/**
 * Keeps the index of a prefix from going back when tombstones are reaped early.
 *
 * A tombstone that is reaped early can still be needed: a client may not have seen the deletion
 * yet. So the index of each prefix stays at least that of these tombstones. This bound is not in
 * snapshots, which must equal those of other versions.
 */
import type { Tables } from "../tables.ts";

const reapedIndexes = new WeakMap<Tables["tombstones"], number>();

/** Returns the highest index up to which tombstones were reaped early; 0 if none were. */
export const earlyReapedIndexOf = ({ tombstones }: Tables): number =>
  reapedIndexes.get(tombstones) ?? 0;

export function recordEarlyReaping(tables: Tables, upToIndex: number): void {
  reapedIndexes.set(tables.tombstones, Math.max(earlyReapedIndexOf(tables), upToIndex));
}
