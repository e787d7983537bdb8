/**
 * The 64-bit hash that Consul computes of a Go value (library mitchellh/hashstructure, version 1):
 * FNV-1 of each scalar; lists combine the hashes of their elements in order, and structs and maps
 * those of their fields in any order.
 */
import { encodeGoText } from "../../encoding/msgpack/index.ts";
import { CONFIG_ENTRIES, type ConfigEntry, type ConfigEntryKind } from "./config-entry.ts";
import { SourceIntention } from "./intention.ts";
import {
  fieldKind,
  valuesOf,
  type FieldSchema,
  type Static,
  type TSchema,
} from "../schema/schema.ts";
import { oncePer } from "../repeated-inputs.ts";
import { isZeroValue } from "../schema/zero-value.ts";

/** The low and the high 32 bits, with a sign: bigints would take ten times as long. */
type Hash = readonly [low: number, high: number];
type Fields = Readonly<Record<string, unknown>>;

const EMPTY: Hash = [0, 0];

function fnv(bytes: Uint8Array, length: number): Hash {
  let low = 0x8422_2325 | 0;
  let high = 0xcbf2_9ce4 | 0;
  for (let at = 0; at < length; at += 1) {
    // The prime is 2^40 + 435.
    const carry = ((low >>> 16) * 435 + (((low & 0xffff) * 435) >>> 16)) >>> 16;
    high = (Math.imul(high, 435) + (low << 8) + carry) | 0;
    low = Math.imul(low, 435) ^ (bytes[at] as number);
  }
  return [low, high];
}

const scratch = new Uint8Array(64);
const view = new DataView(scratch.buffer);

function hashText(text: string): Hash {
  // Most texts are short and in ASCII, and need no buffer of their own.
  let at = 0;
  for (; at < scratch.length && at < text.length && text.charCodeAt(at) < 0x80; at += 1) {
    scratch[at] = text.charCodeAt(at);
  }
  if (at === text.length) return fnv(scratch, at);
  const bytes = encodeGoText(text);
  return fnv(bytes, bytes.length);
}

function hashInteger(value: number | bigint, bits = 64): Hash {
  view.setBigUint64(0, BigInt(value), true);
  return fnv(scratch, bits / 8);
}
const hashByte = (value: number): Hash => hashInteger(value, 8);
const HASH_OF_ZERO = hashInteger(0);

function hashFloat(value: number, bits = 64): Hash {
  if (bits === 32) view.setFloat32(0, value, true);
  else view.setFloat64(0, value, true);
  return fnv(scratch, bits / 8);
}

function inOrder(first: Hash, second: Hash): Hash {
  view.setInt32(0, first[0], true);
  view.setInt32(4, first[1], true);
  view.setInt32(8, second[0], true);
  view.setInt32(12, second[1], true);
  return fnv(scratch, 16);
}

function withField(hash: Hash, name: Hash, value: Hash): Hash {
  const field = inOrder(name, value);
  return [hash[0] ^ field[0], hash[1] ^ field[1]];
}

const hashList = <T>(items: readonly T[], hashItem: (item: T) => Hash): Hash =>
  items.reduce((hash, item) => inOrder(hash, hashItem(item)), EMPTY);

const hashMap = (values: FieldSchema, map: Fields): Hash =>
  Object.entries(map).reduce(
    (hash, [key, value]) => withField(hash, hashText(key), hashOf(values, value)),
    EMPTY,
  );

/** Structs that embed `EnterpriseMeta`, which has no fields in the community edition. */
const SCOPED =
  /ConfigEntry$|^(UpstreamConfig|IngressService|LinkedService|HTTPService|TCPService|ResourceReference|SourceIntention)$/;
const IGNORED: ReadonlySet<string> = new Set(["Hash", "CreateIndex", "ModifyIndex"]);
/** The fields that Consul's Go structs do not have, and that the hash therefore omits. */
const ADDED: ReadonlySet<string> = new Set([
  "MeshConfigEntry.Kind",
  "MeshConfigEntry.Name",
  "ExportedServicesConfigEntry.Kind",
]);

/** Returns the parts of a struct's hash that do not depend on its values. */
const layoutOf = oncePer((schema: FieldSchema) => {
  const struct = schema["x-struct"] ?? "";
  const scope = hashText("EnterpriseMeta");
  return {
    start: SCOPED.test(struct) ? withField(hashText(struct), scope, scope) : hashText(struct),
    fields: Object.entries({ ...schema.properties, ...schema["x-wire-only"] })
      .filter(([name]) => !IGNORED.has(name) && !ADDED.has(`${struct}.${name}`))
      .map(([name, field]) => ({
        name,
        field,
        kind: fieldKind(field),
        isNewest: field["x-newest"] === true,
        nameHash: hashText(name),
      })),
  };
});

function hashStruct(schema: FieldSchema, record: Fields): Hash {
  const { start, fields } = layoutOf(schema);
  let hash = start;
  for (const { name, field, kind, isNewest, nameHash } of fields) {
    if (isNewest && isZeroValue(field, record[name])) continue;
    hash = withField(hash, nameHash, hashOf(field, record[name], kind));
  }
  return hash;
}

/** The versions of an entry share their unchanged sources, so each is hashed once. */
const hashSource = oncePer((source: Fields) => hashStruct(SourceIntention as TSchema, source));

/**
 * Computes the hash of a value with this schema.
 *
 * @param value undefined: the zero value of a field that only messages have
 */
function hashOf(schema: FieldSchema, value: unknown, kind = fieldKind(schema)): Hash {
  if (value === null) {
    return kind === "list" || kind === "map" || kind === "bytes" ? EMPTY : HASH_OF_ZERO;
  }
  switch (kind) {
    case "struct":
      return schema["x-struct"] === "SourceIntention"
        ? hashSource(value as Fields)
        : hashStruct(schema, value as Fields);
    case "list":
      return hashList(value as readonly unknown[], (item) => hashOf(schema.items ?? {}, item));
    case "map":
      return hashMap(valuesOf(schema), value as Fields);
    case "bytes":
      return hashList([...(value as Uint8Array)], hashByte);
    case "text":
      return hashText((value as string | undefined) ?? "");
    case "bool":
      return hashByte(value === true ? 1 : 0);
    case "int":
    case "uint64":
    case "duration":
      return hashInteger(
        typeof value === "bigint" ? value : Math.round(value as number),
        schema["x-bits"],
      );
    case "float":
      return hashFloat(value as number, schema["x-bits"]);
    case "time":
      // Go's `time.Time` has no exported field, so only its name is hashed.
      return hashText("Time");
    case "any":
      return hashOf(schemaOfValue(value), value);
  }
}

function schemaOfValue(value: unknown): FieldSchema {
  if (typeof value === "bigint") return { "x-go": "int" };
  if (typeof value !== "object") return { type: typeof value };
  if (value instanceof Uint8Array) return { "x-go": "bytes" };
  return { "x-go": Array.isArray(value) ? "list" : "map" };
}

/**
 * Returns the hash that Consul computes of a value. The schema must have the names of Go's structs,
 * because they are hashed too.
 */
export function structHash<T extends TSchema>(schema: T, value: Static<T>): bigint {
  const [low, high] = hashOf(schema, value);
  return (BigInt(high >>> 0) << 32n) | BigInt(low >>> 0);
}

/**
 * Returns the `Hash` of an entry. A secondary datacenter copies only the entries whose hash differs
 * from that of its own.
 */
export const configEntryHash = (entry: ConfigEntry): bigint =>
  structHash<TSchema>(CONFIG_ENTRIES[entry.Kind as ConfigEntryKind], entry);
