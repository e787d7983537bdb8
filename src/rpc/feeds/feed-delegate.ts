/**
 * Answers blocking queries for the instances of a service from the feed of that service, without a
 * request to a server. A client agent does so for its own datacenter, and a server for the others.
 *
 * The agent selects by status, tags and filters itself. It subscribes once for each token, because
 * only the server that owns the data knows in time when the permissions of a token end. All tokens
 * share one list.
 *
 * Whenever a feed cannot answer, the query goes to a server as a blocking query. So the server
 * still decides about all errors.
 */
import type { Random } from "../../platform/index.ts";
import { hasFeed, type HealthServiceQuery, type Instances } from "../methods/health.ts";
import { isWatch, type Answer } from "../methods/query.ts";
import type { Delegate } from "../methods/table.ts";
import { FeedSubscriptions, topicOf, type FeedOptions, type Topic } from "./feed-subscriptions.ts";
import type { FeedState, Subscription } from "./subscription.ts";

/**
 * The shortest wait time of a query that uses a feed. With less, it could end before a new
 * subscription has its first event.
 */
const WAIT_MIN_MS = 1000;
/**
 * The time in which a feed must reach the index of a query. A client can have its index from a
 * server that is slightly ahead of the feed.
 */
const CATCH_UP_MS = 1000;
/**
 * The largest fraction by which a timeout is extended at random, so that many queries do not end at
 * once. Servers use the same fraction.
 */
const JITTER_FRACTION = 1 / 16;

export interface FeedDelegateOptions extends FeedOptions {
  readonly random: Random;
  readonly config: Readonly<{
    datacenter: string;
    defaultQueryTimeMs: number;
    maxQueryTimeMs: number;
  }>;
  /** The delegate that gets all calls that no feed answers. */
  readonly next: Delegate;
}

export class FeedDelegate implements Delegate, Disposable {
  readonly #options: FeedDelegateOptions;
  readonly #subscriptions: FeedSubscriptions;
  /**
   * An index for which a query has waited in vain, while a feed had this state. Other services
   * raise the index of a service's proxies without an event. If each higher index waited too, it
   * would be outdated by then, and the server would return all instances every second.
   */
  readonly #missedIndexes = new WeakMap<FeedState, number>();

  constructor(options: FeedDelegateOptions) {
    this.#options = options;
    this.#subscriptions = new FeedSubscriptions(options, "feeds");
  }

  readonly call: Delegate["call"] = (method, args, options) => {
    const { config, next } = this.#options;
    const query = args as HealthServiceQuery;
    // A query from the web UI (`IsVisit`) gets no subscription, because `rollcall usage` would
    // count the subscription as a use of the service.
    if (!isWatch(query) || query.IsVisit || !hasFeed(method, query)) {
      return next.call(method, args, options);
    }
    const waitMs = Math.min(
      query.MaxQueryTimeMs || config.defaultQueryTimeMs,
      config.maxQueryTimeMs,
    );
    const topic = topicOf(method === "Health.ConnectNodes", query, config.datacenter);
    const maySubscribe = query.MinQueryIndex > 0 && waitMs >= WAIT_MIN_MS;
    return maySubscribe || this.#hasRemoteState(topic)
      ? this.#watch(method, query, topic, waitMs, options)
      : next.call(method, query, options);
  };

  [Symbol.dispose](): void {
    this.#subscriptions[Symbol.dispose]();
  }

  /**
   * Reports whether a running subscription has the instances of another datacenter. It then also
   * answers short waits, and the checks that client agents send for their shared queries
   * (`WATCH_CHECK`). Otherwise, each such check would fetch all instances over the link.
   */
  #hasRemoteState({ subject: { Datacenter }, key }: Topic): boolean {
    const { config, servers } = this.#options;
    const known = this.#subscriptions.find(key);
    if (Datacenter === config.datacenter || known?.state === undefined) return false;
    return known.server.name === servers.serverIn(Datacenter)?.name;
  }

  async #watch(
    method: "Health.ServiceNodes" | "Health.ConnectNodes",
    args: HealthServiceQuery,
    topic: Topic,
    waitMs: number,
    options: Parameters<Delegate["call"]>[2],
  ): Promise<Answer<Instances>> {
    const { clock, random, next } = this.#options;
    options?.signal?.throwIfAborted();
    const subscribe = () => this.#subscriptions.subscribe(topic);
    let subscription = subscribe();
    if (subscription === undefined) return next.call(method, args, options);

    const dueAt = clock.now() + waitMs;
    const deadline = dueAt + Math.floor(waitMs * random.float() * JITTER_FRACTION);
    const caughtUpAt = Math.min(clock.now() + CATCH_UP_MS, deadline);
    const block = (): Promise<Answer<Instances>> => {
      const MaxQueryTimeMs = Math.max(1, Math.ceil(dueAt - clock.now()));
      return next.call(method, { ...args, MaxQueryTimeMs }, options);
    };
    let seenIndex = 0;
    let hasProbed = false;
    while (subscription !== undefined) {
      const { state, end }: Subscription = subscription;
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
        const answer = subscription.answer(args);
        if (answer === undefined) break;
        if (seenIndex > args.MinQueryIndex || (isDue && seenIndex === args.MinQueryIndex)) {
          const probeMs = hasProbed ? 0 : subscription.probeIfSilent();
          if (probeMs === 0) return answer;
          hasProbed = true;
          await subscription.wait(probeMs, options?.signal);
          continue;
        }
      }
      if (isDue) break;

      // An index that a current feed does not reach may be from before a restore. Only a server can
      // tell, so the query waits there.
      const isAhead =
        state !== undefined && seenIndex < args.MinQueryIndex && !subscription.isOutdated;
      if (isAhead) {
        if (args.MinQueryIndex > (this.#missedIndexes.get(state) ?? Infinity)) return block();
        if (clock.now() >= caughtUpAt) {
          this.#missedIndexes.set(state, args.MinQueryIndex);
          return block();
        }
      }
      await subscription.wait((isAhead ? caughtUpAt : deadline) - clock.now(), options?.signal);
    }

    // A query that has waited on a feed may have missed a restore, so it must not block again.
    return seenIndex > 0 ? next.call(method, { ...args, MaxQueryTimeMs: 1 }, options) : block();
  }
}
