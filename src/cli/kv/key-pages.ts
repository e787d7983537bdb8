/**
 * Reads the entries under a prefix in portions, so that commands need little memory for any number
 * of keys.
 */
import { compareKeys } from "../../encoding/go/index.ts";
import type { DirEntry } from "../../model/index.ts";
import type { ApiClient } from "../api/api-client.ts";
import { prefixErrors } from "../base/command.ts";
import { listKeys, readPrefix, type PageOptions } from "../api/kv-api.ts";

/** The maximum number of entries that are read at once. Values have up to 512 KiB each. */
const ENTRIES_MAX = 32;
const NAMES_MAX = 5000;

/** Yields all entries with the prefix, sorted by key. */
export const readEntries = (api: ApiClient, prefix: string): AsyncGenerator<DirEntry> =>
  readPages(
    ENTRIES_MAX,
    async (page) => (await readPrefix(api, prefix, page)).entries,
    ({ Key }) => Key,
  );

/** Yields all keys with the prefix, sorted. */
export const readNames = (api: ApiClient, prefix: string): AsyncGenerator<string> =>
  readPages(
    NAMES_MAX,
    (page) => listKeys(api, prefix, "", page),
    (key) => key,
  );

async function* readPages<T>(
  limit: number,
  read: (page: PageOptions) => Promise<readonly T[]>,
  keyOf: (item: T) => string,
): AsyncGenerator<T> {
  for (let after = ""; ;) {
    const page = await prefixErrors("Error querying Consul agent", read({ after, limit }));
    // Agents of Consul return all items each time.
    const found = page.filter((item) => after === "" || compareKeys(keyOf(item), after) > 0);
    yield* found;
    const last = found.at(-1);
    if (last === undefined || page.length !== limit) return;
    after = keyOf(last);
  }
}
