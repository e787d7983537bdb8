/**
 * The limiter behind Consul's rate limits. It behaves like `Limiter.Allow` of Go's package
 * x/time/rate.
 */
import type { Clock, Instant } from "../platform/index.ts";

export interface Rate {
  readonly perSecond: number;
  /** The size of the bucket. */
  readonly burst: number;
}

export class TokenBucket {
  readonly #clock: Pick<Clock, "now">;
  #rate: Rate | undefined;
  #tokens = 0;
  #filledAt: Instant;

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
    this.#filledAt = clock.now();
  }

  /**
   * Takes a token, and returns whether there was one.
   *
   * @param rate the current settings; the bucket is full after they have changed
   * @param debtMax the number of tokens that an empty bucket can lend
   */
  take(rate: Rate, debtMax = 0): boolean {
    const { perSecond, burst } = rate;
    const now = this.#clock.now();
    const isSameRate = this.#rate?.perSecond === perSecond && this.#rate.burst === burst;
    const refilled = this.#tokens + ((now - this.#filledAt) / 1000) * perSecond;
    this.#tokens = isSameRate ? Math.min(refilled, burst) : burst;
    this.#rate = rate;
    this.#filledAt = now;
    if (this.#tokens + debtMax < 1) return false;
    this.#tokens -= 1;
    return true;
  }
}
