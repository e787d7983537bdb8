/**
 * A table of the state store: records by primary key, with secondary indexes over the same records,
 * and the numbers of records with equal properties. Each write updates all of them. Keys and
 * properties are pure functions of the record.
 */
import { joinKey } from "./keys.ts";
import { OrderedMap, OrderedSet, type Compare, type KeyOrder } from "./ordered-map.ts";
import { sizeOfKey, sizeOfRecord } from "./record-size.ts";

/**
 * A property that several records can have, such as the name and a tag of a service. `list` is what
 * `detail` encodes.
 */
export type Property = readonly [
  kind: string,
  name: string,
  detail: string,
  list?: readonly string[],
];
const keyOfProperty = ([kind, name, detail]: Property): string => joinKey(kind, name, "") + detail;
interface PropertyCount {
  readonly property: Property;
  readonly count: number;
}

export interface TableSchema<R, I extends string> {
  readonly name?: string;
  readonly indexRow?: string | undefined;
  readonly key: (record: R) => string;
  /** The keys of a record in each secondary index: any number of distinct ones. */
  readonly indexes?: Readonly<Record<I, (record: R) => readonly string[]>>;
  /** The indexes whose keys `sizeBytes` leaves out. */
  readonly unmeasuredIndexes?: readonly string[];
  /** The properties of a record. The table counts the records that have each. */
  readonly counted?: (record: R) => readonly Property[];
  /**
   * The parts of the table that a record is in, besides that of its key (record-parts.ts). Without
   * this function, the table has no parts. It may leave out those of the record's successor.
   */
  readonly parts?: (record: R, successor?: R) => readonly string[];
  /** The memory of a record without its keys, in bytes; default: `sizeOfRecord`. */
  readonly sizeOf?: (record: R) => number;
  readonly onPut?: (record: R) => void;
  readonly keyOrder?: KeyOrder;
  /** Selects and orders the records of `Table.queue`. */
  readonly queued?: { readonly includes: (record: R) => boolean; readonly compare: Compare<R> };
}

interface SecondaryIndex<R, I extends string> {
  readonly name: I;
  readonly keys: (record: R) => readonly string[];
  readonly map: OrderedMap<R>;
  readonly sizeOf: (key: string) => number;
}

export class Table<R, I extends string = never> {
  /**
   * The dependency of a read of the whole table: its index row, if it has one. `WriteTx`
   * invalidates it with each change of a record, even if the command does not raise that row.
   */
  readonly dependency: string;
  /** Whether a read can depend on a part of the table. */
  readonly hasParts: boolean;
  readonly #schema: TableSchema<R, I>;
  readonly #primary: OrderedMap<R>;
  readonly #indexes: readonly SecondaryIndex<R, I>[];
  readonly #counts: OrderedMap<PropertyCount>;
  readonly #queue: OrderedSet<R>;
  readonly #sizeOf: (record: R) => number;
  #propertyChanges = 0;
  #sizeBytes: number;

  constructor(schema: TableSchema<R, I>, copyOf?: Table<R, I>) {
    this.dependency = schema.indexRow ?? schema.name ?? "";
    this.hasParts = schema.parts !== undefined;
    this.#schema = schema;
    this.#sizeOf = schema.sizeOf ?? sizeOfRecord;
    this.#sizeBytes = copyOf?.sizeBytes ?? 0;
    this.#primary =
      copyOf === undefined ? new OrderedMap(schema.keyOrder) : copyOf.#primary.clone();
    const indexes = Object.entries(schema.indexes ?? {}) as [I, SecondaryIndex<R, I>["keys"]][];
    this.#indexes = indexes.map(([name, keys]) => ({
      name,
      keys,
      map: copyOf === undefined ? new OrderedMap(schema.keyOrder) : copyOf.index(name).clone(),
      sizeOf: schema.unmeasuredIndexes?.includes(name) ? () => 0 : sizeOfKey,
    }));
    this.#counts = copyOf === undefined ? new OrderedMap() : copyOf.#counts.clone();
    this.#queue =
      copyOf === undefined
        ? new OrderedSet(schema.queued?.compare ?? (() => 0))
        : copyOf.#queue.clone();
  }

  get size(): number {
    return this.#primary.size;
  }
  /** The estimated memory of the records and their index entries. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }
  /** The records by primary key. */
  get rows(): OrderedMap<R> {
    return this.#primary;
  }
  /** Returns a secondary index, which maps its own keys to the records. */
  index(name: I): OrderedMap<R> {
    for (const index of this.#indexes) if (index.name === name) return index.map;
    throw new Error(`no index ${name}`);
  }
  /**
   * The records that `TableSchema.queued` selects, in its order. The table must not change during
   * the iteration.
   */
  get queue(): Iterable<R> & { readonly size: number } {
    return this.#queue;
  }
  get(key: string): R | undefined {
    return this.#primary.get(key);
  }
  /** Returns the properties of a kind, sorted, with the number of records that have each. */
  propertiesOf(kind: string): readonly PropertyCount[] {
    return this.#counts.values(joinKey(kind, ""));
  }
  /** A counter that changes whenever a property gets its first record, or loses its last one. */
  get propertyChanges(): number {
    return this.#propertyChanges;
  }
  clone(): Table<R, I> {
    return new Table(this.#schema, this);
  }
  /** Exchanges the records of two tables that have the same schema, in constant time. */
  swap(other: Table<R, I>): void {
    this.#primary.swap(other.#primary);
    for (const { name, map } of this.#indexes) map.swap(other.index(name));
    this.#counts.swap(other.#counts);
    this.#queue.swap(other.#queue);
    [this.#sizeBytes, other.#sizeBytes] = [other.#sizeBytes, this.#sizeBytes];
  }

  /**
   * Stores a record under its key.
   *
   * @returns the record that it replaces
   */
  put(record: R): R | undefined {
    return this.putAt(this.#schema.key(record), record);
  }
  /**
   * Stores a record under a key that the caller has computed already, and returns the record that
   * it replaces.
   */
  putAt(key: string, record: R): R | undefined {
    const isNew = this.#primary.add(key, record);
    const previous = isNew ? undefined : this.#primary.get(key);
    if (previous !== undefined) {
      this.#removeFromIndexes(previous);
      this.#primary.set(key, record);
    }
    this.#sizeBytes += this.#sizeOf(record) + (isNew ? sizeOfKey(key) : 0);
    for (const { keys, map, sizeOf } of this.#indexes) {
      for (const indexKey of keys(record)) {
        map.set(indexKey, record);
        this.#sizeBytes += sizeOf(indexKey);
      }
    }
    if (this.#isQueued(record)) this.#queue.add(record);
    this.#count(previous, record);
    this.#schema.onPut?.(record);
    return previous;
  }
  /**
   * Undoes a write.
   *
   * @param previous undefined if there was no record
   */
  restore(key: string, previous: R | undefined): void {
    if (previous === undefined) this.remove(key);
    else this.putAt(key, previous);
  }

  /**
   * Removes the record with a key, if there is one.
   *
   * @returns the removed record
   */
  remove(key: string): R | undefined {
    const previous = this.#primary.get(key);
    if (previous === undefined) return undefined;
    this.#removeFromIndexes(previous);
    this.#primary.delete(key);
    this.#sizeBytes -= sizeOfKey(key);
    this.#count(previous, undefined);
    return previous;
  }

  /** Removes records of this table; faster than one by one if their keys are neighbors. */
  removeAll(records: readonly R[]): void {
    this.#primary.deleteAll(records.map(this.#schema.key));
    this.#removeAllFromIndexes(records);
  }
  /** Removes the selected records with keys from `first` to `last` inclusive, and returns them. */
  removeRange(first: string, last: string, isSelected: (record: R) => boolean): readonly R[] {
    const records = this.#primary.deleteRange(first, last, isSelected);
    this.#removeAllFromIndexes(records);
    return records;
  }

  keyOf(record: R): string {
    return this.#schema.key(record);
  }
  /** Returns the dependency of a read that needs only the records in one part of the table. */
  dependencyOn(part: string): string {
    return this.hasParts ? `${this.dependency}\0${part}` : this.dependency;
  }
  /** Returns the dependencies on the parts that a record is in. */
  partsOf(record: R | undefined, successor?: R): readonly string[] {
    const { key, parts } = this.#schema;
    if (parts === undefined || record === undefined) return [];
    return [key(record), ...parts(record, successor)].map((part) => this.dependencyOn(part));
  }
  /** Returns the keys of a record in a secondary index, whether or not the table has the record. */
  indexKeysOf(index: I, record: R): readonly string[] {
    return this.#schema.indexes?.[index](record) ?? [];
  }

  #count(previous: R | undefined, record: R | undefined): void {
    const { counted } = this.#schema;
    if (counted === undefined) return;
    const propertiesOf = (one: R | undefined): ReadonlyMap<string, Property> =>
      new Map(one && counted(one).map((property) => [keyOfProperty(property), property]));
    const before = propertiesOf(previous);
    const after = propertiesOf(record);
    for (const [key, property] of before) if (!after.has(key)) this.#addCount(key, property, -1);
    for (const [key, property] of after) if (!before.has(key)) this.#addCount(key, property, 1);
  }

  #addCount(key: string, property: Property, step: 1 | -1): void {
    const count = (this.#counts.get(key)?.count ?? 0) + step;
    if (count === 0) this.#counts.delete(key);
    else this.#counts.set(key, { property, count });
    if (count === 0 || (count === 1 && step === 1)) {
      this.#propertyChanges += 1;
      this.#sizeBytes += step * (sizeOfKey(key) + sizeOfRecord(property));
    }
  }

  #removeFromIndexes(record: R): void {
    this.#sizeBytes -= this.#sizeOf(record);
    for (const { keys, map, sizeOf } of this.#indexes) {
      for (const indexKey of keys(record)) {
        map.delete(indexKey);
        this.#sizeBytes -= sizeOf(indexKey);
      }
    }
    if (this.#isQueued(record)) this.#queue.delete(record);
  }

  #removeAllFromIndexes(records: readonly R[]): void {
    for (const { keys, map, sizeOf } of this.#indexes) {
      // `flatMap` takes several times as long.
      const indexKeys: string[] = [];
      for (const record of records) for (const indexKey of keys(record)) indexKeys.push(indexKey);
      map.deleteAll(indexKeys);
      for (const indexKey of indexKeys) this.#sizeBytes -= sizeOf(indexKey);
    }
    this.#queue.deleteAll(records.filter((record) => this.#isQueued(record)));
    for (const record of records) {
      this.#sizeBytes -= this.#sizeOf(record) + sizeOfKey(this.keyOf(record));
      this.#count(record, undefined);
    }
  }

  #isQueued(record: R): boolean {
    return this.#schema.queued?.includes(record) === true;
  }
}
