/**
 * Limits equal log records to one in an interval: agents and clients with wrong settings repeat
 * their requests forever.
 */
import type { Clock, Instant } from "../platform.ts";
import { SizedCache } from "../sized-cache.ts";

/** When there are more different records, the least recently seen ones are removed. */
const RECORDS_MAX = 1000;
/**
 * Records that differ only after this number of characters are equal: the path of a request can
 * have a megabyte.
 */
const KEY_PART_CHARS = 1024;

export class RepeatLimit {
  readonly #clock: Pick<Clock, "now">;
  readonly #intervalMs: number;
  readonly #logged = new SizedCache<{ readonly loggedAt: Instant; omitted: number }>(RECORDS_MAX);

  constructor(clock: Pick<Clock, "now">, intervalMs = 60_000) {
    this.#clock = clock;
    this.#intervalMs = intervalMs;
  }

  /**
   * Decides whether a log record is written, or omitted as a repetition.
   *
   * @param parts identify the record; without any, all records are equal
   * @returns undefined if the record must be omitted; otherwise the field `omitted`, if equal
   *   records were omitted before it
   */
  admit(...parts: readonly string[]): { readonly omitted?: number } | undefined {
    const now = this.#clock.now();
    // `JSON.stringify` copies the parts. A slice alone would keep its whole string in memory.
    const key = JSON.stringify(parts.map((part) => part.slice(0, KEY_PART_CHARS)));
    const last = this.#logged.get(key);
    if (last !== undefined && now - last.loggedAt < this.#intervalMs) {
      last.omitted += 1;
      return undefined;
    }
    this.#logged.set(key, { loggedAt: now, omitted: 0 });
    return last !== undefined && last.omitted > 0 ? { omitted: last.omitted } : {};
  }
}
