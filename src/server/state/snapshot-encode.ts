/**
 * Encodes a snapshot of the state: a stream of records, each of which is a type byte and a msgpack value (Consul:
 * agent/consul/fsm/snapshot_oss.go). The stream is encoded in slices, so that the event loop is never blocked for long.
 */
import {
  CONFIG_ENTRY_REQUEST,
  AutopilotConfig,
  ZERO_KV_ENTRY,
  CoordinateBatch,
  DirEntry,
  FreeVirtualIp,
  int,
  Peering,
  PeeringSecrets,
  Resource,
  ServiceVirtualIp,
  TrustBundle,
  type Codec,
  type MessageType,
  msgpackCodec,
  PreparedQuery,
  RegisterRequest,
  Session,
  struct,
  SystemMetadataEntry,
  text,
  type Node,
  type OpaqueRecord,
} from "../../model/index.ts";
import { keptFieldsOf, MsgpackWriter } from "../../msgpack/index.ts";
import { writeChunkingState, type ChunkingState } from "./command-chunks.ts";
import { foldCase, joinKey } from "./keys.ts";
import { OPAQUE_RECORD } from "./opaque-record.ts";
import type { OpaqueTableName } from "./opaque-tables.ts";
import { indexRowsOf } from "./snapshot-index-rows.ts";
import type { Table } from "./table.ts";
import { type Tables, type TombstoneRecord } from "./tables.ts";

/** Type bytes of the records, except those of most opaque tables. */
export const RECORD_TYPE = {
  registration: 0,
  entry: 2,
  session: 3,
  legacyAcl: 4,
  tombstone: 5,
  coordinates: 6,
  query: 7,
  autopilot: 9,
  aclBootstrap: 11,
  index: 16,
  configEntry: 22,
  chunks: 29,
  federationState: 30,
  systemMetadata: 31,
  virtualIp: 32,
  freeVirtualIp: 33,
  peering: 35,
  trustBundle: 38,
  peeringSecrets: 40,
  resource: 42,
} as const;

/** Type bytes of the opaque tables. Consul writes the first group before the KV entries, the second after Autopilot. */
export const OPAQUE_BEFORE_KEYS: readonly (readonly [OpaqueTableName, number])[] = [
  ["aclTokens", 17],
  ["aclPolicies", 19],
  ["aclRoles", 23],
  ["aclBindingRules", 25],
  ["aclAuthMethods", 27],
];
export const OPAQUE_AFTER_AUTOPILOT: readonly (readonly [OpaqueTableName, number])[] = [
  ["intentions", 12],
  ["caRoots", 13],
  ["caProviderStates", 14],
  ["caConfig", 15],
];

/** A protobuf message in a msgpack raw. */
const embedded = <T>(type: MessageType<T>): RecordCodec<T> => ({
  read: (from) => type.decode(from.raw()),
  write: (into, message) => into.raw(type.encode(message)),
});
export type RecordCodec<T> = Pick<Codec<T>, "read" | "write">;

export const CODEC = {
  header: msgpackCodec(struct("snapshotHeader", { LastIndex: int() })),
  indexRow: msgpackCodec(struct("IndexEntry", { Key: text(), Value: int() })),
  registration: msgpackCodec(RegisterRequest),
  entry: msgpackCodec(DirEntry),
  session: msgpackCodec(Session),
  coordinates: msgpackCodec(CoordinateBatch),
  query: msgpackCodec(PreparedQuery),
  autopilot: msgpackCodec(AutopilotConfig),
  systemMetadata: msgpackCodec(SystemMetadataEntry),
  virtualIp: msgpackCodec(ServiceVirtualIp),
  freeVirtualIp: msgpackCodec(FreeVirtualIp),
  peering: embedded(Peering),
  trustBundle: embedded(TrustBundle),
  peeringSecrets: embedded(PeeringSecrets),
  resource: embedded(Resource),
};

/** A slice ends with the record that reaches one of these limits. */
export const SLICE_BYTES = 65_536;
export const SLICE_RECORDS = 256;

export interface SnapshotContent {
  /** `Store.snapshot()`. */
  readonly tables: Tables;
  readonly lastIndex: number;
  readonly chunks: ChunkingState;
}

export function* encodeSnapshot(content: SnapshotContent): Generator<Uint8Array> {
  const into = new MsgpackWriter();
  CODEC.header.write(into, { LastIndex: content.lastIndex });
  let records = 0;
  for (const write of recordsOf(content)) {
    write(into);
    records += 1;
    if (records < SLICE_RECORDS && into.lengthBytes < SLICE_BYTES) continue;
    yield into.finish();
    into.reset();
    records = 0;
  }
  if (into.lengthBytes > 0) yield into.finish();
}

type WriteRecord = (into: MsgpackWriter) => void;

interface Encoder<T> {
  write(into: MsgpackWriter, value: T): void;
}

function record<T>(type: number, codec: Encoder<T>, value: T): WriteRecord {
  return (into) => {
    into.byte(type);
    codec.write(into, value);
  };
}

function* rowsOf<R, I extends string>(
  type: number,
  codec: Encoder<R>,
  table: Table<R, I>,
): Generator<WriteRecord> {
  for (const [, value] of table.rows.entries()) yield record(type, codec, value);
}

function* recordsOf({ tables, chunks }: SnapshotContent): Generator<WriteRecord> {
  yield* rowsOf(RECORD_TYPE.virtualIp, CODEC.virtualIp, tables.virtualIps);
  yield* rowsOf(RECORD_TYPE.freeVirtualIp, CODEC.freeVirtualIp, tables.freeVirtualIps);
  for (const catalog of [tables, ...tables.imported.values()]) yield* registrationsOf(catalog);
  for (const [, coordinate] of tables.coordinates.rows.entries()) {
    yield record(RECORD_TYPE.coordinates, CODEC.coordinates, [coordinate]);
  }
  yield* rowsOf(RECORD_TYPE.session, CODEC.session, tables.sessions);
  for (const [name, type] of OPAQUE_BEFORE_KEYS) {
    yield* rowsOf(type, OPAQUE_RECORD, tables.opaque[name]);
  }
  yield* rowsOf(RECORD_TYPE.entry, CODEC.entry, tables.kv);
  for (const [, tombstone] of tables.tombstones.rows.entries()) {
    yield record(RECORD_TYPE.tombstone, CODEC.entry, entryOf(tombstone));
  }
  yield* rowsOf(RECORD_TYPE.query, CODEC.query, tables.preparedQueries);
  yield* rowsOf(RECORD_TYPE.autopilot, CODEC.autopilot, tables.autopilot);
  for (const [name, type] of OPAQUE_AFTER_AUTOPILOT) {
    yield* rowsOf(type, OPAQUE_RECORD, tables.opaque[name]);
  }
  for (const [, Entry] of tables.opaque.configEntries.rows.entries()) {
    const request: OpaqueRecord = { Datacenter: "", Entry, Op: "", Token: "" };
    yield record(RECORD_TYPE.configEntry, CONFIG_ENTRY_REQUEST, request);
  }
  for (const [, State] of tables.opaque.federationStates.rows.entries()) {
    const request: OpaqueRecord = { Datacenter: "", Op: "upsert", State, Token: "" };
    yield record(RECORD_TYPE.federationState, OPAQUE_RECORD, request);
  }
  yield* rowsOf(RECORD_TYPE.systemMetadata, CODEC.systemMetadata, tables.systemMetadata);
  for (const [Key, Value] of indexRowsOf(tables)) {
    yield record(RECORD_TYPE.index, CODEC.indexRow, { Key, Value });
  }
  yield* rowsOf(RECORD_TYPE.peering, CODEC.peering, tables.peerings);
  yield* rowsOf(RECORD_TYPE.trustBundle, CODEC.trustBundle, tables.trustBundles);
  yield* rowsOf(RECORD_TYPE.peeringSecrets, CODEC.peeringSecrets, tables.peeringSecrets);
  yield* rowsOf(RECORD_TYPE.resource, CODEC.resource, tables.resources);
  yield record(RECORD_TYPE.chunks, { write: writeChunkingState }, chunks);
}

/** Yields a registration for each node, and one for each of its services and checks. */
function* registrationsOf({ nodes, services, checks }: Tables): Generator<WriteRecord> {
  for (const [, node] of nodes.rows.entries()) {
    yield record(RECORD_TYPE.registration, CODEC.registration, registrationOf(node));
    const registration = repeatedRegistrationOf(node);
    const prefix = joinKey(foldCase(node.Node), "");
    for (const [, { Service }] of services.rows.entries(prefix)) {
      yield record(RECORD_TYPE.registration, CODEC.registration, { ...registration, Service });
    }
    for (const [, Check] of checks.rows.entries(prefix)) {
      yield record(RECORD_TYPE.registration, CODEC.registration, { ...registration, Check });
    }
  }
}

/** Characters of a node's record that the registrations of its services and checks repeat, as in Consul. */
const NODE_MAX_CHARS = 4096;

/** Omits the metadata and addresses of a large node: it can have megabytes of them, and thousands of checks. */
function repeatedRegistrationOf(node: Node): RegisterRequest {
  if (JSON.stringify(node).length <= NODE_MAX_CHARS) return registrationOf(node);
  const small = { ...node, TaggedAddresses: null, Meta: null, Locality: null };
  return { ...registrationOf(small), SkipNodeUpdate: true };
}

function registrationOf(node: Node): RegisterRequest {
  const { ID, Node, Address, Datacenter, TaggedAddresses, Meta, Locality } = node;
  const { CreateIndex, ModifyIndex, PeerName } = node;
  return {
    ...(PeerName === undefined ? {} : { PeerName }),
    ...keptFieldsOf(node),
    Datacenter,
    ID,
    Node,
    Address,
    TaggedAddresses,
    NodeMeta: Meta,
    Service: null,
    Check: null,
    Checks: null,
    Locality,
    SkipNodeUpdate: false,
    CreateIndex,
    ModifyIndex,
  };
}

const entryOf = ({ Key, Index }: TombstoneRecord): DirEntry => ({
  ...ZERO_KV_ENTRY,
  Key,
  ModifyIndex: Index,
});
