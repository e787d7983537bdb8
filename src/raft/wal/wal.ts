/**
 * The interface of the write-ahead log.
 *
 * The log contains entries with consecutive indexes. A change is visible to readers at once, and
 * durable when its promise resolves, in the order of the calls. A leader can therefore replicate an
 * entry while its own disk still syncs, but must not acknowledge it before.
 */
import type { Clock, Disk, Logger } from "../../platform/index.ts";

export interface WalEntry {
  /** The position of the entry in the log. Indexes start at 1, and have no gaps. */
  readonly index: number;
  /** The Raft term of the entry, which is at least 1. */
  readonly term: number;
  /** The content of the entry. The caller must not change these bytes after the append. */
  readonly bytes: Uint8Array;
}

/** The state besides entries that must survive a restart (Raft paper, figure 2). */
export interface HardState {
  readonly term: number;
  /** The candidate that has this server's vote in `term`; "" for none. */
  readonly vote: string;
}

export interface IndexRange {
  readonly fromIndex: number;
  readonly throughIndex: number;
}

/**
 * The health of the log: `ok`, or one of these faults.
 *
 * - `full`, `failed`: the disk accepts no writes, or a call does not return. Promises stay pending
 *   while the log retries.
 * - `corrupt`: the lowest range of entries that are unreadable. `truncateFrom`, `dropThrough` or
 *   `resetTo` ends it. If the term of the last entry is unknown, any number of further entries can
 *   be lost.
 */
export type WalState =
  | "ok"
  | Readonly<{ kind: "full" | "failed"; reason: string }>
  | Readonly<{ kind: "corrupt" } & IndexRange>;

export interface Wal extends AsyncDisposable {
  /** The index of the oldest entry, or `lastIndex + 1` if there are no entries. */
  readonly firstIndex: number;
  /**
   * The index of the last entry, even if that entry is not durable yet. It is 0 in a new log, and
   * `index` after `resetTo(index, …)`.
   */
  readonly lastIndex: number;
  /**
   * Returns the term of an entry, or of the one before `firstIndex` if known; 0 for index 0.
   *
   * @returns undefined for other indexes, and for a corrupt entry whose term is unreadable
   */
  term(index: number): number | undefined;
  /** The term and the vote that were last made durable. */
  readonly hardState: HardState;
  readonly state: WalState;
  readonly sizeBytes: number;
  /** The write queue is more than half full: new requests should be refused. */
  readonly isBehind: boolean;
  subscribe(listener: (state: WalState) => void): Disposable;

  /**
   * Appends entries after `lastIndex`. Calls during a sync share the next one.
   *
   * @throws {RollcallError} `disk/failed` if the entries are truncated before they are durable
   *   (they must not be acknowledged), if the write queue is full (nothing was appended), or if the
   *   log is closed first
   */
  append(entries: readonly WalEntry[]): Promise<void>;
  /** Removes `index` and all later entries, if any. */
  truncateFrom(index: number): Promise<void>;
  /**
   * Deletes the segments whose entries all have an index up to `index`; see `firstIndex` for the
   * result.
   *
   * @throws {RollcallError} `disk/failed` if files cannot be deleted; the next call tries again
   */
  dropThrough(index: number): Promise<void>;
  /**
   * Ends the segment that has `index`, so that `dropThrough` can delete it.
   *
   * @returns the index for `dropThrough`: the last one of that segment, and at least `index`
   */
  closeSegment(index: number): Promise<number>;
  /**
   * Removes all entries. The next appended entry gets `index + 1`, and `term` counts as the term of
   * the entry at `index`.
   */
  resetTo(index: number, term: number): Promise<void>;
  /**
   * Reads all entries from the disk.
   *
   * @returns the highest index of a corrupt one; 0 if there is none
   */
  verify(): Promise<number>;
  /**
   * Copies the files with `index` and later entries to a directory, for an operator. A failure is
   * only logged.
   */
  copyFiles(index: number, directory: string): Promise<void>;
  /**
   * Returns at least one entry, and more up to `through` while their total size is at most
   * `maxBytes`. Returns none if they are truncated during the read.
   *
   * @param from between `firstIndex` and `lastIndex`
   * @throws {RollcallError} `disk/failed`, also if the first entry is corrupt
   */
  read(from: number, through: number, maxBytes: number): Promise<readonly WalEntry[]>;
  saveHardState(hardState: HardState): Promise<void>;
}

export interface WalOptions {
  readonly disk: Disk;
  /** The clock that times the retries while the disk is full or failing. */
  readonly clock: Clock;
  /**
   * The directory of the log, which is created if it is missing. It must not contain other files.
   */
  readonly directory: string;
  readonly logger: Logger;
  /** The size limit of a segment. A batch that would exceed it starts a new segment. */
  readonly segmentMaxBytes?: number;
}
