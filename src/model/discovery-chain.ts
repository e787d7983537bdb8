/** Discovery chains: how a proxy reaches a service (Consul HTTP API, "Discovery Chain"). */
import { MeshGatewayConfig } from "./catalog.ts";
import { LoadBalancer, ServiceResolverSubset, ServiceRoute, ServiceSplit } from "./config-entry.ts";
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
import { reportingUnknownFields } from "./unknown-fields.ts";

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
        /** Only of splits that change headers. */
        Definition: extension(omitEmpty(pointer(ServiceSplit))),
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
        RequestTimeout: extension(omitEmpty(duration({ output: "string" }))),
        Target: omitEmpty(text()),
        Failover: omitEmpty(
          pointer(struct("DiscoveryFailover", { Targets: omitEmpty(list(text())) })),
        ),
      }),
    ),
  ),
  LoadBalancer: extension(omitEmpty(pointer(LoadBalancer))),
});
export type DiscoveryNode = Static<typeof DiscoveryNode>;

/** Instances of a service in a datacenter. */
export const DiscoveryTarget = struct("DiscoveryTarget", {
  ID: omitEmpty(text()),
  Service: omitEmpty(text()),
  ServiceSubset: omitEmpty(text()),
  Namespace: omitEmpty(text()),
  Datacenter: omitEmpty(text()),
  MeshGateway: MeshGatewayConfig,
  Subset: ServiceResolverSubset,
  External: omitEmpty(bool()),
  SNI: omitEmpty(text({ description: "Name that TLS connections request" })),
  Name: omitEmpty(text({ description: "Name of the cluster in Envoy" })),
});
export type DiscoveryTarget = Static<typeof DiscoveryTarget>;

export const DiscoveryChain = struct("CompiledDiscoveryChain", {
  ServiceName: text(),
  Namespace: text(),
  Datacenter: text(),
  CustomizationHash: omitEmpty(
    text({ description: "Differs between chains of one service that overrides have changed" }),
  ),
  Protocol: omitEmpty(text()),
  StartNode: omitEmpty(text()),
  Nodes: omitEmpty(map(DiscoveryNode)),
  Targets: omitEmpty(map(reportingUnknownFields(DiscoveryTarget))),
});
export type DiscoveryChain = Static<typeof DiscoveryChain>;
