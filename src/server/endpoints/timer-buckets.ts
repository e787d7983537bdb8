/**
 * Timeouts of blocking queries. Thousands of them wait for minutes, and most end before their
 * timeout. Those that time out at the same instant share one timer, since a timer for each would
 * cost more than the rest of the query.
 */
import type { Clock } from "../../platform/index.ts";

export interface Expiring {
  /** Called once at the timeout, unless it was removed before. */
  expire(): void;
}

/** The requests that time out at the same instant, and share one timer. */
export class TimerBucket {
  readonly #waiting = new Set<Expiring>();
  readonly #timer: Disposable;
  readonly #onEmpty: () => void;

  constructor(clock: Clock, atMs: number, onEmpty: () => void) {
    this.#onEmpty = onEmpty;
    this.#timer = clock.after(Math.max(0, atMs - clock.now()), () => this.expire());
  }

  add(waiting: Expiring): void {
    this.#waiting.add(waiting);
  }
  remove(waiting: Expiring): void {
    if (!this.#waiting.delete(waiting) || this.#waiting.size > 0) return;
    this.#timer[Symbol.dispose]();
    this.#onEmpty();
  }

  expire(): void {
    this.#timer[Symbol.dispose]();
    this.#onEmpty();
    const expired = [...this.#waiting];
    this.#waiting.clear();
    for (const waiting of expired) waiting.expire();
  }
}

export class TimerBuckets {
  readonly #clock: Clock;
  readonly #buckets = new Map<number, TimerBucket>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Lets all timeouts pass now. */
  expireAll(): void {
    for (const bucket of this.#buckets.values()) bucket.expire();
  }

  /**
   * Adds a timeout to the bucket of its time, and returns that bucket.
   *
   * @param delayMs from now; rounded up to a multiple of `grainMs` on the clock
   */
  add(waiting: Expiring, delayMs: number, grainMs: number): TimerBucket {
    const atMs = Math.ceil((this.#clock.now() + delayMs) / grainMs) * grainMs;
    let bucket = this.#buckets.get(atMs);
    if (bucket === undefined) {
      bucket = new TimerBucket(this.#clock, atMs, () => this.#buckets.delete(atMs));
      this.#buckets.set(atMs, bucket);
    }
    bucket.add(waiting);
    return bucket;
  }
}
