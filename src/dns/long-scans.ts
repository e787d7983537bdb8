/**
 * Reads the instances of a large service in portions. In one step, that could take long enough for
 * a server to lose its leadership.
 */
import { runInPortions, runSteps, type Steps } from "../collections/index.ts";
import type { CheckServiceNode } from "../model/index.ts";

type Instances = readonly CheckServiceNode[];

/**
 * Further scans don't pause. On a client agent, each can have its own copy of the instances, and an
 * overloaded agent would collect these faster than it finishes them.
 */
const PAUSED_MAX = 8;

export class LongScans {
  readonly #pause: () => Promise<void> | undefined;
  readonly #running = new WeakMap<Instances, Promise<void>>();
  #count = 0;

  /** @param pause lets other work run, and never rejects */
  constructor(pause: () => Promise<void> | undefined) {
    this.#pause = pause;
  }

  /** Runs steps that read these instances. A small service needs no promise. */
  run<T>(instances: Instances, steps: Steps<T>): T | Promise<T> {
    if (this.#count === PAUSED_MAX) return runSteps(steps);
    const result = runInPortions(steps, this.#pause);
    if (result instanceof Promise) {
      this.#count += 1;
      // During one more pause, the caller adds its reply to the cache.
      const ended = result.then(this.#pause, this.#pause).then(() => {
        this.#count -= 1;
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
