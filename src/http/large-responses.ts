/**
 * The queue of large responses. They are encoded one at a time, so that only one incomplete response is in memory, and in portions:
 * other requests are handled in between. Nothing is encoded for clients that have disconnected meanwhile. While many wait, encoding
 * takes half of the time at most, so that the agent also receives what the other requests need. It receives no further large
 * replies of servers then: each waiting response keeps a decoded reply in memory.
 *
 * A server computes results itself, faster than it encodes them. They share records with the state, so their memory is unknown. It is
 * limited by time instead: apart from a few, all waiting results were computed within `BACKLOG_MAX_MS`.
 */
import { pause, yieldToEvents, type Clock, type Instant } from "../platform/index.ts";
import { tooManyLargeReplies } from "../rpc/index.ts";
import type { Pause } from "./response.ts";

/** Number of waiting responses above which encoding slows down. */
const MANY = 4;
const PORTION_MS = 5;
/** The queue always accepts this number of different results. */
const FEW_RESULTS = 16;
const BACKLOG_MAX_MS = 3000;

interface WaitingResult {
  readonly since: Instant;
  clientCount: number;
}

export class LargeResponses {
  readonly #clock: Clock;
  /** Resolves when all responses in the queue are encoded. */
  #last: Promise<unknown> = Promise.resolve();
  #count = 0;
  /** The waiting results by their keys; the oldest is first. */
  readonly #results = new Map<unknown, WaitingResult>();
  readonly #pauseLargeReplies: () => Disposable;
  #paused: Disposable | undefined;

  constructor(clock: Clock, pauseLargeReplies: () => Disposable) {
    this.#clock = clock;
    this.#pauseLargeReplies = pauseLargeReplies;
  }

  /**
   * @param key the same object for all clients of one result
   * @throws `request/overloaded`, the signal's reason if the client disconnects, or the error of the encoding
   */
  encode<T>(
    encoding: (pause: Pause) => Promise<T>,
    signal: AbortSignal,
    key: unknown = encoding,
  ): Promise<T> {
    const result = this.#results.get(key) ?? { since: this.#clock.now(), clientCount: 0 };
    if (result.clientCount === 0 && this.#isFull()) return Promise.reject(tooManyLargeReplies());
    result.clientCount += 1;
    this.#results.set(key, result);
    this.#addCount(1);
    const encoded = this.#last.then(() => this.#run(encoding, signal));
    const done = (): void => {
      result.clientCount -= 1;
      if (result.clientCount === 0) this.#results.delete(key);
      this.#addCount(-1);
    };
    this.#last = encoded.then(done, done);
    return encoded;
  }

  #isFull(): boolean {
    const [oldest] = this.#results.values();
    if (oldest === undefined || this.#results.size < FEW_RESULTS) return false;
    return this.#clock.now() - oldest.since > BACKLOG_MAX_MS;
  }

  #addCount(step: 1 | -1): void {
    this.#count += step;
    if (this.#count > MANY) {
      this.#paused ??= this.#pauseLargeReplies();
      return;
    }
    this.#paused?.[Symbol.dispose]();
    this.#paused = undefined;
  }

  async #run<T>(encoding: (pause: Pause) => Promise<T>, signal: AbortSignal): Promise<T> {
    const clock = this.#clock;
    signal.throwIfAborted();
    await yieldToEvents(clock);
    let startedAt = clock.now();
    return encoding(async () => {
      const busyMs = clock.now() - startedAt;
      if (busyMs < PORTION_MS) return;
      await (this.#count > MANY ? pause(clock, busyMs, signal) : yieldToEvents(clock));
      signal.throwIfAborted();
      startedAt = clock.now();
    });
  }
}
