/** Destinations of requests in a discovery chain, their IDs, and how resolvers change them. */
import {
  duration,
  MeshGatewayConfig,
  struct,
  structHash,
  text,
  type DiscoveryTarget,
  type ServiceResolver,
} from "../../model/index.ts";

export const DEFAULT_SCOPE = "default";

/** Names instances of a service, in a datacenter or in a peer. */
export type Destination = Pick<
  DiscoveryTarget,
  "Service" | "ServiceSubset" | "Namespace" | "Partition" | "Datacenter" | "Peer"
>;

const joinParts = (...parts: readonly string[]): string =>
  parts.filter((part) => part !== "").join(".");

/** Returns the ID of a destination's target. Empty parts are omitted. */
export const targetId = ({
  Service,
  ServiceSubset,
  Namespace,
  Partition,
  Datacenter,
  Peer,
}: Destination): string =>
  Peer === ""
    ? joinParts(ServiceSubset, Service, Namespace, Partition, Datacenter)
    : joinParts(Service, Namespace, Partition, "external", Peer);

/** Returns the name that TLS connections request; "" for a peer, which sends its own. */
export function sniOf(destination: Destination, trustDomain: string): string {
  if (destination.Peer !== "") return "";
  return ["", DEFAULT_SCOPE].includes(destination.Partition)
    ? `${targetId({ ...destination, Partition: "" })}.internal.${trustDomain}`
    : `${targetId(destination)}.internal-v1.${trustDomain}`;
}

/**
 * Returns a destination with the fields of a redirect or failover. Another service has other
 * subsets, and the peer is not inherited.
 *
 * @param datacenter that of the chain
 */
export function redirect(
  from: Destination,
  to: Partial<Destination>,
  datacenter: string,
): Destination {
  const Service = to.Service || from.Service;
  const Peer = to.Peer ?? "";
  return {
    Service,
    ServiceSubset: to.ServiceSubset || (Service === from.Service ? from.ServiceSubset : ""),
    Namespace: to.Namespace || (Peer === "" ? from.Namespace : DEFAULT_SCOPE),
    Partition: to.Partition || from.Partition,
    Datacenter: Peer === "" ? to.Datacenter || from.Datacenter || datacenter : "",
    Peer,
  };
}

/** Returns the same destination if the entry neither redirects it nor has a default subset. */
export function nextDestination(
  from: Destination,
  entry: ServiceResolver | undefined,
  datacenter: string,
): Destination {
  if (entry === undefined) return from;
  const redirected = entry.Redirect === null ? from : redirect(from, entry.Redirect, datacenter);
  if (targetId(redirected) !== targetId(from)) return redirected;
  if (from.ServiceSubset !== "" || entry.DefaultSubset === "") return from;
  return redirect(from, { ServiceSubset: entry.DefaultSubset }, datacenter);
}

/** Settings of a proxy that replace those of config entries in its discovery chains. */
export interface ChainOverrides {
  readonly protocol?: string;
  /** The connect timeout that replaces those of the config entries, in nanoseconds. */
  readonly connectTimeout?: number;
  readonly meshGatewayMode?: string;
}

const Customization = struct("", {
  OverrideMeshGateway: MeshGatewayConfig,
  OverrideProtocol: text(),
  OverrideConnectTimeout: duration(),
});

/**
 * Returns eight hexadecimal digits, or "" without overrides. Names of clusters in Envoy begin with
 * it, so that chains of one service with different overrides do not share them.
 */
export function customizationHash(overrides: ChainOverrides): string {
  const { protocol = "", connectTimeout = 0, meshGatewayMode = "" } = overrides;
  if (protocol === "" && connectTimeout === 0 && meshGatewayMode === "") return "";
  const hash = structHash(Customization, {
    OverrideMeshGateway: { Mode: meshGatewayMode },
    OverrideProtocol: protocol,
    OverrideConnectTimeout: connectTimeout,
  });
  return hash.toString(16).slice(0, 8);
}
