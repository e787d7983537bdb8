/** Autopilot configuration and server health (Consul HTTP API, "Operator: Autopilot"). */
import { RAFT_INDEXES } from "./schema/common-meanings.ts";
import { bool, duration, int, stored, struct, text, uint64, type Static } from "./schema/schema.ts";
import { MILLISECOND, SECOND } from "../encoding/go/index.ts";

export const AutopilotConfig = stored(
  struct("AutopilotConfiguration", {
    CleanupDeadServers: bool({
      description:
        "If true (the default), the leader removes failed servers from the Raft configuration, as long as enough voters remain.",
    }),
    LastContactThreshold: duration({
      output: "string",
      description:
        "How late the leader's heartbeat can be before a server is considered unhealthy. Default: `200ms`.",
    }),
    MaxTrailingLogs: uint64({
      description:
        "The number of log entries a server can lag behind the leader before it's considered unhealthy. Default: 250.",
    }),
    MinQuorum: uint64({
      description:
        "The minimum number of voters to keep when removing failed ones. If 0 (the default), the minimum is 3, unless the removal is needed for another server to leave.",
    }),
    ServerStabilizationTime: duration({
      output: "string",
      description:
        "How long a new server must be healthy before it becomes a voter. Default: `10s`.",
    }),
    RedundancyZoneTag: text({
      description: "Stored but unused, because Rollcall has no redundancy zones.",
    }),
    DisableUpgradeMigration: bool({
      description:
        "Stored but unused, because Rollcall doesn't replace servers automatically during upgrades.",
    }),
    UpgradeVersionTag: text({
      description:
        "Stored but unused, because Rollcall doesn't replace servers automatically during upgrades.",
    }),
    ...RAFT_INDEXES,
  }),
);
export type AutopilotConfig = Static<typeof AutopilotConfig>;

/**
 * Body of log command 9. `CAS` requires that the current configuration has the ModifyIndex of
 * `Config`.
 */
export const AutopilotRequest = struct(
  "AutopilotSetConfigRequest",
  { Datacenter: text(), Config: AutopilotConfig, CAS: bool() },
  { Token: text() },
);
export type AutopilotRequest = Static<typeof AutopilotRequest>;

/** The state of a server, measured against its storage quota. */
export const StorageUsage = struct("StorageUsage", {
  SizeBytes: int({
    description: "The estimated in-memory size of the cluster's data on the leader, in bytes.",
  }),
  QuotaBytes: int({
    description:
      "The size at which the leader starts rejecting new data, in bytes. Set by `limits.storage_max_bytes`.",
  }),
});
export type StorageUsage = Static<typeof StorageUsage>;

/**
 * The share of the memory limit that is the default storage quota. A restore holds two states, and
 * requests and garbage need memory too.
 */
const MEMORY_SHARE = 1 / 4;
/** The part of the storage quota that is not the reserve. */
export const DATA_SHARE = 0.9;
/** The gossip tag with the storage quota of a server, in bytes. */
export const QUOTA_TAG = "quota";

/**
 * Returns the storage quota in bytes: the configured one, or a share of the memory limit.
 *
 * @param configuredBytes `limits.storage_max_bytes`; 0 for the default
 */
export const quotaOf = (configuredBytes: number, memoryLimitBytes: number): number =>
  configuredBytes || Math.floor(MEMORY_SHARE * memoryLimitBytes);

/** Returns whether 80 % of the quota are in use. Consul servers have no quota. */
export const isNearlyFull = ({ SizeBytes, QuotaBytes }: StorageUsage): boolean =>
  QuotaBytes > 0 && SizeBytes >= 0.8 * QuotaBytes;

export const DEFAULT_AUTOPILOT: AutopilotConfig = {
  CleanupDeadServers: true,
  LastContactThreshold: 200 * MILLISECOND,
  MaxTrailingLogs: 250n,
  MinQuorum: 0n,
  ServerStabilizationTime: 10 * SECOND,
  RedundancyZoneTag: "",
  DisableUpgradeMigration: false,
  UpgradeVersionTag: "",
  CreateIndex: 0,
  ModifyIndex: 0,
};

/** State of a server from Raft and gossip. */
export interface ServerState {
  readonly ID: string;
  readonly Name: string;
  /** The server's RPC address, as `host:port`. */
  readonly Address: string;
  /** The server's status in the gossip pool: alive, failed or left. */
  readonly SerfStatus: string;
  readonly Version: string;
  readonly Leader: boolean;
  readonly Voter: boolean;
  /**
   * Whether the server is configured not to vote. It can still be a voter, until autopilot has
   * demoted it.
   */
  readonly ReadReplica: boolean;
  readonly RaftProtocol: string;
  readonly LastContactMs: number;
  readonly LastTerm: number;
  readonly LastIndex: number;
  readonly Healthy: boolean;
  /**
   * What is wrong with the server's copy of the state: `behind`, `stalled`, `damaged`, or
   * `different` if it cannot repair its state. It is empty if the server is current, or reports no
   * condition.
   */
  readonly Condition: string;
  /** A text that explains why the server has its `Condition`. */
  readonly Reason: string;
  /** When the server's health last changed, in milliseconds since 1970. */
  readonly StableSinceMs: number;
}

/** A server with the metadata of its node. */
export interface ServerWithMeta extends ServerState {
  readonly Meta: Readonly<Record<string, string>>;
}

/** The servers in the Raft configuration. */
export interface RaftMembers {
  readonly Servers: readonly Pick<
    ServerState,
    "ID" | "Name" | "Address" | "Leader" | "Voter" | "RaftProtocol" | "LastIndex"
  >[];
  /** Index of the log entry with this configuration. */
  readonly Index: number;
}

/** Returns how many more servers can fail before the cluster loses its quorum. */
export function failureTolerance(servers: readonly ServerState[]): number {
  const voters = servers.filter(({ Voter }) => Voter);
  const quorum = Math.floor(voters.length / 2) + 1;
  return Math.max(0, voters.filter(({ Healthy }) => Healthy).length - quorum);
}
