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
      "The kind of record that the verdict is about: `service`, `key`, `token` or `policy`.",
  }),
  Name: text({
    description:
      "The name of a service, the accessor ID of a token, the ID of a policy, or the first two segments of keys, such as `app/config/`. The servers record the uses of all keys with the same first two segments together.",
  }),
  Description: text({
    description:
      "The description of the token, or the name of the policy. It is empty for services and keys.",
  }),
  Verdict: text<"used" | "unused" | "unknown">({
    description:
      "`used` if the servers have recorded a use during the period. Without such a use, it is `unused` if the servers cannot have missed one, and otherwise `unknown`.",
  }),
  Reason: text({
    description:
      "A sentence that says why the verdict is `unknown`. It is empty for the other verdicts.",
  }),
  LastUse: nullableTime({
    description:
      "The time of the last recorded use, to the minute. It can be before the period. It is null if the servers have recorded no use.",
  }),
  LastNode: text({
    description:
      "The node from which the last use came, in the form of the field `Node` of a use. It is empty if the servers have recorded no use.",
  }),
});
export type UsageVerdict = Static<typeof UsageVerdict>;

const Use = struct("Use", {
  Kind: text<"service" | "key" | "query" | "">({
    description:
      "What the calls were about: a `service`, a `key` or a prepared `query`. It is empty for all other calls, and if `Name` is hidden.",
  }),
  Name: text({
    description:
      "The name of the service or prepared query, or the first two segments of the keys, such as `app/config/`. It is `(others)` if a server has merged several names to save memory, and `(hidden)` if your token may not read the record.",
  }),
  IsPrefix: bool({
    description:
      "True if the calls were about all keys that start with `Name`, as a read with `?recurse` is.",
  }),
  Node: text({
    description:
      "The node whose agent sent the calls, or the IP address of the sender if no single agent has that address. It is `(many)` if a server has merged several nodes to save memory, `(unknown)` if no server has recorded the node, and `(hidden)` if your token lacks `node:read` for it.",
  }),
  AccessorID: text({
    description:
      "The accessor ID of the token with which the calls were made. It is empty if ACLs are disabled, `(many)` if a server has merged the uses of several deleted tokens, and `(hidden)` if your token lacks `acl:read`.",
  }),
  TokenDescription: text({
    description:
      "The description of the token in `AccessorID`, or `(deleted)` if that token no longer exists. It is empty if `AccessorID` names no single token.",
  }),
  Via: text<"DNS" | "API">({
    description:
      "`DNS` if the server has recognized the last call as a DNS query, and otherwise `API`.",
  }),
  LastUse: time({ description: "The time of the last of these calls, to the minute." }),
  IsWatching: bool({
    description:
      "True if the caller waits for changes right now, with a blocking query or a subscription.",
  }),
  DaysUsed: int({
    description:
      "On how many days (UTC) of the period there was at least one such call. It is at most `PeriodDays`.",
  }),
});
export type Use = Static<typeof Use>;

const UsageEdge = struct("UsageEdge", {
  FromKind: text<"service" | "node">({
    description:
      "`service` if the servers can tell which service made the lookups, because their token has the identity of exactly one service, or their node runs exactly one service. It is `node` if the servers cannot tell, or if your token may not read these records.",
  }),
  From: text({
    description:
      "The name of the service or node that made the lookups. A node has the form of the field `Node` of a use, so it can also be an IP address or `(hidden)`.",
  }),
  To: text({ description: "The name of the service that was looked up." }),
  LastUse: time({ description: "The time of the last lookup, to the minute." }),
  IsWatching: bool({
    description:
      "True if the caller waits for changes right now, with a blocking query or a subscription.",
  }),
  DaysUsed: int({
    description:
      "On how many days (UTC) of the period there was at least one lookup. It is at most `PeriodDays`.",
  }),
});
export type UsageEdge = Static<typeof UsageEdge>;

export const UsageReport = struct("UsageReport", {
  Verdicts: list(UsageVerdict, {
    description:
      "Says whether records are in use. A report on one service, key, token or policy has one verdict, `/v1/usage/list` has a verdict for each record, and `/v1/usage/graph` has none.",
  }),
  Uses: list(Use, {
    description:
      "The nodes and tokens that have used the service, key, token or policy during the period, with the latest use first. One item sums up the calls with the same node, token and name. It is empty for `/v1/usage/list` and `/v1/usage/graph`.",
  }),
  Edges: list(UsageEdge, {
    description:
      "For `/v1/usage/graph`, one item for each pair of a caller and a service that it has looked up during the period. It is empty for the other endpoints.",
  }),
  Now: time({
    description:
      "The time of the report, by the clock of the server. The period that `since` selects ends at this time.",
  }),
  PeriodDays: int({
    description: "The length of the period that `since` selects, in days, rounded up.",
  }),
  RecordedSince: time({
    description:
      "The time at which the first server began to record uses. Earlier uses are not known.",
  }),
  Servers: list(text(), {
    description:
      "The names of the servers that have contributed their records to this report. A name is `(hidden)` if your token lacks `node:read` for it.",
  }),
  ServerCount: int({
    description:
      "The number of servers in the datacenter. If `Servers` has fewer names, the records of the other servers are missing.",
  }),
  Gaps: list(text(), {
    description:
      "Sentences that say why uses during the period may be missing, for example because a server did not answer. Unless this list is empty, no verdict is `unused`.",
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
