/**
 * Follows the agent's notices of instances that are about to stop. While the servers are down, such
 * an instance stays in the last list, and an app that is stopping resets the connections that it
 * has not accepted yet.
 */
import type { Api } from "../api/index.ts";
import { backoffMs, deadlineSignal, followQuery, pause, type Clock } from "../platform/index.ts";
import type { Instance } from "./instance.ts";

const WAIT_S = 300;
const REQUEST_TIMEOUT_MS = (WAIT_S + 30) * 1000;
/** The least time between two requests, which bounds the load from many notices. */
const QUERY_INTERVAL_MS = 100;
const RETRY = { firstMs: 250, maxMs: 4000 } as const;
/** The time after which an agent without these notices, such as Consul, is asked again. */
const UNSUPPORTED_RETRY_MS = 600_000;

const keyOf = (node: string, id: string): string => JSON.stringify([node, id]);

export class DrainingInstances implements Disposable {
  readonly #clock: Clock;
  readonly #api: Api;
  readonly #stopped = new AbortController();
  #untilMs: ReadonlyMap<string, number> = new Map();

  constructor(clock: Clock, api: Api) {
    this.#clock = clock;
    this.#api = api;
  }

  /** Follows the notices until it is disposed. */
  start(): void {
    const { signal } = this.#stopped;
    void followQuery(this.#clock, signal, {
      gapMs: QUERY_INTERVAL_MS,
      retryMs: (failureCount) => backoffMs(failureCount, RETRY),
      read: async (minIndex) => {
        const index = await this.#read(minIndex, signal);
        if (index === 0) await pause(this.#clock, UNSUPPORTED_RETRY_MS - QUERY_INTERVAL_MS, signal);
        return index;
      },
      // The reads of the instances fail for the same reasons, and report them.
      onError: () => {},
    });
  }

  /** Returns the time until which the instance is draining, or 0 if it is not. */
  drainEndOf({ node, id }: Instance): number {
    if (this.#untilMs.size === 0) return 0;
    const untilMs = this.#untilMs.get(keyOf(node, id)) ?? 0;
    return untilMs > this.#clock.now() ? untilMs : 0;
  }

  [Symbol.dispose](): void {
    this.#stopped.abort();
  }

  /** Returns the index for the next read, or 0 if the agent has no such endpoint. */
  async #read(index: number, signal: AbortSignal): Promise<number> {
    using deadline = deadlineSignal(this.#clock, REQUEST_TIMEOUT_MS, { signal });
    const request = { query: { index, wait: `${WAIT_S}s` }, signal: deadline.signal };
    const response = await this.#api.request("GET /v1/agent/drains", request);
    if (response.status === 404) return 0;

    const nowMs = this.#clock.now();
    this.#untilMs = new Map(
      response.value()?.map((one) => [keyOf(one.Node, one.ServiceID), nowMs + one.RemainingMs]),
    );
    return Number(response.index);
  }
}
