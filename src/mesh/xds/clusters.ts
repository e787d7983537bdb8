/** Clusters: to which instances a proxy connects, and how. */
import { spiffeUri } from "../csr/index.ts";
import { ipVersion } from "../../encoding/go/index.ts";
import {
  type DiscoveryNode,
  type DiscoveryTarget,
  type ServiceAddress,
} from "../../model/index.ts";
import { customMessage } from "./custom-messages.ts";
import { typed, type Message, type TypedMessage } from "./messages.ts";
import {
  settingsIn,
  durationIn,
  isHttp2,
  milliseconds,
  numberIn,
  protocolIn,
} from "./proxy-settings.ts";
import type { ProxySnapshot, UpstreamSnapshot } from "./proxy-snapshot.ts";
import { balancing } from "./load-balancing.ts";
import { adsOf, clientTls } from "./tls-sockets.ts";

export const CLUSTER = "envoy.config.cluster.v3.Cluster";
export const LOCAL_APP = "local_app";
const DEFAULT_TIMEOUT_MS = 5000;
const HTTP_OPTIONS = "envoy.extensions.upstreams.http.v3.HttpProtocolOptions";

/**
 * The settings of clusters that resolve a name. They prefer IPv4, because Envoy prefers IPv6 by
 * default, and tries only one address.
 */
export const DNS_SETTINGS = { dns_lookup_family: "V4_PREFERRED", dns_refresh_rate: "10s" } as const;

type Resolver = NonNullable<DiscoveryNode["Resolver"]> & Pick<DiscoveryNode, "LoadBalancer">;

/** A target of an upstream, with the cluster that reaches it. */
export interface TargetCluster {
  readonly name: string;
  readonly target: DiscoveryTarget;
}

/**
 * Whether no config entry changes how the upstream is reached. Settings with JSON apply only then.
 */
export const isDefaultChain = ({ chain }: UpstreamSnapshot): boolean => chain.Default;

/** Returns the cluster of an upstream's settings; undefined without a valid one. */
function customCluster(snapshot: UpstreamSnapshot): TypedMessage | undefined {
  const custom =
    isDefaultChain(snapshot) && customMessage(snapshot.upstream.Config, "envoy_cluster_json");
  return typeof custom === "object" ? custom : undefined;
}

/**
 * Returns the name of the cluster for a target. It differs between upstreams whose settings change
 * the chain.
 */
export function clusterName(snapshot: UpstreamSnapshot, targetId: string): string {
  const { chain } = snapshot;
  const custom = customCluster(snapshot);
  if (custom !== undefined) return String(custom["name"]);
  const name = chain.Targets?.[targetId]?.Name ?? targetId;
  return chain.CustomizationHash === "" ? name : `${chain.CustomizationHash}~${name}`;
}

const resolversOf = ({ chain }: UpstreamSnapshot): readonly Resolver[] =>
  Object.values(chain.Nodes ?? {}).flatMap(({ Resolver, LoadBalancer }) =>
    Resolver === null ? [] : [{ ...Resolver, LoadBalancer }],
  );

/** Returns the targets of a resolver, the preferred one first. */
function targetsOf(snapshot: UpstreamSnapshot, resolver: Resolver): readonly TargetCluster[] {
  const ids = [resolver.Target, ...(resolver.Failover?.Targets ?? [])];
  const name = clusterName(snapshot, resolver.Target);
  return ids.flatMap((id, index) => {
    const target = snapshot.chain.Targets?.[id];
    if (target === undefined) return [];
    return [{ target, name: ids.length === 1 ? name : `failover-target~${index}~${name}` }];
  });
}

/** Returns every cluster of an upstream that has instances. */
export const targetClusters = (snapshot: UpstreamSnapshot): readonly TargetCluster[] =>
  resolversOf(snapshot).flatMap((resolver) => targetsOf(snapshot, resolver));

export function upstreamClusters(
  proxy: ProxySnapshot,
  upstream: UpstreamSnapshot,
): readonly TypedMessage[] {
  return resolversOf(upstream).flatMap((resolver) => {
    const targets = targetsOf(upstream, resolver);
    const clusters = targets.map((target) => targetCluster(proxy, upstream, resolver, target));
    if (targets.length < 2) return clusters;
    return [
      ...clusters,
      failoverCluster(clusterName(upstream, resolver.Target), resolver, targets),
    ];
  });
}

function targetCluster(
  proxy: ProxySnapshot,
  snapshot: UpstreamSnapshot,
  resolver: Resolver,
  { name, target }: TargetCluster,
): TypedMessage {
  const { upstream, chain } = snapshot;
  const { Config } = upstream;
  const peered = snapshot.peered?.get(target.ID);
  const identity = { sni: target.SNI, uri: uriMatcher(proxy.trustDomain, target), peered };
  const tls = clientTls(proxy, identity);
  const custom = customCluster(snapshot);
  if (custom !== undefined) return { ...custom, transportSocket: tls };
  return typed(CLUSTER, {
    name,
    alt_stat_name: name,
    ...discoveryOf(proxy, name, peered?.hosts),
    connect_timeout: connectTimeoutOf(resolver),
    circuit_breakers: circuitBreakers(Config),
    // The health of a peer's gateways is not that of its service, so only errors can exclude one,
    // or start a failover.
    outlier_detection: {
      ...(peered && resolver.Failover && { max_ejection_percent: 100 }),
      ...outlierDetection(Config),
      ...(upstream.DestinationPeer !== "" && { max_ejection_percent: 100 }),
    },
    // Disable Envoy's panic mode, in which it also sends requests to unhealthy instances when too
    // few are healthy.
    common_lb_config: { healthy_panic_threshold: { value: 0 } },
    ...balancing(resolver.LoadBalancer),
    transport_socket: tls,
    ...protocolOptions(chain.Protocol),
  });
}

/**
 * Returns the connect timeout in Envoy's format, or the default if none is set.
 *
 * @param source a resolver or a target
 */
export const connectTimeoutOf = (source: { readonly ConnectTimeout: number } | undefined): string =>
  milliseconds((source?.ConnectTimeout ?? 0) / 1e6 || DEFAULT_TIMEOUT_MS);

/**
 * Returns how a cluster finds its instances.
 *
 * @param hosts the result of `namedHosts`
 */
export function discoveryOf(
  proxy: ProxySnapshot,
  name: string,
  hosts?: readonly ServiceAddress[],
): Message {
  if (hosts === undefined) return { type: "EDS", eds_cluster_config: { eds_config: adsOf(proxy) } };
  const lb_endpoints = hosts.map(({ Address, Port }) => ({
    endpoint: { address: socketAddress(Address, Port) },
  }));
  return {
    type: "STRICT_DNS",
    ...DNS_SETTINGS,
    load_assignment: { cluster_name: name, endpoints: [{ lb_endpoints }] },
  };
}

const uriMatcher = (trustDomain: string, target: DiscoveryTarget): Message => {
  const { Service: service, Datacenter: datacenter } = target;
  return { exact: spiffeUri({ kind: "service", trustDomain, datacenter, service }) };
};

/**
 * Builds the cluster that fails over between targets. Envoy uses the first target that has healthy
 * instances.
 */
const failoverCluster = (
  name: string,
  resolver: Resolver,
  targets: readonly TargetCluster[],
): TypedMessage =>
  typed(CLUSTER, {
    name,
    alt_stat_name: name,
    connect_timeout: connectTimeoutOf(resolver),
    lb_policy: "CLUSTER_PROVIDED",
    cluster_type: {
      name: "envoy.clusters.aggregate",
      typed_config: typed("envoy.extensions.clusters.aggregate.v3.ClusterConfig", {
        clusters: targets.map((target) => target.name),
      }),
    },
  });

/** Returns the cluster that leads to the proxy's own service. */
export function localCluster(proxy: ProxySnapshot): TypedMessage {
  const { Config, LocalServicePort } = proxy.service.Proxy;
  const custom = customMessage(Config, "envoy_local_cluster_json");
  if (typeof custom === "object") return custom;
  // The custom cluster is invalid, so return a cluster without endpoints. The standard cluster
  // could bypass what the custom one leads to, such as TLS or another proxy.
  if (custom !== undefined) return typed(CLUSTER, { name: LOCAL_APP, type: "STATIC" });
  return serviceCluster(proxy, LOCAL_APP, LocalServicePort, protocolIn(Config));
}

/** Returns a cluster for one port of the service. A service with a socket has no ports. */
export function serviceCluster(
  { service: { Proxy } }: ProxySnapshot,
  name: string,
  port: number,
  protocol: string,
): TypedMessage {
  const { LocalServiceSocketPath: path } = Proxy;
  const address =
    path === ""
      ? socketAddress(Proxy.LocalServiceAddress || "127.0.0.1", port)
      : { pipe: { path } };
  const maxConnections = numberIn(Proxy.Config, "max_inbound_connections") ?? 0;
  return localAddressCluster(name, address, {
    connect_timeout: milliseconds(
      numberIn(Proxy.Config, "local_connect_timeout_ms") || DEFAULT_TIMEOUT_MS,
    ),
    ...(maxConnections === 0
      ? {}
      : { circuit_breakers: { thresholds: [{ max_connections: maxConnections }] } }),
    ...protocolOptions(protocol),
  });
}

/** A cluster with one fixed address. */
export const localAddressCluster = (
  name: string,
  address: Message,
  settings: Message = {},
): TypedMessage =>
  typed(CLUSTER, {
    name,
    type: "STATIC",
    connect_timeout: milliseconds(DEFAULT_TIMEOUT_MS),
    load_assignment: {
      cluster_name: name,
      endpoints: [{ lb_endpoints: [{ endpoint: { address } }] }],
    },
    ...settings,
  });

export const socketAddress = (address: string, port: number): Message => ({
  socket_address: { address, port_value: port },
});

/** Returns the range that contains only this IP address. */
export const addressRange = (address: string): Message => ({
  address_prefix: address,
  prefix_len: ipVersion(address) === 4 ? 32 : 128,
});

/** Returns the settings of a cluster whose instances speak HTTP/2. */
export const protocolOptions = (protocol: string): Message =>
  isHttp2(protocol)
    ? {
        typed_extension_protocol_options: {
          [HTTP_OPTIONS]: typed(HTTP_OPTIONS, {
            explicit_http_config: { http2_protocol_options: {} },
          }),
        },
      }
    : {};

type Config = UpstreamSnapshot["upstream"]["Config"];

/** The key in an upstream's settings for each of Envoy's limits. */
const LIMITS = {
  max_connections: "max_connections",
  max_pending_requests: "max_pending_requests",
  max_requests: "max_concurrent_requests",
} as const;

function circuitBreakers(config: Config): Message {
  const limits = settingsIn(config, "limits");
  const threshold = Object.entries(LIMITS).flatMap(([field, key]) => {
    const value = numberIn(limits, key);
    return value === undefined ? [] : [[field, value]];
  });
  return threshold.length === 0 ? {} : { thresholds: [Object.fromEntries(threshold)] };
}

/**
 * Builds a cluster's outlier detection, with which Envoy excludes failing instances for some time.
 * Envoy's defaults apply to everything that is not set.
 */
function outlierDetection(config: Config): Message {
  const check = settingsIn(config, "passive_health_check");
  // Consul sends zeros for these two if they are not set.
  const interval = durationIn(check, "interval");
  const settings = {
    interval: interval === "0s" ? undefined : interval,
    consecutive_5xx:
      numberIn(check, "consecutive_5xx") ?? (numberIn(check, "max_failures") || undefined),
    consecutive_gateway_failure: numberIn(check, "consecutive_gateway_failure"),
    enforcing_consecutive_gateway_failure: numberIn(check, "enforcing_consecutive_gateway_failure"),
    enforcing_consecutive_5xx: numberIn(check, "enforcing_consecutive_5xx"),
    max_ejection_percent: numberIn(check, "max_ejection_percent"),
    base_ejection_time: durationIn(check, "base_ejection_time"),
  };
  return Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== undefined));
}
