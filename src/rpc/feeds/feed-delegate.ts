/**
 * Answers a client agent's blocking queries for the instances of a service from the feed of that
 * service, without a request to a server. The agent selects by status, tags and filters itself. It
 * subscribes once for each token, because only the server knows in time when the permissions of a
 * token end. All tokens share one list.
 *
 * Whenever a feed cannot answer, the query goes to a server as a blocking query. So the server
 * still decides about all errors.
 */
import { RollcallError } from "../../errors/index.ts";
import type { MemoryBudget } from "../../limits/index.ts";
import { compileFilter } from "../../model/filter/index.ts";
import { CheckServiceNode } from "../../model/index.ts";
import type { MsgpackReader } from "../../msgpack/index.ts";
import {
  clientOfToken,
  hashableKeyOf,
  SizedCache,
  type Clock,
  type Job,
  type Random,
  type Scheduler,
} from "../../platform/index.ts";
import { outcomeOf } from "../call-failure.ts";
import { applyFeedEvent, feedEventCodec, type FeedItem } from "./feed-events.ts";
import { isConsul, type RemoteServer } from "../known-server.ts";
import { hasFeed, type HealthServiceQuery, type Instances } from "../methods/health.ts";
import type { Answer } from "../methods/query.ts";
import type { Delegate } from "../methods/table.ts";
import type { RpcPool } from "../connections/rpc-pool.ts";
import { selectInstances, selectsByContent } from "./select-instances.ts";
import type { ServerList } from "../server-list.ts";

/**
 * The shortest wait time of a query that uses a feed. With less, it could end before a new
 * subscription has its first event.
 */
const WAIT_MIN_MS = 1000;
/**
 * The largest fraction by which a timeout is extended at random, so that many queries do not end at
 * once. Servers use the same fraction.
 */
const JITTER_FRACTION = 1 / 16;
/** The time after its last query at which a subscription ends. */
const IDLE_MS = 30_000;
/**
 * The time after a server has refused a subscription during which its queries are sent as ordinary
 * blocking queries.
 */
const REFUSED_MS = 30_000;
const REFUSALS_MAX = 4096;
/** The estimated memory of a subscription with its call, and of a service without its instances. */
const ENTRY_BYTES = 4096;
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

export interface FeedDelegateOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly memory: MemoryBudget;
  readonly config: Readonly<{
    datacenter: string;
    defaultQueryTimeMs: number;
    maxQueryTimeMs: number;
  }>;
  readonly servers: Pick<ServerList, "current" | "demote">;
  readonly pool: Pick<RpcPool, "call">;
  /** The delegate that gets all calls that no feed answers. */
  readonly next: Delegate;
}

interface InstanceList {
  readonly items: readonly FeedItem[];
  /**
   * The results of queries on this list, by the arguments that select instances. Equal queries
   * share one object, and so its encoding.
   */
  readonly selections: Map<string, Instances>;
}
interface FeedState {
  readonly list: InstanceList;
  readonly index: number;
}
interface Service {
  /**
   * The instances after the latest event of any subscription to this service. The next subscription
   * resumes from here.
   */
  state: FeedState;
  /** The subscriptions that have received at least one event. */
  readonly subscriptions: Set<Subscription>;
}
const NO_STATE: FeedState = { list: { items: [], selections: new Map() }, index: 0 };

/**
 * The ways in which a subscription ends:
 *
 * - `interrupted`: another subscription can continue.
 * - `ended`: the server has ended it, for example after a restore. Its queries return at once, as
 *   blocking queries would.
 * - `refused`: as `ended`, but another subscription would have the same result for a while.
 */
type End = "interrupted" | "ended" | "refused";

export class FeedDelegate implements Delegate, Disposable {
  readonly #options: FeedDelegateOptions;
  /** The running subscriptions, by service and token. */
  readonly #subscriptions = new Map<string, Subscription>();
  /**
   * The last known state of each service. Only subscriptions that a server has accepted count here,
   * so a caller without permissions evicts nothing.
   */
  readonly #services: SizedCache<Service>;
  readonly #refusals = new SizedCache<{ server: string; untilMs: number }>(REFUSALS_MAX);

  constructor(options: FeedDelegateOptions) {
    this.#options = options;
    // The feeds use the memory that a server has for the cached results of its state store, because
    // a client agent has no state store.
    const maxBytes = options.memory.cache("results", () => this.#services.clear());
    this.#services = new SizedCache(maxBytes, ({ subscriptions }) => {
      for (const subscription of subscriptions) subscription.stop("refused");
    });
  }

  readonly call: Delegate["call"] = (method, args, options) => {
    const { config, next } = this.#options;
    const query = args as HealthServiceQuery;
    const waitMs = Math.min(
      query.MaxQueryTimeMs || config.defaultQueryTimeMs,
      config.maxQueryTimeMs,
    );
    const isWatch = query.MinQueryIndex > 0 && waitMs >= WAIT_MIN_MS;
    // A query from the web UI (`IsVisit`) gets no subscription, because `rollcall usage` would
    // count the subscription as a use of the service.
    return isWatch && !query.IsVisit && hasFeed(method, query, config.datacenter)
      ? this.#watch(method, query, waitMs, options)
      : next.call(method, args, options);
  };

  [Symbol.dispose](): void {
    for (const subscription of this.#subscriptions.values()) subscription.stop("refused");
  }

  async #watch(
    method: "Health.ServiceNodes" | "Health.ConnectNodes",
    args: HealthServiceQuery,
    waitMs: number,
    options: Parameters<Delegate["call"]>[2],
  ): Promise<Answer<Instances>> {
    const { clock, random, next } = this.#options;
    options?.signal?.throwIfAborted();
    const subscribe = () => this.#subscriptionOf(method === "Health.ConnectNodes", args);
    let subscription = subscribe();
    if (subscription === undefined) return next.call(method, args, options);

    const dueAt = clock.now() + waitMs;
    const deadline = dueAt + Math.floor(waitMs * random.float() * JITTER_FRACTION);
    let seenIndex = 0;
    while (subscription !== undefined) {
      const { state, end, hasFilterNote }: Subscription = subscription;
      const isDue = clock.now() >= dueAt;
      if (end !== undefined) {
        subscription = end === "interrupted" && !isDue ? subscribe() : undefined;
        continue;
      }
      if (state !== undefined) {
        // The next server is behind the previous one, or has restored a snapshot. Only a query can
        // tell which.
        if (state.index < seenIndex) break;
        seenIndex = state.index;
        subscription.usedAt = clock.now();
        const answer = answerOf(state, args, hasFilterNote);
        if (answer === undefined) break;
        if (seenIndex > args.MinQueryIndex || (isDue && seenIndex === args.MinQueryIndex)) {
          return answer;
        }
      }
      if (isDue) break;
      await subscription.wait(deadline - clock.now(), options?.signal);
    }

    // A query that has waited on a feed may have missed a restore, so it must not block again.
    const MaxQueryTimeMs = seenIndex > 0 ? 1 : Math.max(1, Math.ceil(dueAt - clock.now()));
    return next.call(method, { ...args, MaxQueryTimeMs }, options);
  }

  /**
   * Returns the subscription to a service's feed, and starts one if needed. Returns undefined if
   * the current server has no feed for this query.
   */
  #subscriptionOf(
    Connect: boolean,
    { ServiceName, Token }: HealthServiceQuery,
  ): Subscription | undefined {
    const { clock, servers, pool } = this.#options;
    const server = servers.current;
    const serviceKey = hashableKeyOf(`${Connect} ${ServiceName}`);
    const key = hashableKeyOf(JSON.stringify([serviceKey, Token]));
    const service = this.#services.get(serviceKey);
    const known = this.#subscriptions.get(key);
    if (server === undefined || known?.server.name === server.name) return known;

    // The agent has selected another server, for example to balance the load.
    known?.stop("interrupted");
    const refusal = this.#refusals.peek(key);
    const isRefused = refusal?.server === server.name && clock.now() < refusal.untilMs;
    if (isRefused || isConsul(server)) return undefined;

    const subscription = new Subscription(this.#options, server, Token, (end) => {
      this.#subscriptions.delete(key);
      this.#services.peek(serviceKey)?.subscriptions.delete(subscription);
      if (end === "refused") {
        this.#refusals.set(key, { server: server.name, untilMs: clock.now() + REFUSED_MS });
      }
    });
    this.#subscriptions.set(key, subscription);

    let base = service?.state ?? NO_STATE;
    const onPush = (from: MsgpackReader): void => {
      const event = feedEventCodec.read(from);
      const items = applyFeedEvent(base.list.items, event);
      if (items === undefined) {
        // The event does not fit the known instances. Discard them, so that the next subscription
        // gets all instances. If this subscription has already started without any, give up
        // instead.
        const stale = this.#services.peek(serviceKey);
        if (stale !== undefined) stale.state = NO_STATE;
        return subscription.stop(base === NO_STATE ? "refused" : "interrupted");
      }
      if (event.IsResumption) subscription.hasFilterNote = event.HasFilterNote;
      base = this.#store(serviceKey, subscription, items, event.Index, 2 * (key + Token).length);
      subscription.update(base);
    };

    const args = { ServiceName, Connect, Token, Index: base.index };
    pool.call(server, "Health.Feed", args, { signal: subscription.signal, onPush }).then(
      () => subscription.stop(subscription.state === undefined ? "refused" : "ended"),
      (error: unknown) => {
        // A server without feeds replies with an error.
        if (outcomeOf(error) === undefined) return subscription.stop("refused");
        servers.demote(server);
        subscription.stop(subscription.state === undefined ? "ended" : "interrupted");
      },
    );
    return subscription;
  }

  /**
   * Returns the new state of a subscription. Its list is the one of another subscription, if that
   * has the same instances.
   */
  #store(
    serviceKey: string,
    subscription: Subscription,
    items: readonly FeedItem[],
    index: number,
    keyBytes: number,
  ): FeedState {
    const service = this.#services.peek(serviceKey) ?? {
      state: NO_STATE,
      subscriptions: new Set(),
    };
    const { list } = service.state;
    const isSame =
      list !== NO_STATE.list &&
      list.items.length === items.length &&
      items.every(({ stamp }, at) => stamp === list.items[at]?.stamp);
    service.state = { list: isSame ? list : { items, selections: new Map() }, index };
    const { size } = service.subscriptions.add(subscription);
    const itemBytes = items.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    this.#services.set(serviceKey, service, itemBytes + (1 + size) * (ENTRY_BYTES + keyBytes));
    return service.state;
  }
}

/**
 * Builds the answer to a health query from the state of a feed. Returns undefined if the filter is
 * invalid or takes too long.
 */
function answerOf(
  { list: { items, selections }, index }: FeedState,
  args: HealthServiceQuery,
  hasFilterNote: boolean,
): Answer<Instances> | undefined {
  const { Status, ServiceTags, NodeMetaFilters, Filter } = args;
  const key = JSON.stringify({ Status, ServiceTags, NodeMetaFilters, Filter });
  let value = selections.get(key);
  if (value === undefined) {
    try {
      const instances = items.map(({ instance }) => instance);
      // A copy, because a part of a URL keeps the whole URL in memory.
      const copy = { ...args, ...(JSON.parse(key) as object) };
      value = selectInstances(instances, copy, compileFilter(Filter, CheckServiceNode));
    } catch (error) {
      if (error instanceof RollcallError) return undefined;
      throw error;
    }
    if (selections.size >= SELECTIONS_MAX) selections.clear();
    if (key.length <= SELECTION_MAX_CHARS) selections.set(key, value);
  }
  // The metadata always reports a known leader and no age, as Consul's agents do for the answers
  // from their subscriptions.
  const meta = { Index: index, KnownLeader: true, LastContactMs: 0 };
  const isNoted = hasFilterNote && selectsByContent(args);
  return { value, meta: isNoted ? { ...meta, IsFilteredByAcls: true } : meta };
}

/** One call of `Health.Feed`, and the queries that wait for its next event. */
class Subscription {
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
  readonly #options: FeedDelegateOptions;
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
    options: FeedDelegateOptions,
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
