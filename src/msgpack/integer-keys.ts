/**
 * Maps whose keys are integers as text. `Object.entries`, `Object.values` and spreads put such keys into a hash table without a random
 * seed, so an attacker can choose keys that need quadratic time: 32,768 take almost a second. Short integers cannot collide that often.
 */

/** Keys of one request that are long integers. */
export const INTEGER_KEYS_MAX = 2048;

const LONG_INTEGER = /^\d{5,10}$/;
const DIGIT_NINE = 0x39;

export const isLongInteger = (key: string): boolean =>
  key.charCodeAt(0) <= DIGIT_NINE && LONG_INTEGER.test(key);

/** Like `Object.entries`, in linear time. Use it for maps that many requests have filled, such as services by their IDs. */
export const entriesOf = <T>(map: Readonly<Record<string, T>>): [key: string, value: T][] =>
  Object.keys(map).map((key) => [key, map[key] as T]);

/** Reports whether a JSON text has more than `INTEGER_KEYS_MAX` such keys, without parsing it. */
export function hasTooManyIntegerKeys(json: string): boolean {
  if (!hasManyColons(json)) return false;
  const key = /"(?:\d|\\u003\d){5,10}"\s*:/g;
  let count = 0;
  while (count <= INTEGER_KEYS_MAX && key.test(json)) count += 1;
  return count > INTEGER_KEYS_MAX;
}

/** Excludes most texts faster than the pattern does: each key has a colon. */
function hasManyColons(json: string): boolean {
  if (json.length <= INTEGER_KEYS_MAX) return false;
  let at = -1;
  for (let count = 0; count <= INTEGER_KEYS_MAX; count++) {
    at = json.indexOf(":", at + 1);
    if (at === -1) return false;
  }
  return true;
}
