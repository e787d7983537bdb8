/**
 * Sets of KV keys as intervals in the order of `compareKeys`. A read can then skip all other keys
 * without visiting them.
 */
import { lowerBound } from "../collections/index.ts";
import { compareKeys, decodeKeyText, encodeKeyText } from "../encoding/go/index.ts";

export interface KeyInterval {
  readonly first: string;
  /** The lowest key after the interval; undefined if there is none. */
  readonly end: string | undefined;
}

export const isBeforeEnd = (key: string, { end }: KeyInterval): boolean =>
  end === undefined || compareKeys(key, end) < 0;

export const intervalOfKey = (key: string): KeyInterval => ({ first: key, end: `${key}\0` });

export function intervalOfPrefix(prefix: string): KeyInterval {
  const bytes = encodeKeyText(prefix);
  const last = bytes.findLastIndex((byte) => byte < 0xff);
  if (last === -1) return { first: prefix, end: undefined };
  const next = bytes.slice(0, last + 1);
  next[last] = (bytes[last] ?? 0) + 1;
  return { first: prefix, end: decodeKeyText(next) };
}

/**
 * Returns the keys that `includes` accepts, as sorted intervals with gaps between them.
 *
 * @param parts the result of `includes` may change only where one of them begins or ends
 */
export function selectIntervals(
  parts: readonly KeyInterval[],
  includes: (key: string) => boolean,
): readonly KeyInterval[] {
  const bounds = ["", ...parts.flatMap(({ first, end }) => [first, end ?? first])];
  const selected: KeyInterval[] = [];
  let first: string | undefined;
  for (const bound of bounds.sort(compareKeys)) {
    if (includes(bound)) first ??= bound;
    else if (first !== undefined) {
      selected.push({ first, end: bound });
      first = undefined;
    }
  }
  return first === undefined ? selected : [...selected, { first, end: undefined }];
}

/** Returns the parts of sorted intervals that are inside of `outer`. */
export function clipIntervals(
  intervals: readonly KeyInterval[],
  outer: KeyInterval,
): readonly KeyInterval[] {
  const clipped = intervals.slice(
    lowerBound(intervals, (one) => !isBeforeEnd(outer.first, one)),
    lowerBound(intervals, (one) => isBeforeEnd(one.first, outer)),
  );
  const [head] = clipped;
  if (head !== undefined && compareKeys(head.first, outer.first) < 0) {
    clipped[0] = { first: outer.first, end: head.end };
  }
  const tail = clipped.at(-1);
  if (tail !== undefined && outer.end !== undefined && isBeforeEnd(outer.end, tail)) {
    clipped[clipped.length - 1] = { first: tail.first, end: outer.end };
  }
  return clipped;
}

/**
 * Yields the values in sorted intervals.
 *
 * @param entriesFrom searches a sorted collection. It is not called for an interval if no key lies
 *   between the previous one and its end.
 */
export function* scanIntervals<V>(
  intervals: readonly KeyInterval[],
  entriesFrom: (first: string) => Iterable<readonly [string, V]>,
): Generator<V> {
  for (let at = 0, interval; (interval = intervals[at]) !== undefined;) {
    let next = intervals.length;
    for (const [key, value] of entriesFrom(interval.first)) {
      if (!isBeforeEnd(key, interval)) {
        next = lowerBound(intervals, (one) => !isBeforeEnd(key, one));
        break;
      }
      yield value;
    }
    at = Math.max(at + 1, next);
  }
}
