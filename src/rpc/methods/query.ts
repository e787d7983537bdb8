/**
 * Options and metadata of queries, and their fields in Consul's structs (`QueryOptions`,
 * `QueryMeta`).
 */
import { MILLISECOND } from "../../encoding/go/index.ts";
import {
  bool,
  duration,
  extension,
  int,
  map,
  struct,
  text,
  type Static,
  type TSchema,
} from "../../model/index.ts";

/** The arguments that every query has. Build them from `DEFAULT_QUERY`. */
export interface QueryOptions {
  /** The datacenter that answers the query. Empty means the agent's own. */
  readonly Datacenter: string;
  readonly Token: string;
  /** Blocks until the index of the result is greater. 0 does not block. */
  readonly MinQueryIndex: number;
  /**
   * Longest time to block in milliseconds, without the jitter that the server adds. 0: the server's
   * default.
   */
  readonly MaxQueryTimeMs: number;
  readonly Consistency: "default" | "consistent" | "stale";
  /**
   * The greatest age of a "stale" result, in milliseconds. For an older result, the query is
   * repeated in the default mode.
   */
  readonly MaxStaleMs: number | undefined;
  /** A filter expression; empty matches everything. */
  readonly Filter: string;
  /** Sorts nodes, services and checks by their distance from this node, nearest first. */
  readonly Near?: string;
  /**
   * Whether the result is only inspected, by a person in the web UI or by an agent for its own
   * bookkeeping. `rollcall usage` does not count such a query.
   */
  readonly IsVisit?: boolean;
  /**
   * Whether an agent sends the query only to keep its cache current. `rollcall status` does not
   * take such a query as a sign that a client still needs a service.
   */
  readonly IsRefresh?: boolean;
}
export const DEFAULT_QUERY: QueryOptions = {
  Datacenter: "",
  Token: "",
  MinQueryIndex: 0,
  MaxQueryTimeMs: 0,
  Consistency: "default",
  MaxStaleMs: undefined,
  Filter: "",
};

/**
 * The options of a query that checks the current index on behalf of blocking queries. It does not
 * block, but has their priority.
 */
export const WATCH_CHECK = { MinQueryIndex: 0, MaxQueryTimeMs: 1 };

/** Reports whether the arguments of a call are those of a blocking query, or of `WATCH_CHECK`. */
export function isWatch(args: unknown): boolean {
  const { MinQueryIndex = 0, MaxQueryTimeMs } = (args ?? {}) as Partial<QueryOptions>;
  return MinQueryIndex > 0 || MaxQueryTimeMs === WATCH_CHECK.MaxQueryTimeMs;
}

/** Reports whether a call is a blocking query, or waits for a lock. */
export function waitsForChange(args: unknown): boolean {
  const { MinQueryIndex = 0, WaitMs = 0 } = args as Readonly<Record<string, number>>;
  return MinQueryIndex > 0 || WaitMs > 0;
}

/** Arguments of a query of the catalog. */
export interface PeerQuery extends QueryOptions {
  /**
   * Selects the records that were imported from this peer, instead of the local ones. Never empty.
   */
  readonly PeerName?: string;
}
export const PEER_QUERY = { PeerName: extension(text()) };
export const fromPeer = ({ PeerName = "" }: PeerQuery): Values<typeof PEER_QUERY> => ({ PeerName });
export const toPeer = (PeerName: string): Pick<PeerQuery, "PeerName"> =>
  PeerName === "" ? LOCAL : { PeerName };
const LOCAL = {};

/**
 * Returns the records that a query has selected. Servers without peering ignore its peer, and
 * return local ones.
 */
export const selectedBy = <R extends { readonly PeerName?: string }>(
  { PeerName }: Pick<PeerQuery, "PeerName">,
  records: readonly R[] | null,
): readonly R[] => (PeerName ? records?.filter((one) => one.PeerName) : records) ?? [];

export interface NodeQuery extends PeerQuery {
  readonly Node: string;
}

export interface QueryMeta {
  /**
   * The index of the result, which a blocking query passes back as `MinQueryIndex`. It is never 0,
   * and does not decrease while the result is unchanged.
   */
  readonly Index: number;
  readonly KnownLeader: boolean;
  /** Milliseconds since the responding server was last known to have all committed changes. */
  readonly LastContactMs: number;
  /**
   * Whether entries were left out that the token may not read. Only set for callers with a token.
   */
  readonly IsFilteredByAcls?: boolean;
  /** Whether the first result was older than `MaxStaleMs`. Set by the agent. */
  readonly IsRepeatedOnLeader?: boolean;
}

/**
 * The age up to which a result counts as current: two election timeouts with `raft_multiplier = 1`.
 * The state of a follower that keeps up is about 50 ms old.
 */
export const CURRENT_AGE_MAX_MS = 2000;

/**
 * Whether a result may lack changes because its server has no leader, or does not keep up with it.
 */
export const isOutdated = ({ KnownLeader, LastContactMs }: QueryMeta): boolean =>
  !KnownLeader || LastContactMs >= CURRENT_AGE_MAX_MS;

/** Returns the metadata of an outdated reply to a stale query; undefined for all other replies. */
export function outdatedMetaOf(args: unknown, reply: unknown): QueryMeta | undefined {
  if ((args as Partial<QueryOptions>).Consistency !== "stale") return undefined;
  const { meta } = (reply ?? {}) as Partial<Answer<object>>;
  return meta !== undefined && isOutdated(meta) ? meta : undefined;
}

/**
 * The result of a query. `value` is the same object for as long as the result has not changed, so
 * that callers can cache its encoded bytes. Its fields must not be changed.
 */
export interface Answer<T extends object> {
  readonly value: T;
  readonly meta: QueryMeta;
}

/** Names and schemas of the fields of a struct. */
export type Fields = Readonly<Record<string, TSchema>>;
export type Values<F extends Fields> = { readonly [K in keyof F]: Static<F[K]> };

export const QUERY_OPTIONS = {
  Datacenter: text(),
  AllowStale: bool(),
  Filter: text(),
  IsRefresh: extension(bool()),
  IsVisit: extension(bool()),
  MaxAge: duration(),
  MaxQueryTime: duration(),
  MaxStaleDuration: duration(),
  MinQueryIndex: int(),
  MustRevalidate: bool(),
  RequireConsistent: bool(),
  StaleIfError: duration(),
  Token: text(),
  UseCache: bool(),
};
export type WireQuery = Values<typeof QUERY_OPTIONS>;

export const QUERY_META = {
  ConsistencyLevel: text(),
  Index: int(),
  KnownLeader: bool(),
  LastContact: duration(),
  ResultsFilteredByACLs: extension(bool()),
};
export type WireMeta = Values<typeof QUERY_META>;

/** The node to sort by distance from. */
export const QUERY_SOURCE = struct("QuerySource", {
  Datacenter: text(),
  Ip: text(),
  Node: text(),
  Segment: text(),
});
export type QuerySource = Static<typeof QUERY_SOURCE>;
export const NO_SOURCE: QuerySource = { Datacenter: "", Ip: "", Node: "", Segment: "" };

/** The fields of `DCSpecificRequest`, and of most other requests that list nodes or services. */
export const NODE_QUERY = { NodeMetaFilters: map(text()), Source: QUERY_SOURCE };
/** Returns these fields for a query that does not use them. */
export const emptyNodeFields = (): Values<typeof NODE_QUERY> => ({
  NodeMetaFilters: null,
  Source: NO_SOURCE,
});

export function toQuery(wire: WireQuery): QueryOptions {
  const { Datacenter, Token, MinQueryIndex, MaxQueryTime, MaxStaleDuration, Filter } = wire;
  const options: QueryOptions = {
    Datacenter,
    Token,
    MinQueryIndex,
    MaxQueryTimeMs: Math.max(0, Math.ceil(MaxQueryTime / MILLISECOND)),
    Consistency: wire.RequireConsistent ? "consistent" : wire.AllowStale ? "stale" : "default",
    MaxStaleMs: MaxStaleDuration > 0 ? MaxStaleDuration / MILLISECOND : undefined,
    Filter,
  };
  if (wire.IsRefresh) return { ...options, IsRefresh: true, IsVisit: wire.IsVisit };
  return wire.IsVisit ? { ...options, IsVisit: true } : options;
}

/**
 * Converts the options of a query into the fields of Consul's struct.
 *
 * @param datacenter replaces an empty one in the query
 */
export function fromQuery(query: QueryOptions, datacenter: string): WireQuery {
  return {
    Datacenter: datacenterOr(query.Datacenter, datacenter),
    AllowStale: query.Consistency === "stale",
    Filter: query.Filter,
    IsRefresh: query.IsRefresh === true,
    IsVisit: query.IsVisit === true,
    MaxAge: 0,
    MaxQueryTime: Math.round(query.MaxQueryTimeMs * MILLISECOND),
    MaxStaleDuration: Math.round((query.MaxStaleMs ?? 0) * MILLISECOND),
    MinQueryIndex: query.MinQueryIndex,
    MustRevalidate: false,
    RequireConsistent: query.Consistency === "consistent",
    StaleIfError: 0,
    Token: query.Token,
    UseCache: false,
  };
}

/** Replaces an empty datacenter by the caller's own: Consul's servers reject an empty one. */
export const datacenterOr = (named: string, own: string): string => (named === "" ? own : named);

/**
 * Returns the node by whose distance a result is sorted. A source in another datacenter is ignored,
 * because coordinates are comparable only within one datacenter.
 */
export function toNear(wire: { readonly Datacenter: string; readonly Source: QuerySource }): {
  readonly Near?: string;
} {
  const { Source } = wire;
  return Source.Node !== "" && Source.Datacenter === wire.Datacenter ? { Near: Source.Node } : {};
}

export function fromNear(query: QueryOptions, datacenter: string): QuerySource {
  const { Near = "" } = query;
  if (Near === "") return NO_SOURCE;
  return { ...NO_SOURCE, Datacenter: datacenterOr(query.Datacenter, datacenter), Node: Near };
}

export function toMeta(wire: WireMeta): QueryMeta {
  const { Index, KnownLeader, LastContact } = wire;
  // Results that cannot be watched have the index 0, but `QueryMeta.Index` is at least 1.
  const meta = { Index: Math.max(1, Index), KnownLeader, LastContactMs: LastContact / MILLISECOND };
  return wire.ResultsFilteredByACLs ? { ...meta, IsFilteredByAcls: true } : meta;
}

export function fromMeta(meta: QueryMeta): WireMeta {
  const { Index, KnownLeader, LastContactMs, IsFilteredByAcls = false } = meta;
  const LastContact = Math.round(LastContactMs * MILLISECOND);
  return {
    ConsistencyLevel: "",
    Index,
    KnownLeader,
    LastContact,
    ResultsFilteredByACLs: IsFilteredByAcls,
  };
}
