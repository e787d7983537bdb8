/**
 * The filter "unused" of the lists of services, keys and tokens, and the note on the entries whose
 * use is unknown.
 */
import { queryValue } from "../navigation/location.ts";
import type { Usage } from "./read-usage.ts";
import { PERIODS, periodText, stateOf, type Verdict } from "./usage.ts";
import { Choice } from "../components/filters.tsx";
import { withCode } from "../components/states.tsx";

/** Returns the period for which the listed entries must be unused; "" if the filter is off. */
export const unusedPeriod = (): string => queryValue("unused");

export const matchesUnused = (verdict: Verdict): boolean =>
  unusedPeriod() === "" || stateOf(verdict) === "unused";

export function UnusedFilter() {
  const periods = [...new Set([...Object.keys(PERIODS), unusedPeriod()])].filter(Boolean);
  return (
    <Choice
      name="unused"
      label="Usage"
      options={periods.map((period) => [period, `unused for ${periodText(period)}`])}
    />
  );
}

/** Further reasons are rare, and the page of each entry has its own. */
const REASONS_MAX = 3;

interface UnknownNoteProps {
  readonly usage: Usage | undefined;
  /** The verdicts on all entries of the list, also on those that a filter hides. */
  readonly verdicts: readonly Verdict[];
  readonly noun: readonly [one: string, many: string];
}

/**
 * Shows how many entries have an unknown use. Without this note, a short list of unused entries
 * would suggest that all others are in use.
 */
export function UnknownNote({ usage, verdicts, noun }: UnknownNoteProps) {
  const isFiltered = unusedPeriod() !== "";
  if (usage === undefined) {
    return isFiltered ? (
      <p class="usage-note detail" aria-busy="true">
        Checking usage
      </p>
    ) : null;
  }
  const counts = new Map<string, number>();
  for (const { Reason } of verdicts.filter((one) => stateOf(one) === "unknown")) {
    counts.set(Reason, (counts.get(Reason) ?? 0) + 1);
  }
  const reasons = [...counts].toSorted(([, a], [, b]) => b - a).slice(0, REASONS_MAX);
  if (reasons.length === 0) return null;
  return (
    <div class={isFiltered ? "usage-note finding" : "usage-note detail"} role="status">
      {reasons.map(([reason, count]) => (
        <p key={reason}>
          Usage of {count.toLocaleString("en")} {noun[count === 1 ? 0 : 1]} is unknown
          {isFiltered && ", so the filter hides " + (count === 1 ? "it" : "them")}.{" "}
          {withCode(reason)}
        </p>
      ))}
    </div>
  );
}
