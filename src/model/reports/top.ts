/** The callers that cause the most load (`rollcall top`). */
import { RollcallError } from "../../errors/index.ts";
import { bool, described, int, list, map, struct, text, type Static } from "../schema/schema.ts";

const GROUPS = ["source", "token", "method", "subject"];
const DURATION_MAX_MS = 60_000;
/** The number of reply bytes that weigh as much as one call when rows are sorted by load. */
const CALL_WEIGHT_BYTES = 4096;
const ROWS_MAX = 50;

/**
 * A request to count the calls that arrive during `WaitMs`. `Source` selects the calls of one IP
 * address. `limits.rpc_client_timeout` does not apply to a call with `WaitMs`.
 */
export const TopRequest = struct(
  "TopRequest",
  { Datacenter: text(), By: text(), Source: text(), WaitMs: int(), Forwarded: bool() },
  { Token: text() },
);
export type TopRequest = Static<typeof TopRequest>;
export type TopQuery = Pick<TopRequest, "By" | "Source" | "WaitMs">;

const COUNTS = {
  Calls: int({
    description: "The number of replies during the recording, including errors and stream events.",
  }),
  Blocking: int({
    description: "How many of the `Calls` were blocking query replies or stream events.",
  }),
  Bytes: int({ description: "The total size of the replies, in bytes." }),
  Errors: int({
    description: "The number of failed calls. Reading a nonexistent record isn't an error.",
  }),
};
const TopCounts = struct("TopCounts", COUNTS);
export type TopCounts = Static<typeof TopCounts>;
export const NO_CALLS: TopCounts = { Calls: 0, Blocking: 0, Bytes: 0, Errors: 0 };

/**
 * The counts of one group of calls. `Description` is the node of an address, or the description of
 * a token. Only servers know it.
 */
const TopRow = struct("TopRow", {
  Name: text({
    description:
      "The source address, token, method or subject that this row groups calls by, depending on the `by` parameter.",
  }),
  Description: text({
    description: "The source address's node name or the token's description. Empty if unknown.",
  }),
  ...COUNTS,
});
export type TopRow = Static<typeof TopRow>;

export const Top = struct("Top", {
  DurationMs: int({
    description:
      "The length of the recording, in milliseconds. All counts are totals over this period.",
  }),
  Rows: list(TopRow, {
    description:
      "The 50 groups of calls that caused the most load, heaviest first. Each call is weighted the same as 4,096 bytes of replies.",
  }),
  Total: described(
    "Totals for all recorded calls, including those not shown in a row but excluding `BetweenServers`.",
    TopCounts,
  ),
  BetweenServers: described(
    "Totals for server-to-server calls, such as forwarded requests. These don't appear in any row.",
    TopCounts,
  ),
  MaxMissedCalls: int({
    description:
      "The maximum number of calls that could be missing from a row, because the recording tracks a limited number of groups. The totals are exact.",
  }),
  Agents: list(text(), { description: "The names of the agents whose calls were recorded." }),
  Missing: map(text(), {
    description: "The servers that didn't record and why, keyed by name.",
  }),
});
export type Top = Static<typeof Top>;

/**
 * Checks the parameters of a query for the most frequent calls.
 *
 * @throws {RollcallError} `request/bad`
 */
export function checkTopQuery({ By, WaitMs }: TopQuery): void {
  const fail = (text: string) => new RollcallError("request/bad", text);
  if (!GROUPS.includes(By)) throw fail(`Invalid by: use one of ${GROUPS.join(", ")}`);
  if (!(WaitMs > 0 && WaitMs <= DURATION_MAX_MS)) throw fail("Invalid duration: use 1ms to 60s");
}

export const weightOf = ({ Calls, Bytes }: TopCounts): number => Calls + Bytes / CALL_WEIGHT_BYTES;

export const sumCounts = (all: readonly TopCounts[]): TopCounts => ({
  Calls: all.reduce((sum, { Calls }) => sum + Calls, 0),
  Blocking: all.reduce((sum, { Blocking }) => sum + Blocking, 0),
  Bytes: all.reduce((sum, { Bytes }) => sum + Bytes, 0),
  Errors: all.reduce((sum, { Errors }) => sum + Errors, 0),
});

/** Adds up the rows with equal names, and returns the heaviest. */
export function leadingRows(rows: readonly TopRow[]): TopRow[] {
  const byName = new Map<string, TopRow>();
  for (const row of rows) {
    byName.set(row.Name, { ...row, ...sumCounts([row, byName.get(row.Name) ?? NO_CALLS]) });
  }
  return [...byName.values()].sort((a, b) => weightOf(b) - weightOf(a)).slice(0, ROWS_MAX);
}
