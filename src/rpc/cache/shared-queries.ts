/**
 * Combines equal blocking queries of an agent's clients into one query to the servers, so that
 * their load does not depend on the number of clients.
 *
 * The blocking query of the first caller is sent to a server. Its response, perhaps already in
 * transit, can lack a write that a later caller knows of. So one non-blocking query is sent for all
 * new callers. If its index is not newer, they wait for the blocking query. Each caller has its own
 * timeout and can abort; the blocking query ends with the last caller.
 */
import { RollcallError } from "../../errors/index.ts";
import {
  clientOfToken,
  hashableKeyOf,
  type Clock,
  type Job,
  type Random,
  type Scheduler,
} from "../../platform/index.ts";
import { WATCH_CHECK, type Answer, type QueryOptions } from "../methods/query.ts";
import { METHODS, type Delegate } from "../methods/table.ts";

/** The wait time of a blocking query that sets none, as in Consul. */
const DEFAULT_WAIT_MS = 300_000;
/**
 * The largest fraction by which a timeout is extended at random, so that many queries do not end at
 * once. Servers use the same fraction.
 */
const JITTER_FRACTION = 1 / 16;

/**
 * The reason with which a query without callers is aborted. Without a given reason, `abort` would
 * create an error with its stack for each query.
 */
const NO_CALLERS = new RollcallError("request/aborted");

export interface SharingOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
  /** The maximum that servers apply to the timeout of a query. */
  readonly maxQueryTimeMs: number;
}

export function sharingDelegate(delegate: Delegate, sharing: SharingOptions): Delegate {
  const queries = new Map<string, SharedQuery>();
  return {
    call: (method, args, options = {}) => {
      const query = args as Partial<QueryOptions>;
      if ((query.MinQueryIndex ?? 0) === 0 || !METHODS[method].canBlock) {
        return delegate.call(method, args, options);
      }
      const { MinQueryIndex = 0, MaxQueryTimeMs: timeoutMs = 0, ...rest } = query;
      const key = hashableKeyOf(`${method} ${MinQueryIndex} ${JSON.stringify(rest)}`);
      let shared = queries.get(key);
      if (shared === undefined) {
        const send: Send = (wait, signal) =>
          delegate.call(method, { ...args, ...wait }, { signal }) as Promise<Answer<object>>;
        const onEmpty = (): void => void queries.delete(key);
        shared = new SharedQuery(sharing, send, MinQueryIndex, onEmpty);
        queries.set(key, shared);
      }
      return shared.call(timeoutMs, clientOfToken(query.Token ?? ""), options.signal);
    },
  };
}

type Send = (
  wait: Pick<QueryOptions, "MinQueryIndex" | "MaxQueryTimeMs">,
  signal: AbortSignal,
) => Promise<Answer<object>>;

/**
 * A caller that waits for the result of a shared blocking query. It is a job of the scheduler,
 * because one response can answer thousands of callers. The job runs when `answer` or `error` is
 * set.
 */
interface Caller extends Job {
  readonly timeoutMs: number;
  /** When its timeout passes, without the jitter. */
  readonly deadline: number;
  answer: Answer<object> | undefined;
  error: unknown;
  /**
   * Whether the caller has missed no change, so that the response to the shared blocking query is
   * valid for it.
   */
  isUpToDate: boolean;
  /** Whether its timeout has passed. It then receives the current result. */
  isDue: boolean;
  timer: Disposable | undefined;
}

class SharedQuery {
  readonly #options: SharingOptions;
  readonly #send: Send;
  readonly #index: number;
  readonly #onEmpty: () => void;
  readonly #aborting = new AbortController();
  readonly #callers = new Set<Caller>();
  /** The callers that wait until the current index is known. */
  #unchecked = new Set<Caller>();
  #isBlocking = false;
  #isChecking = false;

  /**
   * Creates a shared query without callers.
   *
   * @param onEmpty called after the last caller is removed
   */
  constructor(options: SharingOptions, send: Send, index: number, onEmpty: () => void) {
    this.#options = options;
    this.#send = send;
    this.#index = index;
    this.#onEmpty = onEmpty;
  }

  /**
   * Adds a caller, and resolves when the result has changed or the caller's wait time has passed.
   *
   * @throws the signal's reason, when it aborts
   */
  call(
    requestedMs: number,
    client: string,
    signal: AbortSignal | undefined,
  ): Promise<Answer<object>> {
    const { clock, maxQueryTimeMs, scheduler } = this.#options;
    const timeoutMs = Math.min(requestedMs, maxQueryTimeMs);

    return new Promise((resolve, reject) => {
      const run = (): void => {
        signal?.removeEventListener("abort", abort);
        caller.timer?.[Symbol.dispose]();
        if (caller.answer === undefined) reject(caller.error);
        else resolve(caller.answer);
      };
      const caller: Caller = {
        priority: "watch",
        kind: "blocking queries",
        client,
        queue: undefined,
        previous: undefined,
        next: undefined,
        addedAtMs: 0,
        run,
        timeoutMs,
        deadline: clock.now() + (timeoutMs === 0 ? DEFAULT_WAIT_MS : timeoutMs),
        answer: undefined,
        error: undefined,
        isUpToDate: false,
        isDue: false,
        timer: undefined,
      };
      const abort = (): void => {
        this.#finish(caller, undefined, signal?.reason);
        scheduler.delete(caller);
        run();
      };

      signal?.addEventListener("abort", abort);
      this.#callers.add(caller);
      if (signal?.aborted === true) abort();
      else if (this.#callers.size === 1) void this.#block(caller);
      else this.#join(caller);
    });
  }

  #join(caller: Caller): void {
    const { clock, random } = this.#options;
    const timeoutMs = caller.deadline - clock.now();
    caller.timer = clock.after(timeoutMs * (1 + random.float() * JITTER_FRACTION), () => {
      caller.isDue = true;
      this.#check(caller);
    });
    this.#check(caller);
  }

  /** Sends the blocking query, with the remaining time of this caller. */
  async #block(owner: Caller): Promise<void> {
    this.#isBlocking = true;
    owner.isUpToDate = true;
    owner.timer?.[Symbol.dispose]();
    const leftMs = owner.deadline - this.#options.clock.now();
    const isServersDefault = owner.timeoutMs === 0 && leftMs === DEFAULT_WAIT_MS;
    const MaxQueryTimeMs = isServersDefault ? 0 : Math.max(1, Math.ceil(leftMs));
    try {
      const wait = { MinQueryIndex: this.#index, MaxQueryTimeMs };
      const answer = await this.#send(wait, this.#aborting.signal);
      const { Index } = answer.meta;
      // An unchanged index means that the query has timed out, which concerns only its owner. A
      // higher index is for the callers that have missed no change. A lower index is a change for
      // all callers, because a later check could not detect it.
      const isNotified = (caller: Caller): boolean =>
        Index === this.#index ? caller === owner : Index < this.#index || caller.isUpToDate;
      for (const caller of this.#callers) if (isNotified(caller)) this.#finish(caller, answer);
    } catch (error) {
      for (const caller of this.#callers) {
        if (caller.isUpToDate) this.#finish(caller, undefined, error);
      }
    }
    this.#isBlocking = false;
    this.#blockForNext();
  }

  #finish(caller: Caller, answer: Answer<object> | undefined, error?: unknown): void {
    this.#remove(caller);
    caller.answer = answer;
    caller.error = error;
    this.#options.scheduler.add(caller);
  }

  /**
   * Starts the next blocking query if a caller still waits, after the timeout of another caller has
   * ended the previous one.
   */
  #blockForNext(): void {
    if (this.#isBlocking) return;
    for (const caller of this.#callers) {
      if (!caller.isUpToDate || caller.isDue) continue;
      void this.#block(caller);
      return;
    }
  }

  #check(caller: Caller): void {
    if (!this.#callers.has(caller)) return;
    this.#unchecked.add(caller);
    if (this.#isChecking) return;
    this.#isChecking = true;
    void this.#checkAll();
  }

  async #checkAll(): Promise<void> {
    const { clock } = this.#options;
    while (this.#unchecked.size > 0) {
      // One check for all callers of this iteration of the event loop.
      await new Promise<void>((resolve) => clock.after(0, resolve));
      const callers = this.#unchecked;
      this.#unchecked = new Set();
      if (callers.size > 0) await this.#checkOnce(callers);
    }
    this.#isChecking = false;
  }

  async #checkOnce(callers: ReadonlySet<Caller>): Promise<void> {
    const remaining = (): Caller[] => [...callers].filter((caller) => this.#callers.has(caller));
    try {
      const answer = await this.#send(WATCH_CHECK, this.#aborting.signal);
      const isNewer = answer.meta.Index > this.#index;
      for (const caller of remaining()) {
        if (isNewer || caller.isDue) this.#finish(caller, answer);
        else caller.isUpToDate = true;
      }
    } catch (error) {
      for (const caller of remaining()) this.#finish(caller, undefined, error);
    }
    this.#blockForNext();
  }

  #remove(caller: Caller): void {
    if (!this.#callers.delete(caller)) return;
    this.#unchecked.delete(caller);
    if (this.#callers.size > 0) return;
    this.#onEmpty();
    this.#aborting.abort(NO_CALLERS);
  }
}
