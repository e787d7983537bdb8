/**
 * A binary heap of timers, ordered by instant and then by start order. Each timer has its position,
 * so that it can be removed in logarithmic time.
 */
export interface Timer {
  readonly at: number;
  /** The sequence number of the timer, which orders those with the same instant. */
  readonly startOrder: number;
  readonly fire: () => void;
  /** Position in the heap; -1 after removal. */
  position: number;
}

export class TimerHeap {
  readonly #timers: Timer[] = [];

  get size(): number {
    return this.#timers.length;
  }

  /** Returns the next timer to fire. */
  first(): Timer | undefined {
    return this.#timers[0];
  }

  add(timer: Timer): void {
    timer.position = this.#timers.length;
    this.#timers.push(timer);
    this.#siftUp(timer);
  }

  /** Removes a timer. Does nothing if the timer is not in the heap. */
  remove(timer: Timer): void {
    const { position } = timer;
    if (position < 0) return;
    timer.position = -1;
    const last = this.#timers.pop();
    if (last === undefined || last === timer) return;
    this.#put(last, position);
    this.#siftUp(last);
    this.#siftDown(last);
  }

  #put(timer: Timer, position: number): void {
    this.#timers[position] = timer;
    timer.position = position;
  }

  #siftUp(timer: Timer): void {
    while (timer.position > 0) {
      const { position } = timer;
      const parent = this.#timers[(position - 1) >>> 1];
      if (parent === undefined || !isBefore(timer, parent)) return;
      this.#put(timer, parent.position);
      this.#put(parent, position);
    }
  }

  #siftDown(timer: Timer): void {
    for (;;) {
      const { position } = timer;
      const left = this.#timers[2 * position + 1];
      const right = this.#timers[2 * position + 2];
      if (left === undefined) return;
      const child = right !== undefined && isBefore(right, left) ? right : left;
      if (!isBefore(child, timer)) return;
      this.#put(timer, child.position);
      this.#put(child, position);
    }
  }
}

function isBefore(a: Timer, b: Timer): boolean {
  return a.at < b.at || (a.at === b.at && a.startOrder < b.startOrder);
}
