/**
 * The table of log commands: the encoding of each, the function that applies it, its rule for a
 * full storage, and its metric.
 *
 * A command is a type byte and a msgpack or protobuf body (Consul: `MessageType` in
 * agent/structs/structs.go).
 *
 *     0           1
 *     +-+---------+----------------------+--------------------------------------------
 *     |i| type    | body                 | stamp (optional, and only after msgpack)
 *     +-+---------+----------------------+--------------------------------------------
 *
 * `i` (0x80): servers that do not know the type ignore the command. Without the flag, such a server
 * refuses to store the command, because its state would diverge from the others'.
 */
import type { Steps } from "../../collections/index.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import {
  CONFIG_ENTRY_REQUEST,
  AutopilotRequest,
  CoordinateBatch,
  DeregisterRequest,
  ExpireKeysRequest,
  extension,
  KvsRequest,
  msgpackCodec,
  PeeringKey,
  PeeringWriteRequest,
  PreparedQueryRequest,
  ResourceRequest,
  SecretsWriteRequest,
  ServiceVirtualIp,
  TrustBundleWriteRequest,
  type MessageType,
  RegisterRequest,
  SessionRequest,
  struct,
  SystemMetadataRequest,
  text,
  TombstoneRequest,
  TxnRequest,
  type Codec,
  type Command,
  type SkipsType,
  type ManualVirtualIpsResult,
  type TxnResponse,
} from "../../model/index.ts";
import { MsgpackReader, MsgpackWriter, ByteArena } from "../../encoding/msgpack/index.ts";
import * as acl from "./acl/acl-write.ts";
import { applyLegacyAcl } from "./legacy/acl-write.ts";
import { applyAutopilot } from "./autopilot-write.ts";
import { applyConnectCa, applyConnectCaLeaf } from "./mesh/ca-write.ts";
import { applyCoordinates, deregister, register } from "./catalog/catalog-write.ts";
import { decodeStamp, encodeStamp, type CommandStamp } from "./command-stamp.ts";
import { applyConfigEntry, applyFederationState } from "./mesh/config-entry-write.ts";
import { applyIntention } from "./mesh/intention-write.ts";
import { applyKvs, expireKeys, reapTombstones } from "./kv/kv-write.ts";
import { OPAQUE_RECORD } from "./opaque-record.ts";
import * as peering from "./mesh/peering-write.ts";
import { applyPreparedQuery } from "./catalog/prepared-query-write.ts";
import { applySession } from "./catalog/session-write.ts";
import * as demand from "./storage-demand.ts";
import { applySystemMetadata } from "./system-metadata-write.ts";
import type { Tables } from "./tables.ts";
import { applyTxn } from "./txn-write.ts";
import { setManualVirtualIps } from "./catalog/virtual-ip-write.ts";
import type { WriteTx } from "./write-tx.ts";

type BodyCodec<T> = Pick<Codec<T>, "read" | "write"> & {
  /** Marks a protobuf body. It extends to the end of the command, so no stamp can follow it. */
  readonly isProtobuf?: true;
};

/** The value that Consul's FSM returns for the command. */
export type ApplyValue = null | boolean | number | string | TxnResponse | ManualVirtualIpsResult;

interface CommandRow<B> {
  readonly code: number;
  readonly codec: BodyCodec<B>;
  /**
   * Applies the command to the state, and returns its result. Returning nothing is the same as
   * returning null. A command whose work grows with the state returns steps.
   *
   * @throws {RollcallError} to refuse the command
   */
  readonly apply: (tx: WriteTx, body: B) => ApplyValue | void | Steps<ApplyValue | void>;
  readonly demands: demand.StorageRule<B>;
  /** The metric for the time of `apply`. */
  readonly metric: string;
  /** The label `op` of the command's metric, if the body has no operation of its own. */
  readonly op: string | undefined;
  readonly isIgnorable: boolean;
}

const row = <B>(
  code: number,
  codec: BodyCodec<B>,
  apply: CommandRow<NoInfer<B>>["apply"],
  demands: demand.StorageRule<NoInfer<B>>,
  metric: string,
  { op, isIgnorable = false }: { readonly op?: string; readonly isIgnorable?: boolean } = {},
): CommandRow<B> => ({ code, codec, apply, demands, metric, op, isIgnorable });

const protobufBody = <T>(type: MessageType<T>): BodyCodec<T> => ({
  isProtobuf: true,
  read: ({ bytes, offset }) => type.decode(bytes.subarray(offset)),
  write: (into, body) => into.bytes(type.encode(body)),
});

/**
 * The codec of a deregistration, which preserves whether `PeerName` was present. Consul 1.16 writes
 * that field even if it is empty, and older log entries do not have it.
 */
const DEREGISTER = msgpackCodec(
  struct("DeregisterRequest", DeregisterRequest.properties, {
    Token: text(),
    PeerName: extension({ ...text(), "x-nullable": true }),
  }),
) as Codec<DeregisterRequest>;

type BodyOf<T, C = Command> = C extends Command ? (T extends C["type"] ? C["body"] : never) : never;

/**
 * The row of each log command. Type 41, the checkpoint of Consul's log verifier, has the ignore
 * flag and no effect.
 */
// oxfmt-ignore
export const COMMANDS: { readonly [T in Command["type"]]: CommandRow<BodyOf<T>> } = {
  Register: row(0, msgpackCodec(RegisterRequest), register, demand.ofRegistration, "fsm.register"),
  Deregister: row(1, DEREGISTER, deregister, demand.nothing, "fsm.deregister"),
  KVS: row(2, msgpackCodec(KvsRequest), applyKvs, demand.ofKvs, "fsm.kvs"),
  Session: row(3, msgpackCodec(SessionRequest), applySession, demand.ofSession, "fsm.session"),
  // Only Consul servers propose this command and `Resource`.
  ACL: row(4, OPAQUE_RECORD, applyLegacyAcl, demand.ofBody, "fsm.acl"),
  Tombstone: row(5, msgpackCodec(TombstoneRequest), reapTombstones, demand.nothing, "fsm.tombstone"),
  CoordinateBatchUpdate: row(6, msgpackCodec(CoordinateBatch), applyCoordinates,
    demand.ofCoordinates, "fsm.coordinate.batch-update", { isIgnorable: true }),
  PreparedQuery: row(7, msgpackCodec(PreparedQueryRequest), applyPreparedQuery, demand.ofQuery, "fsm.prepared-query"),
  Txn: row(8, msgpackCodec(TxnRequest), (tx, { Ops }) => applyTxn(tx, Ops ?? []), demand.ofTxn, "fsm.txn"),
  Autopilot: row(9, msgpackCodec(AutopilotRequest), applyAutopilot, demand.nothing, "fsm.autopilot"),
  // A full storage accepts a bootstrap, because an operator may need this token to delete data.
  ACLBootstrap: row(11, OPAQUE_RECORD, acl.applyAclBootstrap, demand.nothing, "fsm.acl.token", { op: "bootstrap" }),
  Intention: row(12, OPAQUE_RECORD, applyIntention, demand.ofIntention, "fsm.intention"),
  // A full storage accepts the CA's commands, because certificates must not expire.
  ConnectCA: row(13, OPAQUE_RECORD, applyConnectCa, demand.nothing, "fsm.ca"),
  ACLTokenSet: row(17, OPAQUE_RECORD, acl.applyTokenSet,
    demand.ofAcls("aclTokens", "Tokens"), "fsm.acl.token", { op: "upsert" }),
  ACLTokenDelete: row(18, OPAQUE_RECORD, acl.applyTokenDelete, demand.nothing, "fsm.acl.token", { op: "delete" }),
  ACLPolicySet: row(19, OPAQUE_RECORD, acl.applyPolicySet,
    demand.ofAcls("aclPolicies", "Policies"), "fsm.acl.policy", { op: "upsert" }),
  ACLPolicyDelete: row(20, OPAQUE_RECORD, acl.applyPolicyDelete, demand.nothing, "fsm.acl.policy", { op: "delete" }),
  ConnectCALeaf: row(21, OPAQUE_RECORD, applyConnectCaLeaf, demand.nothing, "fsm.ca.leaf", { isIgnorable: true }),
  ConfigEntry: row(22, CONFIG_ENTRY_REQUEST, applyConfigEntry, demand.ofConfigEntry, "fsm.config_entry"),
  ACLRoleSet: row(23, OPAQUE_RECORD, acl.applyRoleSet,
    demand.ofAcls("aclRoles", "Roles"), "fsm.acl.role", { op: "upsert" }),
  ACLRoleDelete: row(24, OPAQUE_RECORD, acl.applyRoleDelete, demand.nothing, "fsm.acl.role", { op: "delete" }),
  ACLBindingRuleSet: row(25, OPAQUE_RECORD, acl.applyBindingRuleSet,
    demand.ofAcls("aclBindingRules", "BindingRules"), "fsm.acl.bindingrule", { op: "upsert" }),
  ACLBindingRuleDelete: row(26, OPAQUE_RECORD, acl.applyBindingRuleDelete,
    demand.nothing, "fsm.acl.bindingrule", { op: "delete" }),
  ACLAuthMethodSet: row(27, OPAQUE_RECORD, acl.applyAuthMethodSet,
    demand.ofAcls("aclAuthMethods", "AuthMethods"), "fsm.acl.authmethod", { op: "upsert" }),
  ACLAuthMethodDelete: row(28, OPAQUE_RECORD, acl.applyAuthMethodDelete,
    demand.nothing, "fsm.acl.authmethod", { op: "delete" }),
  FederationState: row(30, OPAQUE_RECORD, applyFederationState, demand.ofFederationState, "fsm.federation_state"),
  SystemMetadata: row(31, msgpackCodec(SystemMetadataRequest), applySystemMetadata,
    demand.nothing, "fsm.system_metadata"),
  PeeringWrite: row(35, protobufBody(PeeringWriteRequest), peering.writePeering,
    demand.ofPeering, "fsm.peering", { op: "write" }),
  PeeringDelete: row(36, protobufBody(PeeringKey), peering.deletePeering,
    demand.nothing, "fsm.peering", { op: "delete" }),
  PeeringTerminate: row(37, protobufBody(PeeringKey), peering.terminatePeering,
    demand.nothing, "fsm.peering", { op: "terminate" }),
  TrustBundleWrite: row(38, protobufBody(TrustBundleWriteRequest), peering.writeTrustBundle,
    demand.nothing, "fsm.peering_trust_bundle", { op: "write" }),
  TrustBundleDelete: row(39, protobufBody(PeeringKey), peering.deleteTrustBundle,
    demand.nothing, "fsm.peering_trust_bundle", { op: "delete" }),
  PeeringSecretsWrite: row(40, protobufBody(SecretsWriteRequest), peering.writePeeringSecrets,
    demand.nothing, "fsm.peering_secrets", { op: "write" }),
  Resource: row(42, protobufBody(ResourceRequest), peering.applyResource, demand.ofBody, "fsm.resource"),
  UpdateVirtualIP: row(43, msgpackCodec(ServiceVirtualIp), setManualVirtualIps, demand.ofVirtualIp, "fsm.virtual_ip"),
  ExpireKeys: row(120, msgpackCodec(ExpireKeysRequest), expireKeys, demand.nothing, "fsm.kvs", { op: "expire" }),
};

/**
 * Applies a command of any type within a transaction, and returns its result.
 *
 * @throws {RollcallError} if the command is refused; the caller then rolls back
 */
export function* applyCommand(tx: WriteTx, { type, body }: Command): Steps<ApplyValue> {
  const result = (COMMANDS[type] as CommandRow<unknown>).apply(tx, body) ?? null;
  const hasSteps = typeof result === "object" && result !== null && "next" in result;
  return hasSteps ? ((yield* result) ?? null) : result;
}

/**
 * Returns one demand for each record that the command writes. Its size is negative if the record
 * shrinks.
 */
export function storageDemandsOf(given: Command, tables: Tables): readonly demand.StorageDemand[] {
  // Encode and decode the command first. The stored records were decoded from the log, and an equal
  // record has the same estimated size only if it was decoded too.
  const { type, body } =
    given.type === "KVS" ? given : (decodeCommand(encodeCommand(given)) ?? given);
  const { demands } = COMMANDS[type] as CommandRow<unknown>;
  return demands(body, tables);
}

const IGNORE_FLAG = 0x80;
const TYPE_BY_CODE: ReadonlyMap<number, Command["type"]> = new Map(
  (Object.keys(COMMANDS) as Command["type"][]).map((type) => [COMMANDS[type].code, type]),
);

/**
 * The memory for encoded commands. An arena suits them, because Raft keeps them in memory and drops
 * the oldest first.
 */
const commandArena = new ByteArena(65_536);
const decodedBytes = new ByteArena();
/** The writer for all commands. They share one, so that its buffer grows only once. */
const writer = new MsgpackWriter();

export const encodeCommand = (command: Command): Uint8Array => encodeStamped(command).encoded;

/**
 * Encodes a command, followed by its stamp. `commandBytes` is the length without the stamp, to
 * which the size limits apply.
 */
export function encodeStamped(
  command: Command,
  stamp?: CommandStamp,
): { readonly encoded: Uint8Array; readonly commandBytes: number } {
  const { code, codec, isIgnorable } = COMMANDS[command.type] as CommandRow<unknown>;
  const into = writer.reset();
  into.byte(isIgnorable ? code | IGNORE_FLAG : code);
  codec.write(into, command.body);
  const commandBytes = into.lengthBytes;
  if (stamp !== undefined && !codec.isProtobuf) into.bytes(encodeStamp(stamp));
  return { encoded: into.finish(commandArena), commandBytes };
}

/**
 * The largest number of msgpack elements in a command, which is more than any server proposes.
 * Together with the size limit of a message, it bounds the memory for a command that another host
 * wrote.
 */
const ELEMENTS_MAX = 2_097_152;

/** Returns why this version cannot apply the command, or undefined. */
export function faultOfCommand(encoded: Uint8Array, skipsType?: SkipsType): string | undefined {
  try {
    decodeCommand(encoded, skipsType);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

/**
 * Returns the type of an encoded command, from its first byte.
 *
 * @returns undefined for an unknown type that may be ignored, or is skipped
 * @throws {RollcallError} `wire/malformed`, also for other unknown types
 */
function typeOf(encoded: Uint8Array, skipsType?: SkipsType): Command["type"] | undefined {
  const lead = encoded[0];
  if (lead === undefined) throw new RollcallError("wire/malformed", "an empty log command");
  const code = lead & ~IGNORE_FLAG;
  const type = TYPE_BY_CODE.get(code);
  if (type !== undefined || (lead & IGNORE_FLAG) !== 0 || skipsType?.(code) === true) return type;
  throw new RollcallError(
    "wire/malformed",
    `unknown log command type ${code}: a newer server wrote it`,
  );
}

/**
 * Decodes a command. The values of keys are views into `encoded`: the store copies those that it
 * keeps.
 *
 * @returns undefined for an unknown type that may be ignored, or is skipped
 * @throws {RollcallError} `wire/malformed`, also for other unknown types
 */
export const decodeCommand = (encoded: Uint8Array, skipsType?: SkipsType): Command | undefined =>
  decodeStamped(encoded, skipsType)?.command;

/**
 * Decodes a command and the stamp that follows it. Bytes after the body that are not a valid stamp
 * are ignored.
 */
export function decodeStamped(
  encoded: Uint8Array,
  skipsType?: SkipsType,
): { readonly command: Command; readonly stamp: CommandStamp | undefined } | undefined {
  const type = typeOf(encoded, skipsType);
  if (type === undefined) return undefined;
  const from = new MsgpackReader(encoded, 1, ELEMENTS_MAX, decodedBytes);
  from.returnsViews = type === "KVS" || type === "Txn";
  const { codec } = COMMANDS[type];
  const command = { type, body: codec.read(from) } as Command;
  return { command, stamp: codec.isProtobuf ? undefined : decodeStamp(encoded, from.offset) };
}
