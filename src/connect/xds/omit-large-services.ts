/**
 * Limits the configuration of a proxy. The owners of its upstreams write their config entries, and must not exhaust the memory of
 * its agent, or keep it from getting new intentions and certificates.
 */
import { expandedSize } from "../../limits/index.ts";
import {
  oncePer,
  type DiscoveryChain,
  type DiscoveryNode,
  type HeaderChanges,
} from "../../model/index.ts";
import { CHAIN_SIZE_MAX, chainSize } from "../discovery-chain/index.ts";
import { measureIntentions } from "./authorization.ts";
import { measureName, PROXY_NAMES_MAX } from "./delta-stream.ts";
import type { Steps } from "./encode-in-steps.ts";
import { countEndpoints } from "./endpoints.ts";
import type {
  GatewayDestination,
  LinkedService,
  ProxySnapshot,
  UpstreamSnapshot,
} from "./proxy-snapshot.ts";

/** For all services of a proxy together, in the unit of `expandedSize`. */
const SIZE_MAX = 2 * CHAIN_SIZE_MAX;
/** Size of the cluster and the filters for one subset behind a terminating gateway. */
const SUBSET_SIZE = 4096;
/** For all services of a proxy together. Each subset and each failover can repeat all instances of a service. */
export const ENDPOINTS_MAX = 100_000;
/** A cluster of a mesh gateway counts as this many endpoints. */
const CLUSTER_ENDPOINTS = 3;
/** Each added header becomes two messages, which take 20 µs. `expandedSize` ignores headers with empty values. */
const HEADER_SIZE = 256;

/** An upstream of a proxy, or a service behind a terminating gateway. */
export type ReachedService = UpstreamSnapshot | LinkedService;

interface LimitedProxy {
  readonly proxy: ProxySnapshot;
  /** Names of services; the last is the largest. */
  readonly omitted: readonly string[];
}

/** Proxies share their chains, and most changes leave them as they are. */
const measureChain = oncePer((chain: DiscoveryChain) => chainSize(chain) + measureHeaders(chain));

function sizeOf(service: ReachedService): number {
  if ("subsets" in service) {
    const { subsets, resolver, proxy } = service;
    const ofSubsets = (1 + subsets.size) * (SUBSET_SIZE + expandedSize(resolver?.LoadBalancer));
    return ofSubsets + measureIntentions(proxy.intentions);
  }
  return service.isOmitted ? Number.MAX_SAFE_INTEGER : measureChain(service.chain);
}

function measureChanges(changes: HeaderChanges | null | undefined): number {
  return [changes?.RequestHeaders, changes?.ResponseHeaders]
    .flatMap((one) => [...Object.keys(one?.Add ?? {}), ...Object.keys(one?.Set ?? {})])
    .reduce((sum, { length }) => sum + HEADER_SIZE + length, 0);
}

const measureSplits = oncePer(({ Splits }: DiscoveryNode) =>
  (Splits ?? []).reduce(
    (sum, { Definition }) => (sum > SIZE_MAX ? sum : sum + measureChanges(Definition)),
    0,
  ),
);

/** Returns the size of the added headers, or any number above `SIZE_MAX`. Each route repeats those of its splitter. */
function measureHeaders({ Nodes, StartNode }: DiscoveryChain): number {
  const measureNode = (name: string): number => {
    const node = Nodes?.[name];
    return node ? measureSplits(node) : 0;
  };
  return (Nodes?.[StartNode]?.Routes ?? []).reduce(
    (sum, { Definition, NextNode }) =>
      sum > SIZE_MAX ? sum : sum + measureChanges(Definition?.Destination) + measureNode(NextNode),
    measureNode(StartNode),
  );
}

/** Returns the target of each cluster. Unlike `targetClusters`, it does not parse settings, which can be invalid. */
const targetIdsOf = ({ Nodes }: DiscoveryChain): readonly string[] =>
  Object.values(Nodes ?? {}).flatMap(({ Resolver }) =>
    Resolver ? [Resolver.Target, ...(Resolver.Failover?.Targets ?? [])] : [],
  );

function endpointCountOf(service: ReachedService): number {
  const lists =
    "subsets" in service
      ? [service.instances, ...service.subsets.values()]
      : targetIdsOf(service.chain).map((id) => service.instances.get(id) ?? []);
  return lists.reduce((sum, instances) => sum + countEndpoints(instances), 0);
}

/** Returns the largest items, without which the sum of each size is within its limit. The limits apply in their order. */
export function selectLargest<T, K extends string>(
  sizes: ReadonlyMap<T, Readonly<Record<NoInfer<K>, number>>>,
  limits: Readonly<Record<K, number>>,
): ReadonlySet<T> {
  const large = new Set<T>();
  for (const key of Object.keys(limits) as K[]) {
    const others = [...sizes].filter(([item]) => !large.has(item));
    let total = 0;
    for (const [item, size] of others.toSorted((a, b) => a[1][key] - b[1][key])) {
      total += size[key];
      if (total > limits[key]) large.add(item);
    }
  }
  return large;
}

/** Omits the largest upstreams, or services behind a gateway, until the others fit. */
export function* omitLargeServices(proxy: ProxySnapshot): Steps<LimitedProxy> {
  if (proxy.service.Kind === "mesh-gateway") return omitLargeDestinations(proxy);
  const { upstreams, dialed, ingress, linked } = proxy;
  const all = new Set([
    ...upstreams,
    ...(dialed ?? []).map(({ upstream }) => upstream),
    ...(ingress ?? []).flatMap(({ services }) => services.map(({ upstream }) => upstream)),
    ...(linked ?? []),
  ]);
  // A dialed instance can need a filter chain, even if a redirect leads to another service.
  const instances = new Map<ReachedService, readonly unknown[]>(
    dialed?.map((one) => [one.upstream, one.instances]),
  );
  const sizes = new Map<ReachedService, Record<"settings" | "endpoints", number>>();
  for (const service of all) {
    yield;
    const settings = sizeOf(service);
    const count = settings > SIZE_MAX ? 0 : endpointCountOf(service);
    sizes.set(service, {
      settings,
      endpoints: Math.max(count, instances.get(service)?.length ?? 0),
    });
  }
  const limits = { settings: SIZE_MAX, endpoints: ENDPOINTS_MAX };
  return withoutServices(proxy, selectLargest(sizes, limits));
}

export function withoutServices(
  proxy: ProxySnapshot,
  large: ReadonlySet<ReachedService>,
): LimitedProxy {
  const { upstreams, dialed, ingress, linked } = proxy;
  if (large.size === 0) return { proxy, omitted: [] };
  const fits = ({ upstream }: { readonly upstream: UpstreamSnapshot }): boolean =>
    !large.has(upstream);
  return {
    proxy: {
      ...proxy,
      upstreams: upstreams.filter((one) => !large.has(one)),
      ...(dialed && { dialed: dialed.filter(fits) }),
      ...(ingress && {
        ingress: ingress.map((one) => ({ ...one, services: one.services.filter(fits) })),
      }),
      ...(linked && { linked: linked.filter((one) => !large.has(one)) }),
    },
    omitted: [...large].map(({ chain }) => chain.ServiceName),
  };
}

function omitLargeDestinations(proxy: ProxySnapshot): LimitedProxy {
  const { destinations = [] } = proxy;
  const groupOf = ({ service, name }: GatewayDestination): string => service || name;
  const sizes = new Map<string, Record<"names" | "endpoints", number>>();
  for (const one of destinations) {
    const size = sizes.get(groupOf(one)) ?? { names: 0, endpoints: 0 };
    size.names += measureName(one.name);
    size.endpoints += CLUSTER_ENDPOINTS + countEndpoints(one.instances);
    sizes.set(groupOf(one), size);
  }
  const large = selectLargest(sizes, { names: PROXY_NAMES_MAX, endpoints: ENDPOINTS_MAX });
  if (large.size === 0) return { proxy, omitted: [] };
  return {
    proxy: { ...proxy, destinations: destinations.filter((one) => !large.has(groupOf(one))) },
    omitted: [...large],
  };
}
