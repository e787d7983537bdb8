/** Commands of the Raft log. Each has a row in server/state/log-command.ts. */
import { LimitError, LIMITS } from "../limits/index.ts";
import type { AutopilotRequest } from "./autopilot.ts";
import type { DeregisterRequest, RegisterRequest } from "./catalog/catalog.ts";
import type { CoordinateBatch } from "./catalog/coordinate.ts";
import type { OpaqueCommandType, OpaqueRecord } from "./opaque-record.ts";
import { DirEntry, Session, type KvsOp } from "./kv.ts";
import type {
  PeeringKey,
  PeeringWriteRequest,
  ResourceRequest,
  SecretsWriteRequest,
  TrustBundleWriteRequest,
} from "./mesh/peering.ts";
import type { PreparedQueryRequest } from "./catalog/prepared-query.ts";
import { bool, extension, int, list, struct, text, type Static } from "./schema/schema.ts";
import type { SystemMetadataRequest } from "./system-metadata.ts";
import type { TxnRequest } from "./txn.ts";
import type { ServiceVirtualIp } from "./mesh/virtual-ip.ts";

export type Command =
  | Readonly<{ type: "Register"; body: RegisterRequest }>
  | Readonly<{ type: "Deregister"; body: DeregisterRequest }>
  | Readonly<{ type: "KVS"; body: KvsRequest }>
  | Readonly<{ type: "Session"; body: SessionRequest }>
  | Readonly<{ type: "Tombstone"; body: TombstoneRequest }>
  | Readonly<{ type: "Autopilot"; body: AutopilotRequest }>
  | Readonly<{ type: "CoordinateBatchUpdate"; body: CoordinateBatch }>
  | Readonly<{ type: "PreparedQuery"; body: PreparedQueryRequest }>
  | Readonly<{ type: "Txn"; body: TxnRequest }>
  | Readonly<{ type: "SystemMetadata"; body: SystemMetadataRequest }>
  | Readonly<{ type: "PeeringWrite"; body: PeeringWriteRequest }>
  | Readonly<{ type: "PeeringDelete" | "PeeringTerminate" | "TrustBundleDelete"; body: PeeringKey }>
  | Readonly<{ type: "TrustBundleWrite"; body: TrustBundleWriteRequest }>
  | Readonly<{ type: "PeeringSecretsWrite"; body: SecretsWriteRequest }>
  | Readonly<{ type: "Resource"; body: ResourceRequest }>
  | Readonly<{ type: "UpdateVirtualIP"; body: ServiceVirtualIp }>
  | Readonly<{ type: "ExpireKeys"; body: ExpireKeysRequest }>
  | Readonly<{ type: OpaqueCommandType; body: OpaqueRecord }>;

/** Length of an encoded command. KV commands can be longer, since they are split. */
export const COMMAND_BYTES_MAX = LIMITS.command_size.value;

export function commandTooLarge(bytes: number): LimitError {
  const text = `The request needs a log entry of ${bytes} bytes, max size: ${COMMAND_BYTES_MAX} bytes. Split it into several requests.`;
  return new LimitError("command_size", text);
}

/** Body of log command 2. */
export const KvsRequest = struct(
  "KVSRequest",
  { Datacenter: text(), Op: text<KvsOp>(), DirEnt: DirEntry },
  { Token: text() },
);
export type KvsRequest = Static<typeof KvsRequest>;

/**
 * Body of log command 3. "create" has the whole session, with an ID from the leader; "destroy" has
 * only the ID.
 */
export const SessionRequest = struct(
  "SessionRequest",
  { Datacenter: text(), Op: text<"create" | "destroy">(), Session },
  { Token: text() },
);
export type SessionRequest = Static<typeof SessionRequest>;

/** The keys between two keys, both included. */
export const KeyRange = struct("KeyRange", { First: text(), Last: text() });
export type KeyRange = Static<typeof KeyRange>;

/**
 * Body of log command 120, which Consul does not have: deletes all keys in these sorted ranges,
 * except for those that were written after `MaxIndex`. It does not refer to TTLs, since servers
 * lose them when they receive a snapshot from Consul.
 */
export const ExpireKeysRequest = struct("ExpireKeysRequest", {
  Datacenter: text(),
  Ranges: list(KeyRange),
  MaxIndex: int(),
});
export type ExpireKeysRequest = Static<typeof ExpireKeysRequest>;

/** Body of log command 5. */
export const TombstoneRequest = struct(
  "TombstoneRequest",
  { Datacenter: text(), Op: text<"reap">(), ReapIndex: int() },
  // `IsEarly`: the tombstones have not expired yet. Other versions ignore this field, and have the
  // same state.
  { Token: text(), IsEarly: extension(bool()) },
);
export type TombstoneRequest = Static<typeof TombstoneRequest>;
