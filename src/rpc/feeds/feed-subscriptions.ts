/**
 * The subscriptions of an agent: one for each service and token, at the server that the agent uses.
 * All tokens share the list of a service.
 */
import type { Steps } from "../../collections/index.ts";
import type { MemoryBudget } from "../../limits/index.ts";
import type { MsgpackReader } from "../../encoding/msgpack/index.ts";
import { hashableKeyOf, SizedCache, type Clock, type Scheduler } from "../../platform/index.ts";
import { outcomeOf } from "../call-failure.ts";
import type { PushSource } from "../connections/client-connection.ts";
import type { RpcPool } from "../connections/rpc-pool.ts";
import { isConsul, type RemoteServer } from "../known-server.ts";
import type { HealthServiceQuery } from "../methods/health.ts";
import { datacenterOr } from "../methods/query.ts";
import type { FeedArgs } from "../methods/server-hooks.ts";
import type { ServerList } from "../server-list.ts";
import { readFeedEvent } from "./deflated-events.ts";
import { applyFeedEvent, type FeedItem } from "./feed-events.ts";
import { Subscription, type FeedState } from "./subscription.ts";

/**
 * The time after a server has refused a subscription during which its queries are sent as ordinary
 * blocking queries.
 */
const REFUSED_MS = 30_000;
const REFUSALS_MAX = 4096;
/** The estimated memory of a subscription with its call, and of a service without its instances. */
const ENTRY_BYTES = 4096;

/** Selects the servers at which an agent subscribes. */
interface FeedServers {
  /** Returns undefined if this agent cannot subscribe in the datacenter at present. */
  serverIn(datacenter: string): RemoteServer | undefined;
  /** Called when the connection of a subscription has failed. */
  markFailed(datacenter: string, server: RemoteServer): void;
}

/**
 * Returns the choice of a client agent, which subscribes only in its own datacenter. Its server
 * would not forward a subscription.
 */
export const localFeedServers = (
  datacenter: string,
  servers: Pick<ServerList, "current" | "demote">,
): FeedServers => ({
  serverIn: (name) => (name === datacenter ? servers.current : undefined),
  markFailed: (_name, server) => servers.demote(server),
});

export interface FeedOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly memory: MemoryBudget;
  readonly config: Readonly<{ datacenter: string }>;
  readonly servers: FeedServers;
  readonly pool: Pick<RpcPool, "call">;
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

/** The feed that a query needs, and its token. */
export interface Topic {
  readonly subject: Omit<FeedArgs, "Index" | "Deflate"> & { readonly Datacenter: string };
  /** The key of the list of instances, which all tokens share. */
  readonly serviceKey: string;
  /** The key of the subscription. */
  readonly key: string;
}

export function topicOf(Connect: boolean, query: HealthServiceQuery, ownDatacenter: string): Topic {
  const { ServiceName, Token, IsRefresh = false } = query;
  const Datacenter = datacenterOr(query.Datacenter, ownDatacenter);
  const serviceKey = hashableKeyOf(JSON.stringify([Datacenter, Connect, ServiceName]));
  // The agent cache has its own subscriptions, so that servers can tell them from watchers.
  const key = hashableKeyOf(JSON.stringify([serviceKey, Token, IsRefresh]));
  const subject = { Datacenter, ServiceName, Connect, Token, ...(IsRefresh && { IsRefresh }) };
  return { subject, serviceKey, key };
}

export class FeedSubscriptions implements Disposable {
  readonly #options: FeedOptions;
  /** The running subscriptions, by service and token. */
  readonly #subscriptions = new Map<string, Subscription>();
  /**
   * The last known state of each service. Only subscriptions that a server has accepted count here,
   * so a caller without permissions evicts nothing.
   */
  readonly #services: SizedCache<Service>;
  readonly #refusals = new SizedCache<{ server: string; untilMs: number }>(REFUSALS_MAX);

  /** @param cache the share of the memory budget that holds the instances */
  constructor(options: FeedOptions, cache: "feeds" | "lookups") {
    this.#options = options;
    const maxBytes = options.memory.cache(cache, () => this.#services.clear());
    this.#services = new SizedCache(maxBytes, ({ subscriptions }) => {
      for (const subscription of subscriptions) subscription.stop("refused");
    });
    options.memory.sweeps.add(() => this.#sweep());
  }

  /** Forgets the services to which nobody subscribes any more, and old refusals. */
  *#sweep(): Steps {
    yield* this.#services.sweep(({ subscriptions }) => subscriptions.size > 0);
    yield* this.#refusals.sweep();
  }

  /** Returns the running subscription with the key of a topic. */
  find(key: string): Subscription | undefined {
    return this.#subscriptions.get(key);
  }

  [Symbol.dispose](): void {
    for (const subscription of this.#subscriptions.values()) subscription.stop("refused");
  }

  /**
   * Returns the subscription to a service's feed, and starts one if needed. Returns undefined if
   * the current server has no feed for this query.
   */
  subscribe({ subject, serviceKey, key }: Topic): Subscription | undefined {
    const { clock, servers, pool } = this.#options;
    const { Datacenter, Token } = subject;
    const server = servers.serverIn(Datacenter);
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
    const onPush = (from: MsgpackReader, source: PushSource): void => {
      const event = readFeedEvent(from);
      const items = applyFeedEvent(base.list.items, event);
      if (items === undefined) {
        // The event does not fit the known instances. Discard them, so that the next subscription
        // gets all instances. If this subscription has already started without any, give up
        // instead.
        const stale = this.#services.peek(serviceKey);
        if (stale !== undefined) stale.state = NO_STATE;
        return subscription.stop(base === NO_STATE ? "refused" : "interrupted");
      }
      base = this.#store(serviceKey, subscription, items, event.Index, 2 * (key + Token).length);
      subscription.update(base, event, source);
    };

    const Deflate = Datacenter !== this.#options.config.datacenter;
    const args = { ...subject, Index: base.index, Deflate };
    pool.call(server, "Health.Feed", args, { signal: subscription.signal, onPush }).then(
      () => subscription.stop(subscription.state === undefined ? "refused" : "ended"),
      (error: unknown) => {
        // A server without feeds replies with an error.
        if (outcomeOf(error) === undefined) return subscription.stop("refused");
        servers.markFailed(Datacenter, server);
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
