/**
 * Creates msgpack codecs from schemas, for RPC messages and log entries in Consul's format. RPC,
 * the state store and the HTTP API therefore share the same records.
 *
 * Messages have all fields, also empty ones that JSON omits and those that JSON never has
 * (`x-wire-only`). Null and empty lists, maps and bytes stay distinct. In values without a schema,
 * integers are bigints and floats are numbers, so that encoding restores the original type.
 */
import {
  any,
  bool,
  bytes,
  duration as wireDuration,
  float32,
  float64,
  withNilValue,
  int64,
  lazyCodec,
  list,
  map,
  nullable,
  omitEmpty,
  sparse,
  struct,
  text as wireText,
  time as wireTime,
  wideUint64,
  type Codec,
  type Schema,
} from "../../encoding/msgpack/index.ts";
import {
  fieldKind,
  valuesOf,
  type FieldKind,
  type FieldSchema,
  type Static,
  type TSchema,
} from "./schema.ts";
import { collectingUnknownFields } from "./unknown-fields.ts";

export type { Codec } from "../../encoding/msgpack/index.ts";

/** The schema of each codec, by which tests find the methods that can return a kind of record. */
export const schemasOfCodecs = new WeakMap<object, TSchema>();

/** Returns the codec of a schema. */
export function msgpackCodec<T extends TSchema>(schema: T): Codec<Static<T>> {
  const codec = lazyCodec(() => wireSchema(schema)) as Codec<Static<T>>;
  schemasOfCodecs.set(codec, schema);
  return codec;
}

/**
 * Converts the schema of a field into its MessagePack schema.
 *
 * @param isStored the value is part of a record that keeps its unknown fields
 */
function wireSchema(schema: FieldSchema, isStored = false): Schema {
  const kind = fieldKind(schema);
  const plain = WIRE_SCHEMAS[kind](schema, isStored || schema["x-stored"] === true);
  const wire = schema["x-unknown"] === true ? collectingUnknownFields(plain) : plain;
  if (schema["x-nil"] !== undefined) return withNilValue(wire, schema["x-nil"]);
  const value = schema["x-nullable"] === true || kind === "bytes" ? nullable(wire) : wire;
  return schema["x-extra"] === true ? omitEmpty(value) : value;
}

/**
 * A compare-and-set can expect any 64-bit index. No record has one beyond the safe range, so all of
 * these are equivalent.
 */
const MODIFY_INDEX: Schema = { ...int64, saturates: true };

const WIRE_SCHEMAS: Readonly<
  Record<FieldKind, (schema: FieldSchema, isStored: boolean) => Schema>
> = {
  any: () => any,
  bool: () => bool,
  bytes: () => bytes,
  duration: () => wireDuration,
  float: (schema) => (schema["x-bits"] === 32 ? float32 : float64),
  int: () => int64,
  list: ({ items = {}, "x-repeated": isRepeated }, isStored) => {
    const of = list(wireSchema(items, isStored));
    return isRepeated === true ? { kind: "repeated", of } : of;
  },
  map: (schema, isStored) => map(wireSchema(valuesOf(schema), isStored)),
  struct: ({ properties = {}, "x-wire-only": wireOnly = {} }, isStored) => ({
    keepsUnknown: isStored,
    ...struct(
      Object.fromEntries([
        ...Object.entries(properties).map(
          ([name, field]) =>
            [name, name === "ModifyIndex" ? MODIFY_INDEX : wireSchema(field, isStored)] as const,
        ),
        ...Object.entries(wireOnly).map(
          ([name, field]) => [name, sparse(wireSchema(field, isStored))] as const,
        ),
      ]),
    ),
  }),
  text: () => wireText,
  time: () => wireTime,
  uint64: () => wideUint64,
};
