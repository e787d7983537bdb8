/** Go's zero values, which fields have until they are set. */
import { ZERO_TIME } from "../../encoding/msgpack/index.ts";
import { oncePer } from "../repeated-inputs.ts";
import { fieldKind, type FieldSchema, type Static, type TSchema } from "./schema.ts";

/** Returns a record whose fields all have their zero value. */
export const zeroValue = <T extends TSchema>(struct: T): Static<T> =>
  zeroRecordFactory(struct)() as Static<T>;

/** Returns a function that creates the zero value of a schema. Each record is a new object. */
export function zeroFactory(schema: FieldSchema): () => unknown {
  if (schema["x-nullable"] === true) return () => null;
  const kind = fieldKind(schema);
  if (kind === "struct") return zeroRecordFactory(schema);
  const zero = ZEROS[kind];
  return () => zero;
}

/**
 * Returns a function that creates a record with zero values, even if the schema is nullable. Fields
 * have the schema's order. Each record is a copy of a template, because V8 turns an object into a
 * dictionary if many fields are added one by one.
 */
export function zeroRecordFactory(struct: FieldSchema): () => Record<string, unknown> {
  const fields = Object.entries(struct.properties ?? {}).map(([name, field]) => ({
    name,
    zero: zeroFactory(field),
  }));
  const template = Object.fromEntries(fields.map(({ name, zero }) => [name, zero()]));
  const structs = fields.filter(({ name }) => isRecord(template[name]));
  return () => {
    const record = { ...template };
    for (const { name, zero } of structs) record[name] = zero();
    return record;
  };
}

const isRecord = (value: unknown): boolean => typeof value === "object" && value !== null;

const ZEROS = {
  any: null,
  bool: false,
  bytes: null,
  duration: 0,
  float: 0,
  int: 0,
  list: null,
  map: null,
  text: "",
  time: ZERO_TIME,
  uint64: 0n,
} as const;

/**
 * Whether a field is unset. Empty lists and maps are, and structs whose fields all are; a pointer
 * to such a struct is not.
 */
export const isZeroValue = (field: TSchema, value: unknown): boolean => zeroTestOf(field)(value);
const zeroTestOf = oncePer(zeroTest);

/** Returns a test for the zero value of a schema. */
export function zeroTest(schema: FieldSchema): (value: unknown) => boolean {
  const kind = fieldKind(schema);
  if (kind === "list" || kind === "map" || kind === "bytes") {
    return (value) => Object.keys(value ?? {}).length === 0;
  }
  if (schema["x-nullable"] === true) return (value) => value === null || value === undefined;
  if (kind !== "struct") return (value) => (value ?? ZEROS[kind]) === ZEROS[kind];
  const fields = Object.entries(schema.properties ?? {}).map(
    ([name, inner]) => [name, zeroTest(inner)] as const,
  );
  return (value) =>
    fields.every(([name, isZero]) =>
      isZero((value as Readonly<Record<string, unknown>> | null)?.[name]),
    );
}
