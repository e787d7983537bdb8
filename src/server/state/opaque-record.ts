/**
 * Opaque records: access to their fields, and their msgpack.
 *
 * A ConfigEntryRequest is a msgpack raw that contains the entry's kind and the request. In it, an entry of kind
 * proxy-defaults is a raw too (Consul: agent/structs/config_entry.go). The weights of a service-splitter are the only
 * 32-bit floats.
 */
import { RollcallError } from "../../errors/index.ts";
import type { Codec, OpaqueRecord } from "../../model/index.ts";
import {
  any,
  bytes,
  codecOf,
  float32,
  list,
  MsgpackReader,
  MsgpackWriter,
  nullable,
  omitEmpty,
  sparse,
  struct,
  text,
  wideUint64,
  type AnyValue,
  type Schema,
} from "../../msgpack/index.ts";

function isRecord(value: AnyValue | undefined): value is OpaqueRecord {
  return (
    typeof value === "object" &&
    value !== null &&
    !Array.isArray(value) &&
    !(value instanceof Uint8Array)
  );
}

/** Returns a text field; "" if it has another type. */
export function getText(record: OpaqueRecord, field: string): string {
  const value = record[field];
  return typeof value === "string" ? value : "";
}

/** Returns an index field; 0 if it has another type. */
export function getIndex(
  record: OpaqueRecord,
  field: "CreateIndex" | "ModifyIndex" | "Index" | "ResetIndex",
): number {
  const value = record[field];
  return typeof value === "bigint" ? Number(value) : 0;
}

/** Returns a field that is a record itself; an empty one if it has another type. */
export function getRecord(record: OpaqueRecord, field: string): OpaqueRecord {
  const value = record[field];
  return isRecord(value) ? value : {};
}

export function getRecords(record: OpaqueRecord, field: string): readonly OpaqueRecord[] {
  return getList(record, field).filter(isRecord);
}

export function getTexts(record: OpaqueRecord, field: string): readonly string[] {
  return getList(record, field).filter((value) => typeof value === "string");
}

function getList(record: OpaqueRecord, field: string): readonly AnyValue[] {
  const value = record[field];
  return Array.isArray(value) ? (value as readonly AnyValue[]) : [];
}

const ANY = codecOf(any);

/** A map with text keys. */
export const OPAQUE_RECORD: Codec<OpaqueRecord> = {
  zero: {},
  read: (from) => requireRecord(ANY.read(from)),
  write: (into, record) => ANY.write(into, record),
  decode: (encoded) => requireRecord(ANY.decode(encoded)),
  encode: (record) => ANY.encode(record),
};

function requireRecord(value: AnyValue): OpaqueRecord {
  if (isRecord(value)) return value;
  throw new RollcallError("wire/malformed", "expected a map");
}

const requestOf = (entry: Schema): Codec<OpaqueRecord> =>
  codecOf(struct({ Datacenter: text, Entry: entry as typeof any, Op: text, Token: text }));

const PLAIN_REQUEST = requestOf(any);
const WRAPPED_REQUEST = requestOf(nullable(bytes));
const OPTIONAL = sparse(omitEmpty(any));
const SPLITTER_REQUEST = requestOf(
  nullable(
    struct({
      Kind: text,
      Meta: any,
      Name: text,
      Splits: nullable(
        list(
          struct({
            Namespace: text,
            RequestHeaders: OPTIONAL,
            ResponseHeaders: OPTIONAL,
            Service: text,
            ServiceSubset: text,
            Weight: float32,
          }),
        ),
      ),
      CreateIndex: wideUint64,
      ModifyIndex: wideUint64,
    }),
  ),
);

export const CONFIG_ENTRY_REQUEST: Codec<OpaqueRecord> = {
  zero: {},
  read: (from) => from.readEmbedded(from.raw(), { read: readConfigEntryRequest }),
  write: (into, request) => into.raw(configEntryRequestBytes(request)),
  decode: (encoded) => CONFIG_ENTRY_REQUEST.read(new MsgpackReader(encoded)),
  encode: (request) => {
    const into = new MsgpackWriter();
    CONFIG_ENTRY_REQUEST.write(into, request);
    return into.finish();
  },
};

function readConfigEntryRequest(from: MsgpackReader): OpaqueRecord {
  const kind = from.text();
  const request = readRequestOf(kind, from);
  // The request is encoded by the kind of its entry.
  if (kindOf(request) !== kind) {
    throw new RollcallError("wire/malformed", `a config entry whose kind is not ${kind}`);
  }
  return request;
}

function readRequestOf(kind: string, from: MsgpackReader): OpaqueRecord {
  switch (kind) {
    case "proxy-defaults": {
      const { Entry, ...request } = WRAPPED_REQUEST.read(from);
      return {
        ...request,
        Entry: Entry instanceof Uint8Array ? from.readEmbedded(Entry, OPAQUE_RECORD) : null,
      };
    }
    case "service-splitter":
      return SPLITTER_REQUEST.read(from);
    default:
      return PLAIN_REQUEST.read(from);
  }
}

const kindOf = (request: OpaqueRecord): string => getText(getRecord(request, "Entry"), "Kind");

function configEntryRequestBytes(request: OpaqueRecord): Uint8Array {
  const { Entry } = request;
  const kind = kindOf(request);
  const into = new MsgpackWriter();
  into.text(kind);
  if (kind === "proxy-defaults" && isRecord(Entry)) {
    WRAPPED_REQUEST.write(into, { ...request, Entry: OPAQUE_RECORD.encode(Entry) });
  } else if (kind === "service-splitter") SPLITTER_REQUEST.write(into, request);
  else PLAIN_REQUEST.write(into, request);
  return into.finish();
}
