/**
 * The services that the entry `exported-services` exports to peers (Consul:
 * agent/consul/state/peering.go).
 */
import { compileDiscoveryChain, relatedServices } from "../../mesh/discovery-chain/index.ts";
import { compareKeys } from "../../encoding/go/index.ts";
import {
  CONNECT_NATIVE,
  CONSUL_SERVICE,
  foldCase,
  isActivePeering,
  type DiscoveryChain,
  type Peering,
} from "../../model/index.ts";
import { indexRow, type IndexView, type ReadView } from "../state/index.ts";
import { servicesOfGateway } from "./gateway-services.ts";

const ALL = "*";

export interface Exports {
  /** The services whose instances the peer gets, sorted. */
  readonly services: readonly string[];
  /**
   * The services that the peer reaches through mesh gateways, sorted by name. A wildcard also
   * covers those with only config entries.
   */
  readonly chains: readonly DiscoveryChain[];
}

/** Returns the names that the entry has for each peer, also the wildcard. */
function namesByPeer(view: ReadView): ReadonlyMap<string, ReadonlySet<string>> {
  const names = new Map<string, Set<string>>();
  const services = view.configEntries.find("exported-services", "default")?.Services ?? [];
  for (const { Name, Consumers } of services) {
    for (const { Peer } of Consumers ?? []) {
      if (Peer !== "") names.set(Peer, (names.get(Peer) ?? new Set<string>()).add(Name));
    }
  }
  return names;
}

const isExportable = (name: string): boolean => name !== ALL && foldCase(name) !== CONSUL_SERVICE;
const sortedExportable = (names: Iterable<string>): readonly string[] =>
  [...new Set(names)].filter(isExportable).toSorted(compareKeys);

const expand = (view: ReadView, names: ReadonlySet<string>): readonly string[] =>
  sortedExportable(
    names.has(ALL)
      ? [...names, ...view.serviceNames(""), ...view.serviceNames(CONNECT_NATIVE)]
      : names,
  );

const chainNames = ({ configEntries }: ReadView): readonly string[] =>
  (["service-router", "service-splitter", "service-resolver"] as const).flatMap((kind) =>
    configEntries.list(kind).map(({ Name }) => Name),
  );

const compileChain = (view: ReadView, service: string, datacenter: string): DiscoveryChain =>
  compileDiscoveryChain({ service, datacenter, trustDomain: "" }, view.configEntries.find);

const leadsTo = ({ Targets }: DiscoveryChain, service: string): boolean =>
  Object.values(Targets ?? {}).some(({ Service }) => Service === service);

/**
 * Returns the services and the discovery chains that are exported to a peer. The targets of the
 * chains have no trust domain in their names.
 */
export function exportsOf(view: ReadView, peer: string, datacenter: string): Exports {
  const names = namesByPeer(view).get(peer);
  if (names === undefined) return { services: [], chains: [] };
  const services = expand(view, names);
  const withChain = chainNames(view);
  const ofProxies = services
    .flatMap((name) => view.meshInstances(name))
    .map(({ Service }) => Service.Proxy.DestinationServiceName || Service.Service);
  const ofGateways = view.configEntries
    .list("terminating-gateway")
    .flatMap(({ Name }) => servicesOfGateway(view, Name))
    .flatMap(({ GatewayKind, Service }) =>
      GatewayKind === "terminating-gateway" ? [Service.Name] : [],
    );
  const inMesh = new Set([...withChain, ...ofProxies, ...ofGateways]);
  const chains = sortedExportable(names.has(ALL) ? [...services, ...withChain] : services)
    .filter((name) => inMesh.has(name))
    .map((name) => compileChain(view, name, datacenter))
    .filter((chain) => !leadsTo(chain, CONSUL_SERVICE));
  return { services, chains };
}

/** Returns the peers of each exported service, both sorted by name. A peer needs no peering. */
export function consumersByService(view: ReadView): readonly (readonly [string, string[]])[] {
  const peers = new Map<string, string[]>();
  const sorted = [...namesByPeer(view)].toSorted(([a], [b]) => compareKeys(a, b));
  for (const [peer, names] of sorted) {
    for (const name of expand(view, names)) peers.set(name, [...(peers.get(name) ?? []), peer]);
  }
  return [...peers].toSorted(([a], [b]) => compareKeys(a, b));
}

/**
 * Returns the active peerings whose requests can reach a service, also through the chain of another
 * one.
 */
export function peeringsOf(view: ReadView, service: string, datacenter: string): Peering[] {
  const exported = namesByPeer(view);
  if (exported.size === 0) return [];
  const sources = [...new Set([service, ...chainNames(view)])].filter(
    (name) =>
      isExportable(name) &&
      relatedServices(view.configEntries.find, name).has(service) &&
      leadsTo(compileChain(view, name, datacenter), service),
  );
  return view.peerings.all().filter((peering) => {
    const names = exported.get(peering.Name);
    return isActivePeering(peering) && sources.some((name) => names?.has(ALL) || names?.has(name));
  });
}

export const exportsIndex = (indexes: IndexView): number =>
  indexes.index(
    indexRow.configEntries,
    indexRow.services,
    indexRow.peerings,
    indexRow.gatewayServices,
  );
