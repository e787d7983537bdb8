/** Shows the character at which a syntax error occurs. */
import { encodeKeyText } from "../go/index.ts";

const QUOTED: Readonly<Record<string, string>> = {
  "'": "'\\''",
  "\\": "'\\\\'",
  "\u0007": "'\\a'",
  "\b": "'\\b'",
  "\f": "'\\f'",
  "\n": "'\\n'",
  "\r": "'\\r'",
  "\t": "'\\t'",
  "\v": "'\\v'",
};

/** The characters that a reader overlooks, or takes for others. The first match applies. */
const LOOKALIKES: readonly (readonly [RegExp, string])[] = [
  [/\p{Z}/u, ", which looks like a space"],
  [/[\p{C}\p{M}]/u, ", which is invisible"],
  [/\p{Quotation_Mark}/u, ", which is not a plain quote"],
  [/\p{Dash}/u, ", which is not a plain hyphen"],
];

const hex = (code: number, width: number): string => code.toString(16).padStart(width, "0");

/**
 * Describes a character for an error.
 *
 * @returns the character in Go's quotes, and for one outside ASCII a note such as `U+00A0, which
 *   looks like a space`
 */
export function describeCharacter(code: number): Readonly<{ quoted: string; note?: string }> {
  const character = String.fromCodePoint(code);
  // In a request, a lone surrogate stands for a byte that is not UTF-8.
  if (!character.isWellFormed()) {
    return { quoted: `'\\x${hex(encodeKeyText(character)[0] ?? 0, 2)}'`, note: "not UTF-8" };
  }
  if (code < 0x80) {
    const isControl = code < 0x20 || code === 0x7f;
    return { quoted: QUOTED[character] ?? `'${isControl ? `\\x${hex(code, 2)}` : character}'` };
  }

  const escape = code > 0xff_ff ? `\\U${hex(code, 8)}` : `\\u${hex(code, 4)}`;
  const [, remark = ""] = LOOKALIKES.find(([pattern]) => pattern.test(character)) ?? [];
  return {
    quoted: `'${/[\p{Z}\p{C}\p{M}]/u.test(character) ? escape : character}'`,
    note: `U+${hex(code, 4).toUpperCase()}${remark}`,
  };
}
