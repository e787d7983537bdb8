/**
 * The records of a snapshot as JSON, without the state that they restore: for `snapshot inspect`,
 * `snapshot decode` and `migrate check`.
 */
import {
  CONFIG_ENTRY_REQUEST,
  AutopilotConfig,
  CoordinateBatch,
  DirEntry,
  jsonEncoder,
  msgpackCodec,
  PreparedQuery,
  RegisterRequest,
  Session,
  any as anyJson,
  type TSchema,
} from "../../../model/index.ts";
import { any, codecOf, type MsgpackReader } from "../../../encoding/msgpack/index.ts";
import { isKnownRecordType, RecordStream } from "./snapshot-decode.ts";
import { CODEC, RECORD_TYPE } from "./snapshot-encode.ts";
import { storedTable, TABLE_NAMES, TABLES } from "../tables.ts";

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

/**
 * The names that Consul gives the types of records, by type byte (`requestTypeStrings`). `Census`
 * is from Consul 1.22, and cannot be restored.
 */
const TYPE_NAMES: Readonly<Record<number, string>> = {
  0: "Register",
  1: "Deregister",
  4: "ACL",
  8: "Txn",
  10: "Area",
  11: "ACLBootstrap",
  16: "Index",
  18: "ACLTokenDelete",
  20: "ACLPolicyDelete",
  21: "ConnectCALeaf",
  24: "ACLRoleDelete",
  26: "ACLBindingRuleDelete",
  28: "ACLAuthMethodDelete",
  29: "ChunkingState",
  34: "KindServiceNames",
  36: "PeeringDelete",
  37: "PeeringTerminateByID",
  39: "PeeringTrustBundleDelete",
  41: "RaftLogVerifierCheckpoint",
  43: "UpdateVirtualIP",
  44: "Census",
  ...Object.fromEntries(
    TABLE_NAMES.flatMap((name) => storedTable(name) ?? []).map((row) => [row.code, row.name]),
  ),
};

interface Format {
  readonly codec: { read(from: MsgpackReader): unknown };
  readonly schema: TSchema;
}

const ANY: Format = { codec: codecOf(any), schema: anyJson() };
const typed = (schema: TSchema): Format => ({ codec: msgpackCodec(schema), schema });
/**
 * The JSON format of each type of record that has its own. Records of the other types are shown as
 * they are stored.
 */
const FORMATS: ReadonlyMap<number, Format> = new Map<number, Format>([
  [RECORD_TYPE.registration, typed(RegisterRequest)],
  [TABLES.kv.code, typed(DirEntry)],
  [TABLES.tombstones.code, typed(DirEntry)],
  [TABLES.sessions.code, typed(Session)],
  [TABLES.coordinates.code, typed(CoordinateBatch)],
  [TABLES.preparedQueries.code, typed(PreparedQuery)],
  [TABLES.autopilot.code, typed(AutopilotConfig)],
  [TABLES.configEntries.code, { codec: CONFIG_ENTRY_REQUEST, schema: anyJson() }],
]);

/**
 * Returns a sink for the state of a snapshot, which calls `visit` for each record.
 *
 * @throws {RollcallError} `wire/malformed`
 */
export function snapshotRecords(visit: (record: SnapshotRecord) => void): {
  readonly push: (slice: Uint8Array) => void;
  readonly end: () => void;
} {
  let hasHeader = false;
  // Consul counts the header as a part of the first record.
  let uncountedBytes = 0;
  const stream = new RecordStream((from) => {
    const start = from.offset;
    if (!hasHeader) {
      CODEC.header.read(from);
      hasHeader = true;
      uncountedBytes = from.offset - start;
      return;
    }
    const code = from.peek();
    from.offset += 1;
    const { codec, schema } = FORMATS.get(code) ?? ANY;
    const value = codec.read(from);
    visit({
      type: TYPE_NAMES[code] ?? `Unknown(${code})`,
      code,
      sizeBytes: from.offset - start + uncountedBytes,
      key: code === TABLES.kv.code ? (value as DirEntry).Key : undefined,
      isKnown: isKnownRecordType(code),
      body: from.bytes.subarray(start + 1, from.offset),
      toJson: () => jsonEncoder(schema)(value),
    });
    uncountedBytes = 0;
  });
  const push = (slice: Uint8Array): void => {
    stream.push(slice);
    stream.read();
  };
  return { push, end: () => stream.end() };
}
