/**
 * Limits the configuration of a proxy. The owners of its upstreams write their config entries, and must not exhaust the memory of
 * its agent, or keep it from getting new intentions and certificates.
 */
import { expandedSize, type DiscoveryChain } from "../../model/index.ts";
import { CHAIN_SIZE_MAX, chainSize } from "../discovery-chain/index.ts";
import type { LinkedService, ProxySnapshot, UpstreamSnapshot } from "./proxy-snapshot.ts";

/** For all services of a proxy together, in the unit of `expandedSize`. */
const SIZE_MAX = 2 * CHAIN_SIZE_MAX;
/** Size of the cluster and the filters for one subset behind a terminating gateway. */
const SUBSET_SIZE = 4096;

/** Proxies share their chains, and most changes leave them as they are. */
const chainSizes = new WeakMap<DiscoveryChain, number>();

function sizeOf(service: UpstreamSnapshot | LinkedService): number {
  if ("subsets" in service) {
    const { subsets, resolver } = service;
    return (1 + subsets.size) * (SUBSET_SIZE + expandedSize(resolver?.LoadBalancer));
  }
  const size = chainSizes.get(service.chain) ?? chainSize(service.chain);
  chainSizes.set(service.chain, size);
  return size;
}

/** Omits the largest upstreams, or services behind a terminating gateway, until the others fit. Returns their names too. */
export function omitLargeServices(proxy: ProxySnapshot): {
  readonly proxy: ProxySnapshot;
  readonly omitted: readonly string[];
} {
  const { upstreams, dialed, ingress, linked } = proxy;
  const all = new Set([
    ...upstreams,
    ...(dialed ?? []).map(({ upstream }) => upstream),
    ...(ingress ?? []).flatMap(({ services }) => services.map(({ upstream }) => upstream)),
    ...(linked ?? []),
  ]);
  const sized = [...all].map((service) => ({ service, size: sizeOf(service) }));
  const large = new Set<UpstreamSnapshot | LinkedService>();
  let total = 0;
  for (const { service, size } of sized.toSorted((a, b) => a.size - b.size)) {
    total += size;
    if (total > SIZE_MAX) large.add(service);
  }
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
