/** The predefined functions of Go's templates, except `call`, `html`, `js` and `urlquery`. */
import { goQuote } from "../../encoding/go/index.ts";
import {
  asAny,
  asInteger,
  asString,
  defineFunction,
  describeKind,
  formatValue,
  isList,
  isTrue,
  templateError,
  type TemplateFunction,
  type TemplateFunctions,
  type Value,
} from "./template-value.ts";

export const BUILTIN_FUNCTIONS: TemplateFunctions = {
  // The caller stops evaluating at the argument that decides, so the last argument is the result.
  and: (args) => required(args.at(-1)),
  or: (args) => required(args.at(-1)),
  not: defineFunction([asAny], (value) => !isTrue(value)),

  eq: ([first, second, ...more]) =>
    [required(second), ...more].some((other) => isEqual(required(first), other)),
  ne: defineFunction([asAny, asAny], (a, b) => !isEqual(a, b)),
  lt: defineComparison((a, b) => a < b),
  le: defineComparison((a, b) => a <= b),
  gt: defineComparison((a, b) => a > b),
  ge: defineComparison((a, b) => a >= b),

  len: defineFunction([asSequence], ({ length }) => BigInt(length)),
  index: ([first, ...indexes]) => indexes.reduce(readElement, required(first)),
  slice: ([first, ...indexes]) => {
    const sequence = asSequence(required(first));
    const [start = 0, end = sequence.length] = indexes.map((index) => Number(asInteger(index)));
    if (indexes.length > 2) throw templateError("expected at most 2 indexes");
    if (start < 0 || start > end || end > sequence.length) {
      throw templateError(`range ${start}:${end} is out of bounds for length ${sequence.length}`);
    }
    return sequence.slice(start, end);
  },

  print: (args) =>
    args
      .map((value, i) => {
        const isBesideString = typeof value === "string" || typeof (args[i - 1] ?? "") === "string";
        return (isBesideString ? "" : " ") + formatValue(value);
      })
      .join(""),
  println: (args) => `${args.map(formatValue).join(" ")}\n`,
  printf: ([format, ...args]) => printFormatted(asString(required(format)), args),
};

function required(argument: Value | undefined): Value {
  if (argument === undefined) throw templateError("too few arguments");
  return argument;
}

/**
 * Returns a value that has a length: a string or a list. Go counts the bytes of a string, which in
 * addresses equal its characters.
 */
function asSequence(value: Value): string | readonly Value[] {
  if (typeof value === "string" || isList(value)) return value;
  throw templateError(`expected a list or a string, got ${describeKind(value)}`);
}

function readElement(value: Value, index: Value): Value {
  const sequence = asSequence(value);
  const element = sequence[Number(asInteger(index))];
  if (element === undefined) {
    throw templateError(
      `index ${formatValue(index)} is out of bounds for length ${sequence.length}`,
    );
  }
  return isList(sequence) ? element : BigInt(asString(element).charCodeAt(0));
}

function isEqual(a: Value, b: Value): boolean {
  if (typeof a === typeof b && typeof a !== "object") return a === b;
  throw templateError(`cannot compare ${describeKind(a)} with ${describeKind(b)}`);
}

function defineComparison(
  compare: (a: string | bigint, b: string | bigint) => boolean,
): TemplateFunction {
  return defineFunction([asAny, asAny], (a, b) =>
    typeof a === "string" ? compare(a, asString(b)) : compare(asInteger(a), asInteger(b)),
  );
}

/** Matches a directive of `printf`, and captures its flag, width, precision and verb. */
const DIRECTIVE = /%([-0]?)(\d{0,3})(?:\.(\d+)(?=[sv]))?(.?)/gs;

/** Fails where Go prints a marker such as `%!d(string=a)`, which cannot be part of an address. */
function printFormatted(format: string, args: readonly Value[]): string {
  const unused = args.toReversed();
  const text = format.replaceAll(
    DIRECTIVE,
    (_, flag: string, width: string, precision: string | undefined, verb: string) => {
      if (verb === "%") return "%";
      const whole = formatVerb(verb, required(unused.pop()));
      const part = precision === undefined ? whole : whole.slice(0, Number(precision));
      if (flag === "-") return part.padEnd(Number(width));
      const sign = flag === "0" && verb !== "s" && part.startsWith("-") ? "-" : "";
      return sign + part.slice(sign.length).padStart(Number(width) - sign.length, flag || " ");
    },
  );
  if (unused.length > 0) throw templateError("more arguments than verbs");
  return text;
}

function formatVerb(verb: string, value: Value): string {
  if (verb === "v") return formatValue(value);
  if (typeof value === "bigint") {
    if (verb === "d" || verb === "x") return value.toString(verb === "d" ? 10 : 16);
  } else if (typeof value === "boolean") {
    if (verb === "t") return String(value);
  } else if (verb === "s") return formatValue(value);
  else if (verb === "q" && !isList(value)) return goQuote(formatValue(value));
  throw templateError(`cannot format ${describeKind(value)} with %${verb}`);
}
