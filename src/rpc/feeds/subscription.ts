/** The subscription of an agent to one feed with one token, and the queries that wait for it. */
import { RollcallError } from "../../errors/index.ts";
import { compileFilter } from "../../model/filter/index.ts";
import { CheckServiceNode } from "../../model/index.ts";
import { clientOfToken, type Clock, type Job, type Scheduler } from "../../platform/index.ts";
import type { PushSource } from "../connections/client-connection.ts";
import type { RemoteServer } from "../known-server.ts";
import type { HealthServiceQuery, Instances } from "../methods/health.ts";
import type { Answer } from "../methods/query.ts";
import type { FeedEvent, FeedItem } from "./feed-events.ts";
import { selectInstances, selectsByContent } from "./select-instances.ts";

/** The time after its last query at which a subscription ends. */
const IDLE_MS = 30_000;
/**
 * The same time for a service without instances. It is short, because `rollcall status` takes each
 * subscription to a lost service as a sign that a client still needs that service.
 */
const EMPTY_IDLE_MS = 500;
/** The age below which an answer needs no further sign that the server is alive. */
const RECENT_MS = 1000;
/** The time for which answers wait for such a sign. */
const PROBE_MS = 500;
/**
 * The largest number of cached selections from one list of instances. The watchers of a service
 * usually have few different queries.
 */
const SELECTIONS_MAX = 16;
/**
 * The length of the longest key of a cached selection. A selection keeps the arguments of its query
 * in memory, so one with longer arguments is not cached.
 */
const SELECTION_MAX_CHARS = 512;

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
  /** Called after each event. */
  onEvent: ((event: FeedEvent) => void) | undefined;
  /**
   * When a query last used this subscription, which ends `IDLE_MS` later. The waiters alone do not
   * show that, because a query with an old index is answered without waiting.
   */
  usedAt = 0;
  readonly #options: SubscriptionOptions;
  readonly #client: string;
  readonly #startedAt: number;
  readonly #onEnd: (end: End) => void;
  readonly #aborting = new AbortController();
  /**
   * The blocking queries that wait for the next state. They are jobs of the scheduler, because one
   * event can answer thousands of them.
   */
  readonly #waiters = new Set<Job>();
  /** The waiters that have come during a probe. Its end does not concern the earlier ones. */
  readonly #probeWaiters = new Set<Job>();
  #idleTimer: Disposable | undefined;
  #hasFilterNote = false;
  #source: PushSource | undefined;
  /** When the state of the server was last current. Infinity unless it is outdated. */
  #currentAt = Infinity;
  /** When the server got a ping, if it has been silent since. */
  #probedAt: number | undefined;

  constructor(
    options: SubscriptionOptions,
    server: RemoteServer,
    token: string,
    onEnd: (end: End) => void,
  ) {
    this.#options = options;
    this.server = server;
    this.#client = clientOfToken(token);
    this.#startedAt = options.clock.now();
    this.#onEnd = onEnd;
  }

  get signal(): AbortSignal {
    return this.#aborting.signal;
  }

  /** Whether the server has reported that it lacks a leader, or does not keep up with it. */
  get isOutdated(): boolean {
    return this.#currentAt < Infinity;
  }

  /**
   * Returns whether all events that the server sent more than `delayMs` ago have arrived. After
   * half of that time it pings the server, so that the result stays true for frequent callers.
   *
   * An event counts as sent once the connection has taken it. While it waits behind a large reply,
   * the answer to a ping can overtake it.
   */
  confirmDelay(delayMs: number): boolean {
    if (this.#source === undefined) return false;
    // No event can have been in transit for longer than its subscription has existed.
    const ageMs = this.#options.clock.now() - this.#startedAt;
    const delayMaxMs = Math.min(this.#source.delayMaxMs, ageMs);
    if (delayMaxMs > delayMs / 2) this.#source.probe();
    return delayMaxMs <= delayMs;
  }

  update(state: FeedState, event: FeedEvent, source: PushSource): void {
    const { IsResumption, HasFilterNote, HasAge, AgeMs } = event;
    this.state = state;
    this.#source = source;
    if (IsResumption) this.#hasFilterNote = HasFilterNote;
    if (HasAge) this.#currentAt = AgeMs > 0 ? this.#options.clock.now() - AgeMs : Infinity;
    this.#wakeWaiters();
    this.onEvent?.(event);
    if (state.list.items.length === 0 && this.#waiters.size === 0) this.#stopWhenIdle();
  }

  /**
   * Builds the answer to a health query. Its age is the silence of the server, or the age of the
   * server's state if that is outdated.
   *
   * @returns undefined before the first event, and if the filter is invalid or takes too long
   */
  answer(args: HealthServiceQuery, key = selectionKeyOf(args)): Answer<Instances> | undefined {
    const { state } = this;
    if (state === undefined || this.#source === undefined) return undefined;
    const value = state.list.selections.get(key) ?? select(state.list, args, key);
    if (value === undefined) return undefined;

    const ageMs = Math.max(this.#source.silenceMs, this.#options.clock.now() - this.#currentAt);
    // In a healthy cluster, only stale queries report an age.
    const LastContactMs = args.Consistency === "stale" || ageMs >= RECENT_MS ? ageMs : 0;
    // A feed always reports a known leader, as the subscriptions of Consul's agents do.
    const meta = { Index: state.index, KnownLeader: true, LastContactMs };
    const isNoted = this.#hasFilterNote && selectsByContent(args);
    return { value, meta: isNoted ? { ...meta, IsFilteredByAcls: true } : meta };
  }

  /**
   * Pings a silent server, whose response then ends the next `wait`. An idle connection is silent
   * for seconds, so without the ping, the answers of a healthy server would look outdated.
   *
   * @returns the milliseconds for which an answer should wait; 0 if it should not
   */
  probeIfSilent(): number {
    if (this.#source === undefined || this.#source.silenceMs < RECENT_MS) return 0;
    const now = this.#options.clock.now();
    if (this.#probedAt === undefined) {
      this.#probedAt = now;
      this.#source.probe(() => {
        this.#probedAt = undefined;
        for (const waiter of this.#probeWaiters) this.#options.scheduler.add(waiter);
      });
    }
    return Math.max(0, Math.ceil(this.#probedAt + PROBE_MS - now));
  }

  #wakeWaiters(): void {
    for (const waiter of this.#waiters) this.#options.scheduler.add(waiter);
  }

  stop(end: End): void {
    if (this.end !== undefined) return;
    this.end = end;
    this.#idleTimer?.[Symbol.dispose]();
    this.#onEnd(end);
    this.#aborting.abort(NOT_NEEDED);
    this.#wakeWaiters();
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
        this.#probeWaiters.delete(waiter);
        this.usedAt = clock.now();
        if (this.#waiters.size === 0) this.#stopWhenIdle();
        if (signal?.aborted === true) reject(signal.reason);
        else resolve();
      };
      const client = this.#client;
      const waiter: Job = { priority: "watch", kind: "blocking queries", client, run };
      const timer = clock.after(waitMs, () => scheduler.add(waiter));
      this.#waiters.add(waiter);
      if (this.#probedAt !== undefined) this.#probeWaiters.add(waiter);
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
    const idleMs = this.state?.list.items.length === 0 ? EMPTY_IDLE_MS : IDLE_MS;
    const leftMs = Math.ceil(this.usedAt + idleMs - clock.now());
    this.#idleTimer?.[Symbol.dispose]();
    if (this.state === undefined || leftMs <= 0) this.stop("ended");
    if (this.end === undefined) this.#idleTimer = clock.after(leftMs, () => this.#stopWhenIdle());
  }
}

/** Returns the arguments that select instances from a list, as JSON. */
export function selectionKeyOf(args: HealthServiceQuery): string {
  const { Status, ServiceTags, NodeMetaFilters, Filter, IsExplained } = args;
  return JSON.stringify({ Status, ServiceTags, NodeMetaFilters, Filter, IsExplained });
}

/** Selects instances, and caches the result. Returns undefined if the filter fails. */
function select(
  { items, selections }: InstanceList,
  args: HealthServiceQuery,
  key: string,
): Instances | undefined {
  try {
    const instances = items.map(({ instance }) => instance);
    // A copy, because a part of a URL keeps the whole URL in memory.
    const copy = { ...args, ...(JSON.parse(key) as object) };
    const value = selectInstances(instances, copy, compileFilter(args.Filter, CheckServiceNode));
    if (selections.size >= SELECTIONS_MAX) selections.clear();
    if (key.length <= SELECTION_MAX_CHARS) selections.set(key, value);
    return value;
  } catch (error) {
    if (error instanceof RollcallError) return undefined;
    throw error;
  }
}
