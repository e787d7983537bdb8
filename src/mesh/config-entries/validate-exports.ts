/**
 * The rules for `exported-services`, and those of Consul's state machine for the discovery chains
 * of the services that it exports.
 */
import { messageOf, refused } from "../../errors/index.ts";
import { LimitError } from "../../limits/index.ts";
import { oncePer, type ConfigEntryOf, type DiscoveryChain } from "../../model/index.ts";
import { isHttpLike, relatedServices, type FindEntry } from "../discovery-chain/index.ts";
import {
  CHAIN_KINDS,
  chainEntries,
  compileLikeConsul,
  type ConfigEntries,
  type ConfigEntryChange,
} from "./entry-change.ts";

type Exports = ConfigEntryOf<"exported-services">;

export const normalizeExportedServices = (entry: Exports): Exports => ({
  ...entry,
  Services:
    entry.Services &&
    entry.Services.map((one) =>
      ["default", "*"].includes(one.Namespace) ? { ...one, Namespace: "" } : one,
    ),
});

/** Returns Consul's text for the first error of the entry itself. */
export function validateExportedServices({ Name, Services }: Exports): string | undefined {
  if (Name !== "default") return 'exported-services Name must be "default"';
  for (const [i, service] of (Services ?? []).entries()) {
    const consumers = service.Consumers ?? [];
    for (const [j, consumer] of consumers.entries()) {
      const fault = faultOfConsumer(consumer);
      if (fault !== undefined) return `Services[${i}].Consumers[${j}]: ${fault}`;
    }
    if (service.Name === "") return `Services[${i}]: service name cannot be empty`;
    if (consumers.length === 0) return `Services[${i}]: must have at least one consumer`;
  }
  return undefined;
}

function faultOfConsumer(
  consumer: Readonly<Record<"Peer" | "Partition" | "SamenessGroup", string>>,
): string | undefined {
  const { Peer, Partition, SamenessGroup } = consumer;
  if (SamenessGroup !== "") return "sameness-groups are an enterprise-only feature";
  if (Peer !== "" && Partition !== "") {
    return "must define at most one of Peer, Partition, or SamenessGroup";
  }
  if (Partition === "*") return "exporting to all partitions (wildcard) is not supported";
  return Peer === "*" ? "exporting to all peers (wildcard) is not supported" : undefined;
}

const exportedNames = (entry: Exports | undefined): readonly string[] =>
  (entry?.Services ?? [])
    .filter(({ Consumers }) => Consumers?.some(({ Peer }) => Peer !== ""))
    .map(({ Name }) => Name);
const exportedSetOf = oncePer((entry: Exports) => new Set(exportedNames(entry)));

/**
 * Returns a function that reports whether a service is exported after the change. `*` exports those
 * that have a chain.
 */
export function exportTest(
  { find }: ConfigEntries,
  { name, next }: ConfigEntryChange,
): (service: string) => boolean {
  const exports = find("exported-services", "default");
  if (exports === undefined) return () => false;
  const names = exportedSetOf(exports);
  // Consul treats the changed entry as an entry of a discovery chain, whatever its kind.
  const hasChain = (service: string): boolean =>
    service === name
      ? next !== undefined
      : CHAIN_KINDS.some((kind) => find(kind, service)?.Name === service);
  return (service) =>
    (service !== "*" && names.has(service)) || (names.has("*") && hasChain(service));
}

/** Validates a change of `exported-services`. */
export function* requireValidExports(
  entries: ConfigEntries,
  { next }: ConfigEntryChange,
): Generator<void> {
  const names = new Set(exportedNames(next as Exports | undefined));
  if (names.delete("*")) for (const { Name } of chainEntries(entries)) names.add(Name);
  for (const service of [...names].toSorted()) {
    requireExportable(entries.find, service);
    yield;
  }
}

/**
 * Refuses to export a service whose resolvers lead out of this datacenter, because the requests of
 * a peer must stay in it.
 */
export function requireExportable(find: FindEntry, service: string): void {
  for (const name of relatedServices(find, service)) {
    const { Redirect, Failover } = find("service-resolver", name) ?? {};
    const hasRemoteFailover = Object.values(Failover ?? {}).some(
      ({ Datacenters, Targets }) =>
        Datacenters?.length || Targets?.some(({ Datacenter }) => Datacenter !== ""),
    );
    const fault =
      (Redirect?.Datacenter && "cross-datacenter resolver redirect") ||
      (Redirect?.Peer && "cross-peer resolver redirect") ||
      (hasRemoteFailover && "cross-datacenter failover");
    if (fault) throw refused(`peer exported service "${service}" contains ${fault}`);
  }
}

/**
 * Refuses a change that gives the chain of an exported TCP service new targets, because a peer
 * knows the identities behind such a service.
 *
 * @param find the entries before the change
 */
export function requireSameTargets(find: FindEntry, chain: DiscoveryChain): void {
  const { ServiceName: service, Protocol } = chain;
  if (isHttpLike(Protocol)) return;
  const known = identitiesOf(compileBefore(find, service));
  for (const [identity, id] of identitiesOf(chain)) {
    if (known.has(identity)) continue;
    throw refused(
      `peer exported service "${service}" uses protocol="${Protocol}" and cannot introduce new discovery chain targets like "${id}"`,
    );
  }
}

function compileBefore(find: FindEntry, service: string): DiscoveryChain {
  try {
    return compileLikeConsul(find, service);
  } catch (error) {
    if (error instanceof LimitError) throw error;
    throw refused(`error compiling current discovery chain for "${service}": ${messageOf(error)}`);
  }
}

/** Returns the IDs of the targets that are not for failover, by their identities. */
function identitiesOf({ Nodes, Targets }: DiscoveryChain): ReadonlyMap<string, string> {
  const failovers = new Set(
    Object.values(Nodes ?? {}).flatMap(({ Resolver }) => Resolver?.Failover?.Targets ?? []),
  );
  return new Map(
    Object.values(Targets ?? {})
      .filter(({ ID }) => !failovers.has(ID))
      .map(({ ID, Service, Datacenter, Peer }) => [
        JSON.stringify([Service, Datacenter, Peer]),
        ID,
      ]),
  );
}
