/** Reads the names in a folder, and the values of selected keys. */
import type { CallOptions, KvEntry } from "@rollcall/client";
import { client } from "../api/connection.ts";

/** Older Consul agents accept no more operations in one transaction. */
const BATCH_MAX = 64;

/** Returns the entries of the keys that exist and that the token may read, by name. */
export async function readEntries(
  keys: readonly string[],
  options: CallOptions = {},
): Promise<ReadonlyMap<string, KvEntry>> {
  const entries = new Map<string, KvEntry>();
  for (let at = 0; at < keys.length; at += BATCH_MAX) {
    for (const entry of await readBatch(keys.slice(at, at + BATCH_MAX), options)) {
      entries.set(entry.Key, entry);
    }
  }
  return entries;
}

/**
 * A missing key fails the whole transaction, which is then repeated without that key. Unlike the
 * `get-or-empty` verb, this works with all Consul servers, and is always a pure read.
 */
async function readBatch(keys: readonly string[], options: CallOptions): Promise<KvEntry[]> {
  if (keys.length === 0) return [];

  const operations = keys.map((Key) => ({ KV: { Verb: "get", Key } }));
  const outcome = await client.peek().txn(operations, options);
  if (outcome.kind === "done") return outcome.results.flatMap(({ KV }) => KV ?? []);

  const missing = new Set(outcome.errors.map(({ OpIndex }) => OpIndex));
  const rest = keys.filter((_, at) => !missing.has(at));
  if (rest.length === keys.length) throw new Error("The values cannot be read");
  return readBatch(rest, options);
}
