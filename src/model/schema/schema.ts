/**
 * Functions that create the schemas of records: JSON schemas with keywords for Go's types.
 *
 * A schema defines a record's TypeScript type, its JSON (json/encode.ts, json/decode.ts), its
 * msgpack (msgpack-codec.ts), the selectors of filters (filter/) and its OpenAPI description.
 * Fields have the same order in all of them.
 *
 * An unset field has Go's zero value: "", 0, false, or null for lists, maps and pointers.
 * `omitEmpty(field)` omits this value in JSON. Records always have all fields, so that V8 uses one
 * hidden class.
 */
import type { Static, TSchema, TUnsafe } from "typebox";
import type { GoTime } from "../../encoding/msgpack/index.ts";

export type { Static, TSchema };

/** Values of the `x-go` keyword: the Go type. Strings, booleans and floats do not have it. */
export type GoKind =
  | "bytes"
  | "duration"
  | "time"
  | "int"
  | "uint64"
  | "list"
  | "map"
  | "struct"
  | "any";

export interface FieldSchema extends TSchema {
  type?: string | readonly string[];
  /**
   * The meaning of the field, with its unit and default, as Markdown. Only the reference, OpenAPI
   * and the client's types use it.
   */
  description?: string;
  "x-go"?: GoKind;
  /** Whether JSON omits the field if it is empty, as with Go's `omitempty`. */
  "x-omitempty"?: boolean;
  /**
   * Whether JSON omits the field if it is zero, as with Go's `omitzero`. That includes a struct
   * whose fields are all zero.
   */
  "x-omitzero"?: boolean;
  /** Whether the value may be null, as a pointer, slice or map of Go may. */
  "x-nullable"?: boolean;
  /** Name of the Go struct, for error texts. */
  "x-struct"?: string;
  /** Other names accepted in JSON input. */
  "x-alias"?: readonly string[];
  /** Fields that messages have and JSON does not. Records have them only if they are not zero. */
  "x-wire-only"?: Readonly<Record<string, FieldSchema>>;
  /** The field does not exist in Consul's struct. Messages omit it if it is zero. */
  "x-extra"?: boolean;
  /** Marks a list that several messages in a row contain. See `repeated`. */
  "x-repeated"?: boolean;
  /** Marks a struct whose unknown fields are reported. See `reportingUnknownFields`. */
  "x-unknown"?: boolean;
  /** Marks a record of the state store, which keeps unknown fields. See `stored`. */
  "x-stored"?: boolean;
  /** The value of the struct if a message has nil. */
  "x-nil"?: object;
  /** The field exists only in versions of Consul after 1.16. */
  "x-newest"?: boolean;
  /** Size of a number in Go, if not 64 bits. Such an integer is unsigned. */
  "x-bits"?: 32;
  /**
   * How a duration appears in JSON output. "string" selects a Go duration ("10s") instead of
   * nanoseconds.
   */
  "x-output"?: "string";
  properties?: Record<string, FieldSchema>;
  items?: FieldSchema;
  additionalProperties?: FieldSchema | boolean;
}

/**
 * Gives a schema the type of its values. TypeBox's functions would add keywords that nothing reads.
 */
const schemaOf = <T>(schema: object): TUnsafe<T> => schema as TUnsafe<T>;

/** Defines a string field. `T` can list the possible values, but decoders do not check them. */
export const text = <T extends string = string>(
  options: { description?: string } = {},
): TUnsafe<T> => schemaOf<T>({ type: "string", ...options });
export const bool = (options: { description?: string } = {}): TUnsafe<boolean> =>
  schemaOf<boolean>({ type: "boolean", ...options });
export const nullableBool = (options: { description?: string } = {}): TUnsafe<boolean | null> =>
  schemaOf<boolean | null>({ type: ["boolean", "null"], "x-nullable": true, ...options });
/** A signed integer within JavaScript's safe range. */
export const int = (options: { description?: string } = {}): TUnsafe<number> =>
  schemaOf<number>({ type: "integer", "x-go": "int", ...options });
export const nullableInt = (options: { description?: string } = {}): TUnsafe<number | null> =>
  schemaOf<number | null>({
    type: ["integer", "null"],
    "x-go": "int",
    "x-nullable": true,
    ...options,
  });
/**
 * Marks an integer that Consul cannot decode unless it is between 0 and 2^32 - 1. Decoders do not
 * check it.
 */
export const uint32 = <T extends TSchema>(integer: T): T => ({ ...integer, "x-bits": 32 });
export const float = (options: { description?: string } = {}): TUnsafe<number> =>
  schemaOf<number>({ type: "number", ...options });
/** A number that messages encode with 32 bits. */
export const float32 = (options: { description?: string } = {}): TUnsafe<number> =>
  schemaOf<number>({ ...float(options), "x-bits": 32 });
/**
 * A bigint with all 64 bits. Raft indexes are `int`, since they start at 1 and stay in the safe
 * range.
 */
export const uint64 = (options: { description?: string } = {}): TUnsafe<bigint> =>
  schemaOf<bigint>({ type: "integer", minimum: 0, "x-go": "uint64", ...options });
/**
 * Defines a duration field, which holds nanoseconds. JSON input is a Go duration ("10s") or
 * nanoseconds; output is nanoseconds by default.
 */
export const duration = (
  options: { description?: string; output?: "string" } = {},
): TUnsafe<number> =>
  schemaOf<number>({
    type: options.output === "string" ? "string" : ["integer", "string"],
    "x-go": "duration",
    ...(options.output === "string" ? { "x-output": "string" } : {}),
    ...(options.description === undefined ? {} : { description: options.description }),
  });
export const nullableDuration = (): TUnsafe<number | null> =>
  schemaOf<number | null>({
    ...duration(),
    type: ["integer", "string", "null"],
    "x-nullable": true,
  });
/** Returns the schema of Go's `time.Time`, which JSON has in the format of RFC 3339. */
export const time = (options: { description?: string } = {}): TUnsafe<GoTime> =>
  schemaOf<GoTime>({ type: "string", format: "date-time", "x-go": "time", ...options });
/** A pointer to a time. */
export const nullableTime = (options: { description?: string } = {}): TUnsafe<GoTime | null> =>
  schemaOf<GoTime | null>({ ...time(options), type: ["string", "null"], "x-nullable": true });
/** Defines a field of bytes. In JSON it is base64, or null if it is empty. */
export const bytes = (options: { description?: string } = {}): TUnsafe<Uint8Array | null> =>
  schemaOf<Uint8Array | null>({
    type: ["string", "null"],
    contentEncoding: "base64",
    "x-go": "bytes",
    ...options,
  });
/** Returns the schema of any JSON value. */
export const any = (options: { description?: string } = {}): TUnsafe =>
  schemaOf({ "x-go": "any", ...options });

export const list = <T extends TSchema>(
  items: T,
  options: { description?: string } = {},
): TUnsafe<readonly Static<T>[] | null> =>
  schemaOf<readonly Static<T>[] | null>({
    type: ["array", "null"],
    items,
    "x-go": "list",
    "x-nullable": true,
    ...options,
  });

/**
 * An object without a prototype, so that `__proto__` is an ordinary key. JSON output has sorted
 * keys.
 */
export const map = <T extends TSchema>(
  values: T,
  options: { description?: string } = {},
): TUnsafe<Readonly<Record<string, Static<T>>> | null> =>
  schemaOf<Readonly<Record<string, Static<T>>> | null>({
    type: ["object", "null"],
    additionalProperties: values,
    "x-go": "map",
    "x-nullable": true,
    ...options,
  });

type Fields = Record<string, TSchema>;
export type Struct<F extends Fields, U extends Fields = {}> = TUnsafe<
  { readonly [K in keyof F]: Static<F[K]> } & { readonly [K in keyof U]?: Static<U[K]> }
> & { properties: F };

/**
 * Defines the schema of a record that corresponds to a Go struct.
 *
 * @param name the name of the Go struct, for error texts
 * @param wireOnly fields that messages have and JSON does not; nearly always zero
 */
export function struct<F extends Fields, U extends Fields = {}>(
  name: string,
  properties: F,
  wireOnly?: U,
): Struct<F, U> {
  const required = Object.entries(properties)
    .filter(([, field]) => !isOptional(field))
    .map(([key]) => key);
  return schemaOf({
    type: "object",
    properties,
    required,
    additionalProperties: false,
    "x-go": "struct",
    "x-struct": name,
    ...(wireOnly === undefined ? {} : { "x-wire-only": wireOnly }),
  }) as unknown as Struct<F, U>;
}

const isOptional = (field: FieldSchema): boolean =>
  field["x-omitempty"] === true || field["x-omitzero"] === true;

/**
 * Returns the fields of a struct in JSON output. These include the wire-only fields with
 * `omitEmpty`, which are not accepted as input.
 */
export const outputFieldsOf = (struct: FieldSchema): Readonly<Record<string, FieldSchema>> => ({
  ...struct.properties,
  ...Object.fromEntries(
    Object.entries(struct["x-wire-only"] ?? {}).filter(([, field]) => isOptional(field)),
  ),
});

/**
 * Gives a field its meaning, if the field is a record or uses a schema that several fields share.
 */
export const described = <T extends TSchema>(description: string, field: T): T => ({
  ...field,
  description,
});

/** Returns the options that give a field the meaning of another field. */
export const meaningOf = (field: TSchema): { description: string } => ({
  description: (field as FieldSchema).description ?? "",
});

/** Returns the schema of a record that may be null, as a pointer of Go may. */
export const pointer = <T extends TSchema>(to: T): TUnsafe<Static<T> | null> =>
  schemaOf<Static<T> | null>({
    ...(to as object),
    type: ["object", "null"],
    "x-nullable": true,
  });

/**
 * Returns the schema for a pointer of Go that is never null here: a nil in a message decodes to the
 * value `nil`.
 */
export const orWhenNil = <T extends TSchema>(to: T, nil: Static<T> & object): T =>
  ({ ...(to as object), "x-nil": nil }) as unknown as T;

export const omitEmpty = <T extends TSchema>(field: T): T =>
  ({ ...(field as object), "x-omitempty": true }) as unknown as T;

/** Omits a struct in JSON while all its fields are zero. */
export const omitZero = <T extends TSchema>(field: T): T => ({ ...field, "x-omitzero": true });

/**
 * Marks a field that some peers or stored records do not have. Messages omit it while it is zero,
 * and it is zero where it is absent.
 */
export function extension<T extends TSchema>(field: T): T {
  return { ...(field as object), "x-extra": true } as unknown as T;
}

/**
 * Marks a field whose list, if it is one, several messages in a row can contain. They share its
 * encoding, and the decoded list.
 */
export const repeated = <T extends TSchema>(field: T): T => ({ ...field, "x-repeated": true });

/**
 * Marks a record of the state store. It keeps the fields of later Consul versions, also in the
 * structs in it, and encodes them again.
 */
export const stored = <T extends TSchema>(record: T): T =>
  ({ ...(record as object), "x-stored": true }) as unknown as T;

/** Accepts other names of a field in JSON input, such as snake_case. */
export const alias = <T extends TSchema>(field: T, ...names: readonly string[]): T =>
  ({ ...(field as object), "x-alias": names }) as unknown as T;

/** The kind of a field's value. */
export type FieldKind = GoKind | "text" | "bool" | "float";

/** Returns the kind of value that a schema describes: "any" for an empty schema. */
export function fieldKind(schema: FieldSchema): FieldKind {
  const type: unknown = Array.isArray(schema.type) ? schema.type[0] : schema.type;
  return schema["x-go"] ?? SCALAR_KINDS.get(type) ?? "any";
}

const SCALAR_KINDS: ReadonlyMap<unknown, FieldKind> = new Map([
  ["string", "text"],
  ["boolean", "bool"],
  ["number", "float"],
]);

/** Returns the schema of a map's values. */
export function valuesOf(map: FieldSchema): FieldSchema {
  return typeof map.additionalProperties === "object" ? map.additionalProperties : {};
}
