/**
 * The storage quota: the leader refuses commands that add data once the state needs too much
 * memory. Model: etcd's quota.
 *
 * There are two thresholds. Plain keys and imports stop at 90 % of the quota, and all growth stops
 * at 100 %. The space between them is the reserve, so that a program that fills the KV store stops
 * neither locks nor discovery. Deletes, updates that are no larger, and statuses always pass. Each
 * further rule names the test that fails for an honest user without it.
 *
 * No log command and no replicated alarm belongs to the quota, since Consul servers must understand
 * the log. A follower applies all that its leader commits, and only warns.
 */
import { forEachInSteps, type Steps } from "../../collections/index.ts";
import { LimitError } from "../../limits/index.ts";
import {
  DATA_SHARE,
  isNearlyFull,
  quotaOf,
  type Command,
  type StorageUsage,
} from "../../model/index.ts";
import { RepeatLimit, type Clock, type Logger } from "../../platform/index.ts";
import type { EndpointContext } from "../endpoints/index.ts";
import { ReserveShares } from "./reserve-shares.ts";
import {
  boundOfCopiedTags,
  CopiedTags,
  sizeOfCommand,
  storageDemandsOf,
  withShortOutputs,
} from "../state/index.ts";
import type { RecordChange, StorageDemand, Store, Tables } from "../state/index.ts";

/**
 * The factor by which a restored state may exceed the quota. A full cluster grows a little beyond
 * its quota, and its own snapshot must still be restorable.
 */
const RESTORE_FACTOR = 1.1;
const ADVICE = "give the servers more memory, or raise limits.storage_max_bytes";

/**
 * Returns the overdraft: how many bytes beyond the quota each leader accepts for denials (writes
 * that take access away), and again for maintenance checks. Without it, an operator could not take
 * access or traffic away. Tests: "a full storage accepts %s", with a denial or a maintenance.
 */
const overdraftMaxOf = (quotaBytes: number): number => Math.max(0.01 * quotaBytes, 65_536);
/**
 * The excess over the quota, in overdrafts, up to which a check's new status may bring a short
 * output and the tags of its service without needing room. Without this limit, a writer of many
 * checks could fill the memory. Beyond it, the leader drops outputs, and refuses longer tags.
 */
const STATUS_OVERDRAFTS = 5;

/**
 * The share of the quota that tombstones must use before a nearly full leader reaps them early.
 * Fewer are not worth it: each early reaping raises the index of all prefixes, so their watches
 * return once without a change.
 */
const TOMBSTONE_SHARE = 0.05;

const sumOf = (demands: readonly StorageDemand[]): number =>
  demands.reduce((sum, { bytes }) => sum + bytes, 0);

interface StorageQuotaOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly store: Store;
  readonly memoryLimitBytes: number;
  /**
   * Whether ACLs are enabled. Without them, a caller can send any text as its token, so tokens do
   * not identify writers.
   */
  readonly hasAcls: boolean;
  /** Returns `limits.storage_max_bytes`; 0 for the default. */
  readonly configuredBytes: () => number;
}

export class StorageQuota {
  readonly #options: StorageQuotaOptions;
  readonly #warnings: RepeatLimit;
  readonly #shares = new ReserveShares();
  readonly #copiedTags = new CopiedTags();
  #sizeBytes = 0;
  /** The size of the commands that were accepted, but are not applied yet. */
  #pendingBytes = 0;
  /**
   * The net growth of the state by the commands in flight. Unlike `#pendingBytes`, it excludes the
   * data that they replace, so that large updates in flight do not block the reserve.
   */
  #pendingGrowthBytes = 0;
  /** The bytes beyond the quota that this leader has accepted for writes that take access away. */
  #denialBytes = 0;

  constructor(options: StorageQuotaOptions) {
    this.#options = options;
    this.#warnings = new RepeatLimit(options.clock);
    options.store.observe({
      prepare: (tables, _index, changes) => this.#refund(tables, changes),
      restored: () => {
        this.#shares.clear();
        this.#measure();
      },
    });
  }

  *#refund(tables: Tables, changes: readonly RecordChange[]): Steps<() => boolean> {
    yield* forEachInSteps(changes, ({ key }) => this.#shares.refundIfGone(key, tables));
    return () => {
      this.#measure();
      return false;
    };
  }

  get usage(): StorageUsage {
    const { configuredBytes, memoryLimitBytes } = this.#options;
    return { SizeBytes: this.#sizeBytes, QuotaBytes: quotaOf(configuredBytes(), memoryLimitBytes) };
  }

  /** Whether tombstones use room that writes will soon need. */
  get hasTooManyTombstones(): boolean {
    const { usage } = this;
    const { sizeBytes } = this.#options.store.tables.tombstones;
    return isNearlyFull(usage) && sizeBytes > TOMBSTONE_SHARE * usage.QuotaBytes;
  }

  /**
   * Describes a state that this server could not restore. Only a leader with a larger quota, or
   * without one, creates it.
   */
  get excess(): string | undefined {
    const { SizeBytes, QuotaBytes } = this.usage;
    if (SizeBytes <= RESTORE_FACTOR * QuotaBytes) return undefined;
    return `its state of ${SizeBytes} bytes exceeds its storage quota of ${QuotaBytes} bytes`;
  }

  /**
   * Checks that the state of a snapshot fits into the quota.
   *
   * @throws {LimitError} `storage` if a state of this size is too large to restore
   */
  requireRoomForState(sizeBytes: number): void {
    const { QuotaBytes } = this.usage;
    if (sizeBytes <= RESTORE_FACTOR * QuotaBytes) return;
    const text = `The snapshot needs more than the storage quota of ${QuotaBytes} bytes: ${ADVICE}`;
    throw new LimitError("storage", text);
  }

  /** Returns `propose`, extended to reject with the `LimitError` `storage`. */
  enforce(propose: EndpointContext["apply"]): EndpointContext["apply"] {
    const { store, hasAcls } = this.#options;
    const apply: EndpointContext["apply"] = (command, origin) => {
      if (origin?.isDelete === true) return propose(command, origin);

      // The exact demand of copied tags costs a tenth of a registration, so a bound is tried first.
      const commandBytes = sizeOfCommand(command);
      const boundBytes = commandBytes + boundOfCopiedTags(command);
      if (boundBytes <= this.#dataRoomBytes) {
        return this.#track(command, propose(command, origin), boundBytes, boundBytes);
      }

      const copies = this.#copiedTags.demandsOf(command, store.tables);
      const bytes = commandBytes + sumOf(copies);
      if (bytes <= this.#dataRoomBytes) {
        return this.#track(command, propose(command, origin), bytes, bytes);
      }

      const withoutOutputs = this.#hasRoomForStatuses(bytes)
        ? undefined
        : withShortOutputs(command, store.tables, 0);
      if (withoutOutputs !== undefined) return apply(withoutOutputs, origin);
      const written = storageDemandsOf(command, store.tables);
      const growing = [...written, ...copies].filter((demand) => demand.bytes > 0);
      const hasRoom = this.#hasRoomForStatuses(sumOf(growing));
      const demands = growing.filter(({ use }) => use !== "status" || !hasRoom);
      const growthBytes = sumOf(demands);
      const refusal = this.#admit(demands, growthBytes, hasAcls ? (origin?.token ?? "") : "");
      if (refusal === undefined) {
        return this.#track(command, propose(command, origin), bytes, growthBytes, written);
      }
      const shortened = withShortOutputs(command, store.tables);
      if (shortened !== undefined) return apply(shortened, origin);
      const { SizeBytes, QuotaBytes } = this.usage;
      const text = `The storage of the servers is full: ${SizeBytes + this.#pendingGrowthBytes} of ${QuotaBytes} bytes are in use, and the write needs ${growthBytes}. ${refusal}Delete data, ${ADVICE}`;
      return Promise.reject(new LimitError("storage", text));
    };
    return apply;
  }

  get #dataRoomBytes(): number {
    return DATA_SHARE * this.usage.QuotaBytes - this.#sizeBytes - this.#pendingBytes;
  }

  #hasRoomForStatuses(bytes: number): boolean {
    const { SizeBytes, QuotaBytes } = this.usage;
    const maxBytes = QuotaBytes + STATUS_OVERDRAFTS * overdraftMaxOf(QuotaBytes);
    return SizeBytes + this.#pendingBytes + bytes <= maxBytes;
  }

  /**
   * Decides whether a write fits into the storage quota. Returns undefined if the state may grow by
   * `bytes`. Otherwise returns a sentence that says why free room is refused, or "".
   */
  #admit(demands: readonly StorageDemand[], bytes: number, token: string): string | undefined {
    if (bytes === 0 || bytes <= this.#dataRoomBytes) return undefined;
    const { SizeBytes, QuotaBytes } = this.usage;
    const freeBytes = QuotaBytes - SizeBytes - this.#pendingGrowthBytes;
    if (bytes > freeBytes) {
      const maxBytes = overdraftMaxOf(QuotaBytes) - bytes;
      if (demands.every(({ use }) => use === "maintenance")) {
        return this.#shares.tryToCharge("", demands, maxBytes) ? undefined : "";
      }
      if (demands.some(({ use }) => use !== "denial") || this.#denialBytes > maxBytes) return "";
      this.#denialBytes += bytes;
      return undefined;
    }
    if (demands.some(({ use }) => use === "data")) return "The last 10% is reserved. ";
    // A writer stops at half of what is free, so it leaves two thirds to the others (Choudhury and
    // Hahne: dynamic thresholds).
    const shared = demands.filter(({ use }) => use === "cluster");
    const isCharged = this.#shares.tryToCharge(token, shared, freeBytes / 2 - bytes);
    return isCharged ? undefined : "The rest is for other writers. ";
  }

  /** Counts a command as pending until it is applied or has failed. */
  #track<T>(
    command: Command,
    result: Promise<T>,
    bytes: number,
    growth: number,
    demands?: readonly StorageDemand[],
  ) {
    const count = (step: 1 | -1): void => {
      this.#pendingBytes += step * bytes;
      this.#pendingGrowthBytes += step * growth;
      this.#copiedTags.countPending(command, step);
      if (demands) this.#shares.countPending(demands, step, this.#options.store.tables);
    };
    const release = (): void => count(-1);
    count(1);
    result.then(release, release);
    return result;
  }

  #measure(): void {
    const { store, logger } = this.#options;
    this.#sizeBytes = store.sizeBytes;
    const { usage } = this;
    if (!isNearlyFull(usage)) {
      this.#shares.clear();
      this.#denialBytes = 0;
    } else if (this.#warnings.admit("") !== undefined) {
      const text = `The storage is nearly full, and the leader refuses new keys at 90% of its quota. Delete data, ${ADVICE}`;
      logger.warn(text, { size_bytes: usage.SizeBytes, quota_bytes: usage.QuotaBytes });
    }
  }
}
