/** The difference between two texts, line by line. */
import { diffArrays } from "diff";
import { BYTE_ORDER_MARK, lineEndName } from "./line-ends.ts";

export interface DiffLine {
  readonly kind: "same" | "removed" | "added";
  readonly text: string;
}

/**
 * A text with more removed and added lines is shown as replaced completely, because the time of the
 * comparison grows with the square of their number.
 */
const CHANGED_LINES_MAX = 2000;

const linesOf = (text: string): string[] => (text === "" ? [] : text.split("\n"));

const markAs = (kind: DiffLine["kind"], lines: readonly string[]): readonly DiffLine[] =>
  lines.map((text) => ({ kind, text }));

/** Returns the lines of both texts in their order. Removed lines precede their replacements. */
export function diffLines(before: string, after: string): readonly DiffLine[] {
  const oldLines = linesOf(before);
  const newLines = linesOf(after);
  const changes = diffArrays(oldLines, newLines, { maxEditLength: CHANGED_LINES_MAX });
  if (changes === undefined) return [...markAs("removed", oldLines), ...markAs("added", newLines)];

  return changes.flatMap(({ added, removed, value }) =>
    markAs(added ? "added" : removed ? "removed" : "same", value),
  );
}

/** Joiners are left out, because emoji and several scripts need them. */
const INVISIBLE = /(?![\t\n\u200C\u200D])[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}\u00A0]/gu;
const symbolOf = (character: string): string =>
  `<U+${character.codePointAt(0)?.toString(16).toUpperCase().padStart(4, "0")}>`;

/**
 * Returns two texts with a symbol for each invisible character. If all lines of both texts end with
 * CRLF, the line ends are no difference, and get no symbol.
 */
export function withSymbols(before: string, after: string): readonly [string, string] {
  const isUniform = [before, after].every((text) => ["", "CRLF"].includes(lineEndName(text)));
  const show = (text: string): string =>
    text
      .replaceAll("\r", isUniform ? "" : "␍")
      .replaceAll(BYTE_ORDER_MARK, "<BOM>")
      .replace(INVISIBLE, symbolOf);
  return [show(before), show(after)];
}

/**
 * Leaves out unchanged lines that are more than `context` lines from a change; `undefined` stands
 * for them.
 */
export function withoutDistantLines(
  lines: readonly DiffLine[],
  context = 3,
): readonly (DiffLine | undefined)[] {
  const isNear = (at: number): boolean =>
    lines.slice(Math.max(0, at - context), at + context + 1).some(({ kind }) => kind !== "same");
  const shown = lines.map((line, at) => (isNear(at) ? line : undefined));
  return shown.filter((line, at) => line !== undefined || shown[at - 1] !== undefined || at === 0);
}
