/**
 * Terminating gateways: accept connections of proxies for services that have none. A client names the service in its TLS
 * handshake, and the gateway answers with the certificate and the intentions of that service.
 */
import { isHttpLike } from "../discovery-chain/index.ts";
import { ipVersion, type CheckServiceNode, type DiscoveryTarget } from "../../model/index.ts";
import { accessLog } from "./access-logs.ts";
import { authorizationConfig, authorizationFilter, hasPermissions } from "./authorization.ts";
import { CLUSTER, protocolOptions } from "./clusters.ts";
import { endpointOf } from "./endpoints.ts";
import { gatewayListeners } from "./gateway-addresses.ts";
import { httpConnections } from "./http-connections.ts";
import { tcpProxy } from "./listeners.ts";
import { typed, type Message, type TypedMessage } from "./messages.ts";
import type { ResourceMessages } from "./proxy-resources.ts";
import type { LinkedService, ProxySnapshot } from "./proxy-snapshot.ts";
import { ADS, externalTls, secretsOf, serverTls } from "./tls-sockets.ts";

const DNS_REFRESH = "10s";

export function terminatingResources(gateway: ProxySnapshot): ResourceMessages {
  const targets = (gateway.linked ?? []).flatMap((one) => {
    const target = targetOf(one);
    return target === undefined ? [] : [{ ...one, target }];
  });
  return {
    cluster: targets.map(clusterOf),
    endpoints: targets.filter((one) => hostOf(one) === undefined).map(endpointsOf),
    secret: targets.flatMap(({ proxy }) => secretsOf(proxy)),
    extension: targets.map(({ proxy, chain }) => authorizationConfig(layerOf(chain), proxy)),
    listener: gatewayListeners(gateway, { filter_chains: targets.map(filterChainOf) }),
    routes: [],
  };
}

type Linked = LinkedService & { readonly target: DiscoveryTarget };

/** Returns the service itself, not what config entries redirect its clients to. */
const targetOf = ({ chain }: LinkedService): DiscoveryTarget | undefined =>
  Object.values(chain.Targets ?? {}).find(({ Service }) => Service === chain.ServiceName);

const layerOf = ({ Protocol }: LinkedService["chain"]): "http" | "tcp" =>
  isHttpLike(Protocol) ? "http" : "tcp";

function filterChainOf({ proxy, chain, target }: Linked): Message {
  const statPrefix = `upstream.${chain.ServiceName}.default.default.${chain.Datacenter}`;
  const identity = proxy.identity ?? "";
  const route = {
    match: { prefix: "/" },
    route: { cluster: target.Name, auto_host_rewrite: true },
  };
  const routes = { virtual_hosts: [{ name: identity, domains: ["*"], routes: [route] }] };
  return {
    name: `${identity}-${proxy.generation}`,
    filter_chain_match: { server_names: [target.SNI] },
    transport_socket: serverTls(proxy),
    filters:
      layerOf(chain) === "http"
        ? [
            httpConnections({
              statPrefix,
              protocol: chain.Protocol,
              isFromMesh: true,
              hasPermissions: hasPermissions(proxy),
              identity,
              routes,
              log: accessLog(proxy),
            }),
          ]
        : [
            authorizationFilter("tcp", identity),
            tcpProxy(statPrefix, target.Name, accessLog(proxy)),
          ],
  };
}

function clusterOf(linked: Linked): TypedMessage {
  const { chain, target } = linked;
  const host = hostOf(linked);
  return typed(CLUSTER, {
    name: target.Name,
    connect_timeout: "5s",
    outlier_detection: {},
    ...(host === undefined
      ? { type: "EDS", eds_cluster_config: { eds_config: ADS } }
      : {
          type: "LOGICAL_DNS",
          dns_refresh_rate: DNS_REFRESH,
          load_assignment: assignment(target, [host]),
        }),
    ...externalTls(linked),
    ...protocolOptions(chain.Protocol),
  });
}

/** Returns the first healthy instance whose address is a name, which Envoy has to resolve. */
function hostOf({ instances }: Linked): CheckServiceNode | undefined {
  const named = instances.filter(
    ({ Node, Service }) => ipVersion(Service.Address || Node.Address) === 0,
  );
  const isHealthy = ({ Checks }: CheckServiceNode): boolean =>
    (Checks ?? []).every(({ Status }) => Status !== "critical");
  return named.find(isHealthy) ?? named[0];
}

const endpointsOf = ({ target, instances }: Linked): TypedMessage =>
  typed("envoy.config.endpoint.v3.ClusterLoadAssignment", assignment(target, instances));

const assignment = (target: DiscoveryTarget, instances: readonly CheckServiceNode[]): Message => ({
  cluster_name: target.Name,
  endpoints: [{ lb_endpoints: instances.map((one) => endpointOf(one, target, target.Datacenter)) }],
});
