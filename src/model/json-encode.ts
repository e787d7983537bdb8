/**
 * Encodes records as JSON with the same bytes as Go's encoding/json: fields in the schema's order, without empty
 * `omitempty` fields, map keys sorted by bytes, `<`, `>` and `&` escaped.
 *
 * A schema is compiled once, to a tree of closures.
 */
import type { GoTime } from "../msgpack/index.ts";
import { encodeBase64 } from "./base64.ts";
import { formatDuration } from "./duration.ts";
import { newLine, prettyJson } from "./json-pretty.ts";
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
  return compile(schema, style === "compact" ? COMPACT : prettyLayout(0));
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
  /** Applies this layout to a compact text. */
  readonly format: (compact: string) => string;
}

const COMPACT: Layout = {
  first: "",
  next: ",",
  last: "",
  colon: ":",
  inner: () => COMPACT,
  format: (compact) => compact,
};

function prettyLayout(depth: number): Layout {
  const line = newLine(depth + 1);
  return {
    first: line,
    next: `,${line}`,
    last: newLine(depth),
    colon: ": ",
    inner: () => prettyLayout(depth + 1),
    format: (compact) => prettyJson(compact, depth),
  };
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
      return (value) => layout.format(encodeAny(value));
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
  return (value) => {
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

function listEncoder(encode: Encode, { first, next, last }: Layout): Encode {
  return (value) => {
    const items = value as readonly unknown[];
    if (items.length >= JOINED_ITEMS) return `[${first}${joinItems(items, encode, next)}${last}]`;
    let out = "";
    for (const item of items) {
      out += out === "" ? first : next;
      out += encode(item);
    }
    return out === "" ? "[]" : `[${out}${last}]`;
  };
}

function joinItems(items: readonly unknown[], encode: Encode, separator: string): string {
  const groups: string[] = [];
  for (let at = 0; at < items.length; at += JOINED_ITEMS) {
    groups.push(
      items
        .slice(at, at + JOINED_ITEMS)
        .map((item) => encode(item))
        .join(separator),
    );
  }
  return groups.join(separator);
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

function mapEncoder(encode: Encode, { first, next, last, colon }: Layout): Encode {
  return (value) => {
    const map = value as Readonly<Record<string, unknown>>;
    const keys = Object.keys(map);
    if (keys.length > 1) keys.sort(compareKeys);
    let out = "";
    for (const key of keys) {
      out += out === "" ? first : next;
      out += encodeString(key) + colon + encode(map[key]);
    }
    return out === "" ? "{}" : `{${out}${last}}`;
  };
}

const encodeAnyList = listEncoder(encodeAny, COMPACT);
const encodeAnyMap = mapEncoder(encodeAny, COMPACT);

/** Encodes a value without a schema. `undefined` becomes null. */
function encodeAny(value: unknown): string {
  if (typeof value === "string") return encodeString(value);
  if (typeof value === "number") return encodeNumber(value);
  if (typeof value === "boolean" || typeof value === "bigint") return String(value);
  if (typeof value !== "object" || value === null) return "null";
  if (Array.isArray(value)) return encodeAnyList(value);
  return value instanceof Uint8Array ? encodeBytes(value) : encodeAnyMap(value);
}

function encodeBytes(value: unknown): string {
  const bytes = value as Uint8Array | null;
  return bytes === null || bytes.length === 0 ? "null" : `"${encodeBase64(bytes)}"`;
}

/** Except for -0, JavaScript formats numbers like Go. */
function encodeNumber(value: unknown): string {
  return Object.is(value, -0) ? "-0" : String(value);
}

const NEEDS_ESCAPE = /["\\<>&\u0000-\u001f\u2028\u2029\ud800-\udfff]/;
/** With the `u` flag, surrogates that form a pair do not match. */
const ESCAPED = /["\\<>&\u0000-\u001f\u2028\u2029\ud800-\udfff]/gu;
const SHORT_ESCAPES: Readonly<Record<string, string>> = {
  '"': '\\"',
  "\\": "\\\\",
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
};

function encodeString(text: string): string {
  return NEEDS_ESCAPE.test(text) ? `"${text.replace(ESCAPED, escapeCharacter)}"` : `"${text}"`;
}

function escapeCharacter(character: string): string {
  const code = character.charCodeAt(0);
  if (code >= 0xd800 && code <= 0xdfff) return "\\ufffd";
  return SHORT_ESCAPES[character] ?? `\\u${code.toString(16).padStart(4, "0")}`;
}
