/** Limits the duration of work that takes an `AbortSignal`. */
import { setMaxListeners } from "node:events";
import { RollcallError } from "../errors/index.ts";
import type { Clock } from "./platform.ts";
import { afterRunningFor } from "./timers.ts";

export interface DeadlineOptions {
  /** The signal of the caller. If it aborts first, the deadline's signal aborts with its reason. */
  readonly signal?: AbortSignal | undefined;
  /** Creates the error with which the signal aborts at the deadline. Default: an `AbortError`. */
  readonly timeoutError?: () => Error;
  /**
   * Whether the time in which this process is paused counts too. By default it does not, so that
   * the process does not blame a peer for its own delay: see `afterRunningFor`.
   */
  readonly countsPauses?: boolean;
}

/** A signal with a timer. Once disposed, it ignores the timer and the caller's signal. */
export interface DeadlineSignal extends Disposable {
  readonly signal: AbortSignal;
  /** Aborts the signal before the deadline. */
  abort(reason?: unknown): void;
}

/**
 * Returns a signal that aborts after `timeoutMs`.
 *
 *     using deadline = deadlineSignal(clock, 3000, { signal, timeoutError: ioTimeout });
 *     return await network.connect(address, { signal: deadline.signal });
 *
 * The `await` is necessary: without it, `using` stops the timer before the work has ended.
 */
export function deadlineSignal(
  clock: Clock,
  timeoutMs: number,
  options: DeadlineOptions = {},
): DeadlineSignal {
  return new TimedController(clock, timeoutMs, options);
}

/** Returns the error of a connection that has timed out, with Go's text. */
export const ioTimeout = (): Error => new RollcallError("net/dial", "i/o timeout");

/** Returns the error of a request that has timed out, with Go's text. */
export const deadlineExceeded = (): Error => new Error("context deadline exceeded");

/**
 * An abort signal that fires after a timeout, or when an outer signal does. It is a class, because
 * each remote call has one, and V8 is slow to create objects with computed keys.
 */
class TimedController implements DeadlineSignal {
  readonly #controller = new AbortController();
  readonly #outer: AbortSignal | undefined;
  readonly #timer: Disposable;

  constructor(clock: Clock, timeoutMs: number, options: DeadlineOptions) {
    const { signal, timeoutError, countsPauses = false } = options;
    const expire = (): void => this.abort(timeoutError?.());
    this.#timer = countsPauses
      ? clock.after(timeoutMs, expire)
      : afterRunningFor(clock, timeoutMs, expire);

    this.#outer = signal;
    if (signal?.aborted) {
      this.#onOuterAborted();
    } else if (signal !== undefined) {
      // A listener needs less memory than `AbortSignal.any`, and the disposal can remove it. Many
      // deadlines can share one signal, and Node 20 would warn of a leak at the eleventh.
      setMaxListeners(0, signal);
      signal.addEventListener("abort", this.#onOuterAborted);
    }
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  abort(reason?: unknown): void {
    this.#controller.abort(reason);
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
    this.#outer?.removeEventListener("abort", this.#onOuterAborted);
  }

  readonly #onOuterAborted = (): void => this.abort(this.#outer?.reason);
}
