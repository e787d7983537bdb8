/**
 * Defers new blocking queries while one write ends thousands of others. Each client sends its next query at once, and starting
 * it takes longer than a response. Without this, the last client would wait for the next queries of all others. Blocking
 * queries always start in portions, so that other requests do not wait behind thousands.
 */
import {
  EventLoopQueue,
  LinkedQueue,
  type Clock,
  type Instant,
  type Job,
} from "../platform/index.ts";
import type { Exchange } from "./connection/exchange.ts";

/** Responses to blocking queries in one iteration of the event loop, from which on more are expected. */
const BURST_MIN = 16;
const DEFERRED_MAX_MS = 500;

export class DeferredQueries {
  readonly #clock: Pick<Clock, "now" | "after">;
  readonly #deferred = new LinkedQueue<Job>();
  readonly #starts: EventLoopQueue;
  /** Since the last iteration of a burst. */
  #responseCount = 0;
  #isDeferring = false;

  constructor(clock: Pick<Clock, "now" | "after">) {
    this.#clock = clock;
    this.#starts = new EventLoopQueue(clock);
  }

  /** Call this after each response to a blocking query. */
  countResponse(): void {
    this.#responseCount += 1;
    if (this.#responseCount >= BURST_MIN && !this.#isDeferring) this.#defer(this.#clock.now());
  }

  /**
   * Runs the job when its query may start, unless its client has disconnected. Has no promise, because it must allocate little: while V8
   * marks a large heap, each kB costs 80 µs, and other requests wait until thousands of queries have been added.
   */
  add(job: Job, exchange: Pick<Exchange, "onAborted">): void {
    let isAborted = false;
    // An exchange has one listener. The job can start at once and set its own, so this one is set first.
    exchange.onAborted(() => {
      isAborted = true;
      this.#deferred.remove(job);
      this.#starts.delete(job);
    });
    if (isAborted) return;
    if (this.#isDeferring) this.#deferred.push(job);
    else this.#starts.add(job);
  }

  #defer(since: Instant): void {
    this.#isDeferring = true;
    this.#responseCount = 0;
    this.#clock.after(0, () => {
      if (this.#responseCount >= BURST_MIN && this.#clock.now() - since < DEFERRED_MAX_MS) {
        this.#defer(since);
        return;
      }
      this.#isDeferring = false;
      for (let job; (job = this.#deferred.first) !== undefined;) {
        this.#deferred.remove(job);
        this.#starts.add(job);
      }
    });
  }
}
