/**
 * Limits equal log records to one a minute: agents and clients with wrong settings repeat their requests forever.
 */
import type { Clock, Instant } from "../platform.ts";

const INTERVAL_MS = 60_000;
/** When there are more different records, the oldest are forgotten. */
const RECORDS_MAX = 1000;

export class RepeatLimit {
  readonly #clock: Pick<Clock, "now">;
  /** By key, in the order of `loggedAt`. */
  readonly #logged = new Map<string, { readonly loggedAt: Instant; omitted: number }>();

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
  }

  /** @returns undefined if the record must be omitted; otherwise the field `omitted`, if equal records were omitted before it */
  admit(key: string): { readonly omitted?: number } | undefined {
    const now = this.#clock.now();
    const last = this.#logged.get(key);
    if (last !== undefined && now - last.loggedAt < INTERVAL_MS) {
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
