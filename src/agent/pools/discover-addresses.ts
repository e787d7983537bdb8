/**
 * Finds the agents behind the entries of `retry_join` and `auto_config.server_addresses` that name
 * a provider, such as `provider=aws tag_key=…`. The code for this is loaded only if there is one.
 */
import type { RuntimeConfig } from "../../config/index.ts";
import { messageOf } from "../../errors/index.ts";
import type { Logger, Platform } from "../../platform/index.ts";

export type DiscoveryPlatform = Pick<Platform, "clock" | "random" | "network" | "host" | "disk">;

/** Whether an entry names a cloud provider instead of an address, by the same test as in Consul. */
export const isDiscovery = (entry: string): boolean => entry.includes("provider=");

/**
 * Returns a warning for each entry that can find no agents, and for each argument without effect.
 * They contain no credentials.
 */
export async function discoveryWarnings({
  gossip,
  autoConfig,
  gatewayFederation,
}: Pick<RuntimeConfig, "gossip" | "autoConfig" | "gatewayFederation">): Promise<readonly string[]> {
  const entries = {
    retry_join: gossip.lan.retryJoin,
    retry_join_wan: gossip.wan.retryJoin,
    start_join: gossip.lan.startJoin,
    start_join_wan: gossip.wan.startJoin,
    primary_gateways: gatewayFederation.primaryGateways,
    "auto_config.server_addresses": autoConfig.serverAddresses,
  };
  const warnings: string[] = [];
  for (const [key, texts] of Object.entries(entries)) {
    for (const text of texts.filter(isDiscovery)) {
      const { parseDiscovery } = await import("../auto-join/index.ts");
      try {
        const { name, unknown } = parseDiscovery(text);
        for (const argument of unknown) {
          warnings.push(`${key}: ignoring unknown argument ${argument} for provider ${name}`);
        }
      } catch (error) {
        warnings.push(`${key}: an entry cannot find any agent: ${messageOf(error)}`);
      }
    }
  }
  return warnings;
}

/**
 * Replaces the entries with a provider by the addresses that it returns. If it returns none, the
 * reason is logged, and the other entries remain. Returns none if the signal aborts.
 */
export async function discoverAddresses(
  entries: readonly string[],
  { platform, logger }: { readonly platform: DiscoveryPlatform; readonly logger: Logger },
  signal: AbortSignal,
): Promise<readonly string[]> {
  if (!entries.some(isDiscovery)) return entries;
  const { discover } = await import("../auto-join/index.ts");
  const found: string[] = [];
  for (const entry of entries) {
    if (!isDiscovery(entry)) {
      found.push(entry);
      continue;
    }
    try {
      const servers = await discover({ platform, signal }, entry);
      logger.info("Discovered servers", { servers: servers.join(" ") });
      found.push(...servers);
    } catch (error) {
      if (signal.aborted) return [];
      // The message omits the entry, which can contain credentials.
      logger.error("Cannot discover address", { error: messageOf(error) });
    }
  }
  return found;
}
