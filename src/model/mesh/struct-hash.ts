/**
 * The 64-bit hash that Consul computes of a Go value (library mitchellh/hashstructure, version 1):
 * FNV-1 of each scalar; lists combine the hashes of their elements in order, and structs and maps
 * those of their fields in any order.
 */
import { encodeGoText } from "../../encoding/msgpack/index.ts";
import { CONFIG_ENTRIES, type ConfigEntry, type ConfigEntryKind } from "./config-entry.ts";
import {
  fieldKind,
  valuesOf,
  type FieldSchema,
  type Static,
  type TSchema,
} from "../schema/schema.ts";
import { isZeroValue } from "../schema/zero-value.ts";

/** The low and the high 32 bits: bigints would take ten times as long. */
type Hash = readonly [low: number, high: number];
type Fields = Readonly<Record<string, unknown>>;

const EMPTY: Hash = [0, 0];
const TWO_32 = 2 ** 32;

function fnv(bytes: Uint8Array, length: number): Hash {
  let low = 0x8422_2325;
  let high = 0xcbf2_9ce4;
  for (let at = 0; at < length; at += 1) {
    // The prime is 2^40 + 435.
    const product = low * 435;
    high = (Math.imul(high, 435) + (low << 8) + Math.floor(product / TWO_32)) >>> 0;
    low = (product ^ (bytes[at] as number)) >>> 0;
  }
  return [low, high];
}

const scratch = Buffer.alloc(16);

function hashText(text: string): Hash {
  const bytes = encodeGoText(text);
  return fnv(bytes, bytes.length);
}
const hashByte = (value: number): Hash => fnv(scratch, scratch.writeUInt8(value));
const hashInteger = (value: number | bigint, bits = 64): Hash => {
  scratch.writeBigUInt64LE(BigInt.asUintN(64, BigInt(value)));
  return fnv(scratch, bits / 8);
};

function inOrder(first: Hash, second: Hash): Hash {
  scratch.writeUInt32LE(first[0], 0);
  scratch.writeUInt32LE(first[1], 4);
  scratch.writeUInt32LE(second[0], 8);
  return fnv(scratch, scratch.writeUInt32LE(second[1], 12));
}

function withField(hash: Hash, name: string, value: Hash): Hash {
  const field = inOrder(hashText(name), value);
  return [(hash[0] ^ field[0]) >>> 0, (hash[1] ^ field[1]) >>> 0];
}

const hashList = <T>(items: readonly T[], hashItem: (item: T) => Hash): Hash =>
  items.reduce((hash, item) => inOrder(hash, hashItem(item)), EMPTY);

const hashMap = (values: FieldSchema, map: Fields): Hash =>
  Object.entries(map).reduce(
    (hash, [key, value]) => withField(hash, key, hashOf(values, value)),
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

function hashStruct(schema: FieldSchema, record: Fields): Hash {
  const struct = schema["x-struct"] ?? "";
  let hash = hashText(struct);
  if (SCOPED.test(struct)) hash = withField(hash, "EnterpriseMeta", hashText("EnterpriseMeta"));
  for (const [name, field] of Object.entries({ ...schema.properties, ...schema["x-wire-only"] })) {
    if (IGNORED.has(name) || ADDED.has(`${struct}.${name}`)) continue;
    if (field["x-newest"] === true && isZeroValue(field, record[name])) continue;
    hash = withField(hash, name, hashOf(field, record[name]));
  }
  return hash;
}

/**
 * Computes the hash of a value with this schema.
 *
 * @param value undefined: the zero value of a field that only messages have
 */
function hashOf(schema: FieldSchema, value: unknown): Hash {
  const kind = fieldKind(schema);
  if (value === null) return ["list", "map", "bytes"].includes(kind) ? EMPTY : hashInteger(0);
  switch (kind) {
    case "struct":
      return hashStruct(schema, value as Fields);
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
      return fnv(
        scratch,
        schema["x-bits"] === 32
          ? scratch.writeFloatLE(value as number)
          : scratch.writeDoubleLE(value as number),
      );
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
  return (BigInt(high) << 32n) | BigInt(low);
}

/**
 * Returns the `Hash` of an entry. A secondary datacenter copies only the entries whose hash differs
 * from that of its own.
 */
export const configEntryHash = (entry: ConfigEntry): bigint =>
  structHash<TSchema>(CONFIG_ENTRIES[entry.Kind as ConfigEntryKind], entry);
