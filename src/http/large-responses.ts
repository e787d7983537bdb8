/**
 * The queue of large responses. They are encoded one at a time, so that only one incomplete response is in memory, and in portions:
 * other requests are handled in between. Nothing is encoded for clients that have disconnected meanwhile. While many wait, encoding
 * takes half of the time at most, so that the agent also receives what the other requests need. It receives no further large
 * replies of servers then: each waiting response keeps a decoded reply in memory.
 */
import { pause, yieldToEvents, type Clock } from "../platform/index.ts";
import type { Pause } from "./response.ts";

/** Number of waiting responses above which encoding slows down. */
const MANY = 4;
const PORTION_MS = 5;

export class LargeResponses {
  readonly #clock: Clock;
  /** Resolves when all responses in the queue are encoded. */
  #last: Promise<unknown> = Promise.resolve();
  #count = 0;
  readonly #pauseLargeReplies: () => Disposable;
  #paused: Disposable | undefined;

  constructor(clock: Clock, pauseLargeReplies: () => Disposable) {
    this.#clock = clock;
    this.#pauseLargeReplies = pauseLargeReplies;
  }

  /** @throws the signal's reason if the client disconnects, or the error of the encoding */
  encode<T>(encoding: (pause: Pause) => Promise<T>, signal: AbortSignal): Promise<T> {
    this.#addCount(1);
    const encoded = this.#last.then(() => this.#run(encoding, signal));
    const done = (): void => this.#addCount(-1);
    this.#last = encoded.then(done, done);
    return encoded;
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
