/**
 * The feeds of a server: one blocking query for each service, whose result all subscribers share,
 * whatever their tokens. A feed is a stale read of this server's store, and so exists only while
 * the server is current. It outlasts an election, and then tells its subscribers how old it is.
 *
 * A feed never filters. It serves only tokens that may read all its instances, and checks that
 * again before each event. A caller without this permission creates no feed.
 */
import { runInPortions } from "../../collections/index.ts";
import { DNS_FEED_LIMITS, type MemoryBudget } from "../../limits/index.ts";
import { foldCase } from "../../model/index.ts";
import { clientOfToken, every, pause, type Job } from "../../platform/index.ts";
import {
  CURRENT_AGE_MAX_MS,
  DEFAULT_QUERY,
  deflateMessage,
  FEED_PAUSE_MAX_MS,
  FeedEncoder,
  type FeedArgs,
  type PushStream,
  type ServiceState,
} from "../../rpc/index.ts";
import { feedAccessOf, type FeedAccess } from "../access/index.ts";
import type { RecordChange, StoreObserver, Tables } from "../state/index.ts";
import { queryHandler } from "./blocking-query.ts";
import type { EndpointContext, HandlerContext } from "./handler.ts";
import { connectNodesQuery, serviceNodesQuery } from "./health.ts";
import { TimerBuckets } from "./timer-buckets.ts";

/**
 * The pause of a feed after an event, for each of its subscribers. The changes during the pause
 * become one event. A delivery takes less than a tenth of this time, so a service that changes all
 * the time gets only a small part of a core.
 */
const PAUSE_MS_PER_SUBSCRIBER = 1.25;
/**
 * The estimated memory of a feed with its blocking query, without its instances. A client can open
 * a feed for any name.
 */
const FEED_BYTES = 4096;
/** More instances are encoded in portions, before any subscriber needs them. */
const ENCODED_AT_ONCE_MAX = 4096;
/**
 * The interval at which the permissions of subscribers are checked again, because a token can
 * expire, and a reload can change the default policy, without any command.
 */
const ACCESS_CHECK_MS = 5000;
/**
 * The longest time between two checks of the state's age, which jumps when a server catches up, or
 * when a leader steps down.
 */
const AGE_CHECK_MS = 500;

/**
 * The reasons for which a subscription ends:
 *
 * - `refused`: the subscription has not begun, because the server is not current or the token lacks
 *   permissions.
 * - `reset`: the subscriber must not continue with its instances, because its permissions or the
 *   history of the service have changed.
 * - `unavailable`: this server no longer has the feed. Blocking queries can resume at its index.
 */
type FeedEnd = "refused" | "reset" | "unavailable";

interface FeedReceiver {
  /**
   * Reports whether the subscriber can take another event. It returns false if the previous event
   * is still unsent, and then calls `retry` later. Without this function, there is always room.
   */
  readonly hasRoom?: (retry: () => void) => boolean;
  /**
   * Called with each state of the service, at most once. States that passed while the receiver had
   * no room are skipped. An exception ends the subscription.
   */
  readonly send: (state: ServiceState, encoder: FeedEncoder, access: FeedAccess) => void;
  /** Reports whether `send` must be called, although the subscriber has the state already. */
  readonly needsEvent?: () => boolean;
}

type Subject = Omit<FeedArgs, "Index">;

interface Subscriber extends Job {
  readonly subject: Subject;
  readonly access: FeedAccess;
  /** The index of the last event that the subscriber was sent, or 0 before the first one. */
  sentIndex: number;
  readonly leave: (end: FeedEnd) => void;
}

interface Feed {
  readonly subscribers: Set<Subscriber>;
  readonly encoder: FeedEncoder;
  /** Ends the feed and all its subscriptions. */
  readonly end: (end: FeedEnd) => void;
  state: ServiceState | undefined;
  /**
   * The service names of the instances in `state`. They can differ from the feed's name in upper
   * and lower case, or be the names of proxies.
   */
  names: readonly string[];
  /**
   * Whether `state` may lack changes. A new subscriber can have them from another server already,
   * so it waits.
   */
  isPaused: boolean;
}

/** Makes this server learn of commits without delay, until the result is disposed. */
type RequestCommits = () => Disposable | undefined;

export class ServiceFeeds implements StoreObserver, Disposable {
  readonly #context: HandlerContext;
  readonly #memory: MemoryBudget;
  readonly #requestCommits: RequestCommits;
  readonly #feeds = new Map<string, Feed>();
  readonly #observation: Disposable;
  readonly #accessCheck: Job = {
    priority: "watch",
    kind: "permissions of subscribers",
    run: () => this.#checkAccess(),
  };
  /** The timer and the request for commits, while there are feeds. */
  #running: readonly (Disposable | undefined)[] = [];
  #isCurrent = false;
  /** Whether the state of this server was outdated at the last `#checkAge`. */
  #isOutdated = false;
  #ageTimer: Disposable | undefined;
  #dnsCount = 0;

  constructor(context: EndpointContext, memory: MemoryBudget, requestCommits: RequestCommits) {
    this.#context = { ...context, timeouts: new TimerBuckets(context.platform.clock) };
    this.#memory = memory;
    this.#requestCommits = requestCommits;
    this.#observation = context.store.observe(this);
  }

  /**
   * Records whether this server has caught up with the leader. A server that is behind ends all its
   * feeds.
   */
  setCurrent(isCurrent: boolean): void {
    this.#isCurrent = isCurrent;
    if (!isCurrent) this.#endAll("unavailable");
  }

  /**
   * Handles `Health.Feed`. A subscriber that does not read has one unsent event at most; its next
   * one has all later changes.
   */
  async push(args: FeedArgs, stream: PushStream | undefined, signal: AbortSignal): Promise<void> {
    const isHere = !args.Datacenter || args.Datacenter === this.#context.datacenter;
    if (stream === undefined || !isHere || (args.IsDns && !this.#hasRoomForDns())) return;

    let sentIndex: number | undefined;
    let isSentOutdated = false;
    const needsEvent = (): boolean => isSentOutdated !== this.#isOutdated;
    const send: FeedReceiver["send"] = (state, encoder, access) => {
      const ageMs = this.#isOutdated ? Math.ceil(this.#context.leadership.stateAgeMs()) : 0;
      let message: Uint8Array | undefined;
      if (sentIndex === state.index) message = encoder.ageOf(state, ageMs);
      else if (sentIndex !== undefined && !needsEvent()) {
        message = encoder.changeTo(state, sentIndex);
      }
      const hasFilterNote = access === "with filter note";
      message ??= encoder.resumptionOf(state, sentIndex ?? args.Index, hasFilterNote, ageMs);
      sentIndex = state.index;
      isSentOutdated = this.#isOutdated;
      stream.push(args.Deflate ? deflateMessage(message) : message);
    };
    const hasRoom = (retry: () => void): boolean => stream.hasRoom(retry);

    if (args.IsDns) this.#dnsCount += 1;
    try {
      await this.subscribe(args, { hasRoom, send, needsEvent }, signal);
    } finally {
      if (args.IsDns) this.#dnsCount -= 1;
    }
  }

  #hasRoomForDns(): boolean {
    const { subscriptions, poolPercent } = DNS_FEED_LIMITS;
    const hasRoom = (pool: "requests" | "replies"): boolean =>
      this.#memory.usedBytes(pool) < (poolPercent.value / 100) * this.#memory.poolBytes(pool);
    return this.#dnsCount < subscriptions.value && hasRoom("requests") && hasRoom("replies");
  }

  /**
   * Sends the instances of a service, and again after each change.
   *
   * @throws the signal's reason; an exception of the receiver
   */
  async subscribe(subject: Subject, receiver: FeedReceiver, signal: AbortSignal): Promise<FeedEnd> {
    const { scheduler } = this.#context.platform;
    signal.throwIfAborted();
    const access = this.#isCurrent ? this.#accessOf(subject, []) : undefined;
    if (access === undefined) return "refused";

    const feed = this.#feedOf(subject);
    return new Promise((resolve, reject) => {
      const remove = (): void => {
        scheduler.delete(subscriber);
        signal.removeEventListener("abort", abort);
        if (feed.subscribers.delete(subscriber) && feed.subscribers.size === 0) {
          feed.end("unavailable");
        }
      };
      const leave = (end: FeedEnd): void => {
        remove();
        resolve(end);
      };
      const fail = (error: unknown): void => {
        remove();
        reject(error);
      };
      const abort = (): void => fail(signal.reason);

      const wake = (): void => scheduler.add(subscriber);
      const run = (): void => {
        const { state } = feed;
        if (state === undefined) return;
        if (state.index === subscriber.sentIndex && !receiver.needsEvent?.()) return;
        if (!feed.subscribers.has(subscriber) || receiver.hasRoom?.(wake) === false) return;
        if (this.#accessOf(subject, feed.names) !== access) return leave("reset");
        subscriber.sentIndex = state.index;
        try {
          receiver.send(state, feed.encoder, access);
        } catch (error) {
          fail(error);
        }
      };

      const subscriber: Subscriber = {
        ...jobOf(subject),
        run,
        subject,
        access,
        sentIndex: 0,
        leave,
      };
      signal.addEventListener("abort", abort);
      feed.subscribers.add(subscriber);
      if (!feed.isPaused) wake();
    });
  }

  applied(tables: Tables, _index: number, changes: readonly RecordChange[]): boolean {
    if (this.#feeds.size === 0) return false;
    const { aclTokens, aclPolicies, aclRoles } = tables;
    const isOfAcls = ({ table }: RecordChange): boolean =>
      table === aclTokens || table === aclPolicies || table === aclRoles;
    // An agent answers from its instances until its subscription ends, so the check cannot wait for
    // the next event.
    if (changes.some(isOfAcls)) this.#context.platform.scheduler.add(this.#accessCheck);
    return false;
  }

  restored(): void {
    this.#endAll("reset");
  }

  [Symbol.dispose](): void {
    this.#observation[Symbol.dispose]();
    this.setCurrent(false);
  }

  #endAll(end: FeedEnd): void {
    for (const feed of this.#feeds.values()) feed.end(end);
  }

  /** Wakes the subscribers whenever the state of this server becomes outdated, or current again. */
  #checkAge(): void {
    const { clock, scheduler } = this.#context.platform;
    const leftMs = Math.ceil(CURRENT_AGE_MAX_MS - this.#context.leadership.stateAgeMs());
    const isOutdated = leftMs <= 0;
    const delayMs = isOutdated ? AGE_CHECK_MS : Math.min(leftMs, AGE_CHECK_MS);
    this.#ageTimer = clock.after(delayMs, () => this.#checkAge());
    if (isOutdated === this.#isOutdated) return;

    this.#isOutdated = isOutdated;
    for (const { subscribers } of this.#feeds.values()) {
      for (const one of subscribers) if (one.sentIndex > 0) scheduler.add(one);
    }
  }

  #checkAccess(): void {
    for (const { subscribers, names } of this.#feeds.values()) {
      for (const { subject, access, leave } of subscribers) {
        if (this.#accessOf(subject, names) !== access) leave("reset");
      }
    }
  }

  #accessOf({ Token, ServiceName }: Subject, names: readonly string[]): FeedAccess | undefined {
    const { acl } = this.#context;
    if (acl === undefined) return "plain";
    const caller = acl.tokens.find(Token);
    return caller && feedAccessOf(caller, ServiceName, names);
  }

  #feedOf(subject: Subject): Feed {
    const key = `${subject.Connect} ${foldCase(subject.ServiceName)}`;
    const known = this.#feeds.get(key);
    if (known !== undefined) return known;
    if (this.#feeds.size === 0) {
      const { clock, scheduler } = this.#context.platform;
      const timer = every(clock, ACCESS_CHECK_MS, () => scheduler.add(this.#accessCheck));
      this.#running = [timer, this.#requestCommits()];
      this.#checkAge();
    }
    const ending = new AbortController();
    const end = (reason: FeedEnd): void => {
      if (ending.signal.aborted) return;
      ending.abort(reason);
      account[Symbol.dispose]();
      this.#feeds.delete(key);
      if (this.#feeds.size === 0) {
        for (const part of [...this.#running, this.#ageTimer]) part?.[Symbol.dispose]();
      }
      for (const { leave } of feed.subscribers) leave(reason);
    };
    const account = this.#memory.open("replies", "feeds", () => end("unavailable"));
    const encoder = new FeedEncoder((sizeBytes) => {
      if (account.resize(FEED_BYTES + sizeBytes)) return;
      end("unavailable");
      throw account.exceeded();
    });
    const subscribers = new Set<Subscriber>();
    const feed: Feed = { subscribers, encoder, end, state: undefined, names: [], isPaused: true };
    this.#feeds.set(key, feed);
    // The blocking queries of the subscribers report an error, such as a result that is too large.
    this.#follow(feed, subject, ending.signal).catch(() => end("unavailable"));
    return feed;
  }

  async #follow(feed: Feed, subject: Subject, signal: AbortSignal): Promise<void> {
    const { clock, scheduler } = this.#context.platform;
    const queryOf = subject.Connect ? connectNodesQuery : serviceNodesQuery;
    const args = { ...ALL_INSTANCES, ServiceName: subject.ServiceName };
    const query = queryOf(args, undefined, this.#context.store);
    const handle = queryHandler(() => query);
    const read = (MinQueryIndex: number) =>
      handle(this.#context, { ...args, MinQueryIndex }, signal);
    while (!signal.aborted) {
      const previous = feed.state?.index ?? 0;
      // A blocking query would not notice that the index has decreased during the pause.
      let answer = await read(0);
      if (answer.meta.Index === previous) {
        feed.isPaused = false;
        for (const one of feed.subscribers) if (one.sentIndex === 0) scheduler.add(one);
        answer = await read(previous);
      }
      const { Index: index } = answer.meta;
      if (index < previous) return feed.end("reset");
      if (index === previous) continue;
      const instances = answer.value.Nodes;
      if (instances.length > ENCODED_AT_ONCE_MAX) {
        feed.isPaused = true;
        const steps = feed.encoder.advanceTo({ instances, index });
        await runInPortions(steps, () => scheduler.wait("watch", "large feeds", signal));
      }
      feed.state = { instances, index };
      feed.names = [...new Set(instances.map(({ Service }) => Service.Service))];
      feed.isPaused = true;
      for (const subscriber of feed.subscribers) scheduler.add(subscriber);
      // Wait until the jobs of the subscribers have run, before reading the next state. So an
      // overloaded server sends fewer events, and all subscribers still share each event.
      await new Promise<void>((run) => scheduler.add({ ...jobOf(subject), run }));
      const pauseMs = Math.min(FEED_PAUSE_MAX_MS, PAUSE_MS_PER_SUBSCRIBER * feed.subscribers.size);
      await pause(clock, pauseMs, signal);
    }
  }
}

const ALL_INSTANCES = {
  ...DEFAULT_QUERY,
  ServiceTags: [],
  NodeMetaFilters: {},
  Status: "any",
} as const;

/**
 * Returns the scheduler fields for the jobs of a service's feed. Each service counts as one client,
 * so the services share the time for feeds equally.
 */
const jobOf = ({ ServiceName }: Subject) =>
  ({ priority: "watch", kind: "feeds", client: clientOfToken(foldCase(ServiceName)) }) as const;
