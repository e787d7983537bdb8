/**
 * The services of ingress and terminating gateways. Consul keeps them in a table; here they follow
 * from config entries and the catalog.
 */
import { protocolOf } from "../../mesh/discovery-chain/index.ts";
import { compareKeys } from "../../encoding/go/index.ts";
import { LimitError, LIMITS } from "../../limits/index.ts";
import {
  CONSUL_SERVICE,
  foldCase,
  GatewayService,
  zeroValue,
  type IngressGateway,
  type TerminatingGateway,
} from "../../model/index.ts";
import { indexRow, type IndexView, type ReadView, type ServiceRecord } from "../state/index.ts";

type Gateway = IngressGateway | TerminatingGateway;
type GatewayKind = "ingress-gateway" | "terminating-gateway";

const ALL = "*";
const ZERO = zeroValue(GatewayService);

/** Returns the services of an entry as it names them, wildcards included. */
function declaredServices(entry: Gateway): readonly GatewayService[] {
  const { Kind: GatewayKind, Name, CreateIndex, ModifyIndex } = entry;
  const common = { ...ZERO, Gateway: { Name }, GatewayKind, CreateIndex, ModifyIndex };
  if (!("Listeners" in entry)) {
    return (entry.Services ?? []).map(({ Name: name, CAFile, CertFile, KeyFile, SNI }) => ({
      ...common,
      CAFile,
      CertFile,
      KeyFile,
      SNI,
      Service: { Name: name },
    }));
  }
  return (entry.Listeners ?? []).flatMap(({ Port, Protocol, Services }) =>
    (Services ?? []).map(({ Name: name, Hosts }) => ({
      ...common,
      Service: { Name: name },
      Port,
      Protocol,
      Hosts,
    })),
  );
}

const isDestination = (view: ReadView, name: string): boolean =>
  Boolean(view.configEntries.find("service-defaults", name)?.Destination);

/** Returns the names of the `service-defaults` that describe addresses outside of the catalog. */
export const destinationNames = (view: ReadView): readonly string[] =>
  view.configEntries
    .list("service-defaults")
    .flatMap(({ Name, Destination }) => (Destination === null ? [] : [Name]));

/**
 * Whether the wildcard of a gateway covers a service. For an ingress gateway, it covers the
 * services in the mesh that have the listener's protocol. For a terminating gateway, it covers
 * destinations, and services with an instance that is not mesh-native.
 */
function isCovered(view: ReadView, wildcard: GatewayService, name: string): boolean {
  if (name === CONSUL_SERVICE) return false;
  if (wildcard.GatewayKind === "ingress-gateway") {
    const isInMesh = view.meshInstances(name).length > 0;
    return isInMesh && protocolOf(view.configEntries.find, name) === wildcard.Protocol;
  }
  const typical = view.registrations(name).filter(({ Service }) => Service.Kind === "");
  return typical.some(({ Service }) => !Service.Connect.Native) || isDestination(view, name);
}

/**
 * Adds `ServiceKind` to a service of a terminating gateway. Consul also sets the kind `service` for
 * other gateways and for wildcards, but only if the service registers after the entry was written.
 */
function withServiceKind(view: ReadView, one: GatewayService): GatewayService {
  if (one.GatewayKind !== "terminating-gateway") return one;
  const { Name } = one.Service;
  if (view.registrations(Name).length > 0) {
    return one.FromWildcard ? one : { ...one, ServiceKind: "service" };
  }
  return isDestination(view, Name) ? { ...one, ServiceKind: "destination" } : one;
}

/**
 * Returns a function that calls `compute` only once for each gateway kind and protocol, because
 * thousands of listeners can have a wildcard.
 */
function oncePerProtocol<T>(compute: (wildcard: GatewayService) => T): typeof compute {
  const results = new Map<string, T>();
  return (wildcard) => {
    const key = `${wildcard.GatewayKind} ${wildcard.Protocol}`;
    const result = results.get(key) ?? compute(wildcard);
    results.set(key, result);
    return result;
  };
}

/** Returns the services of an ingress or terminating gateway, sorted by name and port. */
export function servicesOfGateway(view: ReadView, gateway: string): readonly GatewayService[] {
  const { find } = view.configEntries;
  const entries = [find("ingress-gateway", gateway), find("terminating-gateway", gateway)];
  const declared = entries.flatMap((entry) => (entry === undefined ? [] : declaredServices(entry)));
  const keyOf = (name: string, port: number): string => `${port} ${foldCase(name)}`;
  const named = new Set(declared.map(({ Service, Port }) => keyOf(Service.Name, Port)));
  const coveredBy = oncePerProtocol((wildcard) => {
    const ofProxies = view
      .allMeshInstances()
      .map(({ Service }) => Service.Proxy.DestinationServiceName || Service.Service);
    const names = [...new Set([...view.serviceNames(), ...ofProxies, ...destinationNames(view)])];
    // All spellings of a name have the same instances, so test each name only once, in folded case.
    const folded = new Set(names.map(foldCase));
    const covered = new Set([...folded].filter((name) => isCovered(view, wildcard, name)));
    return names.filter((name) => covered.has(foldCase(name)));
  });
  const expand = (one: GatewayService): readonly GatewayService[] =>
    one.Service.Name !== ALL
      ? [one]
      : coveredBy(one)
          .filter((name) => !named.has(keyOf(name, one.Port)))
          .map((Name) => ({ ...one, Service: { Name }, FromWildcard: true }));
  const services: GatewayService[] = [];
  for (const one of declared) {
    for (const service of expand(one)) services.push(withServiceKind(view, service));
    // Each wildcard repeats the whole catalog, so the result must be limited.
    if (services.length > LIMITS.repeated_mesh_records.value) {
      const text = "the gateway has too many services: use wildcards on fewer listeners";
      throw new LimitError("repeated_mesh_records", text);
    }
  }
  return services.toSorted(
    (a, b) => compareKeys(a.Service.Name, b.Service.Name) || a.Port - b.Port,
  );
}

/** Returns the instances of the gateways that lead to a service. */
export function gatewaysOf(view: ReadView, kind: GatewayKind, service: string): ServiceRecord[] {
  const coversService = oncePerProtocol((wildcard) => isCovered(view, wildcard, service));
  const folded = foldCase(service);
  const leadsToService = (one: GatewayService): boolean =>
    one.Service.Name === ALL ? coversService(one) : foldCase(one.Service.Name) === folded;
  return view.configEntries
    .gatewaysFor(kind, service)
    .filter((entry) => declaredServices(entry).some(leadsToService))
    .flatMap(({ Name }) => view.instances(Name).filter(({ Service }) => Service.Kind === kind));
}

/**
 * Returns everything through which the mesh reaches a service: its proxies, native instances and
 * terminating gateways.
 */
export function connectInstances(view: ReadView, service: string): ServiceRecord[] {
  const instances = view.meshInstances(service);
  for (const name of namesOf(instances)) view.dependOnService(name);
  return [...instances, ...gatewaysOf(view, "terminating-gateway", service)];
}

/** Returns the distinct names under which instances are registered. */
export const namesOf = (instances: readonly ServiceRecord[]): readonly string[] => [
  ...new Set(instances.map(({ Service }) => Service.Service)),
];

/**
 * Returns the index of a result that follows from config entries and these rows. It is empty until
 * the first entry of a gateway.
 */
export const gatewayIndex = (indexes: IndexView, ...rows: readonly string[]): number =>
  indexes.index(indexRow.gatewayServices) === 0
    ? 0
    : indexes.index(indexRow.gatewayServices, indexRow.configEntries, ...rows);

/**
 * Returns the index of a result that follows from `connectInstances` and their nodes. It covers the
 * config entries, because they decide which destinations the wildcard of a gateway covers.
 */
export const connectIndex = (indexes: IndexView): number =>
  Math.max(indexes.index(indexRow.nodes, indexRow.services), gatewayIndex(indexes));
