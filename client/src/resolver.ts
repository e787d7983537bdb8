/**
 * Keeps the instances of a service in memory, so that a program can select one for each request,
 * also while the agent is down.
 */
import type { CheckServiceNode } from "./endpoints.ts";
import { Follower, Listeners } from "./follower.ts";
import { isQueryName, watchQuery } from "./query-lookup.ts";
import {
  failingInstances,
  failsOpen,
  instanceOf,
  selectByWeight,
  usableInstances,
  type Instance,
  type ResolveDependencies,
} from "./resolve.ts";
import type { InstanceOptions } from "./resources/health.ts";
import type { Timer } from "./runtime.ts";
import type { Transport } from "./transport.ts";
import type { WatchOptions } from "./watch.ts";

/** The options that select the instances of a resolver, and those of its watch. */
export type ResolverOptions = InstanceOptions & WatchOptions;

/**
 * For so long after a failure, an instance is selected only if all have failed. Its check has
 * noticed by then.
 */
const AVOID_MS = 15_000;
/**
 * An instance that has left a request unanswered for so long, and has answered no other since, is
 * selected only if all are as silent.
 */
const SILENCE_MS = 2000;
/**
 * An agent that has just started may not know any instance yet. For so long after a lost
 * connection, the last ones remain.
 */
const EMPTY_DELAY_MS = 10_000;
/** Interval between reads of `fail-open` while no instance is healthy, and the limit for each. */
const FAIL_OPEN_POLL_MS = 5000;

const addressOf = ({ host, port }: Instance): string => `${port} ${host}`;

/**
 * Selects instances of one service from a list that a watch keeps current, so that a request needs
 * no call of the agent. {@link Client.resolver} creates it.
 *
 * @example
 *   await using prices = client.resolver("prices");
 *   const instance = await prices.pick();
 */
export class Resolver implements AsyncDisposable {
  readonly #transport: Transport;
  readonly #follower: Follower<readonly CheckServiceNode[]>;
  readonly #listeners = new Listeners<readonly Instance[]>();
  /** By address, the oldest failure first. */
  readonly #failedAtMs = new Map<string, number>();
  /** By address, the oldest pending request that was sent after the last response. */
  readonly #unanswered = new Map<string, { readonly sentAtMs: number }>();
  #instances: readonly Instance[] = [];
  #lostAtMs = -Infinity;
  #emptying: Timer | undefined;
  /** Ends the reads of `fail-open` for the last entries. */
  #polling = new AbortController();
  /** The last result of these reads. It remains while the agent is down. */
  #isFailOpen = false;

  constructor(
    transport: Transport,
    { health, config }: ResolveDependencies,
    service: string,
    options: ResolverOptions,
  ) {
    this.#transport = transport;
    const { runtime } = transport;
    const isQuery = isQueryName(service);
    this.#follower = new Follower({
      runtime,
      timeoutMs: options.timeoutMs ?? transport.timeoutMs,
      signal: options.signal,
      open: (own) =>
        isQuery
          ? watchQuery(transport, service, { ...options, ...own })
          : health.watch(service, { consistency: "stale", ...options, ...own }),
      // A query has its own rules for health, such as checks to ignore.
      onState: (entries) =>
        isQuery ? this.#update(entries.map(instanceOf)) : this.#select(entries, config, options),
      onFailure: (error) => {
        this.#lostAtMs = runtime.nowMs();
        options.onFailure?.(error);
      },
    });
  }

  /**
   * Returns the instances that are not critical, or failing ones if the service fails open. Waits
   * only for the first response of the agent.
   *
   * @throws {ApiError | NoAnswerError} if there has been none
   */
  async instances(signal?: AbortSignal): Promise<readonly Instance[]> {
    await this.#follower.ready(signal);
    return this.#instances;
  }

  /**
   * Selects one of `instances` at random by weight, and avoids those that have just failed or are
   * silent. Returns undefined if there is none.
   */
  async pick(signal?: AbortSignal): Promise<Instance | undefined> {
    const instances = await this.instances(signal);
    const { runtime } = this.#transport;
    const failed = this.#failedAtMs;
    for (const [address, atMs] of failed) {
      if (atMs + AVOID_MS <= runtime.nowMs()) failed.delete(address);
    }
    const others = instances.filter((instance) => !failed.has(addressOf(instance)));
    const responsive = others.filter((instance) => {
      const { sentAtMs = Infinity } = this.#unanswered.get(addressOf(instance)) ?? {};
      return runtime.nowMs() < sentAtMs + SILENCE_MS;
    });
    const candidates = responsive.length > 0 ? responsive : others;
    if (candidates.length > 0) return selectByWeight(candidates, runtime.random());
    const order = [...failed.keys()];
    return instances.toSorted(
      (a, b) => order.indexOf(addressOf(a)) - order.indexOf(addressOf(b)),
    )[0];
  }

  /**
   * Waits for the response to a request, and returns it. While the instance leaves the request
   * unanswered for more than two seconds, and answers no other, `pick` avoids it.
   */
  async track<T>(instance: Instance, response: Promise<T>): Promise<T> {
    const address = addressOf(instance);
    const request = { sentAtMs: this.#transport.runtime.nowMs() };
    if (!this.#unanswered.has(address)) this.#unanswered.set(address, request);
    try {
      const result = await response;
      this.#unanswered.delete(address);
      return result;
    } finally {
      if (this.#unanswered.get(address) === request) this.#unanswered.delete(address);
    }
  }

  /** Reports that a request to the instance has failed. */
  markFailed(instance: Instance): void {
    this.#failedAtMs.delete(addressOf(instance));
    this.#failedAtMs.set(addressOf(instance), this.#transport.runtime.nowMs());
  }

  /**
   * Calls the listener after each change of the instances.
   *
   * @returns a function that ends this
   */
  subscribe(listener: (instances: readonly Instance[]) => void): () => void {
    return this.#listeners.add(listener);
  }

  /** Ends the watch, which keeps a program running. */
  close(): void {
    this.#emptying?.cancel();
    this.#polling.abort();
    this.#follower.close();
  }

  /** Ends the watch at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  async #select(
    entries: readonly CheckServiceNode[],
    config: ResolveDependencies["config"],
    options: ResolverOptions,
  ): Promise<void> {
    this.#polling.abort();
    const failing = failingInstances(entries);
    if (failing.length === 0) return this.#update(usableInstances(entries));
    this.#polling = new AbortController();
    const signal = AbortSignal.any([
      this.#polling.signal,
      ...(options.signal ? [options.signal] : []),
    ]);
    let timer: Timer | undefined;
    signal.addEventListener("abort", () => timer?.cancel());
    const poll = async (isFirst: boolean): Promise<void> => {
      const before = this.#isFailOpen;
      const request = { ...options, signal, timeoutMs: FAIL_OPEN_POLL_MS };
      const isFailOpen = await failsOpen(config, failing, request).catch(() => before);
      if (signal.aborted) return;
      this.#isFailOpen = isFailOpen;
      timer = this.#transport.runtime.after(FAIL_OPEN_POLL_MS, () => void poll(false));
      timer.unref();
      if (isFirst || isFailOpen !== before) this.#update(isFailOpen ? failing : []);
    };
    await poll(true);
  }

  #update(instances: readonly Instance[]): void {
    const { runtime } = this.#transport;
    this.#emptying?.cancel();
    const isSuspect = runtime.nowMs() < this.#lostAtMs + EMPTY_DELAY_MS;
    const replace = (): void => this.#listeners.notify((this.#instances = instances));
    if (instances.length > 0 || this.#instances.length === 0 || !isSuspect) return replace();
    this.#emptying = runtime.after(EMPTY_DELAY_MS, replace);
    this.#emptying.unref();
  }
}
