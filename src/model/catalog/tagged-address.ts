/**
 * Selects the address of a node or service to return: its own, or one tagged for a network
 * (`translate_wan_addrs`).
 */
import { parseIp } from "../../encoding/go/index.ts";
import type { Node, NodeService } from "./catalog.ts";

export interface AddressPreference {
  readonly network: "lan" | "wan";
  /** Accepted address families. IPv6 is preferred. */
  readonly ipv4: boolean;
  readonly ipv6: boolean;
}

type FindAddress = (tag: string) => string | undefined;

/** Returns the address that Consul selects. It ignores the `lan` tag. */
function addressByFamily(own: string, find: FindAddress, preference: AddressPreference): string {
  const { network, ipv4, ipv6 } = preference;
  const isWan = network === "wan";
  return (
    (ipv6 && ((isWan && find("wan_ipv6")) || find("lan_ipv6"))) ||
    (ipv4 && ((isWan && find("wan_ipv4")) || find("lan_ipv4"))) ||
    (isWan && find("wan")) ||
    own
  );
}

/**
 * Agents copy the local address into `wan_ipv4` or `wan_ipv6`, where it would hide a WAN address
 * that the user has set. So a WAN address that differs from the local one comes first.
 */
function taggedAddress(own: string, find: FindAddress, preference: AddressPreference): string {
  if (preference.network === "lan") return addressByFamily(own, find, preference);

  const { ipv4, ipv6 } = preference;
  const wan = find("wan");
  const isWanAccepted = (ipv4 && ipv6) || parseIp(wan ?? "")?.length !== (ipv4 ? 16 : 4);
  const candidates = [ipv6 && find("wan_ipv6"), ipv4 && find("wan_ipv4"), isWanAccepted && wan];
  return (
    candidates.find((address) => address && address !== own) ||
    addressByFamily(own, find, preference)
  );
}

/** Whether Consul gives other datacenters a local address instead of the WAN address. */
export function hasHiddenWanAddress({ Address, TaggedAddresses }: Node | NodeService): boolean {
  const tagged = new Map(
    Object.entries<string | { readonly Address: string }>(TaggedAddresses ?? {}),
  );
  const find: FindAddress = (tag) => {
    const value = tagged.get(tag);
    return typeof value === "string" ? value : value?.Address;
  };

  return [true, false].some((ipv6) => {
    const preference = { network: "wan", ipv4: true, ipv6 } as const;
    return taggedAddress(Address, find, preference) !== addressByFamily(Address, find, preference);
  });
}

export function taggedNodeAddress(
  { Address, TaggedAddresses }: Pick<Node, "Address" | "TaggedAddresses">,
  preference: AddressPreference,
): string {
  const tagged = new Map(Object.entries(TaggedAddresses ?? {}));
  return taggedAddress(Address, (tag) => tagged.get(tag), preference);
}

/**
 * Returns the preferred address of a service. An empty result means that the service has the
 * address of its node.
 */
export function taggedServiceAddress(
  { Address, TaggedAddresses }: Pick<NodeService, "Address" | "TaggedAddresses">,
  preference: AddressPreference,
): string {
  const tagged = new Map(Object.entries(TaggedAddresses ?? {}));
  return taggedAddress(Address, (tag) => tagged.get(tag)?.Address, preference);
}

/** Returns the port of the `wan` address if it has one, or the service's port. */
export function wanPort({
  Port,
  TaggedAddresses,
}: Pick<NodeService, "Port" | "TaggedAddresses">): number {
  const port = new Map(Object.entries(TaggedAddresses ?? {})).get("wan")?.Port ?? 0;
  return port > 0 ? port : Port;
}
