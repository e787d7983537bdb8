/**
 * The core's view of the log: the term of each index, the recent entries and the configurations.
 * Older entries are on disk only; this class never reads them.
 *
 *     snapshot ──┐            ┌─ firstIndex          ┌─ first recent entry           ┌─ lastIndex
 *     ·········· ▼ ───────────▼──────────────────────▼───────────────────────────────▼
 *     deleted    covered by the snapshot, but kept for lagging followers
 *
 * Invariants:
 *
 * 1. Terms never decrease along the log, so one position per term describes them.
 * 2. The recent entries end at `lastIndex` and have no gaps.
 * 3. `configurations` is ordered by index; the last one is in effect.
 */
import { strict as assert } from "node:assert";
import { configurationOf, NO_SERVERS, type Configuration } from "./configuration.ts";
import {
  BEFORE_FIRST,
  entrySizeBytes,
  type Entry,
  type Index,
  type Position,
  type Term,
} from "./entry.ts";

/**
 * The last entry that a snapshot covers, and the configuration at that point. `configurationIndex`
 * is the index of the configuration's entry.
 */
export interface SnapshotMeta extends Position {
  readonly configuration: Configuration;
  readonly configurationIndex: Index;
}
export const NO_SNAPSHOT: SnapshotMeta = {
  ...BEFORE_FIRST,
  configuration: NO_SERVERS,
  configurationIndex: 0,
};

/** The log on disk when a server starts. */
export interface StoredLog {
  readonly snapshot: SnapshotMeta;
  /** The index of the oldest entry, or `lastIndex + 1` if the log is empty. */
  readonly firstIndex: Index;
  readonly lastIndex: Index;
  /** The first position of each term, ascending. */
  readonly runs: readonly Position[];
  /** Entries that contain configurations, ascending. */
  readonly configurationEntries: readonly Entry[];
}
export const EMPTY_LOG: StoredLog = {
  snapshot: NO_SNAPSHOT,
  firstIndex: 1,
  lastIndex: 0,
  runs: [],
  configurationEntries: [],
};

interface IndexedConfiguration {
  readonly index: Index;
  readonly configuration: Configuration;
}

/**
 * The number of holes that removed entries may leave at the front of the array before it is copied.
 */
const HOLES_MAX = 1024;

export class RaftLog {
  #snapshot: SnapshotMeta;
  #firstIndex: Index;
  #lastIndex: Index;
  #runs: Position[];
  #configurations: IndexedConfiguration[];
  #recent: (Entry | undefined)[] = [];
  #recentHoles = 0;
  #recentBytes = 0;

  constructor(stored: StoredLog) {
    const { snapshot, firstIndex, lastIndex, runs, configurationEntries } = stored;
    this.#snapshot = snapshot;
    this.#firstIndex = firstIndex;
    this.#lastIndex = Math.max(lastIndex, snapshot.index);
    this.#runs = [...runs];
    this.#configurations = [
      { index: snapshot.configurationIndex, configuration: snapshot.configuration },
    ];
    for (const entry of configurationEntries) {
      if (entry.index > snapshot.index) this.#addConfiguration(entry);
    }
  }

  clone(): RaftLog {
    const copy = new RaftLog(EMPTY_LOG);
    copy.#snapshot = this.#snapshot;
    copy.#firstIndex = this.#firstIndex;
    copy.#lastIndex = this.#lastIndex;
    copy.#runs = [...this.#runs];
    copy.#configurations = [...this.#configurations];
    copy.#recent = this.#recent.slice(this.#recentHoles);
    copy.#recentBytes = this.#recentBytes;
    return copy;
  }

  get snapshot(): SnapshotMeta {
    return this.#snapshot;
  }

  get firstIndex(): Index {
    return this.#firstIndex;
  }

  get lastIndex(): Index {
    return this.#lastIndex;
  }

  get last(): Position {
    return { index: this.#lastIndex, term: this.termAt(this.#lastIndex) ?? 0 };
  }

  get configuration(): Configuration {
    return (this.#configurations.at(-1) as IndexedConfiguration).configuration;
  }

  get configurationIndex(): Index {
    return (this.#configurations.at(-1) as IndexedConfiguration).index;
  }

  /** Returns the configuration that was in effect at `index`, and its own index. */
  configurationAt(index: Index): IndexedConfiguration {
    const found = this.#configurations.findLast((configured) => configured.index <= index);
    return found ?? (this.#configurations[0] as IndexedConfiguration);
  }

  /**
   * Returns the term of the entry at an index. Returns undefined if the index is outside of the
   * log.
   */
  termAt(index: Index): Term | undefined {
    if (index === 0) return 0;
    if (index === this.#snapshot.index) return this.#snapshot.term;
    if (index < this.#firstIndex || index > this.#lastIndex) return undefined;
    return this.#runs.findLast((run) => run.index <= index)?.term;
  }

  /** Returns the first index of the term at `index`, as far as the log reaches. */
  runStart(index: Index): Index {
    return this.#runs.findLast((run) => run.index <= index)?.index ?? index;
  }

  /**
   * Returns the index of the last entry of a term. Returns undefined if the log has no entry of the
   * term.
   */
  lastOfTerm(term: Term): Index | undefined {
    const place = this.#runs.findIndex((run) => run.term === term);
    if (place < 0) return undefined;
    const next = this.#runs[place + 1];
    return next === undefined ? this.#lastIndex : next.index - 1;
  }

  append(entries: readonly Entry[]): void {
    for (const entry of entries) {
      assert.equal(entry.index, this.#lastIndex + 1, "entries must be consecutive");
      const last = this.#runs.at(-1);
      if (last?.term !== entry.term) {
        assert(last === undefined || last.term < entry.term, "terms never decrease along the log");
        this.#runs.push({ index: entry.index, term: entry.term });
      }
      this.#lastIndex = entry.index;
      this.#recent.push(entry);
      this.#recentBytes += entrySizeBytes(entry);
      this.#addConfiguration(entry);
    }
  }

  truncateFrom(index: Index): void {
    assert(index > this.#snapshot.index, "entries covered by a snapshot are not truncated");
    this.#lastIndex = Math.min(this.#lastIndex, index - 1);
    this.#runs = this.#runs.filter((run) => run.index < index);
    this.#configurations = this.#configurations.filter(
      (configured, place) => place === 0 || configured.index < index,
    );
    while ((this.#recent.at(-1)?.index ?? 0) >= index && this.#recent.length > this.#recentHoles) {
      this.#recentBytes -= entrySizeBytes(this.#recent.pop() as Entry);
    }
  }

  /**
   * Returns entries from `from` on, at least one if available, within the limits.
   *
   * @returns undefined if they are on disk only
   */
  recent(from: Index, maxCount: number, maxBytes: number): readonly Entry[] | undefined {
    if (from > this.#lastIndex) return [];
    const first = this.#recent[this.#recentHoles];
    if (first === undefined || from < first.index) return undefined;
    const start = this.#recentHoles + from - first.index;
    let bytes = 0;
    let end = start;
    while (end < this.#recent.length && end - start < maxCount) {
      bytes += entrySizeBytes(this.#recent[end] as Entry);
      if (bytes > maxBytes && end > start) break;
      end += 1;
    }
    return this.#recent.slice(start, end) as Entry[];
  }

  /** Removes the oldest recent entries, at most to `through`, while they exceed `maxBytes`. */
  trimRecent(through: Index, maxBytes: number): void {
    while (this.#recentBytes > maxBytes) {
      const first = this.#recent[this.#recentHoles];
      if (first === undefined || first.index > through) break;
      this.#recentBytes -= entrySizeBytes(first);
      this.#recent[this.#recentHoles++] = undefined;
    }
    if (this.#recentHoles > HOLES_MAX && this.#recentHoles * 2 > this.#recent.length) {
      this.#recent = this.#recent.slice(this.#recentHoles);
      this.#recentHoles = 0;
    }
  }

  /** Records a new snapshot and removes the entries up to `dropThrough`, which it covers. */
  compact(snapshot: SnapshotMeta, dropThrough: Index): void {
    assert(dropThrough <= snapshot.index, "only entries covered by the snapshot are deleted");
    this.#snapshot = snapshot;
    this.#dropConfigurationsBefore(snapshot);
    if (dropThrough >= this.#firstIndex) this.#dropThrough(dropThrough);
  }

  resetTo(snapshot: SnapshotMeta): void {
    this.#snapshot = snapshot;
    this.#firstIndex = snapshot.index + 1;
    this.#lastIndex = snapshot.index;
    this.#runs = [];
    this.#recent = [];
    this.#recentHoles = 0;
    this.#recentBytes = 0;
    this.#configurations = [
      { index: snapshot.configurationIndex, configuration: snapshot.configuration },
    ];
  }

  #dropThrough(index: Index): void {
    this.#firstIndex = index + 1;
    const at = this.#runs.findLast((run) => run.index <= index + 1);
    const later = this.#runs.filter((run) => run.index > index + 1);
    const hasEntries = at !== undefined && index + 1 <= this.#lastIndex;
    this.#runs = hasEntries ? [{ index: index + 1, term: at.term }, ...later] : later;
    this.trimRecent(index, 0);
  }

  #addConfiguration(entry: Entry): void {
    const configuration = configurationOf(entry);
    if (configuration !== undefined) {
      this.#configurations.push({ index: entry.index, configuration });
    }
  }

  #dropConfigurationsBefore({ index, configuration, configurationIndex }: SnapshotMeta): void {
    this.#configurations = [
      { index: configurationIndex, configuration },
      ...this.#configurations.filter((configured) => configured.index > index),
    ];
  }
}
