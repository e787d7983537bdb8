/**
 * A write-ahead log in memory, for servers without a data directory. After a restart, such a server
 * needs a new ID. Entries are durable at once. Memory is released only by `dropThrough`, after a
 * snapshot.
 */
import { strict as assert } from "node:assert";
import { RollcallError } from "../../errors/index.ts";
import { NO_HARD_STATE } from "./hard-state.ts";
import { EntryBuffer, TermIndex } from "./log-index.ts";
import type { HardState, Wal, WalEntry, WalState } from "./wal.ts";

export function memoryWal(): Wal {
  return new MemoryWal();
}

class MemoryWal implements Wal {
  readonly #entries = new EntryBuffer();
  #terms = new TermIndex(0, 0);
  #firstIndex = 1;
  #hardState = NO_HARD_STATE;
  #isClosed = false;
  readonly state: WalState = "ok";
  readonly isBehind = false;

  get firstIndex(): number {
    return this.#firstIndex;
  }

  get lastIndex(): number {
    return this.#terms.lastIndex;
  }

  get hardState(): HardState {
    return this.#hardState;
  }

  get sizeBytes(): number {
    return this.#entries.sizeBytes;
  }

  term(index: number): number | undefined {
    return this.#terms.term(index);
  }

  subscribe(): Disposable {
    return { [Symbol.dispose]: () => {} };
  }

  async append(entries: readonly WalEntry[]): Promise<void> {
    this.#requireOpen();
    for (const entry of entries) {
      assert(entry.index === this.lastIndex + 1, "entries must be consecutive");
      assert(Number.isSafeInteger(entry.term) && entry.term > 0, "terms start at 1");
      this.#terms.push(entry.term);
      this.#entries.push(entry);
    }
  }

  async truncateFrom(index: number): Promise<void> {
    this.#requireOpen();
    assert(index >= this.#firstIndex, "cannot truncate deleted entries");
    if (index > this.lastIndex) return;
    this.#terms.truncateFrom(index);
    this.#entries.truncateFrom(index);
  }

  async dropThrough(index: number): Promise<void> {
    this.#requireOpen();
    const dropped = Math.min(index, this.lastIndex);
    if (dropped < this.#firstIndex) return;
    this.#firstIndex = dropped + 1;
    this.#terms.dropBefore(dropped);
    this.#entries.trimBefore(this.#firstIndex, 0);
  }

  async closeSegment(index: number): Promise<number> {
    return index;
  }

  async resetTo(index: number, term: number): Promise<void> {
    this.#requireOpen();
    assert(Number.isSafeInteger(index) && index >= 0, "invalid index");
    this.#terms = new TermIndex(index, term);
    this.#entries.clear();
    this.#firstIndex = index + 1;
  }

  async verify(): Promise<number> {
    return 0;
  }

  async copyFiles(): Promise<void> {}

  async read(from: number, through: number, maxBytes: number): Promise<readonly WalEntry[]> {
    assert(from >= this.#firstIndex && from <= this.lastIndex, "no such entry");
    return this.#entries.read(from, through, maxBytes);
  }

  async saveHardState(hardState: HardState): Promise<void> {
    this.#requireOpen();
    this.#hardState = hardState;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
  }

  #requireOpen(): void {
    if (this.#isClosed) throw new RollcallError("disk/failed", "the log is closed");
  }
}
