/**
 * KV replication: the leader keeps the keys under a prefix equal to those of another datacenter.
 *
 * It queries the source for changes since the last response, with a blocking query, and writes new
 * and different keys in transactions of bounded size. Deleted keys are found by counting: with all
 * changes written, extra keys here mean that some were deleted there. So the only state is the
 * index up to which everything was written. A new leader starts without it and compares all keys
 * once; unchanged keys are not written.
 *
 * A Consul server cannot send changes only: it returns all keys whenever one has changed.
 */
import {
  runInPortions,
  filterInSteps,
  forEachInSteps,
  mapInSteps,
  type Steps,
} from "../../collections/index.ts";
import { messageOf, refused, RollcallError } from "../../errors/index.ts";
import { goQuote, MILLISECOND } from "../../encoding/go/index.ts";
import {
  kvTxnOp,
  sameBytes,
  ZERO_KV_ENTRY,
  type Command,
  type DirEntry,
  type KvReplication,
  type KvReplicationState,
  type TxnOp,
} from "../../model/index.ts";
import type { Clock, Instant, Logger, Random, Scheduler } from "../../platform/index.ts";
import type { Delegate, Methods } from "../../rpc/index.ts";
import type { Store } from "../state/index.ts";
import {
  batchesOf,
  CONSISTENT_QUERY,
  repeatRounds,
  type BatchLimits,
  type SourceWatch,
} from "./replication-rounds.ts";
import { OtherSourceError } from "./replication-source.ts";

/** The limits of one batch of writes. They are those of a client's transaction and of a value. */
const BATCH_LIMITS: BatchLimits<TxnOp> = {
  count: 64,
  bytes: 512 * 1024,
  sizeOf: ({ KV }) => KV?.DirEnt.Value?.length ?? 0,
};
/** Maximum number of keys in one request for permissions. */
const AUTHORIZED_KEYS_MAX = 1000;
/**
 * The wait time of a blocking query to a source that sends only changes. The next constant is for
 * sources that return all keys.
 */
const WAIT_FOR_CHANGES_MS = 10_000;
const WAIT_FOR_ALL_MS = 300_000;
/** The delay beyond a query's wait time after which its response counts as missing. */
const RESPONSE_GRACE_MS = 5000;
/** Interval of full comparisons, in case the source was restored from a snapshot. */
const FULL_SYNC_INTERVAL_MS = 600_000;

export interface KvReplicatorOptions extends SourceWatch {
  readonly clock: Clock;
  readonly random: Random;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly rule: KvReplication;
  readonly store: Store;
  /** Handles calls for the source datacenter. */
  readonly delegate: Delegate;
  /** Returns the token for the source datacenter. It must be able to read all keys of the rule. */
  readonly token: () => string;
  /** Resolves once the operations are applied here. */
  readonly write: (ops: readonly TxnOp[]) => Promise<void>;
}

export class KvReplicator implements Disposable {
  readonly #options: KvReplicatorOptions;
  readonly #stopping = new AbortController();
  /** Index of the source up to which everything was written; 0 causes a full comparison. */
  #index = 0;
  #sendsChangesOnly = true;
  /**
   * Whether the source has answered every call since the copy was last complete. Then deletions are
   * intended.
   */
  #isFollowing = false;
  #fullSyncAt: Instant | undefined;
  /** When the copy was last complete; at first, when this object was created. */
  #lastCompleteAt: Instant;
  /**
   * The time by which the next response of the source is due. Until then, the copy counts as
   * complete.
   */
  #upToDateUntil: Instant | undefined;
  #writtenCount = 0;
  #lastError = "";

  constructor(options: KvReplicatorOptions) {
    this.#options = options;
    this.#lastCompleteAt = options.clock.now();
    const { clock, random, onSourceAlive } = options;
    const round = async (signal: AbortSignal): Promise<void> => {
      await this.#round(signal);
      this.#lastError = "";
    };
    const onFailure = (error: unknown): void => this.#noteFailure(error);
    void repeatRounds({ clock, random, round, onFailure, onSourceAlive }, this.#stopping.signal);
  }

  get state(): KvReplicationState {
    const { prefix, from, writable } = this.#options.rule;
    return {
      Type: "keys",
      Prefix: prefix,
      From: from,
      Writable: writable,
      Index: this.#index,
      Written: this.#writtenCount,
      Lag: this.lagMs * MILLISECOND,
      LastError: this.#lastError,
    };
  }

  get lagMs(): number {
    const now = this.#options.clock.now();
    const isComplete = this.#upToDateUntil !== undefined && now <= this.#upToDateUntil;
    return isComplete ? 0 : now - this.#lastCompleteAt;
  }

  [Symbol.dispose](): void {
    this.#stopping.abort();
  }

  #noteFailure(error: unknown): void {
    const { logger, rule } = this.#options;
    this.#upToDateUntil = undefined;
    this.#lastError = messageOf(error);
    logger.warn("failed to replicate keys", { ...rule, error: this.#lastError });
  }

  async #round(signal: AbortSignal): Promise<void> {
    const { clock, rule } = this.#options;
    const calledAt = clock.now();
    if (calledAt >= (this.#fullSyncAt ?? -Infinity) + FULL_SYNC_INTERVAL_MS) this.#index = 0;
    const since = this.#index;
    const MaxQueryTimeMs = this.#sendsChangesOnly ? WAIT_FOR_CHANGES_MS : WAIT_FOR_ALL_MS;
    if (since > 0) {
      this.#upToDateUntil = (calledAt +
        MaxQueryTimeMs * JITTER_FACTOR_MAX +
        RESPONSE_GRACE_MS) as Instant;
    }

    const { value, meta } = await this.#callSource(
      "KVS.List",
      {
        ...CONSISTENT_QUERY,
        Datacenter: rule.from,
        Key: rule.prefix,
        Since: since,
        MinQueryIndex: since,
        MaxQueryTimeMs,
      },
      signal,
    );
    if (meta.Index < since) {
      // The source's index went back, so it was restored: compare all keys.
      this.#fullSyncAt = undefined;
      this.#isFollowing = false;
      return;
    }

    const { Entries, Count = 0 } = value;
    if (since > 0) this.#sendsChangesOnly = Count > 0 || Entries.length === 0;
    try {
      const changed = await this.#run(filterInSteps(Entries, (entry) => this.#differs(entry)));
      await this.#write(writesOf(changed), signal);
    } catch (error) {
      // Only deletions at the source can make room in a full copy, so apply them before giving up.
      const isFull = error instanceof RollcallError && error.code === "storage/full";
      if (isFull) await this.#write(await this.#deletionsByKeys(signal), signal);
      throw error;
    }

    if (Count > 0) await this.#write(await this.#deletionsByCount(Count, signal), signal);
    else {
      const sourceKeys = await this.#run(mapInSteps(Entries, ({ Key }) => Key));
      await this.#write(await this.#deletionsExcept(sourceKeys, signal), signal);
      this.#fullSyncAt = calledAt;
    }

    this.#index = meta.Index;
    this.#isFollowing = true;
    this.#lastCompleteAt = clock.now();
  }

  async #callSource<M extends "KVS.List" | "KVS.ListKeys" | "ACL.Authorize">(
    method: M,
    args: Methods[M]["args"],
    signal: AbortSignal,
  ): Promise<Methods[M]["reply"]> {
    try {
      const Token = this.#options.token();
      return await this.#options.delegate.call(method, { ...args, Token }, { signal });
    } catch (error) {
      // A failed call means that the source has not answered every call. The exception is the error
      // of a source without ACLs, which refuses only `ACL.Authorize`.
      this.#isFollowing &&= hasNoAcls(error);
      // The indexes of another cluster say nothing about the copy.
      if (error instanceof OtherSourceError) this.#index = 0;
      throw error;
    }
  }

  /**
   * Refuses to delete all local keys because the source has none.
   *
   * @throws {RollcallError} if the source is empty at first contact or after an outage, and there
   *   are keys here. The source may have lost its data, or the rule may be configured on the wrong
   *   side; this copy could be the only one left. During normal replication, deletions apply down
   *   to the last key.
   */
  #refuseEmptySource(): void {
    const { rule } = this.#options;
    if (this.#isFollowing) return;
    const detail = `${rule.from} has no keys under "${rule.prefix}"; keeping this datacenter's keys`;
    throw refused(detail);
  }

  #differs({ Key, Flags, Value }: DirEntry): boolean {
    const known = this.#options.store.tables.kv.get(Key);
    return known?.Flags !== Flags || !sameBytes(known.Value ?? NO_BYTES, Value ?? NO_BYTES);
  }

  /** Returns the keys that this datacenter has under the prefix at the time of the call. */
  async #ownKeys(): Promise<readonly string[]> {
    const { store, rule } = this.#options;
    return this.#run(mapInSteps(store.snapshot().kv.rows.entries(rule.prefix), ([key]) => key));
  }

  async #run<T>(steps: Steps<T>): Promise<T> {
    const { scheduler } = this.#options;
    return runInPortions(steps, () =>
      scheduler.yield("bulk", "replication", this.#stopping.signal),
    );
  }

  /**
   * Returns the same as `#deletionsExcept`, but requests the keys of the source only if the numbers
   * of keys differ.
   *
   * @param sourceCount the source's number of keys at the last response
   */
  async #deletionsByCount(sourceCount: number, signal: AbortSignal): Promise<Iterable<TxnOp>> {
    if ((await this.#ownKeys()).length === sourceCount) return [];
    return this.#deletionsByKeys(signal);
  }

  async #deletionsByKeys(signal: AbortSignal): Promise<Iterable<TxnOp>> {
    const { rule } = this.#options;
    const { value } = await this.#callSource(
      "KVS.ListKeys",
      { ...CONSISTENT_QUERY, Datacenter: rule.from, Prefix: rule.prefix, Seperator: "" },
      signal,
    );
    return this.#deletionsExcept(value.Keys, signal);
  }

  /**
   * Returns operations that delete the keys which the source does not have.
   *
   * @throws {RollcallError} `request/forbidden` if the token may not read one of them: the source
   *   would hide it
   */
  async #deletionsExcept(
    sourceKeys: readonly string[],
    signal: AbortSignal,
  ): Promise<Iterable<TxnOp>> {
    const kept = new Set<string>();
    await this.#run(forEachInSteps(sourceKeys, (key) => kept.add(key)));
    const missing = await this.#run(filterInSteps(await this.#ownKeys(), (key) => !kept.has(key)));
    if (kept.size === 0 && missing.length > 0) this.#refuseEmptySource();

    for (let at = 0; at < missing.length; at += AUTHORIZED_KEYS_MAX) {
      await this.#requireReadable(missing.slice(at, at + AUTHORIZED_KEYS_MAX), signal);
    }
    return deletionsOf(missing);
  }

  async #requireReadable(keys: readonly string[], signal: AbortSignal): Promise<void> {
    const { from: Datacenter } = this.#options.rule;
    const Requests = keys.map((Segment) => ({ Resource: "key", Segment, Access: "read" }));
    try {
      const args = { ...CONSISTENT_QUERY, Datacenter, Requests };
      const responses = await this.#callSource("ACL.Authorize", args, signal);
      const denied = responses.find(({ Allow }) => !Allow);
      if (denied === undefined) return;
      const detail = `Permission denied: the replication token cannot read ${goQuote(denied.Segment)} in ${Datacenter}; keeping this datacenter's keys`;
      throw new RollcallError("request/forbidden", detail);
    } catch (error) {
      if (!hasNoAcls(error)) throw error;
    }
  }

  async #write(ops: Iterable<TxnOp>, signal: AbortSignal): Promise<void> {
    for (const batch of batchesOf(ops, BATCH_LIMITS)) {
      signal.throwIfAborted();
      this.#upToDateUntil = undefined;
      await this.#options.write(batch);
      this.#writtenCount += batch.length;
    }
  }
}

/** The largest factor by which servers extend the wait time of a blocking query. */
const JITTER_FACTOR_MAX = 1 + 1 / 16;
const hasNoAcls = (error: unknown): boolean =>
  error instanceof RollcallError && error.code === "feature/disabled";
const NO_BYTES = new Uint8Array(0);

function* writesOf(entries: readonly DirEntry[]): Generator<TxnOp, void> {
  for (const { Key, Flags, Value } of entries) {
    yield kvTxnOp("set", { ...ZERO_KV_ENTRY, Key, Flags, Value });
  }
}

function* deletionsOf(keys: readonly string[]): Generator<TxnOp, void> {
  for (const Key of keys) yield kvTxnOp("delete", { ...ZERO_KV_ENTRY, Key });
}

/**
 * Returns the log command for a batch. A large value is alone in its batch, and only a `KVS`
 * command can be split into chunks.
 */
export function toReplicationCommand(Datacenter: string, Ops: readonly TxnOp[]): Command {
  const only = Ops.length === 1 ? Ops[0]?.KV : undefined;
  if (only?.Verb !== "set") return { type: "Txn", body: { Datacenter, Ops } };
  return { type: "KVS", body: { Datacenter, Op: "set", DirEnt: only.DirEnt } };
}
