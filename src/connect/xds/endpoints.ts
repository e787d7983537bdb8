/** Endpoints: the instances of a cluster, with their health and their shares of the traffic. */
import { ipVersion, PORT_MAX } from "../../go/index.ts";
import {
  instanceAddress,
  type CheckServiceNode,
  type DiscoveryTarget,
  type ServiceAddress,
} from "../../model/index.ts";
import { socketAddress, targetClusters } from "./clusters.ts";
import { typed, type Message, type TypedMessage } from "./messages.ts";
import type { ProxySnapshot, UpstreamSnapshot } from "./proxy-snapshot.ts";

/** Envoy's limits of weights. */
const WEIGHT = { min: 1, max: 128 };

export const upstreamEndpoints = (
  { datacenter }: ProxySnapshot,
  upstream: UpstreamSnapshot,
): readonly TypedMessage[] =>
  targetClusters(upstream).flatMap(({ name, target }) => {
    const instances = upstream.instances.get(target.ID);
    // Envoy then keeps the endpoints that it has.
    if (instances === undefined) return [];
    return typed("envoy.config.endpoint.v3.ClusterLoadAssignment", {
      cluster_name: name,
      endpoints: [{ lb_endpoints: instances.map((one) => endpointOf(one, target, datacenter)) }],
    });
  });

/** Unhealthy instances are included, so that Envoy keeps their state. */
export function endpointOf(
  { Node, Service, Checks }: CheckServiceNode,
  { Datacenter, Subset }: Pick<DiscoveryTarget, "Datacenter" | "Subset">,
  datacenter: string,
): Message {
  const statuses = (Checks ?? []).map(({ Status }) => Status);
  const isCritical = statuses.includes("critical");
  const hasWarning = statuses.includes("warning");
  const weight = hasWarning ? Service.Weights.Warning : Service.Weights.Passing;
  const isHealthy = weight > 0 && !isCritical && !(Subset.OnlyPassing && hasWarning);
  const isRemote = Datacenter !== datacenter;
  const { Address, Port } = instanceAddress(Node, Service, isRemote);
  // The catalog accepts any number. One invalid port would stop all updates of the proxy.
  const hasPort = Port >= 0 && Port <= PORT_MAX;
  return {
    endpoint: { address: socketAddress(Address, hasPort ? Port : 0) },
    health_status: isHealthy && hasPort ? "HEALTHY" : "UNHEALTHY",
    load_balancing_weight: Math.min(Math.max(weight, WEIGHT.min), WEIGHT.max),
  };
}

const HOST_NAME = /^[\w.-]{1,253}$/;

/**
 * Returns the valid addresses of the healthy instances in another network, if one has a name instead of an IP address. Envoy resolves
 * names only in a cluster, and refuses endpoints with them.
 */
export function namedHosts(
  instances: readonly CheckServiceNode[],
): readonly ServiceAddress[] | undefined {
  const hostOf = ({ Node, Service }: CheckServiceNode) => instanceAddress(Node, Service, true);
  if (instances.every((one) => ipVersion(hostOf(one).Address) !== 0)) return undefined;
  return instances
    .filter(({ Checks }) => (Checks ?? []).every(({ Status }) => Status !== "critical"))
    .map(hostOf)
    .filter(({ Address }) => ipVersion(Address) !== 0 || HOST_NAME.test(Address))
    .filter(({ Port }) => Port > 0 && Port <= PORT_MAX);
}
