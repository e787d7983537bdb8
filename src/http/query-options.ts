/**
 * Query parameters that several endpoints have. Error texts and the order of the checks are
 * Consul's: a request with several errors gets the text of the first.
 */
import { goQuote, MILLISECOND, MINUTE, parseDuration, parseUint } from "../encoding/go/index.ts";
import type { Random } from "../platform/index.ts";
import type { PeerQuery, QueryOptions } from "../rpc/index.ts";
import { badRequest, type HttpRequest } from "./request.ts";
import { parseCacheControl } from "./cache-control.ts";
import type { Parameters } from "./route.ts";

export const TOKEN_PARAMETERS: Parameters = {
  token: {
    description:
      "The ACL token's secret. Prefer the `X-Consul-Token` or `Authorization: Bearer` header, because URLs end up in logs. Default: the agent's `acl.tokens.default`.",
    type: "text",
  },
  pretty: {
    description: "Indents the JSON response for readability.",
    type: "flag",
  },
};
export const DC_PARAMETERS: Parameters = {
  dc: {
    description: "The datacenter that handles the request. Default: the agent's datacenter.",
    type: "text",
  },
  ...TOKEN_PARAMETERS,
};
export const CONSISTENCY_PARAMETERS: Parameters = {
  stale: {
    description:
      "Lets any server respond from its own data, which may be out of date. Stale reads work even when there's no leader.",
    type: "flag",
  },
  consistent: {
    description:
      "Makes the leader confirm its leadership with a quorum of servers, so the result includes every completed write. Can't be combined with `stale` or `cached`.",
    type: "flag",
  },
  leader: {
    description:
      "Uses the default consistency mode, even if the agent's `discovery_max_stale` would allow a stale read.",
    type: "flag",
  },
  max_stale: {
    description:
      "Allows a stale read, but falls back to the leader if the server's data could be older than this duration.",
    type: "duration",
  },
};
export const WAIT_PARAMETERS: Parameters = {
  index: {
    description:
      "Makes this a blocking query: the response waits until the result's `X-Consul-Index` exceeds this value.",
    type: "integer",
  },
  wait: {
    description:
      "The maximum time a request with `index` waits for a change, such as `30s`. Default: `default_query_time` (5 minutes); at most `max_query_time` (10 minutes). Up to a sixteenth of the wait time is added as random jitter.",
    type: "duration",
  },
};
export const READ_PARAMETERS: Parameters = {
  ...DC_PARAMETERS,
  ...CONSISTENCY_PARAMETERS,
  ...WAIT_PARAMETERS,
};
export const FILTER_PARAMETERS: Parameters = {
  filter: {
    description:
      "Returns only records that match this filter expression, such as `Meta.version == v2`.",
    type: "text",
  },
};
export const NODE_META_PARAMETERS: Parameters = {
  "node-meta": {
    description:
      "Filters by node metadata, specified as `key:value`. Repeat the parameter to require multiple pairs.",
    type: "text",
    repeatable: true,
  },
};
export const NEAR_PARAMETERS: Parameters = {
  near: {
    description:
      "Sorts results by estimated round-trip time from this node. Use `_agent` for the agent's own node.",
    type: "text",
  },
};
export const CACHED_PARAMETERS: Parameters = {
  cached: {
    description:
      "Lets the agent respond from its cache without querying a server. Use the `Cache-Control` header to limit the result's age.",
    type: "flag",
  },
};
export const TAG_PARAMETERS: Parameters = {
  tag: {
    description:
      "Returns only instances with this tag. Repeat the parameter to require multiple tags.",
    type: "text",
    repeatable: true,
  },
};
export const LIST_PARAMETERS: Parameters = { ...READ_PARAMETERS, ...FILTER_PARAMETERS };
export const PEER_PARAMETERS: Parameters = {
  peer: {
    description: "Reads records imported from this peer cluster instead of local records.",
    type: "text",
  },
};
export const CATALOG_PARAMETERS: Parameters = { ...LIST_PARAMETERS, ...PEER_PARAMETERS };
export const MERGE_PARAMETERS: Parameters = {
  "merge-central-config": {
    description:
      "Merges settings from `proxy-defaults` and `service-defaults` into each proxy's registration in the response.",
    type: "flag",
  },
};
export const INSTANCES_PARAMETERS: Parameters = {
  ...CATALOG_PARAMETERS,
  ...MERGE_PARAMETERS,
  ...TAG_PARAMETERS,
  ...NODE_META_PARAMETERS,
  ...NEAR_PARAMETERS,
  ...CACHED_PARAMETERS,
};
export const DATACENTERS_PARAMETERS: Parameters = {
  ...TOKEN_PARAMETERS,
  ...CONSISTENCY_PARAMETERS,
};

/**
 * Parses the options that all reads have, such as `?dc`, `?index` and `?stale`.
 *
 * @throws {RollcallError} `request/bad` with Consul's text
 */
export function queryOptions(request: HttpRequest): QueryOptions {
  const options = parseQueryOptions(request);
  return request.isVisit ? { ...options, IsVisit: true } : options;
}

function parseQueryOptions(request: HttpRequest): QueryOptions {
  const { query } = request;
  if (query.isEmpty && request.headers["cache-control"] === undefined) return plainOptions(request);
  const consistency = consistencyOf(request);
  // Consul rejects an invalid header even on endpoints that are not cached.
  parseCacheControl(request.header("cache-control"));
  return {
    Datacenter: query.get("dc"),
    Token: tokenOf(request),
    ...blockingOf(request),
    ...consistency,
    Filter: query.get("filter"),
  };
}

/**
 * Returns the query options of a request to the catalog, including the peer that `?peer` selects.
 */
export function catalogOptions(request: HttpRequest): PeerQuery {
  const options = queryOptions(request);
  const PeerName = request.query.get("peer");
  return PeerName === "" ? options : { ...options, PeerName };
}

function plainOptions(request: HttpRequest): QueryOptions {
  const staleByDefault = discoveryMaxStaleMs(request);
  return {
    Datacenter: "",
    Token: tokenOf(request),
    MinQueryIndex: 0,
    MaxQueryTimeMs: 0,
    Consistency: staleByDefault === undefined ? "default" : "stale",
    MaxStaleMs: staleByDefault,
    Filter: "",
  };
}

/** Returns `discovery_max_stale`, which applies to catalog and health reads only. */
function discoveryMaxStaleMs({ config, path }: HttpRequest): number | undefined {
  const { discoveryMaxStaleMs: maxMs } = config;
  const isDiscovery = path.startsWith("/v1/catalog") || path.startsWith("/v1/health");
  return maxMs > 0 && isDiscovery ? maxMs : undefined;
}

/**
 * Parses the parameters that choose the consistency mode of a read.
 *
 * @throws {RollcallError} `request/bad`
 */
export function consistencyOf(
  request: HttpRequest,
): Pick<QueryOptions, "Consistency" | "MaxStaleMs"> {
  const { query } = request;
  const consistent = query.has("consistent");
  const cached = request.wantsCached;
  let stale = query.has("stale");
  let maxStaleMs: number | undefined;
  const maxStale = query.get("max_stale");
  if (maxStale !== "") {
    const duration = parseDuration(maxStale);
    if (duration === undefined) throw badRequest(`Invalid max_stale value ${goQuote(maxStale)}`);
    if (duration > 0) {
      stale = true;
      maxStaleMs = duration / MILLISECOND;
    }
  }
  if (!stale && !consistent && !cached && !query.has("leader")) {
    maxStaleMs = discoveryMaxStaleMs(request);
    stale = maxStaleMs !== undefined;
  }
  for (const [given, name] of [
    [stale, "stale"],
    [cached, "cached"],
  ] as const) {
    if (given && consistent) {
      throw badRequest(`Cannot specify ?${name} with ?consistent, conflicting semantics.`);
    }
  }
  const Consistency = stale ? "stale" : consistent ? "consistent" : "default";
  return { Consistency, MaxStaleMs: maxStaleMs };
}

/**
 * Parses the parameters `?index` and `?wait` of a blocking query.
 *
 * @throws {RollcallError} `request/bad`
 */
export function blockingOf({
  query,
}: HttpRequest): Pick<QueryOptions, "MinQueryIndex" | "MaxQueryTimeMs"> {
  let maxQueryTimeMs = 0;
  const wait = query.get("wait");
  if (wait !== "") {
    const duration = parseDuration(wait);
    if (duration === undefined) throw badRequest("Invalid wait time");
    // Rounds up, because 0 stands for the default.
    maxQueryTimeMs = duration <= 0 ? 0 : Math.ceil(duration / MILLISECOND);
  }
  let minQueryIndex = 0;
  const index = query.get("index");
  if (index !== "") {
    const { value } = parseUint(index);
    if (value === undefined) throw badRequest("Invalid index");
    minQueryIndex = toIndex(value);
  }
  return { MinQueryIndex: minQueryIndex, MaxQueryTimeMs: maxQueryTimeMs };
}

/** Returns the ACL token of the request, or else the agent's default token. */
export const tokenOf = (request: HttpRequest): string =>
  givenTokenOf(request) || request.config.tokens.default;

/**
 * Returns the ACL token from `?token=`, X-Consul-Token or Authorization: Bearer, in this order, or
 * "".
 */
export const givenTokenOf = (request: HttpRequest): string =>
  request.query.get("token") || headerTokenOf(request);

export function headerTokenOf(request: HttpRequest): string {
  const fromHeader = request.header("x-consul-token");
  if (fromHeader !== "") return fromHeader;
  const authorization = request.header("authorization");
  if (authorization === "") return "";
  const [scheme = "", token = ""] = authorization.trim().split(/\s+/);
  return scheme.toLowerCase() === "bearer" ? token : "";
}

/** The arguments that all writes have. */
export interface WriteOptions {
  readonly Datacenter: string;
  readonly Token: string;
}
export const writeOptions = (request: HttpRequest): WriteOptions => ({
  Datacenter: request.query.get("dc"),
  Token: tokenOf(request),
});

/** Returns the filters of `?node-meta=key:value`, which can be repeated. */
export function nodeMetaFilters({ query }: HttpRequest): Readonly<Record<string, string>> {
  const filters = Object.create(null) as Record<string, string>;
  for (const pair of query.all("node-meta")) {
    const colon = pair.indexOf(":");
    filters[colon === -1 ? pair : pair.slice(0, colon)] = colon === -1 ? "" : pair.slice(colon + 1);
  }
  return filters;
}

/** Returns the node of `?near=`. */
export function nearOf({ query, config }: HttpRequest): Pick<QueryOptions, "Near"> {
  const near = query.get("near");
  return near === "" ? NO_NEAR : { Near: near === "_agent" ? config.nodeName : near };
}
const NO_NEAR: Pick<QueryOptions, "Near"> = {};

/**
 * Returns the parameter at the end of the path, which must not be empty.
 *
 * @throws {RollcallError} `request/bad` with the text `missing` if the path has no parameter
 */
export function requireParameter({ pathParameter }: HttpRequest, missing: string): string {
  if (pathParameter === "") throw badRequest(missing);
  return pathParameter;
}

const DEFAULT_WAIT_MS = (5 * MINUTE) / MILLISECOND;
const WAIT_MAX_MS = (10 * MINUTE) / MILLISECOND;
/**
 * Maximum jitter as a share of the wait time, so that many clients do not return at the same
 * moment.
 */
const JITTER_SHARE = 1 / 16;

/**
 * Returns the timeout of a blocking query that the agent handles without a server.
 *
 * @param waitMs from `?wait=`; 0 for the default
 */
export function blockingTimeoutMs(waitMs: number, random: Pick<Random, "float">): number {
  const boundedMs = Math.min(waitMs === 0 ? DEFAULT_WAIT_MS : waitMs, WAIT_MAX_MS);
  return boundedMs + random.float() * boundedMs * JITTER_SHARE;
}

const INDEX_MAX = BigInt(Number.MAX_SAFE_INTEGER);

/** Reduces a higher index of a client to a maximum that no actual index reaches. */
export const toIndex = (value: bigint): number =>
  value === 0n ? 0 : Number(value > INDEX_MAX ? INDEX_MAX : value);
