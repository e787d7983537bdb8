/**
 * Limits the log records of each component, so that other hosts cannot fill the disk with errors
 * that they cause. A token bucket: many records at once are written, such as those of a start with
 * a thousand services, but not forever.
 */

const BURST_RECORDS = 1000;
const RECORDS_PER_SECOND = 10;
/** The length that counts as one log record. A longer record counts as several. */
const RECORD_CHARS = 1024;

interface Bucket {
  tokens: number;
  filledAtMs: number;
  omitted: number;
}

export class LogLimit {
  readonly #buckets = new Map<string, Bucket>();

  /**
   * Decides whether a log record fits into the rate limit of its component.
   *
   * @param chars approximate length of the record
   * @returns undefined if the record must be omitted; otherwise the number of records of this
   *   component that were omitted before it
   */
  admit(component: string, wallMs: number, chars: number): number | undefined {
    const bucket = this.#bucketOf(component, wallMs);
    // The clock can go back.
    const elapsedMs = Math.max(0, wallMs - bucket.filledAtMs);
    const refilled = bucket.tokens + (elapsedMs / 1000) * RECORDS_PER_SECOND;
    bucket.tokens = Math.min(BURST_RECORDS, refilled);
    bucket.filledAtMs = wallMs;
    if (bucket.tokens < 1) {
      bucket.omitted += 1;
      return undefined;
    }
    // A long record costs several tokens. The count can become negative, so that the next records
    // are omitted for longer.
    bucket.tokens -= Math.max(1, Math.ceil(chars / RECORD_CHARS));
    const { omitted } = bucket;
    bucket.omitted = 0;
    return omitted;
  }

  #bucketOf(component: string, wallMs: number): Bucket {
    let bucket = this.#buckets.get(component);
    if (bucket === undefined) {
      bucket = { tokens: BURST_RECORDS, filledAtMs: wallMs, omitted: 0 };
      this.#buckets.set(component, bucket);
    }
    return bucket;
  }
}
