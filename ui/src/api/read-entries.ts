/** Reads the names in a folder, and the values of selected keys. */
import { ApiError, KvEntry, type CallOptions, type DirEntry } from "@rollcall/client";
import type { Folder, Prefixes } from "../../../src/status/index.ts";
import { client } from "./connection.ts";
import type { ReadOptions } from "./live-query.ts";
import { isAllowed } from "./permission.ts";

/** Older Consul agents accept no more operations in one transaction. */
const BATCH_MAX = 64;

/** Returns the entries of the keys that exist and that the token may read, by name. */
export async function readEntries(
  keys: readonly string[],
  options: CallOptions = {},
): Promise<ReadonlyMap<string, KvEntry>> {
  const entries = new Map<string, KvEntry>();
  for (let at = 0; at < keys.length; at += BATCH_MAX) {
    const batch = keys.slice(at, at + BATCH_MAX);
    const found = await readBatch(batch, options).catch((error: unknown) => {
      // A transaction is a PUT, which a read-only proxy or `allow_write_http_from` refuses.
      if (!(error instanceof ApiError) || ![403, 405].includes(error.status)) throw error;
      return Promise.all(batch.map((key) => client.peek().kv.get(key, options)));
    });
    for (const entry of found) if (entry !== undefined) entries.set(entry.Key, entry);
  }
  return entries;
}

/**
 * A missing key fails the whole transaction, which is then repeated without that key. Unlike the
 * `get-or-empty` verb, this works with all Consul servers.
 */
async function readBatch(keys: readonly string[], options: CallOptions): Promise<KvEntry[]> {
  if (keys.length === 0) return [];

  const operations = keys.map((Key) => ({ KV: { Verb: "get", Key } }));
  const outcome = await client.peek().txn(operations, options);
  if (outcome.kind === "done") return outcome.results.flatMap(({ KV }) => KV ?? []);

  const missing = new Set(outcome.errors.map(({ OpIndex }) => OpIndex));
  const rest = keys.filter((_, at) => !missing.has(at));
  if (rest.length === keys.length) throw new Error("Can't load values");
  return readBatch(rest, options);
}

export const isFolder = (path: string): boolean => path === "" || path.endsWith("/");
/** Returns the folder that contains a key. A folder is its own. */
export const folderOf = (path: string): string => path.slice(0, path.lastIndexOf("/") + 1);
/** Returns `a/` and `a/b/` for `a/b/c`. */
export const foldersOf = (path: string): readonly string[] =>
  [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index + 1));

/** Lists one level of a folder: subfolders first. */
export async function readNames(folder: string, options: ReadOptions) {
  const request = { ...options, path: folder, keys: true, separator: "/" };
  const answer = await client.peek().call("GET /v1/kv/:key", request);
  const all = (answer.value ?? []) as readonly string[];

  const names = all
    .filter((name) => name !== folder)
    .toSorted((a, b) => Number(isFolder(b)) - Number(isFolder(a)) || (a < b ? -1 : 1));
  return { ...answer, value: { names, exists: all.length > 0, index: answer.index } };
}

/** Reads all keys under a prefix. `isPartial` says whether the token may not read some. */
export async function readTree(prefix: string, options: CallOptions = {}) {
  const request = { ...options, path: prefix, recurse: true };
  const { value, isPartial } = await client.peek().call("GET /v1/kv/:key", request);
  const entries = ((value ?? []) as readonly DirEntry[]).map((record) => new KvEntry(record));
  return { entries, isPartial };
}

export const sizeOf = (entries: Iterable<KvEntry>): number =>
  [...entries].reduce((sum, { Value }) => sum + Value.length, 0);

/** Returns undefined if the token cannot read every key, because a revision covers them all. */
export async function readFolders(
  prefixes: Prefixes,
  options: CallOptions,
): Promise<Folder<KvEntry>[] | undefined> {
  const folders: Folder<KvEntry>[] = [];
  for (const prefix of prefixes) {
    // An agent does not tell an anonymous caller that a list is filtered.
    if (!(await isAllowed({ Resource: "key", Segment: prefix, Access: "read" }))) return undefined;

    const tree = await readTree(prefix, options).catch((error: unknown) => {
      if (error instanceof ApiError && error.status === 403) return undefined;
      throw error;
    });
    if (tree === undefined || tree.isPartial) return undefined;
    folders.push({ prefix, entries: tree.entries });
  }
  return folders;
}
