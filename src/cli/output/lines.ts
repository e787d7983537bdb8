/**
 * Keeps a value on its line. The filter of the output can't tell a line break in a name from that
 * at the end of a row, so the functions that lay out lines mark the former. The marks are lone
 * surrogates, which no UTF-8 text contains. The filter escapes them, or restores the characters.
 */

/** Marks the line breaks and tabs of a text that belongs on one line. */
export const inline = (text: string): string =>
  text.replaceAll("\n", "\udc0a").replaceAll("\t", "\udc09");

export const withoutInlineMarks = (text: string): string =>
  text.replaceAll(/\udc0a/gu, "\n").replaceAll(/\udc09/gu, "\t");

/** Returns each text as one line, with its line break. */
export const formatLines = (lines: readonly string[]): string =>
  lines.map((line) => `${inline(line)}\n`).join("");
