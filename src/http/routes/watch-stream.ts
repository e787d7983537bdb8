/**
 * Shared watches of `/v1/watch`. All subscribers of the same read share one blocking query, and
 * each change is computed and encoded once. The query goes through the delegate, so watches work on
 * client agents too.
 */
import { filterInSteps, runInPortions, runSteps, type Steps } from "../../collections/index.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import type { Account, MemoryBudget } from "../../limits/index.ts";
import { backoffMs, pause, type Clock, type Random, type Scheduler } from "../../platform/index.ts";
import { BACKLOG_MAX_BYTES, type StreamSink } from "../response.ts";
import { WatchEvent, type Items, type WatchFormat } from "./watch-event.ts";

export const HEARTBEAT_MS = 15_000;
/** First delay after a failed query. It doubles with each failure, with a jitter of 50 %. */
const RETRY_MS = 500;
/**
 * Up to this size, the event with all items is encoded when a subscriber needs it. A larger one
 * would then block the event loop, so it is encoded in portions for each result.
 */
const LAZY_STATE_MAX_BYTES = 8 * 1024 * 1024;

export interface SubscriberOptions {
  /** Sends the current state to a subscriber that has missed changes. */
  readonly resync: (subscriber: Subscriber) => void;
  readonly onDispose: (subscriber: Subscriber) => void;
}

/**
 * A client that receives the events of a watch. A slow client misses changes, and receives the full
 * state again once its backlog is sent. A client that reads nothing between two heartbeats is
 * disconnected.
 */
export class Subscriber implements Disposable {
  readonly #options: SubscriberOptions;
  /** The stream of the subscriber's response. Undefined until the response starts. */
  #sink: StreamSink | undefined;
  #format: WatchFormat = "events";
  #isBehind = false;
  #writtenBytes = 0;
  /**
   * The number of bytes that the client had read at the last heartbeat. It has until the second
   * heartbeat to read some of the first state.
   */
  #sentBytes = Number.NEGATIVE_INFINITY;

  constructor(options: SubscriberOptions) {
    this.#options = options;
  }

  start(sink: StreamSink, format: WatchFormat): void {
    this.#sink = sink;
    this.#format = format;
  }

  send(event: WatchEvent): void {
    const sink = this.#sink;
    if (sink === undefined || this.#isBehind) return;
    if (sink.backlogBytes > BACKLOG_MAX_BYTES) {
      this.#isBehind = true;
      void sink.drained().then((isOpen) => {
        if (isOpen) this.#options.resync(this);
      });
      return;
    }
    for (const piece of event.encode(this.#format)) {
      this.#writtenBytes += piece.chunk.length;
      sink.write(piece);
    }
  }

  /** Sends the current state after missed changes. */
  resume(state: WatchEvent): void {
    this.#isBehind = false;
    this.send(state);
  }

  /** Disconnects the client if it has a backlog and has read nothing since the last heartbeat. */
  sendHeartbeat(heartbeat: WatchEvent): void {
    if (this.#sink === undefined) return;
    const { backlogBytes } = this.#sink;
    const sentBytes = this.#writtenBytes - backlogBytes;
    if (backlogBytes > 0 && sentBytes <= this.#sentBytes) this.#sink.close();
    else this.send(heartbeat);
    this.#sentBytes = sentBytes;
  }

  disconnect(): void {
    this.#sink?.close();
  }

  [Symbol.dispose](): void {
    this.#options.onDispose(this);
  }
}

export interface WatchResult {
  /** The index of the result, which is never 0. */
  readonly index: number;
  readonly items: Items;
  /** Returns the JSON of an item's key; default: the key is JSON. */
  readonly keyJson?: ((key: string) => string) | undefined;
}
export interface SharedWatchOptions {
  readonly clock: Clock;
  readonly random: Random;
  /**
   * Runs the blocking query of the watch. Resolves when the index is greater than `minIndex`; at
   * once for 0.
   */
  readonly read: (minIndex: number, signal: AbortSignal) => Promise<WatchResult>;
  readonly memory: MemoryBudget;
  /**
   * The IP address of the first subscriber. The memory of the result is charged to this address.
   */
  readonly host: string;
  /** Called after the last subscriber has left, or the first read has failed. */
  readonly onEnd: () => void;
  /**
   * Spreads the work over the event loop, because a change can have thousands of subscribers, and
   * thousands of watches can be due together.
   */
  readonly scheduler: Scheduler;
  /** The name of the client in the scheduler. All watches of one client share their time there. */
  readonly client: string;
}

export class SharedWatch {
  readonly #options: SharedWatchOptions;
  readonly #ending = new AbortController();
  readonly #subscribers = new Set<Subscriber>();
  readonly #subscriberOptions: SubscriberOptions = {
    resync: (subscriber) => {
      const state = this.#stateEvent();
      this.#send(subscriber, () => subscriber.resume(state));
    },
    onDispose: (subscriber) => {
      if (this.#subscribers.delete(subscriber) && this.#subscribers.size === 0) this.#end();
    },
  };
  #last: WatchResult = { index: 0, items: new Map() };
  /** The event of `#last`, for new subscribers. */
  #state: WatchEvent | undefined;
  #error: string | undefined;
  /**
   * The memory account for the result. If the result does not fit, the watch ends: its clients
   * reconnect, and get the error.
   */
  readonly #account: Account;
  #timer: Disposable | undefined;
  /** Resolves after the first read, or rejects with its error. */
  readonly started: Promise<void>;

  constructor(options: SharedWatchOptions) {
    this.#options = options;
    this.#account = options.memory.open("replies", options.host, () => this.#disconnectAll());
    this.started = this.#start();
  }

  /** Adds a subscriber. The watch runs until all its subscribers are disposed. */
  subscribe(): Subscriber {
    const subscriber = new Subscriber(this.#subscriberOptions);
    this.#subscribers.add(subscriber);
    return subscriber;
  }

  /** Reports whether the last result has an item that `items` lacks. */
  async hasItemsMissingFrom(items: Items): Promise<boolean> {
    const last = this.#last;
    const missing = await this.#inPortions(
      filterInSteps(last.items.keys(), (key) => !items.has(key)),
    );
    // A result that has arrived meanwhile was not compared.
    return missing.length > 0 || this.#last !== last;
  }

  #inPortions<T>(steps: Steps<T>): T | Promise<T> {
    const { scheduler, client } = this.#options;
    return runInPortions(steps, () => scheduler.wait("watch", client));
  }

  /**
   * Starts the stream of a subscriber, with the current state as its first event.
   *
   * @param knownIndex last index that the client has seen; if it is current, the state is not sent
   */
  start(subscriber: Subscriber, sink: StreamSink, format: WatchFormat, knownIndex: number): void {
    if (!this.#subscribers.has(subscriber)) return;
    const isCurrent = knownIndex === this.#last.index;
    const first = isCurrent ? this.#heartbeat() : this.#stateEvent();
    const run = (): void => {
      if (!this.#subscribers.has(subscriber)) return;
      subscriber.start(sink, format);
      // If the watch has ended already, it could not disconnect this client, which had no stream
      // yet.
      if (this.#ending.signal.aborted) subscriber.disconnect();
      else subscriber.send(first);
    };
    this.#addJob(run);
  }

  /** Calls `send` in the order of the calls of this method, unless the subscriber has left. */
  #send(subscriber: Subscriber, send: () => void): void {
    const run = (): void => {
      if (this.#subscribers.has(subscriber) && !this.#ending.signal.aborted) send();
    };
    this.#addJob(run);
  }

  #addJob(run: () => void): void {
    const { scheduler, client } = this.#options;
    scheduler.add({ priority: "watch", kind: "watch events", client, run });
  }

  #stateEvent(): WatchEvent {
    return (this.#state ??= runSteps(WatchEvent.state(this.#last.index, this.#last.items)));
  }
  #heartbeat(): WatchEvent {
    return WatchEvent.heartbeat(this.#last.index, this.#error);
  }

  async #start(): Promise<void> {
    try {
      const first = await this.#options.read(0, this.#ending.signal);
      this.#ending.signal.throwIfAborted();
      const steps = this.#update(first, { isFirst: true });
      await this.#inPortions(steps);
    } catch (error) {
      this.#end();
      throw error;
    }
    this.#scheduleHeartbeat();
    void this.#run();
  }

  async #run(): Promise<void> {
    const { clock, random, read, scheduler, client } = this.#options;
    const { signal } = this.#ending;
    for (let failureCount = 0; !signal.aborted;) {
      try {
        await scheduler.wait("watch", client, signal);
        const next = await read(this.#last.index, signal);
        signal.throwIfAborted();
        await this.#inPortions(this.#update(next));
        this.#error = undefined;
        failureCount = 0;
      } catch (error) {
        if (signal.aborted) return;
        const isForbidden = error instanceof RollcallError && error.status === 403;
        const hasLostMemory = this.#account.sizeBytes === 0;
        if (isForbidden || hasLostMemory) {
          this.#disconnectAll();
          return;
        }
        this.#error = messageOf(error);
        failureCount += 1;
        const maxMs = backoffMs(failureCount, { firstMs: RETRY_MS });
        await pause(clock, (maxMs * (1 + random.float())) / 2, signal).catch(() => {});
      }
    }
  }

  /**
   * Charges the memory of a new result to the account, and releases that of the last result. A
   * single watch can have any size.
   *
   * @throws {LimitError}
   */
  #hold(items: Items, sizeBytes: number): void {
    this.#account.release(this.#last.items);
    if (!this.#account.hold(items, sizeBytes)) throw this.#account.exceeded();
  }

  #disconnectAll(): void {
    for (const subscriber of this.#subscribers) subscriber.disconnect();
    this.#end();
  }

  /** Encodes the events of a result. Subscribers see the previous one until the last step. */
  *#update(next: WatchResult, { isFirst = false } = {}): Steps {
    const before = this.#last;
    const { index, items, keyJson } = next;
    const sizeBytes = sizeOf(items);
    this.#hold(items, sizeBytes);

    // A lower index means that an older snapshot was restored: changes from the known state could
    // be wrong.
    const isRestored = index < before.index;
    const needsState = isRestored || sizeBytes > LAZY_STATE_MAX_BYTES;
    const state = needsState ? yield* WatchEvent.state(index, items) : undefined;
    const event =
      isFirst || isRestored ? state : yield* WatchEvent.change(index, before.items, items, keyJson);

    this.#ending.signal.throwIfAborted();
    this.#last = next;
    // Replace the cached state event even if the index is the same, because the items can differ
    // after a change of permissions.
    this.#state = state;
    if (isFirst || event === undefined) return;
    for (const subscriber of this.#subscribers) {
      this.#send(subscriber, () => subscriber.send(event));
    }
  }

  #scheduleHeartbeat(): void {
    this.#timer = this.#options.clock.after(HEARTBEAT_MS, () => {
      const heartbeat = this.#heartbeat();
      for (const subscriber of this.#subscribers) {
        this.#send(subscriber, () => subscriber.sendHeartbeat(heartbeat));
      }
      this.#scheduleHeartbeat();
    });
  }

  #end(): void {
    this.#timer?.[Symbol.dispose]();
    this.#ending.abort(new RollcallError("request/aborted"));
    this.#account[Symbol.dispose]();
    this.#options.onEnd();
  }
}

/** The estimated memory of a watch with its blocking query, without its items. */
const WATCH_BYTES = 4096;

function sizeOf(items: Items): number {
  let sizeBytes = WATCH_BYTES;
  for (const item of items.values()) sizeBytes += item.length;
  return sizeBytes;
}

type WatchPlatform = Pick<SharedWatchOptions, "clock" | "random" | "scheduler">;

/** The running watches of an agent. */
export class SharedWatches {
  readonly #platform: WatchPlatform;
  readonly #watches = new Map<string, SharedWatch>();
  readonly #memory: MemoryBudget;

  constructor(platform: WatchPlatform, memory: MemoryBudget) {
    this.#memory = memory;
    this.#platform = platform;
  }

  /** Returns the running watch with this key, or starts one. */
  get(key: string, read: SharedWatchOptions["read"], client = "", host = ""): SharedWatch {
    const running = this.#watches.get(key);
    if (running !== undefined) return running;
    const watch = new SharedWatch({
      ...this.#platform,
      client,
      read,
      memory: this.#memory,
      host,
      onEnd: () => {
        if (this.#watches.get(key) === watch) this.#watches.delete(key);
      },
    });
    this.#watches.set(key, watch);
    return watch;
  }

  /**
   * Stops sharing the running watch with new clients if it has items that their token may no longer
   * read.
   *
   * @param read returns the current result for this token
   */
  async unshareIfForbidden(key: string, read: () => Promise<WatchResult>): Promise<void> {
    const running = this.#watches.get(key);
    if (running === undefined) return;
    const { items } = await read();
    if ((await running.hasItemsMissingFrom(items)) && this.#watches.get(key) === running) {
      this.#watches.delete(key);
    }
  }
}
