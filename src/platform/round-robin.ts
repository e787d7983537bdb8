/** Shares processor time among queues, such as those of different clients. */

/** Time for one queue, before the next one. */
const SLICE_MS = 25;

/** Queues by name. The first one is served until it has used its time slice; then it becomes the last one. */
export class RoundRobin<Q> {
  readonly #queues = new Map<string, Q>();
  /** Positioned after `#first`. A new iterator would skip all deleted queues again. */
  readonly #iterator = this.#queues.entries();
  #first: readonly [name: string, queue: Q] | undefined;
  #usedMs = 0;

  get first(): readonly [name: string, queue: Q] | undefined {
    if (this.#queues.size > 0) this.#first ??= this.#iterator.next().value;
    return this.#first;
  }

  get(name: string): Q | undefined {
    return this.#queues.get(name);
  }

  queueOf(name: string, create: () => Q): Q {
    let queue = this.#queues.get(name);
    if (queue === undefined) this.#queues.set(name, (queue = create()));
    return queue;
  }

  remove(name: string): void {
    if (name === this.first?.[0]) {
      this.#first = undefined;
      this.#usedMs = 0;
    }
    this.#queues.delete(name);
  }

  /** Adds the time of a request. Does nothing if its queue was removed. */
  charge(queue: Q, durationMs: number): void {
    const { first } = this;
    if (first === undefined || first[1] !== queue) return;
    this.#usedMs += durationMs;
    if (this.#usedMs < SLICE_MS) return;
    this.remove(first[0]);
    this.#queues.set(first[0], queue);
  }
}
