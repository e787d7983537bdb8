/** Structs that earlier versions of Rollcall stored as they were given: with floats for integers, and names in any spelling. */
import { RollcallError } from "../errors/index.ts";
import {
  any,
  codecOf,
  KEPT_FIELDS,
  MsgpackReader,
  readAny,
  TruncatedError,
  type AnyValue,
  type Schema,
} from "../msgpack/index.ts";
import { fieldKind, type FieldSchema, type TSchema } from "./schema.ts";

/** Makes msgpack decoders accept the earlier form of a struct of integers, texts and booleans. */
export const formerlyFreeForm = <T extends TSchema>(struct: T): T => ({
  ...struct,
  "x-free-form": true,
});

const foldName = (name: string): string => name.toLowerCase().replaceAll("_", "");

/** Returns the wire schema for `formerlyFreeForm`. */
export const acceptingFreeForm = (of: Schema, { properties = {} }: FieldSchema): Schema => ({
  kind: "withReader",
  of,
  read: (from, readStruct) => {
    const start = from.offset;
    try {
      const record = readStruct(from) as object;
      if (!(KEPT_FIELDS in record)) return record;
    } catch (error) {
      if (error instanceof TruncatedError || !(error instanceof RollcallError)) throw error;
    }
    from.offset = start;
    const fields = Object.entries(readAny(from) ?? {}).map(([given, value]: [string, AnyValue]) => {
      const known = Object.entries(properties).find(([name]) => foldName(name) === foldName(given));
      return known === undefined ? [given, value] : [known[0], converted(value, known[1])];
    });
    const typed = Object.fromEntries(fields) as Record<string, AnyValue>;
    return readStruct(new MsgpackReader(codecOf(any).encode(typed)));
  },
});

/** Returns null for a value of another type, which those versions ignored. */
function converted(value: AnyValue, field: FieldSchema): AnyValue {
  if (fieldKind(field) !== "int") return typeof value === field.type ? value : null;
  const number = typeof value === "object" ? Number.NaN : Number(value);
  return Number.isSafeInteger(number) ? BigInt(number) : null;
}
