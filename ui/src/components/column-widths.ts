/**
 * Gives the columns of a list the width that their longest text needs. The browser cannot do this
 * itself, because a long list renders only its visible rows, and its columns would change their
 * widths while the page scrolls.
 */

/**
 * The number of texts that are measured. Only those with the most characters are, so that a list of
 * 10,000 names stays fast.
 */
const MEASURED_MAX = 200;
/**
 * The page has digits of equal width, and a canvas has not. Their fonts can also differ by
 * rounding.
 */
const SLACK = 1.02;

let canvas: CanvasRenderingContext2D | null | undefined;

function widestPx(texts: readonly string[], weight: number): number {
  const context = (canvas ??= document.createElement("canvas").getContext("2d"));
  if (context === null) return 0;
  const { fontSize, fontFamily } = getComputedStyle(document.documentElement);
  context.font = `${weight} ${fontSize} ${fontFamily}`;
  const widths = [...new Set(texts)]
    .toSorted((a, b) => b.length - a.length)
    .slice(0, MEASURED_MAX)
    .map((text) => context.measureText(text.replaceAll(/\d/g, "0")).width);
  return Math.ceil(Math.max(0, ...widths) * SLACK);
}

/**
 * A style with one variable for each column, such as `--name`. The style sheet of the list decides
 * how far a column may grow.
 */
export type ColumnWidths = Readonly<Record<string, string>>;

/**
 * Computes the width of each column from its longest text.
 *
 * @param columns returns the text of an item for each column. Columns whose key begins with `name`
 *   are bold.
 */
export const columnWidths = <T>(
  items: readonly T[],
  columns: Readonly<Record<string, (item: T) => string>>,
): ColumnWidths =>
  Object.fromEntries(
    Object.entries(columns).map(([name, textOf]) => [
      `--${name}`,
      `${widestPx(items.map(textOf), name.startsWith("name") ? 600 : 400)}px`,
    ]),
  );

/** Letters can reach this far beyond a narrow line, although all of the text is visible. */
const OVERHANG_PX = 4;

const isCut = (cell: Element): boolean =>
  cell.scrollWidth > cell.clientWidth || cell.scrollHeight > cell.clientHeight + OVERHANG_PX;

/** Shows the whole text of the cells that a narrow window has cut, as the tooltip of their row. */
export function observeCutCells(): void {
  document.addEventListener("pointerover", ({ target }) => {
    const row = (target as Element).closest<HTMLElement>(".row");
    if (row === null) return;
    row.title = [...row.children]
      .filter(isCut)
      .map((cell) => cell.textContent)
      .join("\n");
  });
}
