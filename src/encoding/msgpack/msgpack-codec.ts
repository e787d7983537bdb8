/**
 * Compiles schemas into codecs: closures that are composed on first use.
 *
 * Decoding is as tolerant as in Go: unknown keys are skipped, missing keys and nils give the zero
 * value, a struct may be a list in the order of its fields, the last of two equal keys applies, and
 * bytes after the value are ignored. Decoded values are copies (except with `sharedBytes` or
 * `returnsViews`). They must not be modified, since they share zero values.
 */
import { setEntry } from "./colliding-keys.ts";
import { decodeGoTime, encodeGoTime, ZERO_TIME } from "./go-time.ts";
import { isBin, isRaw, malformed, MsgpackReader, unexpected } from "./msgpack-reader.ts";
import type { AnyValue, Schema, ValueOf } from "./msgpack-schema.ts";
import { MsgpackWriter } from "./msgpack-writer.ts";
import { repeatedListCodec } from "./repeated-list.ts";
import { structCodec, type ValueCodec } from "./struct-codec.ts";

export interface Codec<T> {
  readonly zero: T;
  /**
   * Decodes the next value of a message.
   *
   * @throws {RollcallError} `wire/malformed`; a `TruncatedError` if more bytes may help
   */
  read(from: MsgpackReader): T;
  /**
   * Appends a value to a message.
   *
   * @throws {RangeError} for a number out of the range of its field: a bug in the caller
   */
  write(into: MsgpackWriter, value: T): void;
  decode(bytes: Uint8Array): T;
  encode(value: T): Uint8Array;
}

export function codecOf<const S extends Schema>(schema: S): Codec<ValueOf<S>> {
  return lazyCodec(() => schema) as Codec<ValueOf<S>>;
}

/** Compiles the schema on first use: an agent never uses most codecs. */
export function lazyCodec(schema: () => Schema): Codec<unknown> {
  let compiled: ValueCodec<unknown> | undefined;
  const codec = (): ValueCodec<unknown> => (compiled ??= compile(schema()));
  return {
    get zero() {
      return codec().zero;
    },
    read: (from) => codec().read(from),
    write: (into, value) => codec().write(into, value),
    decode: (bytes) => codec().read(new MsgpackReader(bytes)),
    encode: (value) => {
      const into = new MsgpackWriter();
      codec().write(into, value);
      return into.finish();
    },
  };
}

type Of<K extends Schema["kind"]> = Extract<Schema, { kind: K }>;

const EMPTY_BYTES = new Uint8Array(0);

const COMPILERS: { readonly [K in Schema["kind"]]: (schema: Of<K>) => ValueCodec<never> } = {
  bool: () =>
    valueCodec(
      false,
      (from) => from.bool(),
      (into, value) => into.bool(value),
    ),
  integer: ({ min, max, saturates = false }) => integerCodec(min, max, saturates),
  wide: ({ signed }) => wideCodec(signed),
  duration: () => durationCodec,
  float32: () =>
    valueCodec(
      0,
      (from) => from.float(),
      (into, value) => into.float32(value),
    ),
  float64: () =>
    valueCodec(
      0,
      (from) => from.float(),
      (into, value) => into.float64(value),
    ),
  text: () =>
    valueCodec(
      "",
      (from) => from.text(),
      (into, value) => into.text(value),
    ),
  bytes: ({ shared }) =>
    valueCodec(
      EMPTY_BYTES,
      (from) => (shared || from.returnsViews ? from.raw() : from.rawCopy()),
      (into, value) => into.raw(value),
    ),
  time: () =>
    valueCodec(
      ZERO_TIME,
      (from) => decodeGoTime(from.raw()),
      (into, value) => into.raw(encodeGoTime(value)),
    ),
  any: () => valueCodec<AnyValue>(null, readAny, writeAny),
  list: ({ of }) => listCodec(compile(of)),
  repeated: ({ of }) => {
    const item = compile(of.of);
    return repeatedListCodec(listCodec(item), item) as ValueCodec<never>;
  },
  map: ({ of }) => mapCodec(compile(of)),
  nullable: ({ of }) => nullableCodec(compile(of)),
  omitEmpty: ({ of }) => compile(of) as ValueCodec<never>,
  sparse: ({ of }) => compile(of) as ValueCodec<never>,
  withNilValue: ({ of, nil }) => {
    const { read, write } = compile(of);
    return valueCodec<unknown>(nil, read, write);
  },
  withReader: ({ of, read }) => {
    const inner = compile(of);
    return { ...inner, read: (from) => read(from, inner.read) } as ValueCodec<never>;
  },
  struct: (schema) => {
    const { zero, read, write } = structCodec(schema, compile);
    const fieldCount = Object.keys(zero).length;
    const readOrZero = (from: MsgpackReader): typeof zero => {
      if (!from.takeNil()) return read(from);
      // Count the fields of a nil struct too, because it is encoded again with all fields when a
      // request is forwarded or appended to the log.
      from.countOmitted(fieldCount);
      return zero;
    };
    return { zero, read: readOrZero, write } as unknown as ValueCodec<never>;
  },
};

function compile(schema: Schema): ValueCodec<unknown> {
  const compiler = COMPILERS[schema.kind] as (schema: Schema) => ValueCodec<unknown>;
  return compiler(schema);
}

/** Returns a codec that decodes nil as the zero value. */
function valueCodec<T>(
  zero: T,
  read: ValueCodec<T>["read"],
  write: ValueCodec<T>["write"],
): ValueCodec<never> {
  const codec: ValueCodec<T> = {
    zero,
    read: (from) => (from.takeNil() ? zero : read(from)),
    write,
  };
  return codec as unknown as ValueCodec<never>;
}

function integerCodec(min: number, max: number, saturates: boolean): ValueCodec<never> {
  return valueCodec(
    0,
    saturates
      ? (from) => Math.min(max, from.integer(min, Infinity))
      : (from) => from.integer(min, max),
    (into, value) => {
      if (value < min || value > max) throw new RangeError(`integer out of range: ${value}`);
      into.integer(value);
    },
  );
}

function wideCodec(signed: boolean): ValueCodec<never> {
  const fits = (value: bigint) =>
    value === 0n || value === (signed ? BigInt.asIntN(64, value) : BigInt.asUintN(64, value));
  return valueCodec(
    0n,
    (from) => {
      const value = from.wideInteger();
      if (!fits(value)) throw malformed(`integer out of range: ${value}`);
      return value;
    },
    (into, value) => {
      if (!fits(value)) throw new RangeError(`integer out of range: ${value}`);
      into.wideInteger(value);
    },
  );
}

const DURATION_MAX = 2n ** 63n - 1n;

const durationCodec = valueCodec(
  0,
  (from) => {
    const value = from.wideInteger();
    if (value !== BigInt.asIntN(64, value)) throw malformed(`duration out of range: ${value}`);
    return Number(value);
  },
  (into, value) => {
    const nanoseconds = BigInt(Math.round(value));
    // Clamp the duration to 64 bits. A JavaScript number rounds the maximum up to a value out of
    // range, and a duration that was converted from seconds can exceed either limit.
    if (nanoseconds > DURATION_MAX) into.wideInteger(DURATION_MAX);
    else into.wideInteger(nanoseconds < -DURATION_MAX ? -DURATION_MAX - 1n : nanoseconds);
  },
);

function listCodec(element: ValueCodec<unknown>): ValueCodec<never> {
  return valueCodec<readonly unknown[]>(
    Object.freeze([]),
    (from) => {
      const values: unknown[] = [];
      for (let left = from.listHeader(); left > 0; left -= 1) values.push(element.read(from));
      return values;
    },
    (into, values) => {
      into.listHeader(values.length);
      for (const value of values) element.write(into, value);
    },
  );
}

function mapCodec(element: ValueCodec<unknown>): ValueCodec<never> {
  return valueCodec<Readonly<Record<string, unknown>>>(
    Object.freeze(Object.create(null) as Record<string, unknown>),
    (from) => {
      const values = from.createMap<unknown>();
      for (let left = from.mapHeader(); left > 0; left -= 1) {
        const key = from.mapKey();
        setEntry(values, key, element.read(from));
      }
      return values;
    },
    (into, values) => {
      const keys = Object.keys(values);
      into.mapHeader(keys.length);
      for (const key of keys) {
        into.text(key);
        element.write(into, values[key]);
      }
    },
  );
}

function nullableCodec(inner: ValueCodec<unknown>): ValueCodec<never> {
  return valueCodec<unknown>(null, inner.read, (into, value) => {
    if (value === null) into.nil();
    else inner.write(into, value);
  });
}

/**
 * Reads a free-form value, Go's interface{}. Integers are bigints and floats are numbers, so that
 * writing the value gives the same bytes.
 *
 * @throws {RollcallError} `wire/malformed`, also for maps whose keys are not text, and for
 *   extensions
 */
export function readAny(from: MsgpackReader): AnyValue {
  if (from.takeNil()) return null;
  const lead = from.peek();
  if (isRaw(lead)) return from.text();
  if (isBin(lead)) return from.rawCopy();
  if (from.isList()) return from.readNested(() => readAnyList(from));
  if (from.isMap()) return from.readNested(() => readAnyMap(from));
  switch (lead) {
    case 0xc2:
    case 0xc3:
      return from.bool();
    case 0xca:
    case 0xcb:
      return from.float();
    default:
      if (lead >= 0x80 && lead < 0xe0 && (lead < 0xcc || lead > 0xd3)) {
        throw unexpected("a value", lead);
      }
      return from.wideInteger();
  }
}

export function writeAny(into: MsgpackWriter, value: AnyValue): void {
  if (value === null) into.nil();
  else if (typeof value === "boolean") into.bool(value);
  else if (typeof value === "number") into.float64(value);
  else if (typeof value === "bigint") into.wideInteger(value);
  else if (typeof value === "string") into.text(value);
  else if (value instanceof Uint8Array) into.raw(value);
  else if (isListValue(value)) {
    into.listHeader(value.length);
    for (const element of value) writeAny(into, element);
  } else {
    // `Object.entries` takes three times as long for a map without a prototype.
    const keys = Object.keys(value);
    into.mapHeader(keys.length);
    for (const key of keys) {
      into.text(key);
      writeAny(into, value[key] as AnyValue);
    }
  }
}

function readAnyList(from: MsgpackReader): AnyValue {
  // Nested lists are as cheap to send as empty maps, and nearly as expensive to decode.
  from.countMap();
  // `Array.from` takes twice as long, and `push` reserves 17 elements for each short list.
  const items = Array<AnyValue>(from.listHeader());
  for (let at = 0; at < items.length; at += 1) items[at] = readAny(from);
  return items;
}

function readAnyMap(from: MsgpackReader): AnyValue {
  const values = from.createMap<AnyValue>();
  for (let left = from.mapHeader(); left > 0; left -= 1) {
    if (!isRaw(from.peek())) throw malformed("map key is not text");
    const key = from.mapKey();
    setEntry(values, key, readAny(from));
  }
  return values;
}

function isListValue(value: AnyValue): value is readonly AnyValue[] {
  return Array.isArray(value);
}
