/**
 * Limits how much of the storage reserve each writer uses for sessions and keys. Only the leader
 * that accepted them knows it.
 *
 * Without this limit, a program that leaks locks or sessions uses up the reserve, and Vault and
 * Patroni cannot fail over. Test: "a cluster whose KV store a token has filled still locks,
 * registers and takes access away". The maintenance checks beyond the quota count as one more
 * writer, so that a maintenance that ends returns its room.
 */
import type { StorageDemand, Tables } from "../state/index.ts";

export class ReserveShares {
  /**
   * The writer that is charged for each record, and the amount, by the key of the record in its
   * table. A record costs at most its size, even if its lock is taken again and again.
   */
  readonly #charges = new Map<string, Readonly<{ writer: string; bytes: number }>>();
  readonly #bytesByWriter = new Map<string, number>();
  /**
   * The number of pending commands that write each record. A refund waits for them, because they
   * can create the record again.
   */
  readonly #pendingWrites = new Map<string, number>();

  /**
   * Charges nothing, and returns false, if one of the writers has already used more than
   * `maxBytes`.
   */
  tryToCharge(token: string, demands: readonly StorageDemand[], maxBytes: number): boolean {
    const usedBy = (group: string): number => this.#bytesByWriter.get(token || group) ?? 0;
    if (demands.some(({ record }) => record && usedBy(record.group) > maxBytes)) return false;
    for (const { record, bytes: growthBytes } of demands) {
      if (record === undefined) continue;
      const writer = token || record.group;
      const oldBytes = this.#refund(record.name);
      // The command can fail and leave a larger record, so it never lowers the charge.
      const bytes = Math.max(oldBytes, Math.min(oldBytes + growthBytes, record.sizeBytes));
      this.#charges.set(record.name, { writer, bytes });
      this.#bytesByWriter.set(writer, usedBy(record.group) + bytes);
    }
    return true;
  }

  /**
   * Counts the start or the end of a pending command. A command that has failed has no changes, so
   * its end also refunds.
   */
  countPending(demands: readonly StorageDemand[], step: 1 | -1, tables: Tables): void {
    for (const { name } of demands.flatMap(({ record }) => record ?? [])) {
      const count = (this.#pendingWrites.get(name) ?? 0) + step;
      if (count > 0) this.#pendingWrites.set(name, count);
      else this.#pendingWrites.delete(name);
      this.refundIfGone(name, tables);
    }
  }

  refundIfGone(name: string, { kv, tombstones, sessions, checks }: Tables): void {
    if (!this.#charges.has(name) || this.#pendingWrites.has(name)) return;
    if (![kv, tombstones, sessions, checks].some((table) => table.get(name))) this.#refund(name);
  }

  clear(): void {
    for (const name of this.#charges.keys()) this.#refund(name);
  }

  /** Cancels the charge for a record, and returns the number of refunded bytes. */
  #refund(name: string): number {
    const { writer = "", bytes = 0 } = this.#charges.get(name) ?? {};
    this.#charges.delete(name);
    const restBytes = (this.#bytesByWriter.get(writer) ?? 0) - bytes;
    if (restBytes > 0) this.#bytesByWriter.set(writer, restBytes);
    else this.#bytesByWriter.delete(writer);
    return bytes;
  }
}
