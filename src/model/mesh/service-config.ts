/**
 * The settings that config entries contain for the proxies of one service, as servers send them to
 * agents.
 */
import { ExposeConfig, MeshGatewayConfig } from "../catalog/catalog.ts";
import { DestinationConfig, PROXY_MODE } from "./config-entry.ts";
import { AccessLogsConfig, EnvoyExtension } from "../catalog/proxy-settings.ts";
import { any, list, map, struct, text, type Static } from "../schema/schema.ts";
import { PeeredServiceName } from "./virtual-ip.ts";

export const ServiceConfig = struct("ServiceConfigResponse", {
  AccessLogs: AccessLogsConfig,
  Destination: DestinationConfig,
  EnvoyExtensions: list(EnvoyExtension),
  Expose: ExposeConfig,
  MeshGateway: MeshGatewayConfig,
  Meta: map(text()),
  ...PROXY_MODE,
  ProxyConfig: map(any()),
  /** The upstream `*` has the settings for all that are not listed. */
  UpstreamConfigs: list(
    struct("OpaqueUpstreamConfig", { Config: map(any()), Upstream: PeeredServiceName }),
  ),
});
export type ServiceConfig = Static<typeof ServiceConfig>;
