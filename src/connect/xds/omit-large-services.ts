/**
 * Limits the configuration of a proxy. The owners of its upstreams write their config entries, and must not exhaust the memory of
 * its agent, or keep it from getting new intentions and certificates.
 */
import {
  expandedSize,
  oncePer,
  type DiscoveryChain,
  type DiscoveryNode,
  type HeaderChanges,
} from "../../model/index.ts";
import { CHAIN_SIZE_MAX, chainSize } from "../discovery-chain/index.ts";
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
const ENDPOINTS_MAX = 100_000;
/** A cluster of a mesh gateway counts as this many endpoints. */
const CLUSTER_ENDPOINTS = 3;
/** Each added header becomes two messages, which take 20 µs. `expandedSize` ignores headers with empty values. */
const HEADER_SIZE = 256;

interface LimitedProxy {
  readonly proxy: ProxySnapshot;
  /** Names of services; the last is the largest. */
  readonly omitted: readonly string[];
}

/** Proxies share their chains, and most changes leave them as they are. */
const measureChain = oncePer((chain: DiscoveryChain) => chainSize(chain) + measureHeaders(chain));

function sizeOf(service: UpstreamSnapshot | LinkedService): number {
  if ("subsets" in service) {
    const { subsets, resolver } = service;
    return (1 + subsets.size) * (SUBSET_SIZE + expandedSize(resolver?.LoadBalancer));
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

function endpointCountOf(service: UpstreamSnapshot | LinkedService): number {
  const lists =
    "subsets" in service
      ? [service.instances, ...service.subsets.values()]
      : targetIdsOf(service.chain).map((id) => service.instances.get(id) ?? []);
  return lists.reduce((sum, instances) => sum + countEndpoints(instances), 0);
}

/** Returns the largest items, without which the sum of the sizes is at most `max`. */
function selectLargest<T>(max: number, sized: ReadonlyArray<readonly [T, number]>): readonly T[] {
  let total = 0;
  return sized
    .toSorted((a, b) => a[1] - b[1])
    .filter(([, size]) => (total += size) > max)
    .map(([item]) => item);
}

/** Omits the largest upstreams, or services behind a gateway, until the others fit. */
export function omitLargeServices(proxy: ProxySnapshot): LimitedProxy {
  if (proxy.service.Kind === "mesh-gateway") return omitLargeDestinations(proxy);
  const { upstreams, dialed, ingress, linked } = proxy;
  const all = new Set([
    ...upstreams,
    ...(dialed ?? []).map(({ upstream }) => upstream),
    ...(ingress ?? []).flatMap(({ services }) => services.map(({ upstream }) => upstream)),
    ...(linked ?? []),
  ]);
  const withLargeSettings = selectLargest(
    SIZE_MAX,
    [...all].map((one) => [one, sizeOf(one)]),
  );
  for (const service of withLargeSettings) all.delete(service);
  const large = new Set([
    ...selectLargest(
      ENDPOINTS_MAX,
      [...all].map((one) => [one, endpointCountOf(one)]),
    ),
    ...withLargeSettings,
  ]);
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
  const counts = new Map<string, number>();
  for (const one of destinations) {
    const count = CLUSTER_ENDPOINTS + countEndpoints(one.instances);
    counts.set(groupOf(one), (counts.get(groupOf(one)) ?? 0) + count);
  }
  const large = new Set(selectLargest(ENDPOINTS_MAX, [...counts]));
  if (large.size === 0) return { proxy, omitted: [] };
  return {
    proxy: { ...proxy, destinations: destinations.filter((one) => !large.has(groupOf(one))) },
    omitted: [...large],
  };
}
