/** The real clock, on Node's timers. */
import type { Clock, Instant } from "../platform.ts";

/** Maximum of `setTimeout`, which treats longer delays as 1 ms. */
const TIMEOUT_MAX_MS = 2 ** 31 - 1;

/**
 * All processes on a machine share its monotonic clock. Without an offset, their aligned timers
 * (`everyAligned`) would all fire at the same moment, and delay the requests that arrive then.
 */
const OFFSET_MS = Math.floor(Math.random() * 60_000);

/**
 * Returns the monotonic time. It is as fast as `performance.now()`, whose module takes 1 ms to
 * load.
 */
function now(): Instant {
  // Destructuring would create an iterator until V8 has optimized the caller.
  const time = process.hrtime();
  return (OFFSET_MS + time[0] * 1000 + time[1] / 1e6) as Instant;
}

export const nodeClock: Clock = {
  now,
  wallMs: () => Date.now(),
  after(delayMs, fire) {
    if (Number.isNaN(delayMs)) throw new TypeError("the delay is NaN");
    return delayMs <= 0 ? new Immediate(fire) : new Timer(delayMs, fire);
  },
};

/**
 * A timer without a delay. It uses `setImmediate`, since a timeout takes at least a millisecond. It
 * is a class, because V8 is slow to create objects with computed keys.
 */
class Immediate implements Disposable {
  readonly #handle: NodeJS.Immediate;

  constructor(fire: () => void) {
    this.#handle = setImmediate(fire);
  }

  [Symbol.dispose](): void {
    clearImmediate(this.#handle);
  }
}

class Timer implements Disposable {
  readonly #dueMs: number;
  readonly #fire: () => void;
  #timeout: NodeJS.Timeout;
  #immediate: Immediate | undefined;

  constructor(delayMs: number, fire: () => void) {
    this.#dueMs = now() + delayMs;
    this.#fire = fire;
    this.#timeout = this.#startTimeout(delayMs);
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#timeout);
    this.#immediate?.[Symbol.dispose]();
  }

  /**
   * Sets Node's timeout for the remaining time. Long delays need several timeouts, and `setTimeout`
   * can fire a fraction of a millisecond early.
   */
  #startTimeout(restMs: number): NodeJS.Timeout {
    return setTimeout(() => this.#wake(), Math.ceil(Math.min(restMs, TIMEOUT_MAX_MS)));
  }

  #wake(): void {
    const restMs = this.#dueMs - now();
    if (restMs > 0) this.#timeout = this.#startTimeout(restMs);
    // Node runs timers before it reads sockets. After a stall, the message that a timeout waits for
    // may be unread.
    else this.#immediate = new Immediate(this.#fire);
  }
}
