/** PreparedQuery: stored service queries, with failover to other datacenters and peers. */
import { RollcallError } from "../../errors/index.ts";
import {
  bool,
  CheckServiceNode,
  int,
  list,
  PreparedQuery,
  PreparedQueryRequest,
  QueryDnsOptions,
  text,
} from "../../model/index.ts";
import {
  answer,
  casVariant,
  convertedQueryArgs,
  listAnswer,
  method,
  PLAIN_QUERY_ARGS,
  query,
  queryArgs,
  requestArgs,
  TEXT_REPLY,
  type Conditional,
} from "./method.ts";
import {
  NO_SOURCE,
  PEER_QUERY,
  QUERY_SOURCE,
  toPeer,
  toQuery,
  type QueryOptions,
} from "./query.ts";
import { BLOCKING_READ, READ, WRITE } from "./traits.ts";

export interface PreparedQueryExecution extends QueryOptions {
  readonly QueryIDOrName: string;
  /** The largest number of instances to return. 0 or less means no limit. */
  readonly Limit: number;
  /** Returns instances that are reached over the mesh, even if the query does not require it. */
  readonly Connect: boolean;
  /**
   * The node by whose distance the instances are sorted. `Node` is the value of `?near=`: a name,
   * `_agent`, or `_ip` for the node with the address `Ip`.
   */
  readonly Source: { readonly Node: string; readonly Ip: string };
  /** The agent that received the request. */
  readonly Agent: { readonly Node: string };
}
/** Runs the query of another datacenter, which has too few instances itself. */
export interface PreparedQueryRemoteExecution extends QueryOptions {
  readonly Query: PreparedQuery;
  /** The largest number of instances to return. 0 or less means no limit. */
  readonly Limit: number;
  readonly Connect: boolean;
}
export interface PreparedQueryResult {
  readonly Service: string;
  /** The selected instances, in random order or nearest first. */
  readonly Nodes: readonly CheckServiceNode[];
  readonly DNS: PreparedQuery["DNS"];
  /** The datacenter of the instances; empty for those of a peer. */
  readonly Datacenter: string;
  /** The peer of the instances; absent for local ones. */
  readonly PeerName?: string;
  /** Number of other datacenters and peers that were tried. */
  readonly Failovers: number;
}
export interface PreparedQueries {
  readonly Queries: readonly PreparedQuery[];
}

/** The fields of Consul's `PreparedQueryExecuteRequest`, which `PreparedQuery.Explain` uses too. */
const EXECUTE = {
  Agent: QUERY_SOURCE,
  Connect: bool(),
  Limit: int(),
  QueryIDOrName: text(),
  Source: QUERY_SOURCE,
};

const RESULT = answer(
  {
    Service: text(),
    Nodes: list(CheckServiceNode),
    DNS: QueryDnsOptions,
    Datacenter: text(),
    Failovers: int(),
    ...PEER_QUERY,
  },
  {
    index: 1,
    toWire: (value: PreparedQueryResult) => ({ PeerName: "", ...value }),
    fromWire: ({ Service, Nodes, DNS, Datacenter, Failovers, PeerName }) => {
      return { Service, Nodes: Nodes ?? [], DNS, Datacenter, Failovers, ...toPeer(PeerName) };
    },
  },
);

export const PREPARED_QUERY = {
  /** Returns the query's ID. On create, the given ID must be empty. */
  "PreparedQuery.Apply": method<PreparedQueryRequest & Conditional, string>({
    ...WRITE,
    variant: casVariant("PreparedQuery.Apply"),
    timer: "prepared-query.apply",
    args: requestArgs(PreparedQueryRequest),
    reply: TEXT_REPLY,
  }),
  /**
   * Returns one prepared query. For an unknown ID, `Queries` is empty, or a remote server throws
   * `request/not-found`.
   */
  "PreparedQuery.Get": query<QueryOptions & { readonly QueryID: string }, PreparedQueries>({
    ...BLOCKING_READ,
    args: queryArgs({ QueryID: text() }),
    reply: answer(
      { Queries: list(PreparedQuery) },
      {
        toWire: ({ Queries }) => {
          if (Queries.length === 0) throw new RollcallError("request/not-found", "Query not found");
          return { Queries };
        },
        fromWire: ({ Queries }) => ({ Queries: Queries ?? [] }),
      },
    ),
  }),
  "PreparedQuery.List": query<QueryOptions, PreparedQueries>({
    ...BLOCKING_READ,
    args: PLAIN_QUERY_ARGS,
    reply: listAnswer("Queries", PreparedQuery),
  }),
  /**
   * Runs a prepared query. It does not block, and throws `request/not-found` for an unknown name.
   */
  "PreparedQuery.Execute": query<PreparedQueryExecution, PreparedQueryResult>({
    ...READ,
    returnsServices: "of-query",
    isCachedForDns: true,
    usesStoredToken: true,
    timer: "prepared-query.execute",
    args: convertedQueryArgs(EXECUTE, {
      toWire: ({ QueryIDOrName, Limit, Connect, Source, Agent }, Datacenter) => ({
        QueryIDOrName,
        Limit,
        Connect,
        Source: { ...NO_SOURCE, Datacenter, Ip: Source.Ip, Node: Source.Node },
        Agent: { ...NO_SOURCE, Datacenter, Node: Agent.Node },
      }),
      fromWire: (wire) => {
        const { QueryIDOrName, Limit, Connect, Source, Agent, Datacenter } = wire;
        // Distances to nodes of other datacenters are unknown.
        const isLocal = Source.Datacenter === "" || Source.Datacenter === Datacenter;
        return {
          ...toQuery(wire),
          QueryIDOrName,
          Limit,
          Connect,
          Source: { Node: isLocal ? Source.Node : "", Ip: Source.Ip },
          Agent: { Node: Agent.Node },
        };
      },
    }),
    reply: RESULT,
  }),
  /**
   * Runs a query for another datacenter that fails over to this one. Only servers call it, and it
   * does not block.
   */
  "PreparedQuery.ExecuteRemote": query<PreparedQueryRemoteExecution, PreparedQueryResult>({
    ...READ,
    returnsServices: "of-query",
    args: queryArgs({ Connect: bool(), Limit: int(), Query: PreparedQuery }),
    reply: RESULT,
  }),
  /**
   * Returns the query that would run, with templates rendered. Does not block. Throws
   * `request/not-found`.
   */
  "PreparedQuery.Explain": query<
    QueryOptions & { readonly QueryIDOrName: string },
    { readonly Query: PreparedQuery }
  >({
    ...READ,
    timer: "prepared-query.explain",
    args: convertedQueryArgs(EXECUTE, {
      toWire: ({ QueryIDOrName }, Datacenter) => ({
        QueryIDOrName,
        Limit: 0,
        Connect: false,
        Source: { ...NO_SOURCE, Datacenter },
        Agent: { ...NO_SOURCE, Datacenter },
      }),
      fromWire: (wire) => ({ ...toQuery(wire), QueryIDOrName: wire.QueryIDOrName }),
    }),
    reply: answer(
      { Query: PreparedQuery },
      { index: 1, toWire: ({ Query }) => ({ Query }), fromWire: ({ Query }) => ({ Query }) },
    ),
  }),
};
