/**
 * Client of Consul's HTTP API "KV Store", for the commands `kv`, `lock` and `exec`. Functions throw
 * a RollcallError.
 */
import { RollcallError } from "../../errors/index.ts";
import { isRedirectedKey, type DirEntry, type KeyVersion } from "../../model/index.ts";
import { Failure } from "../base/command.ts";
import { isPathRefused, type ApiClient } from "./api-client.ts";
import type { runKeyOperation as KeyOperation } from "./kv-transaction.ts";
import { withExpiry } from "./with-expiry.ts";

/** Loads the code for transactions, which most commands do not need. */
const runKeyOperation: typeof KeyOperation = async (api, operation) =>
  (await import("./kv-transaction.ts")).runKeyOperation(api, operation);

/** Such a value fits into a transaction, which has it in base64. */
const TXN_VALUE_MAX_BYTES = 350_000;

/**
 * Checks that a key can be watched with a blocking query.
 *
 * @throws {Failure} if the key has no path: transactions cannot wait for changes
 */
export function checkCanWaitFor(key: string): void {
  if (!isRedirectedKey(key)) return;
  throw new Failure(
    `Cannot wait for changes to ${key}: the HTTP API does not support this for keys with "//", "." or "..". Use another key.`,
  );
}

export interface WriteOptions {
  readonly flags?: bigint;
  readonly cas?: bigint;
  /** When the key expires, in milliseconds since 1970. With 0, it never does. */
  readonly expiresAt?: number;
  readonly acquire?: string;
  readonly release?: string;
  /** How long a write with `acquire` waits for the lock. Consul's servers do not wait. */
  readonly waitMs?: number;
  readonly signal?: AbortSignal;
}

/**
 * Writes the value of a key.
 *
 * @returns false if the condition in `options` is not met
 */
export async function putKey(
  api: ApiClient,
  key: string,
  value: Uint8Array,
  options: WriteOptions = {},
): Promise<boolean> {
  if (key.startsWith("/")) {
    throw new RollcallError("request/bad", `Invalid key. Key must not begin with a '/': ${key}`);
  }
  // Older agents ignore the `expires-at` parameter, but refuse a transaction with an expiry time.
  if (isRedirectedKey(key) || (options.expiresAt && value.length <= TXN_VALUE_MAX_BYTES)) {
    const { flags = 0n, cas, acquire, release } = options;
    const Session = acquire ?? release ?? "";
    const lockVerb = acquire === undefined ? "unlock" : "lock";
    const Verb = cas !== undefined ? "cas" : Session === "" ? "set" : lockVerb;
    const op = { Verb, Key: key, Value: value, Flags: flags, Index: cas ?? 0n, Session };
    return (await runKeyOperation(api, { ...op, ExpiresAt: options.expiresAt ?? 0 })) !== undefined;
  }
  const { flags, cas, acquire, release, waitMs, signal } = options;
  const expiry = { "expires-at": options.expiresAt || undefined };
  const query = {
    flags: flags || undefined,
    cas,
    acquire,
    release,
    wait: waitOf(waitMs),
    ...expiry,
  };
  return await api.call("PUT /v1/kv/:key", { path: key, query, body: value, signal });
}

/**
 * Deletes a key, or with `recurse` all keys with this prefix.
 *
 * @returns false if the key's ModifyIndex is not `cas`
 */
export async function deleteKeys(
  api: ApiClient,
  key: string,
  { cas, recurse = false }: { readonly cas?: bigint; readonly recurse?: boolean } = {},
): Promise<boolean> {
  if (isRedirectedKey(key)) {
    const Verb = recurse ? "delete-tree" : cas === undefined ? "delete" : "delete-cas";
    return (await runKeyOperation(api, { Verb, Key: key, Index: cas ?? 0n })) !== undefined;
  }
  return await api.call("DELETE /v1/kv/:key", { path: key, query: { cas, recurse } });
}

/** A part of a list: up to `limit` keys after `after`. Agents of Consul return the whole list. */
export interface PageOptions {
  readonly after: string;
  readonly limit: number;
}
const pageQuery = ({ after, limit }: Partial<PageOptions>) => ({
  after: after || undefined,
  limit,
});

export async function listKeys(
  api: ApiClient,
  prefix: string,
  separator: string,
  page: Partial<PageOptions> = {},
): Promise<readonly string[]> {
  if (isRedirectedKey(prefix)) {
    const entries = (await runKeyOperation(api, { Verb: "get-tree", Key: prefix })) ?? [];
    return [...new Set(entries.map(({ Key }) => cutAfter(Key, separator, prefix.length)))];
  }
  const query = { separator: separator || undefined, ...pageQuery(page) };
  return (await api.callIfFound("GET /v1/kv/:key?keys", { path: prefix, query })) ?? [];
}

/** Returns the key up to and including the first separator at or after `start`. */
function cutAfter(key: string, separator: string, start: number): string {
  const at = separator === "" ? -1 : key.indexOf(separator, start);
  return at < 0 ? key : key.slice(0, at + separator.length);
}

/**
 * The options of a KV read. They are ignored for keys that a URL cannot address: see
 * `isRedirectedKey`.
 */
export interface ReadOptions {
  /** Makes a blocking query: waits for a change after this index. */
  readonly lastIndex?: bigint;
  readonly waitMs?: number;
  readonly consistent?: boolean;
  readonly signal?: AbortSignal;
}

export async function readKey(
  api: ApiClient,
  key: string,
  options: ReadOptions = {},
): Promise<{ readonly entry: DirEntry | undefined; readonly index: bigint }> {
  const response = isRedirectedKey(key)
    ? undefined
    : await api.request("GET /v1/kv/:key", readOf(key, options));
  // A transaction can name any key, but cannot wait for a change.
  if (response === undefined || (isPathRefused(response) && options.lastIndex === undefined)) {
    const entries = await runKeyOperation(api, { Verb: "get", Key: key });
    return { entry: entries?.[0], index: 0n };
  }
  return { entry: response.valueIfFound()?.[0], index: response.index };
}

/** Returns the names of the keys under a prefix, which must have a path, see `isRedirectedKey`. */
export async function readKeyNames(
  api: ApiClient,
  prefix: string,
  options: ReadOptions = {},
): Promise<{ readonly keys: readonly string[]; readonly index: bigint }> {
  const response = await api.request("GET /v1/kv/:key?keys", readOf(prefix, options));
  return { keys: response.valueIfFound() ?? [], index: response.index };
}

/**
 * Reads the entries under a prefix. `isPartial` is true if the agent reports that it may have left
 * out entries that the token may not read.
 */
export async function readPrefix(
  api: ApiClient,
  prefix: string,
  options: ReadOptions & Partial<PageOptions> = {},
): Promise<Readonly<{ entries: readonly DirEntry[]; index: bigint; isPartial: boolean }>> {
  if (isRedirectedKey(prefix)) {
    const entries = await runKeyOperation(api, { Verb: "get-tree", Key: prefix });
    return { entries: entries ?? [], index: 0n, isPartial: false };
  }
  const read = readOf(prefix, options);
  const query = { ...read.query, recurse: true, ...pageQuery(options) };
  const response = await api.request("GET /v1/kv/:key", { ...read, query });
  const { index, isPartial } = response;
  return { entries: withExpiry(response.valueIfFound() ?? [], response.body), index, isPartial };
}

/** Returns the last versions of a key, latest first; undefined if the servers keep none. */
export async function readVersions(
  api: ApiClient,
  key: string,
): Promise<readonly KeyVersion[] | undefined> {
  return (await api.callIfFound("GET /v1/kv/:key?versions", { path: key })) ?? undefined;
}

function readOf(path: string, { lastIndex, waitMs, consistent, signal }: ReadOptions) {
  const query = { consistent, index: lastIndex || undefined, wait: waitOf(waitMs) };
  return { path, query, signal };
}

const waitOf = (waitMs?: number) => (waitMs === undefined ? undefined : `${waitMs}ms`);

/**
 * Removes a leading slash. Commands that read or delete accept a key with one, but keys are stored
 * without it.
 */
export function withoutLeadingSlash(key: string): string {
  return key.startsWith("/") ? key.slice(1) : key;
}
