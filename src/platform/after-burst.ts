/**
 * Postpones bookkeeping that no client waits for. When one write ends many blocking queries, their responses go first.
 */
import type { Clock } from "./platform.ts";

/** Limits the memory of waiting items, and the time to handle them. */
const ITEMS_MAX = 256;

export class AfterBurst<T> {
  readonly #clock: Pick<Clock, "after">;
  readonly #handle: (item: T) => void;
  #items: T[] = [];

  constructor(clock: Pick<Clock, "after">, handle: (item: T) => void) {
    this.#clock = clock;
    this.#handle = handle;
  }

  /** Handles the item once an iteration of the event loop has added no further items, or `ITEMS_MAX` are waiting. */
  add(item: T): void {
    if (this.#items.push(item) === 1) this.#wait(1);
  }

  #wait(count: number): void {
    this.#clock.after(0, () => {
      const items = this.#items;
      if (items.length > count && items.length < ITEMS_MAX) {
        this.#wait(items.length);
        return;
      }
      this.#items = [];
      for (const item of items) this.#handle(item);
    });
  }
}
