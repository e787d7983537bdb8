/**
 * Finds the blocking queries that may have missed a restore. A restore ends only the queries that
 * wait at that moment. A query that arrives later with an index of the discarded state would wait
 * until the next write, and its caller, such as the replication of tokens, would keep the discarded
 * records for minutes.
 */
import type { Clock } from "../../platform/index.ts";
import { CURRENT_AGE_MAX_MS } from "../../rpc/index.ts";
import type { Store, StoreObserver } from "../state/index.ts";

/**
 * The time after loading a snapshot in which any index may be from a discarded state. It is
 * limited, because some clients pass a high index only to wait for the timeout, as Consul lets
 * them.
 */
const UNCERTAIN_MS = 600_000;

/** It must observe the store. */
export class MissedRestores implements StoreObserver {
  readonly #clock: Clock;
  readonly #store: Store;
  #loadedAt = -Infinity;

  constructor(clock: Clock, store: Store) {
    this.#clock = clock;
    this.#store = store;
  }

  restored(): void {
    this.#loadedAt = this.#clock.now();
  }

  /**
   * Returns whether an index that is higher than that of the query's result may come from a state
   * that a restore has discarded.
   *
   * @param stateAgeMs the age of this server's state. If that is outdated, the caller more likely
   *   has its index from a server that is ahead.
   */
  mayBeDiscarded(index: number, stateAgeMs: number): boolean {
    if (index <= this.#store.discardedIndex) return true;

    // A server that is new, has restarted, or was far behind has never had the discarded state. It
    // has loaded a snapshot instead, and cannot tell whether a restore has caused that snapshot.
    return this.#clock.now() - this.#loadedAt < UNCERTAIN_MS && stateAgeMs < CURRENT_AGE_MAX_MS;
  }
}
