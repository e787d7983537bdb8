/** Prints how a value differs from another, safely for a terminal. */
import { isUtf8 } from "node:buffer";
import { createHash } from "node:crypto";

/** A line that has moved further counts as removed and added. */
const SEARCH_MAX_LINES = 200;
const CONTEXT_LINES = 2;
const HEXADECIMAL_MAX_BYTES = 256;

/** Escapes the characters that control a terminal or change the direction of text. */
export const printable = (text: string): string =>
  text.replaceAll(/[\p{Cc}\p{Cf}]/gu, (one) => `\\u{${one.codePointAt(0)?.toString(16)}}`);

/** Returns the lines of a value: none for undefined. */
export function linesOf(value: Uint8Array | undefined, flags = 0n): readonly string[] {
  if (value === undefined) return [];
  const bytes = Buffer.from(value);
  const lines = isUtf8(bytes) ? bytes.toString().split("\n") : binaryLinesOf(bytes);
  return flags === 0n ? lines : [`(flags ${flags})`, ...lines];
}

function binaryLinesOf(bytes: Buffer): readonly string[] {
  const size = `${bytes.length} bytes of binary data`;
  return bytes.length > HEXADECIMAL_MAX_BYTES
    ? [`(${size}, SHA-256 ${createHash("sha256").update(bytes).digest("hex")})`]
    : [`(${size})`, ...(bytes.toString("hex").match(/.{1,64}/g) ?? [])];
}

/** Marks removed lines with `-` and added ones with `+`. Each line ends with a line break. */
export function formatDifference(before: readonly string[], after: readonly string[]): string {
  const distance = (lines: readonly string[], from: number, line = ""): number =>
    lines.slice(from, from + SEARCH_MAX_LINES).indexOf(line) + 1 || Infinity;
  const marked: string[] = [];
  for (let i = 0, j = 0; i < before.length || j < after.length;) {
    const isRemoved = (): boolean => distance(after, j, before[i]) >= distance(before, i, after[j]);
    if (before[i] === after[j]) {
      marked.push(`  ${before[i++]}`);
      j += 1;
    } else if (j === after.length || (i < before.length && isRemoved())) {
      marked.push(`- ${before[i++]}`);
    } else marked.push(`+ ${after[j++]}`);
  }
  const isShown = marked.map((_, at) =>
    marked
      .slice(Math.max(0, at - CONTEXT_LINES), at + CONTEXT_LINES + 1)
      .some((line) => line[0] !== " "),
  );
  return marked
    .map((line, at) =>
      isShown[at] ? `  ${printable(line)}\n` : isShown[at - 1] ? "    ...\n" : "",
    )
    .join("");
}
