/** Limits equal log records to one in an interval: agents and clients with wrong settings repeat their requests forever. */
import type { Clock, Instant } from "../platform.ts";

/** When there are more different records, the oldest are forgotten. */
const RECORDS_MAX = 1000;
/** Records that differ only after this number of characters are equal: the path of a request can have a megabyte. */
const KEY_PART_CHARS = 1024;

export class RepeatLimit {
  readonly #clock: Pick<Clock, "now">;
  readonly #intervalMs: number;
  /** By key, in the order of `loggedAt`. */
  readonly #logged = new Map<string, { readonly loggedAt: Instant; omitted: number }>();

  constructor(clock: Pick<Clock, "now">, intervalMs = 60_000) {
    this.#clock = clock;
    this.#intervalMs = intervalMs;
  }

  /**
   * @param parts identify the record; without any, all records are equal
   * @returns undefined if the record must be omitted; otherwise the field `omitted`, if equal records were omitted before it
   */
  admit(...parts: readonly string[]): { readonly omitted?: number } | undefined {
    const now = this.#clock.now();
    // A copy: the part of a string keeps the whole string in memory.
    const key = JSON.stringify(parts.map((part) => part.slice(0, KEY_PART_CHARS)));
    const last = this.#logged.get(key);
    if (last !== undefined && now - last.loggedAt < this.#intervalMs) {
      last.omitted += 1;
      return undefined;
    }
    this.#logged.delete(key);
    this.#logged.set(key, { loggedAt: now, omitted: 0 });
    const [oldest] = this.#logged.keys();
    if (this.#logged.size > RECORDS_MAX && oldest !== undefined) this.#logged.delete(oldest);
    return last !== undefined && last.omitted > 0 ? { omitted: last.omitted } : {};
  }
}
