/**
 * Decodes config entries from JSON as Consul does: names of fields in CamelCase or snake_case, and
 * scalars of other types are converted. An unknown field is an error, since an entry without it
 * could permit more than its author intended.
 */
import { isDeepStrictEqual } from "node:util";
import { formatErrorList, RollcallError } from "../../errors/index.ts";
import { DURATION_MAX_NS, parseDuration, parseTime } from "../../encoding/go/index.ts";
import {
  isJsonObject,
  isRoundedInteger,
  JsonNumber,
  parseJson,
  type JsonValue,
} from "../../encoding/json/index.ts";
import {
  CONFIG_ENTRIES,
  fieldKind,
  isConfigEntryKind,
  mapFromEntries,
  oncePer,
  valuesOf,
  zeroFactory,
  type ConfigEntry,
  type ConfigEntryKind,
  type FieldSchema,
  type Static,
  type TSchema,
} from "../../model/index.ts";

/**
 * The deepest nesting of an entry. It is less than log entries permit, because no server could read
 * a deeper entry.
 */
const DEPTH_MAX = 200;

const zeroFactoryOf = oncePer(zeroFactory);

/**
 * Decodes a new config entry of any kind, from JSON text or from a parsed document. A number or a
 * boolean in a text field stays as it was typed.
 *
 * @throws {RollcallError} `request/bad` with Consul's text, without its prefix
 */
export function decodeConfigEntry(given: JsonValue): ConfigEntry {
  const json = typeof given === "string" ? parseJson(given, DEPTH_MAX) : given;
  const body = isJsonObject(json) ? json : {};
  const kind = body["Kind"] ?? body["kind"];
  if (kind === undefined) {
    throw bad("Payload does not contain a kind/Kind key at the top level");
  }
  if (typeof kind !== "string") throw bad("Kind value in payload is not a string");
  if (!isConfigEntryKind(kind)) throw bad(`invalid config entry kind: ${shorten(kind)}`);
  return decodeRecord<TSchema>(CONFIG_ENTRIES[kind], body, { isNew: true }) as ConfigEntry;
}

/**
 * Decodes parsed JSON by the rules of config entries.
 *
 * @param isNew whether to refuse values that would be dropped or misread. Stored values, such as
 *   the arguments of an Envoy extension, must keep the meaning that they have in Consul.
 * @throws {RollcallError} `request/bad`
 */
export function decodeRecord<T extends TSchema>(
  schema: T,
  json: unknown,
  { isNew = false } = {},
): Static<T> {
  const decoder = new Decoder(isNew);
  const record = decoder.decode(schema, json as JsonValue, "") as Static<T>;
  decoder.requireNoErrors();
  return record;
}

const bad = (text: string): RollcallError => new RollcallError("request/bad", text);

/** Normalizes a field name, so that "connect_timeout" and "ConnectTimeout" name the same field. */
const foldName = (name: string): string => name.replaceAll("_", "").toLowerCase();

interface RecordForm {
  /** The names of the fields, by their names and aliases in lower case and without underscores. */
  readonly names: ReadonlyMap<string, string>;
  /**
   * The names of the fields that only agents set, in lower case and without underscores. Clients
   * send these fields back, or send them with zero values.
   */
  readonly computed: ReadonlySet<string>;
  readonly createZero: () => Record<string, unknown>;
}
/**
 * Returns the tables for decoding the records of a schema. They are cached, because an entry can
 * contain thousands of records with the same schema.
 */
const formOf = oncePer((schema: FieldSchema): RecordForm => ({
  names: new Map(
    Object.entries(schema.properties ?? {}).flatMap(([name, field]) =>
      [name, ...(field["x-alias"] ?? [])].map((one) => [foldName(one), name] as const),
    ),
  ),
  computed: new Set(
    Object.keys({
      ...schema["x-wire-only"],
      ...(schema.properties?.["Hash"] && { Hash: 0 }),
    }).map(foldName),
  ),
  createZero: zeroFactory({ ...schema, "x-nullable": false }) as RecordForm["createZero"],
}));

/** The maximum number of errors that are reported for one entry. */
const ERRORS_MAX = 10;
/** The maximum number of characters of a name that an error text repeats. */
const NAME_MAX = 200;
const shorten = (name: string): string =>
  name.length > NAME_MAX ? `${name.slice(0, NAME_MAX)}…` : name;

/**
 * Whether a number of nanoseconds is so small that its author meant seconds or milliseconds. A
 * negative number turns a timeout off, whatever its unit.
 */
const lacksUnit = (nanoseconds: number): boolean => nanoseconds > 0 && nanoseconds < 1e6;

/** Whether a stored entry has a duration that `decodeConfigEntry` refuses as a plain number. */
export function hasDurationWithoutUnit(entry: ConfigEntry): boolean {
  const search = (schema: FieldSchema, value: unknown): boolean => {
    const kind = fieldKind(schema);
    if (kind === "duration") return typeof value === "number" && lacksUnit(value);
    if (typeof value !== "object" || value === null) return false;
    return Object.entries(value).some(([key, item]) => {
      const inner = kind === "map" ? valuesOf(schema) : (schema.items ?? schema.properties?.[key]);
      return inner !== undefined && search(inner, item);
    });
  };
  return search(CONFIG_ENTRIES[entry.Kind as ConfigEntryKind] as FieldSchema, entry);
}

class Decoder {
  readonly #isNew: boolean;
  readonly #errors: string[] = [];
  readonly #unknownNames: string[] = [];

  constructor(isNew: boolean) {
    this.#isNew = isNew;
  }

  /**
   * Throws the errors that were collected during decoding, if there are any.
   *
   * @throws {RollcallError} `request/bad` for values of the wrong type; if there is none, for
   *   unknown fields
   */
  requireNoErrors(): void {
    const count = this.#errors.length;
    if (count > 0) {
      const lines = this.#errors.map((error) => `* ${error}`).join("\n");
      throw bad(`${count} error(s) decoding:\n\n${lines}`);
    }
    if (this.#unknownNames.length === 0) return;
    const texts = this.#unknownNames.map(
      (name) =>
        `invalid config key "${name}"${/namespace$/i.test(name) ? ", namespaces are a consul enterprise feature" : ""}`,
    );
    throw bad(formatErrorList(texts));
  }

  decode(schema: FieldSchema, given: JsonValue, path: string): unknown {
    const kind = fieldKind(schema);
    // Converters from HCL write each block as a list with one item.
    const value = isSingleList(given) && kind !== "list" && kind !== "any" ? given[0] : given;
    if (value === null) return zeroFactoryOf(schema)();
    switch (kind) {
      case "struct":
        return this.#struct(schema, value, path);
      case "map":
        return this.#map(valuesOf(schema), value, path);
      case "list":
        return this.#list(schema.items ?? {}, value, path);
      case "any":
        return this.#untyped(isSingleList(value) ? unwrapFields(value[0]) : value, path);
      case "duration":
        return this.#duration(value, path);
      case "bytes":
        return typeof value === "string"
          ? new TextEncoder().encode(value)
          : this.#wrongType("a string", value, path);
      case "time":
        return (
          (typeof value === "string" && parseTime(value)) || this.#wrongType("a time", value, path)
        );
      case "text":
      case "bool":
      case "int":
      case "float":
      case "uint64":
        return this.#scalar(schema, value, path);
    }
  }

  #struct(schema: FieldSchema, value: JsonValue, path: string): unknown {
    if (!isJsonObject(value)) return this.#wrongType("a map", value, path);
    const { names, computed, createZero } = formOf(schema);
    const fields = new Map<string, unknown>();
    for (const [key, field] of Object.entries(value)) {
      if (computed.has(foldName(key))) continue;
      const name = names.get(foldName(key));
      const fieldSchema = name === undefined ? undefined : schema.properties?.[name];
      if (name === undefined || fieldSchema === undefined) {
        if (this.#unknownNames.length < ERRORS_MAX) {
          this.#unknownNames.push(shorten(joinPath(path, key)));
        }
      } else this.#set(fields, name, fieldSchema, field, joinPath(path, name));
    }
    const record = createZero();
    for (const [name, field] of fields) record[name] = field;
    return record;
  }

  /** Decodes a field, which another spelling of its name or an earlier block may have set. */
  #set(
    fields: Map<string, unknown>,
    name: string,
    schema: FieldSchema,
    given: JsonValue,
    path: string,
  ): void {
    const value = this.decode(schema, given, path);
    if (this.#isNew && fields.has(name) && !isDeepStrictEqual(fields.get(name), value)) {
      this.#addError(`'${shorten(path)}' is set twice`);
    }
    fields.set(name, value);
  }

  /** Decodes a map. Several blocks for one map are merged. */
  #map(values: FieldSchema, value: JsonValue, path: string): unknown {
    const blocks = Array.isArray(value) ? (value as readonly JsonValue[]) : [value];
    if (!blocks.every(isJsonObject)) return this.#wrongType("a map", value, path);
    const fields = new Map<string, unknown>();
    for (const [key, field] of blocks.flatMap((block) => Object.entries(block))) {
      this.#set(fields, key, values, field, `${path}[${key}]`);
    }
    return mapFromEntries([...fields]);
  }

  /** Decodes a list. A single value becomes a list with one item. */
  #list(items: FieldSchema, value: JsonValue, path: string): unknown {
    const values = Array.isArray(value) ? (value as readonly JsonValue[]) : [value];
    return values.map((item, i) => this.decode(items, item, `${path}[${i}]`));
  }

  #duration(value: JsonValue, path: string): number {
    const number = value instanceof JsonNumber ? Number(value.text) : value;
    if (typeof number === "number") {
      if (this.#isNew && lacksUnit(number)) {
        this.#addError(
          `'${shorten(path)}' would be ${number} nanoseconds. Add a unit, as in "${number}s"`,
        );
        return 0;
      }
      if (Number.isInteger(number) && Math.abs(number) < DURATION_MAX_NS) return number;
    }
    const duration = typeof value === "string" ? parseDuration(value) : undefined;
    if (duration !== undefined) return duration;
    this.#addError(
      `error decoding '${shorten(path)}': time: invalid duration ${shorten(JSON.stringify(number))}`,
    );
    return 0;
  }

  #scalar(schema: FieldSchema, value: JsonValue, path: string): unknown {
    const kind = fieldKind(schema);
    if (kind === "text" && value instanceof JsonNumber) return value.text;
    if (kind === "text" && typeof value === "boolean" && this.#isNew) return String(value);
    const plain = value instanceof JsonNumber ? Number(value.text) : value;
    const text = typeof plain === "boolean" ? (plain ? "1" : "0") : plain;
    if (typeof text === "string" || typeof text === "number") {
      if (kind === "text") return String(text);
      if (kind === "bool" && BOOLEANS.has(String(text))) return BOOLEANS.get(String(text));
      const number = Number(text);
      if (kind === "float" ? Number.isFinite(number) : Number.isSafeInteger(number)) return number;
    }
    return this.#wrongType(kind === "text" ? "a string" : `of type ${kind}`, value, path);
  }

  /** Replaces exact numbers by doubles, as Go does for values without a type. */
  #untyped(value: JsonValue, path: string): unknown {
    if (value instanceof JsonNumber) {
      const number = Number(value.text);
      if (isRoundedInteger(value.text) || !Number.isFinite(number)) {
        const text = shorten(value.text);
        this.#addError(`'${shorten(path)}' can't hold the number ${text}. Put it in quotes`);
      }
      return number;
    }
    if (typeof value !== "object" || value === null) return value;
    if (!isJsonObject(value)) return value.map((item) => this.#untyped(item, path));
    return mapFromEntries(
      Object.entries(value).map(([key, field]) => [key, this.#untyped(field, path)]),
    );
  }

  #wrongType(expected: string, value: JsonValue, path: string): undefined {
    const name = path === "" ? "the entry" : `'${shorten(path)}'`;
    const type = Array.isArray(value) ? "list" : typeof value;
    this.#addError(`${name} must be ${expected}, not a ${type}`);
  }

  #addError(text: string): void {
    if (this.#errors.length < ERRORS_MAX) this.#errors.push(text);
  }
}

/** The texts that Go's ParseBool accepts, and "". */
const BOOLEANS: ReadonlyMap<string, boolean> = new Map([
  ...["1", "t", "T", "true", "TRUE", "True"].map((text) => [text, true] as const),
  ...["0", "f", "F", "false", "FALSE", "False", ""].map((text) => [text, false] as const),
]);

const joinPath = (path: string, name: string): string => (path === "" ? name : `${path}.${name}`);

const isSingleList = (value: JsonValue): value is readonly [JsonValue] =>
  Array.isArray(value) && value.length === 1;

/**
 * Replaces each field that is a list with one item by the item, at any depth. Tools write a block
 * of HCL as such a list. Consul does so before it stores a value without a type, and its proxies
 * skip an extension whose arguments are still lists.
 */
function unwrapFields(value: JsonValue): JsonValue {
  if (Array.isArray(value)) return (value as readonly JsonValue[]).map(unwrapFields);
  if (!isJsonObject(value)) return value;
  return mapFromEntries(
    Object.entries(value).map(([key, field]) => [
      key,
      unwrapFields(isSingleList(field) ? field[0] : field),
    ]),
  );
}
