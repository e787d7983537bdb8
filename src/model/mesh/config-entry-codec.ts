/**
 * The msgpack of config entries, in log commands, snapshots and RPC messages.
 *
 * An entry is read as an opaque record, so that it keeps the fields and kinds of later versions.
 * Its kind is a text in front of it: the field `Kind` can be empty or missing. Records always have
 * `Kind` and `Name`; Consul skips them where its struct does not.
 */
import { RollcallError } from "../../errors/index.ts";
import {
  any,
  codecOf,
  setEntry,
  MsgpackReader,
  MsgpackWriter,
  struct,
  text,
  type AnyValue,
} from "../../encoding/msgpack/index.ts";
import {
  CONFIG_ENTRIES,
  isConfigEntryKind,
  type ConfigEntry,
  type ConfigEntryKind,
} from "./config-entry.ts";
import { SourceIntention, type ServiceIntentions } from "./intention.ts";
import { msgpackCodec, type Codec } from "../schema/msgpack-codec.ts";
import { oncePer } from "../repeated-inputs.ts";
import { isOpaqueRecord, type OpaqueRecord } from "../opaque-record.ts";
import type { TSchema } from "../schema/schema.ts";
import { reportingUnknownFields } from "../schema/unknown-fields.ts";

/** Reads and writes one value. */
export type ValueCodec<T> = Pick<Codec<T>, "read" | "write">;

const ANY = codecOf(any);

const TEXT_KEYS: ValueCodec<string> = {
  read: (from) => from.mapKey(),
  write: (into, key) => into.text(key),
};

/** Returns the codec of a map, or nil, in which some fields have a codec of their own. */
export function recordCodec(
  fields: Readonly<Record<string, ValueCodec<AnyValue>>>,
  keys: ValueCodec<string> = TEXT_KEYS,
): ValueCodec<OpaqueRecord | null> {
  const codecOfField = (name: string): ValueCodec<AnyValue> =>
    (Object.hasOwn(fields, name) ? fields[name] : undefined) ?? ANY;
  return {
    read: (from) => {
      if (from.takeNil()) return null;
      const record = from.createMap<AnyValue>();
      for (let left = from.mapHeader(); left > 0; left -= 1) {
        const name = keys.read(from);
        setEntry(record, name, codecOfField(name).read(from));
      }
      return record;
    },
    write: (into, record) => {
      if (!isOpaqueRecord(record)) return ANY.write(into, record);
      const entries = Object.entries(record);
      into.mapHeader(entries.length);
      for (const [name, value] of entries) {
        keys.write(into, name);
        codecOfField(name).write(into, value);
      }
    },
  };
}

/** Returns the codec of a list, or nil. */
export const listCodec = (item: ValueCodec<AnyValue>): ValueCodec<AnyValue> => ({
  read: (from) =>
    from.isList()
      ? Array.from({ length: from.listHeader() }, () => item.read(from))
      : ANY.read(from),
  write: (into, items) => {
    if (!Array.isArray(items)) return ANY.write(into, items);
    into.listHeader(items.length);
    for (const one of items as readonly AnyValue[]) item.write(into, one);
  },
});

/** Returns the codec of values that one msgpack raw contains: Go's `MarshalBinary`. */
export function rawCodec<T>(zero: T, values: ValueCodec<T>): Codec<T> {
  const codec: Codec<T> = {
    zero,
    read: (from) => from.readEmbedded(from.raw(), values),
    write: (into, value) => {
      const inner = new MsgpackWriter();
      values.write(inner, value);
      into.raw(inner.finish());
    },
    decode: (encoded) => codec.read(new MsgpackReader(encoded)),
    encode: (value) => {
      const into = new MsgpackWriter();
      codec.write(into, value);
      return into.finish();
    },
  };
  return codec;
}

const WEIGHT: ValueCodec<AnyValue> = {
  read: (from) => ANY.read(from),
  write: (into, value) =>
    typeof value === "number" ? into.float32(value) : ANY.write(into, value),
};

const SERVICE_NAME = codecOf(struct({ Name: text }));
/** The keys of a map that are structs. */
const SERVICE_KEYS: ValueCodec<string> = {
  read: (from) => SERVICE_NAME.read(from).Name,
  write: (into, Name) => SERVICE_NAME.write(into, { Name }),
};

/** Encodes a value and reads it in another form. Limits apply to messages, so none apply here. */
const convert = <A, B>(value: A, from: Codec<A>, to: Codec<B>): B =>
  to.read(new MsgpackReader(from.encode(value), 0, Infinity));

const SOURCE = msgpackCodec(SourceIntention);
/**
 * The pairs of a source of intentions and its record, which have the same msgpack. The write of one
 * intention keeps the other sources of its entry, so they are converted only once.
 */
const recordsOfSources = new WeakMap<SourceIntention, OpaqueRecord>();
interface Pair {
  readonly source: SourceIntention;
  readonly bytes: Uint8Array;
}
const pairsOfRecords = new WeakMap<object, Pair>();

function paired(given: SourceIntention): SourceIntention {
  if (recordsOfSources.has(given)) return given;
  const source = convert(given, SOURCE, SOURCE);
  const record = convert(given, SOURCE, ANY) as OpaqueRecord;
  recordsOfSources.set(source, record);
  pairsOfRecords.set(record, { source, bytes: SOURCE.encode(source) });
  return source;
}

/** Returns the entry with sources that `recordOfEntry` and `entryOfRecord` need not convert. */
export const withPairedSources = (entry: ServiceIntentions): ServiceIntentions => ({
  ...entry,
  Sources: entry.Sources?.map(paired) ?? null,
});

/** Returns the pairs of a list of records, if all are paired. */
function pairsOf(list: AnyValue | undefined): readonly Pair[] | undefined {
  if (!Array.isArray(list) || !pairsOfRecords.has(list[0] as object)) return undefined;
  const pairs = list.map((record) => pairsOfRecords.get(record as object));
  return pairs.every((pair) => pair !== undefined) ? pairs : undefined;
}

/** Copies the bytes of paired records, instead of encoding them again. */
const SOURCE_RECORDS: ValueCodec<AnyValue> = {
  read: (from) => ANY.read(from),
  write: (into, list) => {
    const pairs = pairsOf(list);
    if (pairs === undefined) return ANY.write(into, list);
    into.listHeader(pairs.length);
    for (const { bytes } of pairs) into.bytes(bytes);
  },
};

const INTENTIONS = recordCodec({ Sources: SOURCE_RECORDS });

/** Returns the msgpack of the record of a `service-intentions` entry. */
export function encodeIntentionsRecord(record: OpaqueRecord): Uint8Array {
  const into = new MsgpackWriter();
  INTENTIONS.write(into, record);
  return into.finish();
}

const PLAIN = recordCodec({});
const IN_RAW = rawCodec(null, PLAIN);

/** The kinds with a codec of their own. The others are maps with text keys and 64-bit floats. */
const FORMS: ReadonlyMap<string, ValueCodec<OpaqueRecord | null>> = new Map([
  ["proxy-defaults", { ...IN_RAW, read: (from) => (from.takeNil() ? null : IN_RAW.read(from)) }],
  ["service-splitter", recordCodec({ Splits: listCodec(recordCodec({ Weight: WEIGHT })) })],
  ["service-intentions", INTENTIONS],
  ["bound-api-gateway", recordCodec({ Services: recordCodec({}, SERVICE_KEYS) })],
]);

/** Returns the codec of the entries of one kind. It reads nil as an entry without fields. */
export function entryRecordCodec(Kind: string): ValueCodec<OpaqueRecord> {
  const form = FORMS.get(Kind) ?? PLAIN;
  return {
    read: (from) => ({ ...form.read(from), Kind, ...(Kind === "mesh" ? { Name: Kind } : {}) }),
    write: (into, record) => form.write(into, record),
  };
}

/**
 * A `ConfigEntryRequest`: the body of log command 22, its snapshot record, and the arguments of
 * writes.
 */
export const CONFIG_ENTRY_REQUEST: Codec<OpaqueRecord> = rawCodec<OpaqueRecord>(
  {},
  {
    read: (from) => {
      const request = recordCodec({ Entry: entryRecordCodec(from.text()) }).read(from);
      if (request?.["Entry"] !== undefined) return request;
      throw new RollcallError("wire/malformed", "no config entry");
    },
    write: (into, request) => {
      const { Kind } = request["Entry"] as { readonly Kind: string };
      into.text(Kind);
      recordCodec({ Entry: entryRecordCodec(Kind) }).write(into, request);
    },
  },
);

const codecOfSchema = oncePer((schema: TSchema) => msgpackCodec(reportingUnknownFields(schema)));
const typedCodec = (kind: ConfigEntryKind) =>
  codecOfSchema(CONFIG_ENTRIES[kind]) as Codec<ConfigEntry>;

/** The records from which entries were decoded. */
const records = new WeakMap<ConfigEntry, OpaqueRecord>();

/**
 * Decodes the fields of a record that this version knows; `unknownFieldsOf` names the others.
 *
 * @throws {RollcallError} `wire/malformed`, also for an unknown kind
 */
export function entryOfRecord(record: OpaqueRecord): ConfigEntry {
  const kind = record["Kind"] as string;
  if (!isConfigEntryKind(kind)) {
    throw new RollcallError("wire/malformed", `invalid config entry kind: ${kind}`);
  }
  const pairs = kind === "service-intentions" ? pairsOf(record["Sources"]) : undefined;
  const Sources = pairs?.map(({ source }) => source);
  const entry = convert(Sources ? { ...record, Sources: null } : record, ANY, typedCodec(kind));
  if (Sources) Object.assign(entry, { Sources });
  records.set(entry, record);
  return entry;
}

/**
 * Returns the record of an entry. If `entryOfRecord` has returned this entry, the record has the
 * unknown fields too.
 */
export function recordOfEntry(entry: ConfigEntry): OpaqueRecord {
  const known = records.get(entry);
  if (known !== undefined) return known;
  const codec = typedCodec(entry.Kind as ConfigEntryKind);
  const sources = "Sources" in entry ? entry.Sources : null;
  if (!sources?.some((source) => recordsOfSources.has(source))) {
    return convert(entry, codec, ANY) as OpaqueRecord;
  }
  const record = convert({ ...entry, Sources: null }, codec, ANY) as OpaqueRecord;
  return Object.assign(record, {
    Sources: sources.map((source) => recordsOfSources.get(paired(source))),
  });
}
