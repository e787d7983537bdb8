/**
 * The codecs of the records whose form in a snapshot is not plain msgpack of their form in a table.
 */
import {
  CONFIG_ENTRY_REQUEST,
  CoordinateBatch,
  DirEntry,
  msgpackCodec,
  Peering,
  ServiceVirtualIp,
  ZERO_KV_ENTRY,
  type Codec,
  type MessageType,
  type NodeCoordinate,
  type OpaqueRecord,
} from "../../model/index.ts";
import type { MsgpackReader, MsgpackWriter } from "../../encoding/msgpack/index.ts";
import { getRecord, getText, OPAQUE_RECORD } from "./opaque-record.ts";
import { compareTexts } from "./ordered-map.ts";
import { compactEntry } from "./value-arena.ts";

export interface RecordCodec<R> {
  /** Returns a list if the record of the snapshot is a batch. */
  read(from: MsgpackReader): NoInfer<R | readonly R[]>;
  write(into: MsgpackWriter, record: R): void;
}

/**
 * Remains of a deleted key, or of a deleted tree under its prefix, so that indexes never decrease.
 */
export interface TombstoneRecord {
  readonly Key: string;
  readonly Index: number;
}

type PlainCodec<T> = Pick<Codec<T>, "read" | "write">;

const converted = <S, R>(
  codec: PlainCodec<S>,
  restore: (stored: S) => R | readonly R[],
  store: (record: R) => S,
): RecordCodec<R> => ({
  read: (from) => restore(codec.read(from)),
  write: (into, record) => codec.write(into, store(record)),
});

/** A protobuf message in a msgpack raw. */
export const embedded = <T>(type: MessageType<T>): PlainCodec<T> => ({
  read: (from) => type.decode(from.raw()),
  write: (into, message) => into.raw(type.encode(message)),
});

const ENTRY = msgpackCodec(DirEntry);

export const KV_ENTRY = converted(
  ENTRY,
  (entry) => compactEntry(entry, entry),
  (entry: DirEntry) => entry,
);

export const TOMBSTONE = converted(
  ENTRY,
  ({ Key, ModifyIndex }) => ({ Key, Index: ModifyIndex }),
  ({ Key, Index }: TombstoneRecord) => ({ ...ZERO_KV_ENTRY, Key, ModifyIndex: Index }),
);

export const COORDINATE = converted(
  msgpackCodec(CoordinateBatch),
  (batch) => batch ?? [],
  (coordinate: NodeCoordinate) => [coordinate],
);

export const CONFIG_ENTRY = converted(
  CONFIG_ENTRY_REQUEST,
  (request) => getRecord(request, "Entry"),
  (Entry: OpaqueRecord) => ({ Datacenter: "", Entry, Op: "", Token: "" }),
);

export const FEDERATION_STATE = converted(
  OPAQUE_RECORD,
  (request) => getRecord(request, "State"),
  (State: OpaqueRecord) => ({ Datacenter: "", Op: "upsert", State, Token: "" }),
);

/** Returns a peering with its metadata sorted by key, because Go encodes a map in any order. */
export const withSortedMeta = (peering: Peering): Peering => ({
  ...peering,
  Meta: peering.Meta.toSorted((a, b) => compareTexts(a.key, b.key)),
});

export const PEERING = converted(embedded(Peering), withSortedMeta, (peering: Peering) => peering);

const SERVICE_VIRTUAL_IP = msgpackCodec(ServiceVirtualIp);

/** Snapshots of Consul 1.11 and 1.12 have the name without a peer. */
export const VIRTUAL_IP: RecordCodec<ServiceVirtualIp> = {
  read(from) {
    const start = from.offset;
    const record = SERVICE_VIRTUAL_IP.read(from);
    if (record.Service.ServiceName.Name !== "") return record;
    from.offset = start;
    const Name = getText(getRecord(OPAQUE_RECORD.read(from), "Service"), "Name");
    return { ...record, Service: { Peer: "", ServiceName: { Name } } };
  },
  write: (into, record) => SERVICE_VIRTUAL_IP.write(into, record),
};
