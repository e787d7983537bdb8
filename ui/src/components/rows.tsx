/**
 * A table that renders only the rows near the visible part of the page. All rows have the same
 * height. The page scrolls, not the table.
 */
import { cloneElement, type ComponentChildren, type VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { ColumnWidths } from "./column-widths.ts";
import { rowHeightPx } from "../preferences.ts";

/** Tables up to this size are rendered completely, which also lets the browser search in them. */
const COMPLETE_MAX = 150;
/** The number of rows that are rendered above and below the visible ones. */
const MARGIN_ROWS = 15;
/**
 * The number of new or removed rows above which they are rendered in two steps. The first step
 * creates at most `CREATED_MAX`.
 */
const CHANGED_MAX = 12;
const CREATED_MAX = 4;

const screenCount = (heightPx: number): number => Math.ceil(innerHeight / heightPx);
const renderedCount = (heightPx: number): number => screenCount(heightPx) + 3 * MARGIN_ROWS;

/** The heading of a column, with a class if it needs one. A column of icons has the heading "". */
export type Column = string | readonly [heading: string, className: string];

/**
 * Shows the headings of a list's columns. Phones hide them, because their rows have two lines
 * instead of columns.
 */
export function Headings({ columns }: { readonly columns: readonly Column[] }) {
  return (
    <div class="row headings" role="row">
      {columns.map((column, at) => {
        const [heading, className] = typeof column === "string" ? [column] : column;
        return (
          <span key={at} role={heading === "" ? undefined : "columnheader"} class={className}>
            {heading}
          </span>
        );
      })}
    </div>
  );
}

export interface RowsProps<T> {
  readonly label: string;
  readonly columns: readonly Column[];
  readonly items: readonly T[];
  readonly keyOf: (item: T) => string;
  /** Returns the cells. The first link in them is opened by a click on the row. */
  readonly children: (item: T) => ComponentChildren;
  readonly class?: string;
  readonly widths?: ColumnWidths;
  /** A row whose state changes gets a tint for a second. */
  readonly stateOf?: (item: T) => string;
}

export function Rows<T>({
  label,
  columns,
  items,
  keyOf,
  children,
  class: name = "",
  widths = {},
  stateOf,
}: RowsProps<T>) {
  const table = useRef<HTMLDivElement>(null);
  const height = rowHeightPx.value;
  const isComplete = items.length <= COMPLETE_MAX;
  const [first, setFirst] = useState(0);
  const [count, setCount] = useState(renderedCount(height));

  useEffect(() => {
    if (isComplete) return undefined;
    const update = (): void => {
      const top = table.current?.getBoundingClientRect().top ?? 0;
      const above = Math.floor(-top / height) - MARGIN_ROWS;
      // In steps, so that most scroll events change nothing.
      setFirst(Math.max(0, above - (above % MARGIN_ROWS)));
      setCount(renderedCount(height));
    };
    update();
    addEventListener("scroll", update, { passive: true });
    addEventListener("resize", update);
    return () => {
      removeEventListener("scroll", update);
      removeEventListener("resize", update);
      setFirst(0);
    };
  }, [isComplete, height]);

  const from = isComplete ? 0 : Math.min(first, Math.max(0, items.length - count));
  const shown = isComplete ? items : items.slice(from, from + count);
  const final = shown.map((item, at) => (
    <Row key={keyOf(item)} index={from + at + 1} state={stateOf?.(item) ?? ""}>
      {children(item)}
    </Row>
  ));
  const rows = useFirstScreenFirst(final, screenCount(height));
  return (
    <div
      ref={table}
      class={`rows ${name}`}
      role="table"
      aria-label={label}
      aria-rowcount={items.length + 1}
      style={
        isComplete && rows === final
          ? widths
          : {
              ...widths,
              height: `calc(${items.length * height}px + var(--headings))`,
              paddingTop: `${from * height}px`,
            }
      }
    >
      <Headings columns={columns} />
      {rows}
    </div>
  );
}

/**
 * Renders a very different list in two steps, so that a filter responds within a frame. The first
 * step only changes the cells of the rows on the first screen: creating and removing rows takes
 * several times as long. The second one follows after the paint.
 */
function useFirstScreenFirst(
  final: readonly VNode<RowProps>[],
  visibleCount: number,
): readonly VNode<RowProps>[] {
  const last = useRef({ final: [] as typeof final, rows: [] as typeof final });
  const [, repaint] = useState(0);
  const lastKeys = new Set(last.current.final.map(({ key }) => key as string));
  const keptCount = final.filter(({ key }) => lastKeys.has(key as string)).length;
  // Rows also change while the page scrolls, and then the first ones are not those of the screen.
  const isAtTop = [final, last.current.final].every(([row]) => (row?.props.index ?? 1) === 1);
  const isFinal = !isAtTop || Math.max(final.length, lastKeys.size) - keptCount <= CHANGED_MAX;
  const { rows: existing } = last.current;
  const firstCount = Math.min(visibleCount, existing.length + CREATED_MAX);
  const rows = isFinal ? final : withCellsOf(final.slice(0, firstCount), existing);
  last.current = { final, rows };
  useEffect(() => {
    if (!isFinal) repaint((n) => n + 1);
  });
  return rows;
}

/** Returns the existing rows, of which the first ones have the cells of the wanted rows. */
function withCellsOf(
  wanted: readonly VNode<RowProps>[],
  existing: readonly VNode<RowProps>[],
): readonly VNode<RowProps>[] {
  const changed = wanted.map((row, at) => {
    const reused = existing[at];
    if (reused !== undefined) return cloneElement(reused, {}, row.props.children);
    return existing.some(({ key }) => key === row.key) ? cloneElement(row, { key: at }) : row;
  });
  return [...changed, ...existing.slice(changed.length)];
}

interface RowProps {
  readonly index: number;
  readonly state: string;
  readonly children: ComponentChildren;
}

function Row({ index, state, children }: RowProps) {
  const last = useRef({ state, changes: 0 });
  if (last.current.state !== state) {
    last.current = { state, changes: last.current.changes + 1 };
  }
  const { changes } = last.current;
  // Another class for each change starts the animation again.
  const tint = changes === 0 ? "" : changes % 2 === 0 ? " changed" : " changed-again";
  return (
    <div class={`row${tint}`} role="row" aria-rowindex={index + 1}>
      {children}
    </div>
  );
}
