/** The records of a snapshot as JSON, without the state that they restore: for `snapshot inspect`, `snapshot decode` and `migrate check`. */
import {
  CONFIG_ENTRY_REQUEST,
  AutopilotConfig,
  CoordinateBatch,
  DirEntry,
  jsonEncoder,
  PreparedQuery,
  RegisterRequest,
  Session,
  any as anyJson,
  type TSchema,
} from "../../model/index.ts";
import { any, codecOf, type MsgpackReader } from "../../msgpack/index.ts";
import { isKnownRecordType, RecordStream } from "./snapshot-decode.ts";
import { CODEC, RECORD_TYPE } from "./snapshot-encode.ts";

export interface SnapshotRecord {
  /** Consul's name of the type, such as `KVS`. */
  readonly type: string;
  /** The number of the type. */
  readonly code: number;
  readonly sizeBytes: number;
  /** The key of a KV entry. */
  readonly key: string | undefined;
  /** Whether a server can restore records of this type. */
  readonly isKnown: boolean;
  /** The msgpack after the type byte. */
  readonly body: Uint8Array;
  toJson(): string;
}

/** Consul's names, by type byte (`requestTypeStrings`). `Census` is from Consul 1.22, and cannot be restored. */
const TYPE_NAMES = [
  "Register",
  "Deregister",
  "KVS",
  "Session",
  "ACL",
  "Tombstone",
  "CoordinateBatchUpdate",
  "PreparedQuery",
  "Txn",
  "Autopilot",
  "Area",
  "ACLBootstrap",
  "Intention",
  "ConnectCA",
  "ConnectCAProviderState",
  "ConnectCAConfig",
  "Index",
  "ACLToken",
  "ACLTokenDelete",
  "ACLPolicy",
  "ACLPolicyDelete",
  "ConnectCALeaf",
  "ConfigEntry",
  "ACLRole",
  "ACLRoleDelete",
  "ACLBindingRule",
  "ACLBindingRuleDelete",
  "ACLAuthMethod",
  "ACLAuthMethodDelete",
  "ChunkingState",
  "FederationState",
  "SystemMetadata",
  "ServiceVirtualIP",
  "FreeVirtualIP",
  "KindServiceNames",
  "Peering",
  "PeeringDelete",
  "PeeringTerminateByID",
  "PeeringTrustBundle",
  "PeeringTrustBundleDelete",
  "PeeringSecrets",
  "RaftLogVerifierCheckpoint",
  "Resource",
  "UpdateVirtualIP",
  "Census",
] as const;

interface Format {
  readonly codec: { read(from: MsgpackReader): unknown };
  readonly schema: TSchema;
}

const ANY: Format = { codec: codecOf(any), schema: anyJson() };
const FORMATS: ReadonlyMap<number, Format> = new Map<number, Format>([
  [RECORD_TYPE.registration, { codec: CODEC.registration, schema: RegisterRequest }],
  [RECORD_TYPE.entry, { codec: CODEC.entry, schema: DirEntry }],
  [RECORD_TYPE.tombstone, { codec: CODEC.entry, schema: DirEntry }],
  [RECORD_TYPE.session, { codec: CODEC.session, schema: Session }],
  [RECORD_TYPE.coordinates, { codec: CODEC.coordinates, schema: CoordinateBatch }],
  [RECORD_TYPE.query, { codec: CODEC.query, schema: PreparedQuery }],
  [RECORD_TYPE.autopilot, { codec: CODEC.autopilot, schema: AutopilotConfig }],
  [RECORD_TYPE.configEntry, { codec: CONFIG_ENTRY_REQUEST, schema: anyJson() }],
]);

/**
 * Returns a sink for the state of a snapshot, which calls `visit` for each record.
 * @throws {RollcallError} `wire/malformed`
 */
export function snapshotRecords(visit: (record: SnapshotRecord) => void): {
  readonly push: (slice: Uint8Array) => void;
  readonly end: () => void;
} {
  let hasHeader = false;
  const stream = new RecordStream((from) => {
    if (!hasHeader) {
      CODEC.header.read(from);
      hasHeader = true;
      return;
    }
    const start = from.offset;
    const code = from.peek();
    from.offset += 1;
    const { codec, schema } = FORMATS.get(code) ?? ANY;
    const value = codec.read(from);
    visit({
      type: TYPE_NAMES[code] ?? `Unknown(${code})`,
      code,
      sizeBytes: from.offset - start,
      key: code === RECORD_TYPE.entry ? (value as DirEntry).Key : undefined,
      isKnown: isKnownRecordType(code),
      body: from.bytes.subarray(start + 1, from.offset),
      toJson: () => jsonEncoder(schema)(value),
    });
  });
  const push = (slice: Uint8Array): void => {
    stream.push(slice);
    stream.read();
  };
  return { push, end: () => stream.end() };
}
