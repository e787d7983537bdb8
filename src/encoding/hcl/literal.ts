/** Converts HCL literals to values: strings, heredocs and numbers. */
import { goQuote, ONE_LETTER_ESCAPES, parseInt64 } from "../go/index.ts";
import type { Value } from "./value.ts";

const CODE_ESCAPE = /^(?:([0-7]{3})|x([0-9A-Fa-f]{2})|u([0-9A-Fa-f]{4})|U([0-9A-Fa-f]{8}))/;

/**
 * Returns the value of a quoted string literal.
 *
 * @param hasInterpolation whether the text inside `${ … }` stays as it is, with its backslashes
 * @returns undefined for an invalid string literal
 */
export function unquote(quoted: string, hasInterpolation = true): string | undefined {
  if (quoted.length < 2 || !quoted.startsWith('"') || !quoted.endsWith('"')) return undefined;
  const body = quoted.slice(1, -1);
  // A text that grows by `+=` keeps 32 bytes for each part.
  const parts: string[] = [];
  let braces = 0;
  for (let i = 0; i < body.length; i++) {
    const char = body[i] ?? "";
    if (hasInterpolation && braces === 0 && char === "$" && body[i + 1] === "{") {
      braces = 1;
      parts.push("${");
      i++;
    } else if (braces > 0) {
      if (char === "{") braces++;
      if (char === "}") braces--;
      parts.push(char);
    } else if (char === "\n" || char === '"') {
      return undefined;
    } else if (char === "\\") {
      const escape = readEscape(body, i + 1);
      if (escape === undefined) return undefined;
      parts.push(escape.text);
      i += escape.length;
    } else {
      parts.push(char);
    }
  }
  return braces === 0 ? parts.join("") : undefined;
}

function readEscape(body: string, from: number): { text: string; length: number } | undefined {
  const simple = ONE_LETTER_ESCAPES[body[from] ?? ""];
  if (simple !== undefined) return { text: simple, length: 1 };
  const match = CODE_ESCAPE.exec(body.slice(from, from + 9));
  if (match === null) return undefined;
  const [whole, octal, ...hex] = match;
  const code =
    octal === undefined ? Number.parseInt(hex.find(Boolean) ?? "", 16) : Number.parseInt(octal, 8);
  if (code > 0x10_ff_ff || (octal !== undefined && code > 0xff)) return undefined;
  return { text: String.fromCodePoint(code), length: whole.length };
}

/**
 * Returns the lines between the anchors, with their line breaks. `<<-` removes the indentation of
 * the closing anchor from all lines, if all of them have it.
 */
export function heredocText(token: string): string {
  const firstBreak = token.indexOf("\n");
  const lines = token.slice(firstBreak + 1).split("\n");
  if (lines.at(-1) === "") lines.pop();
  const closing = lines.pop() ?? "";
  const indent = /^\s*/.exec(closing)?.[0] ?? "";
  const strip =
    token.startsWith("<<-") && indent !== "" && lines.every((line) => line.startsWith(indent));
  return lines.map((line) => `${strip ? line.slice(indent.length) : line}\n`).join("");
}

/**
 * Converts the text of a number literal.
 *
 * @returns the value, or Go's error text
 */
export function numberValue(text: string, kind: "int" | "float"): Value | string {
  if (kind === "int") {
    const { value, error } = parseInt64(text);
    return error ?? { kind, value: Number(value), text };
  }
  const value = Number(text);
  if (Number.isFinite(value)) return { kind, value, text };
  const reason = Number.isNaN(value) ? "invalid syntax" : "value out of range";
  return `strconv.ParseFloat: parsing ${goQuote(text)}: ${reason}`;
}
