/** The parts of a text that an editor does not show: its line ends and its byte order mark. */

export const BYTE_ORDER_MARK = "\uFEFF";
const LINE_END = /\r\n?|\n/g;
export const LINE_END_NAMES: Readonly<Record<string, string>> = {
  "\n": "LF",
  "\r\n": "CRLF",
  "\r": "CR",
};

export const lineEndsOf = (text: string): readonly string[] => text.match(LINE_END) ?? [];
export const withLineEnd = (text: string, end: string): string => text.replace(LINE_END, end);

/** Returns the text as an editor shows it: with line feeds, and without a byte order mark. */
export const visibleText = (text: string): string => withLineEnd(text.replace(/^\uFEFF/, ""), "\n");

/** Returns `LF`, `CRLF`, `CR` or `Mixed`; "" if the text has one line. */
export function lineEndName(text: string): string {
  const [first = "", second] = new Set(lineEndsOf(text));
  return second === undefined ? (LINE_END_NAMES[first] ?? "") : "Mixed";
}
