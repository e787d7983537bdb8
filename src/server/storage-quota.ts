/**
 * The storage quota: the leader refuses commands that add data once the state needs too much memory. Model: etcd's quota.
 *
 * No log command and no replicated alarm belongs to it, since Consul servers must understand the log. A follower applies all that its
 * leader commits, and only warns.
 */
import { LimitError } from "../limits/index.ts";
import { isNearlyFull, type StorageUsage } from "../model/index.ts";
import { RepeatLimit, type Clock, type Logger } from "../platform/index.ts";
import type { Consensus } from "./consensus.ts";
import type { EndpointContext } from "./endpoints/index.ts";
import { sizeOfCommand, withoutGrowth, type Store } from "./state/index.ts";

/** A restore holds two states, and requests and garbage need memory too. */
const MEMORY_SHARE = 1 / 4;
/** A full cluster grows a little beyond its quota, and its own snapshot must still be restorable. */
const RESTORE_FACTOR = 1.1;

interface StorageQuotaOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly store: Store;
  readonly memoryLimitBytes: number;
  /** Returns `limits.storage_max_bytes`; 0 for the default. */
  readonly configuredBytes: () => number;
}

export class StorageQuota {
  readonly #options: StorageQuotaOptions;
  readonly #warnings: RepeatLimit;
  #sizeBytes = 0;
  /** Of the commands that were accepted, but are not applied yet. */
  #pendingBytes = 0;

  constructor(options: StorageQuotaOptions) {
    this.#options = options;
    this.#warnings = new RepeatLimit(options.clock);
    const measure = (): boolean => {
      this.#measure();
      return false;
    };
    options.store.observe({ applied: measure, restored: measure });
  }

  get quotaBytes(): number {
    const { configuredBytes, memoryLimitBytes } = this.#options;
    return configuredBytes() || Math.floor(MEMORY_SHARE * memoryLimitBytes);
  }

  get usage(): StorageUsage {
    return { SizeBytes: this.#sizeBytes, QuotaBytes: this.quotaBytes };
  }

  /** Returns `apply`, extended to reject with the `LimitError` `storage`. */
  enforce(apply: Consensus["apply"]): EndpointContext["apply"] {
    return (given, purpose) => {
      if (purpose === "delete") return apply(given);
      const bytes = sizeOfCommand(given);
      const hasRoom = this.#sizeBytes + this.#pendingBytes + bytes <= this.quotaBytes;
      const command = hasRoom ? given : withoutGrowth(given, this.#options.store.view());
      if (command === undefined) return Promise.reject(this.#full(bytes));
      const result = apply(command);
      this.#pendingBytes += bytes;
      const release = (): void => void (this.#pendingBytes -= bytes);
      result.then(release, release);
      return result;
    };
  }

  /** @throws {LimitError} `storage` if a state of this size is too large to restore */
  requireRoomForState(sizeBytes: number): void {
    if (sizeBytes <= RESTORE_FACTOR * this.quotaBytes) return;
    throw new LimitError(
      "storage",
      `The snapshot needs more than the storage quota of ${this.quotaBytes} bytes. Give the servers more memory, or raise limits.storage_max_bytes`,
    );
  }

  #full(bytes: number): LimitError {
    const usedBytes = this.#sizeBytes + this.#pendingBytes;
    return new LimitError(
      "storage",
      `The storage of the servers is full: ${usedBytes} of ${this.quotaBytes} bytes are in use, and the write needs ${bytes}. Delete data, give the servers more memory, or raise limits.storage_max_bytes`,
    );
  }

  #measure(): void {
    const { store, logger } = this.#options;
    this.#sizeBytes = store.sizeBytes;
    const { usage } = this;
    if (!isNearlyFull(usage) || this.#warnings.admit("") === undefined) return;
    logger.warn(
      "The storage is nearly full, and the leader refuses new data at its quota. Delete data, add memory, or raise limits.storage_max_bytes",
      { size_bytes: usage.SizeBytes, quota_bytes: usage.QuotaBytes },
    );
  }
}
