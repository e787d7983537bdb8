/**
 * The part of the log in memory: the terms of all entries, the newest entries, and the damaged
 * ranges.
 */
import type { IndexRange, WalEntry } from "./wal.ts";

/** Consecutive entries of one term. */
interface Run {
  readonly from: number;
  /** The term of these entries, or 0 if it is unknown. */
  readonly term: number;
}

/** The term of each entry in the log. */
export class TermIndex {
  /** The index before the first entry. */
  #base: number;
  #last: number;
  /**
   * The runs of entries with one term, in ascending order. Each ends where the next one starts, and
   * the first starts at `#base`.
   */
  #runs: Run[];

  /**
   * Creates an empty index that starts after the entry at `index`.
   *
   * @param term of the entry at `index`, which precedes the first one; 0 if unknown
   */
  constructor(index: number, term: number) {
    this.#base = index;
    this.#last = index;
    this.#runs = [{ from: index, term }];
  }

  get lastIndex(): number {
    return this.#last;
  }

  /**
   * Returns the term of the entry at an index.
   *
   * @returns undefined if there is no entry or its term is unknown
   */
  term(index: number): number | undefined {
    if (index === 0) return 0;
    if (index < this.#base || index > this.#last) return undefined;
    const term = this.#runs[this.#runAt(index)]?.term;
    return term === 0 ? undefined : term;
  }

  push(term: number): void {
    this.#last += 1;
    if (this.#runs.at(-1)?.term !== term) this.#runs.push({ from: this.#last, term });
  }

  /** Removes `index` and later entries. `index` must be after the base. */
  truncateFrom(index: number): void {
    while ((this.#runs.at(-1)?.from ?? 0) >= index) this.#runs.pop();
    this.#last = Math.min(this.#last, index - 1);
  }

  /** Removes the entries before `index`, which becomes the base. */
  dropBefore(index: number): void {
    if (index <= this.#base) return;
    const [first, ...rest] = this.#runs.slice(this.#runAt(index));
    this.#base = index;
    this.#runs = [{ from: index, term: first?.term ?? 0 }, ...rest];
  }

  #runAt(index: number): number {
    let low = 0;
    let high = this.#runs.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if ((this.#runs[middle]?.from ?? 0) <= index) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}

/** Approximate memory use besides the bytes of an entry. */
const ENTRY_OVERHEAD_BYTES = 150;
/**
 * The number of removed entries at which the front of the array is cut off. That happens in
 * batches, because it moves all other entries.
 */
const HOLES_MAX = 1024;

export class EntryBuffer {
  #entries: (WalEntry | undefined)[] = [];
  /** The number of removed entries that still occupy the front of the array. */
  #holes = 0;
  #sizeBytes = 0;

  /** The index of the oldest entry in the buffer, or Infinity if the buffer is empty. */
  get firstIndex(): number {
    return this.#entries[this.#holes]?.index ?? Number.POSITIVE_INFINITY;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  push(entry: WalEntry): void {
    this.#entries.push(entry);
    this.#sizeBytes += costOf(entry);
  }

  truncateFrom(index: number): void {
    for (let last = this.#entries.at(-1); last !== undefined && last.index >= index;) {
      this.#entries.pop();
      this.#sizeBytes -= costOf(last);
      last = this.#entries.at(-1);
    }
  }

  clear(): void {
    this.#entries = [];
    this.#holes = 0;
    this.#sizeBytes = 0;
  }

  /** Removes the oldest entries before `index` while the total exceeds `keptBytesMax`. */
  trimBefore(index: number, keptBytesMax: number): void {
    while (this.#sizeBytes > keptBytesMax && this.firstIndex < index) {
      const oldest = this.#entries[this.#holes];
      if (oldest !== undefined) this.#sizeBytes -= costOf(oldest);
      this.#entries[this.#holes] = undefined;
      this.#holes += 1;
    }
    if (this.#holes < HOLES_MAX && this.#holes < this.#entries.length) return;
    this.#entries.splice(0, this.#holes);
    this.#holes = 0;
  }

  /**
   * Returns at least one entry, if `from` exists, and more while their total size is at most
   * `maxBytes`.
   */
  read(from: number, through: number, maxBytes: number): readonly WalEntry[] {
    const start = this.#holes + from - this.firstIndex;
    const entries: WalEntry[] = [];
    let bytes = 0;
    for (let at = start; at <= start + through - from; at += 1) {
      const entry = this.#entries[at];
      bytes += entry?.bytes.length ?? 0;
      if (entry === undefined || (entries.length > 0 && bytes > maxBytes)) break;
      entries.push(entry);
    }
    return entries;
  }
}

function costOf({ bytes }: WalEntry): number {
  return bytes.length + ENTRY_OVERHEAD_BYTES;
}

export class DamagedRanges {
  /** The damaged ranges, in ascending order. No two of them are adjacent. */
  #ranges: IndexRange[] = [];

  get lowest(): IndexRange | undefined {
    return this.#ranges[0];
  }

  get highestIndex(): number {
    return this.#ranges.at(-1)?.throughIndex ?? 0;
  }

  add(index: number): void {
    this.#remove(index);
    this.#ranges.push({ fromIndex: index, throughIndex: index });
    this.#ranges.sort((a, b) => a.fromIndex - b.fromIndex);
    this.#ranges = this.#ranges.reduce<IndexRange[]>((joined, range) => {
      const before = joined.at(-1);
      if (before === undefined || before.throughIndex + 1 < range.fromIndex) {
        return [...joined, range];
      }
      return [...joined.slice(0, -1), { ...before, throughIndex: range.throughIndex }];
    }, []);
  }

  #remove(index: number): void {
    this.#ranges = this.#ranges.flatMap((range) => [
      ...clipped(range, range.fromIndex, index - 1),
      ...clipped(range, index + 1, range.throughIndex),
    ]);
  }

  truncateFrom(index: number): void {
    this.#ranges = this.#ranges.flatMap((range) => clipped(range, range.fromIndex, index - 1));
  }

  dropBefore(index: number): void {
    this.#ranges = this.#ranges.flatMap((range) => clipped(range, index, range.throughIndex));
  }
}

function clipped(range: IndexRange, from: number, through: number): readonly IndexRange[] {
  const fromIndex = Math.max(range.fromIndex, from);
  const throughIndex = Math.min(range.throughIndex, through);
  return fromIndex <= throughIndex ? [{ fromIndex, throughIndex }] : [];
}
