/** The subscription of an agent to one feed with one token, and the queries that wait for it. */
import { RollcallError } from "../../errors/index.ts";
import { clientOfToken, type Clock, type Job, type Scheduler } from "../../platform/index.ts";
import type { RemoteServer } from "../known-server.ts";
import type { Instances } from "../methods/health.ts";
import type { FeedItem } from "./feed-events.ts";

/** The time after its last query at which a subscription ends. */
const IDLE_MS = 30_000;

/**
 * The reason with which an unused subscription is aborted. Without a given reason, `abort` would
 * create an error with its stack.
 */
const NOT_NEEDED = new RollcallError("request/aborted");

interface InstanceList {
  readonly items: readonly FeedItem[];
  /**
   * The results of queries on this list, by the arguments that select instances. Equal queries
   * share one object, and so its encoding.
   */
  readonly selections: Map<string, Instances>;
}
export interface FeedState {
  readonly list: InstanceList;
  readonly index: number;
}

/**
 * The ways in which a subscription ends:
 *
 * - `interrupted`: another subscription can continue.
 * - `ended`: the server has ended it, for example after a restore. Its queries return at once, as
 *   blocking queries would.
 * - `refused`: as `ended`, but another subscription would have the same result for a while.
 */
type End = "interrupted" | "ended" | "refused";

interface SubscriptionOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
}

/** One call of `Health.Feed`, and the queries that wait for its next event. */
export class Subscription {
  readonly server: RemoteServer;
  /** The instances after the latest event. Undefined until the first event. */
  state: FeedState | undefined;
  end: End | undefined;
  hasFilterNote = false;
  /**
   * When a query last used this subscription, which ends `IDLE_MS` later. The waiters alone do not
   * show that, because a query with an old index is answered without waiting.
   */
  usedAt = 0;
  readonly #options: SubscriptionOptions;
  readonly #client: string;
  readonly #onEnd: (end: End) => void;
  readonly #aborting = new AbortController();
  /**
   * The blocking queries that wait for the next state. They are jobs of the scheduler, because one
   * event can answer thousands of them.
   */
  readonly #waiters = new Set<Job>();
  #idleTimer: Disposable | undefined;

  constructor(
    options: SubscriptionOptions,
    server: RemoteServer,
    token: string,
    onEnd: (end: End) => void,
  ) {
    this.#options = options;
    this.server = server;
    this.#client = clientOfToken(token);
    this.#onEnd = onEnd;
  }

  get signal(): AbortSignal {
    return this.#aborting.signal;
  }

  update(state: FeedState): void {
    this.state = state;
    for (const waiter of this.#waiters) this.#options.scheduler.add(waiter);
  }

  stop(end: End): void {
    if (this.end !== undefined) return;
    this.end = end;
    this.#idleTimer?.[Symbol.dispose]();
    this.#onEnd(end);
    this.#aborting.abort(NOT_NEEDED);
    for (const waiter of this.#waiters) this.#options.scheduler.add(waiter);
  }

  /**
   * Resolves after the next event, at the end of the subscription, or after `waitMs`.
   *
   * @throws the signal's reason
   */
  wait(waitMs: number, signal: AbortSignal | undefined): Promise<void> {
    const { clock, scheduler } = this.#options;
    this.#idleTimer?.[Symbol.dispose]();
    return new Promise((resolve, reject) => {
      const run = (): void => {
        timer[Symbol.dispose]();
        scheduler.delete(waiter);
        signal?.removeEventListener("abort", run);
        this.#waiters.delete(waiter);
        this.usedAt = clock.now();
        if (this.#waiters.size === 0) this.#stopWhenIdle();
        if (signal?.aborted === true) reject(signal.reason);
        else resolve();
      };
      const client = this.#client;
      const waiter: Job = { priority: "watch", kind: "blocking queries", client, run };
      const timer = clock.after(waitMs, () => scheduler.add(waiter));
      this.#waiters.add(waiter);
      signal?.addEventListener("abort", run);
      if (signal?.aborted === true) run();
    });
  }

  /**
   * Stops the subscription once no query has used it for `IDLE_MS`. Before its first event it stops
   * at once, because only the waiting queries account for its memory then.
   */
  #stopWhenIdle(): void {
    const { clock } = this.#options;
    const leftMs = Math.ceil(this.usedAt + IDLE_MS - clock.now());
    if (this.state === undefined || leftMs <= 0) this.stop("ended");
    if (this.end === undefined) this.#idleTimer = clock.after(leftMs, () => this.#stopWhenIdle());
  }
}
