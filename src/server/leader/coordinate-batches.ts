/**
 * Batches network coordinates (Consul: agent/consul/coordinate_endpoint.go). Every agent sends its
 * own every few seconds. The latest of each node is kept and written in a few large commands per
 * period. Coordinates beyond the limit are dropped: agents send them again, and slightly old ones
 * do no harm.
 */
import { messageOf } from "../../errors/index.ts";
import { foldCase, type NodeCoordinate } from "../../model/index.ts";
import type { Clock, Logger } from "../../platform/index.ts";

export const COORDINATE_PERIOD_MS = 5000;
const BATCH_SIZE = 128;
const BATCHES_MAX = 5;
const PENDING_MAX = BATCH_SIZE * BATCHES_MAX;

export class CoordinateBatches implements Disposable {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #write: (batch: readonly NodeCoordinate[]) => Promise<void>;
  readonly #pending = new Map<string, NodeCoordinate>();
  #droppedCount = 0;
  /** The timer of the next write. It runs only while coordinates are pending. */
  #timer: Disposable | undefined;

  constructor(
    clock: Clock,
    logger: Logger,
    write: (batch: readonly NodeCoordinate[]) => Promise<void>,
  ) {
    this.#clock = clock;
    this.#logger = logger;
    this.#write = write;
  }

  update(coordinate: NodeCoordinate): void {
    const key = `${coordinate.Segment}\0${foldCase(coordinate.Node)}`;
    if (this.#pending.size >= PENDING_MAX && !this.#pending.has(key)) {
      this.#droppedCount += 1;
      return;
    }
    this.#pending.set(key, coordinate);
    this.#timer ??= this.#clock.after(COORDINATE_PERIOD_MS, () => void this.#flush());
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
    this.#pending.clear();
  }

  async #flush(): Promise<void> {
    const updates = [...this.#pending.values()];
    this.#pending.clear();
    this.#timer = undefined;
    if (this.#droppedCount > 0) {
      this.#logger.warn("Discarded coordinate updates", { number_discarded: this.#droppedCount });
      this.#droppedCount = 0;
    }
    try {
      for (let start = 0; start < updates.length; start += BATCH_SIZE) {
        await this.#write(updates.slice(start, start + BATCH_SIZE));
      }
    } catch (error) {
      this.#logger.warn("Batch update failed", { error: messageOf(error) });
    }
  }
}
