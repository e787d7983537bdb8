/**
 * Text in columns, in Consul's format. `formatTable` takes rows of the same length. `alignTabs`
 * aligns text with tabs, as Go's text/tabwriter does: tabs and newlines inside values change the
 * alignment there too.
 */
import { escapeUnsafe } from "./filter-output.ts";
import { inline } from "./lines.ts";

/**
 * Aligns cells to the left, with two spaces between columns, and without a newline at the end.
 *
 * @param style adds escape sequences to a cell, which do not count for its width
 */
export function formatTable(
  rows: readonly (readonly string[])[],
  style: (cell: string, row: number, column: number) => string = (cell) => cell,
): string {
  const cells = rows.map((row) => row.map((cell) => inline(cell.trim())));
  const widths: number[] = [];
  for (const row of cells) {
    for (const [column, cell] of row.entries()) {
      widths[column] = Math.max(widths[column] ?? 0, shownWidthOf(cell));
    }
  }
  return cells
    .map((row, at) =>
      row
        .map((cell, column) => {
          const gap =
            column === row.length - 1 ? 0 : (widths[column] ?? 0) + 2 - shownWidthOf(cell);
          return style(cell, at, column) + " ".repeat(gap);
        })
        .join(""),
    )
    .join("\n");
}

/** Spaces after the widest cell of a column. */
const TAB_PADDING = 6;

/**
 * Replaces tabs by spaces so that the cells of each column line up. A cell is text that ends with a
 * tab; the text after a line's last tab is not a cell. Cells in the same position of adjacent lines
 * form a column.
 */
export function alignTabs(text: string): string {
  const lines = text.split("\n").map((line) => line.split("\t"));
  // Text before a tab at the very end is not a cell.
  const end = lines.at(-1) ?? [];
  if (end.length > 1 && end.at(-1) === "") end.pop();

  const widths: number[][] = lines.map(() => []);
  const isCell = (line: number, column: number): boolean => column < (lines[line]?.length ?? 0) - 1;
  const measure = (from: number, to: number, column: number): void => {
    let line = from;
    while (line < to) {
      const start = line;
      let width = 0;
      for (; line < to && isCell(line, column); line += 1) {
        width = Math.max(width, widthOf(lines[line]?.[column] ?? ""));
      }
      for (let at = start; at < line; at += 1) (widths[at] ??= [])[column] = width + TAB_PADDING;
      if (line > start) measure(start, line, column + 1);
      else line += 1;
    }
  };
  measure(0, lines.length, 0);
  return lines
    .map((cells, line) =>
      cells.map((cell, column) => pad(cell, widths[line]?.[column] ?? 0)).join(""),
    )
    .join("\n");
}

/** Counts code points, as Go counts runes, not terminal columns. */
function widthOf(text: string): number {
  let width = 0;
  for (const _rune of text) width += 1;
  return width;
}

const shownWidthOf = (cell: string): number => widthOf(escapeUnsafe(cell));

function pad(cell: string, width: number): string {
  return cell + " ".repeat(Math.max(0, width - widthOf(cell)));
}
