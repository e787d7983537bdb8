/**
 * Timers of sessions: their TTLs, which only the leader tracks, and lock delays. A session that is
 * not renewed for twice its TTL is destroyed, so that a client that renews once per TTL survives
 * one lost request.
 *
 * TTLs do not run out without a leader: a new leader restarts all of them. So does one that was
 * suspended, since it could not receive renewals.
 */
import { MILLISECOND, parseDuration } from "../../encoding/go/index.ts";
import type { Clock, Instant, Logger } from "../../platform/index.ts";

const TTL_MULTIPLIER = 2;
/** The delay of a timer that shows that the process was suspended. */
const LATE_MS = 2000;
const DESTROY_ATTEMPTS = 6;
const FIRST_RETRY_MS = 10_000;
/** The number of keys that are entered into a map within a few milliseconds. */
const INDEXED_KEYS_MAX = 10_000;

export interface SessionTimersOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Returns the session's TTL in the store; undefined if there is no such session. */
  readonly ttlOf: (sessionId: string) => string | undefined;
  readonly destroy: (sessionId: string) => Promise<void>;
}

export class SessionTimers implements Disposable {
  readonly #options: SessionTimersOptions;
  readonly #timers = new Map<string, Disposable>();
  /** The sessions whose TTL has run out. A proposed destruction may be committed at any time. */
  readonly #expired = new Set<string>();
  #isClosed = false;

  constructor(options: SessionTimersOptions) {
    this.#options = options;
  }

  /** Restarts the session's TTL, if it has one. Returns false if the TTL has already run out. */
  renew(sessionId: string): boolean {
    if (this.#expired.has(sessionId)) return false;
    const ttl = this.#options.ttlOf(sessionId);
    const ttlNs = ttl === undefined ? undefined : parseDuration(ttl);
    if (this.#isClosed || ttlNs === undefined || ttlNs <= 0) return true;
    const { clock } = this.#options;
    const delayMs = (ttlNs / MILLISECOND) * TTL_MULTIPLIER;
    const latestMs = clock.now() + delayMs + LATE_MS;
    this.#arm(sessionId, delayMs, () => {
      if (clock.now() > latestMs) this.renew(sessionId);
      else this.#expire(sessionId, 1);
    });
    return true;
  }

  stop(sessionId: string): void {
    this.#timers.get(sessionId)?.[Symbol.dispose]();
    this.#timers.delete(sessionId);
    this.#expired.delete(sessionId);
  }

  get size(): number {
    return this.#timers.size;
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    for (const timer of this.#timers.values()) timer[Symbol.dispose]();
    this.#timers.clear();
  }

  #arm(sessionId: string, delayMs: number, fire: () => void): void {
    this.#timers.get(sessionId)?.[Symbol.dispose]();
    this.#timers.set(sessionId, this.#options.clock.after(delayMs, fire));
  }

  #expire(sessionId: string, attempt: number): void {
    const { destroy, logger } = this.#options;
    this.#timers.delete(sessionId);
    this.#expired.add(sessionId);
    // The ID remains a secret until the session is destroyed, which can fail.
    const session = sessionId.slice(0, 8);
    logger.debug("Session TTL expired", { session });
    destroy(sessionId).catch((error: unknown) => {
      // Another server is the leader now, or the session is gone.
      if (this.#isClosed || !this.#expired.has(sessionId)) return;
      if (attempt >= DESTROY_ATTEMPTS) {
        logger.error("maximum destroy attempts reached for session", { session, error });
        this.#expired.delete(sessionId);
        return;
      }
      const retryMs = FIRST_RETRY_MS * 2 ** (attempt - 1);
      this.#arm(sessionId, retryMs, () => this.#expire(sessionId, attempt + 1));
    });
  }
}

/** The lock delays that one command has started. */
interface StartedDelays {
  readonly delaysNs: ReadonlyMap<string, number>;
  readonly startedAt: Instant;
}

export class LockDelays implements Disposable {
  readonly #clock: Clock;
  readonly #timers = new Set<Disposable>();
  readonly #byKey = new Map<string, StartedDelays>();
  /** The delays of the commands with too many keys to enter them into `#byKey` at once. */
  readonly #large = new Set<StartedDelays>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Starts the delays of one command, which are given in nanoseconds by key. */
  start(delaysNs: ReadonlyMap<string, number>): void {
    if (delaysNs.size === 0) return;
    const started = { delaysNs, startedAt: this.#clock.now() };
    const isLarge = delaysNs.size > INDEXED_KEYS_MAX;
    const indexed = isLarge ? [] : [...delaysNs.keys()];
    if (isLarge) this.#large.add(started);
    for (const key of indexed) this.#byKey.set(key, started);

    let longestNs = 0;
    for (const delayNs of delaysNs.values()) longestNs = Math.max(longestNs, delayNs);
    const timer = this.#clock.after(longestNs / MILLISECOND, () => {
      this.#timers.delete(timer);
      this.#large.delete(started);
      for (const key of indexed) if (this.#byKey.get(key) === started) this.#byKey.delete(key);
    });
    this.#timers.add(timer);
  }

  /** Returns the remaining delay; 0 if the key can be locked. */
  remainingMs(key: string): number {
    let longestMs = 0;
    for (const started of [this.#byKey.get(key), ...this.#large]) {
      if (started === undefined) continue;
      const until = started.startedAt + (started.delaysNs.get(key) ?? 0) / MILLISECOND;
      longestMs = Math.max(longestMs, until - this.#clock.now());
    }
    return longestMs;
  }

  [Symbol.dispose](): void {
    for (const timer of this.#timers) timer[Symbol.dispose]();
    for (const all of [this.#timers, this.#byKey, this.#large]) all.clear();
  }
}
