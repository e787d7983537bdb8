/**
 * Parses JSON like Go's decoder: the last of equal keys wins, and errors have Go's texts.
 *
 * `parseJson` calls JSON.parse where the result is the same: for texts without deep nesting,
 * without numbers that lose digits as a double, and without escaped surrogates. `Scanner` parses
 * all others, and every text that JSON.parse rejects. It returns such numbers as text. It has a
 * stack of its own, so nesting cannot overflow the call stack.
 */
import { RollcallError } from "../../errors/index.ts";
import { setEntry } from "../msgpack/index.ts";
import { describeCharacter } from "./describe-character.ts";

/** The text of a number that may not be a small integer. */
export class JsonNumber {
  readonly text: string;
  constructor(text: string) {
    this.text = text;
  }
}

/** Whether a number is an integer whose digits change if it is stored as a double. */
export const isRoundedInteger = (text: string): boolean =>
  /^-?\d{16,}$/.test(text) && String(Number(text)) !== text;

/** A `number` is an integer of at most fifteen digits. */
export type JsonValue =
  | null
  | boolean
  | number
  | string
  | JsonNumber
  | readonly JsonValue[]
  | JsonObject;
export type JsonObject = { readonly [key: string]: JsonValue };

export function isJsonObject(value: JsonValue): value is JsonObject {
  return (
    typeof value === "object" &&
    value !== null &&
    !Array.isArray(value) &&
    !(value instanceof JsonNumber)
  );
}

const DEPTH_MAX = 10_000;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const SPACE = 0x20;

const SURROGATE = /[\ud800-\udfff]/;
const ESCAPED_SURROGATE = /\\u[dD]/;
/** Matches a number that has a fraction, an exponent or many digits. */
const INEXACT_NUMBER = /[ \t\r\n]*-?(?:\d+[.eE]|\d{16})/y;

/**
 * Parses the first value of a text, and ignores the rest.
 *
 * @throws {RollcallError} `request/bad` with Go's text
 */
export function parseJson(text: string, maxDepth = DEPTH_MAX): JsonValue {
  if (!mayLosePrecision(text) && !mayNestTooDeeply(text, maxDepth)) {
    try {
      return JSON.parse(text) as JsonValue;
    } catch {
      // The scanner reports the error, or ignores it if it follows the first value.
    }
  }
  return new Scanner(text, maxDepth).value();
}

/**
 * Parses a text that has one value and nothing after it.
 *
 * @throws {RollcallError} `request/bad`: `invalid character '}' looking for beginning of value
 *   (line 1, column 6)`
 */
export function parseJsonDocument(
  text: string,
  maxDepth: number,
  onRepeatedKey?: OnRepeatedKey,
): JsonValue {
  const scanner = new Scanner(text, maxDepth, onRepeatedKey);
  return withPlace(text, scanner, () => {
    const value = scanner.value();
    scanner.end();
    return value;
  });
}

/** Called for a key that its object already has. Its error gets the place of that key. */
type OnRepeatedKey = (key: string, hasSameValue: boolean) => void;

export function refuseRepeatedKey(key: string): never {
  throw new RollcallError("request/bad", `the key ${JSON.stringify(key)} appears twice`);
}

/**
 * Checks a text that a person has written: it must be one value, without repeated keys.
 *
 * @throws {RollcallError} as `parseJsonDocument` does
 */
export function requireJsonDocument(text: string): void {
  parseJsonDocument(text, DEPTH_MAX, refuseRepeatedKey);
}

/**
 * Parses a text that a person has written, with the result of JSON.parse. Its errors can lack the
 * line and quote values, so this function has those of `requireJsonDocument`.
 */
export function parsePlainJson(text: string): unknown {
  requireJsonDocument(text);
  return JSON.parse(text);
}

/**
 * Checks that `parseJson` drops no field of a request's body. Existing clients may rely on Consul's
 * leniency, so it accepts what loses nothing, such as an extra brace at the end.
 *
 * @throws {RollcallError} as `parseJsonDocument` does
 */
export function requireNoDroppedField(text: string): void {
  const scanner = new Scanner(text, DEPTH_MAX, (key, hasSameValue) => {
    if (!hasSameValue) refuseRepeatedKey(key);
  });
  withPlace(text, scanner, () => {
    scanner.value();
    if (text.includes('"', scanner.at)) scanner.end();
  });
}

/** Adds the scanner's line and column to an error of `scan`. */
function withPlace<T>(text: string, scanner: Scanner, scan: () => T): T {
  try {
    return scan();
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    const lines = text.slice(0, scanner.at).split("\n");
    const place = `(line ${lines.length}, column ${(lines.at(-1) ?? "").length + 1})`;
    const reason = error.message.endsWith("EOF") ? "unexpected end of JSON input" : error.message;
    throw new RollcallError("request/bad", `${reason} ${place}`);
  }
}

/** Reports whether JSON.parse might change a value. May be true for a text in a string. */
function mayLosePrecision(text: string): boolean {
  if (SURROGATE.test(text)) return true;
  if (text.includes("\\u") && ESCAPED_SURROGATE.test(text)) return true;
  if (isInexactNumberAt(text, 0)) return true;
  // Searching for what precedes a number is several times faster than a pattern: long texts are
  // mostly strings.
  for (const before of [":", ",", "["]) {
    for (let at = text.indexOf(before); at !== -1; at = text.indexOf(before, at + 1)) {
      if (text.charCodeAt(at + 1) !== QUOTE && isInexactNumberAt(text, at + 1)) return true;
    }
  }
  return false;
}

function isInexactNumberAt(text: string, start: number): boolean {
  INEXACT_NUMBER.lastIndex = start;
  return INEXACT_NUMBER.test(text);
}

/**
 * Whether a text has more opening brackets than `maxDepth`. If it has not, it cannot be nested too
 * deeply.
 */
function mayNestTooDeeply(text: string, maxDepth: number): boolean {
  if (text.length <= maxDepth) return false;
  let opened = 0;
  for (const bracket of ["{", "["]) {
    let at = text.indexOf(bracket);
    for (; at !== -1 && opened <= maxDepth; at = text.indexOf(bracket, at + 1)) opened++;
  }
  return opened > maxDepth;
}

type Container =
  | { readonly items: JsonValue[] }
  | { readonly entries: Entries; keyAt: number; key: string };
type Entries = Record<string, JsonValue>;

const SMALL_INTEGER = /^-?[0-9]{1,15}$/;
const SHORT_ESCAPES: ReadonlySet<string> = new Set('"\\/bfnrt');
const LITERALS: Readonly<Record<string, readonly [word: string, value: JsonValue]>> = {
  t: ["true", true],
  f: ["false", false],
  n: ["null", null],
};

class Scanner {
  readonly #text: string;
  readonly #maxDepth: number;
  readonly #onRepeatedKey: OnRepeatedKey | undefined;
  #at = 0;
  /** Open lists and objects, outermost first. */
  readonly #open: Container[] = [];

  constructor(text: string, maxDepth: number, onRepeatedKey?: OnRepeatedKey) {
    this.#text = text;
    this.#maxDepth = maxDepth;
    this.#onRepeatedKey = onRepeatedKey;
  }

  /** The offset of the next character, or of the one that caused an error. */
  get at(): number {
    return this.#at;
  }

  end(): void {
    this.#skipSpace();
    if (this.#at < this.#text.length) throw this.#unexpected("after top-level value");
  }

  value(): JsonValue {
    this.#skipSpace();
    if (this.#at === this.#text.length) throw new RollcallError("request/bad", "EOF");
    for (;;) {
      let done = this.#scalarOrOpen();
      while (done !== undefined) {
        const container = this.#open.at(-1);
        if (container === undefined) return done.value;
        done = this.#add(container, done.value);
      }
    }
  }

  /** Reads a scalar or an empty container, or opens a container and returns undefined. */
  #scalarOrOpen(): { value: JsonValue } | undefined {
    this.#skipSpace();
    const character = this.#text[this.#at] ?? "";
    if (character === '"') return { value: this.#string() };
    if (character === "{" || character === "[") {
      if (this.#open.length >= this.#maxDepth) throw this.#unexpected("exceeded max depth");
      this.#at++;
      this.#skipSpace();
      return character === "{" ? this.#openObject() : this.#openList();
    }
    const literal = LITERALS[character];
    if (literal !== undefined) return { value: this.#literal(...literal) };
    if (character === "-" || (character >= "0" && character <= "9")) {
      return { value: this.#number() };
    }
    throw this.#unexpected("looking for beginning of value");
  }

  #openObject(): { value: JsonValue } | undefined {
    const entries = Object.create(null) as Entries;
    if (this.#text[this.#at] === "}") {
      this.#at++;
      return { value: entries };
    }
    this.#open.push({ entries, keyAt: this.#at, key: this.#key() });
    return undefined;
  }

  #openList(): { value: JsonValue } | undefined {
    if (this.#text[this.#at] === "]") {
      this.#at++;
      return { value: [] };
    }
    this.#open.push({ items: [] });
    return undefined;
  }

  /** Adds a value to the innermost container. Returns that container if it ends here. */
  #add(container: Container, value: JsonValue): { value: JsonValue } | undefined {
    this.#skipSpace();
    const character = this.#text[this.#at];
    if ("items" in container) {
      container.items.push(value);
      if (character !== "," && character !== "]") throw this.#unexpected("after array element");
      this.#at++;
      return character === "]" ? this.#close(container.items) : undefined;
    }
    if (this.#onRepeatedKey !== undefined && container.key in container.entries) {
      const end = this.#at;
      this.#at = container.keyAt;
      this.#onRepeatedKey(container.key, container.entries[container.key] === value);
      this.#at = end;
    }
    setEntry(container.entries, container.key, value);
    if (character !== "," && character !== "}") {
      throw this.#unexpected("after object key:value pair");
    }
    this.#at++;
    if (character === "}") return this.#close(container.entries);
    this.#skipSpace();
    container.keyAt = this.#at;
    container.key = this.#key();
    return undefined;
  }

  #close(value: JsonValue): { value: JsonValue } {
    this.#open.pop();
    return { value };
  }

  #key(): string {
    if (this.#text[this.#at] !== '"') {
      throw this.#unexpected("looking for beginning of object key string");
    }
    const key = this.#string();
    this.#skipSpace();
    if (this.#text[this.#at] !== ":") throw this.#unexpected("after object key");
    this.#at++;
    return key;
  }

  /** Returns a copy, so that a short string does not keep the whole text in memory. */
  #string(): string {
    const start = this.#at;
    this.#skipString();
    return (JSON.parse(this.#text.slice(start, this.#at)) as string).toWellFormed();
  }

  /**
   * Moves past a string. It uses a loop, because a regular expression would overflow its stack on a
   * long text.
   */
  #skipString(): void {
    const text = this.#text;
    for (let at = this.#at + 1; ; at++) {
      const code = text.charCodeAt(at);
      if (code === QUOTE) {
        this.#at = at + 1;
        return;
      }
      if (code === BACKSLASH) at = this.#endOfEscape(at + 1);
      // At the end of the text, the code is NaN.
      else if (!(code >= SPACE)) {
        this.#at = at;
        throw this.#unexpected("in string literal");
      }
    }
  }

  /**
   * Checks an escape sequence in a string, and finds its end.
   *
   * @returns the offset of the last character
   */
  #endOfEscape(at: number): number {
    if (SHORT_ESCAPES.has(this.#text[at] ?? "")) return at;
    this.#at = at;
    if (this.#text[at] !== "u") throw this.#unexpected("in string escape code");
    for (let digit = 0; digit < 4; digit++) {
      this.#at++;
      if (!isHexDigit(this.#text.charCodeAt(this.#at))) {
        throw this.#unexpected("in \\u hexadecimal character escape");
      }
    }
    return this.#at;
  }

  #literal(word: string, value: JsonValue): JsonValue {
    for (let i = 1; i < word.length; i++) {
      this.#at++;
      if (this.#text[this.#at] !== word[i]) {
        throw this.#unexpected(`in literal ${word} (expecting '${word[i]}')`);
      }
    }
    this.#at++;
    return value;
  }

  #number(): JsonValue {
    const start = this.#at;
    if (this.#text[this.#at] === "-") this.#at++;
    if (this.#text[this.#at] === "0") this.#at++;
    else this.#skipDigits("in numeric literal");
    if (this.#text[this.#at] === ".") {
      this.#at++;
      this.#skipDigits("after decimal point in numeric literal");
    }
    const exponent = this.#text[this.#at];
    if (exponent === "e" || exponent === "E") {
      this.#at++;
      const sign = this.#text[this.#at];
      if (sign === "+" || sign === "-") this.#at++;
      this.#skipDigits("in exponent of numeric literal");
    }
    const text = this.#text.slice(start, this.#at);
    return SMALL_INTEGER.test(text) ? Number(text) : new JsonNumber(text);
  }

  /**
   * Advances past the digits at the current position.
   *
   * @throws {RollcallError} `request/bad` if there are none
   */
  #skipDigits(where: string): void {
    let at = this.#at;
    while (isDigit(this.#text.charCodeAt(at))) at++;
    if (at === this.#at) throw this.#unexpected(where);
    this.#at = at;
  }

  #skipSpace(): void {
    while (isSpace(this.#text.charCodeAt(this.#at))) this.#at++;
  }

  #unexpected(where: string): RollcallError {
    const code = this.#text.codePointAt(this.#at);
    if (code === undefined) return new RollcallError("request/bad", "unexpected EOF");
    const { quoted, note } = describeCharacter(code);
    const cause = note === undefined ? "" : ` (${note})`;
    return new RollcallError("request/bad", `invalid character ${quoted} ${where}${cause}`);
  }
}

const isSpace = (code: number): boolean =>
  code === SPACE || code === 0x0a || code === 0x0d || code === 0x09;
const isDigit = (code: number): boolean => code >= 0x30 && code <= 0x39;
const isHexDigit = (code: number): boolean =>
  isDigit(code) || (code >= 0x41 && code <= 0x46) || (code >= 0x61 && code <= 0x66);

/** Parses JSON, and returns undefined if the text is invalid. */
export function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return undefined;
  }
}

/** Whether a value is an object, and neither a list nor a `JsonNumber`. */
export const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  isJsonObject(value as JsonValue);
