/**
 * Keeps the order of a list while the pointer or the focus is in it, so that rows do not move under
 * them.
 */
import { useRef, useState } from "preact/hooks";

export interface Hold {
  /** Whether the pointer or the focus is in the list. */
  readonly isHeld: boolean;
  /** The event handlers for the element around the list. */
  readonly handlers: Readonly<{
    onPointerEnter: () => void;
    onPointerLeave: () => void;
    onFocusCapture: () => void;
    onBlurCapture: () => void;
  }>;
}

export interface HeldOrder<T> extends Pick<Hold, "handlers"> {
  readonly items: readonly T[];
  /** Number of items that are not at their place. */
  readonly movedCount: number;
  readonly sortAgain: () => void;
}

export function useHold(): Hold {
  const [holds, setHolds] = useState({ pointer: false, focus: false });
  const set = (changed: Partial<typeof holds>) => () => setHolds({ ...holds, ...changed });
  return {
    isHeld: holds.pointer || holds.focus,
    handlers: {
      onPointerEnter: set({ pointer: true }),
      onPointerLeave: set({ pointer: false }),
      onFocusCapture: set({ focus: true }),
      onBlurCapture: set({ focus: false }),
    },
  };
}

/**
 * Returns the items in sorted order, or in their previous order while the user is in the list.
 *
 * @param reset the list is sorted again when this text changes: the user's own filter and order
 */
export function useHeldOrder<T>(
  sorted: readonly T[],
  keyOf: (item: T) => string,
  reset: string,
): HeldOrder<T> {
  const hold = useHold();
  const [, repaint] = useState(0);
  const order = useRef<{ items: readonly T[]; reset: string }>({ items: [], reset });
  const isHeld = hold.isHeld && order.current.reset === reset;
  const items = isHeld ? inOrder(sorted, keyOf, order.current.items.map(keyOf)) : sorted;
  if (!isHeld) order.current = { items: sorted, reset };
  const movedCount = isHeld ? countMoved(items, sorted) : 0;
  return {
    items,
    movedCount,
    sortAgain: () => {
      order.current = { items: sorted, reset };
      repaint((n) => n + 1);
    },
    handlers: hold.handlers,
  };
}

/** Sorts items into the order of `keys`. Items without a place in `keys` are last. */
export function inOrder<T>(
  items: readonly T[],
  keyOf: (item: T) => string,
  keys: readonly string[],
): readonly T[] {
  const byKey = new Map(items.map((item) => [keyOf(item), item]));
  const known = keys.flatMap((key) => {
    const item = byKey.get(key);
    byKey.delete(key);
    return item === undefined ? [] : [item];
  });
  return [...known, ...byKey.values()];
}

function countMoved<T>(items: readonly T[], sorted: readonly T[]): number {
  return items.filter((item, at) => item !== sorted[at]).length;
}
