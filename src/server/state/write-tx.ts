/**
 * The write transaction of one command: all of its changes or none. Every change of a table goes
 * through it and is recorded, so that a failed command can be rolled back. Only a commit
 * invalidates cached results.
 *
 * A transaction writes to the live tables. A long one pauses, and `pause` puts the records from
 * before the command back into the tables for that time. So short commands copy nothing, and
 * readers need not know about long ones.
 */
import { ITEMS_PER_STEP, sortInSteps, type Steps } from "../../collections/index.ts";
import type { KeyRange, OpaqueRecord } from "../../model/index.ts";
import { foldCase } from "./keys.ts";
import { compareTexts } from "./ordered-map.ts";
import type { Table } from "./table.ts";
import {
  cloneTables,
  swapTables,
  TABLES,
  tablesOfPeer,
  type OpaqueTableName,
  type Tables,
} from "./tables.ts";
import type { ValueArena } from "./value-arena.ts";
import { dependency, type WatchRegistry } from "./watch-registry.ts";

/** Effects of a command besides its result. Every server acts on them locally. */
export interface ApplyEffects {
  /**
   * The keys that cannot be locked for a while, because their holder's session was invalidated
   * (Consul's `LockDelay`), with that time in nanoseconds.
   */
  readonly lockDelays: ReadonlyMap<string, number>;
  readonly createdSessions: readonly string[];
  readonly destroyedSessions: readonly string[];
  /** The command created a tombstone, at its index. */
  readonly hasTombstone: boolean;
}

/** One changed record of a table. */
export interface RecordChange {
  readonly table: { get(key: string): unknown; restore(key: string, previous: unknown): void };
  readonly key: string;
  /** The record before the change, or undefined if there was none. */
  readonly previous: unknown;
  /** The record after the change, or undefined if it was removed. */
  readonly next: unknown;
  /** Whether the record was removed with a whole tree of keys. */
  readonly isRecursive?: boolean;
}

export class WriteTx {
  readonly tables: Tables;
  readonly values: ValueArena;
  /** The log index of the command. */
  readonly index: number;
  /** The peer whose catalog `tables` has; "" for the local one. */
  readonly peer: string;
  /** The same transaction on the local tables. */
  readonly local: WriteTx;
  readonly lockDelays = new Map<string, number>();
  readonly createdSessions: string[] = [];
  readonly destroyedSessions: string[] = [];
  hasTombstone = false;
  /** Whether the command has a stamp, which only a Rollcall leader writes. */
  isStamped = false;

  readonly #watches: WatchRegistry;
  readonly #changed: Set<string>;
  #changedKeys: string[] = [];
  #areKeysSorted = false;
  /**
   * The nodes whose services have been given this command's index already, so that this is done
   * only once.
   */
  readonly nodesWithBumpedServices = new Set<string>();
  /** The changes so far, oldest first, from which the transaction can be undone. */
  readonly #undo: RecordChange[];
  /**
   * The state that is not in `tables`, from the first pause on: the changed state during a pause,
   * and otherwise the state before the command.
   */
  #hidden: Tables | undefined;

  constructor(
    tables: Tables,
    values: ValueArena,
    watches: WatchRegistry,
    index: number,
    imported?: { readonly peer: string; readonly local: WriteTx },
  ) {
    this.tables = tables;
    this.values = values;
    this.#watches = watches;
    this.index = index;
    this.peer = imported?.peer ?? "";
    this.local = imported?.local ?? this;
    this.#undo = imported === undefined ? [] : imported.local.#undo;
    this.#changed = imported === undefined ? new Set() : imported.local.#changed;
  }

  /**
   * Returns the same transaction on the catalog of a peer. Its changes wake no local query.
   *
   * @param peer "" for the local catalog
   */
  ofPeer(peer = ""): WriteTx {
    const { local, values, index } = this;
    if (peer === "") return local;
    const tables = tablesOfPeer(local.tables, peer);
    return new WriteTx(tables, values, this.#watches, index, { peer, local });
  }

  get changes(): readonly RecordChange[] {
    return this.#undo;
  }

  put<R, I extends string>(table: Table<R, I>, record: R): void {
    const key = table.keyOf(record);
    const previous = table.putAt(key, record);
    this.#undo.push({ table, key, previous, next: record });
    this.#invalidate(table.dependency);
    this.#invalidateParts(table, previous, record);
    this.#invalidateParts(table, record);
  }

  remove<R, I extends string>(table: Table<R, I>, key: string): R | undefined {
    const previous = table.remove(key);
    if (previous === undefined) return undefined;
    this.#undo.push({ table, key, previous, next: undefined });
    this.#invalidate(table.dependency);
    this.#invalidateParts(table, previous);
    return previous;
  }

  /** Removes records of the table; faster than one by one if their keys are neighbors. */
  *removeAll<R, I extends string>(table: Table<R, I>, records: readonly R[]): Steps {
    for (let at = 0; at < records.length; at += ITEMS_PER_STEP) {
      const batch = records.slice(at, at + ITEMS_PER_STEP);
      table.removeAll(batch);
      this.#noteRemoved(table, batch, { isRecursive: false });
      yield;
    }
  }

  /** Removes the selected records whose keys are in a range, and returns them. */
  removeRange<R, I extends string>(
    table: Table<R, I>,
    { First, Last }: KeyRange,
    isSelected: (record: R) => boolean,
    { isRecursive = false } = {},
  ): readonly R[] {
    const records = table.removeRange(First, Last, isSelected);
    this.#noteRemoved(table, records, { isRecursive });
    return records;
  }

  #noteRemoved<R, I extends string>(
    table: Table<R, I>,
    records: readonly R[],
    { isRecursive = false },
  ): void {
    if (records.length > 0) this.#invalidate(table.dependency);
    for (const previous of records) {
      this.#invalidateParts(table, previous);
      this.#undo.push({
        table,
        key: table.keyOf(previous),
        previous,
        next: undefined,
        isRecursive,
      });
    }
  }

  /**
   * Stores an opaque record with its CreateIndex and ModifyIndex, and bumps its row of the index
   * table.
   */
  putOpaque(name: OpaqueTableName, record: OpaqueRecord, index: number = this.index): void {
    const table = this.tables[name] as Table<OpaqueRecord, "secondary">;
    this.put(table, {
      ...record,
      CreateIndex: table.get(table.keyOf(record))?.["CreateIndex"] ?? BigInt(index),
      ModifyIndex: BigInt(index),
    });
    this.#bumpTable(name);
  }

  /**
   * Deletes an opaque record, and raises the index of its table. Does nothing if the record does
   * not exist.
   */
  deleteOpaque(name: OpaqueTableName, key: string): void {
    const removed = this.remove(this.tables[name] as Table<OpaqueRecord, "secondary">, key);
    if (removed !== undefined) this.#bumpTable(name);
  }

  #bumpTable(name: OpaqueTableName): void {
    const { indexRow } = TABLES[name];
    if (indexRow !== undefined) this.bump(indexRow);
  }

  /** Sets rows of the index table to this command's index, and invalidates them. */
  bump(...rows: readonly string[]): void {
    for (const row of rows) this.setRow(row, this.index);
  }
  /** Sets a row of the index table to any number, and invalidates it. */
  setRow(row: string, value: number): void {
    this.#setIndex(row, value);
    this.#invalidate(dependency.row(row));
  }
  /**
   * Raises an index row without waking any query. It is for cases in which Consul updates the row
   * although no result changes.
   */
  bumpSilently(row: string): void {
    this.#setIndex(row, this.index);
  }
  deleteRow(row: string): void {
    const { indexes } = this.tables;
    const previous = indexes.get(row);
    if (previous === undefined) return;
    indexes.delete(row);
    this.#undo.push({ table: indexes, key: row, previous, next: undefined });
    this.#invalidate(dependency.row(row));
  }

  invalidate(...dependencies: readonly string[]): void {
    for (const name of dependencies) this.#invalidate(name);
  }
  #invalidate(name: string): void {
    if (this.peer === "") this.#changed.add(name);
    else this.#changed.add(dependency.ofPeer(foldCase(this.peer), name)).add(dependency.imported());
  }
  #invalidateParts<R, I extends string>(
    table: Table<R, I>,
    record: R | undefined,
    successor?: R,
  ): void {
    if (table.hasParts) for (const name of table.partsOf(record, successor)) this.#invalidate(name);
  }
  invalidateKey(key: string): void {
    this.#changedKeys.push(key);
  }

  /**
   * Yields once. Meanwhile the tables have the state before the command, and must not be changed.
   * They keep that state if the caller never continues.
   */
  *pause(): Steps {
    if (this.#hidden !== undefined) swapTables(this.tables, this.#hidden);
    else {
      this.#hidden = cloneTables(this.tables);
      this.#undoChanges();
    }
    yield;
    swapTables(this.tables, this.#hidden);
  }

  /**
   * Makes the time of `commit` independent of the number of changed keys. Call it after the last
   * change. It cannot look for their watches yet, because each pause can add watches.
   */
  *prepareCommit(): Steps {
    if (this.#hidden === undefined || this.#changedKeys.length <= this.#watches.size) return;
    this.#changedKeys = yield* sortInSteps(this.#changedKeys, compareTexts);
    this.#areKeysSorted = true;
  }

  commit(): ApplyEffects {
    const keys = this.#changedKeys;
    if (this.#areKeysSorted) this.#watches.addDependenciesOfSortedKeys(keys, this.#changed);
    else this.#watches.addDependenciesOfKeys(keys, this.#changed);
    this.#watches.invalidate(this.#changed);
    const { lockDelays, createdSessions, destroyedSessions, hasTombstone } = this;
    return { lockDelays, createdSessions, destroyedSessions, hasTombstone };
  }
  /** Undoes all changes. A commit after it has no effect. */
  rollback(): void {
    if (this.#hidden !== undefined) swapTables(this.tables, cloneTables(this.#hidden));
    else this.#undoChanges();
    this.#undo.length = 0;
    this.#changed.clear();
    this.#changedKeys.length = 0;
    this.lockDelays.clear();
    this.createdSessions.length = 0;
    this.destroyedSessions.length = 0;
    this.hasTombstone = false;
  }

  #undoChanges(): void {
    for (const { table, key, previous } of this.#undo.toReversed()) table.restore(key, previous);
  }

  #setIndex(row: string, index: number): void {
    const { indexes } = this.tables;
    const previous = indexes.get(row);
    if (previous === index) return;
    this.#undo.push({ table: indexes, key: row, previous, next: index });
    indexes.set(row, index);
  }
}
