/**
 * Validates a change of the config entries against the others (Consul:
 * agent/consul/state/config_entry.go).
 */
import { formatErrorList, refused } from "../../errors/index.ts";
import { LimitError } from "../../limits/index.ts";
import {
  foldCase,
  oncePer,
  type ConfigEntry,
  type ConfigEntryKind,
  type ConfigEntryOf,
  type IngressGateway,
  type ProxyDefaults,
  type ServiceIntentions,
} from "../../model/index.ts";
import {
  GLOBAL,
  globalProtocolOf,
  isHttpLike,
  protocolOf,
  referencesOf,
} from "../discovery-chain/index.ts";
import {
  CHAIN_KINDS,
  chainEntries,
  compileChain,
  compileLikeConsul,
  namedServicesOf,
  sortedByName,
  withChange,
  type ConfigEntries,
  type ConfigEntryChange,
  type IndexedEntries,
} from "./entry-change.ts";
import {
  exportTest,
  requireExportable,
  requireSameTargets,
  requireValidExports,
} from "./validate-exports.ts";

const REFERENCES_PER_STEP = 10_000;

/**
 * Validates a change before a leader proposes it. Beyond the rules of the state machine, it applies
 * the limits of chains, and checks the chains that contain the changed entry only through others,
 * or in another spelling. Consul accepts such a change, and then refuses those of other services.
 *
 * A generator that continues after each compiled chain, so that the caller can do other work
 * between them.
 *
 * @throws {RollcallError} `request/refused` with Consul's text
 */
export function* requireValidEntryChange(
  entries: IndexedEntries,
  change: ConfigEntryChange,
): Generator<void> {
  const ofConsul = yield* requireValidForConsul(entries, change);
  const { kind, name } = change;
  if (kind !== "proxy-defaults" && !/^service-(defaults|router|splitter|resolver)$/.test(kind)) {
    return;
  }
  const folded = foldCase(name);
  const changed = withChange(entries, change, (other) => foldCase(other) === folded);
  const isGlobal = kind === "proxy-defaults";
  const services = isGlobal
    ? chainEntries(changed).map(({ Name }) => Name)
    : yield* affectedServices(entries, change);
  const stored = <K extends ConfigEntryKind>(of: K): readonly ConfigEntryOf<K>[] =>
    sortedByName(services.flatMap((service) => changed.find(of, service) ?? []));
  const intentions = stored("service-intentions");
  const gateways = isGlobal
    ? entries.list("ingress-gateway")
    : sortedByName(services.flatMap((service) => entries.referrers("ingress-gateway", service)));
  // Consul validates each spelling of a service on its own.
  const keys = new Set(services.map(foldCase));
  const affected = new Set([
    ...services,
    ...[...CHAIN_KINDS.flatMap((of) => stored(of)), ...intentions].map(({ Name }) => Name),
    ...gateways.flatMap(namedServicesOf).filter((service) => keys.has(foldCase(service))),
  ]);
  const chains = new Map<string, ChainSummary>();
  for (const service of affected) {
    const known = ofConsul.get(service);
    const chain = known?.hasOneSpelling ? known : summarize(compileChain, changed, name, service);
    yield;
    if (chain.hasOneSpelling) chains.set(service, chain);
    else {
      chains.set(service, summarize(compileLikeConsul, changed, name, service));
      yield;
    }
  }
  const chainOf = (service: string): ChainSummary | undefined =>
    chains.get(service) ??
    (isGlobal ? { protocol: protocolOf(changed.find, service), isResolver: true } : undefined);
  for (const gateway of gateways) requireListenerProtocols(gateway, chainOf, false);
  for (const entry of intentions) {
    requireHttpForPermissions(entry, chains.get(entry.Name)?.protocol ?? "http");
  }
}

/**
 * Refuses exactly the changes that the state machine of Consul 1.16.4 refuses. A chain beyond the
 * limits counts as valid.
 *
 * @returns the chains that it has compiled
 * @throws {RollcallError} `request/refused` with Consul's text
 */
export function* requireValidForConsul(
  entries: IndexedEntries,
  change: ConfigEntryChange,
): Generator<void, ReadonlyMap<string, CompiledSummary>> {
  const chains = new Map<string, CompiledSummary>();
  requireValidKind(entries, change);
  if (change.kind === "exported-services") yield* requireValidExports(entries, change);
  if (change.kind === "exported-services" || change.kind === "mesh") return chains;
  const { services, gateways, intentions } = yield* dependentsOf(entries, change);
  const changed = withChange(entries, change);
  const { find } = changed;
  const isExported = exportTest(entries, change);
  // Consul compiles the chain of every service with intentions. A default chain is always valid.
  const mayBeRefused = (entry: ServiceIntentions): boolean =>
    hasPermissions(entry) ||
    isExported(entry.Name) ||
    CHAIN_KINDS.some((kind) => find(kind, entry.Name) !== undefined);
  const named = [
    ...services,
    ...gateways.flatMap(namedServicesOf),
    ...intentions.filter(mayBeRefused).map(({ Name }) => Name),
  ];
  for (const service of new Set(named)) {
    try {
      const summary = summarize(compileLikeConsul, changed, change.name, service);
      chains.set(service, summary);
      if (isExported(service)) {
        requireExportable(find, service);
        requireSameTargets(entries.find, compileLikeConsul(find, service));
      }
    } catch (error) {
      if (!(error instanceof LimitError)) throw error;
    }
    yield;
  }
  const chainOf = (service: string): ChainSummary | undefined => chains.get(service);
  for (const gateway of gateways) {
    requireListenerProtocols(gateway, chainOf, change.kind === "ingress-gateway");
  }
  for (const entry of intentions) {
    requireHttpForPermissions(entry, chainOf(entry.Name)?.protocol ?? "http");
  }
  return chains;
}

/** Applies the rules that concern only some kinds. */
function requireValidKind(entries: ConfigEntries, change: ConfigEntryChange): void {
  const { kind, name, next } = change;
  if (kind === "ingress-gateway" || kind === "terminating-gateway") {
    const other = kind === "ingress-gateway" ? "terminating-gateway" : "ingress-gateway";
    if (entries.find(other, name) === undefined) return;
    throw refused(
      `cannot create a "${kind}" config entry with name "${name}", a "${other}" config entry with that name already exists`,
    );
  }
  if (
    kind === "proxy-defaults" &&
    globalProtocolOf(next as ProxyDefaults | undefined) === undefined
  ) {
    throw refused("Config.protocol must be a string");
  }
  if (
    isPermissive(next) &&
    !isPermissive(entries.find(kind, name)) &&
    entries.find("mesh", "mesh")?.AllowEnablingPermissiveMutualTLS !== true
  ) {
    throw refused(
      "cannot set MutualTLSMode=permissive because AllowEnablingPermissiveMutualTLS=false in the mesh config entry",
    );
  }
  requireJwtProviders(entries, change);
}

const hasPermissions = oncePer(({ Sources }: ServiceIntentions): boolean =>
  (Sources ?? []).some(({ Permissions }) => Permissions?.length),
);

const isPermissive = (entry: ConfigEntry | undefined): boolean =>
  entry !== undefined && "MutualTLSMode" in entry && entry.MutualTLSMode === "permissive";

interface WithJwt {
  readonly JWT?: {
    readonly Providers: readonly ({ readonly Name: string } | null)[] | null;
  } | null;
}

function providersOf(entry: ServiceIntentions): readonly string[] {
  const parts = [
    entry,
    ...(entry.Sources ?? []).flatMap(({ Permissions }) => Permissions ?? []),
  ] as readonly WithJwt[];
  return parts.flatMap(({ JWT }) => JWT?.Providers ?? []).map((provider) => provider?.Name ?? "");
}

function requireJwtProviders(
  entries: ConfigEntries,
  { kind, name, next }: ConfigEntryChange,
): void {
  if (kind === "service-intentions" && next !== undefined) {
    const missing = [...new Set(providersOf(next as ServiceIntentions))].filter(
      (provider) => entries.find("jwt-provider", provider)?.Name !== provider,
    );
    if (missing.length === 0) return;
    throw refused(
      formatErrorList(
        missing.map(
          (provider) => `Referenced JWT Provider does not exist. Provider Name: ${provider}`,
        ),
      ),
    );
  }
  if (kind !== "jwt-provider" || next !== undefined) return;
  const provider = entries.find(kind, name)?.Name ?? name;
  const user = entries
    .list("service-intentions")
    .find((entry) => providersOf(entry).includes(provider));
  if (user === undefined) return;
  throw refused(
    `cannot delete jwt provider config entry referenced by an intention. Provider name: ${provider}, intention name: ${user.Name}`,
  );
}

/** The records that depend on a changed entry, and that Consul therefore validates again. */
interface Dependents {
  readonly services: readonly string[];
  readonly gateways: readonly IngressGateway[];
  readonly intentions: readonly ServiceIntentions[];
}

function* dependentsOf(
  entries: IndexedEntries,
  { kind, name, next }: ConfigEntryChange,
): Generator<void, Dependents> {
  const none = { services: [], gateways: [], intentions: [] };
  const own = next === undefined ? [] : [next];
  if (kind === "service-intentions") return { ...none, intentions: own as ServiceIntentions[] };
  if (kind === "ingress-gateway") return { ...none, gateways: own as IngressGateway[] };
  const intentions = entries.list("service-intentions");
  if (kind === "proxy-defaults") {
    const gateways = entries.list("ingress-gateway");
    return name === GLOBAL
      ? { services: chainEntries(entries).map(({ Name }) => Name), gateways, intentions }
      : none;
  }
  const referrersOf = <K extends ConfigEntryKind>(of: K): readonly ConfigEntryOf<K>[] =>
    sortedByName(entries.referrers(of, name));
  const services = [name];
  let count = 0;
  for (const entry of CHAIN_KINDS.flatMap((of) => referrersOf(of))) {
    for (const service of referencesOf(entry)) {
      if (service === name) services.push(entry.Name);
      if (++count % REFERENCES_PER_STEP === 0) yield;
    }
  }
  const gateways = referrersOf("ingress-gateway").filter((gateway) =>
    namedServicesOf(gateway).includes(name),
  );
  return { services, gateways, intentions };
}

/** Returns the services whose chains can contain the changed service; the changed one first. */
function* affectedServices(
  entries: IndexedEntries,
  { kind, name }: ConfigEntryChange,
): Generator<void, readonly string[]> {
  const replaced: ConfigEntry | undefined = entries.find(kind, name);
  const affected = new Set([name]);
  let count = 0;
  // The set grows during the loop, so it also gets the services that refer to the changed service
  // indirectly.
  for (const service of affected) {
    for (const entry of CHAIN_KINDS.flatMap((of) => sortedByName(entries.referrers(of, service)))) {
      if (entry !== replaced) affected.add(entry.Name);
      if (++count % REFERENCES_PER_STEP === 0) yield;
    }
  }
  return [...affected];
}

interface ChainSummary {
  /**
   * The protocol of the chain. A service that only splits requests has the protocol of its
   * destinations.
   */
  readonly protocol: string;
  /** Whether the chain has neither a router nor a splitter. */
  readonly isResolver: boolean;
}

interface CompiledSummary extends ChainSummary {
  /**
   * Whether the chain spells each name as the entries do. It is then the same for Consul and for
   * proxies, and need not be compiled for both.
   */
  readonly hasOneSpelling: boolean;
}

/** Compiles a chain, and keeps only what the rules need: a change can affect thousands. */
function summarize(
  compile: typeof compileChain,
  { find }: ConfigEntries,
  changedName: string,
  service: string,
): CompiledSummary {
  const changedKey = foldCase(changedName);
  let hasOneSpelling = true;
  const { Protocol, StartNode } = compile((kind, name) => {
    const entry = find(kind, name);
    if (entry !== undefined && entry.Name !== name) hasOneSpelling = false;
    if (name !== changedName && foldCase(name) === changedKey) hasOneSpelling = false;
    return entry;
  }, service);
  return { protocol: Protocol, isResolver: StartNode.startsWith("resolver:"), hasOneSpelling };
}

/**
 * Checks that the services of an ingress gateway have the protocols of their listeners.
 *
 * @param isStrict false: the service of a TCP listener may have another protocol, as long as it has
 *   no router or splitter
 */
function requireListenerProtocols(
  { Listeners }: IngressGateway,
  chainOf: (service: string) => ChainSummary | undefined,
  isStrict: boolean,
): void {
  for (const { Protocol, Services } of Listeners ?? []) {
    for (const { Name } of Services ?? []) {
      const chain = Name === "*" ? undefined : chainOf(Name);
      if (chain === undefined || chain.protocol === Protocol) continue;
      if (!isStrict && Protocol === "tcp" && chain.isResolver) continue;
      throw refused(
        `service "${Name}" has protocol "${chain.protocol}", which does not match defined listener protocol "${Protocol}"`,
      );
    }
  }
}

/**
 * Checks that a service whose intentions have permissions uses an HTTP-like protocol. Proxies can
 * apply permissions only to HTTP requests.
 */
function requireHttpForPermissions(entry: ServiceIntentions, protocol: string): void {
  const { Name } = entry;
  if (Name === "*" || isHttpLike(protocol) || !hasPermissions(entry)) return;
  throw refused(
    `service "${Name}" has protocol "${protocol}", which is incompatible with L7 intentions permissions`,
  );
}
