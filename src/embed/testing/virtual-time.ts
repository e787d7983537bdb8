/**
 * Advances a simulated clock while promises are awaited.
 *
 * One loop advances it for all callers, so that all of them can react to a timer before the next
 * one fires. Without callers the clock stands still.
 */
import type { SimClock } from "../../platform/sim/index.ts";

const HOUR_MS = 3_600_000;
/** A promise that is pending for longer is considered stuck. */
const LIMIT_MS = 24 * HOUR_MS;

export class VirtualTime {
  readonly clock: SimClock;
  readonly #awaited = new Set<Promise<unknown>>();
  #isRunning = false;

  constructor(clock: SimClock) {
    this.clock = clock;
  }

  /**
   * Advances the clock until `work` is settled.
   *
   * @throws its rejection, or an Error after `limitMs`
   */
  async until<T>(work: Promise<T>, limitMs = LIMIT_MS): Promise<T> {
    const limit = new Promise<never>((_, reject) => {
      const timer = this.clock.after(limitMs, () =>
        reject(new Error(`still pending after ${limitMs / HOUR_MS} hours of virtual time`)),
      );
      const cancel = (): void => timer[Symbol.dispose]();
      work.then(cancel, cancel);
    });
    const awaited = Promise.race([work, limit]);
    this.#awaited.add(awaited);
    const settled = (): void => void this.#awaited.delete(awaited);
    awaited.then(settled, settled);
    if (!this.#isRunning) void this.#run();
    return awaited;
  }

  advance(durationMs: number): Promise<void> {
    return this.until(new Promise((resolve) => this.clock.after(durationMs, resolve)), Infinity);
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#awaited.size > 0) {
      const first = Promise.race(this.#awaited);
      await this.clock.until(first, 2 * LIMIT_MS).catch(() => {});
    }
    this.#isRunning = false;
  }
}
