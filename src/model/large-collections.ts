/**
 * Limits the lists and maps in requests. V8 sorts the keys of a large map for each loop over it, and an empty element of a list becomes
 * a record of several hundred bytes.
 */
import { refused } from "../errors/index.ts";

export const LIST_MAX = 16_384;
/** A terminating gateway has up to 1,000 tagged addresses from the leader. */
export const MAP_KEYS_MAX = 2048;

/** Lists of RPC requests in which agents collect records that were written one by one. */
const BATCH = /^(?:Checks|\w+IDs)$/;

/**
 * Checks the decoded arguments of a request.
 * @throws {RollcallError} `request/refused`: `NodeMeta has more than 2048 keys`
 */
export function refuseLargeCollections(value: unknown, field = "the request", depth = 0): void {
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return;
  if (Array.isArray(value)) {
    if (value.length > LIST_MAX && !(depth === 1 && BATCH.test(field))) {
      throw refused(`${field} has more than ${LIST_MAX} elements`);
    }
    for (const item of value) refuseLargeCollections(item, field, depth + 1);
    return;
  }
  const keys = Object.keys(value);
  if (keys.length > MAP_KEYS_MAX) throw refused(`${field} has more than ${MAP_KEYS_MAX} keys`);
  for (const key of keys) {
    refuseLargeCollections((value as Record<string, unknown>)[key], key, depth + 1);
  }
}
