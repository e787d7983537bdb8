/** Collects the settings of a service's proxies from config entries (Consul: agent/configentry/resolve.go). */
import { refused } from "../../errors/index.ts";
import {
  foldCase,
  formatDuration,
  type IngressLimits,
  type NodeService,
  type ServiceConfig,
  type TransparentSettings,
  type UpstreamConfig,
} from "../../model/index.ts";
import { GLOBAL, type FindEntry } from "../discovery-chain/index.ts";

interface ServiceConfigRequest {
  readonly service: string;
  readonly upstreams: readonly string[];
  /** How the registration of the proxy reaches other datacenters; empty if it does not say so. */
  readonly meshGatewayMode: string;
}

/** Returns the request for the settings of a sidecar or gateway. Those of a sidecar belong to the service behind it. */
export const serviceConfigRequest = ({
  Kind,
  Service,
  Proxy,
}: NodeService): ServiceConfigRequest => ({
  service: Kind === "connect-proxy" ? Proxy.DestinationServiceName : Service,
  upstreams: (Proxy.Upstreams ?? []).filter(isService).map((upstream) => upstream.DestinationName),
  meshGatewayMode: Proxy.MeshGateway.Mode,
});

type Upstream = NonNullable<NodeService["Proxy"]["Upstreams"]>[number];
/** Whether the upstream is a service, and not a prepared query. */
export const isService = ({ DestinationType }: Upstream): boolean =>
  DestinationType === "" || DestinationType === "service";

/** `UpstreamConfigs` has the upstreams for which there are settings. */
export function resolveServiceConfig(
  find: FindEntry,
  { service, upstreams, meshGatewayMode }: ServiceConfigRequest,
): ServiceConfig {
  const global = find("proxy-defaults", GLOBAL);
  const own = find("service-defaults", service);
  const protocol: unknown = global?.Config?.["protocol"];
  // Each upstream repeats the protocol, and the limit below counts only texts.
  const globalProtocol = typeof protocol === "string" ? protocol : "";
  const { Defaults = null, Overrides = null } = own?.UpstreamConfig ?? {};
  const overrides = Overrides === null ? undefined : overridesByName(Overrides);
  let length = 0;
  const upstreamConfigs = upstreams.map((name) => {
    const override = overrides?.get(foldCase(name));
    const settings = {
      ...withoutZeros({ protocol: find("service-defaults", name)?.Protocol || globalProtocol }),
      ...(Defaults === null ? {} : upstreamSettings(Defaults)),
      ...withoutZeros({ mesh_gateway: meshGatewayMode && { Mode: meshGatewayMode } }),
      ...(override === undefined ? {} : upstreamSettings(override)),
    };
    length += textLength(settings);
    if (length > SETTINGS_MAX_CHARS) {
      throw refused(
        `the settings of the upstreams have more than ${SETTINGS_MAX_CHARS} characters`,
      );
    }
    return [name, settings] as const;
  });
  const ofService = withoutZeros({
    protocol: own?.Protocol,
    max_inbound_connections: own?.MaxInboundConnections,
    local_connect_timeout_ms: own?.LocalConnectTimeoutMs,
    local_request_timeout_ms: own?.LocalRequestTimeoutMs,
    balance_inbound_connections: own?.BalanceInboundConnections,
  });
  // `expandedSize` counts empty values only in objects without a prototype.
  const ProxyConfig = { __proto__: null, ...global?.Config, ...ofService };
  return {
    ProxyConfig: Object.keys(ProxyConfig).length === 0 ? null : ProxyConfig,
    AccessLogs: global?.AccessLogs ?? null,
    EnvoyExtensions: null,
    Mode: own?.Mode || (global?.Mode ?? ""),
    TransparentProxy: mergeTransparent(
      own?.TransparentProxy ?? null,
      global?.TransparentProxy ?? null,
    ),
    MeshGateway: { Mode: own?.MeshGateway.Mode || (global?.MeshGateway.Mode ?? "") },
    Expose: {
      Checks: (own?.Expose.Checks ?? false) || (global?.Expose.Checks ?? false),
      Paths: own?.Expose.Paths?.length ? own.Expose.Paths : (global?.Expose.Paths ?? null),
    },
    UpstreamConfigs: Object.fromEntries(
      upstreamConfigs.filter(([, settings]) => Object.keys(settings).length > 0),
    ),
    UpstreamIDConfigs: null,
  };
}

/** Returns null if neither has a setting. */
export function mergeTransparent(
  own: TransparentSettings | null,
  defaults: TransparentSettings | null,
): TransparentSettings | null {
  const OutboundListenerPort = own?.OutboundListenerPort || (defaults?.OutboundListenerPort ?? 0);
  const DialedDirectly = own?.DialedDirectly === true || defaults?.DialedDirectly === true;
  return OutboundListenerPort === 0 && !DialedDirectly
    ? null
    : { OutboundListenerPort, DialedDirectly };
}

type Settings = Readonly<Record<string, unknown>>;

const knownOverrides = new WeakMap<object, unknown>();

/** Of several with the same name, the first one applies. Cached, since thousands of proxies can share thousands of overrides. */
function overridesByName<C extends { readonly Name: string }>(
  overrides: readonly C[],
): ReadonlyMap<string, C> {
  const known = knownOverrides.get(overrides) as ReadonlyMap<string, C> | undefined;
  if (known !== undefined) return known;
  const byName = new Map(overrides.toReversed().map((config) => [foldCase(config.Name), config]));
  knownOverrides.set(overrides, byName);
  return byName;
}

/** Each upstream repeats the defaults of the service, which can contain long messages for Envoy. Each proxy writes the result to the catalog. */
const SETTINGS_MAX_CHARS = 2 * 1024 * 1024;

function textLength(value: unknown): number {
  if (typeof value === "string") return value.length;
  const parts: readonly unknown[] = Object.values(value ?? {});
  return parts.reduce<number>((sum, part) => sum + textLength(part), 0);
}

/** Without Go's zero values, which would replace the settings of other entries. */
const withoutZeros = (settings: Settings): Settings =>
  Object.fromEntries(Object.entries(settings).filter(([, value]) => Boolean(value)));

/** Explicit zeros are limits, so that only null is left out. */
const withoutNulls = (settings: Settings): Settings =>
  Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== null));

/** Returns the settings with the names that registrations have for them. */
function upstreamSettings(config: UpstreamConfig): Settings {
  const { MeshGateway } = config;
  return withoutZeros({
    protocol: config.Protocol,
    connect_timeout_ms: config.ConnectTimeoutMs,
    mesh_gateway: MeshGateway.Mode && { Mode: MeshGateway.Mode },
    balance_outbound_connections: config.BalanceOutboundConnections,
    envoy_listener_json: config.EnvoyListenerJSON,
    envoy_cluster_json: config.EnvoyClusterJSON,
    ...limitSettings(config),
  });
}

/** Returns the settings with which an ingress gateway reaches a service. */
export function ingressSettings(own: IngressLimits, defaults: IngressLimits | null): Settings {
  const limit = (name: Exclude<keyof IngressLimits, "PassiveHealthCheck">): number | null =>
    own[name] || defaults?.[name] || null;
  return limitSettings({
    Limits: {
      MaxConnections: limit("MaxConnections"),
      MaxPendingRequests: limit("MaxPendingRequests"),
      MaxConcurrentRequests: limit("MaxConcurrentRequests"),
    },
    PassiveHealthCheck: own.PassiveHealthCheck ?? defaults?.PassiveHealthCheck ?? null,
  });
}

function limitSettings({
  Limits,
  PassiveHealthCheck: check,
}: Pick<UpstreamConfig, "Limits" | "PassiveHealthCheck">): Settings {
  return withoutZeros({
    limits:
      Limits &&
      withoutNulls({
        max_connections: Limits.MaxConnections,
        max_pending_requests: Limits.MaxPendingRequests,
        max_concurrent_requests: Limits.MaxConcurrentRequests,
      }),
    passive_health_check:
      check &&
      withoutNulls({
        interval: check.Interval === 0 ? null : formatDuration(check.Interval),
        max_failures: check.MaxFailures || null,
        enforcing_consecutive_5xx: check.EnforcingConsecutive5xx,
        max_ejection_percent: check.MaxEjectionPercent,
        base_ejection_time:
          check.BaseEjectionTime === 0 ? null : formatDuration(check.BaseEjectionTime),
      }),
  });
}
