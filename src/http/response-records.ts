/**
 * Catalog records as the HTTP API returns them. Lists that are null in the catalog become `[]`.
 * With `translate_wan_addrs`, records of another datacenter show their WAN addresses (Consul:
 * agent/translate_addr.go). Records that need no change are returned as they are.
 */
import {
  taggedNodeAddress,
  taggedServiceAddress,
  wanPort,
  type AddressPreference,
  type CheckServiceNode,
  type HealthCheck,
  type Node,
  type NodeInfo,
  type NodeService,
  type ServiceNode,
} from "../model/index.ts";
import type { HttpRequest } from "./request.ts";

const EMPTY: readonly never[] = [];
const NO_META: Readonly<Record<string, string>> = {};

export function withNonNullTags(service: NodeService): NodeService {
  return service.Tags === null ? { ...service, Tags: EMPTY } : service;
}
export function checkWithNonNullTags(check: HealthCheck): HealthCheck {
  return check.ServiceTags === null ? { ...check, ServiceTags: EMPTY } : check;
}
export function serviceNodeWithNonNullLists(instance: ServiceNode): ServiceNode {
  const { ServiceTags, ServiceMeta } = instance;
  if (ServiceTags !== null && ServiceMeta !== null) return instance;
  return { ...instance, ServiceTags: ServiceTags ?? EMPTY, ServiceMeta: ServiceMeta ?? NO_META };
}
export function instanceWithNonNullLists(instance: CheckServiceNode): CheckServiceNode {
  const { Node, Service, Checks } = instance;
  return {
    Node,
    Service: withNonNullTags(Service),
    Checks: (Checks ?? EMPTY).map(checkWithNonNullTags),
  };
}
/**
 * Returns a node whose lists of services and checks are empty instead of null.
 *
 * @param node can have null lists if it comes from a Consul server
 */
export function nodeInfoWithNonNullLists(node: NodeInfo): NodeInfo {
  const { Services, Checks } = node;
  if (Services !== null && Checks !== null) return node;
  return { ...node, Services: Services ?? EMPTY, Checks: Checks ?? EMPTY };
}

const WAN: AddressPreference = { network: "wan", ipv4: true, ipv6: true };

/**
 * Applies `translate` to a value from another datacenter if `translate_wan_addrs` is set.
 *
 * @param datacenter of the value; "" for the agent's own
 */
export function translateAddresses<V>(
  { config }: HttpRequest,
  datacenter: string,
  value: V,
  translate: (value: V) => V,
): V {
  const isRemote = datacenter !== "" && datacenter !== config.datacenter;
  return config.translateWanAddrs && isRemote ? translate(value) : value;
}

export function nodeWithWanAddress(node: Node): Node {
  return { ...node, Address: taggedNodeAddress(node, WAN) };
}

export function serviceWithWanAddress(service: NodeService): NodeService {
  return { ...service, Address: taggedServiceAddress(service, WAN), Port: wanPort(service) };
}

export function instanceWithWanAddress(instance: CheckServiceNode): CheckServiceNode {
  const { Node, Service } = instance;
  return { ...instance, Node: nodeWithWanAddress(Node), Service: serviceWithWanAddress(Service) };
}

export function serviceNodeWithWanAddress(instance: ServiceNode): ServiceNode {
  const service = {
    Address: instance.ServiceAddress,
    Port: instance.ServicePort,
    TaggedAddresses: instance.ServiceTaggedAddresses,
  };
  return {
    ...instance,
    Address: taggedNodeAddress(instance, WAN),
    ServiceAddress: taggedServiceAddress(service, WAN),
    ServicePort: wanPort(service),
  };
}
