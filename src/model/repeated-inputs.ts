/** Caches for work that one request can repeat thousands of times with the same large input. */

/**
 * Returns `compute` with a cache of its result for each immutable key, until the key is
 * garbage-collected.
 */
export function oncePer<K extends object, V>(compute: (key: K) => V): (key: K) => V {
  const values = new WeakMap<K, V>();
  return (key) => {
    const known = values.get(key);
    if (known !== undefined || values.has(key)) return known as V;
    const value = compute(key);
    values.set(key, value);
    return value;
  };
}

const LARGE_MAP_KEYS = 16;
const largeMaps = new WeakSet<object>();

/**
 * Reports whether an immutable map has any key. V8 collects all keys even for the first one, so a
 * large map is read only once.
 */
export function hasKeys(map: object | null): boolean {
  if (map === null) return false;
  if (largeMaps.has(map)) return true;
  const { length } = Object.keys(map);
  if (length >= LARGE_MAP_KEYS) largeMaps.add(map);
  return length > 0;
}

const RECENT_TEXTS_MAX = 32;
const RECENT_TEXT_MAX_CHARS = 16_000;

/**
 * Returns `convert` with a cache of its last results. The keys of all checks of a node repeat the
 * same names.
 */
export function cacheRecentTexts(convert: (text: string) => string): (text: string) => string {
  const recent = new Map<string, string>();
  return (text) => {
    if (text.length > RECENT_TEXT_MAX_CHARS) return convert(text);
    const known = recent.get(text);
    if (known !== undefined) return known;
    if (recent.size === RECENT_TEXTS_MAX) recent.clear();
    const converted = convert(text);
    recent.set(text, converted);
    return converted;
  };
}
