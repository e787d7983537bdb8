/**
 * Decodes parsed documents to typed settings, with Consul's type checks and error texts.
 *
 * Values are not converted: "true" is not a boolean, and 5 is not a duration. Like in Consul there
 * is one exception: a list with one item is accepted as
 * this item, since HCL blocks are lists. Keys are case-insensitive. Unknown keys are collected, so
 * that `unknownKeysError` can report all of them at once.
 */
import { countEdits } from "../collections/index.ts";
import { formatErrorList, invalidConfig, type RollcallError } from "../errors/index.ts";
import {
  goKindOf,
  goTypeOf,
  plainMap,
  toJsonValue,
  toPlain,
  type MapValue,
  type OnRepeatedKey,
  type Plain,
  type PlainMap,
  type Value,
} from "../encoding/hcl/index.ts";
import { isRoundedInteger } from "../encoding/json/index.ts";

type ScalarType = "string" | "bool" | "int" | "uint" | "uint32" | "uint64" | "float64";
export type Shape =
  | ScalarType
  /** With `acceptsOne`, a list also accepts a single item in its place. */
  | Readonly<{ kind: "list" | "map"; of: Shape; acceptsOne?: true }>
  | Readonly<{
      kind: "struct";
      fields: Readonly<Record<string, Shape>>;
      /** Other names of fields, in lower case, and the field's own name. */
      aliases?: Readonly<Record<string, string>>;
    }>
  /** A map with any content. */
  | Readonly<{ kind: "any-map" }>
  | Readonly<{ kind: "any" }>;
export type StructShape = Extract<Shape, { kind: "struct" }>;

export const listOf = (of: Shape): Shape => ({ kind: "list", of });
export const mapOf = (of: Shape): Shape => ({ kind: "map", of });
/**
 * Returns the shape of blocks with names, such as `receiver "ops" { … }`. They decode to a list of
 * maps by name, although JSON has them as one object.
 */
export const namedBlocks = (of: Shape): Shape => ({
  kind: "list",
  of: mapOf(of),
  acceptsOne: true,
});
export const struct = (
  fields: Readonly<Record<string, Shape>>,
  aliases: Readonly<Record<string, string>> = {},
): StructShape => ({ kind: "struct", fields, aliases });
export const anyMap: Shape = { kind: "any-map" };

/** An unknown key, its parent, and the valid keys of this parent. */
export interface UnknownKey {
  readonly parent: string;
  readonly key: string;
  readonly known: readonly string[];
}
export interface Decoded {
  readonly value: PlainMap;
  readonly unknown: readonly UnknownKey[];
}

/**
 * Checks a parsed configuration document against the known keys, and converts its values to their
 * types.
 *
 * @param onRepeatedKey called for a key that occurs in upper and in lower case
 * @returns the fields of the document that are not null
 * @throws {RollcallError} `config/invalid`: `1 error(s) decoding:⏎⏎* 'ports.http' expected type
 *   'int', …`
 */
export function decode(
  document: MapValue,
  shape: StructShape,
  onRepeatedKey?: OnRepeatedKey,
): Decoded {
  const context: Context = { errors: [], unknown: [], onRepeatedKey };
  const value = decodeStruct(document, shape, "", context);
  if (context.errors.length > 0) throw decodeError(context.errors);
  return { value, unknown: context.unknown };
}

function decodeError(errors: readonly string[]): RollcallError {
  const lines = errors.toSorted().map((error) => `* ${error}`);
  return invalidConfig(`${errors.length} error(s) decoding:\n\n${lines.join("\n")}`);
}

/**
 * Returns Consul's error text with a suggestion: `* invalid config key port (did you mean ports?)`.
 */
export function unknownKeysError(unknown: readonly UnknownKey[]): RollcallError | undefined {
  if (unknown.length === 0) return undefined;
  // The body of an API request has the fields of a service at the top level.
  const isApiBody = unknown.some(({ parent, key }) => parent === "" && key === "Name");
  return combineErrors(
    unknown.map(({ parent, key, known }) => {
      const prefix = parent === "" ? "" : `${parent}.`;
      const guess = suggest(key, known);
      const meant =
        isApiBody && parent === "" ? 'to put it in a "service" block' : guess && prefix + guess;
      const hint = meant === undefined ? "" : ` (did you mean ${meant}?)`;
      return `invalid config key ${prefix}${key}${hint}`;
    }),
  );
}

/** Formats one or more errors like Consul. */
export function combineErrors(errors: readonly string[]): RollcallError {
  return invalidConfig(formatErrorList(errors));
}

interface Context {
  readonly errors: string[];
  readonly unknown: UnknownKey[];
  readonly onRepeatedKey: OnRepeatedKey | undefined;
}

function decodeValue(given: Value, shape: Shape, path: string, context: Context): Plain {
  const value = isListShape(shape) ? given : withoutSingleLists(given);
  if (value.kind === "null") return null;
  if (typeof shape === "string") return decodeScalar(value, shape, path, context);
  switch (shape.kind) {
    case "list":
      if (shape.acceptsOne && value.kind === "map") {
        return [decodeValue(value, shape.of, path, context)];
      }
      return decodeList(value, shape.of, path, context);
    case "map":
      return decodeMap(value, shape.of, path, context);
    case "struct":
      if (isMap(value, path, context)) return decodeStruct(value, shape, path, context);
      return null;
    case "any-map":
      return isMap(value, path, context) ? decodeAny(value, path, context) : null;
    case "any":
      return decodeAny(value, path, context);
  }
}

function decodeAny(value: Value, path: string, context: Context): Plain {
  // Config entries have their own decoder, which needs the numbers as they were typed.
  if (path.startsWith("config_entries.")) return toJsonValue(value) as Plain;
  for (const text of roundedIntegersIn(value)) {
    context.errors.push(`'${path}' can't hold the number ${text}. Put it in quotes`);
  }
  return toPlain(value);
}

function roundedIntegersIn(value: Value): string[] {
  if (value.kind === "map") return [...value.entries.values()].flatMap(roundedIntegersIn);
  if (value.kind === "list") return value.items.flatMap(roundedIntegersIn);
  return "text" in value && isRoundedInteger(value.text) ? [value.text] : [];
}

const isListShape = (shape: Shape): boolean =>
  typeof shape === "object" && (shape.kind === "list" || shape.kind === "any");

function withoutSingleLists(given: Value): Value {
  let value = given;
  while (value.kind === "list" && value.items.length === 1 && value.items[0] !== undefined) {
    value = value.items[0];
  }
  return value;
}

function decodeScalar(value: Value, type: ScalarType, path: string, context: Context): Plain {
  const isNumber = value.kind === "int" || value.kind === "float";
  if (type === "string" && value.kind === "string") return value.value;
  if (type === "bool" && value.kind === "bool") return value.value;
  if (type !== "string" && type !== "bool" && isNumber) {
    if (type === "float64") return value.value;
    if (type !== "int" && value.value < 0) {
      const number = value.kind === "float" ? value.value.toFixed(6) : String(value.value);
      context.errors.push(`cannot parse '${path}', ${number} overflows uint`);
      return null;
    }
    if (Number.isInteger(value.value)) return value.value;
    context.errors.push(`cannot parse '${path}', ${value.text} is not a whole number`);
    return null;
  }
  context.errors.push(
    `'${path}' expected type '${type}', got unconvertible type '${goTypeOf(value)}'`,
  );
  return null;
}

function decodeList(value: Value, of: Shape, path: string, context: Context): Plain {
  if (value.kind !== "list") {
    context.errors.push(`'${path}': source data must be an array or slice, got ${goKindOf(value)}`);
    return null;
  }
  return value.items.map((item, i) => {
    const decoded = decodeValue(item, of, `${path}[${i}]`, context);
    return decoded ?? zeroOf(of);
  });
}

/** Returns Go's zero value, which replaces null in lists and maps. */
function zeroOf(shape: Shape): Plain {
  if (shape === "string") return "";
  if (shape === "bool") return false;
  if (typeof shape === "string") return 0;
  return shape.kind === "list" ? [] : plainMap([]);
}

function decodeMap(value: Value, of: Shape, path: string, context: Context): Plain {
  if (!isMap(value, path, context)) return null;
  return plainMap(
    [...value.entries].map(
      ([key, item]) =>
        [key, decodeValue(item, of, `${path}[${key}]`, context) ?? zeroOf(of)] as const,
    ),
  );
}

function isMap(value: Value, path: string, context: Context): value is MapValue {
  if (value.kind === "map") return true;
  const [, single] = (value.kind === "list" && /\b(service|check)$/.exec(path)) || [];
  const hint = single ? ` (did you mean "${single}s"? Use it to define more than one)` : "";
  context.errors.push(`'${path}' expected a map, got '${goKindOf(value)}'${hint}`);
  return false;
}

function decodeStruct(
  value: MapValue,
  { fields, aliases = {} }: StructShape,
  path: string,
  context: Context,
): PlainMap {
  const given = new Map<string, Value>();
  const unknownKeys: string[] = [];
  const byLowerCase = new Map(Object.keys(fields).map((name) => [name.toLowerCase(), name]));
  for (const [key, item] of value.entries) {
    const lower = key.toLowerCase();
    const name = Object.hasOwn(fields, key) ? key : byLowerCase.get(lower);
    const aliased = Object.hasOwn(aliases, lower) ? aliases[lower] : undefined;
    if (name !== undefined && given.has(name)) context.onRepeatedKey?.(name);
    if (name !== undefined) given.set(name, item);
    else if (aliased === undefined) unknownKeys.push(key);
    // The own name of a field overrides an alias, in any order.
    else if (!given.has(aliased) && !value.entries.has(aliased)) given.set(aliased, item);
  }
  const decoded: [string, Plain][] = [];
  for (const [name, shape] of Object.entries(fields)) {
    const item = given.get(name);
    if (item === undefined) continue;
    const plain = decodeValue(item, shape, path === "" ? name : `${path}.${name}`, context);
    if (plain !== null) decoded.push([name, plain]);
  }
  const known = Object.keys(fields);
  for (const key of unknownKeys) context.unknown.push({ parent: path, key, known });
  return plainMap(decoded);
}

/**
 * Returns the known name that is most similar to a mistyped one, or undefined if none is similar
 * enough.
 */
export function suggest(name: string, known: readonly string[]): string | undefined {
  if (name.length > 64) return undefined;
  const wanted = simplify(name);
  const allowed = Math.max(1, Math.floor(wanted.length / 3));
  let best: { name: string; distance: number } | undefined;
  for (const candidate of known) {
    const distance = countEdits(wanted, simplify(candidate));
    if (distance <= allowed && (best === undefined || distance < best.distance)) {
      best = { name: candidate, distance };
    }
  }
  return best?.name;
}

/**
 * Reduces a key to lower-case letters and digits, so that `httpPort`, `http-port` and `HTTP_PORT`
 * are equal.
 */
const simplify = (name: string): string => name.toLowerCase().replaceAll(/[^a-z0-9]/g, "");
