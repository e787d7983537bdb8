/** Sets of KV keys as intervals in the order of `compareKeys`. A read can then skip all other keys without visiting them. */
import { compareKeys, decodeKeyText, encodeKeyText } from "./key-text.ts";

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
  return intervals
    .filter((one) => isBeforeEnd(outer.first, one) && isBeforeEnd(one.first, outer))
    .map(({ first, end }) => ({
      first: compareKeys(first, outer.first) < 0 ? outer.first : first,
      end: end !== undefined && isBeforeEnd(end, outer) ? end : outer.end,
    }));
}
