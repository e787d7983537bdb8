/** Decodes the opaque records of the state store for reads. */
import {
  AclToken,
  entryOfRecord,
  FederationState,
  isConfigEntryKind,
  Intention,
  msgpackCodec,
  oncePer,
  type ConfigEntry,
  type OpaqueRecord,
  type Static,
  type TSchema,
} from "../../model/index.ts";
import { MsgpackReader } from "../../encoding/msgpack/index.ts";
import { getText, OPAQUE_RECORD } from "./opaque-record.ts";

/** Returns a function that decodes each record once, so that equal reads return the same object. */
export function recordDecoder<T extends TSchema>(schema: T): (record: OpaqueRecord) => Static<T> {
  const codec = msgpackCodec(schema);
  // Limits apply to writes. A stored record must be readable, or all lists that contain it would
  // fail.
  return oncePer((record) =>
    codec.read(new MsgpackReader(OPAQUE_RECORD.encode(record), 0, Infinity)),
  );
}

export const decodeToken = recordDecoder(AclToken);
export const decodeIntention = recordDecoder(Intention);
export const decodeFederationState = recordDecoder(FederationState);

/**
 * Decodes a stored config entry. Returns undefined for a kind of config entry that this version
 * does not know.
 */
export const decodeStoredEntry = oncePer((record: OpaqueRecord): ConfigEntry | undefined =>
  isConfigEntryKind(getText(record, "Kind")) ? entryOfRecord(record) : undefined,
);

const codecOf = oncePer((schema: TSchema) => msgpackCodec(schema));
/** Decodes a record in msgpack, without the limits of writes. */
export const decodeRecordBytes = (schema: TSchema, bytes: Uint8Array): unknown =>
  codecOf(schema).read(new MsgpackReader(bytes, 0, Infinity));

/** Decodes a config entry from its record in msgpack. See `decodeStoredEntry`. */
export const decodeEntryBytes = (bytes: Uint8Array): ConfigEntry | undefined =>
  decodeStoredEntry(OPAQUE_RECORD.read(new MsgpackReader(bytes, 0, Infinity)));

/**
 * Returns a function that decodes a record when it is stored. Otherwise the first list would decode
 * all records without a pause.
 */
export const decodeInAdvance =
  (decode: (record: OpaqueRecord) => unknown) =>
  (record: OpaqueRecord): void => {
    try {
      decode(record);
    } catch {
      // Ignore the error, because all servers must store the record. Its reads report the error.
    }
  };
