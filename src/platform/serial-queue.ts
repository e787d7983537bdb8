/** Queues that run asynchronous jobs one at a time, in the order of their arrival. */

type SerialJob<T> = () => T | PromiseLike<T>;

/** Runs each job after all earlier ones have ended. A job that fails does not affect the others. */
export class SerialQueue {
  #idle: Promise<void> = Promise.resolve();
  #size = 0;

  /** The number of jobs that run or wait. */
  get size(): number {
    return this.#size;
  }

  /** Resolves once all jobs that were added so far have ended. Never rejects. */
  get idle(): Promise<void> {
    return this.#idle;
  }

  /** Resolves or rejects like `job`, which never starts before this call has returned. */
  async run<T>(job: SerialJob<T>): Promise<T> {
    const result = this.#idle.then(job);
    this.#size += 1;
    this.#idle = result.then(this.#onEnded, this.#onEnded);
    // The caller gets a promise of its own, so that Node reports a failure that the caller ignores.
    return await result;
  }

  readonly #onEnded = (): void => {
    this.#size -= 1;
  };
}

/**
 * A `SerialQueue` for each key that has jobs. Each job runs, whereas `KeyedQueue` merges the jobs
 * that wait.
 */
export class SerialQueues<Key = string> {
  readonly #queues = new Map<Key, SerialQueue>();

  /** Returns whether a job of this key runs or waits. */
  has(key: Key): boolean {
    return this.#queues.has(key);
  }

  /** Runs `job` after all earlier jobs of its key. */
  async run<T>(key: Key, job: SerialJob<T>): Promise<T> {
    const queue = this.#queues.get(key) ?? new SerialQueue();
    this.#queues.set(key, queue);
    try {
      return await queue.run(job);
    } finally {
      if (queue.size === 0 && this.#queues.get(key) === queue) this.#queues.delete(key);
    }
  }
}
