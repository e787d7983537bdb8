/**
 * Mesh gateways: pass connections between datacenters on without decrypting them. The name in the TLS handshake tells the
 * datacenter and the service: `[subset.]service.default.dc.internal.trust-domain`.
 */
import { accessLog } from "./access-logs.ts";
import { CLUSTER } from "./clusters.ts";
import { endpointOf } from "./endpoints.ts";
import { gatewayConnections, gatewayListeners } from "./gateway-addresses.ts";
import { tcpProxy } from "./listeners.ts";
import { typed, type Message, type TypedMessage } from "./messages.ts";
import type { ResourceMessages } from "./proxy-resources.ts";
import type { GatewayDestination, ProxySnapshot } from "./proxy-snapshot.ts";
import { ADS } from "./tls-sockets.ts";

export function meshGatewayResources(gateway: ProxySnapshot): ResourceMessages {
  const { destinations = [], datacenter } = gateway;
  const remote = destinations.filter((one) => one.datacenter !== datacenter);
  const chains = remote.map(({ name }): Message => ({
    filter_chain_match: { server_names: [`*.${name}`] },
    filters: [tcpProxy(`mesh_gateway_remote.${name}`, name, accessLog(gateway))],
  }));
  // The name is that of the cluster.
  const local = { filters: [SNI_CLUSTER, tcpProxy("mesh_gateway_local", "", accessLog(gateway))] };
  return {
    cluster: destinations.map((one) => clusterOf(gateway, one)),
    endpoints: destinations.map((one) => endpointsOf(one, datacenter)),
    secret: [],
    extension: [],
    listener: gatewayListeners(gateway, { filter_chains: [...chains, local] }),
    routes: [],
  };
}

const SNI_CLUSTER: Message = {
  name: "envoy.filters.network.sni_cluster",
  typed_config: typed("envoy.extensions.filters.network.sni_cluster.v3.SniCluster"),
};

const clusterOf = (
  gateway: ProxySnapshot,
  { name, datacenter }: GatewayDestination,
): TypedMessage =>
  typed(CLUSTER, {
    name,
    type: "EDS",
    eds_cluster_config: { eds_config: ADS },
    ...gatewayConnections(gateway, datacenter !== gateway.datacenter),
    outlier_detection: {},
  });

function endpointsOf(destination: GatewayDestination, datacenter: string): TypedMessage {
  const { name, instances, datacenter: Datacenter, onlyPassing } = destination;
  const target = { Datacenter, Subset: { Filter: "", OnlyPassing: onlyPassing } };
  const lb_endpoints = instances.map((one) => endpointOf(one, target, datacenter));
  return typed("envoy.config.endpoint.v3.ClusterLoadAssignment", {
    cluster_name: name,
    endpoints: [{ lb_endpoints }],
  });
}
