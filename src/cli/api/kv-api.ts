/**
 * Client of Consul's HTTP API "KV Store", for the commands `kv`, `lock` and `exec`. Functions throw
 * a RollcallError.
 */
import { RollcallError } from "../../errors/index.ts";
import type { Query } from "../../encoding/go/index.ts";
import {
  DirEntry,
  isRedirectedKey,
  jsonDecoder,
  KeyVersion,
  list,
  text,
} from "../../model/index.ts";
import {
  isPathRefused,
  unexpectedStatus,
  type ApiClient,
  type ApiRequest,
  type ApiResponse,
} from "./api-client.ts";
import type { runKeyOperation as KeyOperation } from "./kv-transaction.ts";

const decodeEntries = jsonDecoder(list(DirEntry), { unknown: "ignore" });
const decodeVersions = jsonDecoder(list(KeyVersion), { unknown: "ignore" });
const decodeKeys = jsonDecoder(list(text()), { unknown: "ignore" });

/** Loads the code for transactions, which most commands do not need. */
const runKeyOperation: typeof KeyOperation = async (api, operation) =>
  (await import("./kv-transaction.ts")).runKeyOperation(api, operation);

export interface WriteOptions {
  readonly flags?: bigint;
  readonly cas?: bigint;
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
  if (isRedirectedKey(key)) {
    const { flags = 0n, cas, acquire, release } = options;
    const Session = acquire ?? release ?? "";
    const lockVerb = acquire === undefined ? "unlock" : "lock";
    const Verb = cas !== undefined ? "cas" : Session === "" ? "set" : lockVerb;
    const op = { Verb, Key: key, Value: value, Flags: flags, Index: cas ?? 0n, Session };
    return (await runKeyOperation(api, op)) !== undefined;
  }
  const query: [string, string][] = [];
  if (options.flags !== undefined && options.flags !== 0n) {
    query.push(["flags", String(options.flags)]);
  }
  if (options.cas !== undefined) query.push(["cas", String(options.cas)]);
  if (options.acquire !== undefined) query.push(["acquire", options.acquire]);
  if (options.release !== undefined) query.push(["release", options.release]);
  if (options.waitMs !== undefined) query.push(["wait", `${options.waitMs}ms`]);
  const { signal } = options;
  const request = signal === undefined ? { query, body: value } : { query, body: value, signal };
  const response = await api.fetch("PUT", keyPath(key), request);
  return response.includes("true");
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
  const query: [string, string][] = [];
  if (cas !== undefined) query.push(["cas", String(cas)]);
  if (recurse) query.push(["recurse", ""]);
  const response = await api.fetch("DELETE", keyPath(key), { query });
  return response.includes("true");
}

/** A part of a list: up to `limit` keys after `after`. Agents of Consul return the whole list. */
export interface PageOptions {
  readonly after: string;
  readonly limit: number;
}
const pageQuery = (page: Partial<PageOptions>): Query => [
  ...(page.after === undefined || page.after === "" ? [] : ([["after", page.after]] as const)),
  ...(page.limit === undefined ? [] : ([["limit", String(page.limit)]] as const)),
];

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
  const query: Query = [
    ["keys", ""],
    ...(separator === "" ? [] : ([["separator", separator]] as const)),
    ...pageQuery(page),
  ];
  const response = await api.send({ method: "GET", path: keyPath(prefix), query });
  return decodeFound(response, decodeKeys) ?? [];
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
  const response = isRedirectedKey(key) ? undefined : await api.send(readRequest(key, [], options));
  // A transaction can name any key, but cannot wait for a change.
  if (response === undefined || (isPathRefused(response) && options.lastIndex === undefined)) {
    const entries = await runKeyOperation(api, { Verb: "get", Key: key });
    return { entry: entries?.[0], index: 0n };
  }
  return { entry: decodeFound(response, decodeEntries)?.[0], index: response.index };
}

/** Returns the names of the keys under a prefix, which must have a path, see `isRedirectedKey`. */
export async function readKeyNames(
  api: ApiClient,
  prefix: string,
  options: ReadOptions = {},
): Promise<{ readonly keys: readonly string[]; readonly index: bigint }> {
  const response = await api.send(readRequest(prefix, [["keys", ""]], options));
  return { keys: decodeFound(response, decodeKeys) ?? [], index: response.index };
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
  const query: Query = [["recurse", ""], ...pageQuery(options)];
  const response = await api.send(readRequest(prefix, query, options));
  const isPartial = response.headers.get("x-consul-results-filtered-by-acls") === "true";
  return { entries: decodeFound(response, decodeEntries) ?? [], index: response.index, isPartial };
}

/** Returns the last versions of a key, latest first; undefined if the servers keep none. */
export async function readVersions(
  api: ApiClient,
  key: string,
): Promise<readonly KeyVersion[] | undefined> {
  const response = await api.send(readRequest(key, [["versions", ""]], {}));
  return decodeFound(response, decodeVersions) ?? undefined;
}

function readRequest(
  key: string,
  query: Query,
  { lastIndex = 0n, waitMs, consistent = false, signal }: ReadOptions,
): ApiRequest {
  return {
    method: "GET",
    path: keyPath(key),
    query: [
      ...query,
      ...(consistent ? ([["consistent", ""]] as const) : []),
      ...(lastIndex === 0n ? [] : ([["index", String(lastIndex)]] as const)),
      ...(waitMs === undefined ? [] : ([["wait", `${waitMs}ms`]] as const)),
    ],
    ...(signal === undefined ? {} : { signal }),
  };
}

/** Decodes the body of a response. Returns undefined for status 404. */
function decodeFound<T>({ status, body }: ApiResponse, decode: (json: string) => T): T | undefined {
  if (status === 404) return undefined;
  if (status === 200) return decode(body);
  throw unexpectedStatus(status, body);
}

const keyPath = (key: string): string => `/v1/kv/${key}`;

/**
 * Removes a leading slash. Commands that read or delete accept a key with one, but keys are stored
 * without it.
 */
export function withoutLeadingSlash(key: string): string {
  return key.startsWith("/") ? key.slice(1) : key;
}
