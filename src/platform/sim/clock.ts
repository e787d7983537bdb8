/**
 * Virtual time, which advances only when a test requests it.
 *
 * Invariants:
 *
 * 1. Timers fire in the order of their instants; equal ones in the order of their creation.
 * 2. While a timer fires, `now()` is the instant at which it was due.
 * 3. `run`, `until` and `settle` first let the pending ticks, promises and streams run, before time
 *    advances, in Node's order. `advance` does not, because it is synchronous.
 *
 * Work on threads (compression, WebCrypto) takes no virtual time: await it, or pass it to
 * `stopDuring`.
 */
import { strict as assert } from "node:assert";
import { yieldToEventLoop, runSteps } from "../node/event-loop.ts";
import type { Clock, Instant } from "../platform.ts";
import { TimerHeap } from "./timer-heap.ts";

/**
 * The time at which the monotonic clock starts. It is neither 0 nor the wall-clock time, so that
 * code that confuses them fails.
 */
const FIRST_INSTANT_MS = 1_000_000;
/** The wall-clock time at which a simulation starts: 2026-01-01T00:00:00Z. */
const FIRST_WALL_MS = 1_767_225_600_000;
/**
 * The number of iterations of the event loop that streams and servers need to finish the work that
 * they defer.
 */
const SETTLE_ITERATIONS = 3;

export class SimClock implements Clock {
  #nowMs = FIRST_INSTANT_MS;
  #wallOffsetMs = FIRST_WALL_MS - FIRST_INSTANT_MS;
  #startedCount = 0;
  #threadWorkCount = 0;
  #iterationCount = 0;
  readonly #timers = new TimerHeap();

  now(): Instant {
    return this.#nowMs as Instant;
  }

  wallMs(): number {
    return Math.floor(this.#nowMs + this.#wallOffsetMs);
  }

  after(delayMs: number, fire: () => void): Disposable {
    assert(!Number.isNaN(delayMs), "the delay is NaN");
    this.#startedCount += 1;
    const at = this.#nowMs + Math.max(0, delayMs);
    const timer = { at, startOrder: this.#startedCount, fire, position: -1 };
    this.#timers.add(timer);
    return { [Symbol.dispose]: () => this.#timers.remove(timer) };
  }

  /**
   * Calls `fire` without a delay, for the scheduler. Its timer belongs to the process, and so does
   * not count as a leak of the code under test.
   */
  afterIteration(fire: () => void): void {
    this.#iterationCount += 1;
    this.after(0, () => {
      this.#iterationCount -= 1;
      fire();
    });
  }

  stopDuring(work: Promise<unknown>): void {
    this.#threadWorkCount += 1;
    const settled = (): void => void (this.#threadWorkCount -= 1);
    work.then(settled, settled);
  }

  /** The number of pending timers, to detect leaks. */
  get timerCount(): number {
    return this.#timers.size - this.#iterationCount;
  }

  /** Sets the wall clock, as an operator or NTP does. Does not affect `now` and timers. */
  jumpWall(byMs: number): void {
    this.#wallOffsetMs += byMs;
  }

  /** Fires the timers of the next `durationMs` synchronously. Promises run later. */
  advance(durationMs: number): void {
    const end = this.#endOf(durationMs);
    while (this.#fireNext(end));
    this.#nowMs = end;
  }

  /**
   * Advances time by `durationMs`. All work that a timer triggers completes before the next timer
   * fires.
   */
  async run(durationMs: number): Promise<void> {
    const end = this.#endOf(durationMs);
    await this.settle();
    await runSteps(() => this.#threadWorkCount === 0 && !this.#fireNext(end));
    this.#nowMs = Math.max(this.#nowMs, end);
  }

  /** Completes all work that needs no further time. Fires no timers. */
  async settle(): Promise<void> {
    for (let i = 0; i < SETTLE_ITERATIONS; i = this.#threadWorkCount > 0 ? 0 : i + 1) {
      await yieldToEventLoop();
    }
  }

  /**
   * Advances time until `work` is settled.
   *
   * @throws the error of `work`, or an Error after `limitMs`
   */
  async until<T>(work: Promise<T>, limitMs = 3_600_000): Promise<T> {
    const end = this.#endOf(limitMs);
    const progress = { settled: false };
    const markSettled = (): void => {
      progress.settled = true;
    };
    work.then(markSettled, markSettled);
    await this.settle();
    await runSteps(() => progress.settled || (this.#threadWorkCount === 0 && !this.#fireNext(end)));
    if (progress.settled) return work;
    this.#nowMs = end;
    throw new Error(`still pending after ${limitMs} ms of virtual time`);
  }

  #fireNext(end: number): boolean {
    const next = this.#timers.first();
    if (next === undefined || next.at > end) return false;
    this.#timers.remove(next);
    this.#nowMs = Math.max(this.#nowMs, next.at);
    next.fire();
    return true;
  }

  #endOf(durationMs: number): number {
    assert(durationMs >= 0 && Number.isFinite(durationMs), "the duration is negative or infinite");
    return this.#nowMs + durationMs;
  }
}
