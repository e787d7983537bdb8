/**
 * A queue that links its elements through their own fields, so that adding and removing them
 * allocates nothing. While V8 marks a large heap, each 64 kB of allocations block for up to 5 ms:
 * adding 10,000 elements to a `Set` takes 80 ms.
 */

/**
 * An element of at most one `LinkedQueue`, which alone writes these fields. V8 allocates them at
 * their first use, unless they are declared.
 */
export interface Linked<T extends Linked<T>> {
  queue?: LinkedQueue<T> | undefined;
  previous?: T | undefined;
  next?: T | undefined;
}

export class LinkedQueue<T extends Linked<T>> {
  #first: T | undefined;
  #last: T | undefined;

  get first(): T | undefined {
    return this.#first;
  }

  /**
   * Appends an element. An element of this queue keeps its position.
   *
   * @throws {Error} for an element of another queue
   */
  push(element: T): void {
    if (element.queue === this) return;
    if (element.queue !== undefined) throw new Error("the element is in another queue");
    element.queue = this;
    element.previous = this.#last;
    if (this.#last === undefined) this.#first = element;
    else this.#last.next = element;
    this.#last = element;
  }

  /**
   * Removes an element in constant time.
   *
   * @returns false if it is not in this queue
   */
  remove(element: T): boolean {
    const { queue, previous, next } = element;
    if (queue !== this) return false;
    if (previous === undefined) this.#first = next;
    else previous.next = next;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
    element.queue = undefined;
    element.previous = undefined;
    element.next = undefined;
    return true;
  }
}
