/**
 * The fast path of the JSON decoder, for JSON that matches its schema exactly. It decodes bytes to
 * records in one pass, and returns NOT_DECODED at the first unusual or repeated key, or unusual
 * value. decode.ts then decodes the text again, and finds Go's error text. A property test checks
 * that both return the same records.
 */
import { ELEMENTS_PER_LIST, LIMITS } from "../../limits/index.ts";
import {
  isIntegerKey,
  numbered,
  specialize,
  type GeneratedCode,
} from "../../encoding/msgpack/index.ts";
import { parseDuration, parseTime } from "../../encoding/go/index.ts";
import { JsonReader, NOT_DECODED } from "./reader.ts";
import { fieldKind, valuesOf, type FieldKind, type FieldSchema } from "../schema/schema.ts";
import { zeroFactory, zeroRecordFactory } from "../schema/zero-value.ts";

const QUOTE = 0x22;
const COMMA = 0x2c;
const COLON = 0x3a;
const OPEN_LIST = 0x5b;
const CLOSE_LIST = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;

type Decode = (from: JsonReader) => unknown;

/**
 * Creates a decoder that reads usual JSON directly from its bytes.
 *
 * @param initial values of missing and null fields, if not Go's zero value
 */
export function fastDecoder(schema: FieldSchema, initial?: object): (json: Uint8Array) => unknown {
  const decode = compile(schema, initial);
  return (json) => {
    const from = new JsonReader(json);
    const value = decode(from);
    return from.peek() === -1 ? value : NOT_DECODED;
  };
}

/** Returns a decoder that also accepts null. */
function compile(schema: FieldSchema, initial?: object): Decode {
  const decode = compileValue(schema, initial);
  const zero = zeroFactory(schema);
  return (from) => (from.takeNull() ? zero() : decode(from));
}

function compileValue(schema: FieldSchema, initial?: object): Decode {
  const kind = fieldKind(schema);
  if (kind === "struct") return structDecoder(schema, initial);
  if (kind === "list") return listDecoder(compile(schema.items ?? {}));
  return kind === "map" ? mapDecoder(compile(valuesOf(schema))) : SCALARS[kind];
}

function parseText(from: JsonReader, parse: (text: string) => unknown): unknown {
  const text = from.text();
  return text === NOT_DECODED ? text : (parse(text) ?? NOT_DECODED);
}

const SCALARS: Readonly<Record<Exclude<FieldKind, "struct" | "list" | "map">, Decode>> = {
  text: (from) => from.text(),
  bool: (from) => from.bool(),
  int: (from) => from.integer(),
  uint64: (from) => {
    const value = from.integer();
    return value === NOT_DECODED ? value : BigInt(value);
  },
  float: (from) => from.integer(),
  bytes: (from) => from.base64(),
  duration: (from) => (from.peek() === QUOTE ? parseText(from, parseDuration) : from.integer()),
  time: (from) => parseText(from, parseTime),
  any: (from) => {
    if (from.peek() === QUOTE) return from.text();
    const value = from.bool();
    return value === NOT_DECODED ? from.integer() : value;
  },
};

function listDecoder(decode: Decode): Decode {
  return (from) => {
    if (!from.take(OPEN_LIST)) return NOT_DECODED;
    const list: unknown[] = [];
    if (from.take(CLOSE_LIST)) return list;
    do {
      const item = decode(from);
      if (item === NOT_DECODED || list.length === ELEMENTS_PER_LIST) return NOT_DECODED;
      list.push(item);
    } while (from.take(COMMA));
    return from.take(CLOSE_LIST) ? list : NOT_DECODED;
  };
}

function mapDecoder(decode: Decode): Decode {
  return (from) => {
    if (!from.take(OPEN_OBJECT)) return NOT_DECODED;
    const map = Object.create(null) as Record<string, unknown>;
    if (from.take(CLOSE_OBJECT)) return map;
    let count = 0;
    do {
      const key = from.text();
      if (key === NOT_DECODED || isIntegerKey(key) || !from.take(COLON)) return NOT_DECODED;
      const item = map[key] === undefined ? decode(from) : NOT_DECODED;
      if (item === NOT_DECODED || count++ === LIMITS.map_keys.value) return NOT_DECODED;
      map[key] = item;
    } while (from.take(COMMA));
    return from.take(CLOSE_OBJECT) ? map : NOT_DECODED;
  };
}

interface Field {
  readonly name: string;
  readonly decode: Decode;
  /** The functions that return the field's value if it is missing, and if it is null. */
  readonly ifMissing: () => unknown;
  readonly ifNull: () => unknown;
}

function structDecoder(schema: FieldSchema, initial: object = {}): Decode {
  const fields = Object.entries(schema.properties ?? {}).map(([name, field]): Field => {
    const zero = zeroFactory(field);
    const ifMissing = name in initial ? () => initial[name as keyof typeof initial] : zero;
    const ifNull = field["x-nullable"] === true ? zero : ifMissing;
    return { name, decode: compileValue(field), ifMissing, ifNull };
  });
  const keys = fields.map(({ name }) => Buffer.from(JSON.stringify(name)));
  const newRecord = zeroRecordFactory(schema);
  const interpret: Decode = (from) => {
    if (!from.take(OPEN_OBJECT)) return NOT_DECODED;
    const record = Object.assign(newRecord(), initial) as Record<string, unknown>;
    if (from.take(CLOSE_OBJECT)) return record;
    let at = -1;
    const seen: number[] = [];
    do {
      const field = fields[(at = from.takeKey(keys, at + 1))];
      if (field === undefined || seen.includes(at)) return NOT_DECODED;
      seen.push(at);
      const value = from.takeNull() ? field.ifNull() : field.decode(from);
      if (value === NOT_DECODED) return NOT_DECODED;
      record[field.name] = value;
    } while (from.take(COMMA));
    return from.take(CLOSE_OBJECT) ? record : NOT_DECODED;
  };
  if (Object.keys(initial).length > 0) return interpret;
  return specialize<JsonReader, void, unknown>(interpret, () => generateStruct(fields, keys));
}

function generateStruct(fields: readonly Field[], keys: readonly Uint8Array[]): GeneratedCode {
  const cases = fields.map(
    (_, at) => `case ${at}:
      if (value${at} !== undefined) return NOT_DECODED;
      value${at} = from.takeNull() ? zero${at}() : decode${at}(from);
      if (value${at} === NOT_DECODED) return NOT_DECODED;
      break;`,
  );
  const properties = fields.map(
    ({ name }, at) =>
      `${JSON.stringify(name)}: value${at} === undefined ? zero${at}() : value${at}`,
  );
  const source = `(from) => {
    if (!from.take(${OPEN_OBJECT})) return NOT_DECODED;
    ${fields.map((_, at) => `let value${at};`).join(" ")}
    if (!from.take(${CLOSE_OBJECT})) {
      let at = -1;
      do {
        switch (at = from.takeKey(keys, at + 1)) { ${cases.join("\n")} default: return NOT_DECODED; }
      } while (from.take(${COMMA}));
      if (!from.take(${CLOSE_OBJECT})) return NOT_DECODED;
    }
    return { ${properties.join(", ")} };
  }`;
  const bindings = {
    ...numbered(
      "zero",
      fields.map(({ ifMissing }) => ifMissing),
    ),
    ...numbered(
      "decode",
      fields.map(({ decode }) => decode),
    ),
  };
  return { source, bindings: { ...bindings, keys, NOT_DECODED } };
}
