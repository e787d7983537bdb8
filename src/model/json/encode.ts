/**
 * Encodes records as JSON with the same bytes as Go's encoding/json: fields in the schema's order,
 * without empty `omitempty` fields, map keys sorted by bytes, `<`, `>` and `&` escaped.
 *
 * A schema is compiled once, to a tree of closures. Frequent structs get generated code
 * (`specialize`).
 */
import {
  numbered,
  specialize,
  ZERO_TIME,
  type GeneratedCode,
  type GoTime,
} from "../../encoding/msgpack/index.ts";
import { formatDuration, compareKeys, formatTime } from "../../encoding/go/index.ts";
import { newLine } from "./pretty.ts";
import { encodeString } from "./string.ts";
import { JsonWriter, literal, type Literal } from "./writer.ts";
import {
  fieldKind,
  outputFieldsOf,
  valuesOf,
  type FieldSchema,
  type Static,
  type TSchema,
} from "../schema/schema.ts";
import { zeroTest } from "../schema/zero-value.ts";

type Encode = (into: JsonWriter, value: unknown) => void;

/** The layout of JSON output. "pretty" has one item per line, indented by four spaces per level. */
export type JsonStyle = "compact" | "pretty";

/**
 * The writer that all texts share which are encoded in one piece, since its buffer has already
 * grown.
 */
const writer = new JsonWriter();

/** Returns an encoder, which is compiled at its first use. */
export function jsonEncoder<T extends TSchema>(
  schema: T,
  style: JsonStyle = "compact",
): (value: Static<T>) => string {
  let encode: Encode | undefined;
  return (value) => {
    encode ??= compile(schema, layoutOf(style, Infinity));
    writer.clear();
    encode(writer, value);
    return writer.takeText();
  };
}

/**
 * Returns an encoder to UTF-8 for callers that must not block the event loop. If a list or a map is
 * expected to exceed `bytesMax`, the encoder returns the text in parts, and encodes each when it is
 * requested. A part, which can be empty, follows each failed attempt to encode an item at once,
 * which takes as long as encoding `bytesMax`.
 */
export function partialJsonEncoder<T extends TSchema>(
  schema: T,
  style: JsonStyle,
  bytesMax: number,
): (value: Static<T>) => Buffer | Iterable<Buffer> {
  const { encode, split } = compilePartial(schema, layoutOf(style, bytesMax));
  function* partsOf(value: unknown): Generator<Buffer> {
    const into = new JsonWriter();
    yield* split(into, value);
    yield into.takeBytes();
  }
  return (value) => {
    writer.clear();
    if (tryEncode(encode, writer, value)) return writer.takeBytes();
    return { [Symbol.iterator]: () => partsOf(value) };
  };
}

/**
 * The texts around the items of a list or an object. They are compiled once, since a schema defines
 * each value's depth.
 */
interface Layout {
  /**
   * The text before the first item of a list or object. `next` precedes each other item, and `last`
   * follows the last one.
   */
  readonly first: string;
  readonly next: string;
  readonly last: string;
  /** The text between a key and its value. */
  readonly colon: string;
  /** The layout of nested lists and objects. */
  readonly inner: () => Layout;
  /** Encoders of lists and maps throw `TOO_LONG` if they expect more bytes. */
  readonly bytesMax: number;
}

function layoutOf(style: JsonStyle, bytesMax: number, depth = 0): Layout {
  const inner = (): Layout => layoutOf(style, bytesMax, depth + 1);
  if (style === "compact") {
    return { first: "", next: ",", last: "", colon: ":", inner, bytesMax };
  }
  const line = newLine(depth + 1);
  return { first: line, next: `,${line}`, last: newLine(depth), colon: ": ", inner, bytesMax };
}

/** Ends an attempt to encode a value at once. This error never leaves the file. */
const TOO_LONG = new RangeError("the text is too long");

/**
 * Encodes a value into the writer.
 *
 * @returns false if the value is too long; nothing is written then
 */
function tryEncode(encode: Encode, into: JsonWriter, value: unknown): boolean {
  const { lengthBytes } = into;
  try {
    encode(into, value);
    return true;
  } catch (error) {
    if (error !== TOO_LONG) throw error;
    into.lengthBytes = lengthBytes;
    return false;
  }
}

const NULL = literal("null");
const TRUE = literal("true");
const FALSE = literal("false");
const EMPTY_LIST = literal("[]");
const EMPTY_OBJECT = literal("{}");

function compile(schema: FieldSchema, layout: Layout): Encode {
  const encode = compileValue(schema, layout);
  if (schema["x-nullable"] !== true) return encode;
  return (into, value) => (value === null ? into.literal(NULL) : encode(into, value));
}

function compileValue(schema: FieldSchema, layout: Layout): Encode {
  switch (fieldKind(schema)) {
    case "struct":
      return structEncoder(outputFieldsOf(schema), layout);
    case "list":
      return listEncoder(compile(schema.items ?? {}, layout.inner()), layout);
    case "map":
      return mapEncoder(compile(valuesOf(schema), layout.inner()), layout);
    case "bytes":
      return encodeBytes;
    case "duration":
      return schema["x-output"] === "string"
        ? (into, value) => into.text(formatDuration(value as number))
        : encodeNumber;
    case "time":
      return (into, value) => into.text(formatTime(value as GoTime));
    case "int":
      return encodeNumber;
    case "float":
      return schema["x-bits"] === 32 ? encodeFloat32 : encodeNumber;
    case "uint64":
      return (into, value) => (value === 0n ? into.number(0) : into.raw(String(value)));
    case "text":
      return (into, value) => into.text(value as string);
    case "bool":
      return (into, value) => into.literal(value === true ? TRUE : FALSE);
    case "any":
      return anyEncoder(layout);
  }
}

interface FieldEncoder {
  readonly name: string;
  /**
   * The label `"Name":` with the text that precedes it: one for the first field of an object, and
   * one for the other fields.
   */
  readonly firstLabel: Literal;
  readonly nextLabel: Literal;
  readonly encode: Encode;
  /** Reports whether to omit a value. Undefined: never. */
  readonly isEmpty: ((value: unknown) => boolean) | undefined;
}

function structEncoder(
  properties: Readonly<Record<string, FieldSchema>>,
  { first, next, last, colon, inner }: Layout,
): Encode {
  const fields: readonly FieldEncoder[] = Object.entries(properties).map(([name, schema]) => ({
    name,
    firstLabel: literal(`{${first}${encodeString(name)}${colon}`),
    nextLabel: literal(`${next}${encodeString(name)}${colon}`),
    encode: compile(schema, inner()),
    isEmpty:
      schema["x-omitzero"] === true
        ? zeroTest(schema)
        : schema["x-omitempty"] === true
          ? emptyTest(schema)
          : undefined,
  }));
  const end = literal(`${last}}`);
  const interpret: Encode = (into, value) => {
    const record = value as Readonly<Record<string, unknown>>;
    let isFirst = true;
    for (const { name, firstLabel, nextLabel, encode, isEmpty } of fields) {
      const field = record[name];
      if (isEmpty?.(field) === true) continue;
      into.literal(isFirst ? firstLabel : nextLabel);
      encode(into, field);
      isFirst = false;
    }
    into.literal(isFirst ? EMPTY_OBJECT : end);
  };
  return specialize(interpret, () => generateStruct(fields, end));
}

function generateStruct(fields: readonly FieldEncoder[], end: Literal): GeneratedCode {
  const statements = fields.map(({ name, isEmpty }, at) => {
    const field = `record[${JSON.stringify(name)}]`;
    const write = `into.literal(isFirst ? firstLabel${at} : nextLabel${at}); encode${at}(into, ${field}); isFirst = false;`;
    return isEmpty === undefined ? write : `if (!isEmpty${at}(${field})) { ${write} }`;
  });
  const source = `(into, record) => {
    let isFirst = true;
    ${statements.join("\n")}
    into.literal(isFirst ? EMPTY_OBJECT : end);
  }`;
  const bindings = { end, EMPTY_OBJECT };
  for (const part of ["firstLabel", "nextLabel", "encode", "isEmpty"] as const) {
    Object.assign(
      bindings,
      numbered(
        part,
        fields.map((field) => field[part]),
      ),
    );
  }
  return { source, bindings };
}

/** Digits that identify every number of 32 bits. */
const FLOAT32_DIGITS = 9;

/** Writes the fewest digits that identify a number of 32 bits: 99.99, not 99.98999786376953. */
function encodeFloat32(into: JsonWriter, value: unknown): void {
  const exact = Math.fround(value as number);
  for (let digits = 1; digits <= FLOAT32_DIGITS; digits++) {
    const rounded = Number(exact.toPrecision(digits));
    if (Math.fround(rounded) === exact) return into.number(rounded);
  }
  into.number(exact);
}

/**
 * Returns the test for the values that Go's `omitempty` omits: 0, false, "", null, and empty lists
 * and maps. It never omits a struct.
 */
function emptyTest(schema: FieldSchema): ((value: unknown) => boolean) | undefined {
  switch (fieldKind(schema)) {
    case "text":
      // Records lack a wire-only field while it is empty.
      return (value) => value === "" || value === undefined;
    case "bool":
      return schema["x-nullable"] === true ? (value) => value === null : (value) => value === false;
    case "int":
    case "float":
    case "duration":
      return schema["x-nullable"] === true
        ? (value) => value === null
        : (value) => value === 0 || value === undefined;
    case "uint64":
      return (value) => value === 0n;
    case "list":
    case "bytes":
      return (value) => value === null || (value as ArrayLike<unknown>).length === 0;
    case "map":
      return (value) => value === null || Object.keys(value as object).length === 0;
    case "struct":
      return schema["x-nullable"] === true ? (value) => value === null : undefined;
    case "time":
      // Consul's own encoders omit a zero time.
      return schema["x-nullable"] === true
        ? (value) => value === null
        : (value) => (value as GoTime).unixSeconds === ZERO_TIME.unixSeconds;
    case "any":
      return (value) => value === null;
  }
}

/**
 * The number of items after which the length of a whole list is estimated, so that little work is
 * lost if it is too long.
 */
const ESTIMATED_ITEMS = 64;

function listEncoder(encode: Encode, layout: Layout): Encode {
  const [open, next, close] = [
    literal(`[${layout.first}`),
    literal(layout.next),
    literal(`${layout.last}]`),
  ];
  const { bytesMax } = layout;
  return (into, value) => {
    const items = value as readonly unknown[];
    const start = into.lengthBytes;
    for (let at = 0; at < items.length; at++) {
      into.literal(at === 0 ? open : next);
      encode(into, items[at]);
      const lengthBytes = into.lengthBytes - start;
      const factor = at < ESTIMATED_ITEMS ? 1 : items.length / (at + 1);
      if (factor * lengthBytes > bytesMax) throw TOO_LONG;
    }
    into.literal(items.length === 0 ? EMPTY_LIST : close);
  };
}

function mapEncoder(encode: Encode, layout: Layout): Encode {
  const [open, next, close] = [
    literal(`{${layout.first}`),
    literal(layout.next),
    literal(`${layout.last}}`),
  ];
  const colon = literal(layout.colon);
  return (into, value) => {
    const map = value as Readonly<Record<string, unknown>>;
    const keys = Object.keys(map);
    if (keys.length > 1) keys.sort(compareKeys);
    const start = into.lengthBytes;
    for (const key of keys) {
      into.literal(into.lengthBytes === start ? open : next);
      into.text(key);
      into.literal(colon);
      encode(into, map[key]);
      if (into.lengthBytes - start > layout.bytesMax) throw TOO_LONG;
    }
    into.literal(keys.length === 0 ? EMPTY_OBJECT : close);
  };
}

/**
 * Returns an encoder for values without a schema. `undefined` becomes null, as do NaN and
 * infinities, which msgpack has.
 */
function anyEncoder(layout: Layout): Encode {
  let inner: Encode | undefined;
  const encodeInner: Encode = (into, value) => (inner ??= anyEncoder(layout.inner()))(into, value);
  const encodeList = listEncoder(encodeInner, layout);
  const encodeMap = mapEncoder(encodeInner, layout);
  return (into, value) => {
    if (typeof value === "string") into.text(value);
    else if (Number.isFinite(value)) into.number(value as number);
    else if (typeof value === "boolean" || typeof value === "bigint") into.raw(String(value));
    else if (typeof value !== "object" || value === null) into.literal(NULL);
    else if (Array.isArray(value)) encodeList(into, value);
    else if (value instanceof Uint8Array) encodeBytes(into, value);
    else encodeMap(into, value);
  };
}

interface PartialEncoder {
  /** @throws `TOO_LONG` */
  readonly encode: Encode;
  /** Writes a value for which `encode` throws, and yields the written bytes in between. */
  readonly split: (into: JsonWriter, value: unknown) => Generator<Buffer>;
}

/** A part ends with the item that makes it longer than this fraction of `bytesMax`. */
const PART_FRACTION = 1 / 16;

function compilePartial(schema: FieldSchema, layout: Layout): PartialEncoder {
  const compiled = new Map<FieldSchema, PartialEncoder>();
  function* split(into: JsonWriter, value: unknown): Generator<Buffer> {
    const isList = Array.isArray(value);
    const next = literal(layout.next);
    let before = literal(`${isList ? "[" : "{"}${layout.first}`);
    for (const [key, itemSchema, item] of itemsOf(schema, value)) {
      const inner = compiled.get(itemSchema) ?? compilePartial(itemSchema, layout.inner());
      compiled.set(itemSchema, inner);
      into.literal(before);
      if (!isList) into.raw(encodeString(key) + layout.colon);
      const isWritten = tryEncode(inner.encode, into, item);
      if (!isWritten || into.lengthBytes > PART_FRACTION * layout.bytesMax) yield into.takeBytes();
      if (!isWritten) yield* inner.split(into, item);
      before = next;
    }
    into.raw(`${layout.last}${isList ? "]" : "}"}`);
  }
  return { encode: compile(schema, layout), split };
}

/**
 * Yields the items of a list, or the fields of a struct or a map, in the order of their encoding.
 */
function* itemsOf(
  schema: FieldSchema,
  value: unknown,
): Generator<readonly [key: string, schema: FieldSchema, item: unknown]> {
  const kind = fieldKind(schema);
  const record = value as Readonly<Record<string, unknown>>;
  if (kind === "struct") {
    for (const [name, field] of Object.entries(outputFieldsOf(schema))) {
      const isOmitted = field["x-omitempty"] === true && emptyTest(field)?.(record[name]) === true;
      if (!isOmitted) yield [name, field, record[name]];
    }
  } else if (Array.isArray(value)) {
    const items = kind === "list" ? (schema.items ?? {}) : schema;
    for (const item of value) yield ["", items, item];
  } else {
    const values = kind === "map" ? valuesOf(schema) : schema;
    for (const key of Object.keys(record).sort(compareKeys)) yield [key, values, record[key]];
  }
}

function encodeBytes(into: JsonWriter, value: unknown): void {
  const bytes = value as Uint8Array | null;
  if (bytes === null || bytes.length === 0) into.literal(NULL);
  else into.base64(bytes);
}

const encodeNumber: Encode = (into, value) => into.number(value as number);
