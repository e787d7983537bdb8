/**
 * The history of the cluster: the changes that each server records while it applies commands.
 * Consul has none.
 */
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
] as const;
export type ChangeKind = (typeof CHANGE_KINDS)[number];

const optional = <T extends TSchema>(field: T): T => extension(omitEmpty(field));

const ChangeAuthor = struct("ChangeAuthor", {
  AccessorID: text({
    description:
      "The accessor ID of the token that made the change. It is empty if ACLs are disabled.",
  }),
  Description: text({
    description: "The description that the token had at the time of the change.",
  }),
  Source: text({
    description: "The node name or address of the agent that sent the request, if it is known.",
  }),
  IsCallerUnknown: optional(
    bool({
      description:
        "True if an agent wrote the change with this token, but another caller or the agent itself can have caused the change. The token is then not the author.",
    }),
  ),
});

const PreviousValue = struct("PreviousValue", {
  Index: int({ description: "The `ModifyIndex` that the record had before the change." }),
  Flags: uint64({ description: "The flags that the key had before the change." }),
  Value: bytes({
    description:
      "The value before the change, in Base64. For a config entry or an intention, it is the JSON of the whole entry, and likewise for a policy, a role or a binding rule. For a token, it has only the policies and roles.",
  }),
});

export const StateChange = struct("StateChange", {
  Index: int({
    description:
      "The Raft index of the request that made the change. All changes of one request have the same index.",
  }),
  Time: nullableTime({
    description: "The time of the request, or null if the server does not know it.",
  }),
  Kind: text<ChangeKind>({
    description:
      "What has changed: `node`, `service`, `check`, `key`, `session`, `leader`, `snapshot`, `config-entry`, `intention` or `acl`.",
  }),
  Action: text({
    description:
      "What happened: `created`, `changed` or `deleted`; `elected` for a leader, and `restored` for a snapshot.",
  }),
  Name: text({
    description:
      "The name of the changed record, as `KIND/NAME` for config entries and ACL records. If the row stands for several changes, it is the common prefix of their names.",
  }),
  ID: optional(text({ description: "The ID of the changed policy, role or binding rule." })),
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
  CheckID: omitEmpty(text({ description: "The ID of the check that has changed." })),
  Before: omitEmpty(
    text({
      description:
        "The status that a check had before the change, or that an instance had when it was deleted.",
    }),
  ),
  Status: omitEmpty(
    text({
      description: "The status of a check after the change, or of an instance when it was created.",
    }),
  ),
  Output: omitEmpty(
    text({
      description:
        "The start of the output or notes of a check. For intentions, it lists the sources that have changed.",
    }),
  ),
  Count: omitEmpty(
    int({
      description:
        "The number of changes that this row stands for. It is absent for a single change.",
    }),
  ),
  IsRecursive: optional(
    bool({ description: "True if a recursive delete removed the key, or the keys, of this row." }),
  ),
  Author: described(
    "The author of the change. The field is absent if the author is not known, or if the caller may not see the author.",
    optional(pointer(ChangeAuthor)),
  ),
  Previous: described(
    "The value of the record before the change. It is present only with the parameter `values`.",
    optional(pointer(PreviousValue)),
  ),
  Withheld: optional(
    text<"" | "permission" | "not-kept">({
      description:
        "Why `Previous` is absent: `permission` if the caller may not write the record, or `not-kept` if the history does not have the value.",
    }),
  ),
});
export type StateChange = Static<typeof StateChange>;

const HistoryGap = struct("HistoryGap", {
  FromIndex: int({ description: "The first Raft index whose changes can be missing." }),
  ToIndex: int({ description: "The last Raft index whose changes can be missing." }),
  From: nullableTime({
    description: "The time at which the gap starts, or null if it is not known.",
  }),
  To: nullableTime({ description: "The time at which the gap ends, or null if it is not known." }),
  Kinds: omitEmpty(
    list(text<ChangeKind>(), {
      description: "The kinds of changes that can be missing, such as `key`.",
    }),
  ),
  Reason: text({ description: "Why the server has no record of these changes." }),
});
export type HistoryGap = Static<typeof HistoryGap>;

export const HISTORY_PAGE = {
  Server: text({
    description:
      "The name of the server that recorded these changes. It is empty if that server keeps no history.",
  }),
  Since: time({ description: "The time at which the history of this server starts." }),
  Gaps: list(HistoryGap, {
    description:
      "The ranges in which changes can be missing: the time before the history starts, and the gaps within this page.",
  }),
  Changes: list(StateChange, {
    description: "The changes that match the parameters, the newest first.",
  }),
  Next: text({
    description:
      "Pass this text as the parameter `before` to get the next page. It is empty on the last page.",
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
    description: "The names of the servers that did not confirm, and may still have their history.",
  }),
});
export type HistoryPurge = Static<typeof HistoryPurge>;
