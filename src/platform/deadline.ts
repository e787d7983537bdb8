/**
 * A time in the future that also arrives while the machine is suspended. Timers stop then, and only
 * the wall clock advances.
 */
import type { Clock } from "./platform.ts";
import { pause } from "./timers.ts";

/** The longest single pause of a wait, after which it compares the clocks again. */
const CHECK_INTERVAL_MS = 30_000;

export class Deadline {
  readonly #clock: Clock;
  readonly #at: number;
  readonly #atWallMs: number;

  constructor(clock: Clock, delayMs: number) {
    this.#clock = clock;
    this.#at = clock.now() + delayMs;
    this.#atWallMs = clock.wallMs() + delayMs;
  }

  /**
   * The time until the deadline, or 0 after it. It follows whichever clock has advanced more,
   * because the wall clock can be set back.
   */
  get leftMs(): number {
    const clock = this.#clock;
    return Math.max(0, Math.min(this.#at - clock.now(), this.#atWallMs - clock.wallMs()));
  }

  /** Resolves at the deadline, after `maxMs`, or when `signal` aborts. */
  async wait(signal: AbortSignal, maxMs = Infinity): Promise<void> {
    const end = this.#clock.now() + maxMs;
    for (;;) {
      const leftMs = Math.min(this.leftMs, end - this.#clock.now());
      await pause(this.#clock, Math.min(leftMs, CHECK_INTERVAL_MS), signal);
      if (leftMs <= CHECK_INTERVAL_MS || signal.aborted) return;
    }
  }
}
