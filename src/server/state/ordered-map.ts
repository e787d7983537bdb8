/**
 * A map in key order, and a set in the order of its records, with a cheap `clone`: the copy shares
 * all nodes until one side writes. The only user of sorted-btree.
 */
import sortedBtree from "sorted-btree";
import { ITEMS_PER_STEP, lowerBound, type Steps } from "../../collections/index.ts";
import { commonLengthOf, startsWith } from "./keys.ts";

/**
 * The default export is the object `exports` of this CommonJS package in Node, and its class in
 * Bun.
 */
const BTree = sortedBtree.default ?? (sortedBtree as unknown as typeof sortedBtree.default);
type Tree<V, K = string> = InstanceType<typeof BTree<K, V>>;
export type Compare<T> = (a: T, b: T) => number;

export interface KeyOrder {
  /**
   * Returns a negative number if `a` sorts before `b`, 0 if they are equal, and a positive number
   * otherwise.
   */
  compare(a: string, b: string): number;
  /** Called with each key before a map inserts it. The order of existing keys must not change. */
  admit(key: string): void;
  /** Calls `find`, which needs the position of a key that the map may not have. */
  search<T>(key: string, find: () => T): T;
  /** Whether `compare` currently orders by UTF-16 code units. */
  readonly isPlain: boolean;
}

/** Compares by UTF-16 code units. */
export const compareTexts: Compare<string> = (a, b) => (a < b ? -1 : a === b ? 0 : 1);

const BY_CODE_UNITS: KeyOrder = {
  compare: compareTexts,
  admit: () => {},
  search: (_key, find) => find(),
  isPlain: true,
};

export class OrderedMap<V> {
  readonly #order: KeyOrder;
  #tree: Tree<V>;
  /** The last entry that was read or written: a write reads the same key several times. */
  #lastKey: string | undefined;
  #lastValue: V | undefined;

  constructor(order: KeyOrder = BY_CODE_UNITS, tree?: Tree<V>) {
    this.#order = order;
    this.#tree = tree ?? new BTree<string, V>(undefined, (a, b) => order.compare(a, b));
  }

  get size(): number {
    return this.#tree.size;
  }
  get(key: string): V | undefined {
    if (key !== this.#lastKey) {
      this.#cacheLast(key, this.#order.isPlain ? findPlain(this.#root, key) : this.#tree.get(key));
    }
    return this.#lastValue;
  }
  set(key: string, value: V): void {
    this.#order.admit(key);
    this.#tree.set(key, value);
    this.#cacheLast(key, value);
  }
  /**
   * Inserts an entry.
   *
   * @returns false if the key exists; its value does not change
   */
  add(key: string, value: V): boolean {
    if (key === this.#lastKey && this.#lastValue !== undefined) return false;
    this.#order.admit(key);
    if (!this.#tree.set(key, value, false)) return false;
    this.#cacheLast(key, value);
    return true;
  }
  delete(key: string): boolean {
    this.#cacheLast(key, undefined);
    return this.#tree.delete(key);
  }
  /**
   * Deletes several keys. Neighboring keys are deleted together, which takes a fraction of the
   * time.
   */
  deleteAll(keys: readonly string[]): void {
    this.#lastKey = undefined;
    this.#lastValue = undefined;
    deleteFromTree(this.#tree, keys, (a, b) => this.#order.compare(a, b));
  }
  /**
   * Deletes the selected values from `first` to `last` inclusive, with one search. Returns them in
   * order.
   */
  deleteRange(first: string, last: string, isSelected: (value: V) => boolean): V[] {
    this.#lastKey = undefined;
    this.#lastValue = undefined;
    const deleted: V[] = [];
    this.#tree.editRange(first, last, true, (_key, value) => {
      if (!isSelected(value)) return undefined;
      deleted.push(value);
      return { delete: true };
    });
    return deleted;
  }
  /**
   * Undoes a write.
   *
   * @param previous undefined if there was no entry
   */
  restore(key: string, previous: V | undefined): void {
    if (previous === undefined) this.delete(key);
    else this.set(key, previous);
  }
  clone(): OrderedMap<V> {
    return new OrderedMap<V>(this.#order, this.#tree.clone());
  }
  /** Exchanges the entries of two maps that have the same order, in constant time. */
  swap(other: OrderedMap<V>): void {
    [this.#tree, other.#tree] = [other.#tree, this.#tree];
    this.#lastKey = this.#lastValue = other.#lastKey = other.#lastValue = undefined;
  }

  #cacheLast(key: string, value: V | undefined): void {
    this.#lastKey = key;
    this.#lastValue = value;
  }

  /**
   * Calls `visit` for each entry whose key starts with `prefix`, in order, until it returns false.
   */
  forPrefix(prefix: string, visit: (value: V, key: string) => boolean | void): void {
    if (prefix === "") {
      for (const [key, value] of this.#tree.entries()) if (visit(value, key) === false) return;
      return;
    }
    for (const [key, value] of this.#tree.entries(prefix)) {
      if (!startsWith(key, prefix) || visit(value, key) === false) return;
    }
  }

  /**
   * Yields the entries whose keys start with `prefix`, in order. The map must not change meanwhile.
   */
  *entries(prefix = ""): Generator<readonly [string, V]> {
    for (const entry of prefix === "" ? this.#tree.entries() : this.#tree.entries(prefix)) {
      if (!startsWith(entry[0], prefix)) return;
      yield entry;
    }
  }

  /** Returns the entries from `first` on. The map must not change during the iteration. */
  entriesFrom(first: string): Iterable<readonly [string, V]> {
    return this.#order.search(first, () => this.#tree.entries(first));
  }

  /** Returns the values whose keys start with `prefix`, in key order. */
  values(prefix = ""): V[] {
    const found: V[] = [];
    collect(this.#root, prefix, (key) => startsWith(key, prefix), this.#order, found, Infinity);
    return found;
  }

  /** Returns the same as `values`. The map must not change meanwhile. */
  *valuesInSteps(prefix = ""): Steps<V[]> {
    const found: V[] = [];
    yield* this.collectInSteps(prefix, (key) => startsWith(key, prefix), found);
    return found;
  }

  /**
   * Appends the values of a range to a list. The map must not change meanwhile.
   *
   * @param isInside the range ends at the first key for which it is false. Of keys without
   *   surrogates, it must be false for all later ones.
   * @returns the first key after the range; undefined if there is none
   */
  *collectInSteps(
    first: string,
    isInside: (key: string) => boolean,
    found: V[],
  ): Steps<string | undefined> {
    const order = this.#order;
    for (let from = first; ; yield) {
      const lengthMax = found.length + ITEMS_PER_STEP - (found.length % ITEMS_PER_STEP);
      const start = from;
      const next = order.search(start, () =>
        collect(this.#root, start, isInside, order, found, lengthMax),
      );
      if (next === undefined || found.length < lengthMax) return next;
      from = next;
    }
  }

  /** A private field of `sorted-btree`, whose own lookups are slower than walking the tree here. */
  get #root(): TreeNode<V> {
    return this.#tree["_root"] as TreeNode<V>;
  }

  /**
   * Yields the entries whose keys are prefixes of a text, longest first. The time depends on the
   * entries and not on the length of the text: clients can send megabytes.
   */
  *prefixesOf(text: string): Generator<readonly [string, V]> {
    for (let rest = text, next = this.#tree.getPairOrNextLower(rest); next !== undefined;) {
      const [key] = next;
      const isPrefix = startsWith(rest, key);
      if (isPrefix) yield next;
      if (rest === "" || key === "") return;
      // Any further key that is a prefix of the text is no longer than the common prefix of `key`
      // and `rest`, so the search continues there.
      const commonLength = isPrefix ? key.length - 1 : commonLengthOf(key, rest);
      rest = rest.slice(0, Math.min(commonLength, rest.length - 1));
      next = this.#tree.getPairOrNextLower(rest);
    }
  }

  hasPrefix(prefix: string): boolean {
    const next = this.#tree.getPairOrNextHigher(prefix);
    return next !== undefined && startsWith(next[0], prefix);
  }
}

/** A sorted set of records. It compares the records themselves, so it stores no key for each. */
export class OrderedSet<R> {
  readonly #compare: Compare<R>;
  #tree: Tree<undefined, R>;

  /**
   * Creates a set that is ordered by `compare`.
   *
   * @param compare returns 0 only for the same member
   */
  constructor(compare: Compare<R>, tree = new BTree<R, undefined>(undefined, compare)) {
    this.#compare = compare;
    this.#tree = tree;
  }

  get size(): number {
    return this.#tree.size;
  }
  add(record: R): void {
    this.#tree.set(record, undefined);
  }
  delete(record: R): void {
    this.#tree.delete(record);
  }
  /** Deletes the records. Adjacent records are deleted together, which is much faster. */
  deleteAll(records: readonly R[]): void {
    deleteFromTree(this.#tree, records, this.#compare);
  }
  clone(): OrderedSet<R> {
    return new OrderedSet(this.#compare, this.#tree.clone());
  }
  /** Exchanges the records of two sets that have the same order, in constant time. */
  swap(other: OrderedSet<R>): void {
    [this.#tree, other.#tree] = [other.#tree, this.#tree];
  }
  /** The set must not change during the iteration. */
  [Symbol.iterator](): Iterator<R> {
    return this.#tree.keys();
  }
}

/** A node of sorted-btree. The key of a child is its largest one. */
interface TreeNode<V> {
  readonly keys: readonly string[];
  readonly values: readonly V[];
  readonly children?: readonly TreeNode<V>[];
}

/**
 * Returns the same as `tree.get`, with one comparison for each step instead of two calls and two
 * comparisons.
 */
function findPlain<V>(root: TreeNode<V>, key: string): V | undefined {
  for (let node: TreeNode<V> | undefined = root; node !== undefined;) {
    const { keys, children }: TreeNode<V> = node;
    let low = 0;
    for (let high = keys.length; low < high;) {
      const middle = (low + high) >> 1;
      if ((keys[middle] as string) < key) low = middle + 1;
      else high = middle;
    }
    if (low === keys.length) break;
    if (children === undefined) return keys[low] === key ? node.values[low] : undefined;
    node = children[low];
  }
  return undefined;
}

/**
 * Appends the values of a range to `found`, up to `lengthMax`. It mostly tests one key of a leaf.
 * The tree's iterator would allocate for each entry, and each key would have to be read from
 * memory.
 *
 * @param first "" for the start of the node
 * @returns the first key that it has left out; undefined at the end of the node
 */
function collect<V>(
  { keys, values, children }: TreeNode<V>,
  first: string,
  isInside: (key: string) => boolean,
  order: KeyOrder,
  found: V[],
  lengthMax: number,
): string | undefined {
  const start = first === "" ? 0 : lowerBound(keys, (key) => order.compare(key, first) < 0);
  if (children !== undefined) {
    for (let at = start, child; (child = children[at]) !== undefined; at += 1) {
      const next = collect(child, at === start ? first : "", isInside, order, found, lengthMax);
      if (next !== undefined) return next;
    }
    return undefined;
  }

  let end = Math.min(keys.length, start + lengthMax - found.length);
  // In the order of bytes, other keys can lie between those that start with half a character.
  if (!order.isPlain) {
    const outside = keys.findIndex((key, at) => at >= start && !isInside(key));
    if (outside !== -1) end = Math.min(end, outside);
  } else if (end > start && !isInside(keys[end - 1] as string)) {
    end = lowerBound(keys, isInside, start, end - 1);
  }
  for (let at = start; at < end; at += 1) found.push(values[at] as V);
  return keys[end];
}

/**
 * Deletes keys from a tree, with one `deleteRange` for each run of adjacent keys. It finds the end
 * of each run first, because `deleteRange` visits all nodes between its bounds.
 */
function deleteFromTree<K, V>(tree: Tree<V, K>, keys: readonly K[], compare: Compare<K>): void {
  if (keys.length <= 2) {
    for (const key of keys) tree.delete(key);
    return;
  }
  const sorted = keys.toSorted(compare);
  for (let at = 0, first; (first = sorted[at]) !== undefined;) {
    let last = first;
    const start = at;
    for (const key of tree.keys(first)) {
      if (key !== sorted[at]) break;
      last = key as typeof first;
      at += 1;
    }
    if (at === start) at += 1;
    else if (last === first) tree.delete(first);
    else tree.deleteRange(first, last, true);
  }
}
