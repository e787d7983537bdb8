/** The progress of a purge, which erases the past values of keys. Consul has no purge. */
import { int, list, struct, text, type Static } from "../schema/schema.ts";

export const ServerPurge = struct("ServerPurge", {
  Name: text({ description: "The server's node name, or its ID if the name is unknown." }),
  Status: text<"purged" | "purging" | "failed">({
    description:
      "`purged` if the server has erased the values, `purging` if it's still working, or `failed` if it's unreachable, has left the cluster, or has reported an error. A server that has failed purges once it can.",
  }),
  Error: text({ description: "Why the server has failed. Empty otherwise." }),
  Copies: list(text(), {
    description:
      "The paths and URLs of this server's backups that may still have the values. Listed once the server has purged.",
  }),
});
export type ServerPurge = Static<typeof ServerPurge>;

export const PurgeStatus = struct("PurgeStatus", {
  Index: int({
    description: "The Raft index of the purge. It erases the values that were replaced before it.",
  }),
  Servers: list(ServerPurge, {
    description: "The servers. The purge is complete once all of them have the status `purged`.",
  }),
  CurrentKeyCount: int({
    description: "The number of matching keys that exist. A purge doesn't erase current values.",
  }),
  OtherDatacenters: list(text(), {
    description:
      "The other known datacenters. Each one that has a replicated copy of the keys needs its own purge.",
  }),
});
export type PurgeStatus = Static<typeof PurgeStatus>;
