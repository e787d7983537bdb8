/**
 * Values of the expressions in prepared query templates, and their arithmetic: Go's int64 and float64, and texts. The first
 * operand that is a number determines the type of a calculation.
 */
import { refused } from "../../errors/index.ts";
import { INT64_MAX, parseInt64 } from "../../go/index.ts";

export type Value =
  | Readonly<{ kind: "int"; value: bigint }>
  | Readonly<{ kind: "float"; value: number }>
  | Readonly<{ kind: "text"; value: string }>;
type NumberKind = "int" | "float";
export type Operator = "+" | "-" | "*" | "/" | "%";

const INT_MIN = -(2n ** 63n);

/**
 * @param position of the calculation, for the error text
 * @throws {RollcallError} `request/refused` for a text that is not a number, and for an impossible calculation
 */
export function calculate(operator: Operator, left: Value, right: Value, position: string): Value {
  const kind = numberKind(left) ?? numberKind(right) ?? "int";
  const a = convert(left, kind).value;
  const b = convert(right, kind).value;
  if (typeof a === "bigint" && typeof b === "bigint") {
    if (b === 0n && (operator === "/" || operator === "%"))
      throw refused(`${position}: divide by zero`);
    return { kind: "int", value: BigInt.asIntN(64, INTS[operator](a, b)) };
  }
  if (operator === "%") throw refused(`${position}: modulo cannot be used with floats`);
  return { kind: "float", value: FLOATS[operator](Number(a), Number(b)) };
}

const numberKind = ({ kind }: Value): NumberKind | undefined =>
  kind === "text" ? undefined : kind;

/** Division truncates towards zero, as in Go. */
const INTS: Readonly<Record<Operator, (a: bigint, b: bigint) => bigint>> = {
  "+": (a, b) => a + b,
  "-": (a, b) => a - b,
  "*": (a, b) => a * b,
  "/": (a, b) => a / b,
  "%": (a, b) => a % b,
};
const FLOATS: Readonly<Record<Exclude<Operator, "%">, (a: number, b: number) => number>> = {
  "+": (a, b) => a + b,
  "-": (a, b) => a - b,
  "*": (a, b) => a * b,
  "/": (a, b) => a / b,
};

/** @throws {RollcallError} `request/refused` for a text that is not such a number, with Go's text */
export function convert(value: Value, kind: NumberKind): Exclude<Value, { kind: "text" }> {
  if (value.kind === "text") return parseNumber(value.value, kind);
  if (value.kind === "int") {
    return kind === "int" ? value : { kind, value: Number(value.value) };
  }
  return kind === "float" ? value : { kind, value: truncateToInt64(value.value) };
}

function parseNumber(text: string, kind: NumberKind): Exclude<Value, { kind: "text" }> {
  const value = kind === "int" ? parseInteger(text) : parseFloat64(text);
  if (value === undefined) {
    const [name, parse] =
      kind === "int" ? ["StringToInt", "ParseInt"] : ["StringToFloat", "ParseFloat"];
    throw refused(
      `__builtin_${name}: strconv.${parse}: parsing ${JSON.stringify(text)}: invalid syntax`,
    );
  }
  return typeof value === "bigint" ? { kind: "int", value } : { kind: "float", value };
}

/** Numbers with a leading zero are octal. @returns undefined for an invalid number, or one that exceeds 64 bits */
export function parseInteger(text: string): bigint | undefined {
  return /^[+-]?(?:0[0-7]*|[1-9][0-9]*)$/.test(text) ? parseInt64(text).value : undefined;
}

function parseFloat64(text: string): number | undefined {
  if (/^[+-]?(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][+-]?[0-9]+)?$/.test(text)) return Number(text);
  const [, sign, word] = /^([+-]?)(inf|infinity|nan)$/i.exec(text) ?? [];
  if (word === undefined) return undefined;
  if (word.toLowerCase() === "nan") return NaN;
  return sign === "-" ? -Infinity : Infinity;
}

/** Values out of range become the lowest int64, as on amd64. */
function truncateToInt64(value: number): bigint {
  if (!Number.isFinite(value)) return INT_MIN;
  const whole = BigInt(Math.trunc(value));
  return whole < INT_MIN || whole > INT64_MAX ? INT_MIN : whole;
}

export function textOf(value: Value): string {
  return value.kind === "float" ? floatText(value.value) : String(value.value);
}

/** Formats like Go's %g: the shortest digits, with an exponent below 1e-4 and from 1e6. */
function floatText(value: number): string {
  if (Number.isNaN(value)) return "NaN";
  if (!Number.isFinite(value)) return value > 0 ? "+Inf" : "-Inf";
  if (Object.is(value, -0)) return "-0";
  const [mantissa = "", exponentText = "0"] = value.toExponential().split("e");
  const exponent = Number(exponentText);
  if (exponent >= -4 && exponent < 6) return String(value);
  const size = String(Math.abs(exponent)).padStart(2, "0");
  return `${mantissa}e${exponent < 0 ? "-" : "+"}${size}`;
}
