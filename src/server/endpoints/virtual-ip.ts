/**
 * Assigns each service of the mesh a virtual IP in 240.0.0.0/4.
 *
 * Consul counts them in a table of its own, which servers of Consul 1.8 cannot replicate. Here, the leader writes the address into
 * each registration, and the catalog is the only record of it. The address follows from a hash of the name, so that concurrent
 * registrations agree, and a service gets it again after all its instances were gone. If another service has it, the next hash applies.
 * A terminating gateway has the addresses of its services, with the same tags as in Consul: `consul-virtual:NAME`.
 */
import {
  blake2b256,
  foldCase,
  gatewayVirtualIpTag,
  isGatewayVirtualIpTag,
  isVirtualIp,
  oncePer,
  sameRecord,
  VIRTUAL_IP_TAG,
  virtualIpFor,
  virtualIpOf,
  type Command,
  type NodeService,
  type ServiceAddress,
} from "../../model/index.ts";
import type { ReadView, ServiceRecord, Store } from "../state/index.ts";
import { cacheKeyOf } from "./blocking-query.ts";

const ATTEMPTS_MAX = 64;
/** Each adds about 60 bytes to every instance of the gateway. */
const LINKED_ADDRESSES_MAX = 1000;
const ADDRESSES_PER_KILOBYTE = 4;

/** Returns the folded name of the service that an instance serves in the mesh; undefined if it serves none. */
function meshNameOf({ Kind, Service, Connect, Proxy }: NodeService): string | undefined {
  if (Connect.Native) return foldCase(Service);
  return Kind === "connect-proxy" ? foldCase(Proxy.DestinationServiceName) : undefined;
}

const isGateway = ({ Kind }: NodeService): boolean => Kind === "terminating-gateway";

/** Returns an instance with the virtual IPs of its services. Replaces those that the caller has set: they could belong to other services. */
export function withVirtualIp(store: Pick<Store, "read">, given: NodeService): NodeService {
  const service = isGateway(given) ? withLinkedAddresses(store, given) : given;
  const name = meshNameOf(service);
  if (name === undefined) return service;
  const { [VIRTUAL_IP_TAG]: _given, ...others } = service.TaggedAddresses ?? {};
  // The choice reads all instances of the service, and a transaction can register hundreds more.
  const { Address } = store.read(
    cacheKeyOf("virtual IP", name),
    (view) => ({ Address: chooseAddress(view, name, undefined, new Set()) }),
    () => 1,
  ).value;
  const own = Address === undefined ? {} : { [VIRTUAL_IP_TAG]: { Address, Port: service.Port } };
  return { ...service, TaggedAddresses: { ...others, ...own } };
}

function withLinkedAddresses(store: Pick<Store, "read">, gateway: NodeService): NodeService {
  const { value: linked } = store.read(
    cacheKeyOf("gateway addresses", gateway.Service),
    (view) => linkedAddresses(view, gateway.Service),
    ({ length }) => 1 + length / ADDRESSES_PER_KILOBYTE,
  );
  const given = Object.entries(gateway.TaggedAddresses ?? {});
  const others = given.filter(([tag]) => !isGatewayVirtualIpTag(tag));
  if (linked.length === 0 && others.length === given.length) return gateway;
  return { ...gateway, TaggedAddresses: Object.fromEntries([...others, ...linked]) };
}

/** Returns an address for each service that the entry of a gateway names. A wildcard would copy the whole catalog into the record. */
function linkedAddresses(
  view: ReadView,
  gateway: string,
): ReadonlyArray<[tag: string, ServiceAddress]> {
  const linked = view.configEntries.find("terminating-gateway", gateway)?.Services ?? [];
  const names = new Set(linked.map(({ Name }) => foldCase(Name)).filter((name) => name !== "*"));
  // The instances of a gateway have the same addresses, except while they follow a change: then the newest one has them.
  let newest: NodeService | undefined;
  for (const { Service } of view.instances(gateway)) {
    if (isGateway(Service) && Service.ModifyIndex >= (newest?.ModifyIndex ?? 0)) newest = Service;
  }
  const chosen = new Set<string>();
  return [...names].slice(0, LINKED_ADDRESSES_MAX).flatMap((name) => {
    const Address = chooseAddress(view, name, newest && virtualIpFor(name, newest), chosen);
    if (Address === undefined) return [];
    chosen.add(Address);
    return [[gatewayVirtualIpTag(name), { Address, Port: 0 }]];
  });
}

/**
 * @param assigned the address of the service at another instance of the gateway. It is not compared with the catalog again, which would
 *   take the product of the instances and the services of a gateway.
 * @param reserved addresses of other services that are not in the catalog yet
 */
function chooseAddress(
  view: ReadView,
  name: string,
  assigned: string | undefined,
  reserved: ReadonlySet<string>,
): string | undefined {
  for (const address of candidates(name, view.meshInstances(name), assigned)) {
    const isTaken =
      reserved.has(address) ||
      (address !== assigned &&
        view.instancesAt(address).some(({ Service }) => usesForOther(Service, address, name)));
    if (!isTaken) return address;
  }
  return undefined;
}

/** Returns whether an instance has the address as the virtual IP of a service with another name. */
function usesForOther(instance: NodeService, address: string, name: string): boolean {
  if (virtualIpOf(instance) === address && (meshNameOf(instance) ?? name) !== name) return true;
  if (!isGateway(instance) || virtualIpFor(name, instance) === address) return false;
  return linkedAddressesOf(instance).has(address);
}

/** A gateway can have thousands of tagged addresses, and each operation of a transaction can look for one. */
const linkedAddressesOf = oncePer(({ TaggedAddresses }: NodeService): ReadonlySet<string> => {
  const linked = Object.entries(TaggedAddresses ?? {}).filter(([tag]) =>
    isGatewayVirtualIpTag(tag),
  );
  return new Set(linked.map(([, { Address }]) => Address));
});

function* candidates(
  name: string,
  instances: readonly ServiceRecord[],
  assigned = "",
): Generator<string> {
  const current = [
    ...instances.map(({ Service }) => virtualIpFor(name, Service) ?? ""),
    assigned,
  ].find(isVirtualIp);
  if (current !== undefined) yield current;
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const [a = 0, b = 0, c = 0, d = 0] = blake2b256(new TextEncoder().encode(`${attempt} ${name}`));
    // Some programs refuse addresses that end with 0 or 255.
    yield [0xf0 | a, b, c, 1 + (d % 254)].join(".");
  }
}

/** Returns commands that add the virtual IPs that are missing, because Consul has written the instances. Apply each before the next. */
export function* missingVirtualIps(
  store: Pick<Store, "view" | "read">,
  Datacenter: string,
): Generator<Command> {
  for (const { Node, Service: given } of store.view().allMeshInstances()) {
    if (virtualIpOf(given) !== undefined) continue;
    yield replacement(Datacenter, Node, withVirtualIp(store, given));
  }
}

/**
 * Returns commands that make the addresses of these terminating gateways follow their entries. Apply each before the next.
 * Yields undefined for an instance that is up to date, so that the caller can pause.
 */
export function* outdatedGatewayIps(
  store: Pick<Store, "view" | "read">,
  Datacenter: string,
  gateways: Iterable<string>,
): Generator<Command | undefined> {
  for (const name of gateways) {
    for (const { Node, Service: given } of store.view().instances(name)) {
      const Service = isGateway(given) ? withVirtualIp(store, given) : given;
      yield sameRecord(Service, given) ? undefined : replacement(Datacenter, Node, Service);
    }
  }
}

/** The command has no effect if the instance has changed since it was read. */
function replacement(Datacenter: string, Node: string, instance: NodeService): Command {
  const Service = { Verb: "cas", Node, Service: instance } as const;
  const op = { KV: null, Node: null, Service, Check: null, Intention: null };
  return { type: "Txn", body: { Datacenter, Ops: [op] } };
}
