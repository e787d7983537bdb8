/**
 * Assigns each service of the mesh a virtual IP in 240.0.0.0/4.
 *
 * Consul counts them in a table of its own, which servers of Consul 1.8 cannot replicate. Here, the leader writes the address into
 * each registration, and the catalog is the only record of it. The address follows from a hash of the name, so that concurrent
 * registrations agree, and a service gets it again after all its instances were gone. If another service has it, the next hash applies.
 */
import {
  blake2b256,
  foldCase,
  isVirtualIp,
  VIRTUAL_IP_TAG,
  virtualIpOf,
  type Command,
  type NodeService,
} from "../../model/index.ts";
import type { ReadView, Store } from "../state/index.ts";

const ATTEMPTS_MAX = 64;

/** Returns the folded name of the service that an instance serves in the mesh; undefined if it serves none. */
function meshNameOf({ Kind, Service, Connect, Proxy }: NodeService): string | undefined {
  if (Connect.Native) return foldCase(Service);
  return Kind === "connect-proxy" ? foldCase(Proxy.DestinationServiceName) : undefined;
}

/** Returns an instance with the virtual IP of its service. Replaces one that the caller has set: it could be that of another service. */
export function withVirtualIp(store: Pick<Store, "view">, service: NodeService): NodeService {
  const name = meshNameOf(service);
  if (name === undefined) return service;
  const view = store.view();
  const { [VIRTUAL_IP_TAG]: _given, ...others } = service.TaggedAddresses ?? {};
  for (const Address of candidates(view, name)) {
    const isTaken = view
      .instancesAt(Address)
      .some(
        ({ Service }) => virtualIpOf(Service) === Address && (meshNameOf(Service) ?? name) !== name,
      );
    if (isTaken) continue;
    return {
      ...service,
      TaggedAddresses: { ...others, [VIRTUAL_IP_TAG]: { Address, Port: service.Port } },
    };
  }
  return { ...service, TaggedAddresses: others };
}

function* candidates(view: ReadView, name: string): Generator<string> {
  const current = view
    .meshInstances(name)
    .map(({ Service }) => virtualIpOf(Service) ?? "")
    .find(isVirtualIp);
  if (current !== undefined) yield current;
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const [a = 0, b = 0, c = 0, d = 0] = blake2b256(new TextEncoder().encode(`${attempt} ${name}`));
    // Some programs refuse addresses that end with 0 or 255.
    yield [0xf0 | a, b, c, 1 + (d % 254)].join(".");
  }
}

/** Returns commands that add the virtual IPs that are missing, because Consul has written the instances. Apply each before the next. */
export function* missingVirtualIps(
  store: Pick<Store, "view">,
  Datacenter: string,
): Generator<Command> {
  for (const { Node, Service: given } of store.view().services()) {
    if (meshNameOf(given) === undefined || virtualIpOf(given) !== undefined) continue;
    const Service = { Verb: "cas", Node, Service: withVirtualIp(store, given) } as const;
    const op = { KV: null, Node: null, Service, Check: null, Intention: null };
    yield { type: "Txn", body: { Datacenter, Ops: [op] } };
  }
}
