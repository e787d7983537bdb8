/**
 * Reads the instances of a large service in portions. In one step, that could take long enough for
 * a server to lose its leadership.
 */
import { runInPortions, type Steps } from "../collections/index.ts";
import type { CheckServiceNode } from "../model/index.ts";

type Instances = readonly CheckServiceNode[];

export class LongScans {
  readonly #pause: () => Promise<void> | undefined;
  readonly #running = new WeakMap<Instances, Promise<void>>();

  /** @param pause lets other work run, and never rejects */
  constructor(pause: () => Promise<void> | undefined) {
    this.#pause = pause;
  }

  /** Runs steps that read these instances. A small service needs no promise. */
  run<T>(instances: Instances, steps: Steps<T>): T | Promise<T> {
    const result = runInPortions(steps, this.#pause);
    if (result instanceof Promise) {
      // During one more pause, the caller adds its reply to the cache.
      const ended = result.then(this.#pause, this.#pause).then(() => {
        if (this.#running.get(instances) === ended) this.#running.delete(instances);
      });
      this.#running.set(instances, ended);
    }
    return result;
  }

  /**
   * Returns the end of the scan of these instances, if there is one. Queries that wait for it can
   * share its reply, instead of each starting a scan.
   */
  endOf(instances: Instances): Promise<void> | undefined {
    return this.#running.get(instances);
  }
}
