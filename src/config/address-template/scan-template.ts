/** Splits a template of Go (pkg.go.dev/text/template) into texts and the tokens of its actions. */
import { goQuote, INT64_MAX } from "../../encoding/go/index.ts";
import { templateError } from "./template-value.ts";

export type Token = Readonly<{
  /**
   * The token as it is written in the template, such as `GetPrivateIP`, `$x`, `.Name`, `.`, `:=` or
   * `"eth0"`.
   */
  source: string;
  followsSpace: boolean;
  /** The value of a string, number or character. Other tokens have none. */
  constant?: string | bigint;
}>;

/** An action of a template: everything between `{{` and `}}`. `source` includes these braces. */
export type Action = Readonly<{ source: string; tokens: readonly Token[] }>;

const SPACE = " \t\r\n";
const ACTION_START = /\{\{(-[ \t\r\n])?/g;
const ACTION_END = /[ \t\r\n]*[ \t\r\n](-)\}\}|[ \t\r\n]*\}\}/y;
const COMMENT = /\/\*(?:(?!\*\/).)*\*\/(?:[ \t\r\n](-))?\}\}/sy;
const TOKEN =
  /([ \t\r\n]*)("(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|`[^`]*`|[+-]?\.?\d[\w.]*|[$.][\p{L}\p{Nd}_]*|[\p{L}\p{Nd}_]+|:=|[=|(),])/uy;

/**
 * Omits comments, and the spaces that `{{- ` and ` -}}` trim.
 *
 * @throws {RollcallError} `config/invalid`
 */
export function scanTemplate(template: string): (string | Action)[] {
  const parts: (string | Action)[] = [];
  let position = 0;
  const take = (pattern: RegExp): RegExpExecArray | null => {
    pattern.lastIndex = position;
    const match = pattern.exec(template);
    if (match !== null) position = pattern.lastIndex;
    return match;
  };
  for (;;) {
    const textStart = position;
    const start = take(ACTION_START);
    if (start === null) return [...parts, template.slice(textStart)];
    let textEnd = start.index;
    if (start[1] !== undefined) {
      while (textEnd > textStart && SPACE.includes(template.charAt(textEnd - 1))) textEnd -= 1;
    }
    parts.push(template.slice(textStart, textEnd));

    let end = take(COMMENT);
    if (end === null) {
      const tokens: Token[] = [];
      while ((end = take(ACTION_END)) === null) {
        const [, space, source] = take(TOKEN) ?? [];
        if (source === undefined) throw templateError(describeFault(template.slice(position)));
        tokens.push({ source, followsSpace: space !== "", ...parseConstant(source) });
      }
      parts.push({ source: template.slice(start.index, position), tokens });
    }
    if (end[1] !== undefined) {
      while (position < template.length && SPACE.includes(template.charAt(position))) position += 1;
    }
  }
}

function describeFault(rest: string): string {
  const [first] = rest.trimStart();
  if (first === undefined) return "unclosed action";
  return "\"'`".includes(first)
    ? "unterminated quoted string"
    : `unexpected ${goQuote(first)} in action`;
}

function parseConstant(source: string): Pick<Token, "constant"> {
  if (source.startsWith("`")) return { constant: source.slice(1, -1).replaceAll("\r", "") };
  if (source.startsWith('"')) return { constant: unquote(source) };
  if (source.startsWith("'")) {
    const text = unquote(source);
    if (!/^.$/su.test(text)) throw templateError(`${source} is not one character`);
    return { constant: BigInt(text.codePointAt(0) ?? 0) };
  }
  return /^[+-]?\.?\d/.test(source) ? { constant: parseInteger(source) } : {};
}

const INTEGER = /^[+-]?(0x(?:_?[\da-f])+|0b(?:_?[01])+|0o?(?:_?[0-7])+|0|[1-9](?:_?\d)*)$/i;

function parseInteger(source: string): bigint {
  const digits = INTEGER.exec(source)?.[1]?.replaceAll("_", "");
  const value = digits === undefined ? undefined : BigInt(digits.replace(/^0(?=\d)/, "0o"));
  if (value === undefined || value > INT64_MAX) {
    throw templateError(`${source} is not a 64-bit integer`);
  }
  return source.startsWith("-") ? -value : value;
}

const ESCAPE = /\\(?:([0-3][0-7]{2})|(x[\da-fA-F]{2}|u[\da-fA-F]{4}|U000[\da-fA-F]{5})|(.))/g;
const ESCAPED_LETTERS = { letters: "abfnrtv\\", characters: "\u0007\b\f\n\r\t\v\\" };

function unquote(source: string): string {
  return source
    .slice(1, -1)
    .replaceAll(ESCAPE, (escape, octal?: string, hexadecimal?: string, letter: string = "") => {
      if (octal !== undefined) return String.fromCodePoint(Number.parseInt(octal, 8));
      if (hexadecimal !== undefined) {
        return String.fromCodePoint(Number.parseInt(hexadecimal.slice(1), 16));
      }
      if (source.startsWith(letter)) return letter;
      const character = ESCAPED_LETTERS.characters[ESCAPED_LETTERS.letters.indexOf(letter)];
      if (character !== undefined) return character;
      throw templateError(
        `invalid escape ${escape} in ${source}; write a regular expression between backticks`,
      );
    });
}
