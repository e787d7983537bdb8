/** API gateways: accept connections from outside the mesh, and send them along their routes to services. */
import type { CertificateEntry, HttpRoute } from "../../model/index.ts";
import { hostPort } from "../../platform/index.ts";
import { servicesOf, type ApiListener } from "../api-gateway/index.ts";
import { accessLog, listenerLog } from "./access-logs.ts";
import { lastNodeOf, virtualHostsOf, type FindUpstream } from "./api-gateway-routes.ts";
import { clusterName, socketAddress, upstreamClusters } from "./clusters.ts";
import { upstreamEndpoints } from "./endpoints.ts";
import { boundHosts } from "./gateway-addresses.ts";
import { httpConnections } from "./http-connections.ts";
import { LISTENER, tcpProxy } from "./listeners.ts";
import { typed, type Message, type TypedMessage, type ResourceMessages } from "./messages.ts";
import { protectChain } from "./protect-chain.ts";
import type { ProxySnapshot } from "./proxy-snapshot.ts";
import { routeConfiguration } from "./routes.ts";
import { otherSecret, publicTls, SECRET, secretConfig, secretsOf } from "./tls-sockets.ts";

export function apiGatewayResources(proxy: ProxySnapshot): ResourceMessages {
  const { upstreams, apiListeners = [] } = proxy;
  const byName = new Map(upstreams.map((one) => [one.upstream.DestinationName, one]));
  const find: FindUpstream = (name) => byName.get(name);
  return {
    cluster: upstreams.flatMap((one) => upstreamClusters(proxy, one)),
    endpoints: upstreams.flatMap((one) => upstreamEndpoints(proxy, one)),
    secret: [
      ...secretsOf(proxy),
      ...apiListeners.flatMap(({ certificates }) => certificates.map(secretOf)),
    ],
    extension: [],
    listener: apiListeners.flatMap((one) => listenersOf(proxy, one, find)),
    routes: apiListeners
      .filter(({ Protocol }) => Protocol !== "tcp")
      .map((one) =>
        routeConfiguration(
          String(one.Port),
          virtualHostsOf(one, one.routes as readonly HttpRoute[], find),
        ),
      ),
  };
}

const secretName = ({ Kind, Name }: CertificateEntry): string => `${Kind}:${Name}`;

/** Envoy reads files again when others are moved to their paths. */
function secretOf(entry: CertificateEntry): TypedMessage {
  const source = entry.Kind === "inline-certificate" ? "inline_string" : "filename";
  return typed(SECRET, {
    name: secretName(entry),
    tls_certificate: {
      certificate_chain: { [source]: entry.Certificate },
      private_key: { [source]: entry.PrivateKey },
    },
  });
}

/** Returns a listener for each address of the gateway. */
function listenersOf(
  proxy: ProxySnapshot,
  listener: ApiListener,
  find: FindUpstream,
): readonly TypedMessage[] {
  const { Port: port, Protocol: protocol } = listener;
  const filter =
    protocol === "tcp" ? tcpFilter(proxy, listener, find) : httpFilter(proxy, listener);
  // Without filters, Envoy closes the connection.
  const chain = { ...tlsOf(proxy, listener), filters: filter === undefined ? [] : [filter] };
  return boundHosts(proxy).map((address) =>
    typed(LISTENER, {
      name: `${protocol}:${hostPort({ host: address, port })}`,
      address: socketAddress(address, port),
      traffic_direction: "OUTBOUND",
      ...listenerLog(proxy),
      filter_chains: [protectChain(proxy, { kind: "public" }, chain)],
    }),
  );
}

/** Envoy selects the certificate by the name that the client requests, and otherwise the first one. */
function tlsOf(proxy: ProxySnapshot, { Protocol, tls, certificates, sds }: ApiListener): Message {
  if (!tls.Enabled) return {};
  const secrets = [...certificates.map(secretName).map(secretConfig), ...sds.map(otherSecret)];
  const protocols = Protocol === "http" ? ["http/1.1"] : ["h2", "http/1.1"];
  return {
    transport_socket: publicTls(proxy, tls, {
      ...(secrets.length > 0 && { tls_certificate_sds_secret_configs: secrets }),
      ...(Protocol !== "tcp" && { alpn_protocols: protocols }),
    }),
  };
}

function httpFilter(proxy: ProxySnapshot, listener: ApiListener): Message {
  const { Port, Protocol: protocol, MaxRequestHeadersKB } = listener;
  return httpConnections({
    statPrefix: `ingress_upstream_${Port}`,
    protocol,
    routes: String(Port),
    proxy:
      MaxRequestHeadersKB === null ? proxy : { ...proxy, maxRequestHeadersKb: MaxRequestHeadersKB },
    log: accessLog(proxy),
  });
}

function tcpFilter(
  proxy: ProxySnapshot,
  { routes }: ApiListener,
  find: FindUpstream,
): Message | undefined {
  const upstream = find(routes.flatMap(servicesOf)[0]?.Name ?? "");
  const target = upstream?.chain.Nodes?.[lastNodeOf(upstream)]?.Resolver?.Target;
  if (upstream === undefined || target === undefined) return undefined;
  const { ServiceName, Datacenter } = upstream.chain;
  const statPrefix = `upstream.${ServiceName}.default.default.${Datacenter}`;
  return tcpProxy(statPrefix, clusterName(upstream, target), accessLog(proxy));
}
