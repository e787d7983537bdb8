/** `/v1/kv` (Consul HTTP API, "KV Store"). */
import { filterInSteps, runInPortions } from "../../collections/index.ts";
import { refused, RollcallError } from "../../errors/index.ts";
import { compareKeys, MILLISECOND, parseDuration, parseUint } from "../../encoding/go/index.ts";
import {
  bool,
  DirEntry,
  int,
  KeyVersion,
  list,
  keyMatcher,
  kvTxnOp,
  text,
  ZERO_KV_ENTRY,
  type KvsOp,
} from "../../model/index.ts";
import { plainErrorOfText, type QueryMeta, type QueryOptions } from "../../rpc/index.ts";
import {
  DC_PARAMETERS,
  queryOptions,
  READ_PARAMETERS,
  requireParameter,
  toIndex,
} from "../query-options.ts";
import { indexHeaders, sendRead } from "../read.ts";
import { SECRET_PARAMETER } from "../query-string.ts";
import { badRequest, configuredBodyLimit, type HttpRequest } from "../request.ts";
import {
  bytesBody,
  cachedJsonBody,
  jsonBody,
  respond,
  respondEmpty,
  type HttpResponse,
} from "../response.ts";
import { defineRoute, type Audit, type Parameters } from "../route.ts";

const ENTRIES = list(DirEntry);
const KEYS = list(text());
const VERSIONS = list(KeyVersion);
type Entries = { readonly Entries: readonly DirEntry[] };

const entriesBody = cachedJsonBody(ENTRIES, ({ Entries }: Entries) => Entries);
const keysBody = cachedJsonBody(KEYS, ({ Keys }: { readonly Keys: readonly string[] }) => Keys);
const versionsBody = cachedJsonBody(
  VERSIONS,
  ({ Versions }: { readonly Versions: readonly KeyVersion[] }) => Versions,
);
const resultBody = jsonBody(bool());
const countBody = jsonBody(int());

async function get(request: HttpRequest): Promise<HttpResponse> {
  const options = queryOptions(request);
  if (request.query.has("keys")) return listKeys(request, options);
  const recurse = request.query.has("recurse");
  if (!recurse && !request.query.has("count")) requireKey(request);
  const args = { ...options, Key: request.pathParameter };
  if (request.query.has("count")) return countKeys(request, args);
  if (recurse && isPage(request)) return listPage(request, args);
  if (request.query.has("versions")) {
    const versions = await sendRead(request, "KVS.Versions", args);
    return respond(versionsBody(versions.value), indexHeaders(versions.meta));
  }
  // Read the parameter before the query, because after a blocking query the request is no longer in
  // the CPU cache.
  const isJson = recurse || !request.query.has("raw");
  const { value, meta } = await sendRead(request, recurse ? "KVS.List" : "KVS.Get", args);
  const headers = indexHeaders(meta);
  const [entry] = value.Entries;
  if (entry === undefined) return respondEmpty(404, headers);
  if (isJson) return respond(entriesBody(value), headers);
  // Values are untrusted: browsers must not guess the type or run scripts.
  headers.push("X-Content-Type-Options", "nosniff", "Content-Security-Policy", "sandbox");
  return respond(bytesBody(entry.Value ?? new Uint8Array(), "text/plain"), headers);
}

async function listKeys(request: HttpRequest, options: QueryOptions): Promise<HttpResponse> {
  const { query, pathParameter } = request;
  // Consul accepts the misspelled `seperator` too.
  const separator = query.get("seperator") || query.get("separator");
  const args = { ...options, Prefix: pathParameter, Seperator: separator };
  if (query.has("search") || isPage(request)) return searchForKeys(request, args);
  const { value, meta } = await sendRead(request, "KVS.ListKeys", args);
  const headers = indexHeaders(meta);
  if (value.Keys.length === 0 && pathParameter !== "") return respondEmpty(404, headers);
  return respond(keysBody(value), headers);
}

async function searchForKeys(
  request: HttpRequest,
  args: QueryOptions & { readonly Prefix: string; readonly Seperator: string },
): Promise<HttpResponse> {
  const { query } = request;
  const Search = query.get("search");
  const page = pageOf(request);
  const { value, meta } = await sendRead(request, "KVS.ListKeys", { ...args, Search, ...page });
  const Keys = await cutPage(request, value.Keys, page, (key) => key, Search);
  return respond(keysBody({ Keys }), indexHeaders(meta));
}

async function listPage(
  request: HttpRequest,
  args: QueryOptions & { readonly Key: string },
): Promise<HttpResponse> {
  const page = pageOf(request);
  const { value, meta } = await sendRead(request, "KVS.List", { ...args, ...page });
  const Entries = await cutPage(request, value.Entries, page, ({ Key }) => Key);
  return respond(entriesBody({ Entries }), indexHeaders(meta));
}

interface Page {
  readonly After: string;
  readonly Limit: number;
}
const isPage = ({ query }: HttpRequest): boolean => query.has("limit") || query.has("after");

function pageOf({ query }: HttpRequest): Page {
  const limit = query.get("limit");
  if (!/^\d{0,9}$/.test(limit)) throw badRequest("Invalid limit");
  return { After: query.get("after"), Limit: Number(limit) };
}

/** Returns the requested page of a list, because servers of Consul return the whole list. */
async function cutPage<T>(
  { context }: HttpRequest,
  list: readonly T[],
  { After, Limit }: Page,
  keyOf: (item: T) => string,
  search = "",
): Promise<readonly T[]> {
  const matches = keyMatcher(search);
  const isWanted = (key: string) => (After === "" || compareKeys(key, After) > 0) && matches(key);
  const steps = filterInSteps(list, (item) => isWanted(keyOf(item)));
  const rest = await runInPortions(steps, () =>
    context.platform.scheduler.wait("normal", "long reads"),
  );
  return Limit === 0 ? rest : rest.slice(0, Limit);
}

/** Returns the number of keys that the caller may read. */
async function countKeys(
  request: HttpRequest,
  args: QueryOptions & { readonly Key: string },
): Promise<HttpResponse> {
  const { meta, count } = await readCount(request, args);
  return respond(countBody(count), indexHeaders(meta));
}

async function readCount(
  request: HttpRequest,
  args: QueryOptions & { readonly Key: string },
): Promise<{ readonly meta: QueryMeta; readonly count: number }> {
  try {
    // With the highest `Since`, a Rollcall server returns the number of entries without the
    // entries. A Consul server returns all entries, which are then counted here.
    const all = { ...args, Since: Number.MAX_SAFE_INTEGER };
    const { value, meta } = await sendRead(request, "KVS.List", all);
    return { meta, count: value.Count || value.Entries.length };
  } catch (error) {
    // The caller may read only some of the keys, so list their names instead.
    if (!(error instanceof RollcallError) || error.code !== "request/forbidden") throw error;
    const names = { ...args, Prefix: args.Key, Seperator: "" };
    const { value, meta } = await sendRead(request, "KVS.ListKeys", names);
    return { meta, count: value.Keys.length };
  }
}

async function put(request: HttpRequest): Promise<HttpResponse> {
  const { query } = request;
  const options = queryOptions(request);
  const key = requireKey(request);
  rejectCombined(request, ["cas", "acquire", "release"]);
  rejectCombined(request, ["fence", "ttl", "expires-at", "acquire", "release"]);
  const flags = query.has("flags") ? parseUnsigned(query.get("flags")) : 0n;
  const cas = query.has("cas") ? parseUnsigned(query.get("cas")) : 0n;
  const op: KvsOp = query.has("release")
    ? "unlock"
    : query.has("acquire")
      ? "lock"
      : query.has("cas")
        ? "cas"
        : "set";
  const session = query.get(op === "lock" ? "acquire" : op === "unlock" ? "release" : "");
  const { kvMaxValueSizeBytes } = request.config.limits;
  const limit = configuredBodyLimit(request, "kv_max_value_size", kvMaxValueSizeBytes);
  const value = await request.readBody(limit);
  const entry: DirEntry = {
    ...ZERO_KV_ENTRY,
    Key: key,
    Flags: flags,
    Value: value.length === 0 ? null : value,
    Session: session,
    ModifyIndex: toIndex(cas),
  };
  if (op === "lock") return acquire(request, options, entry);
  if (query.has("fence")) return applyFenced(request, options, op, entry);
  if (query.has("ttl")) return applyExpiring(request, options, op, entry);
  if (query.has("expires-at")) return applyWithExpiry(request, options, op, entry);
  const isApplied = await apply(request, options, op, entry);
  return respond(resultBody(op === "set" || isApplied));
}

async function applyWithExpiry(
  { query, context }: HttpRequest,
  { Datacenter, Token }: QueryOptions,
  op: KvsOp,
  entry: DirEntry,
): Promise<HttpResponse> {
  const time = query.get("expires-at");
  if (!/^[1-9]\d{0,14}$/.test(time)) throw badRequest("Invalid expires-at");
  const Ops = [kvTxnOp(op, { ...entry, ExpiresAt: Number(time) })];
  const args = { Datacenter, Token, Ops, hasExpiry: true };
  const [failure] = (await context.delegate.call("Txn.Apply", args)).Errors ?? [];
  const error = failure && plainErrorOfText(failure.What);
  if (error !== undefined && error.code !== "request/conflict") throw error;
  return respond(resultBody(error === undefined));
}

async function applyExpiring(
  request: HttpRequest,
  { Datacenter, Token }: QueryOptions,
  Op: KvsOp,
  DirEnt: DirEntry,
): Promise<HttpResponse> {
  const ttlNs = parseDuration(request.query.get("ttl")) ?? 0;
  if (ttlNs < MILLISECOND) throw badRequest("Invalid ttl");
  const TtlMs = Math.floor(ttlNs / MILLISECOND);
  const args = { Datacenter, Token, Op, DirEnt, TtlMs };
  return respond(resultBody(await request.context.delegate.call("KVS.ApplyExpiring", args)));
}

async function acquire(
  request: HttpRequest,
  { Datacenter, Token, MaxQueryTimeMs: WaitMs }: QueryOptions,
  DirEnt: DirEntry,
): Promise<HttpResponse> {
  const { delegate } = request.context;
  const args = { Datacenter, Token, DirEnt, WaitMs };
  const { IsAcquired, Fence } =
    WaitMs === 0
      ? await delegate.call("KVS.Acquire", args)
      : await delegate.call("KVS.Acquire", args, { signal: request.signal });
  const headers = Fence === 0 ? [] : ["X-Rollcall-Fence", String(Fence)];
  return respond(resultBody(IsAcquired), headers);
}

async function applyFenced(
  request: HttpRequest,
  { Datacenter, Token }: QueryOptions,
  Op: KvsOp,
  DirEnt: DirEntry,
): Promise<HttpResponse> {
  const { query } = request;
  const Fence = toIndex(parseUnsigned(query.get("fence")));
  const Lock = query.get("lock") || DirEnt.Key;
  const args = { Datacenter, Token, Op, DirEnt, Fence, Lock };
  return respond(resultBody(await request.context.delegate.call("KVS.ApplyFenced", args)));
}

async function remove(request: HttpRequest): Promise<HttpResponse> {
  const { query } = request;
  const options = queryOptions(request);
  rejectCombined(request, ["recurse", "cas"]);
  const key = query.has("recurse") ? request.pathParameter : requireKey(request);
  const cas = query.has("cas") ? parseUnsigned(query.get("cas")) : 0n;
  const op = query.has("recurse") ? "delete-tree" : query.has("cas") ? "delete-cas" : "delete";
  const entry: DirEntry = { ...ZERO_KV_ENTRY, Key: key, ModifyIndex: toIndex(cas) };
  if (query.has("fence")) return applyFenced(request, options, op, entry);
  const isApplied = await apply(request, options, op, entry);
  return respond(resultBody(op !== "delete-cas" || isApplied));
}

function apply(
  request: HttpRequest,
  { Datacenter, Token }: QueryOptions,
  Op: KvsOp,
  DirEnt: DirEntry,
): Promise<boolean> {
  return request.context.delegate.call("KVS.Apply", { Datacenter, Token, Op, DirEnt });
}

function requireKey(request: HttpRequest): string {
  return requireParameter(request, "Missing key name");
}

function rejectCombined({ query }: HttpRequest, names: readonly string[]): void {
  if (names.filter((name) => query.has(name)).length < 2) return;
  const shown = query.encode((name) => !SECRET_PARAMETER.test(name));
  throw badRequest(`Conflicting flags: ${shown}`);
}

function parseUnsigned(digits: string): bigint {
  const { value, error } = parseUint(digits);
  if (value === undefined) throw refused(error);
  return value;
}

const CAS: Parameters = {
  cas: {
    description:
      "Check-and-set: changes the key only if its `ModifyIndex` equals this number, and otherwise returns `false`. A write with 0 succeeds only if the key does not exist.",
    type: "integer",
  },
};

const FENCE: Parameters = {
  fence: {
    description:
      "Changes the key only while a lock is still held. Pass the number returned in the `X-Rollcall-Fence` header when you acquired the lock.",
    type: "integer",
  },
  lock: {
    description:
      "With `fence`, the name of the key whose lock must be held. Default: the key in the path.",
    type: "text",
  },
};

const auditKey: Audit = ({ method, query, pathParameter: name }) => {
  const verbs =
    method === "DELETE"
      ? { recurse: "delete-tree", cas: "delete-cas" }
      : { release: "unlock", acquire: "lock", cas: "cas" };
  const verb = Object.entries(verbs).find(([parameter]) => query.has(parameter))?.[1];
  return [{ kind: "key", name, verb: verb ?? (method === "DELETE" ? "delete" : "set") }];
};

export const kvRoutes = [
  defineRoute("/v1/kv/:key", "KV Store", {
    // A full heap must not refuse the release of a lock, which lets another instance take over.
    isVital: (method, rawQuery) => method === "PUT" && /(?:^|&)release=/.test(rawQuery),
    audit: auditKey,
    GET: {
      summary: "Get a key, or all keys with a prefix",
      permission: "by-server",
      query: {
        ...READ_PARAMETERS,
        raw: {
          description: "Returns the value's raw bytes, with no JSON or Base64 encoding.",
          type: "flag",
        },
        recurse: {
          description:
            "Treats the key in the path as a prefix and applies to all keys that start with it.",
          type: "flag",
        },
        keys: {
          description: "Lists the names of all keys under the prefix, without their values.",
          type: "flag",
        },
        versions: {
          description:
            "Returns up to `limits.kv_versions` recent versions of the key from the history, newest first.",
          type: "flag",
        },
        search: {
          description:
            "With `keys`, returns only names that contain this string (case-insensitive).",
          type: "text",
        },
        limit: {
          description:
            "With `recurse` or `keys`, the maximum number of items to return. Default: all.",
          type: "integer",
        },
        after: {
          description:
            "With `recurse` or `keys`, returns only the keys that sort after this one. Pass the last key of a page to get the next page.",
          type: "text",
        },
        count: {
          description: "Returns only the number of keys under the prefix.",
          type: "flag",
        },
        separator: {
          description:
            "With `keys`, truncates each name after the first separator following the prefix. Use `/` to list a single level, like a directory.",
          type: "text",
        },
        seperator: {
          description:
            "A misspelling of `separator` that old clients send. It has the same effect.",
          type: "text",
        },
      },
      responseHeaders: "index",
      responses: {
        200: {
          description:
            "The entries sorted by key, or the result selected by `keys`, `count`, `versions` or `raw`",
          alternatives: [ENTRIES, KEYS, VERSIONS, int()],
          orText: "text/plain",
        },
        404: {
          description:
            "The key doesn't exist (the body is empty), or the servers don't keep versions",
        },
      },
      handle: get,
    },
    PUT: {
      summary: "Write a key",
      permission: "by-server",
      query: {
        ...DC_PARAMETERS,
        flags: {
          description:
            "An unsigned 64-bit integer stored with the key for the client's own use. Default: 0.",
          type: "integer",
        },
        ...CAS,
        ...FENCE,
        ttl: {
          description:
            "Deletes the key after this duration unless it's written again first. By default, keys don't expire.",
          type: "duration",
        },
        "expires-at": {
          description:
            "Deletes the key at this time, in milliseconds since 1970. Agents that run Consul or Rollcall 3 ignore it.",
          type: "integer",
        },
        acquire: {
          description:
            "Locks the key for this session ID and writes the value, or returns `false` if another session holds the lock.",
          type: "text",
        },
        wait: {
          description:
            "With `acquire`, waits up to this long for the lock to become free. Waiting requests acquire the lock in the order they arrived. By default, the request doesn't wait.",
          type: "duration",
        },
        release: {
          description:
            "The ID of the session that holds the lock. The request unlocks the key and writes the value.",
          type: "text",
        },
      },
      requestBody: { description: "The value", contentType: "application/octet-stream" },
      responses: {
        200: {
          description:
            "Whether the key was written. After `acquire`, the `X-Rollcall-Fence` header contains the number to pass as `fence`",
          schema: bool(),
        },
        400: { description: "Missing key, or more than one of `cas`, `acquire` and `release`" },
        413: { description: "The value exceeds `limits.kv_max_value_size`" },
      },
      handle: put,
    },
    DELETE: {
      summary: "Delete a key, or all keys with a prefix",
      permission: "by-server",
      query: {
        ...DC_PARAMETERS,
        ...CAS,
        ...FENCE,
        recurse: {
          description:
            "Treats the key in the path as a prefix and applies to all keys that start with it.",
          type: "flag",
        },
      },
      responses: {
        200: { description: "False only if `cas` or `fence` didn't match", schema: bool() },
        400: { description: "Missing key, or both `cas` and `recurse`" },
      },
      handle: remove,
    },
  }),
];
