/** Prints how a value differs from another. */
import { isUtf8 } from "node:buffer";
import { createHash } from "node:crypto";
import { diffArrays } from "diff";
import { inline } from "./lines.ts";

/**
 * The maximum number of removed and added lines in a difference. A value with more is shown as
 * replaced completely, because the time of the comparison grows with the square of their number.
 */
const CHANGED_LINES_MAX = 2000;
const CONTEXT_LINES = 2;
const HEXADECIMAL_MAX_BYTES = 256;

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
  const marked = markLines(before, after);
  const isShown = marked.map((_, at) =>
    marked
      .slice(Math.max(0, at - CONTEXT_LINES), at + CONTEXT_LINES + 1)
      .some((line) => line[0] !== " "),
  );
  return marked
    .map((line, at) => (isShown[at] ? `  ${inline(line)}\n` : isShown[at - 1] ? "    ...\n" : ""))
    .join("");
}

/** Returns the lines of both values, each with `-`, `+` or a space in front of it. */
function markLines(before: readonly string[], after: readonly string[]): readonly string[] {
  const changes = diffArrays([...before], [...after], { maxEditLength: CHANGED_LINES_MAX });
  if (changes === undefined) {
    return [...before.map((line) => `- ${line}`), ...after.map((line) => `+ ${line}`)];
  }

  return changes.flatMap(({ added, removed, value: lines }) => {
    const mark = added ? "+" : removed ? "-" : " ";
    return lines.map((line) => `${mark} ${line}`);
  });
}
