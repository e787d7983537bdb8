/**
 * The facts that each server knows only about itself: its condition, its disk, its certificates,
 * and the calls that it has received for lost services and with expiring tokens.
 */
import { bool, described, int, list, struct, text, type Static } from "../schema/schema.ts";
import { BackupStatus } from "./backup-status.ts";
import { ReceiverState } from "./notifications.ts";

const Expiry = struct("CertificateExpiry", {
  Kind: text<"agent" | "agent-ca" | "mesh-root" | "mesh-signing">({
    description:
      "The certificate type: `agent` (the server's own certificate), `agent-ca` (a CA it trusts), or `mesh-root` or `mesh-signing` (the mesh CA).",
  }),
  Subject: text({ description: "The certificate's common name. Empty for mesh certificates." }),
  SecondsLeft: int({
    description: "Seconds until expiry, according to the server's clock. Negative once expired.",
  }),
  LifetimeSeconds: int({
    description: "Seconds for which the certificate was issued. 0 for mesh certificates.",
  }),
});

const LostService = struct("LostService", {
  Name: text({ description: "The name that the last instance was registered under." }),
  SecondsAgo: int({ description: "Seconds since the service lost its last instance." }),
});
export type LostService = Static<typeof LostService>;

const ExpiringToken = struct("ExpiringToken", {
  CreateIndex: int({ description: "The Raft index at which the token was created." }),
  AccessorID: text({
    description: "The token's accessor ID. Empty unless you have `acl:read`.",
  }),
  Description: text({
    description: "The token's description. Empty unless you have `acl:read`.",
  }),
  SecondsLeft: int({ description: "Seconds until the token expires. Negative once expired." }),
  LifetimeSeconds: int({
    description: "The time from the token's creation to its expiry, in seconds.",
  }),
});
export type ExpiringToken = Static<typeof ExpiringToken>;

/** Begins the names of the directories in `SetAside`. */
export const SET_ASIDE_PREFIX = "set-aside-";

export const ServerReport = struct("ServerReport", {
  Name: text({ description: "The server's node name." }),
  Address: text({ description: "The server's RPC address, as `host:port`." }),
  Error: text({
    description:
      "Why the server didn't report. If set, `Condition` and the fields after it are empty.",
  }),
  OtherLeader: text({
    description:
      "The address of the server's leader if that leader belongs to another cluster, in which case the server doesn't report. Otherwise empty.",
  }),
  Condition: text({ description: "One of `current`, `behind`, `stalled` or `damaged`." }),
  Reason: text({ description: "The cause of the condition. Empty if the server is current." }),
  StateSizeBytes: int({
    description: "The estimated in-memory size of the server's data, in bytes.",
  }),
  DiskFreeBytes: int({
    description: "Free space on the data directory's disk, in bytes, or -1 if unknown.",
  }),
  DataDir: text({
    description: "The data directory. Empty if the server keeps its data in memory.",
  }),
  SetAside: list(text(), {
    description: "The directories with the data of a cluster that the server started by mistake.",
  }),
  Backup: described(
    "The server's own backups. `Location` is empty if it takes none, as when the leader uploads them to a bucket.",
    BackupStatus,
  ),
  Expiries: list(Expiry, { description: "The certificates that the server uses." }),
  LostServices: list(LostService, {
    description:
      "Services that lost their last instance but are still being looked up on this server. Includes only services that your token can read.",
  }),
  ExpiringTokens: list(ExpiringToken, {
    description: "Expired or soon-to-expire tokens that were used on this server in the past hour.",
  }),
  CutPolicies: list(text(), {
    description:
      "The names of the ACL policies whose rules are cut short by a syntax mistake, such as a missing comma. Each name is empty unless you have `acl:read`.",
  }),
  Receivers: list(ReceiverState, {
    description: "The notification receivers configured on the server.",
  }),
  IsSender: bool({ description: "Whether this server is responsible for sending notifications." }),
  BlindReason: text({
    description:
      "Why this server can't read the cluster to check for problems. Empty if its last attempt succeeded or it hasn't tried yet.",
  }),
  IsNotifierStarting: bool({
    description:
      "Whether this server has just started and isn't expected to send notifications yet.",
  }),
});
export type ServerReport = Static<typeof ServerReport>;

export const ServerReports = struct("ServerReports", {
  Servers: list(ServerReport, { description: "One report per server, sorted by name." }),
  MayReadAllNodes: bool({ description: "Whether the request's token can read every node." }),
  MayReadAllServices: bool({
    description: "Whether the request's token can read every service.",
  }),
});
export type ServerReports = Static<typeof ServerReports>;

/** A request for the reports of the servers. `Forwarded` asks a server only for its own report. */
export const ReportsRequest = struct(
  "ReportsRequest",
  { Datacenter: text(), Forwarded: bool() },
  { Token: text() },
);
export type ReportsRequest = Static<typeof ReportsRequest>;
