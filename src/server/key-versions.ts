/**
 * The last versions of each key, for people who compare or restore them. Every server keeps them in memory while it applies
 * commands, so that a new leader has them too. They are lost when the server stops.
 */
import { sameBytes, type DirEntry, type KeyVersion } from "../model/index.ts";
import type { RecordChange, StoreObserver, Tables } from "./state/index.ts";

/** Keys that changed longest ago lose their versions first. */
const MEMORY_MAX_BYTES = 32 * 1024 * 1024;
/**
 * Many keys are removed at once, because a new iterator skips all deleted entries. A stored iterator would keep each earlier hash table
 * of the map in memory.
 */
const AFTER_REMOVAL_BYTES = 31 * 1024 * 1024;
/** Approximate memory of a version besides its value. */
const OVERHEAD_BYTES = 250;

interface KeyVersionsOptions {
  /** Versions of each key, with the current one. 0 keeps none. */
  readonly maxPerKey: number;
  /** Commands up to this index are from Consul, where replaced and deleted values are unreadable. They leave no versions. */
  readonly importedIndex?: number;
  /** Returns the time of the command with this index; null for one that is replayed. */
  readonly timeOf: (index: number) => KeyVersion["Time"];
}

export class KeyVersions implements StoreObserver {
  readonly #options: KeyVersionsOptions;
  /** Oldest version first; the key that changed last is the last one. */
  readonly #versions = new Map<string, KeyVersion[]>();
  #sizeBytes = 0;

  constructor(options: KeyVersionsOptions) {
    this.#options = options;
  }

  applied(tables: Tables, index: number, changes: readonly RecordChange[]): boolean {
    const { maxPerKey, importedIndex = 0 } = this.#options;
    if (maxPerKey === 0 || index <= importedIndex) return false;
    let time: KeyVersion["Time"] | undefined;
    for (const { table, key, previous, next } of changes) {
      if (table !== tables.kv) continue;
      const [before, after] = [previous, next] as (DirEntry | undefined)[];
      if (isSameVersion(before, after)) continue;
      // Millions of expiring keys would only displace the versions of others.
      if (after === undefined && before?.ExpiresAt !== undefined && !this.#versions.has(key))
        continue;
      time ??= this.#options.timeOf(index);
      this.#record(key, before, versionOf(after, index, time));
    }
    this.#removeOldest();
    return false;
  }

  restored(): void {
    this.#versions.clear();
    this.#sizeBytes = 0;
  }

  /** Returns the versions, latest first; undefined if none are kept. */
  of(key: string): readonly KeyVersion[] | undefined {
    return this.#options.maxPerKey === 0
      ? undefined
      : (this.#versions.get(key)?.toReversed() ?? []);
  }

  #record(key: string, before: DirEntry | undefined, version: KeyVersion): void {
    let versions = this.#versions.get(key);
    if (versions === undefined) {
      const first = before === undefined ? version : versionOf(before, before.ModifyIndex, null);
      // Most keys never get a second version, and `push` reserves 17 elements.
      this.#versions.set(key, (versions = [first]));
      this.#sizeBytes += sizeOfKey(key) + sizeOf(first);
      if (first === version) return;
    } else this.#versions.delete(key);
    // A transaction can write a key twice.
    if (versions.at(-1)?.Index === version.Index) this.#subtract(versions.pop());
    versions.push(version);
    this.#sizeBytes += sizeOf(version);
    if (versions.length > this.#options.maxPerKey) this.#subtract(versions.shift());
    // Moves the key to the end of the map.
    this.#versions.set(key, versions);
  }

  #subtract(version: KeyVersion | undefined): void {
    if (version !== undefined) this.#sizeBytes -= sizeOf(version);
  }

  #removeOldest(): void {
    if (this.#sizeBytes <= MEMORY_MAX_BYTES) return;
    for (const [key, versions] of this.#versions) {
      if (this.#sizeBytes <= AFTER_REMOVAL_BYTES) return;
      this.#versions.delete(key);
      this.#sizeBytes -= sizeOfKey(key);
      for (const version of versions) this.#subtract(version);
    }
  }
}

/** A lock does not change what people compare. */
const isSameVersion = (before: DirEntry | undefined, after: DirEntry | undefined): boolean =>
  before !== undefined &&
  after !== undefined &&
  before.Flags === after.Flags &&
  sameBytes(before.Value ?? NO_BYTES, after.Value ?? NO_BYTES);
const NO_BYTES = new Uint8Array();

const versionOf = (
  entry: DirEntry | undefined,
  Index: number,
  Time: KeyVersion["Time"],
): KeyVersion => ({
  Index,
  Time,
  IsDeleted: entry === undefined,
  Flags: entry?.Flags ?? 0n,
  Value: entry?.Value ?? null,
});

const sizeOf = ({ Value }: KeyVersion): number => OVERHEAD_BYTES + (Value?.length ?? 0);
/** A character can take two bytes. */
const sizeOfKey = (key: string): number => 2 * key.length;
