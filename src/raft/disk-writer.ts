/**
 * Writes the changes of the core to the write-ahead log, and reports in order when they are
 * durable.
 */
import type { EffectOf, Ticket } from "./core/effects.ts";
import { toWalEntry, type Entry } from "./core/entry.ts";
import type { Wal } from "./wal/index.ts";

export interface DiskWriterOptions {
  readonly wal: Wal;
  readonly onDurable: (ticket: Ticket) => void;
  /** The log has lost a write: the server must stop. */
  readonly onFailure: (error: Error) => void;
}

export class DiskWriter {
  readonly #options: DiskWriterOptions;
  /** Resolves when the write of the previous ticket is complete. */
  #last: Promise<void> = Promise.resolve();

  constructor(options: DiskWriterOptions) {
    this.#options = options;
  }

  /** Resolves once all writes so far are durable. */
  get idle(): Promise<void> {
    return this.#last;
  }

  persist({ ticket, hardState, truncateFrom, entries }: EffectOf<"persist">): void {
    const { wal } = this.#options;
    // The log performs the calls in order. Reads return their result immediately.
    const writes: Promise<void>[] = [];
    if (hardState !== undefined) writes.push(wal.saveHardState(hardState));
    if (truncateFrom !== undefined) writes.push(wal.truncateFrom(truncateFrom));
    if (entries.length > 0) writes.push(this.#append(entries));
    this.#reportInOrder(ticket, writes);
  }

  restore({ ticket, snapshot, log }: EffectOf<"restore">): void {
    const { wal } = this.#options;
    this.#reportInOrder(
      ticket,
      log === "reset" ? [wal.resetTo(snapshot.index, snapshot.term)] : [],
    );
  }

  /** Reports later writes as durable only after `work`. The server stops if `work` fails. */
  holdUntil(work: Promise<void>): void {
    this.#last = Promise.all([this.#last, work]).then(() => undefined);
    this.#last.catch((error: unknown) => this.#options.onFailure(error as Error));
  }

  async #append(entries: readonly Entry[]): Promise<void> {
    const { wal } = this.#options;
    const last = entries.at(-1);
    const isStored = (): boolean => last !== undefined && wal.term(last.index) === last.term;
    const appended = wal.append(entries.map(toWalEntry));
    const wasAppended = isStored();
    try {
      await appended;
    } catch (error) {
      // A failure is harmless if the entries were truncated before they were durable, because the
      // core has truncated them too.
      if (!wasAppended || isStored()) throw error;
    }
  }

  #reportInOrder(ticket: Ticket, writes: readonly Promise<void>[]): void {
    const all = writes.length === 1 ? writes[0] : Promise.all(writes);
    const previous = this.#last;
    this.#last = (async () => {
      await all;
      await previous;
      this.#options.onDurable(ticket);
    })();
    this.#last.catch((error: unknown) => this.#options.onFailure(error as Error));
  }
}
