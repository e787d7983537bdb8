/** System metadata: the marks by which servers record the features that their cluster uses. */
import { int, pointer, struct, text, type Static } from "./schema/schema.ts";

export const SYSTEM_METADATA = {
  /** The key whose value is `config-entry` once intentions are `service-intentions` entries. */
  intentionFormat: "intention-format",
  virtualIps: "virtual-ips",
  gatewayVirtualIps: "virtual-ips-term-gateway",
  /** A secret that the servers of this datacenter accept as a management token. */
  managementToken: "server-management-token",
  /** The ID of the cluster in which this state began. Only Rollcall reads it. */
  firstClusterId: "first-cluster-id",
  /** The start of the keys that have the `SourceIdentity` of each source of a replication. */
  sourcePrefix: "replication-source-",
  /** The start of the keys that record purges of past values. Only Rollcall reads them. */
  purgePrefix: "history-purge-",
  /** The start of the keys that mark the secrets of deleted tokens. Only Rollcall reads them. */
  markPrefix: "deleted-initial-token-",
  /** The name of the backup from which the cluster was created. Only Rollcall reads it. */
  origin: "created-from-backup",
} as const;

/** The value of a deleted token's mark that newer marks can displace. */
export const TEMPORARY_MARK = "temporary";

export const SystemMetadataEntry = struct("SystemMetadataEntry", {
  Key: text(),
  Value: text(),
  CreateIndex: int(),
  ModifyIndex: int(),
});
export type SystemMetadataEntry = Static<typeof SystemMetadataEntry>;

/** Body of log command 31. */
export const SystemMetadataRequest = struct(
  "SystemMetadataRequest",
  { Datacenter: text(), Op: text<"upsert" | "delete">(), Entry: pointer(SystemMetadataEntry) },
  { Token: text() },
);
export type SystemMetadataRequest = Static<typeof SystemMetadataRequest>;
