/**
 * One blocking query for all subscribers with the same service and token, if the feed of the
 * service cannot serve them. Each subscriber gets the difference between the state that it has and
 * the latest one, so changes that follow each other quickly become one event.
 */
import { runSteps } from "../../collections/index.ts";
import { RollcallError } from "../../errors/index.ts";
import { GrpcError, type Call } from "../../grpc/index.ts";
import { pause, type Clock, type Job, type Scheduler } from "../../platform/index.ts";
import type { ServiceState } from "../../rpc/index.ts";
import { differenceOf, snapshotOf } from "./health-events.ts";

/** The size of the largest event. Consul's agents accept no larger message. */
const EVENT_MAX_BYTES = 8 * 1024 * 1024;
const RATE_LIMIT_PAUSE_MS = 500;

/** Makes the client discard its instances, and subscribe again at once. */
export const RESET = new GrpcError(
  "aborted",
  "the subscription was reset; discard its state and subscribe again",
);

export type Sender = Pick<Call, "send">;

export interface HealthFeedOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** The name of the subscribers in the scheduler. */
  readonly client: string;
  /** Returns the state once its index is greater than `index`, or after a timeout. */
  readonly query: (index: number, signal: AbortSignal) => Promise<ServiceState>;
  /** Called once, when the feed accepts no more subscribers. */
  readonly onEnd: () => void;
}

export class HealthFeed {
  readonly #options: HealthFeedOptions;
  readonly #subscribers = new Set<Job>();
  readonly #ending = new AbortController();
  /** The latest state of the service. Subscribers that are up to date refer to this same object. */
  #state: ServiceState;

  constructor(options: HealthFeedOptions, state: ServiceState) {
    this.#options = options;
    this.#state = state;
    this.#follow().catch((error: unknown) => this.end(error));
  }

  /**
   * Sends a snapshot, and then an event for each change.
   *
   * @param state the result of the subscriber's own query
   * @param known the state that the subscriber has. It then gets no snapshot.
   * @throws the reason of the feed's end, or that of the signal
   */
  serve(
    call: Sender,
    state: ServiceState,
    signal: AbortSignal,
    known?: ServiceState,
  ): Promise<never> {
    const { scheduler, client } = this.#options;
    const ended = this.#ending.signal;
    // At the same index, prefer the result of the subscriber's own query. It can reflect newer
    // permissions, if another datacenter resolves the token.
    if (state.index === this.#state.index) this.#update(state);
    return new Promise((_, reject) => {
      let sent = known;
      const leave = (reason: unknown): void => {
        scheduler.delete(subscriber);
        this.#subscribers.delete(subscriber);
        if (this.#subscribers.size === 0) this.end(reason);
        reject(reason);
      };
      const run = (): void => {
        try {
          ended.throwIfAborted();
          sent = sendChanges(call, sent, this.#state);
        } catch (error) {
          leave(error);
        }
      };
      const subscriber: Job = { priority: "watch", kind: "subscriptions", client, run };
      signal.addEventListener("abort", () => leave(signal.reason));
      this.#subscribers.add(subscriber);
      scheduler.add(subscriber);
    });
  }

  /** Ends the calls of all subscribers with this error. */
  end(reason: unknown): void {
    if (this.#ending.signal.aborted) return;
    this.#ending.abort(reason);
    this.#options.onEnd();
    this.#wakeSubscribers();
  }

  async #follow(): Promise<void> {
    const { clock, query } = this.#options;
    const { signal } = this.#ending;
    while (!signal.aborted) {
      try {
        this.#update(await query(this.#state.index, signal));
      } catch (error) {
        // After a refusal by the rate limit, pause and try again. Ending the feed would make all
        // subscribers subscribe again, which would add to the load.
        if (!(error instanceof RollcallError) || error.code !== "request/rate-limited") throw error;
        await pause(clock, RATE_LIMIT_PAUSE_MS, signal);
      }
    }
  }

  #update(state: ServiceState): void {
    // A result of the mesh is evaluated again after each change of the catalog, and is mostly
    // equal.
    if (differenceOf(this.#state, state) === undefined) {
      Object.assign(this.#state, state);
      return;
    }
    this.#state = state;
    this.#wakeSubscribers();
  }

  #wakeSubscribers(): void {
    for (const subscriber of this.#subscribers) this.#options.scheduler.add(subscriber);
  }
}

/**
 * Returns the state that the subscriber has afterwards.
 *
 * @throws {GrpcError} if no event can describe the change
 */
export function sendChanges(
  call: Sender,
  sent: ServiceState | undefined,
  to: ServiceState,
): ServiceState {
  if (sent === undefined) {
    call.send(runSteps(snapshotOf(to)));
    return to;
  }
  const event = differenceOf(sent, to);
  if (event === undefined) return to;
  // Without a greater index, the permissions have changed, or a server with an older state has
  // responded.
  if (to.index <= sent.index || event.length > EVENT_MAX_BYTES) throw RESET;
  call.send(event);
  return to;
}
