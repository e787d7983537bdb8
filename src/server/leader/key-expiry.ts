/**
 * Deletes keys whose TTL has passed. Only the leader does this, with commands that cannot delete a
 * key that is written meanwhile.
 *
 * A few keys are deleted by a transaction, which servers of Consul can apply too. Many keys that
 * expire together are deleted by ranges. Consul does not have this command: one of its servers that
 * joins the cluster later refuses a log that contains it.
 */
import { messageOf } from "../../errors/index.ts";
import { kvTxnOp, type Command, type DirEntry, type TxnOp } from "../../model/index.ts";
import { everyAligned, type Clock, type Logger } from "../../platform/index.ts";
import type { Store } from "../state/index.ts";

const INTERVAL_MS = 250;
/** The number of keys that one transaction deletes. Applying it takes a few milliseconds. */
const BATCH_SIZE = 128;
/**
 * The largest number of expired keys that are deleted by transactions, in batches of `BATCH_SIZE`.
 * More keys are deleted by ranges, if all servers support that.
 */
const TRANSACTION_KEYS_MAX = 512;
/**
 * The number of neighboring keys that one command with ranges deletes. Applying it takes about ten
 * milliseconds.
 */
const RANGES_WORK_MAX = 2048;

interface KeyExpiryOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly store: Store;
  readonly datacenter: string;
  readonly apply: (command: Command) => Promise<void>;
  /** Whether all servers of the cluster run Rollcall. */
  readonly canUseRanges: () => boolean;
}

export class KeyExpiry implements Disposable {
  readonly #options: KeyExpiryOptions;
  readonly #timer: Disposable;
  #isDeleting = false;
  #isClosed = false;

  constructor(options: KeyExpiryOptions) {
    this.#options = options;
    this.#timer = everyAligned(options.clock, INTERVAL_MS, () => {
      if (!this.#isDeleting) void this.#deleteExpired();
    });
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#timer[Symbol.dispose]();
  }

  async #deleteExpired(): Promise<void> {
    const { clock, logger } = this.#options;
    this.#isDeleting = true;
    try {
      await this.#deleteUntil(clock.wallMs());
    } catch (error) {
      if (!this.#isClosed) {
        logger.error("failed to delete expired keys", { error: messageOf(error) });
      }
    } finally {
      this.#isDeleting = false;
    }
  }

  /**
   * Deletes the keys that have expired by `untilMs`. Keys that expire during this work wait for the
   * next call, because each command would otherwise delete only a few keys.
   */
  async #deleteUntil(untilMs: number): Promise<void> {
    const { store, canUseRanges } = this.#options;
    const { length } = store.view().expiredKeys(untilMs, TRANSACTION_KEYS_MAX + 1);
    const useRanges = length > TRANSACTION_KEYS_MAX && canUseRanges();
    while (!this.#isClosed) {
      const expired = store.view().expiredKeys(untilMs, useRanges ? 1 : BATCH_SIZE);
      if (expired.length === 0) return;
      await (useRanges ? this.#deleteRanges(untilMs) : this.#delete(expired));
    }
  }

  #deleteRanges(untilMs: number): Promise<void> {
    const { store, apply, datacenter: Datacenter } = this.#options;
    const Ranges = store.view().expiredRanges(untilMs, RANGES_WORK_MAX);
    return apply({ type: "ExpireKeys", body: { Datacenter, Ranges, MaxIndex: store.lastIndex } });
  }

  async #delete(expired: readonly DirEntry[]): Promise<void> {
    const { store, apply, datacenter: Datacenter } = this.#options;
    await apply({ type: "Txn", body: { Datacenter, Ops: expired.map(deletion) } });
    // If one of the keys was written meanwhile, the transaction has deleted none.
    const view = store.view();
    const left = expired.filter(
      ({ Key, ModifyIndex }) => view.key(Key)?.ModifyIndex === ModifyIndex,
    );
    await Promise.all(
      left.map((DirEnt) =>
        apply({
          type: "KVS",
          body: { Datacenter, Op: "delete-cas", DirEnt: withoutValue(DirEnt) },
        }),
      ),
    );
  }
}

const withoutValue = (entry: DirEntry): DirEntry => ({ ...entry, Value: null });

const deletion = (entry: DirEntry): TxnOp => kvTxnOp("delete-cas", withoutValue(entry));
