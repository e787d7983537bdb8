/** A segment file, with the offset of each record. */
import type { DiskFile } from "../../platform/index.ts";
import {
  isBodyValid,
  readBody,
  readRecordHead,
  segmentName,
  type BufferPosition,
  type SegmentHeader,
} from "./segment-format.ts";
import type { WalEntry } from "./wal.ts";

const INITIAL_CAPACITY = 16;

export interface SegmentOptions {
  readonly path: string;
  readonly file: DiskFile;
  readonly header: SegmentHeader;
}

export class Segment implements AsyncDisposable {
  readonly path: string;
  readonly name: string;
  readonly header: SegmentHeader;
  readonly firstIndex: number;
  readonly file: DiskFile;
  /** Offset of the next record. */
  end = 0;
  /**
   * The position of each entry in the file, starting with the entry at `firstIndex`. It is 0 for a
   * corrupt entry.
   */
  #offsets = new Uint32Array(INITIAL_CAPACITY);
  #count = 0;

  constructor({ path, file, header }: SegmentOptions) {
    this.path = path;
    this.name = segmentName(header);
    this.file = file;
    this.header = header;
    this.firstIndex = header.previousIndex + 1;
  }

  get sequence(): number {
    return this.header.sequence;
  }

  /** The index of the last entry, or `firstIndex - 1` if the segment has none. */
  get lastIndex(): number {
    return this.firstIndex + this.#count - 1;
  }

  get isDamaged(): boolean {
    return this.#offsets.subarray(0, this.#count).includes(0);
  }

  /**
   * Returns the position of an entry's record in the file.
   *
   * @returns 0 if the entry is corrupt
   */
  offsetOf(index: number): number {
    return this.#offsets[index - this.firstIndex] ?? 0;
  }

  push(offset: number): void {
    if (this.#count === this.#offsets.length) {
      const larger = new Uint32Array(INITIAL_CAPACITY + 2 * this.#count);
      larger.set(this.#offsets);
      this.#offsets = larger;
    }
    this.#offsets[this.#count] = offset;
    this.#count += 1;
  }

  /** Removes the entries after `index`, which another segment replaces. */
  truncateAfter(index: number): void {
    this.#count = Math.min(this.#count, Math.max(0, index - this.firstIndex + 1));
  }

  markDamaged(index: number): void {
    this.#offsets[index - this.firstIndex] = 0;
  }

  /**
   * Returns entries from `from` to at most `through`: at least one, and more while their records
   * have at most `maxBytes`. Stops before a corrupt entry.
   */
  async read(from: number, through: number, maxBytes: number): Promise<readonly WalEntry[]> {
    const start = this.offsetOf(from);
    let last = from;
    while (last < Math.min(through, this.lastIndex)) {
      if (this.offsetOf(last + 1) === 0 || this.#endOf(last + 1) - start > maxBytes) break;
      last += 1;
    }
    if (start === 0) return [];
    const position = { sequence: this.sequence, start };
    const bytes = await this.file.read(start, this.#endOf(last) - start);
    const entries: WalEntry[] = [];
    for (let at = start; entries.length <= last - from;) {
      const read = readEntry(bytes, position, at, from + entries.length);
      if (read === undefined) break;
      entries.push(read.entry);
      at = read.end;
    }
    return entries;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.file[Symbol.asyncDispose]();
  }

  /**
   * Returns the offset at which an entry's record ends: that of the next record that is not
   * corrupt.
   */
  #endOf(index: number): number {
    for (let next = index + 1; next <= this.lastIndex; next += 1) {
      const offset = this.offsetOf(next);
      if (offset !== 0) return offset;
    }
    return this.end;
  }
}

/**
 * Decodes and verifies the record of an entry.
 *
 * @returns undefined if there is no valid record of the entry
 */
function readEntry(
  bytes: Uint8Array,
  position: BufferPosition,
  at: number,
  index: number,
): { readonly entry: WalEntry; readonly end: number } | undefined {
  const head = readRecordHead(bytes, position, at);
  if (head?.index !== index || !isBodyValid(bytes, position, at, head)) return undefined;
  return {
    entry: { index, term: head.term, bytes: readBody(bytes, position, at, head) },
    end: head.end,
  };
}
