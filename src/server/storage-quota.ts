/**
 * The storage quota: the leader refuses commands that add data once the state needs too much memory. Model: etcd's quota.
 *
 * Plain keys and imports stop early. The rest is a reserve, so that a program that fills the KV store stops neither locks nor discovery.
 * `state/storage-demand.ts` assigns each command to a use.
 *
 * No log command and no replicated alarm belongs to it, since Consul servers must understand the log. A follower applies all that its
 * leader commits, and only warns.
 */
import { LimitError } from "../limits/index.ts";
import {
  DATA_SHARE,
  isNearlyFull,
  quotaOf,
  type Command,
  type StorageUsage,
} from "../model/index.ts";
import { RepeatLimit, type Clock, type Logger } from "../platform/index.ts";
import type { Consensus } from "./consensus.ts";
import type { EndpointContext } from "./endpoints/index.ts";
import { ReserveShares, writerOf } from "./reserve-shares.ts";
import {
  sizeOfCommand,
  STORAGE_USES,
  storageDemandsOf,
  withoutGrowth,
  type ApplyResult,
  type StorageDemand,
  type StorageUse,
  type Store,
} from "./state/index.ts";

/** A full cluster grows a little beyond its quota, and its own snapshot must still be restorable. */
const RESTORE_FACTOR = 1.1;
/** Each writer can acquire and release about 50 known keys beyond its share. */
const HANDOVER_BYTES = 16_384;
/** All writers together stop here, since their number has no limit. A leader that finds a larger state accepts an overdraft. */
const HANDOVER_FACTOR = 1.05;
/** A leader accepts restrictions of this part of the quota beyond the quota, and at least a few dozen. */
const OVERDRAFT_SHARE = 0.01;
const OVERDRAFT_MIN_BYTES = 65_536;

interface StorageQuotaOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly store: Store;
  readonly memoryLimitBytes: number;
  /** Without ACLs, any text is a token. */
  readonly hasAcls: boolean;
  /** Returns `limits.storage_max_bytes`; 0 for the default. */
  readonly configuredBytes: () => number;
}

export class StorageQuota {
  readonly #options: StorageQuotaOptions;
  readonly #warnings: RepeatLimit;
  #sizeBytes = 0;
  /** Of the commands that were accepted, but are not applied yet. */
  #pendingBytes = 0;
  /** Like `#pendingBytes`, but without what the commands replace: large updates in flight must not block the reserve. */
  #pendingGrowthBytes = 0;
  readonly #shares = new ReserveShares();
  #overdraftBytes = 0;

  constructor(options: StorageQuotaOptions) {
    this.#options = options;
    this.#warnings = new RepeatLimit(options.clock);
    options.store.observe({
      applied: (tables, _index, changes) => {
        this.#shares.settle(tables, changes);
        this.#measure();
        return false;
      },
      restored: () => {
        this.#shares.clear();
        this.#measure();
      },
    });
  }

  get quotaBytes(): number {
    const { configuredBytes, memoryLimitBytes } = this.#options;
    return quotaOf(configuredBytes(), memoryLimitBytes);
  }

  get usage(): StorageUsage {
    return { SizeBytes: this.#sizeBytes, QuotaBytes: this.quotaBytes };
  }

  /** Describes a state that this server could not restore. Only a leader with a larger quota, or without one, creates it. */
  get excess(): string | undefined {
    const { SizeBytes, QuotaBytes } = this.usage;
    if (SizeBytes <= RESTORE_FACTOR * QuotaBytes) return undefined;
    return `its state of ${SizeBytes} bytes exceeds its storage quota of ${QuotaBytes} bytes`;
  }

  /** Returns `apply`, extended to reject with the `LimitError` `storage`. */
  enforce(propose: EndpointContext["apply"]): EndpointContext["apply"] {
    const { store, hasAcls } = this.#options;
    return (command, origin) => {
      const apply = (accepted: Command): Promise<ApplyResult> => propose(accepted, origin);
      if (origin?.isDelete === true) return apply(command);
      const bytes = sizeOfCommand(command);
      if (bytes <= this.#dataRoomBytes) return this.#track(apply(command), bytes, bytes);
      const demands = storageDemandsOf(command, store.tables);
      const growthBytes = sumOf(demands);
      if (growthBytes === 0 || growthBytes <= this.#dataRoomBytes)
        return this.#track(apply(command), bytes, growthBytes);
      const token = hasAcls ? (origin?.token ?? "") : "";
      const use = STORAGE_USES.find((name) => demands.some((demand) => demand.use === name));
      if (use !== undefined && this.#hasRoom(use, demands, token)) {
        const result = this.#applyCharged(apply, command, { use, demands, token });
        return this.#track(result, bytes, growthBytes);
      }
      const reduced = withoutGrowth(command, store.tables);
      if (reduced === undefined) return Promise.reject(this.#full(use, growthBytes));
      return this.#track(apply(reduced), bytes, 0);
    };
  }

  get #dataRoomBytes(): number {
    return DATA_SHARE * this.quotaBytes - this.#sizeBytes - this.#pendingBytes;
  }

  get #freeBytes(): number {
    return Math.max(0, this.quotaBytes - this.#sizeBytes - this.#pendingGrowthBytes);
  }

  /** @param use the first of `STORAGE_USES` among the demands */
  #hasRoom(use: StorageUse, demands: readonly StorageDemand[], token: string): boolean {
    const bytes = sumOf(demands);
    // A writer stops at half of what is free, so it leaves two thirds to the others (Choudhury and Hahne: dynamic thresholds).
    const shareBytes = this.#freeBytes / 2 + (use === "handover" ? HANDOVER_BYTES : 0);
    const isWithinShare = demands.every(
      ({ record }) =>
        !record || this.#shares.bytesOf(writerOf(token, record)) + bytes <= shareBytes,
    );
    if (use === "data" || !isWithinShare) return false;
    if (bytes <= this.#freeBytes) return true;
    const maxBytes = Math.max(OVERDRAFT_SHARE * this.quotaBytes, OVERDRAFT_MIN_BYTES);
    if (use === "handover") {
      const sizeBytes = this.#sizeBytes + this.#pendingGrowthBytes + bytes;
      return (
        sizeBytes <= HANDOVER_FACTOR * this.quotaBytes ||
        this.#shares.totalBytes + bytes <= maxBytes
      );
    }
    return use === "restriction" && this.#overdraftBytes + bytes <= maxBytes;
  }

  /** Charges the command to its writer or to the overdraft, and refunds what it has not written. */
  async #applyCharged(
    apply: Consensus["apply"],
    command: Command,
    { use, demands, token }: { use: StorageUse; demands: readonly StorageDemand[]; token: string },
  ): Promise<ApplyResult> {
    const isOverdraft = use === "restriction" && sumOf(demands) > this.#freeBytes;
    const overdraftBytes = isOverdraft ? sumOf(demands) : 0;
    this.#overdraftBytes += overdraftBytes;
    for (const { record, bytes } of demands)
      if (record) this.#shares.charge(writerOf(token, record), record, bytes);
    try {
      const result = await apply(command);
      if (result.kind === "refused" || result.value === false)
        this.#overdraftBytes -= overdraftBytes;
      return result;
    } finally {
      const records = demands.flatMap(({ record }) => (record ? [{ key: record.name }] : []));
      this.#shares.settle(this.#options.store.tables, records);
    }
  }

  #track(result: Promise<ApplyResult>, bytes: number, growthBytes: number): Promise<ApplyResult> {
    this.#pendingBytes += bytes;
    this.#pendingGrowthBytes += growthBytes;
    const release = (): void => {
      this.#pendingBytes -= bytes;
      this.#pendingGrowthBytes -= growthBytes;
    };
    result.then(release, release);
    return result;
  }

  /** @throws {LimitError} `storage` if a state of this size is too large to restore */
  requireRoomForState(sizeBytes: number): void {
    if (sizeBytes <= RESTORE_FACTOR * this.quotaBytes) return;
    throw new LimitError(
      "storage",
      `The snapshot needs more than the storage quota of ${this.quotaBytes} bytes. Give the servers more memory, or raise limits.storage_max_bytes`,
    );
  }

  #full(use: StorageUse | undefined, bytes: number): LimitError {
    const usedBytes = this.#sizeBytes + this.#pendingGrowthBytes;
    const hasReserve = bytes <= this.#freeBytes;
    const reserve = use === "data" ? "The last 10 % are reserved" : "The rest is for other writers";
    return new LimitError(
      "storage",
      `The storage of the servers is full: ${usedBytes} of ${this.quotaBytes} bytes are in use, and the write needs ${bytes}. ${hasReserve ? `${reserve}. ` : ""}Delete data, give the servers more memory, or raise limits.storage_max_bytes`,
    );
  }

  #measure(): void {
    const { store, logger } = this.#options;
    this.#sizeBytes = store.sizeBytes;
    const { usage } = this;
    if (!isNearlyFull(usage)) {
      this.#shares.clear();
      this.#overdraftBytes = 0;
      return;
    }
    if (this.#warnings.admit("") === undefined) return;
    logger.warn(
      "The storage is nearly full, and the leader refuses new keys at 90 % of its quota. Delete data, add memory, or raise limits.storage_max_bytes",
      { size_bytes: usage.SizeBytes, quota_bytes: usage.QuotaBytes },
    );
  }
}

const sumOf = (demands: readonly StorageDemand[]): number =>
  demands.reduce((sum, { bytes }) => sum + bytes, 0);
