/**
 * Limits the time for which one iteration of the event loop starts requests. A request can take tenths of a second, and a client can
 * make dozens of them complete in the same instant. Without this limit, a leader would miss its heartbeats.
 *
 * The time is measured by the clock, so it contains the promises of a request. To save timers, only one iteration in `ITERATION_MS` is
 * measured; after a long request, this time has always passed.
 */
import type { Clock, Instant } from "./platform.ts";

const ITERATION_MS = 50;
/** Waiting requests that one iteration can start. */
const STARTED_MAX = 256;

export class RequestScheduler {
  readonly #clock: Pick<Clock, "now" | "after">;
  readonly #waiting: (() => void)[] = [];
  #startedAt = -Infinity as Instant;
  #isMeasuring = false;

  constructor(clock: Pick<Clock, "now" | "after">) {
    this.#clock = clock;
  }

  /** Reports whether a request may start now. Otherwise the caller must `wait`. */
  mayStart(): boolean {
    if (this.#isMeasuring) return this.#waiting.length === 0 && !this.#isOver;
    if (this.#isOver) this.#startMeasuring();
    return true;
  }

  /** Calls `start` in a later iteration, in the order of the calls. The caller limits the memory of waiting requests. */
  wait(start: () => void): void {
    this.#waiting.push(start);
  }

  get #isOver(): boolean {
    return this.#clock.now() - this.#startedAt >= ITERATION_MS;
  }

  /** Each waiting request has a timer of its own, because the promises of one timer run before the next timer. */
  #startMeasuring(): void {
    const clock = this.#clock;
    this.#startedAt = clock.now();
    this.#isMeasuring = true;
    const count = Math.min(this.#waiting.length, STARTED_MAX);
    for (let at = 0; at < count; at += 1) {
      clock.after(0, () => {
        // Other work can take longer than the limit in every iteration, so the time of the waiting requests begins here.
        if (at === 0) this.#startedAt = clock.now();
        if (!this.#isOver) this.#waiting.shift()?.();
      });
    }
    clock.after(0, () => {
      this.#isMeasuring = false;
      if (this.#waiting.length > 0) this.#startMeasuring();
    });
  }
}
