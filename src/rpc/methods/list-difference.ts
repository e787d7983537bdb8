/**
 * Describes a list by the parts that it shares with an earlier one, the base. A difference consists of runs and of the added items.
 * The model is the COPY and ADD instructions of VCDIFF (RFC 3284), with items in place of bytes.
 */
import { malformed } from "../../msgpack/index.ts";

/** Pairs of a position in the base, or `ADDED`, and a number of items. */
export type Runs = readonly number[];

/** The run consists of the next added items. */
const ADDED = -1;

/** Compares two lists of item IDs. Equal IDs stand for equal items. The runs copy each item of the base once at most. */
export function runsBetween(base: Float64Array, target: Float64Array): Runs {
  const positions = new Map<number, number>();
  base.forEach((id, position) => positions.set(id, position));
  const runs: number[] = [];
  let expected: number | undefined;
  let count = 0;
  for (const id of target) {
    const position = positions.get(id) ?? ADDED;
    positions.delete(id);
    if (position === expected) runs[runs.length - 1] = count += 1;
    else runs.push(position, (count = 1));
    expected = position === ADDED ? ADDED : position + 1;
  }
  return runs;
}

/** Returns the items of `target` that the runs do not copy. */
export function addedItems<T>(target: readonly T[], runs: Runs): readonly T[] {
  const added: T[] = [];
  let next = 0;
  for (const [position, count] of pairsOf(runs)) {
    if (position === ADDED) for (const item of target.slice(next, next + count)) added.push(item);
    next += count;
  }
  return added;
}

/** @throws {RollcallError} `wire/malformed` if the runs do not fit the base and the added items */
export function applyRuns<T>(base: readonly T[], runs: Runs, added: readonly T[]): readonly T[] {
  const target: T[] = [];
  let addedCount = 0;
  for (const [position, count] of pairsOf(runs)) {
    const [source, start] = position === ADDED ? [added, addedCount] : [base, position];
    const isInside = start >= 0 && count > 0 && start + count <= source.length;
    if (!isInside || target.length + count > base.length + added.length) throw invalidRuns();
    for (const item of source.slice(start, start + count)) target.push(item);
    if (position === ADDED) addedCount += count;
  }
  if (addedCount !== added.length) throw invalidRuns();
  return target;
}

function* pairsOf(runs: Runs): Generator<readonly [position: number, count: number]> {
  for (let at = 0; at < runs.length; at += 2) yield [runs[at] ?? 0, runs[at + 1] ?? 0];
}

const invalidRuns = (): Error => malformed("the difference does not fit the earlier result");
