/** Shortens the change of a value to a few characters, such as `20 → 0`. */
import { isMasked, MASK } from "../values/secrets.ts";

export interface ShortChange {
  readonly before: string;
  readonly after: string;
}

/** Whole words, so that `100 → 10` does not shrink to a removed `0`. */
const WORD = /[\p{L}\p{N}_.-]+|\s+|./gsu;
const CHARS_MAX = 24;

/** Returns the part of a value that differs, if any. A possible secret is masked. */
export function shortChange(key: string, before: string, after: string): ShortChange | undefined {
  if (before === after) return undefined;
  if (isMasked(key, before, after)) return { before: MASK.slice(0, 4), after: MASK.slice(0, 4) };

  const old = before.match(WORD) ?? [];
  const current = after.match(WORD) ?? [];
  const shorter = Math.min(old.length, current.length);
  let [start, end] = [0, 0];
  while (start < shorter && old[start] === current[start]) start += 1;
  while (start + end < shorter && old.at(-1 - end) === current.at(-1 - end)) end += 1;

  const middleOf = (words: readonly string[]): string => {
    const middle = words.slice(start, words.length - end).join("");
    const text = middle.replace(/\s+/g, " ").trim();
    if (text === "") return words.length === 0 ? '""' : "…";
    return text.length > CHARS_MAX ? `${text.slice(0, CHARS_MAX)}…` : text;
  };
  return { before: middleOf(old), after: middleOf(current) };
}
