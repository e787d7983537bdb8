/** Selects the intentions that apply to connections. */
import { foldCase, compareKeys, type Intention } from "../../model/index.ts";

/** Matches every service. */
export const WILDCARD = "*";

/** Exact names take precedence over wildcards: first that of the destination, then that of the source. */
export const precedenceOf = (source: string, destination: string): number =>
  (destination === WILDCARD ? 6 : 9) - (source === WILDCARD ? 1 : 0);

/** The end of a connection by which intentions are selected. */
export type IntentionSide = "source" | "destination";

const nameOf = (intention: Intention, side: IntentionSide): string =>
  side === "source" ? intention.SourceName : intention.DestinationName;

const isMatch = (pattern: string, name: string): boolean =>
  pattern === WILDCARD || foldCase(pattern) === foldCase(name);

/** Returns the intentions that can apply to connections from or to a service; the one that decides comes first. */
export const matchIntentions = (
  intentions: readonly Intention[],
  side: IntentionSide,
  name: string,
): readonly Intention[] =>
  intentions.filter((one) => isMatch(nameOf(one, side), name)).toSorted(byPrecedence);

/** As in Consul, intentions with the same precedence are sorted by their names. */
export function byPrecedence(a: Intention, b: Intention): number {
  return (
    b.Precedence - a.Precedence ||
    compareKeys(a.SourceName, b.SourceName) ||
    compareKeys(a.DestinationName, b.DestinationName)
  );
}

/** Returns the intention that decides about a connection; undefined: the default applies. */
export const decidingIntention = (
  intentions: readonly Intention[],
  source: string,
  destination: string,
): Intention | undefined =>
  matchIntentions(intentions, "destination", destination).find(({ SourceName }) =>
    isMatch(SourceName, source),
  );
