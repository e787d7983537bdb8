/**
 * The types of Consul's few protobuf messages (proto3), with the JSON of Consul's files. Fields
 * with a zero value are omitted, and unknown fields are kept and written back.
 */
import { formatTime, parseTime } from "../../encoding/go/index.ts";
import { malformed } from "../../encoding/msgpack/index.ts";
import { readFields, writeFields, type WireValue } from "./protobuf-wire.ts";

export interface Field<T> {
  readonly number: number;
  readonly zero: T;
  /** Returns what is written: one value for each element of a list. */
  encode(value: T): readonly WireValue[];
  /**
   * Decodes one occurrence of the field in a message.
   *
   * @param previous the value until now: a list gets another element
   */
  decode(wire: WireValue, previous: T): T;
  toJson(value: T): unknown;
  /**
   * Converts the field's JSON value.
   *
   * @returns undefined for a value of another type
   */
  fromJson(json: unknown): T | undefined;
}

export type Fields = Readonly<Record<string, Field<unknown>>>;
export type MessageOf<F extends Fields> = {
  readonly [K in keyof F]: F[K] extends Field<infer T> ? T : never;
};

export interface MessageType<T> {
  readonly zero: T;
  encode(message: T): Uint8Array;
  /**
   * Decodes a message from protobuf.
   *
   * @throws {RollcallError} `wire/malformed`
   */
  decode(bytes: Uint8Array): T;
  toJson(message: T): Readonly<Record<string, unknown>>;
  /**
   * Converts a message from its JSON form.
   *
   * @throws {RollcallError} `wire/malformed`
   */
  fromJson(json: unknown): T;
}

/**
 * The key under which a message keeps its unknown fields. It is a symbol, so that copies keep them
 * and comparisons skip them.
 */
const UNKNOWN = Symbol("unknown fields");
interface Kept {
  readonly [UNKNOWN]?: readonly Uint8Array[];
}

export function messageType<F extends Fields>(fields: F): MessageType<MessageOf<F>> {
  const entries = Object.entries(fields);
  const byNumber = new Map(entries.map(([name, field]) => [field.number, { name, field }]));
  type Values = Record<string, unknown>;
  const convert = (valueOf: (name: string, field: Fields[string]) => unknown): Values =>
    Object.fromEntries(entries.map(([name, field]) => [name, valueOf(name, field)]));
  const zero = convert((_, field) => field.zero) as MessageOf<F>;
  return {
    zero,
    encode: (message) => {
      const values = entries.flatMap(([name, field]) =>
        field.encode(message[name]).map((value) => [field.number, value] as const),
      );
      return Buffer.concat([writeFields(values), ...((message as Kept)[UNKNOWN] ?? [])]);
    },
    decode: (bytes) => {
      const message: Values = { ...zero };
      const unknown: Uint8Array[] = [];
      for (const { number, value, encoded } of readFields(bytes)) {
        const found = byNumber.get(number);
        if (found === undefined || value === undefined) unknown.push(encoded);
        else message[found.name] = found.field.decode(value, message[found.name]);
      }
      if (unknown.length === 0) return message as MessageOf<F>;
      return { ...(message as MessageOf<F>), [UNKNOWN]: [Buffer.concat(unknown)] };
    },
    toJson: (message) => convert((name, field) => field.toJson(message[name])),
    fromJson: (json) => {
      if (typeof json !== "object" || json === null) throw malformed("not a JSON object");
      return convert((name, field) => {
        const value = (json as Values)[name] ?? undefined;
        if (value === undefined) return field.zero;
        const converted: unknown = field.fromJson(value);
        if (converted === undefined) throw malformed(`invalid value of ${name}`);
        return converted;
      }) as MessageOf<F>;
    },
  };
}

export const text = (number: number): Field<string> => ({
  number,
  zero: "",
  encode: (value) => (value === "" ? [] : [new TextEncoder().encode(value)]),
  decode: textOf,
  toJson: (value) => value,
  fromJson: (json) => (typeof json === "string" ? json : undefined),
});

export const texts = (number: number): Field<readonly string[]> => ({
  number,
  zero: [],
  encode: (values) => values.map((value) => new TextEncoder().encode(value)),
  decode: (wire, previous) => appended(previous, textOf(wire)),
  toJson: (values) => values,
  fromJson: (json) =>
    Array.isArray(json) && json.every((value) => typeof value === "string") ? json : undefined,
});

export const flag = (number: number): Field<boolean> => ({
  number,
  zero: false,
  encode: (value) => (value ? [1n] : []),
  decode: (wire) => numberOf(wire) !== 0,
  toJson: (value) => value,
  fromJson: (json) => (typeof json === "boolean" ? json : undefined),
});

/**
 * Defines an integer field with this field number.
 *
 * @param type the JSON of 64-bit numbers is a string
 */
export const integer = (number: number, type: "int32" | "int64"): Field<number> => ({
  number,
  zero: 0,
  encode: (value) => (value === 0 ? [] : [BigInt(value)]),
  decode: numberOf,
  toJson: (value) => (type === "int64" ? String(value) : value),
  fromJson: (json) => {
    const value = typeof json === "string" ? Number(json) : json;
    return Number.isSafeInteger(value) ? (value as number) : undefined;
  },
});

/** Defines a field whose value is an optional message. */
export const message = <T>(number: number, type: MessageType<T>): Field<T | undefined> => ({
  number,
  zero: undefined,
  encode: (value) => (value === undefined ? [] : [type.encode(value)]),
  decode: (wire) => type.decode(bytesOf(wire)),
  toJson: (value) => (value === undefined ? null : type.toJson(value)),
  fromJson: (json) => type.fromJson(json),
});

export const messages = <T>(number: number, type: MessageType<T>): Field<readonly T[]> => ({
  number,
  zero: [],
  encode: (values) => values.map((value) => type.encode(value)),
  decode: (wire, previous) => appended(previous, type.decode(bytesOf(wire))),
  toJson: (values) => values.map((value) => type.toJson(value)),
  fromJson: (json) => (Array.isArray(json) ? json.map((value) => type.fromJson(value)) : undefined),
});

/** Changes a list that is being decoded. The empty one is shared. */
function appended<T>(list: readonly T[], item: T): readonly T[] {
  if (list.length === 0) return [item];
  (list as T[]).push(item);
  return list;
}

export const MapEntry = messageType({ key: text(1), value: text(2) });

/** Defines a field that maps texts to texts. It has no JSON form. */
export const textMap = (number: number): Field<Readonly<Record<string, string>> | null> => ({
  number,
  zero: null,
  encode: (map) => Object.entries(map ?? {}).map(([key, value]) => MapEntry.encode({ key, value })),
  decode: (wire, previous) => {
    const { key, value } = MapEntry.decode(bytesOf(wire));
    const map = (previous ?? Object.create(null)) as Record<string, string>;
    map[key] = value;
    return map;
  },
  toJson: () => null,
  fromJson: () => undefined,
});

const Timestamp = messageType({ seconds: integer(1, "int64") });

/** A time in seconds since 1970 UTC. Fractions are omitted: certificates have none. */
export const time = (number: number): Field<number> => ({
  number,
  zero: 0,
  encode: (seconds) => [Timestamp.encode({ seconds })],
  decode: (wire) => Timestamp.decode(bytesOf(wire)).seconds,
  toJson: (unixSeconds) => formatTime({ unixSeconds, nanoseconds: 0, zoneMinutes: undefined }),
  fromJson: (json) => (typeof json === "string" ? parseTime(json)?.unixSeconds : undefined),
});

function numberOf(wire: WireValue): number {
  if (typeof wire === "bigint") return Number(wire);
  throw malformed("protobuf: a number is expected");
}

function bytesOf(wire: WireValue): Uint8Array {
  if (typeof wire !== "bigint") return wire;
  throw malformed("protobuf: bytes are expected");
}

function textOf(wire: WireValue): string {
  return new TextDecoder().decode(bytesOf(wire));
}
