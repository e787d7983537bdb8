/**
 * Runs the jobs of each key one after another. At most one job per key waits: later callers share
 * it. A job must therefore read its input when it runs, not when it is queued.
 */
export class KeyedQueue<T = void> implements AsyncDisposable {
  readonly #running = new Map<string, Promise<T>>();
  readonly #waiting = new Map<string, Promise<T>>();

  /** Resolves or rejects with a run of `job` that starts after this call. */
  run(key: string, job: () => Promise<T>): Promise<T> {
    const waiting = this.#waiting.get(key);
    if (waiting !== undefined) return waiting;
    const previous = this.#running.get(key) ?? Promise.resolve();
    // The callers of the previous job handle its failure.
    const next = previous.catch(() => {}).then(() => this.#start(key, job));
    this.#waiting.set(key, next);
    return next;
  }

  #start(key: string, job: () => Promise<T>): Promise<T> {
    this.#waiting.delete(key);
    const running = job().finally(() => {
      if (this.#running.get(key) === running) this.#running.delete(key);
    });
    this.#running.set(key, running);
    return running;
  }

  /** Waits for all jobs. Their callers handle the failures. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled([...this.#waiting.values(), ...this.#running.values()]);
  }
}
