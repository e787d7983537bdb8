/**
 * Subscribe: Consul's agents use it instead of blocking queries for the instances of a service. It
 * is a view of `Health.ServiceNodes`, whose rules decide about access, stale reads and other
 * datacenters. Those are called by RPC, so they can run any version. A subscriber shares the feed
 * of the service with Rollcall's agents, as long as this server has one for its token.
 */
import { runInPortions } from "../../collections/index.ts";
import { RollcallError } from "../../errors/index.ts";
import { GrpcError } from "../../grpc/index.ts";
import { ANONYMOUS_SECRET, foldCase, requireLocalScope } from "../../model/index.ts";
import { clientOfToken, SerialQueue, type Clock, type Scheduler } from "../../platform/index.ts";
import {
  DEFAULT_QUERY,
  hasFeed,
  toPeer,
  type Delegate,
  type HealthServiceQuery,
  type ServiceState,
} from "../../rpc/index.ts";
import type { ServiceFeeds } from "../endpoints/index.ts";
import type { RecordChange, Store, StoreObserver, Tables } from "../state/index.ts";
import { newSnapshotToFollow, snapshotOf } from "./health-events.ts";
import { HealthFeed, RESET, sendChanges, type Sender } from "./health-feed.ts";
import type { Subscription } from "./subscribe-proto.ts";

/**
 * The query that serves each topic, by the topic's number. Consul subscribes to its other topics
 * only within a server.
 */
const METHODS = new Map([
  [1, "Health.ServiceNodes"],
  [2, "Health.ConnectNodes"],
] as const);

/** The snapshot of more instances is encoded in portions. This number takes about 80 ms. */
const ENCODED_AT_ONCE_MAX = 4096;

export interface SubscriptionsOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly store: Store;
  readonly delegate: Delegate;
  readonly feeds: Pick<ServiceFeeds, "subscribe">;
  readonly config: { readonly datacenter: string };
}

export class Subscriptions implements StoreObserver {
  readonly #options: SubscriptionsOptions;
  /** The running feeds, by the secret of their token and then by their query. */
  readonly #feeds = new Map<string, Map<string, HealthFeed>>();
  readonly #largeSnapshots = new SerialQueue();

  constructor(options: SubscriptionsOptions) {
    this.#options = options;
  }

  /** Sends events until the signal aborts, or an error ends the subscription. */
  async subscribe(request: Subscription, call: Sender, signal: AbortSignal): Promise<never> {
    const { clock, scheduler, delegate, config } = this.#options;
    const method = METHODS.get(request.Topic as 1 | 2);
    if (method === undefined) {
      throw new GrpcError("unimplemented", `topic ${request.Topic} is not supported`);
    }

    const args = queryOf(request);
    const read = async (MinQueryIndex: number, signal: AbortSignal): Promise<ServiceState> => {
      const { value, meta } = await delegate.call(method, { ...args, MinQueryIndex }, { signal });
      return { instances: value.Nodes, index: meta.Index };
    };
    // A token can be deleted during its subscription without a command in this store, for example
    // in another datacenter. Consul's agents keep their instances after any error but a reset, and
    // would still serve them to that token. So only the first query reports the refusal itself.
    const query: typeof read = (index, signal) =>
      read(index, signal).catch((error: unknown) => {
        throw error instanceof RollcallError && error.status === 403 ? RESET : error;
      });

    // Each subscriber is authorized, and counts in the rate limit.
    let state = await read(0, signal);
    signal.throwIfAborted();
    if (request.Index !== 0) call.send(newSnapshotToFollow());

    let sent: ServiceState | undefined;
    if (state.instances.length > ENCODED_AT_ONCE_MAX) {
      sent = await this.#sendLargeSnapshot(call, state, signal);
      // The instances and the permissions can have changed meanwhile.
      state = await query(0, signal);
      signal.throwIfAborted();
    }

    const isHere = args.Datacenter === "" || args.Datacenter === config.datacenter;
    if (isHere && hasFeed(method, args)) {
      const subject = { ...args, Connect: method === "Health.ConnectNodes" };
      const send = (next: ServiceState): void => void (sent = sendChanges(call, sent, next));
      const end = await this.#options.feeds.subscribe(subject, { send }, signal);
      if (end !== "refused") {
        if (end === "reset" && sent !== undefined) throw RESET;
        state = await query(0, signal);
      }
      signal.throwIfAborted();
    }

    const secret = args.Token || ANONYMOUS_SECRET;
    // Spellings of a name that differ only in case share a feed, so that they do not each keep a
    // copy of the instances. An empty result keeps its spelling, because a token can be denied some
    // spellings and not others.
    const name = state.instances.length === 0 ? args.ServiceName : foldCase(args.ServiceName);
    const key = JSON.stringify([method, args.Datacenter, args.PeerName, name]);
    const feeds = this.#feeds.get(secret) ?? new Map<string, HealthFeed>();
    const onEnd = (): void => {
      feeds.delete(key);
      if (feeds.size === 0) this.#feeds.delete(secret);
    };
    const client = clientOfToken(args.Token);
    const feed =
      feeds.get(key) ?? new HealthFeed({ clock, scheduler, client, query, onEnd }, state);
    this.#feeds.set(secret, feeds.set(key, feed));
    return feed.serve(call, state, signal, sent);
  }

  /** Encodes one snapshot at a time, in portions. Returns the state that it has sent. */
  #sendLargeSnapshot(
    call: Sender,
    state: ServiceState,
    signal: AbortSignal,
  ): Promise<ServiceState> {
    const pause = () => this.#options.scheduler.wait("watch", "large feeds", signal);
    return this.#largeSnapshots.run(async () => {
      await pause();
      call.send(await runInPortions(snapshotOf(state), pause));
      return state;
    });
  }

  /** Resets the subscriptions whose permissions a command has changed. */
  applied(tables: Tables, _index: number, changes: readonly RecordChange[]): boolean {
    let ids: Set<string> | undefined;
    for (const { table, key, previous } of changes) {
      if (table === tables.aclTokens) this.#reset(key);
      const isLinkable = table === tables.aclPolicies || table === tables.aclRoles;
      if (isLinkable && previous !== undefined) (ids ??= new Set()).add(key);
    }
    if (ids === undefined) return false;
    const { acl } = this.#options.store.view();
    for (const secret of this.#feeds.keys()) {
      if (acl.linksOfToken(secret).some((id) => ids.has(id))) this.#reset(secret);
    }
    return false;
  }

  restored(): void {
    for (const secret of this.#feeds.keys()) this.#reset(secret);
  }

  #reset(secret: string): void {
    for (const feed of this.#feeds.get(secret)?.values() ?? []) feed.end(RESET);
  }
}

function queryOf(request: Subscription): HealthServiceQuery {
  const { Key, Namespace, Partition, PeerName } = request.NamedSubject ?? request;
  if (Key === "") throw new GrpcError("invalidArgument", "the name of a service is required");
  requireLocalScope({ Namespace, Partition });
  return {
    ...DEFAULT_QUERY,
    Datacenter: request.Datacenter,
    Token: request.Token,
    Consistency: "stale",
    ServiceName: Key,
    ServiceTags: [],
    NodeMetaFilters: {},
    Status: "any",
    ...toPeer(PeerName),
  };
}
