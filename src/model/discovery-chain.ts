/** Discovery chains: how a proxy reaches a service (Consul HTTP API, "Discovery Chain"). */
import { MeshGatewayConfig } from "./catalog.ts";
import {
  FailoverPolicy,
  LoadBalancer,
  ServiceResolverSubset,
  ServiceRoute,
  ServiceSplit,
} from "./chain-entries.ts";
import { EnvoyExtension, TransparentProxyConfig } from "./proxy-settings.ts";
import { later } from "./entry-fields.ts";
import {
  bool,
  duration,
  extension,
  float32,
  list,
  map,
  omitEmpty,
  pointer,
  struct,
  text,
  type Static,
} from "./schema.ts";

/** A router, a splitter or a resolver. Requests start at one of them and end at the target of a resolver. */
export const DiscoveryNode = struct("DiscoveryGraphNode", {
  Type: text<"router" | "splitter" | "resolver">(),
  Name: text(),
  Routes: omitEmpty(
    list(
      struct("DiscoveryRoute", {
        Definition: omitEmpty(pointer(ServiceRoute)),
        NextNode: omitEmpty(text()),
      }),
    ),
  ),
  Splits: omitEmpty(
    list(
      struct("DiscoverySplit", {
        Definition: later(pointer(ServiceSplit)),
        Weight: omitEmpty(float32()),
        NextNode: omitEmpty(text()),
      }),
    ),
  ),
  Resolver: omitEmpty(
    pointer(
      struct("DiscoveryResolver", {
        Default: omitEmpty(bool({ description: "No config entry sets anything" })),
        ConnectTimeout: duration({ output: "string" }),
        RequestTimeout: later(duration()),
        Target: omitEmpty(text()),
        Failover: omitEmpty(
          pointer(
            struct("DiscoveryFailover", {
              Targets: omitEmpty(list(text())),
              Policy: later(pointer(FailoverPolicy)),
            }),
          ),
        ),
      }),
    ),
  ),
  LoadBalancer: later(pointer(LoadBalancer)),
});
export type DiscoveryNode = Static<typeof DiscoveryNode>;

/** Instances of a service in a datacenter or a peer. */
export const DiscoveryTarget = struct("DiscoveryTarget", {
  ID: omitEmpty(text()),
  Service: omitEmpty(text()),
  ServiceSubset: omitEmpty(text()),
  Namespace: omitEmpty(text()),
  Partition: later(text()),
  Datacenter: omitEmpty(text()),
  Peer: later(text()),
  MeshGateway: MeshGatewayConfig,
  Subset: ServiceResolverSubset,
  TransparentProxy: later(TransparentProxyConfig),
  ConnectTimeout: later(duration({ output: "string" })),
  External: omitEmpty(bool()),
  SNI: omitEmpty(text({ description: "Name that TLS connections request" })),
  Name: omitEmpty(text({ description: "Name of the cluster in Envoy" })),
  PrioritizeByLocality: later(
    pointer(struct("DiscoveryPrioritizeByLocality", { Mode: omitEmpty(text()) })),
  ),
});
export type DiscoveryTarget = Static<typeof DiscoveryTarget>;

export const DiscoveryChain = struct("CompiledDiscoveryChain", {
  ServiceName: text(),
  Namespace: text(),
  Partition: extension(text()),
  Datacenter: text(),
  CustomizationHash: omitEmpty(
    text({ description: "Differs between chains of one service that overrides have changed" }),
  ),
  Default: later(bool({ description: "Whether no router, splitter or resolver changes it" })),
  Protocol: omitEmpty(text()),
  ServiceMeta: later(map(text(), { description: "`Meta` of the service's `service-defaults`" })),
  EnvoyExtensions: later(list(EnvoyExtension)),
  StartNode: omitEmpty(text()),
  Nodes: omitEmpty(map(DiscoveryNode)),
  Targets: omitEmpty(map(DiscoveryTarget)),
  AutoVirtualIPs: extension(list(text())),
  ManualVirtualIPs: extension(list(text())),
});
export type DiscoveryChain = Static<typeof DiscoveryChain>;
