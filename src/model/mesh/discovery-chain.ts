/** Discovery chains: how a proxy reaches a service (Consul HTTP API, "Discovery Chain"). */
import { MESH_MEANINGS } from "./mesh-meanings.ts";
import { MeshGatewayConfig } from "../catalog/catalog.ts";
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
      "The kind of this step: a `router` selects by the content of a request, a `splitter` divides requests by weight, and a `resolver` selects instances.",
  }),
  Name: text({
    description: "The name of the step, which is derived from its service or its target.",
  }),
  Routes: omitEmpty(
    list(
      struct("DiscoveryRoute", {
        Definition: described(
          "The route as the `service-router` entry defines it.",
          omitEmpty(pointer(ServiceRoute)),
        ),
        NextNode: omitEmpty(text({ description: MEANINGS.NextNode })),
      }),
      {
        description:
          "For a router, its routes in the order in which they are tried. The last one matches all requests.",
      },
    ),
  ),
  Splits: omitEmpty(
    list(
      struct("DiscoverySplit", {
        Definition: described(
          "The split as the `service-splitter` entry defines it.",
          later(pointer(ServiceSplit)),
        ),
        Weight: omitEmpty(
          float32({
            description:
              "The share of the requests that this split gets, in percent. Nested splitters are already multiplied out.",
          }),
        ),
        NextNode: omitEmpty(text({ description: MEANINGS.NextNode })),
      }),
      { description: "For a splitter, the shares into which it divides the requests." },
    ),
  ),
  Resolver: described(
    "For a resolver, the target that gets the requests, and the targets for failover.",
    omitEmpty(
      pointer(
        struct("DiscoveryResolver", {
          Default: omitEmpty(
            bool({
              description:
                "True if no `service-resolver` entry sets anything for the service, so that the defaults apply.",
            }),
          ),
          ConnectTimeout: duration({
            output: "string",
            description:
              "The longest time for a proxy to open a connection to an instance of the target.",
          }),
          RequestTimeout: later(
            duration({
              description:
                "The longest time for an HTTP request to the target, in nanoseconds. It is absent if no entry sets one.",
            }),
          ),
          Target: omitEmpty(
            text({ description: "The key in `Targets` of the instances that get the requests." }),
          ),
          Failover: described(
            "Says where the requests go if the target has no healthy instance.",
            omitEmpty(
              pointer(
                struct("DiscoveryFailover", {
                  Targets: omitEmpty(
                    list(text(), {
                      description:
                        "The keys in the chain's `Targets` of the instances to try, in this order.",
                    }),
                  ),
                  Policy: described(
                    "The failover policy of the config entries, which has no effect.",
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
      description:
        "The key of this target in `Targets`, which is made of its subset, service and location.",
    }),
  ),
  Service: omitEmpty(
    text({ description: "The name of the service whose instances form the target." }),
  ),
  ServiceSubset: omitEmpty(
    text({
      description:
        "The name of the subset that selects the instances. It is absent if all instances count.",
    }),
  ),
  Namespace: omitEmpty(
    text({
      description:
        "Always `default` if it is present, because Rollcall has no namespaces and no admin partitions.",
    }),
  ),
  Partition: later(
    text({
      description:
        "Always `default` if it is present, because Rollcall has no namespaces and no admin partitions.",
    }),
  ),
  Datacenter: omitEmpty(text({ description: "The datacenter in which the instances run." })),
  Peer: later(
    text({
      description:
        "The name of the peer that exports the instances. It is absent for instances of this cluster.",
    }),
  ),
  MeshGateway: described(MESH_MEANINGS.MeshGateway, MeshGatewayConfig),
  Subset: described(
    "The definition of the subset that `ServiceSubset` names.",
    ServiceResolverSubset,
  ),
  TransparentProxy: described(MESH_MEANINGS.TransparentProxy, later(TransparentProxyConfig)),
  ConnectTimeout: later(
    duration({
      output: "string",
      description: "The longest time for a proxy to open a connection to one of the instances.",
    }),
  ),
  External: omitEmpty(
    bool({
      description:
        "True if the `service-defaults` of the service has an `ExternalSNI`, so that its TLS is managed outside the mesh.",
    }),
  ),
  SNI: omitEmpty(
    text({
      description: "The server name that proxies request in their TLS connections to this target.",
    }),
  ),
  Name: omitEmpty(
    text({
      description:
        "The name of the cluster that represents this target in Envoy, as it appears in Envoy's metrics.",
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
      "Always `default` if it is present, because Rollcall has no namespaces and no admin partitions.",
  }),
  Partition: extension(
    text({
      description:
        "Always `default` if it is present, because Rollcall has no namespaces and no admin partitions.",
    }),
  ),
  Datacenter: text({
    description: "The datacenter of the callers for which the chain was computed.",
  }),
  CustomizationHash: omitEmpty(
    text({
      description:
        "A hash of the overrides in the request that have changed the chain. It is absent if none has.",
    }),
  ),
  Default: later(
    bool({
      description: "True if no router, splitter or resolver entry changes the way to the service.",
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
      description: "The extensions of Envoy that the config entries define for the service.",
    }),
  ),
  StartNode: omitEmpty(
    text({ description: "The key in `Nodes` of the step at which each request starts." }),
  ),
  Nodes: omitEmpty(
    map(DiscoveryNode, {
      description:
        "The steps of the chain (routers, splitters and resolvers), by their keys. They are not the nodes of the catalog.",
    }),
  ),
  Targets: omitEmpty(
    map(DiscoveryTarget, {
      description: "The groups of instances at which requests can end, by their IDs.",
    }),
  ),
  AutoVirtualIPs: extension(
    list(text(), {
      description:
        "The virtual IP addresses that the servers have assigned to the service, for transparent proxies.",
    }),
  ),
  ManualVirtualIPs: extension(
    list(text(), {
      description: "The further virtual IP addresses that a client has assigned to the service.",
    }),
  ),
});
export type DiscoveryChain = Static<typeof DiscoveryChain>;
