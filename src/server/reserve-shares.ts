/**
 * How much of the storage reserve each writer uses for its sessions and keys. Only the leader that accepted them knows it.
 *
 * A record counts with its largest growth, until it and its tombstone are gone. So taking one lock again and again costs nothing more.
 */
import type { RecordChange, StorageDemand, Tables } from "./state/index.ts";

interface Charge {
  readonly writer: string;
  /** The size of the record before its first charge. */
  readonly baseBytes: number;
  readonly bytes: number;
}
type ChargedRecord = NonNullable<StorageDemand["record"]>;

/** For requests without a token, each top-level folder of keys counts as one writer. */
export const writerOf = (token: string, { kind, name }: ChargedRecord): string =>
  token || (kind === "key" ? name.slice(0, name.indexOf("/") + 1) : kind);

export class ReserveShares {
  /** By key, or by ID of the session. */
  readonly #charges = new Map<string, Charge>();
  readonly #bytesByWriter = new Map<string, number>();
  #totalBytes = 0;

  get totalBytes(): number {
    return this.#totalBytes;
  }

  bytesOf(writer: string): number {
    return this.#bytesByWriter.get(writer) ?? 0;
  }

  charge(writer: string, { name, sizeBytes }: ChargedRecord, growthBytes: number): void {
    const { baseBytes = sizeBytes, bytes: before = 0 } = this.#charges.get(name) ?? {};
    const bytes = Math.max(before, sizeBytes + growthBytes - baseBytes);
    this.#refund(name);
    this.#charges.set(name, { writer, baseBytes, bytes });
    this.#bytesByWriter.set(writer, this.bytesOf(writer) + bytes);
    this.#totalBytes += bytes;
  }

  /** Refunds those of the records that do not exist. */
  settle(
    { kv, tombstones, sessions }: Tables,
    records: readonly Pick<RecordChange, "key">[],
  ): void {
    if (this.#charges.size === 0) return;
    for (const { key } of records) {
      if (!this.#charges.has(key)) continue;
      if ((kv.get(key) ?? tombstones.get(key) ?? sessions.get(key)) === undefined)
        this.#refund(key);
    }
  }

  clear(): void {
    if (this.#charges.size === 0) return;
    this.#charges.clear();
    this.#bytesByWriter.clear();
    this.#totalBytes = 0;
  }

  #refund(name: string): void {
    const charge = this.#charges.get(name);
    if (charge === undefined) return;
    this.#charges.delete(name);
    this.#totalBytes -= charge.bytes;
    const bytes = this.bytesOf(charge.writer) - charge.bytes;
    if (bytes > 0) this.#bytesByWriter.set(charge.writer, bytes);
    else this.#bytesByWriter.delete(charge.writer);
  }
}
