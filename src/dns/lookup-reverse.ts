/**
 * PTR: finds the node, or else the service, with an address, in the agent's datacenter only.
 *
 * Servers can filter services by address, but not nodes, so the list of all nodes is read first, as
 * in Consul.
 */
import { getOrCreate } from "../collections/index.ts";
import type { DnsConfig } from "../config/index.ts";
import { ipText, parseIp, type IpBytes } from "../encoding/go/index.ts";
import type { Delegate } from "../rpc/index.ts";
import { allNodesQuery, instancesAtQuery } from "./catalog-reads.ts";
import type { Name } from "./names.ts";
import { RECORD_TYPES } from "./records.ts";
import { reply, subdomainOf, toAnswer, type Reply, type Zone } from "./reply.ts";

export interface ReverseQuestion {
  /** The IP address in the question's name. Undefined if the name does not contain a valid one. */
  readonly address: IpBytes | undefined;
  readonly name: Name;
  readonly type: number;
}

export class ReverseLookup {
  /** For each list of nodes from the catalog, the node names by their address. */
  readonly #nodes = new WeakMap<object, ReadonlyMap<string, string>>();

  /**
   * Builds the reply with the name of the node or the service that has an address.
   *
   * @returns undefined if the catalog does not contain the address
   */
  async reply(
    delegate: Delegate,
    { address, name, type }: ReverseQuestion,
    zone: Zone,
  ): Promise<Reply | undefined> {
    if (address === undefined) return undefined;
    const { config, domain } = zone;
    const node = await this.#nodeAt(delegate, address, config.dns);
    const label = node ?? (await this.#serviceAt(delegate, address, config.dns));
    if (label === undefined) return undefined;
    const kind = node === undefined ? "service" : "node";
    const target = subdomainOf(domain, label, kind, config.datacenter);
    if (target === undefined) return undefined;
    const authority = type === RECORD_TYPES.SOA.code ? [zone.soa] : [];
    return reply({ answers: [toAnswer({ name, type: "PTR", ttlS: 0, data: target })], authority });
  }

  async #nodeAt(delegate: Delegate, address: IpBytes, dns: DnsConfig): Promise<string | undefined> {
    const { value } = await delegate.call("Catalog.ListNodes", allNodesQuery(dns));
    const names = getOrCreate(this.#nodes, value, () => namesByAddress(value.Nodes));
    return names.get(ipText(address));
  }

  /**
   * Returns the name of a service with this address. It compares text, as Consul does, so it finds
   * only addresses that are registered in Go's notation.
   */
  async #serviceAt(
    delegate: Delegate,
    address: IpBytes,
    dns: DnsConfig,
  ): Promise<string | undefined> {
    const text = ipText(address);
    const { value } = await delegate.call("Catalog.ServiceNodes", instancesAtQuery(dns, text));
    // The result also contains services with a matching tagged address, which must not count.
    return value.ServiceNodes.find(({ ServiceAddress }) => ServiceAddress === text)?.ServiceName;
  }
}

/**
 * Returns the node names by their address in Go's notation. If several nodes have the same address,
 * the first one is used.
 */
function namesByAddress(
  nodes: readonly { readonly Node: string; readonly Address: string }[],
): ReadonlyMap<string, string> {
  const names = new Map<string, string>();
  for (const { Node, Address } of nodes) {
    // Parsing is slow, and only changes IPv6 addresses and numbers with leading zeros.
    const ip = /:|\b0\d/.test(Address) ? parseIp(Address) : undefined;
    const text = ip === undefined ? Address : ipText(ip);
    if (!names.has(text)) names.set(text, Node);
  }
  return names;
}
