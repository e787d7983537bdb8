/**
 * The settings of a proxy, which its registration with the agent contains (Consul docs: "Built-In
 * Proxy Options").
 */
import type { ValueOf } from "../../api/index.ts";
import { UPSTREAM_CONNECT_TIMEOUT_MS, type UpstreamSettings } from "../../forward/index.ts";
import { unsupportedFieldOf } from "../../model/index.ts";
import type { IpAddress } from "../../platform/index.ts";

export interface ProxySettings {
  /** Name of the service that the proxy represents. */
  readonly service: string;
  /**
   * The settings of the listener for incoming connections. Undefined if the service accepts none
   * through this proxy.
   */
  readonly inbound: InboundSettings | undefined;
  readonly upstreams: readonly UpstreamSettings[];
}

export interface InboundSettings {
  readonly listen: IpAddress;
  /** The address of the service behind the proxy. */
  readonly local: IpAddress;
  readonly connectTimeoutMs: number;
  readonly handshakeTimeoutMs: number;
}

export const DEFAULT_TIMEOUTS = {
  localConnectMs: 1000,
  handshakeMs: 10_000,
} as const;

type Registration = ValueOf<"GET /v1/agent/service/:service">;

/**
 * Extracts the settings of the proxy from its service registration.
 *
 * @throws {Error} if the service is not a proxy, or has an unsupported setting
 */
export function settingsOf({ Kind, Port, Proxy }: Registration): ProxySettings {
  if (Kind !== "connect-proxy" || Proxy === null) throw new Error("service is not a Connect proxy");
  const field = unsupportedFieldOf(Proxy);
  if (field !== undefined) {
    throw new Error(`${field} is not supported: remove it from the registration`);
  }
  if (Proxy.EnvoyExtensions?.length || Proxy.MutualTLSMode === "permissive") {
    throw new Error("EnvoyExtensions and MutualTLSMode permissive need Envoy as the proxy");
  }
  if (Proxy.Upstreams?.some(({ DestinationPeer }) => DestinationPeer !== "")) {
    throw new Error("DestinationPeer is not supported by the built-in proxy: run Envoy instead");
  }
  const config = Proxy.Config ?? {};
  const port = numberOf(config["bind_port"]) ?? Port;
  const localPort = Proxy.LocalServicePort;
  return {
    service: Proxy.DestinationServiceName,
    inbound:
      localPort === 0
        ? undefined
        : {
            listen: { host: textOf(config["bind_address"]) || "0.0.0.0", port },
            local: { host: Proxy.LocalServiceAddress || "127.0.0.1", port: localPort },
            connectTimeoutMs:
              numberOf(config["local_connect_timeout_ms"]) ?? DEFAULT_TIMEOUTS.localConnectMs,
            handshakeTimeoutMs:
              numberOf(config["handshake_timeout_ms"]) ?? DEFAULT_TIMEOUTS.handshakeMs,
          },
    upstreams: (Proxy.Upstreams ?? []).map((upstream) => ({
      kind: upstream.DestinationType === "prepared_query" ? "prepared-query" : "service",
      name: upstream.DestinationName,
      tag: "",
      datacenter: upstream.Datacenter,
      listen: { host: upstream.LocalBindAddress || "127.0.0.1", port: upstream.LocalBindPort },
      connectTimeoutMs:
        numberOf(upstream.Config?.["connect_timeout_ms"]) ?? UPSTREAM_CONNECT_TIMEOUT_MS,
    })),
  };
}

/**
 * Returns a setting as a positive number, or undefined. It accepts strings, because operators also
 * write numbers as text.
 */
function numberOf(value: unknown): number | undefined {
  const number = typeof value === "string" && value !== "" ? Number(value) : value;
  return typeof number === "number" && Number.isFinite(number) && number > 0 ? number : undefined;
}

const textOf = (value: unknown): string => (typeof value === "string" ? value : "");
