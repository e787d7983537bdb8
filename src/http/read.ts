/** Reads from the servers, and the response headers that describe their results. */
import { unresolvedError, type ResolvedToken } from "../acl/index.ts";
import { MILLISECOND } from "../encoding/go/index.ts";
import { ANONYMOUS_ACCESSOR_ID, bool, int, text } from "../model/index.ts";
import {
  METHODS,
  type Answer,
  type Delegate,
  type MethodName,
  type Methods,
  type QueryMeta,
  type QueryOptions,
} from "../rpc/index.ts";
import { cacheHeaders, parseCacheControl } from "./cache-control.ts";
import { hideCheckSecrets } from "./check-secrets.ts";
import { blockingTimeoutMs, tokenOf } from "./query-options.ts";
import type { HttpRequest } from "./request.ts";

type ReadName = {
  [M in MethodName]: Methods[M]["reply"] extends Answer<infer _> ? M : never;
}[MethodName];

const CONSISTENCY_LEVELS = {
  default: "leader",
  stale: "stale",
  consistent: "consistent",
} as const;

/**
 * The header that tells a client that entries which its token may not read are left out of a list.
 */
const FILTERED_HEADERS = ["X-Consul-Results-Filtered-By-Acls", "true"] as const;

export function indexHeaders(meta: QueryMeta): string[] {
  const headers = [
    "X-Consul-Index",
    // With an index of 0, a client's next blocking query would return at once, and so would all
    // later ones.
    String(meta.Index > 0 ? meta.Index : 1),
    "X-Consul-Knownleader",
    meta.KnownLeader ? "true" : "false",
    "X-Consul-Lastcontact",
    String(Math.floor(meta.LastContactMs)),
    "X-Consul-Query-Backend",
    "blocking-query",
  ];
  if (meta.IsFilteredByAcls === true) headers.push(...FILTERED_HEADERS);
  return headers;
}

/** Returns the headers of catalog and health reads, which include the consistency mode. */
export function discoveryHeaders(meta: QueryMeta, options: QueryOptions): string[] {
  return [
    ...indexHeaders(meta),
    "X-Consul-Effective-Consistency",
    CONSISTENCY_LEVELS[meta.IsRepeatedOnLeader === true ? "default" : options.Consistency],
  ];
}

/** The fields in which some bodies repeat the headers. */
export const META_FIELDS = {
  Index: int({ description: "The result's Raft index, as in the `X-Consul-Index` header." }),
  LastContact: int({
    description:
      "The time since the responding server's last contact with the leader, in nanoseconds. Always 0 on the leader.",
  }),
  KnownLeader: bool({
    description:
      "True if the responding server has a known leader. If false, the result may be stale.",
  }),
  ConsistencyLevel: text({
    description:
      "The consistency mode of the read: `leader`, `stale` or `consistent`. Empty if the endpoint doesn't report one.",
  }),
  NotModified: bool({ description: "Always false. Included for client compatibility." }),
  Backend: int({ description: "Always 0. Included for client compatibility." }),
  ResultsFilteredByACLs: bool({
    description: "True if records were omitted because the token isn't allowed to read them.",
  }),
};

export const metaFields = (meta: QueryMeta, options?: QueryOptions) => ({
  Index: Math.max(1, meta.Index),
  LastContact: Math.round(meta.LastContactMs * MILLISECOND),
  KnownLeader: meta.KnownLeader,
  ConsistencyLevel: options === undefined ? "" : CONSISTENCY_LEVELS[options.Consistency],
  NotModified: false,
  Backend: 0,
  ResultsFilteredByACLs: meta.IsFilteredByAcls === true,
});

const NO_HEADERS: readonly string[] = [];

/**
 * Returns the headers of a list that the agent has filtered itself. Requests without a token do not
 * learn that there is more.
 *
 * @throws {RollcallError} `token/unresolved` if entries are missing because no server could resolve
 *   the token. The anonymous token gets the shorter list, as in Consul, because scripts without a
 *   token poll such lists until an agent has started.
 */
export function filteredHeaders(
  request: HttpRequest,
  caller: ResolvedToken,
  isPartial: boolean,
): readonly string[] {
  const isAnonymous = caller.accessor === ANONYMOUS_ACCESSOR_ID;
  if (isPartial && caller.isUnresolved && !isAnonymous) throw unresolvedError();
  return isPartial && tokenOf(request) !== "" ? FILTERED_HEADERS : NO_HEADERS;
}

export const FAILED_READ_HEADERS = indexHeaders({ Index: 1, KnownLeader: false, LastContactMs: 0 });

/** Sets the headers of a failed read, and returns its error. */
export function failRead(request: HttpRequest, error: unknown): unknown {
  request.errorHeaders = FAILED_READ_HEADERS;
  return error;
}

/**
 * Reads from the servers, or with `?cached` from the agent cache. Returns the reply and the cache
 * headers.
 */
export async function readCacheable<M extends ReadName>(
  request: HttpRequest,
  method: M,
  args: Methods[M]["args"] & QueryOptions,
): Promise<{ readonly reply: Methods[M]["reply"]; readonly cache: readonly string[] }> {
  try {
    if (!request.wantsCached) {
      const reply = hideCheckSecrets(request, method, await sendRead(request, method, args));
      return { reply: reply instanceof Promise ? await reply : reply, cache: NO_HEADERS };
    }
    const { cache, platform } = request.context;
    const control = parseCacheControl(request.header("cache-control"));
    // As in Consul, any server refreshes the cache. But a blocking query does not report that its
    // follower has fallen behind.
    const needsLeader = request.query.has("leader") || args.MaxStaleMs !== undefined;
    const query = {
      ...args,
      Consistency: needsLeader ? "default" : "stale",
      MaxQueryTimeMs: blockingTimeoutMs(args.MaxQueryTimeMs, platform.random),
    } as const;
    const { reply, ageMs } = await (args.MinQueryIndex > 0
      ? cache.wait(method, query, control, request.signal)
      : cache.read(method, query, control));
    const shown = hideCheckSecrets(request, method, reply);
    return { reply: shown instanceof Promise ? await shown : shown, cache: cacheHeaders(ageMs) };
  } catch (error) {
    throw failRead(request, error);
  }
}

/** Reads from the servers. Unlike with `sendRead`, an error response gets the index headers too. */
export async function read<M extends ReadName>(
  request: HttpRequest,
  method: M,
  args: Methods[M]["args"] & QueryOptions,
): Promise<Methods[M]["reply"]> {
  try {
    const reply = hideCheckSecrets(request, method, await sendRead(request, method, args));
    return reply instanceof Promise ? await reply : reply;
  } catch (error) {
    throw failRead(request, error);
  }
}

/**
 * Calls a read method. Aborts blocking queries and large reads when the client disconnects: others
 * take too little time.
 */
export function sendRead<M extends ReadName>(
  request: HttpRequest,
  method: M,
  args: Methods[M]["args"] & QueryOptions,
): Promise<Methods[M]["reply"]> {
  const { delegate }: { readonly delegate: Delegate } = request.context;
  if (args.MinQueryIndex > 0) return delegate.call(method, args, { signal: request.signal });
  return METHODS[method].replySize !== undefined
    ? delegate.call(method, args, { signal: request.disconnectSignal })
    : delegate.call(method, args);
}
