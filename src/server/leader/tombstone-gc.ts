/**
 * Tombstone garbage collection (Consul: agent/consul/state/tombstone_gc.go). A tombstone keeps the
 * index of a deleted key's prefix from going back. The leader reaps tombstones after
 * `TOMBSTONE_TTL_MS`, grouped by expiry. All servers measure this time, so that a new leader does
 * not start it again.
 */
import { messageOf } from "../../errors/index.ts";
import type { Clock, Logger } from "../../platform/index.ts";

export const TOMBSTONE_TTL_MS = 15 * 60_000;
export const TOMBSTONE_GRANULARITY_MS = 30_000;

export class TombstoneGc implements Disposable {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #reap: (upToIndex: number) => Promise<void>;
  /**
   * The scheduled collections, by their time rounded up to the granularity. Each has the highest
   * index of the tombstones that expire then.
   */
  readonly #slots = new Map<number, { index: number; readonly timer: Disposable }>();
  /**
   * The highest index of expired tombstones that this server has not reaped; 0 if there are none.
   */
  #expiredIndex = 0;
  #isLeader = false;

  /**
   * Creates a collector without scheduled collections.
   *
   * @param reap called only while this server leads
   */
  constructor(clock: Clock, logger: Logger, reap: (upToIndex: number) => Promise<void>) {
    this.#clock = clock;
    this.#logger = logger;
    this.#reap = reap;
  }

  /** Schedules the reaping of all tombstones up to this index (Consul: `Hint`). */
  schedule(index: number): void {
    const due = this.#clock.now() + TOMBSTONE_TTL_MS;
    const end = Math.ceil(due / TOMBSTONE_GRANULARITY_MS) * TOMBSTONE_GRANULARITY_MS;
    const slot = this.#slots.get(end);
    if (slot !== undefined) {
      slot.index = Math.max(slot.index, index);
      return;
    }
    const timer = this.#clock.after(end - this.#clock.now(), () => this.#expire(end));
    this.#slots.set(end, { index, timer });
  }

  /**
   * Called when a snapshot has replaced the tombstones.
   *
   * @param index of the snapshot; 0 if it has no tombstones
   */
  restart(index: number): void {
    this[Symbol.dispose]();
    this.#expiredIndex = 0;
    if (index > 0) this.schedule(index);
  }

  /** Called when this server becomes the leader, and when it loses this role. */
  setLeader(isLeader: boolean): void {
    this.#isLeader = isLeader;
    this.#reapExpired();
  }

  [Symbol.dispose](): void {
    for (const { timer } of this.#slots.values()) timer[Symbol.dispose]();
    this.#slots.clear();
  }

  #expire(end: number): void {
    this.#expiredIndex = Math.max(this.#expiredIndex, this.#slots.get(end)?.index ?? 0);
    this.#slots.delete(end);
    this.#reapExpired();
  }

  #reapExpired(): void {
    const index = this.#expiredIndex;
    if (!this.#isLeader || index === 0) return;
    this.#expiredIndex = 0;
    this.#reap(index).catch((error: unknown) => {
      this.#expiredIndex = Math.max(this.#expiredIndex, index);
      this.#logger.error("failed to reap tombstones up to index", {
        index,
        error: messageOf(error),
      });
    });
  }
}
