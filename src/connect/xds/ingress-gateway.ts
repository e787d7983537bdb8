/** Ingress gateways: accept requests from outside the mesh, and connect as themselves to services. */
import { hostPort } from "../../platform/index.ts";
import { isHttpLike } from "../discovery-chain/index.ts";
import { accessLog } from "./access-logs.ts";
import { clusterName, socketAddress, upstreamClusters } from "./clusters.ts";
import { upstreamEndpoints } from "./endpoints.ts";
import { headerFields } from "./header-changes.ts";
import { httpConnections } from "./http-connections.ts";
import { LISTENER, tcpProxy } from "./listeners.ts";
import { typed, type Message, type TypedMessage } from "./messages.ts";
import type { IngressListener, IngressService, ProxySnapshot } from "./proxy-snapshot.ts";
import type { ResourceMessages } from "./proxy-resources.ts";
import { routeConfiguration, virtualHost } from "./routes.ts";
import { publicTls, secretsOf } from "./tls-sockets.ts";

export function ingressResources(proxy: ProxySnapshot): ResourceMessages {
  const { upstreams, ingress = [] } = proxy;
  return {
    cluster: upstreams.flatMap((one) => upstreamClusters(proxy, one)),
    endpoints: upstreams.flatMap((one) => upstreamEndpoints(proxy, one)),
    secret: secretsOf(proxy),
    extension: [],
    listener: ingress.flatMap((one) => listenerOf(proxy, one)),
    routes: ingress.filter(({ protocol }) => isHttpLike(protocol)).map(routesOf),
  };
}

function listenerOf(proxy: ProxySnapshot, listener: IngressListener): readonly TypedMessage[] {
  const { port, protocol, services } = listener;
  const address = proxy.service.Address || "0.0.0.0";
  const [first] = services;
  const isHttp = isHttpLike(protocol);
  if (!isHttp && first === undefined) return [];
  const { name, filter } =
    isHttp || first === undefined
      ? {
          name: protocol,
          filter: httpConnections({
            statPrefix: `ingress_upstream_${port}`,
            protocol,
            routes: String(port),
            log: accessLog(proxy),
          }),
        }
      : tcpService(first, accessLog(proxy));
  const tls = listener.tls.Enabled ? { transport_socket: publicTls(proxy, listener.tls) } : {};
  return [
    typed(LISTENER, {
      name: `${name}:${hostPort({ host: address, port })}`,
      address: socketAddress(address, port),
      traffic_direction: "OUTBOUND",
      filter_chains: [{ ...tls, filters: [filter] }],
    }),
  ];
}

function tcpService({ upstream }: IngressService, log: Message): { name: string; filter: Message } {
  const { chain } = upstream;
  const target = chain.Nodes?.[chain.StartNode]?.Resolver?.Target ?? "";
  const name = chain.ServiceName;
  const statPrefix = `upstream.${name}.default.default.${chain.Datacenter}`;
  return { name, filter: tcpProxy(statPrefix, clusterName(upstream, target), log) };
}

function routesOf({ port, services }: IngressListener): TypedMessage {
  const declared = new Set(services.flatMap(({ hosts }) => hosts));
  // Clients name the port if it is not the default one. A wildcard at the end matches it already.
  const withPort = (domain: string): readonly string[] =>
    /(\*|:\d+)$/.test(domain) || declared.has(`${domain}:${port}`)
      ? [domain]
      : [domain, `${domain}:${port}`];
  return routeConfiguration(
    String(port),
    services.map(({ hosts, headers, upstream }) => {
      const { ServiceName } = upstream.chain;
      const domains = hosts.length > 0 ? hosts : [`${ServiceName}.ingress.*`];
      return {
        ...virtualHost(ServiceName, upstream, domains.flatMap(withPort)),
        ...headerFields(headers),
      };
    }),
  );
}
