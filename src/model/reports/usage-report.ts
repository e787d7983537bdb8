/**
 * The nodes and tokens that use a service, a key or a token (`rollcall usage`, `/v1/usage`). Consul
 * records no usage.
 */
import {
  bool,
  int,
  list,
  nullableTime,
  struct,
  text,
  time,
  type Static,
} from "../schema/schema.ts";

export const DAY_MS = 86_400_000;
/** The servers keep the details of a use for this many days. */
export const USAGE_DAYS = 90;

/**
 * Returns the first two segments of a key: `app/config/` for `app/config/db/port`, and `app/port`
 * for `app/port`.
 */
export function keyGroupOf(key: string): string {
  const end = key.indexOf("/", key.indexOf("/") + 1);
  return end === -1 ? key : key.slice(0, end + 1);
}

export type UsageKind = "service" | "key" | "token" | "policy";

/**
 * A question about who uses a record. `Name` is the record's name for a `UsageKind`, and a prefix
 * of keys for `list`. Only `list` has `Kinds`.
 */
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
  Kind: text<UsageKind>({
    description:
      "The kind of record that the verdict applies to: `service`, `key`, `token` or `policy`.",
  }),
  Name: text({
    description:
      "A service name, token accessor ID, policy ID or two-segment key prefix, such as `app/config/`. Keys that share their first two segments are tracked together.",
  }),
  Description: text({
    description:
      "The description of the token, or the name of the policy. Empty for services and keys.",
  }),
  Verdict: text<"used" | "unused" | "unknown">({
    description:
      "`used` if the servers recorded any use during the period, `unused` if they recorded none and couldn't have missed any, and `unknown` otherwise.",
  }),
  Reason: text({
    description: "An explanation of an `unknown` verdict. Empty for other verdicts.",
  }),
  LastUse: nullableTime({
    description:
      "The time of the last recorded use, to the minute, which may predate the period. Null if no use was recorded.",
  }),
  LastNode: text({
    description:
      "The node that the last use came from, in the same format as `Node` in `Uses`. Empty if no use was recorded.",
  }),
});
export type UsageVerdict = Static<typeof UsageVerdict>;

const Use = struct("Use", {
  Kind: text<"service" | "key" | "query" | "listing" | "">({
    description:
      "What the calls accessed: a `service`, a `key`, a prepared `query` or a `listing` of services. Empty for all other calls, or if `Name` is hidden.",
  }),
  Name: text({
    description:
      "The name of the service or prepared query, or the first two segments of the keys, such as `app/config/`. For a listing, the node whose services were listed, or empty for all nodes. Shows `(others)` if a server merged several names to save memory, `(deleted)` if it merged short-lived names that no longer exist, and `(hidden)` if your token can't read the record.",
  }),
  IsPrefix: bool({
    description:
      "True if the calls covered all keys starting with `Name`, as in a `?recurse` read.",
  }),
  Node: text({
    description:
      "The node whose agent sent the calls, or the sender's IP address if no single agent has that address. Shows `(many)` if a server merged several nodes to save memory, `(unknown)` if no server recorded the node, and `(hidden)` if your token doesn't have `node:read` for it.",
  }),
  Service: text({
    description:
      "The service that made the calls, by the same rules as `FromKind` in `Edges`. Empty if the servers can't tell.",
  }),
  AccessorID: text({
    description:
      "The accessor ID of the token that made the calls. Empty if ACLs are disabled, `(many)` if a server merged usage from several deleted tokens, and `(hidden)` if your token doesn't have `acl:read`.",
  }),
  TokenDescription: text({
    description:
      "The description of the token in `AccessorID`, or `(deleted)` if that token no longer exists. Empty if `AccessorID` doesn't identify a single token.",
  }),
  Via: text<"DNS" | "API">({
    description: "`DNS` if the server recognized the last call as a DNS query, otherwise `API`.",
  }),
  LastUse: time({ description: "The time of the last of these calls, to the minute." }),
  IsWatching: bool({
    description:
      "True if the caller is currently watching for changes with a blocking query or a subscription.",
  }),
  DaysUsed: int({
    description:
      "The number of days (UTC) in the period with at least one of these calls, up to `PeriodDays`.",
  }),
});
export type Use = Static<typeof Use>;

const UsageEdge = struct("UsageEdge", {
  FromKind: text<"service" | "node">({
    description:
      "`service` if the servers can tell which service made the lookups, because their token may register only that service by name, or their node runs no other candidate. `node` if the servers can't tell or your token can't read these records.",
  }),
  From: text({
    description:
      "The name of the service or node that made the lookups. Nodes use the same format as `Node` in `Uses`, so this can also be an IP address or `(hidden)`.",
  }),
  To: text({ description: "The name of the service that was looked up." }),
  Via: text<"DNS" | "API">({
    description: "`DNS` if the server recognized the last lookup as a DNS query, otherwise `API`.",
  }),
  LastUse: time({ description: "The time of the last lookup, to the minute." }),
  IsWatching: bool({
    description:
      "True if the caller is currently watching for changes with a blocking query or a subscription.",
  }),
  DaysUsed: int({
    description:
      "The number of days (UTC) in the period with at least one lookup, up to `PeriodDays`.",
  }),
});
export type UsageEdge = Static<typeof UsageEdge>;

export const UsageReport = struct("UsageReport", {
  Verdicts: list(UsageVerdict, {
    description:
      "Whether each record is in use. A report on one service, key, token or policy has one verdict, `/v1/usage/list` has a verdict for each record, and `/v1/usage/graph` has none.",
  }),
  Uses: list(Use, {
    description:
      "The nodes and tokens that used the service, key, token or policy during the period, most recent first. Each item aggregates calls with the same node, token and name. For a service without lookups, the items are the listings that could have returned it. Empty for `/v1/usage/list` and `/v1/usage/graph`.",
  }),
  Edges: list(UsageEdge, {
    description:
      "For `/v1/usage/graph`, one item per caller and service it looked up during the period. Empty for other endpoints.",
  }),
  Now: time({
    description:
      "When the report was generated, according to the server's clock. The `since` period ends at this time.",
  }),
  PeriodDays: int({
    description: "The length of the `since` period, in days, rounded up.",
  }),
  RecordedSince: time({
    description: "When the first server started recording usage. Earlier usage is unknown.",
  }),
  Servers: list(text(), {
    description:
      "The names of the servers that contributed to this report. A name appears as `(hidden)` unless you have `node:read` for it.",
  }),
  ServerCount: int({
    description:
      "The number of servers in the datacenter. If `Servers` lists fewer, the remaining servers' records are missing.",
  }),
  Gaps: list(text(), {
    description:
      "Reasons that usage data may be incomplete for the period, such as an unresponsive server. A verdict can be `unused` only if this list is empty.",
  }),
});
export type UsageReport = Static<typeof UsageReport>;

/**
 * A call between servers. `Table` has the sender's runs (server/usage/table-text.ts), and in a
 * hand-over also its rows. The reply is a table with the rows that `Question` needs: none for "",
 * and all for `copy`.
 */
export const UsageExchange = struct(
  "UsageExchange",
  { Datacenter: text(), Question: text(), Name: text(), Table: text() },
  { Token: text() },
);
export type UsageExchange = Static<typeof UsageExchange>;
