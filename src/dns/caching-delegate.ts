/** Reads the results of lookups from the agent cache, if `dns_config.use_cache` is set. */
import type { DnsConfig } from "../config/index.ts";
import type { AgentCache, CacheControl, Delegate, MethodName } from "../rpc/index.ts";

const CACHED: ReadonlySet<MethodName> = new Set<MethodName>([
  "Health.ServiceNodes",
  "Health.ConnectNodes",
  "Health.IngressNodes",
  "Catalog.NodeServices",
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
  // Nothing else refreshes a prepared query. Consul returns its first result for as long as clients ask for it.
  return { maxAgeMs: method === "PreparedQuery.Execute" ? 0 : Infinity, staleIfErrorMs: Infinity };
}
