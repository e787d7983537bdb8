/**
 * Destinations: addresses outside of the catalog, which transparent proxies reach through a
 * terminating gateway (Consul docs: "Service defaults", `Destination`). A proxy names the address
 * in its TLS handshake with the gateway.
 */
import { ipVersion } from "../../encoding/go/index.ts";
import { DESTINATION_HOST, type DestinationConfig } from "../../model/index.ts";
import { spiffeUri } from "../csr/index.ts";
import { isHttpLike } from "../discovery-chain/index.ts";
import { accessLog } from "./access-logs.ts";
import { CLUSTER, discoveryOf, protocolOptions } from "./clusters.ts";
import { endpointOf } from "./endpoints.ts";
import { httpConnections } from "./http-connections.ts";
import { tcpProxy, TLS_INSPECTOR, tracingOf } from "./listeners.ts";
import { typed, type Message, type TypedMessage } from "./messages.ts";
import type { DialedDestination, ProxySnapshot } from "./proxy-snapshot.ts";
import { clientTls } from "./tls-sockets.ts";

/** The length of the longest server name that Envoy accepts for a TLS handshake. */
const SERVER_NAME_MAX_BYTES = 255;

/** One address of a destination. */
interface NamedAddress {
  readonly address: string;
  readonly port: number;
  /**
   * The name of the address's clusters, which is also the server name in the TLS handshake.
   * Consul's proxies and gateways use the same name.
   */
  readonly name: string;
}

/**
 * Returns the addresses that Envoy can use. Of two with the same name, such as `a.b` and `A-b`, it
 * uses the first.
 */
export function addressesOf(
  { datacenter, trustDomain }: ProxySnapshot,
  service: string,
  { Addresses, Port: port }: DestinationConfig,
): readonly NamedAddress[] {
  const byName = new Map<string, NamedAddress>();
  for (const address of Addresses ?? []) {
    const label = address.replace(/[.:]/g, "-");
    const name = `destination.${label}.${service}.default.${datacenter}.internal.${trustDomain}`;
    const key = label.toLowerCase();
    const isValid = ipVersion(address) !== 0 || DESTINATION_HOST.test(address);
    if (isValid && Buffer.byteLength(name) <= SERVER_NAME_MAX_BYTES && !byName.has(key)) {
      byName.set(key, { address, port, name });
    }
  }
  return [...byName.values()];
}

export const faultsOfDestinations = (proxy: ProxySnapshot): readonly string[] =>
  (proxy.dialedDestinations ?? [])
    .filter(({ service, config }) => {
      return addressesOf(proxy, service, config).length < (config.Addresses?.length ?? 0);
    })
    .map(
      ({ service }) =>
        `Destination of ${service}: an address is too long or too similar to another`,
    );

type Dialed = DialedDestination & NamedAddress;

const dialedAddresses = (proxy: ProxySnapshot): readonly Dialed[] =>
  (proxy.dialedDestinations ?? []).flatMap((destination) =>
    addressesOf(proxy, destination.service, destination.config).map((one) => ({
      ...destination,
      ...one,
    })),
  );

/** Returns the clusters that lead to the gateways, and their endpoints. */
export function destinationClusters(proxy: ProxySnapshot): {
  readonly clusters: readonly TypedMessage[];
  readonly endpoints: readonly TypedMessage[];
} {
  const { datacenter, trustDomain } = proxy;
  const dialed = dialedAddresses(proxy);
  // As in Consul, the gateways are reached at their WAN addresses.
  const target = { Datacenter: "", Subset: { Filter: "", OnlyPassing: false } };
  return {
    clusters: dialed.map(({ name, service, protocol }) => {
      const uri = { exact: spiffeUri({ kind: "service", trustDomain, datacenter, service }) };
      return typed(CLUSTER, {
        name,
        ...discoveryOf(proxy, name),
        connect_timeout: "5s",
        outlier_detection: {},
        common_lb_config: { healthy_panic_threshold: { value: 0 } },
        transport_socket: clientTls(proxy, { sni: name, uri }),
        ...protocolOptions(protocol),
      });
    }),
    endpoints: dialed.map(({ name, gateways }) =>
      typed("envoy.config.endpoint.v3.ClusterLoadAssignment", {
        cluster_name: name,
        endpoints: [{ lb_endpoints: gateways.map((one) => endpointOf(one, target, datacenter)) }],
      }),
    ),
  };
}

/**
 * The filters for the connections to a port, and to an IP address or a name in the TLS handshake.
 */
export interface DestinationChain {
  readonly port: number;
  readonly ip?: string;
  readonly serverName?: string;
  readonly filters: readonly Message[];
}

/**
 * Returns the chains of the outbound listener. Only the `Host` header distinguishes the host names
 * of HTTP destinations, so those of one port share a chain.
 *
 * @param otherCluster gets the requests for other hosts on such a port; undefined: they fail
 */
export function destinationChains(
  proxy: ProxySnapshot,
  otherCluster: string | undefined,
): readonly DestinationChain[] {
  const log = accessLog(proxy);
  const virtualHost = (cluster: string, domains: readonly string[]): Message => ({
    name: cluster,
    domains,
    routes: [{ match: { prefix: "/" }, route: { cluster } }],
  });
  const http = (port: number, protocol: string, virtual_hosts: readonly Message[]): Message => {
    const name = `destination.${port}.~http.default.${proxy.datacenter}.internal.${proxy.trustDomain}`;
    const routes = { name, virtual_hosts, validate_clusters: false };
    const tracing = tracingOf(proxy.service);
    return httpConnections({ statPrefix: `upstream.${name}`, protocol, routes, tracing, proxy });
  };

  const chains: DestinationChain[] = [];
  const hostsByPort = new Map<number, Map<string, Dialed>>();
  for (const one of dialedAddresses(proxy)) {
    const { name, port, protocol } = one;
    const address = one.address.toLowerCase();
    const isIp = ipVersion(address) !== 0;
    if (!isHttpLike(protocol)) {
      const match = isIp ? { ip: address } : { serverName: address };
      chains.push({ port, ...match, filters: [tcpProxy(`upstream.${name}`, name, log)] });
    } else if (isIp) {
      const filters = [http(port, protocol, [virtualHost(name, ["*"])])];
      chains.push({ port, ip: address, filters });
    } else {
      const hosts = hostsByPort.get(port) ?? new Map<string, Dialed>();
      // Envoy refuses repeated hosts.
      hostsByPort.set(port, hosts.set(address, hosts.get(address) ?? one));
    }
  }

  // HTTP destinations with a host name share one chain for each port, in which the `Host` header
  // selects the cluster.
  for (const [port, hosts] of hostsByPort) {
    const virtualHosts = [
      ...[...hosts].map(([host, { name }]) => virtualHost(name, [host, `${host}:${port}`])),
      ...(otherCluster === undefined ? [] : [virtualHost(otherCluster, ["*"])]),
    ];
    const isGrpc = [...hosts.values()].every(({ protocol }) => protocol === "grpc");
    const filters = [http(port, isGrpc ? "grpc" : "http", virtualHosts)];
    chains.push({ port, filters });
  }
  return chains;
}

/**
 * Returns the settings of a listener that reads the names in TLS handshakes. It waits for a
 * handshake only on the ports that need it.
 */
export function serverNameSettings(chains: readonly DestinationChain[]): {
  readonly filters: readonly Message[];
  readonly settings: Message;
} {
  const ports = new Set(chains.flatMap(({ port, serverName }) => (serverName ? [port] : [])));
  const rules = [...ports].map((start) => ({ destination_port_range: { start, end: start + 1 } }));
  if (rules.length === 0) return { filters: [], settings: {} };
  const inspector = {
    ...TLS_INSPECTOR,
    filter_disabled: { not_match: rules.length === 1 ? rules[0] : { or_match: { rules } } },
  };
  return { filters: [inspector], settings: { continue_on_listener_filters_timeout: true } };
}
