/**
 * Sidecars: proxies that agents register together with a service (Consul docs: "Register a service
 * sidecar proxy"). An empty `Connect.SidecarService` is enough, since everything else follows from
 * the service.
 */
import { ZERO_PROXY, type ConnectProxyConfig, type NodeService } from "../catalog/catalog.ts";
import { CheckDefinition, type ServiceDefinition } from "../catalog/definitions.ts";
import { SECOND } from "../../encoding/go/index.ts";
import { isBuiltExtension } from "../catalog/proxy-settings.ts";
import { zeroValue } from "../schema/zero-value.ts";

export const sidecarId = (serviceId: string): string => `${serviceId}-sidecar-proxy`;

/**
 * Returns the definition of a service's sidecar; undefined if the service has none.
 *
 * @param assignPort returns the port of a sidecar that has none in its definition
 */
export function sidecarDefinition(
  service: ServiceDefinition,
  assignPort: (id: string) => number = () => 0,
): ServiceDefinition | undefined {
  const sidecar = service.Connect?.SidecarService ?? null;
  if (sidecar === null) return undefined;
  const serviceId = service.ID || service.Name;
  const ID = sidecarId(serviceId);
  const Proxy = proxyOf(sidecar.Proxy ?? ZERO_PROXY, { ...service, ID: serviceId });
  const Port = sidecar.Port > 0 ? sidecar.Port : assignPort(ID);
  const Address = sidecar.Address || service.Address;
  const hasChecks = sidecar.Check !== null || (sidecar.Checks?.length ?? 0) > 0;
  return {
    ...sidecar,
    Kind: "connect-proxy",
    ID,
    Name: sidecar.Name || `${service.Name}-sidecar-proxy`,
    Tags: (sidecar.Tags?.length ?? 0) > 0 ? sidecar.Tags : service.Tags,
    Meta: Object.keys(sidecar.Meta ?? {}).length > 0 ? sidecar.Meta : service.Meta,
    Locality: sidecar.Locality ?? service.Locality,
    Address,
    Port,
    Token: sidecar.Token || service.Token,
    Checks: hasChecks ? sidecar.Checks : defaultSidecarChecks(serviceId, { Address, Port, Proxy }),
    Proxy,
    Connect: sidecar.Connect && { Native: sidecar.Connect.Native, SidecarService: null },
  };
}

const LOOPBACK = "127.0.0.1";

function proxyOf(
  given: ConnectProxyConfig,
  { ID, Name, Port, SocketPath }: Pick<ServiceDefinition, "ID" | "Name" | "Port" | "SocketPath">,
): ConnectProxyConfig {
  const proxy = {
    ...given,
    DestinationServiceName: given.DestinationServiceName || Name,
    DestinationServiceID: given.DestinationServiceID || ID,
  };
  const hasAddress = given.LocalServiceAddress !== "" && given.LocalServicePort > 0;
  if (given.LocalServiceSocketPath !== "" || hasAddress) return proxy;
  if (SocketPath !== "") return { ...proxy, LocalServiceSocketPath: SocketPath };
  return {
    ...proxy,
    LocalServiceAddress: given.LocalServiceAddress || LOOPBACK,
    LocalServicePort: given.LocalServicePort > 0 ? given.LocalServicePort : Port,
  };
}

const NO_CHECK = zeroValue(CheckDefinition);

/** Returns the checks of a sidecar whose definition has none. */
export function defaultSidecarChecks(
  serviceId: string,
  { Address, Port, Proxy }: Pick<NodeService, "Address" | "Port" | "Proxy">,
): readonly CheckDefinition[] {
  const host = Address || Proxy.LocalServiceAddress || LOOPBACK;
  const TCP = host.includes(":") ? `[${host}]:${Port}` : `${host}:${Port}`;
  return [
    { ...NO_CHECK, Name: "Connect Sidecar Listening", TCP, Interval: 10 * SECOND },
    { ...NO_CHECK, Name: `Connect Sidecar Aliasing ${serviceId}`, AliasService: serviceId },
  ];
}

/**
 * Returns a setting of later Consul versions that registrations keep. A proxy without it would
 * reach another service, or skip a filter.
 */
export function unsupportedFieldOf(proxy: {
  readonly EnvoyExtensions: ConnectProxyConfig["EnvoyExtensions"];
  readonly Upstreams:
    | readonly Record<`Destination${"Port" | "Partition" | "Namespace"}`, string>[]
    | null;
}): string | undefined {
  const extension = proxy.EnvoyExtensions?.find(({ Name }) => !isBuiltExtension(Name));
  if (extension !== undefined) return `EnvoyExtensions ${extension.Name}`;
  const isOther = (name: string): boolean => name !== "" && name !== "default";
  for (const upstream of proxy.Upstreams ?? []) {
    if (upstream.DestinationPort !== "") return "DestinationPort";
    if (isOther(upstream.DestinationPartition)) return "DestinationPartition";
    if (isOther(upstream.DestinationNamespace)) return "DestinationNamespace";
  }
  return undefined;
}
