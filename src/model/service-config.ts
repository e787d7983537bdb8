/** The settings that config entries contain for the proxies of one service, as servers send them to agents. */
import { ExposeConfig, MeshGatewayConfig } from "./catalog.ts";
import { AccessLogsConfig, PROXY_MODE } from "./config-entry.ts";
import { any, bool, extension, list, map, pointer, struct, text, type Static } from "./schema.ts";

export const ServiceId = struct("ServiceID", { ID: text() });

export const ServiceConfig = struct("ServiceConfigResponse", {
  AccessLogs: extension(pointer(AccessLogsConfig)),
  /** Only from servers that run Consul. */
  EnvoyExtensions: extension(list(struct("EnvoyExtension", { Name: text(), Required: bool() }))),
  Expose: ExposeConfig,
  MeshGateway: MeshGatewayConfig,
  ...PROXY_MODE,
  ProxyConfig: map(any()),
  /** By the names of upstreams, for agents that send names. */
  UpstreamConfigs: map(map(any())),
  UpstreamIDConfigs: list(struct("UpstreamConfig", { Config: map(any()), Upstream: ServiceId })),
});
export type ServiceConfig = Static<typeof ServiceConfig>;
