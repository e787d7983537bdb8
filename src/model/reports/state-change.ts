/**
 * The history of the cluster: the changes that each server records while it applies commands.
 * Consul has none.
 */
import { EXPIRES_AT } from "../kv.ts";
import {
  bool,
  bytes,
  described,
  extension,
  int,
  list,
  nullableTime,
  omitEmpty,
  pointer,
  struct,
  text,
  time,
  uint64,
  type Static,
  type TSchema,
} from "../schema/schema.ts";

export const CHANGE_KINDS = [
  "node",
  "service",
  "check",
  "key",
  "session",
  "leader",
  "snapshot",
  "config-entry",
  "intention",
  "acl",
  "query",
] as const;
export type ChangeKind = (typeof CHANGE_KINDS)[number];

const optional = <T extends TSchema>(field: T): T => extension(omitEmpty(field));

const ChangeAuthor = struct("ChangeAuthor", {
  AccessorID: text({
    description: "The accessor ID of the token that made the change. Empty if ACLs are disabled.",
  }),
  Description: text({
    description: "The token's description at the time of the change.",
  }),
  Source: text({
    description: "The node name or address of the agent that sent the request, if known.",
  }),
  IsCallerUnknown: optional(
    bool({
      description:
        "True if an agent wrote the change with this token, but another caller or the agent itself may have caused it. In that case, the token doesn't identify the author.",
    }),
  ),
});

const PreviousValue = struct("PreviousValue", {
  Index: int({ description: "The record's `ModifyIndex` before the change." }),
  Flags: uint64({ description: "The key's flags before the change." }),
  Value: bytes({
    description:
      "The previous value, Base64-encoded. For config entries, intentions, prepared queries, policies, roles and binding rules, this is the whole entry as JSON. For tokens, it includes only the policies and roles. A query's token is always `<hidden>`.",
  }),
  ExpiresAt: EXPIRES_AT,
});

export const StateChange = struct("StateChange", {
  Index: int({
    description:
      "The Raft index of the request that made the change. All changes from a request share the same index.",
  }),
  Time: nullableTime({
    description: "The time of the request, or null if unknown.",
  }),
  Kind: text<ChangeKind>({
    description:
      "What changed: `node`, `service`, `check`, `key`, `session`, `leader`, `snapshot`, `config-entry`, `intention`, `acl` or `query`.",
  }),
  Action: text({
    description:
      "What happened: `created`, `changed` or `deleted`; `elected` for a leader, and `restored` for a snapshot.",
  }),
  Name: text({
    description:
      "The name of the changed record, as `KIND/NAME` for config entries and ACL records. If the row represents several changes, this is the common prefix of their names.",
  }),
  ID: optional(
    text({ description: "The ID of the changed policy, role, binding rule or prepared query." }),
  ),
  Node: omitEmpty(
    text({ description: "The name of the node that the changed record belongs to." }),
  ),
  Service: omitEmpty(
    text({ description: "The name of the service that the changed instance or check belongs to." }),
  ),
  ServiceID: omitEmpty(
    text({
      description:
        "The ID of the changed instance, or of the instance that the changed check tests.",
    }),
  ),
  CheckID: omitEmpty(text({ description: "The ID of the check that changed." })),
  Before: omitEmpty(
    text({
      description:
        "A check's status before the change, or an instance's status when it was deleted.",
    }),
  ),
  Status: omitEmpty(
    text({
      description:
        "A check's status after the change, or an instance's status when it was created.",
    }),
  ),
  Output: omitEmpty(
    text({
      description:
        "The beginning of a check's output or notes. For intentions, lists the sources that changed.",
    }),
  ),
  Count: omitEmpty(
    int({
      description: "The number of changes that this row represents. Omitted for a single change.",
    }),
  ),
  IsRecursive: optional(
    bool({ description: "True if this row's keys were removed by a recursive delete." }),
  ),
  Author: described(
    "Who made the change. Omitted if the author is unknown or you don't have permission to see it.",
    optional(pointer(ChangeAuthor)),
  ),
  Previous: described(
    "The record's value before the change. Included only with the `values` parameter.",
    optional(pointer(PreviousValue)),
  ),
  Withheld: optional(
    text<"" | "permission" | "newer-policy" | "not-kept">({
      description:
        "Why `Previous` is omitted: `permission` if you don't have write access to the record, `newer-policy` if that access comes from a policy that was created or edited after the change, or `not-kept` if the value isn't in the history.",
    }),
  ),
});
export type StateChange = Static<typeof StateChange>;

const HistoryGap = struct("HistoryGap", {
  FromIndex: int({ description: "The first Raft index whose changes may be missing." }),
  ToIndex: int({ description: "The last Raft index whose changes may be missing." }),
  From: nullableTime({
    description: "When the gap starts, or null if unknown.",
  }),
  To: nullableTime({ description: "When the gap ends, or null if unknown." }),
  Kinds: omitEmpty(
    list(text<ChangeKind>(), {
      description: "The kinds of changes that may be missing, such as `key`.",
    }),
  ),
  Reason: text({ description: "Why the server has no record of these changes." }),
});
export type HistoryGap = Static<typeof HistoryGap>;

const OmittedKeys = struct("OmittedKeys", {
  Index: int({ description: "The Raft index of the request that changed these keys." }),
  Reason: text<"excluded" | "permission">({
    description:
      "Why the keys aren't listed: `excluded` if they're under one of the `history.exclude_prefixes`, or `permission` if you can't read them. `permission` is reported only with the `request` parameter, and only if you can see another change of that request.",
  }),
  Prefix: text({ description: "The excluded prefix. Empty for `permission`." }),
  Count: int({
    description: "The number of keys. It can include keys outside of the `prefix` parameter.",
  }),
  Action: text({ description: "`deleted` if the request deleted any of them, or else `changed`." }),
});
export type OmittedKeys = Static<typeof OmittedKeys>;

export const HISTORY_PAGE = {
  Server: text({
    description:
      "The name of the server that recorded these changes. Empty if that server keeps no history.",
  }),
  Since: time({ description: "When this server's history begins." }),
  Gaps: list(HistoryGap, {
    description:
      "The ranges in which changes may be missing: the time before the history starts, and the gaps within this page.",
  }),
  Changes: list(StateChange, {
    description: "The matching changes, newest first.",
  }),
  Omitted: list(OmittedKeys, {
    description:
      "The keys that the requests on this page changed, but that `Changes` doesn't list. A request that changed only excluded keys appears only if it was a recursive delete or deleted several keys. Null if the server doesn't count them.",
  }),
  Next: text({
    description:
      "Pass this value as the `before` parameter to get the next page. Empty on the last page.",
  }),
};
export const HistoryPage = struct("HistoryPage", HISTORY_PAGE);
export type HistoryPage = Static<typeof HistoryPage>;

export const HISTORY_PAGE_ROWS_MAX = 1000;

/** Selects changes. A zero value selects all. */
export const HISTORY_FILTER = {
  Kinds: list(text<ChangeKind>()),
  Prefix: text(),
  Service: text(),
  Author: text(),
  SinceMs: int(),
  UntilMs: int(),
  After: int(),
  Request: int(),
  HasValues: bool(),
  /**
   * The number of rows on a page, from 1 to `HISTORY_PAGE_ROWS_MAX`. A value outside this range
   * counts as the nearest end.
   */
  Limit: int(),
  Before: text(),
};
export type HistoryFilter = {
  readonly [K in keyof typeof HISTORY_FILTER]: Static<(typeof HISTORY_FILTER)[K]>;
};

export const HistoryPurge = struct("HistoryPurge", {
  Purged: list(text(), {
    description: "The names of the servers that have deleted their history.",
  }),
  Missing: list(text(), {
    description: "The names of the servers that didn't confirm and may still have their history.",
  }),
});
export type HistoryPurge = Static<typeof HistoryPurge>;
