/**
 * Reads the value of a key for a schema, without changing it: `JSON.parse` rounds numbers, and
 * `TextDecoder` replaces bytes.
 */

export interface StoredValue {
  /**
   * JSON if it is that, otherwise text. A number that JavaScript would round or print differently
   * remains text.
   */
  readonly value: unknown;
  /** For a text such as `1.10` or `1e3`: its exact value, for a schema that refuses the text. */
  readonly alternative?: number | boolean | null;
}

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
/** Longer numbers count as inexact. */
const NUMBER_MAX_CHARS = 400;

/**
 * Parses a value. Text loses one final line break, which editors and `echo` add to files.
 *
 * @param parse replaces the default of JSON or text, and can throw
 * @returns undefined if the bytes are not UTF-8
 */
export function parseStoredValue(
  bytes: Uint8Array,
  parse?: (text: string) => unknown,
): StoredValue | undefined {
  let stored: string;
  try {
    stored = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return undefined;
  }
  if (parse !== undefined) return { value: parse(stored) };

  const text = stored.replace(/\r?\n$/, "");
  const json = text.replace(/^\uFEFF/, "");
  let parsed: unknown;
  try {
    parsed = JSON.parse(json);
  } catch {
    return { value: text };
  }
  if (typeof parsed === "number" && !isExact(json.trim())) return { value: text };
  if (typeof parsed === "number" || typeof parsed === "boolean" || parsed === null) {
    return String(parsed) === stored ? { value: parsed } : { value: text, alternative: parsed };
  }
  const quoted = json.replace(STRING_OR_NUMBER, (token) =>
    token.startsWith('"') || isExact(token) ? token : `"${token}"`,
  );
  return { value: JSON.parse(quoted) };
}

/** Returns whether a number of JSON keeps all its digits in JavaScript. */
function isExact(literal: string): boolean {
  if (literal.length > NUMBER_MAX_CHARS) return false;
  const number = Number(literal);
  // Such a number can print its digits, and still have another value.
  if (Math.abs(number) > Number.MAX_SAFE_INTEGER) return false;
  return significantDigits(literal) === significantDigits(String(number));
}

const significantDigits = (literal: string): string =>
  literal.replace(/e.*|\D/gi, "").replace(/^0+|0+$/g, "");
