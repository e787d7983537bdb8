/**
 * Values of parsed HCL and JSON documents.
 *
 * They preserve two distinctions on which Go's type checks and error texts depend: between integers
 * and floats (JSON numbers are always floats), and between lists of HCL blocks (`a { }` is a list
 * with one map) and lists in brackets.
 */
export type Value =
  | Readonly<{ kind: "string"; value: string }>
  | Readonly<{ kind: "int" | "float"; value: number }>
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
export function toPlain(value: Value): Plain {
  switch (value.kind) {
    case "null":
      return null;
    case "list": {
      const [only] = value.items;
      if (value.from === "blocks" && value.items.length === 1 && only !== undefined) {
        return toPlain(only);
      }
      return value.items.map(toPlain);
    }
    case "map":
      return plainMap([...value.entries].map(([key, item]) => [key, toPlain(item)] as const));
    case "string":
    case "int":
    case "float":
    case "bool":
      return value.value;
  }
}

/** Called for a key whose value replaces an earlier one in the same object. */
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
