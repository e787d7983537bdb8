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
  /** The functions that end the pending calls of `during`. */
  readonly #releases = new Set<() => void>();
  #isRunning = false;
  #isClosed = false;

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

  /**
   * Advances the clock until `work` is settled or `close` is called. There is no time limit,
   * because a candidate in an election may wait forever.
   */
  during<T>(work: Promise<T>): Promise<T> {
    if (this.#isClosed) return work;

    const released = new Promise<void>((resolve) => {
      const release = (): void => {
        this.#releases.delete(release);
        resolve();
      };
      this.#releases.add(release);
      work.then(release, release);
    });
    void this.until(released, Infinity);
    return work;
  }

  /** Stops advancing the clock for the calls of `during`. */
  close(): void {
    this.#isClosed = true;
    for (const release of this.#releases) release();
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
