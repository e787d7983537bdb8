/**
 * Follows a watch in the background, and keeps its last state for as long as the program needs it.
 */
import { pause, type Runtime } from "./runtime.ts";
import type { Watch, WatchOptions } from "./watch.ts";

/** After an error that ends a watch, such as a missing permission. */
const RESTART_MS = 5000;

interface FollowerOptions<T> extends WatchOptions {
  readonly runtime: Runtime;
  /** How long `ready` waits. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  readonly open: (options: Required<WatchOptions> & { readonly signal: AbortSignal }) => Watch<T>;
  /** What it throws counts as a failure. */
  readonly onState: (state: T) => void | Promise<void>;
}

export class Follower<T> {
  readonly #options: FollowerOptions<T>;
  readonly #closed = new AbortController();
  readonly #signal: AbortSignal;
  /** The calls of `ready` that wait. */
  readonly #waiting = new Set<(error?: Error) => void>();
  #hasState = false;
  #error: Error | undefined;

  constructor(options: FollowerOptions<T>) {
    this.#options = options;
    const { signal } = this.#closed;
    this.#signal = options.signal ? AbortSignal.any([signal, options.signal]) : signal;
    void this.#run();
  }

  /**
   * Resolves once there is a state.
   *
   * @throws the next error that a repetition would not cure, or the last one after the timeout; the
   *   signal's reason
   */
  async ready(signal?: AbortSignal): Promise<void> {
    this.#signal.throwIfAborted();
    if (this.#hasState) return;
    const { runtime, timeoutMs } = this.#options;
    const settled = new AbortController();
    const settle = (error?: Error): void => settled.abort(error ?? null);
    this.#waiting.add(settle);
    const any = AbortSignal.any([this.#signal, settled.signal, ...(signal ? [signal] : [])]);
    try {
      await pause(runtime, timeoutMs, any);
    } catch (reason) {
      if (reason === null) return;
      throw reason;
    } finally {
      this.#waiting.delete(settle);
    }
    throw this.#error ?? new Error(`the agent sent no state within ${timeoutMs} ms`);
  }

  close(): void {
    this.#closed.abort(new Error("it is closed"));
  }

  async #run(): Promise<void> {
    const { runtime, open, onState } = this.#options;
    const signal = this.#signal;
    const onFailure = (error: Error): void => {
      this.#error = error;
      this.#options.onFailure?.(error);
    };
    const settle = (error?: Error): void => {
      if (error === undefined) this.#hasState = true;
      else onFailure(error);
      for (const waiting of this.#waiting) waiting(error);
    };
    while (!signal.aborted) {
      try {
        for await (const state of open({ onFailure, signal })) {
          await (async () => onState(state))().then(() => settle(), settle);
        }
      } catch (error) {
        if (signal.aborted) return;
        settle(error as Error);
        await pause(runtime, RESTART_MS, signal).catch(() => {});
      }
    }
  }
}

/**
 * Functions that are called for each change. One that throws affects neither the others nor the
 * caller, and is reported as uncaught.
 */
export class Listeners<T> {
  readonly #all = new Set<(value: T) => void>();

  /** @returns a function that removes it */
  add(listener: (value: T) => void): () => void {
    this.#all.add(listener);
    return () => void this.#all.delete(listener);
  }

  notify(value: T): void {
    for (const listener of this.#all) void Promise.resolve(value).then(listener);
  }
}
