/**
 * Mesh gateways: pass connections between datacenters on without decrypting them. The name in the TLS handshake tells the
 * datacenter and the service: `[subset.]service.default.dc.internal.trust-domain`.
 */
import { accessLog } from "./access-logs.ts";
import { CLUSTER, discoveryOf } from "./clusters.ts";
import { endpointOf, namedHosts } from "./endpoints.ts";
import { exportResources } from "./exported-services.ts";
import { gatewayConnections, gatewayListeners } from "./gateway-addresses.ts";
import { tcpProxy } from "./listeners.ts";
import { typed, type Message, type TypedMessage, type ResourceMessages } from "./messages.ts";
import type { GatewayDestination, ProxySnapshot } from "./proxy-snapshot.ts";

export function meshGatewayResources(gateway: ProxySnapshot): ResourceMessages {
  const { destinations = [], datacenter } = gateway;
  const exports = exportResources(gateway);
  const all = [...destinations, ...exports.destinations];
  const remote = destinations.filter((one) => ![datacenter, ""].includes(one.datacenter));
  const chains = remote.map(({ name }): Message => ({
    filter_chain_match: { server_names: [`*.${name}`] },
    filters: [tcpProxy(`mesh_gateway_remote.${name}`, name, accessLog(gateway))],
  }));
  // The name is that of the cluster.
  const local = { filters: [SNI_CLUSTER, tcpProxy("mesh_gateway_local", "", accessLog(gateway))] };
  return {
    cluster: [...all.map((one) => clusterOf(gateway, one)), ...exports.cluster],
    endpoints: [...all.map((one) => endpointsOf(one, datacenter)), ...exports.endpoints],
    secret: exports.secret,
    extension: [],
    listener: gatewayListeners(gateway, { filter_chains: [...exports.chains, ...chains, local] }),
    routes: exports.routes,
  };
}

const SNI_CLUSTER: Message = {
  name: "envoy.filters.network.sni_cluster",
  typed_config: typed("envoy.extensions.filters.network.sni_cluster.v3.SniCluster"),
};

const clusterOf = (
  gateway: ProxySnapshot,
  { name, datacenter, instances }: GatewayDestination,
): TypedMessage =>
  typed(CLUSTER, {
    name,
    ...discoveryOf(name, datacenter === gateway.datacenter ? undefined : namedHosts(instances)),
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
