/**
 * The servers' verdicts on usage, in words. A record is called unused only if the servers say so:
 * every doubt gives "unknown".
 */
import { ApiError, type UsageReport, type UsageVerdict } from "@rollcall/client";
import { describeError, reasonOf } from "../api/errors.ts";
import { parseTimeMs } from "../browser.ts";
import { duration } from "../components/time.ts";

export const DEFAULT_PERIOD = "30d";
/** The periods that the UI offers, as the API writes them. */
export const PERIODS: Readonly<Record<string, string>> = {
  "1d": "24 hours",
  "7d": "7 days",
  "30d": "30 days",
  "90d": "90 days",
};
/** A link can have any other period that the API accepts, such as `12h`. */
export const periodText = (period: string): string => PERIODS[period] ?? period;

export type Verdict = Pick<UsageVerdict, "Verdict" | "Reason" | "LastUse" | "LastNode">;

export const unknown = (Reason: string): Verdict => ({
  Verdict: "unknown",
  Reason,
  LastUse: null,
  LastNode: "",
});
export const NO_VERDICT = unknown("The servers did not report on it.");

/** Returns `used`, `unused` or `unknown`. A verdict that a later server may add is unknown here. */
export const stateOf = ({ Verdict: state }: Verdict) =>
  state === "used" || state === "unused" ? state : "unknown";

/**
 * Returns why the servers have sent no report.
 *
 * @param needs the permission for the request, such as `acl:read`
 */
export function failureReason(error: Error, needs: string): string {
  const status = error instanceof ApiError ? error.status : 0;
  if (reasonOf(error) === "permission-denied") {
    return `Your token needs ${needs}.`;
  }
  if (status === 404) return "This agent doesn't track usage. Upgrade the agent.";
  return `${describeError(error).replace(/^./, (first) => first.toUpperCase())}.`;
}

/**
 * Returns `3 min ago`. It uses the clock of the server, and the servers record times only to the
 * minute.
 */
export function agoText(time: string, { Now }: Pick<UsageReport, "Now">): string {
  const ms = parseTimeMs(Now) - parseTimeMs(time);
  return ms < 120_000 ? "just now" : `${duration(ms)} ago`;
}

/** Returns a verdict in a few words, for a column. */
export function lastUseText(
  verdict: Verdict,
  report: Pick<UsageReport, "Now">,
  period: string,
): string {
  const ago = verdict.LastUse === null ? "" : agoText(verdict.LastUse, report);
  const state = stateOf(verdict);
  if (state === "used") return `used ${ago}`;
  if (state === "unknown") return ago === "" ? "usage unknown" : `usage unknown, last seen ${ago}`;
  return ago === "" ? `unused for ${periodText(period)}` : `unused, last used ${ago}`;
}

/**
 * Returns a function that gives the verdict on an entry of a folder. The servers record keys by
 * their first two segments, so an entry belongs to one such group, or is a top-level folder with
 * many groups.
 *
 * @param folderDoubt why groups may be missing in `verdicts`; "" if none is missing
 */
export function keyVerdicts(verdicts: readonly UsageVerdict[], folderDoubt: string) {
  const byName = new Map<string, Verdict>(verdicts.map((one) => [one.Name, one]));
  const rank = (one: Verdict): number => ["unused", "unknown", "used"].indexOf(stateOf(one));
  const folders = new Map<string, Verdict>();
  for (const one of verdicts) {
    const folder = one.Name.slice(0, one.Name.indexOf("/") + 1);
    const known = folders.get(folder);
    if (known === undefined || rank(one) > rank(known)) folders.set(folder, one);
  }
  return (entry: string): Verdict => {
    if (!/^[^/]*\/$/.test(entry)) {
      return byName.get(/^[^/]*\/[^/]*\//.exec(entry)?.[0] ?? entry) ?? NO_VERDICT;
    }
    const verdict = folders.get(entry) ?? NO_VERDICT;
    return folderDoubt !== "" && stateOf(verdict) === "unused" ? unknown(folderDoubt) : verdict;
  };
}
