/**
 * A token bucket that refuses its heaviest callers first.
 *
 * While the bucket has tokens, it admits every call. When it is empty, a caller can borrow, up to
 * another burst: the smaller its share of the recently admitted calls, the more. The debt delays
 * the callers with larger shares, so the rate of all calls stays the same.
 *
 *     share = (share of the ACL token + share of the source) / 2        debt at most = burst × (1 − share)
 *
 * So many sources with one ACL token are heavy, and so are many ACL tokens at one source. Refused
 * calls do not count: their retries would make a caller heavy. Model: thresholds by class, as in
 * trunk reservation (Kelly, "Loss networks", 1991).
 */
import { crc32 } from "node:zlib";
import type { Clock } from "../platform/index.ts";
import { TokenBucket, type Rate } from "./token-bucket.ts";

/** Shares refer to the calls of one burst, but at most to this many. */
const RECENT_CALLS_MAX = 4096;

/** The secret of an ACL token, and an IP address; "" for this agent. */
export type Caller = Readonly<{ token: string; source: string }>;

export class FairBucket {
  readonly #bucket: TokenBucket;
  /**
   * The token and the source of each recently admitted call, oldest first. Checksums have a fixed
   * size, whatever callers send.
   */
  readonly #recent: number[] = [];
  readonly #counts = new Map<number, number>();

  constructor(clock: Pick<Clock, "now">) {
    this.#bucket = new TokenBucket(clock);
  }

  /** Returns whether a call is admitted. */
  take(rate: Rate, { token, source }: Caller): boolean {
    const keys = [crc32(`token ${token}`), crc32(source)];
    const count = keys.reduce((sum, key) => sum + (this.#counts.get(key) ?? 0), 0);
    const share = count / Math.max(1, this.#recent.length);
    if (!this.#bucket.take(rate, rate.burst * (1 - share))) return false;
    for (const key of keys) this.#change(key, 1);
    this.#recent.push(...keys);
    const lengthMax = keys.length * Math.min(rate.burst, RECENT_CALLS_MAX);
    while (this.#recent.length > lengthMax) this.#change(this.#recent.shift() ?? 0, -1);
    return true;
  }

  #change(key: number, by: number): void {
    const count = (this.#counts.get(key) ?? 0) + by;
    if (count > 0) this.#counts.set(key, count);
    else this.#counts.delete(key);
  }
}
