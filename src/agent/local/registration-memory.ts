/**
 * The memory of this agent's services and checks, in the pool `local`. Only new registrations
 * through the API are refused: an agent must start with those of its configuration and its data
 * directory, and programs repeat their registrations.
 */
import { memoryUpTo, type Account } from "../../limits/index.ts";
import type { CheckDefinition, NodeService } from "../../model/index.ts";

/**
 * The estimated memory of an entry in the local state, with its indexes. For a check, it also
 * covers the record, the timers and an output of the usual size.
 */
const ENTRY_BYTES = 1024;

type Registered = NodeService | CheckDefinition;

const keyOf = (record: Registered): string =>
  "CheckID" in record ? `check ${record.CheckID}` : `service ${record.ID}`;
const sizeOf = (record: Registered): number => ENTRY_BYTES + memoryUpTo(record, Infinity);

export class RegistrationMemory {
  readonly #account: Account;
  readonly #sizes = new Map<string, number>();
  /**
   * The estimated memory of all registrations. It can exceed the size of the account, because not
   * every registration can be refused.
   */
  #totalBytes = 0;

  constructor(account: Account) {
    this.#account = account;
  }

  /**
   * Checks that there is memory for new registrations.
   *
   * @throws {LimitError} `memory_local` if the records need more memory than those that they
   *   replace, and it is not available
   */
  requireRoom(records: readonly Registered[]): void {
    let moreBytes = 0;
    for (const record of records) {
      moreBytes += sizeOf(record) - (this.#sizes.get(keyOf(record)) ?? 0);
    }
    const fits = moreBytes <= 0 || this.#account.resize(this.#totalBytes + moreBytes);
    this.#account.resize(this.#totalBytes);
    if (!fits) throw this.#account.exceeded();
  }

  put(record: Registered): void {
    this.#set(keyOf(record), sizeOf(record));
  }

  remove(kind: "service" | "check", id: string): void {
    this.#set(`${kind} ${id}`, 0);
  }

  #set(key: string, sizeBytes: number): void {
    this.#totalBytes += sizeBytes - (this.#sizes.get(key) ?? 0);
    if (sizeBytes === 0) this.#sizes.delete(key);
    else this.#sizes.set(key, sizeBytes);
    this.#account.resize(this.#totalBytes);
  }
}
