/**
 * The fast path of the JSON decoder, for JSON that matches its schema exactly. It returns NOT_DECODED at the first
 * unusual key or value. json-decode.ts then decodes the text again, and finds Go's error text. A property test checks
 * that both return the same records.
 */
import { numbered, specialize, type GeneratedCode } from "../msgpack/index.ts";
import { tryDecodeBase64 } from "./base64.ts";
import { parseDuration } from "./duration.ts";
import { isJsonObject, type JsonValue } from "./json-parse.ts";
import { fieldKind, valuesOf, type FieldKind, type FieldSchema } from "./schema.ts";
import { parseTime } from "./time.ts";
import { zeroFactory, zeroRecordFactory } from "./zero-value.ts";

/** Returned instead of a value: the full decoder has to decode the text. */
export const NOT_DECODED: unique symbol = Symbol("not decoded");

type Decode = (value: JsonValue) => unknown;

/** @param initial values of missing and null fields, if not Go's zero value */
export function fastDecoder(schema: FieldSchema, initial?: object): Decode {
  const decode = compileValue(schema, initial);
  const zero = zeroFactory(schema);
  return (value) => (value === null ? zero() : decode(value));
}

function compileValue(schema: FieldSchema, initial?: object): Decode {
  const kind = fieldKind(schema);
  if (kind === "struct") return structDecoder(schema, initial);
  if (kind === "list") return listDecoder(schema.items ?? {});
  return kind === "map" ? mapDecoder(valuesOf(schema)) : SCALARS[kind];
}

const SCALARS: Readonly<Record<Exclude<FieldKind, "struct" | "list" | "map">, Decode>> = {
  text: (value) => (typeof value === "string" ? value : NOT_DECODED),
  bool: (value) => (typeof value === "boolean" ? value : NOT_DECODED),
  // The full decoder handles negative numbers, which some fields do not allow. `+ 0` turns -0 into 0.
  int: (value) => (typeof value === "number" && value >= 0 ? value + 0 : NOT_DECODED),
  uint64: (value) => (typeof value === "number" && value >= 0 ? BigInt(value) : NOT_DECODED),
  float: (value) => (typeof value === "number" ? value : NOT_DECODED),
  bytes: (value) =>
    typeof value === "string" ? (tryDecodeBase64(value) ?? NOT_DECODED) : NOT_DECODED,
  duration: (value) => {
    if (typeof value === "string") return parseDuration(value) ?? NOT_DECODED;
    return typeof value === "number" ? value + 0 : NOT_DECODED;
  },
  time: (value) => (typeof value === "string" ? (parseTime(value) ?? NOT_DECODED) : NOT_DECODED),
  any: (value) => (typeof value === "object" ? NOT_DECODED : value),
};

function listDecoder(items: FieldSchema): Decode {
  const decode = fastDecoder(items);
  return (value) => {
    if (!Array.isArray(value)) return NOT_DECODED;
    const list: unknown[] = [];
    for (let i = 0; i < value.length; i++) {
      const item = decode(value[i] as JsonValue);
      if (item === NOT_DECODED) return NOT_DECODED;
      list.push(item);
    }
    return list;
  };
}

function mapDecoder(values: FieldSchema): Decode {
  const decode = fastDecoder(values);
  return (value) => {
    if (!isJsonObject(value)) return NOT_DECODED;
    const map = Object.create(null) as Record<string, unknown>;
    for (const key in value) {
      const item = decode(value[key] as JsonValue);
      if (item === NOT_DECODED) return NOT_DECODED;
      map[key] = item;
    }
    return map;
  };
}

interface Field {
  readonly name: string;
  readonly isNullable: boolean;
  readonly decode: Decode;
}

function structDecoder(schema: FieldSchema, initial?: object): Decode {
  const zero = zeroRecordFactory(schema);
  const fields = new Map<string, Field>();
  for (const [name, field] of Object.entries(schema.properties ?? {})) {
    const isNullable = field["x-nullable"] === true;
    fields.set(name, { name, isNullable, decode: compileValue(field) });
  }
  for (const [name, { "x-alias": aliases = [] }] of Object.entries(schema.properties ?? {})) {
    const field = fields.get(name);
    for (const alias of aliases) {
      if (field !== undefined && !fields.has(alias)) fields.set(alias, field);
    }
  }
  const interpret: Decode = (value) => {
    if (!isJsonObject(value)) return NOT_DECODED;
    const record = initial === undefined ? zero() : Object.assign(zero(), initial);
    for (const key in value) {
      const field = fields.get(key);
      if (field === undefined) return NOT_DECODED;
      // The full decoder decides between a name and its alias.
      if (field.name !== key && Object.hasOwn(value, field.name)) return NOT_DECODED;
      const given = value[key] as JsonValue;
      if (given === null) {
        if (field.isNullable) record[field.name] = null;
        continue;
      }
      const decoded = field.decode(given);
      if (decoded === NOT_DECODED) return NOT_DECODED;
      record[field.name] = decoded;
    }
    return record;
  };
  if (initial !== undefined) return interpret;
  return specialize<JsonValue, void, unknown>(interpret, () =>
    generateStruct(schema, fields, interpret),
  );
}

/** The code calls `interpret` for objects with other keys than the names of the fields. */
function generateStruct(
  schema: FieldSchema,
  fields: ReadonlyMap<string, Field>,
  interpret: Decode,
): GeneratedCode {
  const properties = Object.entries(schema.properties ?? {});
  const names = properties.map(([name]) => JSON.stringify(name));
  const cases = names.map((name, at) => `case ${name}: given${at} = value[key]; break;`);
  const decodings = names.map(
    (_, at) => `const field${at} = given${at} === null ? zero${at}() : decode${at}(given${at});
      if (field${at} === NOT_DECODED) return NOT_DECODED;`,
  );
  const source = `(value) => {
    if (!isJsonObject(value)) return NOT_DECODED;
    ${names.map((_, at) => `let given${at} = null;`).join(" ")}
    for (const key in value) {
      switch (key) { ${cases.join(" ")} default: return interpret(value); }
    }
    ${decodings.join("\n")}
    return { ${names.map((name, at) => `${name}: field${at}`).join(", ")} };
  }`;
  const bindings = {
    ...numbered(
      "zero",
      properties.map(([, field]) => zeroFactory(field)),
    ),
    ...numbered(
      "decode",
      properties.map(([name]) => fields.get(name)?.decode),
    ),
  };
  return { source, bindings: { ...bindings, isJsonObject, NOT_DECODED, interpret } };
}
