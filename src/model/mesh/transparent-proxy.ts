/**
 * Transparent proxies and the virtual IPs at which they reach services (Consul docs: "Transparent
 * Proxy").
 */
import type { NodeService } from "../catalog/catalog.ts";

/**
 * The tagged address of a service's virtual IP. The state store adds it to each instance in the
 * mesh.
 */
export const VIRTUAL_IP_TAG = "consul-virtual";

export const virtualIpOf = ({ TaggedAddresses }: NodeService): string | undefined =>
  TaggedAddresses?.[VIRTUAL_IP_TAG]?.Address;

/** Returns the tagged address in which a terminating gateway has the virtual IP of a service. */
export const gatewayVirtualIpTag = (service: string): string => `${VIRTUAL_IP_TAG}:${service}`;

export const isGatewayVirtualIpTag = (tag: string): boolean => tag.startsWith(`${VIRTUAL_IP_TAG}:`);

/**
 * Returns the virtual IP of a service, from one of its proxies, native instances or terminating
 * gateways.
 */
export const virtualIpFor = (service: string, instance: NodeService): string | undefined =>
  instance.Kind === "terminating-gateway"
    ? instance.TaggedAddresses?.[gatewayVirtualIpTag(service)]?.Address
    : virtualIpOf(instance);

/** Whether the text is an IPv4 address in 240.0.0.0/4. */
export const isVirtualIp = (address: string): boolean =>
  /^2(4\d|5[0-5])(\.\d{1,3}){3}$/.test(address);

export const DEFAULT_OUTBOUND_PORT = 15_001;

/** Returns the port in a free-form setting; 0 if it is invalid. */
export function portOfSetting(value: unknown): number {
  // `Number` throws for a decoded map, which has no prototype.
  const port = typeof value === "object" ? 0 : Number(value);
  return Number.isInteger(port) && port > 0 && port <= 65_535 ? port : 0;
}
