/** Discovery chains: how a proxy reaches a service (Consul HTTP API, "Discovery Chain"). */
import { MESH_MEANINGS } from "../catalog/mesh-meanings.ts";
import { MeshGatewayConfig } from "../catalog/catalog.ts";
import {
  FailoverPolicy,
  LoadBalancer,
  ServiceResolverSubset,
  ServiceRoute,
  ServiceSplit,
} from "./chain-entries.ts";
import { EnvoyExtension, TransparentProxyConfig } from "../catalog/proxy-settings.ts";
import { later } from "./entry-fields.ts";
import {
  bool,
  described,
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
} from "../schema/schema.ts";

/** The fields that routes and splits share. */
const MEANINGS = {
  NextNode: "The key in `Nodes` of the step that handles these requests next.",
};

/**
 * A router, a splitter or a resolver. Requests start at one of them and end at the target of a
 * resolver.
 */
export const DiscoveryNode = struct("DiscoveryGraphNode", {
  Type: text<"router" | "splitter" | "resolver">({
    description:
      "The step type: a `router` matches on request content, a `splitter` divides requests by weight, and a `resolver` selects instances.",
  }),
  Name: text({
    description: "The step's name, derived from its service or target.",
  }),
  Routes: omitEmpty(
    list(
      struct("DiscoveryRoute", {
        Definition: described(
          "The route as defined in the `service-router` entry.",
          omitEmpty(pointer(ServiceRoute)),
        ),
        NextNode: omitEmpty(text({ description: MEANINGS.NextNode })),
      }),
      {
        description:
          "For a router, its routes in evaluation order. The last one matches all requests.",
      },
    ),
  ),
  Splits: omitEmpty(
    list(
      struct("DiscoverySplit", {
        Definition: described(
          "The split as defined in the `service-splitter` entry.",
          later(pointer(ServiceSplit)),
        ),
        Weight: omitEmpty(
          float32({
            description:
              "The percentage of requests sent to this split, after flattening nested splitters.",
          }),
        ),
        NextNode: omitEmpty(text({ description: MEANINGS.NextNode })),
      }),
      { description: "For a splitter, its weighted destinations." },
    ),
  ),
  Resolver: described(
    "For a resolver, the target that receives the requests, and the targets for failover.",
    omitEmpty(
      pointer(
        struct("DiscoveryResolver", {
          Default: omitEmpty(
            bool({
              description:
                "True if no `service-resolver` entry sets anything for the service, so the defaults apply.",
            }),
          ),
          ConnectTimeout: duration({
            output: "string",
            description: "The timeout for connecting to an instance of the target.",
          }),
          RequestTimeout: later(
            duration({
              description:
                "The timeout for HTTP requests to the target, in nanoseconds. Omitted if no entry sets one.",
            }),
          ),
          Target: omitEmpty(
            text({
              description: "The key in `Targets` of the instances that receive the requests.",
            }),
          ),
          Failover: described(
            "Where requests go if the target has no healthy instances.",
            omitEmpty(
              pointer(
                struct("DiscoveryFailover", {
                  Targets: omitEmpty(
                    list(text(), {
                      description:
                        "The targets to try, in order, as keys in the chain's `Targets`.",
                    }),
                  ),
                  Policy: described(
                    "The failover policy from the config entries. Has no effect.",
                    later(pointer(FailoverPolicy)),
                  ),
                }),
              ),
            ),
          ),
        }),
      ),
    ),
  ),
  LoadBalancer: described(MESH_MEANINGS.LoadBalancer, later(pointer(LoadBalancer))),
});
export type DiscoveryNode = Static<typeof DiscoveryNode>;

/** Instances of a service in a datacenter or a peer. */
export const DiscoveryTarget = struct("DiscoveryTarget", {
  ID: omitEmpty(
    text({
      description: "This target's key in `Targets`, built from its subset, service and location.",
    }),
  ),
  Service: omitEmpty(
    text({ description: "The name of the service whose instances form the target." }),
  ),
  ServiceSubset: omitEmpty(
    text({
      description:
        "The name of the subset that selects the instances. Omitted if all instances are included.",
    }),
  ),
  Namespace: omitEmpty(
    text({
      description:
        "Always `default` if present, because Rollcall has no namespaces or admin partitions.",
    }),
  ),
  Partition: later(
    text({
      description:
        "Always `default` if present, because Rollcall has no namespaces or admin partitions.",
    }),
  ),
  Datacenter: omitEmpty(text({ description: "The datacenter where the instances run." })),
  Peer: later(
    text({
      description:
        "The name of the peer that exports the instances. Omitted for instances in this cluster.",
    }),
  ),
  MeshGateway: described(MESH_MEANINGS.MeshGateway, MeshGatewayConfig),
  Subset: described(
    "The definition of the subset specified by `ServiceSubset`.",
    ServiceResolverSubset,
  ),
  TransparentProxy: described(MESH_MEANINGS.TransparentProxy, later(TransparentProxyConfig)),
  ConnectTimeout: later(
    duration({
      output: "string",
      description: "The timeout for connecting to one of the instances.",
    }),
  ),
  External: omitEmpty(
    bool({
      description:
        "True if the service's `service-defaults` entry sets `ExternalSNI`, meaning its TLS is managed outside the mesh.",
    }),
  ),
  SNI: omitEmpty(
    text({
      description: "The TLS server name that proxies send when connecting to this target.",
    }),
  ),
  Name: omitEmpty(
    text({
      description: "The target's Envoy cluster name, as it appears in Envoy's metrics.",
    }),
  ),
  PrioritizeByLocality: described(
    MESH_MEANINGS.PrioritizeByLocality,
    later(
      pointer(
        struct("DiscoveryPrioritizeByLocality", {
          Mode: omitEmpty(text({ description: MESH_MEANINGS.LocalityMode })),
        }),
      ),
    ),
  ),
});
export type DiscoveryTarget = Static<typeof DiscoveryTarget>;

export const DiscoveryChain = struct("CompiledDiscoveryChain", {
  ServiceName: text({ description: "The name of the service whose requests the chain describes." }),
  Namespace: text({
    description:
      "Always `default` if present, because Rollcall has no namespaces or admin partitions.",
  }),
  Partition: extension(
    text({
      description:
        "Always `default` if present, because Rollcall has no namespaces or admin partitions.",
    }),
  ),
  Datacenter: text({
    description: "The calling datacenter that the chain was compiled for.",
  }),
  CustomizationHash: omitEmpty(
    text({
      description: "A hash of the request overrides that changed the chain. Omitted if none did.",
    }),
  ),
  Default: later(
    bool({
      description: "True if no router, splitter or resolver entry affects routing to the service.",
    }),
  ),
  Protocol: omitEmpty(
    text({
      description:
        "The protocol that all services in the chain speak: `tcp`, `http`, `http2` or `grpc`.",
    }),
  ),
  ServiceMeta: later(
    map(text(), { description: "The `Meta` of the service's `service-defaults` entry." }),
  ),
  EnvoyExtensions: later(
    list(EnvoyExtension, {
      description: "The Envoy extensions that config entries define for the service.",
    }),
  ),
  StartNode: omitEmpty(text({ description: "The key in `Nodes` of the chain's first step." })),
  Nodes: omitEmpty(
    map(DiscoveryNode, {
      description:
        "A map of the chain's steps (routers, splitters and resolvers). These are unrelated to catalog nodes.",
    }),
  ),
  Targets: omitEmpty(
    map(DiscoveryTarget, {
      description: "The groups of instances that requests can be routed to, keyed by ID.",
    }),
  ),
  AutoVirtualIPs: list(text(), {
    description:
      "The virtual IP addresses that the servers have assigned to the service, for transparent proxies.",
  }),
  ManualVirtualIPs: list(text(), {
    description: "Additional virtual IP addresses manually assigned to the service.",
  }),
});
export type DiscoveryChain = Static<typeof DiscoveryChain>;
