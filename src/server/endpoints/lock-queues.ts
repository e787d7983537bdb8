/**
 * Sessions that wait for locks, on the leader. A free lock is offered to the session that has
 * waited longest, and only to this one. Clients that acquire a lock without waiting can still get
 * it first.
 *
 * A new leader starts with empty queues: the waiting requests of the previous one end without the
 * lock.
 */
import { pause, type Clock } from "../../platform/index.ts";
import type { LockReply } from "../../rpc/index.ts";
import { escapeKeyPart, type ResultWaiter, type Store } from "../state/index.ts";

/**
 * The time for which a session keeps its place in the queue after its request has ended, so that
 * the client can send the next one.
 */
const KEPT_MS = 10_000;

export interface LockRequest {
  readonly key: string;
  readonly session: string;
  readonly waitMs: number;
  readonly signal: AbortSignal | undefined;
  /** Proposes to acquire the lock. */
  readonly acquire: () => Promise<LockReply>;
}
interface LockQueuesOptions {
  readonly clock: Clock;
  readonly store: Store;
  readonly lockDelayMs: (key: string) => number;
}

export class LockQueues {
  readonly #options: LockQueuesOptions;
  readonly #queues = new Map<string, LockQueue>();

  constructor(options: LockQueuesOptions) {
    this.#options = options;
  }

  /**
   * Queues a request for the lock of a key. Resolves when the session has acquired the lock, or
   * without it after `waitMs`.
   */
  wait(request: LockRequest): Promise<LockReply> {
    return (this.#queues.get(request.key) ?? this.#addQueue(request.key)).wait(request);
  }

  /** Ends all requests without the lock, because this server no longer leads. */
  clear(): void {
    for (const queue of this.#queues.values()) queue.clear();
  }

  #addQueue(key: string): LockQueue {
    const queue = new LockQueue(this.#options, key, (leftCount) => {
      if (leftCount === 0) this.#queues.delete(key);
    });
    this.#queues.set(key, queue);
    return queue;
  }
}

const NOT_ACQUIRED: LockReply = { IsAcquired: false, Fence: 0 };

interface Place {
  /** The session's request that waits now. Undefined between two of its requests. */
  request: WaitingRequest | undefined;
  /** The timer that ends the waiting request, or deletes the place if no request waits. */
  timer: Disposable;
}
interface WaitingRequest extends Pick<LockRequest, "acquire"> {
  readonly untilMs: number;
  readonly settle: (reply: LockReply | Promise<LockReply>) => void;
}

class LockQueue {
  readonly #options: LockQueuesOptions;
  readonly #key: string;
  /** Called after a place was deleted, with the number of places that are left. */
  readonly #onDelete: (leftCount: number) => void;
  /** The places in the queue by session ID, in the order in which the sessions arrived. */
  readonly #places = new Map<string, Place>();
  /** The number of places that have a waiting request. */
  #requestCount = 0;
  #isServing = false;
  /** Ends the wait for a free lock. */
  #stopWaiting = (): void => {};

  constructor(options: LockQueuesOptions, key: string, onDelete: (leftCount: number) => void) {
    this.#options = options;
    this.#key = key;
    this.#onDelete = onDelete;
  }

  wait({ session, waitMs, signal, acquire }: LockRequest): Promise<LockReply> {
    const { clock } = this.#options;
    return new Promise((resolve, reject) => {
      const abort = (): void => {
        if (this.#places.get(session)?.request !== request) return;
        this.#endRequest(session);
        reject(signal?.reason as Error);
      };
      const request: WaitingRequest = {
        acquire,
        untilMs: clock.now() + waitMs,
        settle: (reply) => {
          signal?.removeEventListener("abort", abort);
          resolve(reply);
        },
      };
      const place = this.#places.get(session);
      if (place?.request === undefined) this.#requestCount += 1;
      // The client has repeated its request, so the earlier one ends without the lock.
      else place.request.settle(NOT_ACQUIRED);
      place?.timer[Symbol.dispose]();
      const timer = clock.after(waitMs, () => this.#expire(session));
      if (place === undefined) this.#places.set(session, { request, timer });
      else Object.assign(place, { request, timer });
      signal?.addEventListener("abort", abort);
      if (signal?.aborted === true) abort();
      void this.#serve();
    });
  }

  clear(): void {
    for (const [session, { request }] of this.#places) {
      request?.settle(NOT_ACQUIRED);
      this.#delete(session);
    }
  }

  /** Offers the lock to one session after the other, whenever it is free. */
  async #serve(): Promise<void> {
    if (this.#isServing) return;
    this.#isServing = true;
    while (this.#requestCount > 0) {
      await this.#waitUntilFree();
      // There is no session if all requests have ended during the wait.
      const session = this.#first();
      if (session !== undefined) await this.#offer(session);
    }
    this.#isServing = false;
  }

  #first(): string | undefined {
    for (const [session, { request }] of this.#places) if (request !== undefined) return session;
    return undefined;
  }

  async #waitUntilFree(): Promise<void> {
    const { clock, store, lockDelayMs } = this.#options;
    const key = this.#key;
    while (this.#requestCount > 0) {
      const holder = store.read(`lock queue\0${escapeKeyPart(key)}`, (view) => ({
        session: view.key(key)?.Session ?? "",
      }));
      const delayMs = lockDelayMs(key);
      if (holder.value.session === "" && delayMs === 0) return;
      const stopped = new AbortController();
      this.#stopWaiting = () => stopped.abort();
      if (holder.value.session === "") {
        await pause(clock, delayMs, stopped.signal);
        continue;
      }
      await new Promise<void>((resolve) => {
        const waiter: ResultWaiter = { wake: () => resolve() };
        holder.addWaiter(waiter);
        stopped.signal.addEventListener("abort", () => {
          holder.removeWaiter(waiter);
          resolve();
        });
      });
    }
  }

  async #offer(session: string): Promise<void> {
    const { clock } = this.#options;
    const place = this.#places.get(session);
    const request = place?.request;
    if (place === undefined || request === undefined) return;
    // The request does not time out meanwhile: its session could get the lock, and the client would
    // not know.
    place.timer[Symbol.dispose]();
    const acquiring = request.acquire();
    const isDecided = await acquiring.then(
      ({ IsAcquired }) => IsAcquired,
      () => true,
    );
    if (isDecided) request.settle(acquiring);
    if (this.#places.get(session) !== place) return;
    if (place.request !== request) {
      // A repeated request must not wait for the lock that its own session holds now.
      if (isDecided) await this.#offer(session);
      return;
    }
    if (isDecided) this.#delete(session);
    else {
      const leftMs = Math.max(0, request.untilMs - clock.now());
      place.timer = clock.after(leftMs, () => this.#expire(session));
    }
  }

  #expire(session: string): void {
    this.#places.get(session)?.request?.settle(NOT_ACQUIRED);
    this.#endRequest(session);
  }

  #endRequest(session: string): void {
    const place = this.#places.get(session);
    if (place === undefined) return;
    this.#vacate(place);
    place.timer = this.#options.clock.after(KEPT_MS, () => this.#delete(session));
  }

  #delete(session: string): void {
    const place = this.#places.get(session);
    if (place === undefined) return;
    this.#vacate(place);
    this.#places.delete(session);
    this.#onDelete(this.#places.size);
  }

  /** Removes the request and the timer of a place. */
  #vacate(place: Place): void {
    if (place.request !== undefined) this.#requestCount -= 1;
    place.request = undefined;
    place.timer[Symbol.dispose]();
    if (this.#requestCount === 0) this.#stopWaiting();
  }
}
