/** Reads the results of lookups from the agent cache, if `dns_config.use_cache` is set. */
import type { DnsConfig } from "../config/index.ts";
import type { AgentCache, CacheControl, Delegate, MethodName } from "../rpc/index.ts";

const CACHED: ReadonlySet<MethodName> = new Set<MethodName>([
  "Health.ServiceNodes",
  "Health.ConnectNodes",
  "Health.IngressNodes",
  "Catalog.NodeServices",
  "Catalog.VirtualIPForService",
  "PreparedQuery.Execute",
]);

export function cachingDelegate(
  delegate: Delegate,
  cache: AgentCache,
  config: () => DnsConfig,
): Delegate {
  return {
    call(method, args, options) {
      const { useCache, cacheMaxAgeMs } = config();
      if (!useCache || !CACHED.has(method)) return delegate.call(method, args, options);
      return cache.read(method, args, controlOf(method, cacheMaxAgeMs)).then(({ reply }) => reply);
    },
  };
}

function controlOf(method: MethodName, maxAgeMs: number): CacheControl {
  if (maxAgeMs > 0) return { maxAgeMs, staleIfErrorMs: 0 };
  // No blocking query refreshes these. Consul returns the first result of a prepared query for as long as clients ask for it.
  const isRefreshed =
    method !== "PreparedQuery.Execute" && method !== "Catalog.VirtualIPForService";
  return { maxAgeMs: isRefreshed ? Infinity : 0, staleIfErrorMs: Infinity };
}
