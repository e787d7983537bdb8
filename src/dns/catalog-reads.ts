/**
 * Catalog reads with the consistency settings of `dns_config`. An unknown datacenter is not an
 * error here.
 */
import type { DnsConfig, RuntimeConfig } from "../config/index.ts";
import { RollcallError } from "../errors/index.ts";
import {
  DEFAULT_QUERY,
  METHODS,
  toPeer,
  type AgentCache,
  type CacheControl,
  type Delegate,
  type HealthServiceQuery,
  type MethodName,
  type Methods,
  type NodeMetaQuery,
  type NodeQuery,
  type PreparedQueryExecution,
  type QueryOptions,
  type ServiceQuery,
} from "../rpc/index.ts";

type Value<M extends "Health.ServiceNodes" | "Catalog.NodeServices"> = Methods[M]["reply"]["value"];
export type ServiceValue = Value<"Health.ServiceNodes">;
export type NodeValue = Value<"Catalog.NodeServices">;

export function serviceQuery(
  dns: DnsConfig,
  service: string,
  tag: string | undefined,
  datacenter: string,
  peer = "",
): HealthServiceQuery {
  return Object.freeze({
    ...queryOptions(dns, datacenter),
    ...toPeer(peer),
    ServiceName: service,
    ServiceTags: tag === undefined ? [] : [tag],
    NodeMetaFilters: {},
    Status: dns.onlyPassing ? "passing" : "not-critical",
  } as const);
}

/**
 * Returns the arguments that execute a prepared query. They include the agent's node name, because
 * a query with `near = "_agent"` sorts by the distance from this node.
 */
export function preparedQuery(
  { dns, nodeName }: RuntimeConfig,
  nameOrId: string,
  datacenter: string,
): PreparedQueryExecution {
  return {
    ...queryOptions(dns, datacenter),
    QueryIDOrName: nameOrId,
    Limit: 0,
    Connect: false,
    Source: { Node: "", Ip: "" },
    Agent: { Node: nodeName },
  };
}

export function nodeQuery(dns: DnsConfig, node: string, datacenter: string, peer = ""): NodeQuery {
  // Only the address of the node is used, so `rollcall usage` must not count its services.
  return Object.freeze({
    ...queryOptions(dns, datacenter),
    ...toPeer(peer),
    Node: node,
    IsVisit: true,
  });
}

export function allNodesQuery(dns: DnsConfig): NodeMetaQuery {
  return { ...queryOptions(dns, ""), NodeMetaFilters: {} };
}

/**
 * Returns the query for the service instances at an address.
 *
 * @param address in the notation of the catalog
 */
export function instancesAtQuery(dns: DnsConfig, address: string): ServiceQuery {
  return { ...allNodesQuery(dns), ServiceName: "", ServiceTags: [], ServiceAddress: address };
}

export type VirtualIpQuery = Methods["Catalog.VirtualIPForService"]["args"];

/**
 * Returns the query for the virtual IP of a service. It always goes to the agent's datacenter,
 * because each datacenter assigns its own virtual IPs.
 */
export const virtualIpQuery = (dns: DnsConfig, ServiceName: string, peer = ""): VirtualIpQuery =>
  Object.freeze({ ...queryOptions(dns, ""), ...toPeer(peer), ServiceName });

/**
 * Reads the virtual IP address of a service. Returns "" for a service that has none, or that the
 * token may not read.
 */
export async function readVirtualIp(delegate: Delegate, query: VirtualIpQuery): Promise<string> {
  try {
    return await delegate.call("Catalog.VirtualIPForService", query);
  } catch (error) {
    if (error instanceof RollcallError && error.code === "request/forbidden") return "";
    throw error;
  }
}

type CatalogMethod =
  | "Health.ServiceNodes"
  | "Health.ConnectNodes"
  | "Health.IngressNodes"
  | "Catalog.NodeServices"
  | "PreparedQuery.Execute";

/**
 * Sends a query to the catalog, and returns its result without the metadata.
 *
 * @returns undefined if the datacenter or the prepared query is unknown
 */
export async function readCatalog<M extends CatalogMethod>(
  delegate: Delegate,
  method: M,
  query: Methods[M]["args"],
): Promise<Methods[M]["reply"]["value"] | undefined> {
  try {
    return (await delegate.call(method, query)).value;
  } catch (error) {
    const code = error instanceof RollcallError ? error.code : undefined;
    if (code === "dc/unknown") return undefined;
    if (code === "request/not-found" && method === "PreparedQuery.Execute") return undefined;
    throw error;
  }
}

function queryOptions(dns: DnsConfig, datacenter: string): QueryOptions {
  return {
    ...DEFAULT_QUERY,
    Datacenter: datacenter,
    Consistency: dns.allowStale ? "stale" : "default",
    MaxStaleMs: dns.allowStale ? dns.maxStaleMs : undefined,
  };
}

/**
 * Wraps a delegate so that it uses this token for the reads that stay in this datacenter. Other
 * datacenters do not know a token from a login, and would answer as for the anonymous one. A
 * prepared query can fail over to them.
 */
export function withLocalToken(
  delegate: Delegate,
  Token: string,
  { datacenter }: RuntimeConfig,
): Delegate {
  return {
    call(method, args, options) {
      const target = "Datacenter" in args ? (args.Datacenter ?? "") : "";
      const isLocal =
        (target === "" || target === datacenter) && method !== "PreparedQuery.Execute";
      return delegate.call(method, isLocal ? { ...args, Token } : args, options);
    },
  };
}

/** Reads the results of lookups from the agent cache, if `dns_config.use_cache` is set. */
export function cachingDelegate(
  delegate: Delegate,
  cache: AgentCache,
  config: () => DnsConfig,
): Delegate {
  return {
    call(method, args, options) {
      const { useCache, cacheMaxAgeMs } = config();
      if (!useCache || !METHODS[method].isCachedForDns) return delegate.call(method, args, options);
      return cache.read(method, args, controlOf(method, cacheMaxAgeMs)).then(({ reply }) => reply);
    },
  };
}

function controlOf(method: MethodName, maxAgeMs: number): CacheControl {
  if (maxAgeMs > 0) return { maxAgeMs, staleIfErrorMs: 0 };
  // The cache refreshes only the results of methods that can block, so the results of other methods
  // expire at once. Consul instead returns the first result of a prepared query for as long as
  // clients ask for it.
  return { maxAgeMs: METHODS[method].canBlock ? Infinity : 0, staleIfErrorMs: Infinity };
}
