/**
 * Validates a change of the config entries against the others: every discovery chain that contains the changed entry must
 * still compile (Consul: agent/consul/state/config_entry.go).
 */
import { refused } from "../../errors/index.ts";
import {
  foldCase,
  type ConfigEntry,
  type ConfigEntryKind,
  type ConfigEntryOf,
  type DiscoveryChain,
  type IngressGateway,
  type ServiceIntentions,
} from "../../model/index.ts";
import {
  compileDiscoveryChain,
  GLOBAL,
  isHttpLike,
  protocolOf,
  type FindEntry,
} from "../discovery-chain/index.ts";

/** The stored entries. */
export interface ConfigEntries {
  readonly find: FindEntry;
  list<K extends ConfigEntryKind>(kind: K): readonly ConfigEntryOf<K>[];
}

/** An entry that is written, or removed if `next` is undefined. */
export interface ConfigEntryChange {
  readonly kind: ConfigEntryKind;
  readonly name: string;
  readonly next: ConfigEntry | undefined;
}

/** The kinds that give a service a discovery chain which differs from the default one. */
const CHAIN_KINDS = ["service-router", "service-splitter", "service-resolver"] as const;
const REFERENCES_PER_STEP = 10_000;

/**
 * A generator that continues after each compiled chain, so that the caller can do other work between them.
 * @throws {RollcallError} `request/refused` with Consul's text
 */
export function* validateConfigEntryChange(
  entries: ConfigEntries,
  change: ConfigEntryChange,
): Generator<void> {
  const changed = withChange(entries, change);
  const { kind, name, next } = change;
  if (next !== undefined) requireOneGatewayKind(entries.find, change);
  if (kind === "terminating-gateway" || kind === "mesh") return;
  if (kind === "service-intentions") {
    if (next !== undefined) requireHttpForPermissions(changed.find, next as ServiceIntentions);
    return;
  }
  if (kind === "ingress-gateway") {
    if (next !== undefined) yield* requireListenerProtocols(changed.find, next as IngressGateway);
    return;
  }
  const isGlobal = name === GLOBAL && kind === "proxy-defaults";
  const affected = yield* affectedServices(changed, isGlobal, name);
  for (const service of affected) {
    compileChain(changed.find, service);
    yield;
  }
  const folded = new Set([...affected].map((service) => foldCase(service)));
  const isAffected = (service: string): boolean => isGlobal || folded.has(foldCase(service));
  for (const gateway of changed.list("ingress-gateway")) {
    yield* requireListenerProtocols(changed.find, gateway, isAffected);
  }
  for (const intentions of changed.list("service-intentions")) {
    requireHttpForPermissions(changed.find, intentions);
  }
}

/** A server of Consul would refuse the log entry, and differ from the others afterwards. */
function requireOneGatewayKind(find: FindEntry, { kind, name }: ConfigEntryChange): void {
  if (kind !== "ingress-gateway" && kind !== "terminating-gateway") return;
  const other = kind === "ingress-gateway" ? "terminating-gateway" : "ingress-gateway";
  if (find(other, name) === undefined) return;
  throw refused(
    `cannot create a "${kind}" config entry with name "${name}", a "${other}" config entry with that name already exists`,
  );
}

/** The names of datacenters do not decide whether a chain is valid. */
const compileChain = (find: FindEntry, service: string): DiscoveryChain =>
  compileDiscoveryChain(
    { service, datacenter: "dc1", proxyDatacenter: "dc1", trustDomain: "" },
    find,
  );

/** Proxies can apply permissions only to HTTP requests. */
export function requireHttpForPermissions(
  find: FindEntry,
  { Name, Sources }: ServiceIntentions,
): void {
  if (!(Sources ?? []).some(({ Permissions }) => Permissions?.length)) return;
  const protocol = protocolOf(find, Name);
  if (isHttpLike(protocol)) return;
  throw refused(
    `service "${Name}" has protocol "${protocol}", which is incompatible with L7 intentions permissions`,
  );
}

function withChange(
  entries: ConfigEntries,
  { kind: changedKind, name: changedName, next }: ConfigEntryChange,
): ConfigEntries {
  const folded = foldCase(changedName);
  const isChanged = (kind: string, name: string): boolean =>
    kind === changedKind && foldCase(name) === folded;
  return {
    find: <K extends ConfigEntryKind>(kind: K, name: string) =>
      isChanged(kind, name) ? (next as ConfigEntryOf<K> | undefined) : entries.find(kind, name),
    list: <K extends ConfigEntryKind>(kind: K) => [
      ...entries.list(kind).filter(({ Name }) => !isChanged(kind, Name)),
      ...(next !== undefined && kind === changedKind ? [next as ConfigEntryOf<K>] : []),
    ],
  };
}

/** Returns the services whose chains can contain the changed service; the changed one first. */
function* affectedServices(
  entries: ConfigEntries,
  isGlobal: boolean,
  changed: string,
): Generator<void, ReadonlySet<string>> {
  const chains = CHAIN_KINDS.flatMap((kind): readonly ConfigEntry[] => entries.list(kind));
  const names = new Set(chains.map(({ Name }) => Name));
  if (isGlobal) return names;
  // A service without such an entry refers to no other service.
  const referrers = new Map([changed, ...names].map((name) => [name, [] as string[]]));
  let count = 0;
  for (const entry of chains) {
    for (const service of referencesOf(entry)) {
      referrers.get(service)?.push(entry.Name);
      if (++count % REFERENCES_PER_STEP === 0) yield;
    }
  }
  const affected = new Set([changed]);
  // Also the services that refer to it through others: the set grows during the loop.
  for (const service of affected) {
    for (const referrer of referrers.get(service) ?? []) {
      affected.add(referrer);
      if (++count % REFERENCES_PER_STEP === 0) yield;
    }
  }
  return affected;
}

/** Returns the names of the services to which an entry sends requests. */
export function referencesOf(entry: ConfigEntry): readonly string[] {
  if ("Routes" in entry)
    return (entry.Routes ?? []).map((route) => route.Destination?.Service ?? "");
  if ("Splits" in entry) return (entry.Splits ?? []).map(({ Service }) => Service);
  if (!("Subsets" in entry)) return [];
  const failovers = Object.values(entry.Failover ?? {});
  const targets = failovers.flatMap(({ Targets }) => Targets ?? []);
  return [entry.Redirect, ...failovers, ...targets].map((to) => to?.Service ?? "");
}

/** Compares with the protocol of the chain: a service that only splits requests has that of its destinations. */
function* requireListenerProtocols(
  find: FindEntry,
  { Listeners }: IngressGateway,
  isAffected: (service: string) => boolean = () => true,
): Generator<void> {
  for (const { Protocol, Services } of Listeners ?? []) {
    for (const { Name } of Services ?? []) {
      if (Name === "*" || !isAffected(Name)) continue;
      const protocol = compileChain(find, Name).Protocol;
      yield;
      if (protocol === Protocol) continue;
      throw refused(
        `service "${Name}" has protocol "${protocol}", which does not match defined listener protocol "${Protocol}"`,
      );
    }
  }
}
