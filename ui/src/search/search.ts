/**
 * Search over names: exact matches first, then prefixes, starts of words, and other parts; broken
 * objects first among equals.
 */
import type { Status } from "../../../src/status/index.ts";

/** A row of the search dialog. */
export interface Result {
  readonly group: string;
  readonly name: string;
  readonly detail: string;
  readonly status?: Status;
  readonly icon?: string;
  /** Absent for the row that extends its group. */
  readonly run?: () => void;
}

export interface Searchable {
  readonly name: string;
  readonly isBroken?: boolean;
}

/**
 * Returns how well a name matches, where lower is better, or undefined if it does not match. Both
 * texts must be in lower case.
 */
function rankOf(name: string, wanted: string): number | undefined {
  const at = name.indexOf(wanted);
  if (at === -1) return undefined;
  if (at === 0) return name.length === wanted.length ? 0 : 1;
  return /[a-z0-9]/.test(name[at - 1] ?? "") ? 3 : 2;
}

export function searchNames<T extends Searchable>(
  items: readonly T[],
  text: string,
  max: number,
): readonly T[] {
  const wanted = text.trim().toLowerCase();
  /**
   * The best matches so far, sorted. The list never grows beyond `max`, because a single letter can
   * match all names.
   */
  const best: { readonly item: T; readonly order: number }[] = [];
  for (const item of items) {
    const rank = rankOf(item.name.toLowerCase(), wanted);
    if (rank === undefined) continue;
    const order = rank * 2 + Number(item.isBroken !== true);
    const lastBetter = best.findLastIndex(
      (other) => other.order < order || (other.order === order && other.item.name <= item.name),
    );
    if (lastBetter + 1 >= max) continue;
    best.splice(lastBetter + 1, 0, { item, order });
    best.splice(max);
  }
  return best.map(({ item }) => item);
}

/** Parses `v2.web.service.dc1.consul`: the name of a service in DNS. */
export function dnsService(
  text: string,
): Readonly<{ service: string; tag: string; dc: string }> | undefined {
  const found = /^(?:([^.]+)\.)?([^.]+)\.service(?:\.([^.]+))?\.consul\.?$/i.exec(text.trim());
  if (found === null) return undefined;
  const [, tag = "", service = "", dc = ""] = found;
  return { service, tag, dc };
}

const wordsOf = (text: string): readonly string[] => text.toLowerCase().match(/\S+/g) ?? [];

/** Returns whether each typed word starts a word of the name. */
export const matchesWords = (name: string, text: string): boolean =>
  wordsOf(text).every((typed) => wordsOf(name).some((word) => word.startsWith(typed)));

/** The fewest letters that count as the start of a verb. */
const VERB_MIN = 4;

/**
 * Returns the text without the verb, which may be shortened: `pay` for `maint pay`. Returns
 * undefined if the text lacks the verb.
 */
export function objectOf(text: string, verb: string): string | undefined {
  const words = wordsOf(text.replace(/\bfail over\b/i, "failover")).filter(
    (word) => word !== "for",
  );
  const at = words.findIndex((word) => word.length >= VERB_MIN && verb.startsWith(word));
  return at === -1 ? undefined : words.toSpliced(at, 1).join(" ");
}
