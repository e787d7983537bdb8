/**
 * Encodes records as JSON with the same bytes as Go's encoding/json: fields in the schema's order, without empty
 * `omitempty` fields, map keys sorted by bytes, `<`, `>` and `&` escaped.
 *
 * A schema is compiled once, to a tree of closures. Frequent structs get generated code (`specialize`).
 */
import { numbered, specialize, type GeneratedCode, type GoTime } from "../msgpack/index.ts";
import { encodeBase64 } from "./base64.ts";
import { formatDuration } from "./duration.ts";
import { newLine } from "./json-pretty.ts";
import { encodeString } from "./json-string.ts";
import { compareKeys } from "./key-text.ts";
import { fieldKind, valuesOf, type FieldSchema, type Static, type TSchema } from "./schema.ts";
import { formatTime } from "./time.ts";

type Encode = (value: unknown) => string;

/** "pretty": one item per line, indented by four spaces per level. */
export type JsonStyle = "compact" | "pretty";

export function jsonEncoder<T extends TSchema>(
  schema: T,
  style: JsonStyle = "compact",
): (value: Static<T>) => string {
  return compile(schema, layoutOf(style, Infinity));
}

/**
 * Like `jsonEncoder`, for callers that must not block. If a list or a map is expected to exceed `charsMax`, the encoder returns
 * the parts of the text instead, and encodes each when it is requested. An empty part follows each failed attempt to
 * encode an item at once, which takes as long as encoding `charsMax`.
 */
export function partialJsonEncoder<T extends TSchema>(
  schema: T,
  style: JsonStyle,
  charsMax: number,
): (value: Static<T>) => string | Iterable<string> {
  const { encode, split } = compilePartial(schema, layoutOf(style, charsMax));
  return (value) => tryEncode(encode, value) ?? { [Symbol.iterator]: () => split(value) };
}

/** The texts around the items of a list or an object. They are compiled once, since a schema defines each value's depth. */
interface Layout {
  /** Before the first item, before each other item, and after the last one. */
  readonly first: string;
  readonly next: string;
  readonly last: string;
  /** Between a key and its value. */
  readonly colon: string;
  /** The layout of nested lists and objects. */
  readonly inner: () => Layout;
  /** Encoders of lists and maps throw `TOO_LONG` if they expect more characters. */
  readonly charsMax: number;
}

function layoutOf(style: JsonStyle, charsMax: number, depth = 0): Layout {
  const inner = (): Layout => layoutOf(style, charsMax, depth + 1);
  if (style === "compact") {
    return { first: "", next: ",", last: "", colon: ":", inner, charsMax };
  }
  const line = newLine(depth + 1);
  return { first: line, next: `,${line}`, last: newLine(depth), colon: ": ", inner, charsMax };
}

/** Never leaves this file. */
const TOO_LONG = new RangeError("the text is too long");

function tryEncode(encode: Encode, value: unknown): string | undefined {
  try {
    return encode(value);
  } catch (error) {
    if (error === TOO_LONG) return undefined;
    throw error;
  }
}

function compile(schema: FieldSchema, layout: Layout): Encode {
  const encode = compileValue(schema, layout);
  if (schema["x-nullable"] !== true) return encode;
  return (value) => (value === null ? "null" : encode(value));
}

function compileValue(schema: FieldSchema, layout: Layout): Encode {
  switch (fieldKind(schema)) {
    case "struct":
      return structEncoder(schema.properties ?? {}, layout);
    case "list": {
      const items = schema.items ?? {};
      const encodeItem = compile(items, layout.inner());
      const isStruct = fieldKind(items) === "struct";
      const encode = isStruct
        ? structListEncoder(encodeItem, layout)
        : listEncoder(encodeItem, layout);
      return fieldKind(items) === "text" ? encodeRepeatedOnce(encode) : encode;
    }
    case "map":
      return mapEncoder(compile(valuesOf(schema), layout.inner()), layout);
    case "bytes":
      return encodeBytes;
    case "duration":
      return schema["x-output"] === "string"
        ? (value) => encodeString(formatDuration(value as number))
        : encodeNumber;
    case "time":
      return (value) => `"${formatTime(value as GoTime)}"`;
    case "int":
      return encodeNumber;
    case "float":
      return schema["x-bits"] === 32 ? encodeFloat32 : encodeNumber;
    case "uint64":
      return (value) => (value as bigint).toString();
    case "text":
      return (value) => encodeString(value as string);
    case "bool":
      return (value) => (value === true ? "true" : "false");
    case "any":
      return anyEncoder(layout);
  }
}

interface FieldEncoder {
  readonly name: string;
  /** `"Name":` with the text before the first field, and before other fields. */
  readonly firstLabel: string;
  readonly nextLabel: string;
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
    firstLabel: `${first}${encodeString(name)}${colon}`,
    nextLabel: `${next}${encodeString(name)}${colon}`,
    encode: compile(schema, inner()),
    isEmpty: schema["x-omitempty"] === true ? emptyTest(schema) : undefined,
  }));
  const interpret: Encode = (value) => {
    const record = value as Readonly<Record<string, unknown>>;
    let out = "";
    for (const { name, firstLabel, nextLabel, encode, isEmpty } of fields) {
      const field = record[name];
      if (isEmpty?.(field) === true) continue;
      out += out === "" ? firstLabel : nextLabel;
      out += encode(field);
    }
    return out === "" ? "{}" : `{${out}${last}}`;
  };
  return specialize<unknown, void, string>(interpret, () => generateStruct(fields, last));
}

function generateStruct(fields: readonly FieldEncoder[], last: string): GeneratedCode {
  const quote = (text: string): string => JSON.stringify(text);
  const statements = fields.map(({ name, firstLabel, nextLabel, isEmpty }, at) => {
    const field = `record[${quote(name)}]`;
    const label = `(out === "" ? ${quote(`{${firstLabel}`)} : ${quote(nextLabel)})`;
    const append = `out += ${label} + encode${at}(${field});`;
    return isEmpty === undefined ? append : `if (!isEmpty${at}(${field})) ${append}`;
  });
  const source = `(record) => {
    let out = "";
    ${statements.join("\n")}
    return out === "" ? "{}" : out + ${quote(`${last}}`)};
  }`;
  const encoders = numbered(
    "encode",
    fields.map(({ encode }) => encode),
  );
  const tests = numbered(
    "isEmpty",
    fields.map(({ isEmpty }) => isEmpty),
  );
  return { source, bindings: { ...encoders, ...tests } };
}

/** Digits that identify every number of 32 bits. */
const FLOAT32_DIGITS = 9;

/** Writes the fewest digits that identify a number of 32 bits: 99.99, not 99.98999786376953. */
function encodeFloat32(value: unknown): string {
  const exact = Math.fround(value as number);
  for (let digits = 1; digits <= FLOAT32_DIGITS; digits++) {
    const rounded = Number(exact.toPrecision(digits));
    if (Math.fround(rounded) === exact) return encodeNumber(rounded);
  }
  return encodeNumber(exact);
}

/** Go's omitempty omits 0, false, "", null, and empty lists and maps, but never structs. */
function emptyTest(schema: FieldSchema): ((value: unknown) => boolean) | undefined {
  switch (fieldKind(schema)) {
    case "text":
      return (value) => value === "";
    case "bool":
      return schema["x-nullable"] === true ? (value) => value === null : (value) => value === false;
    case "int":
    case "float":
    case "duration":
      return schema["x-nullable"] === true ? (value) => value === null : (value) => value === 0;
    case "uint64":
      return (value) => value === 0n;
    case "list":
    case "bytes":
      return (value) => value === null || (value as ArrayLike<unknown>).length === 0;
    case "map":
      return (value) => value === null || Object.keys(value as object).length === 0;
    case "struct":
    case "time":
      return schema["x-nullable"] === true ? (value) => value === null : undefined;
    case "any":
      return (value) => value === null;
  }
}

/**
 * V8 keeps all parts of a text that `+` has built until the whole response is written, and collecting millions of them takes longer than
 * the encoding. `join` copies the parts, so long lists are joined in groups of this number of items.
 */
const JOINED_ITEMS = 64;

function listEncoder(encode: Encode, layout: Layout): Encode {
  const { first, next, last, charsMax } = layout;
  return (value) => {
    const items = value as readonly unknown[];
    if (items.length >= JOINED_ITEMS) return `[${first}${joinItems(items, encode, layout)}${last}]`;
    let out = "";
    for (const item of items) {
      out += out === "" ? first : next;
      out += encode(item);
      if (out.length > charsMax) throw TOO_LONG;
    }
    return out === "" ? "[]" : `[${out}${last}]`;
  };
}

function joinItems(items: readonly unknown[], encode: Encode, { next, charsMax }: Layout): string {
  const groups: string[] = [];
  let length = 0;
  const encodeItem = (item: unknown): string => {
    const text = encode(item);
    length += text.length + next.length;
    if (length > charsMax) throw TOO_LONG;
    return text;
  };
  for (let at = 0; at < items.length; at += JOINED_ITEMS) {
    // Estimates the length from the first items, so that little work is lost.
    if (at > 0 && (length / at) * items.length > charsMax) throw TOO_LONG;
    groups.push(
      items
        .slice(at, at + JOINED_ITEMS)
        .map(encodeItem)
        .join(next),
    );
  }
  return groups.join(next);
}

/**
 * Reuses the texts of structs while lists begin with the same one: the instances on a node all have its checks, followed
 * by their own. Keeps no texts of lists that are not repeated.
 */
function structListEncoder(encode: Encode, layout: Layout): Encode {
  let first: unknown;
  const texts = new Map<unknown, string>();
  const encodeList = listEncoder(encode, layout);
  const encodeRepeated = listEncoder((item) => {
    const known = texts.get(item);
    if (known !== undefined) return known;
    const text = encode(item);
    texts.set(item, text);
    return text;
  }, layout);
  return (value) => {
    const [item] = value as readonly unknown[];
    if (item !== undefined && item === first) return encodeRepeated(value);
    first = item;
    texts.clear();
    return encodeList(value);
  };
}

/** Reuses the text of a list that follows itself: all checks of a service share its tags, which can be thousands. */
function encodeRepeatedOnce(encode: Encode): Encode {
  let last: unknown;
  let text = "";
  return (value) => {
    if (value !== last) {
      text = encode(value);
      last = value;
    }
    return text;
  };
}

function mapEncoder(encode: Encode, { first, next, last, colon, charsMax }: Layout): Encode {
  return (value) => {
    const map = value as Readonly<Record<string, unknown>>;
    const keys = Object.keys(map);
    if (keys.length > 1) keys.sort(compareKeys);
    let out = "";
    for (const key of keys) {
      out += out === "" ? first : next;
      out += encodeString(key) + colon + encode(map[key]);
      if (out.length > charsMax) throw TOO_LONG;
    }
    return out === "" ? "{}" : `{${out}${last}}`;
  };
}

/** Returns an encoder for values without a schema. `undefined` becomes null. */
function anyEncoder(layout: Layout): Encode {
  let inner: Encode | undefined;
  const encodeInner: Encode = (value) => (inner ??= anyEncoder(layout.inner()))(value);
  const encodeList = listEncoder(encodeInner, layout);
  const encodeMap = mapEncoder(encodeInner, layout);
  return (value) => {
    if (typeof value === "string") return encodeString(value);
    if (typeof value === "number") return encodeNumber(value);
    if (typeof value === "boolean" || typeof value === "bigint") return String(value);
    if (typeof value !== "object" || value === null) return "null";
    if (Array.isArray(value)) return encodeList(value);
    return value instanceof Uint8Array ? encodeBytes(value) : encodeMap(value);
  };
}

interface PartialEncoder {
  /** @throws `TOO_LONG` */
  readonly encode: Encode;
  /** Yields the text of a value for which `encode` throws. */
  readonly split: (value: unknown) => Generator<string>;
}

function compilePartial(schema: FieldSchema, layout: Layout): PartialEncoder {
  const compiled = new Map<FieldSchema, PartialEncoder>();
  function* split(value: unknown): Generator<string> {
    const isList = Array.isArray(value);
    let before = `${isList ? "[" : "{"}${layout.first}`;
    for (const [key, itemSchema, item] of itemsOf(schema, value)) {
      const inner = compiled.get(itemSchema) ?? compilePartial(itemSchema, layout.inner());
      compiled.set(itemSchema, inner);
      const text = tryEncode(inner.encode, item);
      yield `${before}${isList ? "" : encodeString(key) + layout.colon}${text ?? ""}`;
      if (text === undefined) {
        yield "";
        yield* inner.split(item);
      }
      before = layout.next;
    }
    yield `${layout.last}${isList ? "]" : "}"}`;
  }
  return { encode: compile(schema, layout), split };
}

/** Yields the items of a list, or the fields of a struct or a map, in the order of their encoding. */
function* itemsOf(
  schema: FieldSchema,
  value: unknown,
): Generator<readonly [key: string, schema: FieldSchema, item: unknown]> {
  const kind = fieldKind(schema);
  const record = value as Readonly<Record<string, unknown>>;
  if (kind === "struct") {
    for (const [name, field] of Object.entries(schema.properties ?? {})) {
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

function encodeBytes(value: unknown): string {
  const bytes = value as Uint8Array | null;
  return bytes === null || bytes.length === 0 ? "null" : `"${encodeBase64(bytes)}"`;
}

/** Except for -0, JavaScript formats numbers like Go. */
function encodeNumber(value: unknown): string {
  return Object.is(value, -0) ? "-0" : String(value);
}
