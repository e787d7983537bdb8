/**
 * A watch: an async iterator that repeats a blocking query, and yields each new state.
 *
 * Intermediate states can be skipped, but not the last one. After an error the next query does not
 * block, because the agent may have a lower index after a restart, and would then wait for
 * minutes.
 */
import type { Endpoints } from "./endpoints.ts";
import { NoAnswerError } from "./errors.ts";
import type { CallRequest, Endpoint } from "./request.ts";
import { pause } from "./runtime.ts";
import { isTransient, type Answer, type Transport } from "./transport.ts";

/** The options that each watch accepts. */
export interface WatchOptions {
  /** Called for each transient error. The watch continues. */
  readonly onFailure?: (error: Error) => void;
}

/** An endpoint that supports blocking queries. */
export type Watchable = {
  [E in Endpoint]: E extends `GET ${string}`
    ? "index" extends keyof Endpoints[E]["query"]
      ? E
      : never
    : never;
}[Endpoint];

/** Limits the time to detect an unreachable agent. Consul's default is 5 minutes. */
const WAIT = "55s";
const FIRST_RETRY_PAUSE_MS = 50;
/**
 * A query that returns the same state within this time did not block. The next ones are delayed.
 */
const IMMEDIATE_MS = 20;
const IMMEDIATE_PAUSE_MAX_MS = 1000;
const RETRY_PAUSE_MAX_MS = 5000;

const HIDDEN_INDEX =
  "this web page cannot read the X-Consul-Index header, which watches need: the " +
  "agent must send Access-Control-Expose-Headers: X-Consul-Index";

/** Runs one query, which blocks only with an index. */
type BlockingQuery<T> = (
  options: Readonly<{ index?: string; wait?: string; signal: AbortSignal }>,
) => Promise<Answer<T>>;

/**
 * Yields the result of a read at once, and again after each change. It continues after errors that
 * can pass, such as a restart of the agent. Leaving the loop ends the watch.
 *
 * @example
 *   for await (const entry of client.kv.watch("app/color")) console.log(entry?.text());
 */
export class Watch<T> implements AsyncIterableIterator<T>, AsyncDisposable {
  readonly #states: AsyncGenerator<T, undefined>;
  readonly #stopped = new AbortController();
  readonly #transport: Transport;
  #confirmedMs: number | undefined;
  #isBlocking = false;
  #error: Error | undefined;

  constructor(
    transport: Transport,
    query: BlockingQuery<T>,
    { index = "", onFailure, signal }: WatchOptions & WatchStart,
  ) {
    this.#transport = transport;
    this.#states = this.#run(query, index, onFailure, signal);
  }

  /**
   * Maximum age of the last state in milliseconds. 0 while a query is waiting for changes,
   * otherwise the time since the last successful query. `Infinity` before the first state.
   */
  get staleMs(): number {
    if (this.#confirmedMs === undefined) return Infinity;
    return this.#isBlocking ? 0 : this.#transport.runtime.nowMs() - this.#confirmedMs;
  }

  /** The last error, if no query has succeeded since. */
  get error(): Error | undefined {
    return this.#error;
  }

  /** Waits for the next result. */
  next(): Promise<IteratorResult<T, undefined>> {
    return this.#states.next();
  }

  /** Ends the watch, and the request that it has open. */
  async return(): Promise<IteratorResult<T, undefined>> {
    this.#stopped.abort();
    return this.#states.return(undefined);
  }

  /** Returns this watch, so that `for await` can iterate over it. */
  [Symbol.asyncIterator](): this {
    return this;
  }

  /** Ends the watch at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  async *#run(
    query: BlockingQuery<T>,
    firstIndex: string,
    onFailure: WatchOptions["onFailure"],
    callerSignal: AbortSignal | undefined,
  ): AsyncGenerator<T, undefined> {
    const { runtime } = this.#transport;
    const stopped = this.#stopped.signal;
    const abort = (): void => this.#stopped.abort();
    callerSignal?.addEventListener("abort", abort, { once: true });

    let index = firstIndex;
    let lastText: string | undefined;
    let failureCount = 0;
    /** Successive queries that returned the same state at once. */
    let immediateCount = 0;

    try {
      while (!stopped.aborted) {
        callerSignal?.throwIfAborted();
        try {
          this.#isBlocking = index !== "";
          const blocking = index === "" ? {} : { index, wait: WAIT };
          const startedMs = runtime.nowMs();
          const answer = await query({ ...blocking, signal: stopped });
          this.#isBlocking = false;
          if (answer.isIndexHidden) throw new Error(HIDDEN_INDEX);
          this.#confirmedMs = runtime.nowMs() - answer.lastContactMs;
          this.#error = undefined;
          failureCount = 0;
          // A query with index 0 does not block.
          index = answer.index === "0" || answer.index === "" ? "1" : answer.index;

          const text = `${answer.isPartial} ${answer.text}`;
          if (text === lastText) {
            // A server that returns the same state without blocking would cause a busy loop, so the
            // pause grows with each such response.
            immediateCount = runtime.nowMs() - startedMs < IMMEDIATE_MS ? immediateCount + 1 : 0;
            if (immediateCount === 0) continue;
            await pause(
              runtime,
              Math.min(IMMEDIATE_PAUSE_MAX_MS, 2 ** immediateCount),
              stopped,
            ).catch(() => {});
            continue;
          }

          immediateCount = 0;
          lastText = text;
          yield answer.value;
        } catch (error) {
          if (stopped.aborted) break;
          // If the connection was open until now, the last state was current until now.
          const wasConnected = !(error instanceof NoAnswerError) || error.reason === "broken";
          if (this.#isBlocking && wasConnected) this.#confirmedMs = runtime.nowMs();
          this.#isBlocking = false;
          index = "";

          if (!isTransient(error)) throw error;
          this.#error = error as Error;
          onFailure?.(error as Error);
          const longestMs = Math.min(RETRY_PAUSE_MAX_MS, FIRST_RETRY_PAUSE_MS * 2 ** failureCount);
          failureCount += 1;
          await pause(runtime, longestMs * (0.5 + runtime.random() / 2), stopped).catch(() => {});
        }
      }

      callerSignal?.throwIfAborted();
      return undefined;
    } finally {
      callerSignal?.removeEventListener("abort", abort);
    }
  }
}

interface WatchStart {
  /** Yields only states after this index. */
  readonly index?: string;
  readonly signal?: AbortSignal | undefined;
}

/** @param valueOf converts the value of a response to the state to yield */
export function watch<E extends Watchable, T>(
  transport: Transport,
  endpoint: E,
  { onFailure, signal, ...options }: CallRequest<E> & WatchOptions,
  valueOf: (value: Endpoints[E]["answer"], isPartial: boolean) => T,
): Watch<T> {
  // Used only for the first query.
  const {
    index,
    wait: _,
    ...request
  } = options as { readonly index?: number | string; wait?: string };
  const query = async (blocking: object): Promise<Answer<T>> => {
    // One attempt, because the watch retries by itself and reports each error.
    const all = { ...request, ...blocking } as unknown as CallRequest<E>;
    const answer = await transport.call(endpoint, all, 1);
    return { ...answer, value: valueOf(answer.value, answer.isPartial) };
  };
  return new Watch(transport, query, {
    ...(index === undefined ? {} : { index: String(index) }),
    ...(onFailure ? { onFailure } : {}),
    signal,
  });
}
