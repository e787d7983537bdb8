/** The RPC addresses of the servers that a client agent can ask for its certificate before it has joined a gossip pool. */
import type { RuntimeConfig } from "../../config/index.ts";
import { messageOf } from "../../errors/index.ts";
import { parseJoinAddress } from "../../gossip/index.ts";
import { hostPort, type Logger } from "../../platform/index.ts";
import { discoverAddresses, type DiscoveryPlatform } from "../pools/discover-addresses.ts";

type Settings = Pick<RuntimeConfig, "gossip" | "ports" | "autoConfig">;

/** Returns those of `auto_config.server_addresses`, or else of `retry_join` and `start_join`. Host names are resolved. */
export async function configuredServerAddresses(
  { gossip, ports, autoConfig }: Settings,
  { platform, logger }: { readonly platform: DiscoveryPlatform; readonly logger: Logger },
  signal: AbortSignal,
): Promise<readonly string[]> {
  const addresses = new Set<string>();
  const entries = autoConfig.isEnabled
    ? autoConfig.serverAddresses
    : [...gossip.lan.retryJoin, ...gossip.lan.startJoin];
  for (const text of await discoverAddresses(entries, { platform, logger }, signal)) {
    try {
      const parsed = parseJoinAddress(text, ports.server);
      // In the addresses to join, a port is that of gossip.
      const port = autoConfig.isEnabled ? parsed.port : ports.server;
      for (const host of await platform.network.resolve(parsed.host)) {
        addresses.add(hostPort({ host, port }));
      }
    } catch (error) {
      logger.warn("error looking up address", { address: text, error: messageOf(error) });
    }
  }
  return [...addresses];
}
