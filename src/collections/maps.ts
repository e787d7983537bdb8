/** Operations on maps and records that Node 20 does not have. */

/**
 * Groups items by a key, as `Map.groupBy` does. The groups are in the order of their first items.
 */
export function groupBy<T, K>(items: Iterable<T>, keyOf: (item: T) => K): Map<K, [T, ...T[]]> {
  const groups = new Map<K, [T, ...T[]]>();
  for (const item of items) {
    const key = keyOf(item);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [item]);
    else group.push(item);
  }
  return groups;
}

/**
 * Returns the value of a key in a `Map` or a `WeakMap`. If the key is missing, it first stores the
 * result of `create`.
 */
export function getOrCreate<K, V>(
  map: Pick<Map<K, V>, "get"> & { set(key: K, value: V): unknown },
  key: K,
  create: (key: K) => NoInfer<V>,
): V {
  let value = map.get(key);
  if (value === undefined) map.set(key, (value = create(key)));
  return value;
}

/**
 * Returns a record with the same keys and converted values. It has no prototype, so that
 * `__proto__` is an ordinary key.
 */
export function mapValues<From, To>(
  record: Readonly<Record<string, From>>,
  convert: (value: From, key: string) => To,
): Record<string, To> {
  const converted = Object.create(null) as Record<string, To>;
  for (const key of Object.keys(record)) converted[key] = convert(record[key] as From, key);
  return converted;
}

/** Returns the entries of a record in the order of their keys, as Go prints a map. */
export const sortedEntries = <T>(record: Readonly<Record<string, T>>): [key: string, value: T][] =>
  Object.entries(record).sort(([a], [b]) => (a < b ? -1 : 1));
