/**
 * The listener of a transparent proxy, to which iptables redirects all connections of the service.
 * The address that the service has dialed selects the upstream (Consul docs: "Transparent Proxy").
 */
import { ipText, parseIp } from "../../encoding/go/index.ts";
import { LimitError, LIMITS } from "../../limits/index.ts";
import {
  DEFAULT_OUTBOUND_PORT,
  isVirtualIp,
  portOfSetting,
  virtualIpFor,
  type CheckServiceNode,
} from "../../model/index.ts";
import { spiffeUri } from "../csr/index.ts";
import { accessLog, listenerLog } from "./access-logs.ts";
import { addressRange, CLUSTER, connectTimeoutOf, socketAddress } from "./clusters.ts";
import {
  destinationChains,
  destinationClusters,
  serverNameSettings,
  type DestinationChain,
} from "./destinations.ts";
import {
  LISTENER,
  ORIGINAL_DESTINATION,
  tcpProxy,
  upstreamFilter,
  upstreamStatistics,
} from "./listeners.ts";
import { typed, type Message, type TypedMessage } from "./messages.ts";
import type { DialedService, ProxySnapshot } from "./proxy-snapshot.ts";
import { clientTls } from "./tls-sockets.ts";

const LOOPBACK = "127.0.0.1";
const OUTSIDE_MESH = "original-destination";

interface OutboundResources {
  readonly clusters: readonly TypedMessage[];
  readonly endpoints: readonly TypedMessage[];
  readonly listeners: readonly TypedMessage[];
}

/**
 * Builds the outbound listener of a transparent proxy, with its clusters and endpoints. Returns no
 * resources for other proxies.
 */
export function outboundResources(proxy: ProxySnapshot): OutboundResources {
  const { service, dialed, mesh } = proxy;
  if (dialed === undefined) return { clusters: [], endpoints: [], listeners: [] };
  const port =
    portOfSetting(service.Proxy.TransparentProxy.OutboundListenerPort) || DEFAULT_OUTBOUND_PORT;
  const log = accessLog(proxy);
  const direct = dialed.filter((one) => directInstances(one).length > 0);
  const chains = meshChains(proxy, dialed, direct);

  const isMeshOnly = mesh?.TransparentProxy.MeshDestinationsOnly ?? false;
  const ofDestinations = destinationChains(proxy, isMeshOnly ? undefined : OUTSIDE_MESH);
  const serverNames = serverNameSettings(ofDestinations);
  const listener = typed(LISTENER, {
    name: `outbound_listener:${LOOPBACK}:${port}`,
    address: socketAddress(LOOPBACK, port),
    traffic_direction: "OUTBOUND",
    listener_filters: [ORIGINAL_DESTINATION, ...serverNames.filters],
    ...serverNames.settings,
    ...listenerLog(proxy),
    filter_chains: chains.with(ofDestinations),
    ...(isMeshOnly
      ? {}
      : {
          default_filter_chain: {
            filters: [tcpProxy(`upstream.${OUTSIDE_MESH}`, OUTSIDE_MESH, log)],
          },
        }),
  });

  const { clusters: toGateways, endpoints } = destinationClusters(proxy);
  const clusters = [
    ...(isMeshOnly ? [] : [originalDestination(OUTSIDE_MESH)]),
    ...direct.map((one) => passthroughCluster(proxy, one)),
    ...toGateways,
  ];
  return { clusters, endpoints, listeners: [listener] };
}

/**
 * Returns a filter chain for each address of a service in the mesh, in the order of precedence.
 *
 * @param direct the services of `dialed` with instances that are dialed at their own addresses
 */
function meshChains(
  proxy: ProxySnapshot,
  dialed: readonly DialedService[],
  direct: readonly DialedService[],
): FilterChains {
  const log = accessLog(proxy);
  const chains = new FilterChains();
  // Close the connections to the listener's own address, which would be forwarded in a loop. Envoy
  // closes a connection whose chain has no filters.
  chains.add([LOOPBACK], []);

  // The registration of a proxy keeps its copy of a virtual IP after the IP is freed. So the copies
  // are used only if the servers have sent no address, and such services are added last.
  const hasOnlyCopies = ({ upstream: { upstream, chain } }: DialedService): number =>
    Number(upstream.DestinationPeer === "" && !chain.AutoVirtualIPs?.length);
  for (const { upstream, instances } of dialed.toSorted(
    (a, b) => hasOnlyCopies(a) - hasOnlyCopies(b),
  )) {
    const { AutoVirtualIPs: assigned } = upstream.chain;
    const name = upstream.upstream.DestinationName;
    const addresses = assigned?.length
      ? assigned
      : instances.map(({ Service }) => virtualIpFor(name, Service) ?? "");
    chains.add(addresses.filter(isVirtualIp), [upstreamFilter(proxy, upstream)]);
  }
  for (const { upstream } of dialed) {
    chains.add(upstream.chain.ManualVirtualIPs ?? [], [upstreamFilter(proxy, upstream)]);
  }

  // Registrations choose the following addresses themselves, so those must not be virtual IPs of
  // other services.
  for (const { upstream, instances } of dialed) {
    const addresses = instances
      .filter(isOwn)
      .map(({ Service }) => Service.TaggedAddresses?.["virtual"]?.Address ?? "");
    chains.add(
      addresses.filter((address) => !isVirtualIp(address)),
      [upstreamFilter(proxy, upstream)],
    );
  }
  for (const one of direct) {
    const addresses = directInstances(one).map(
      ({ Node, Service }) => Service.Address || Node.Address,
    );
    const name = passthroughName(proxy, one);
    chains.add(
      addresses.filter((address) => !isVirtualIp(address)),
      [tcpProxy(upstreamStatistics(one.upstream), name, log)],
    );
  }
  return chains;
}

/**
 * The filter chains of the listener, by the addresses that they match. Envoy refuses a listener in
 * which two chains match the same address, so the first chain keeps it.
 */
class FilterChains {
  readonly #all: { readonly filter_chain_match: Message; readonly filters: readonly Message[] }[] =
    [];
  readonly #used = new Set<string>();

  /**
   * Adds a filter chain for connections to these addresses. Ignores texts that are not IP
   * addresses.
   */
  add(addresses: readonly string[], filters: readonly Message[]): void {
    const ips = addresses.flatMap((address) => {
      const ip = parseIp(address);
      return ip === undefined ? [] : [ipText(ip)];
    });
    // Sorted: Envoy closes the connections of a chain that changes.
    const unused = [...new Set(ips)].filter((ip) => !this.#used.has(ip)).toSorted();
    // A chain for each address, so that a new instance changes no other chain.
    for (const ip of unused) {
      this.#used.add(ip);
      this.#all.push({ filter_chain_match: { prefix_ranges: [addressRange(ip)] }, filters });
    }
  }

  /**
   * Returns all chains, with those of destinations. Envoy selects by the port first, and then tries
   * no chain without a port. So each port of a destination repeats the chains of the mesh.
   *
   * @throws {LimitError}
   */
  with(destinations: readonly DestinationChain[]): readonly Message[] {
    const byMatch = new Map<string, Message>();
    for (const { port, ip, serverName, filters } of destinations) {
      const address = ip === undefined ? undefined : ipText(parseIp(ip) as Uint8Array);
      if (address !== undefined && (this.#used.has(address) || isVirtualIp(address))) continue;
      const filter_chain_match = {
        destination_port: port,
        ...(address === undefined ? {} : { prefix_ranges: [addressRange(address)] }),
        ...(serverName === undefined ? {} : { server_names: [serverName] }),
      };
      const key = JSON.stringify(filter_chain_match);
      if (!byMatch.has(key)) byMatch.set(key, { filter_chain_match, filters });
    }
    const ports = [...new Set(destinations.map(({ port }) => port))];
    if (ports.length * this.#all.length > LIMITS.repeated_mesh_records.value) {
      const text = "intentions give the proxy access to too many services and destination ports";
      throw new LimitError("repeated_mesh_records", text);
    }
    const repeated = ports.flatMap((port) =>
      this.#all.map(({ filter_chain_match, filters }) => ({
        filter_chain_match: { ...filter_chain_match, destination_port: port },
        filters,
      })),
    );
    return [...this.#all, ...repeated, ...byMatch.values()];
  }
}

/**
 * Returns whether the addresses of an instance belong to the service itself. Those of a terminating
 * gateway do not.
 */
const isOwn = ({ Service }: CheckServiceNode): boolean => Service.Kind !== "terminating-gateway";

/** Returns the target that is the service itself, unless its chain leads only to others. */
const ownTarget = ({ upstream: { chain } }: DialedService) =>
  Object.values(chain.Targets ?? {}).find(
    (one) => one.Service === chain.ServiceName && one.Datacenter === chain.Datacenter,
  );

/**
 * Returns the instances of a service that transparent proxies may dial directly. Proxies that are
 * only in the catalog lack the settings of config entries, so the chain's target supplies them.
 */
function directInstances(service: DialedService): readonly CheckServiceNode[] {
  const isCentral = ownTarget(service)?.TransparentProxy.DialedDirectly === true;
  return service.instances
    .filter(isOwn)
    .filter(({ Service }) => isCentral || Service.Proxy.TransparentProxy.DialedDirectly);
}

const serverName = (
  { datacenter, trustDomain }: ProxySnapshot,
  { upstream }: DialedService,
): string => `${upstream.chain.ServiceName}.default.${datacenter}.internal.${trustDomain}`;
const passthroughName = (proxy: ProxySnapshot, service: DialedService): string =>
  `passthrough~${serverName(proxy, service)}`;

/** Connects to the address that the service has dialed. */
const originalDestination = (name: string, settings: Message = {}): TypedMessage =>
  typed(CLUSTER, {
    name,
    type: "ORIGINAL_DST",
    lb_policy: "CLUSTER_PROVIDED",
    connect_timeout: "5s",
    ...settings,
  });

/**
 * Returns the cluster for connections that dial an instance of a service by its own address. That
 * instance redirects the connection to its own proxy.
 */
function passthroughCluster(proxy: ProxySnapshot, dialed: DialedService): TypedMessage {
  const { trustDomain, datacenter } = proxy;
  const service = dialed.upstream.chain.ServiceName;
  const uri = { exact: spiffeUri({ kind: "service", trustDomain, datacenter, service }) };
  const transport_socket = clientTls(proxy, { sni: serverName(proxy, dialed), uri });
  const connect_timeout = connectTimeoutOf(ownTarget(dialed));
  return originalDestination(passthroughName(proxy, dialed), { connect_timeout, transport_socket });
}
