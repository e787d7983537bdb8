/**
 * Values of parsed HCL and JSON documents.
 *
 * They preserve two distinctions on which Go's type checks and error texts depend: between integers
 * and floats (JSON numbers are always floats), and between lists of HCL blocks (`a { }` is a list
 * with one map) and lists in brackets.
 */
import { describeCharacter, JsonNumber, type JsonValue } from "../json/index.ts";

export type Value =
  | Readonly<{ kind: "string"; value: string }>
  /** `text` is the number as it was typed: 1.10 has the value 1.1. */
  | Readonly<{ kind: "int" | "float"; value: number; text: string }>
  | Readonly<{ kind: "bool"; value: boolean }>
  | Readonly<{ kind: "null" }>
  | ListValue
  | MapValue;

export interface ListValue {
  readonly kind: "list";
  readonly items: readonly Value[];
  readonly from: "brackets" | "blocks";
}
export interface MapValue {
  readonly kind: "map";
  readonly entries: ReadonlyMap<string, Value>;
}

/** A decoded value, or a default. */
export type Plain = string | number | boolean | null | readonly Plain[] | PlainMap;
export interface PlainMap {
  readonly [key: string]: Plain;
}

export const NULL: Value = { kind: "null" };
/**
 * The maximum depth of a document, which protects the stack. Real documents have about six levels.
 */
export const NESTING_MAX = 100;
/** The length limit of a document. A thousand services with checks have about 1 MB. */
export const DOCUMENT_MAX_CHARS = 16 * 1024 * 1024;

/** A position in a document. Lines and columns both count from 1, and columns count characters. */
export interface Position {
  readonly line: number;
  readonly column: number;
}

export const formatPosition = ({ line, column }: Position): string => `At ${line}:${column}`;

/** Returns HCL's error text for a character that starts no token, followed by that character. */
export function illegalCharacter(code: number): string {
  const { quoted, note } = describeCharacter(code);
  return `illegal char (found ${quoted}${note === undefined ? "" : `, ${note}`})`;
}

/** A document as Consul reads it. */
export interface LenientDocument {
  readonly document: MapValue;
  /** The first place where text was ignored or misread, and the reason: `At 3:3: …`. */
  readonly fault: string | undefined;
}

/** Returns the Go type of the decoded value. */
export function goTypeOf(value: Value): string {
  switch (value.kind) {
    case "float":
      return "float64";
    case "list":
      return value.from === "blocks" ? "[]map[string]interface {}" : "[]interface {}";
    case "map":
      return "map[string]interface {}";
    case "null":
      return "<nil>";
    case "string":
    case "int":
    case "bool":
      return value.kind;
  }
}

/** Returns the reflect.Kind of the decoded value. */
export function goKindOf(value: Value): string {
  if (value.kind === "list") return "slice";
  return value.kind === "float" ? "float64" : value.kind;
}

/** Returns an object without a prototype, so that `__proto__` is an ordinary key. */
export function plainMap(entries: Iterable<readonly [string, Plain]>): PlainMap {
  const map = Object.create(null) as Record<string, Plain>;
  for (const [key, value] of entries) map[key] = value;
  return map;
}

/** Converts a list with a single HCL block to its map. */
export const toPlain = (value: Value): Plain => convert(value, (number) => number) as Plain;

function convert(value: Value, numberOf: (value: number, text: string) => JsonValue): JsonValue {
  switch (value.kind) {
    case "null":
      return null;
    case "list": {
      const [only] = value.items;
      if (value.from === "blocks" && value.items.length === 1 && only !== undefined) {
        return convert(only, numberOf);
      }
      return value.items.map((item) => convert(item, numberOf));
    }
    case "map":
      return plainMap(
        [...value.entries].map(([key, item]) => [key, convert(item, numberOf) as Plain] as const),
      );
    case "int":
    case "float":
      return numberOf(value.value, value.text);
    case "string":
    case "bool":
      return value.value;
  }
}

/** Converts like `toPlain`, but keeps the text of each number that would be printed differently. */
export const toJsonValue = (value: Value): JsonValue =>
  convert(value, (number, text) =>
    Number.isSafeInteger(number) && String(number) === text ? number : new JsonNumber(text),
  );

/**
 * Called for a key whose value replaces an earlier one in the same object. If it throws, the parser
 * adds the key's position to the error.
 */
export type OnRepeatedKey = (key: string) => void;

/**
 * Merges the values of a repeated key: appends to a list or block, and replaces a scalar.
 *
 * @returns undefined if only one of them is a list
 */
export function mergeRepeated(old: Value | undefined, value: Value): Value | undefined {
  if (old === undefined) return value;
  if ((old.kind === "list") !== (value.kind === "list")) return undefined;
  if (old.kind !== "list" || value.kind !== "list") return value;
  // Appends in place: copies would take quadratic time for many blocks.
  const items = old.items as Value[];
  for (const item of value.items) items.push(item);
  return old;
}

export const isPlainMap = (value: Plain | undefined): value is PlainMap =>
  typeof value === "object" && value !== null && !Array.isArray(value);
