/** Who uses a service, a key or a token (`rollcall usage`, `/v1/usage`). Consul records no usage. */
import { bool, int, list, nullableTime, struct, text, time, type Static } from "./schema.ts";

export const DAY_MS = 86_400_000;
/** The servers keep the details of a use for this many days. */
export const USAGE_DAYS = 90;

/** Returns the first two segments of a key: `app/config/` for `app/config/db/port`, and `app/port` for `app/port`. */
export function keyGroupOf(key: string): string {
  const end = key.indexOf("/", key.indexOf("/") + 1);
  return end === -1 ? key : key.slice(0, end + 1);
}

export type UsageKind = "service" | "key" | "token" | "policy";

/** `Name` is that of the record for a `UsageKind`, and a prefix of keys for `list`. Only `list` has `Kinds`. */
export const UsageRequest = struct(
  "UsageRequest",
  {
    Datacenter: text(),
    Question: text<UsageKind | "list" | "graph">(),
    Name: text(),
    Kinds: list(text<UsageKind>()),
    PeriodMs: int(),
  },
  { Token: text() },
);
export type UsageRequest = Static<typeof UsageRequest>;

const UsageVerdict = struct("UsageVerdict", {
  Kind: text<UsageKind>({ description: "`service`, `key`, `token` or `policy`" }),
  Name: text({
    description:
      "The name of a service, the accessor ID of a token, the ID of a policy, or the first two segments of keys, such as `app/config/`",
  }),
  Description: text({ description: "The description of a token, or the name of a policy" }),
  Verdict: text<"used" | "unused" | "unknown">({
    description: "`used` or `unused` in the period, or `unknown` if a use may be missing",
  }),
  Reason: text({ description: "Why the verdict is `unknown`; otherwise empty" }),
  LastUse: nullableTime({
    description:
      "The last recorded use, to the minute. It can be before the period. Null if there is none",
  }),
  LastNode: text({ description: "The `Node` of the last use" }),
});
export type UsageVerdict = Static<typeof UsageVerdict>;

const Use = struct("Use", {
  Kind: text<"service" | "key" | "query" | "">({
    description: "`service`, `key` or `query`; empty for the calls that concern none of these",
  }),
  Name: text({
    description:
      "The service, the prepared query, or the first two segments of the keys. `(others)` if rows were merged, `(hidden)` without read permission",
  }),
  IsPrefix: bool({ description: "Whether the call has read all keys that start with `Name`" }),
  Node: text({
    description:
      "The node that has made the call, or its IP address if no single agent has that address. `(many)` if rows were merged, `(unknown)` if no server has noted it, `(hidden)` without `node:read`",
  }),
  AccessorID: text({
    description:
      "The token of the call. Empty if ACLs are disabled, `(many)` if deleted tokens were merged, `(hidden)` without `acl:read`",
  }),
  TokenDescription: text({ description: "The description of that token, or `(deleted)`" }),
  Via: text<"DNS" | "API">({
    description: "`DNS` if the server has recognized the last call as a DNS query, otherwise `API`",
  }),
  LastUse: time({ description: "The time of the last call, to the minute" }),
  IsWatching: bool({ description: "Whether a blocking query or a subscription waits right now" }),
  DaysUsed: int({ description: "The number of days (UTC) with a call, at most `PeriodDays`" }),
});
export type Use = Static<typeof Use>;

const UsageEdge = struct("UsageEdge", {
  FromKind: text<"service" | "node">({
    description:
      "`service` if the token has the identity of one service, or the node runs one service. Otherwise `node`",
  }),
  From: text({ description: "The service or node that has made the lookups, as `Node` of a use" }),
  To: text({ description: "The service that was looked up" }),
  LastUse: time({ description: "The time of the last lookup, to the minute" }),
  IsWatching: bool({ description: "Whether a blocking query or a subscription waits right now" }),
  DaysUsed: int({ description: "The number of days (UTC) with a lookup, at most `PeriodDays`" }),
});
export type UsageEdge = Static<typeof UsageEdge>;

export const UsageReport = struct("UsageReport", {
  Verdicts: list(UsageVerdict, {
    description:
      "One for the record in the path, one for each record of a list, none for the graph",
  }),
  Uses: list(Use, {
    description: "The uses of the record in the path during the period, latest first",
  }),
  Edges: list(UsageEdge, { description: "The edges of the graph during the period" }),
  Now: time({ description: "The end of the period, by the clock of the server" }),
  PeriodDays: int({ description: "The length of the period in days, rounded up" }),
  RecordedSince: time({ description: "The time at which the first server has begun to record" }),
  Servers: list(text(), { description: "The servers whose records are in this report" }),
  ServerCount: int({ description: "The number of servers in the datacenter" }),
  Gaps: list(text(), {
    description: "The reasons why uses in the period may be missing. With one, nothing is `unused`",
  }),
});
export type UsageReport = Static<typeof UsageReport>;

/**
 * A call between servers. `Table` has the sender's runs (server/usage/table-text.ts), and in a hand-over also its rows. The reply is
 * a table with the rows that `Question` needs: none for "", and all for `copy`.
 */
export const UsageExchange = struct(
  "UsageExchange",
  { Datacenter: text(), Question: text(), Name: text(), Table: text() },
  { Token: text() },
);
export type UsageExchange = Static<typeof UsageExchange>;
