/**
 * Selects the address of a node or service to return: its own, or one tagged for a network
 * (`translate_wan_addrs`).
 */
import type { Node, NodeService } from "./catalog.ts";

export interface AddressPreference {
  readonly network: "lan" | "wan";
  /** Accepted address families. IPv6 is preferred. */
  readonly ipv4: boolean;
  readonly ipv6: boolean;
}

type FindAddress = (tag: string) => string | undefined;

function taggedAddress(own: string, find: FindAddress, preference: AddressPreference): string {
  const { network, ipv4, ipv6 } = preference;
  return (
    (ipv6 && find(`${network}_ipv6`)) ||
    (ipv4 && find(`${network}_ipv4`)) ||
    // Consul ignores the tag `lan`.
    (network === "wan" && find("wan")) ||
    own
  );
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
