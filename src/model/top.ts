/** The callers that cause the most load (`rollcall top`). */
import { RollcallError } from "../errors/index.ts";
import { bool, int, list, map, struct, text, type Static } from "./schema.ts";

const GROUPS = ["source", "token", "method", "subject"];
const DURATION_MAX_MS = 60_000;
/** In the order of rows, a call weighs as much as this many bytes of replies. */
const CALL_WEIGHT_BYTES = 4096;
const ROWS_MAX = 50;

/** `Source` selects the calls of one IP address. `limits.rpc_client_timeout` does not apply to a call with `WaitMs`, the duration. */
export const TopRequest = struct(
  "TopRequest",
  { Datacenter: text(), By: text(), Source: text(), WaitMs: int(), Forwarded: bool() },
  { Token: text() },
);
export type TopRequest = Static<typeof TopRequest>;
export type TopQuery = Pick<TopRequest, "By" | "Source" | "WaitMs">;

const COUNTS = {
  Calls: int({ description: "Replies, including errors and the events of streams" }),
  Blocking: int({ description: "Of these, blocking queries and events" }),
  Bytes: int({ description: "Size of the replies" }),
  Errors: int({ description: "Failed calls. A record that does not exist is no error" }),
};
const TopCounts = struct("TopCounts", COUNTS);
export type TopCounts = Static<typeof TopCounts>;
export const NO_CALLS: TopCounts = { Calls: 0, Blocking: 0, Bytes: 0, Errors: 0 };

/** `Description` is the node of an address, or that of a token. Only servers know it. */
const TopRow = struct("TopRow", { Name: text(), Description: text(), ...COUNTS });
export type TopRow = Static<typeof TopRow>;

export const Top = struct("Top", {
  DurationMs: int({ description: "All numbers are sums for this time" }),
  Rows: list(TopRow, { description: "The 50 heaviest. A call weighs as much as 4,096 bytes" }),
  Total: TopCounts,
  BetweenServers: TopCounts,
  MaxMissedCalls: int({ description: "A row can lack this weight. The totals are exact" }),
  Agents: list(text(), { description: "Names of the agents that have recorded" }),
  Missing: map(text(), { description: "Servers that have not recorded: the reason, by name" }),
});
export type Top = Static<typeof Top>;

/** @throws {RollcallError} `request/bad` */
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
