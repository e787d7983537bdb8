/**
 * Finds the entries of a segment, and distinguishes torn writes from corruption.
 *
 * A write that a power failure interrupts is torn: some of its sectors are still blank, or the file
 * ends early. It was never acknowledged, and is removed. An acknowledged entry that is unreadable
 * is corrupt, and must be reported. In both cases a checksum does not match.
 *
 * Batches are written one at a time, each after the previous one is durable. An invalid record is
 * therefore corrupt if anything follows its batch: another segment, or a single byte. In the last
 * batch it is corrupt unless a sector is missing: by the format, a sector of a record is never
 * blank. Blank is the filler of preallocated space, and zeros only where the manifest knows of no
 * filler. So a block that the disk has zeroed is corrupt, and so is the end of a truncated file.
 *
 * Assumptions about disks: a sector of 512 bytes is written completely or not at all, or at least
 * up to some byte, and writing a sector does not damage others.
 */
import {
  ALIGNMENT_BYTES,
  FILL,
  HEADER_BYTES,
  isBodyValid,
  readRecordHead,
  RECORD_HEAD_BYTES,
  repairRecordHead,
  SECTOR_BYTES,
  type Batch,
  type RecordHead,
} from "./segment-format.ts";

export interface Scan {
  /** Offset of each record; 0 if the entry is corrupt. */
  readonly offsets: readonly number[];
  /** The term of each entry. It is 0 for a corrupt entry whose term is unreadable too. */
  readonly terms: readonly number[];
  /** Offset of the next record. */
  readonly end: number;
  /** The last batch of which a part was found; it may have been longer. */
  readonly lastBatch: Batch;
  /** Size of the torn write after `end`. */
  readonly tornBytes: number;
}

export interface ScannedSegment {
  readonly sequence: number;
  readonly firstIndex: number;
  /** The last index before the next segment; undefined for the last segment. */
  readonly lastIndex: number | undefined;
  /**
   * The number of bytes at the start of the segment that contain data or the filler of preallocated
   * space (`FILL`). The manifest records it only for the last segment. 0 if it is unknown.
   */
  readonly filledBytes: number;
}

/**
 * Finds the records of a segment, and any damage or torn write.
 *
 * @param bytes the whole segment
 */
export function scanSegment(bytes: Uint8Array, segment: ScannedSegment): Scan {
  return new Scanner(bytes, segment).scan();
}

class Scanner {
  readonly #bytes: Uint8Array;
  readonly #segment: { readonly sequence: number; readonly start: 0 };
  readonly #lastIndex: number | undefined;
  readonly #filledBytes: number;
  readonly #offsets: number[] = [];
  readonly #terms: number[] = [];
  #index: number;
  #at = HEADER_BYTES;
  /** The batch of the previous record. */
  #batch: Batch = { start: HEADER_BYTES, end: HEADER_BYTES };
  #tornBytes = 0;
  #dataEnd: number | undefined;

  constructor(bytes: Uint8Array, { sequence, firstIndex, lastIndex, filledBytes }: ScannedSegment) {
    this.#filledBytes = filledBytes;
    this.#bytes = bytes;
    this.#segment = { sequence, start: 0 };
    this.#lastIndex = lastIndex;
    this.#index = firstIndex;
  }

  scan(): Scan {
    const lastIndex = this.#lastIndex ?? Number.POSITIVE_INFINITY;
    while (this.#index <= lastIndex && this.#step(lastIndex));
    if (this.#mayLackRecords()) this.#push(0, 0);
    return {
      offsets: this.#offsets,
      terms: this.#terms,
      end: this.#at,
      lastBatch: this.#batch,
      tornBytes: this.#tornBytes,
    };
  }

  /**
   * Whether the file is truncated, unless the filler after its last record shows that only unused
   * space is missing.
   */
  #mayLackRecords(): boolean {
    const { length } = this.#bytes;
    if (length >= this.#filledBytes || this.#terms.at(-1) === 0) return false;
    return this.#tornBytes > 0 || this.#at + ALIGNMENT_BYTES > length;
  }

  /**
   * Handles the record at the current offset, whether it is valid, corrupt or torn.
   *
   * @returns whether more records can follow
   */
  #step(lastIndex: number): boolean {
    const head = this.#headAt(this.#at, readRecordHead);
    if (head !== undefined && this.#isValid(head)) {
      this.#accept(head, this.#at);
      return true;
    }
    const repaired = head ?? this.#headAt(this.#at, repairRecordHead);
    if (this.#lastIndex === undefined && !this.#isCorrupt(repaired)) {
      this.#tornBytes = Math.max(0, this.#end() - this.#at);
      return false;
    }
    if (repaired !== undefined) {
      this.#accept(repaired, 0);
      return true;
    }
    const next = this.#nextHead();
    const through = next === undefined ? (this.#lastIndex ?? this.#index) : next.head.index - 1;
    while (this.#index <= Math.min(through, lastIndex)) this.#push(0, 0);
    this.#at = next?.at ?? this.#end();
    return next !== undefined;
  }

  /**
   * Whether a record is complete and has the right checksum. Its last byte is checked separately,
   * because the checksum does not cover it. Without that byte, the batch would look torn after
   * every restart.
   */
  #isValid(head: RecordHead): boolean {
    if (head.end > this.#bytes.length || this.#isBlank(head.end - 1, head.end)) return false;
    return isBodyValid(this.#bytes, this.#segment, this.#at, head);
  }

  /**
   * Adds a record to the result, and moves past it.
   *
   * @param offset 0 if the entry is corrupt
   */
  #accept({ term, batch, end }: RecordHead, offset: number): void {
    this.#push(offset, term);
    this.#batch = batch;
    this.#at = end;
  }

  #push(offset: number, term: number): void {
    this.#offsets.push(offset);
    this.#terms.push(term);
    this.#index += 1;
  }

  /** Returns the head only if it belongs to the expected entry. */
  #headAt(at: number, read: typeof readRecordHead): RecordHead | undefined {
    const head = read(this.#bytes, this.#segment, at);
    return head?.index === this.#index ? head : undefined;
  }

  #nextHead(): { readonly at: number; readonly head: RecordHead } | undefined {
    for (let at = this.#at + ALIGNMENT_BYTES; at < this.#end(); at += ALIGNMENT_BYTES) {
      const head = readRecordHead(this.#bytes, this.#segment, at);
      if (head !== undefined && head.index >= this.#index) return { at, head };
    }
    return undefined;
  }

  /** Whether the invalid record at this offset was once written completely. */
  #isCorrupt(head: RecordHead | undefined): boolean {
    const end = this.#end();
    const batchEnd = this.#batchEnd(head);
    if (batchEnd !== undefined && batchEnd !== end) return batchEnd < end;
    const endMin = head?.end ?? this.#at + RECORD_HEAD_BYTES + ALIGNMENT_BYTES;
    if (endMin > end || end % ALIGNMENT_BYTES !== 0) return false;
    if (this.#isBlank(this.#at, this.#at + ALIGNMENT_BYTES)) return false;
    for (let from = this.#at; from < end;) {
      const sectorEnd = Math.min(end, from - (from % SECTOR_BYTES) + SECTOR_BYTES);
      if (this.#isBlank(from, sectorEnd)) return false;
      from = sectorEnd;
    }
    return true;
  }

  /** Returns the end of the batch of this record, from any of its records that is readable. */
  #batchEnd(head: RecordHead | undefined): number | undefined {
    if (head !== undefined) return head.batch.end;
    if (this.#batch.end > this.#at) return this.#batch.end;
    const { batch } = this.#nextHead()?.head ?? {};
    // The start of a later batch is the end of this one at the latest.
    if (batch !== undefined && batch.start > this.#at) return batch.start;
    return batch?.end;
  }

  /** Returns the offset after the last byte that is not blank. */
  #end(): number {
    if (this.#dataEnd !== undefined) return this.#dataEnd;
    let end = this.#bytes.length;
    while (end > 0 && this.#isBlank(end - 1, end)) end -= 1;
    this.#dataEnd = end;
    return end;
  }

  #isBlank(start: number, end: number): boolean {
    for (let at = start; at < end; at += 1) {
      const byte = this.#bytes[at];
      if (byte !== FILL && (byte !== 0 || at < this.#filledBytes)) return false;
    }
    return true;
  }
}
