/** Reads the upstreams of a transparent proxy: those of its registration, and all services that intentions permit it to reach. */
import { allowsConnectionsByDefault } from "../../config/index.ts";
import {
  isService,
  mergeServiceConfig,
  serviceConfigRequest,
} from "../../connect/proxy-config/index.ts";
import type { DialedService, UpstreamSnapshot } from "../../connect/xds/index.ts";
import {
  foldCase,
  virtualIpFor,
  type CheckServiceNode,
  type NodeService,
} from "../../model/index.ts";
import { DEFAULT_QUERY } from "../../rpc/index.ts";
import { readRequiredQuery, readServiceNames } from "./proxy-sources.ts";
import {
  readProxies,
  readUpstream,
  upstreamNamed,
  type Read,
  type SnapshotContext,
} from "./read-upstream.ts";

/** Each needs a blocking query, and can need a filter chain. */
const CANDIDATES_MAX = 1000;

/** A terminating gateway has no address for the services that only its wildcard covers. */
const hasAddressFor = (service: string, { Service }: CheckServiceNode): boolean =>
  Service.Kind !== "terminating-gateway" || virtualIpFor(service, Service) !== undefined;

/**
 * Returns undefined until the intentions and the settings are known. A service whose instances or chain are not known yet is left
 * out, or keeps its last settings: it must not delay changes of intentions and certificates.
 * @param registered the upstreams of the registration
 */
export function readDialedServices(
  context: SnapshotContext,
  { proxy, Token }: { readonly proxy: NodeService; readonly Token: string },
  registered: readonly UpstreamSnapshot[],
  read: Read,
): readonly DialedService[] | undefined {
  const { datacenter } = context.config();
  const source = proxy.Proxy.DestinationServiceName;
  const inCatalog = readServiceNames(context, Token, read);
  if (inCatalog === undefined) return undefined;
  // The servers also list the names that only config entries define, such as a resolver that redirects.
  const query = { ...DEFAULT_QUERY, Token, ServiceName: source };
  const listed = readRequiredQuery(context, "Internal.IntentionUpstreams", query, read)?.Services;
  if (listed === undefined) return undefined;
  const virtual = new Set(listed.map(({ Name }) => Name));
  // The wildcard of a terminating gateway has a virtual IP too.
  for (const name of [...inCatalog, "*"]) virtual.delete(name);
  const permitted = readPermittedNames(context, source, [...inCatalog, ...virtual], Token, read);
  if (permitted === undefined) return undefined;
  const explicit = new Map(
    registered
      .filter(
        ({ upstream }) => isService(upstream) && ["", datacenter].includes(upstream.Datacenter),
      )
      .map((one) => [one.upstream.DestinationName, one]),
  );
  const others = permitted.filter((name) => !explicit.has(name)).slice(0, CANDIDATES_MAX);
  const readInstances = (service: string) =>
    readProxies(context, { service, datacenter, Token, Filter: "" }, read)?.filter((one) =>
      hasAddressFor(service, one),
    ) ?? context.previous.reuseDialed(service);
  const instances = new Map(
    [...explicit.keys(), ...others].map((name) => [name, readInstances(name)]),
  );
  const instancesOf = (name: string) => instances.get(name) ?? [];
  const inMesh = others.filter((name) => virtual.has(name) || instancesOf(name).length > 0);
  const withUpstreams = {
    ...proxy,
    Proxy: { ...proxy.Proxy, Upstreams: inMesh.map(upstreamNamed) },
  };
  const request = { ...DEFAULT_QUERY, Token, ...serviceConfigRequest(withUpstreams) };
  const settings = readRequiredQuery(context, "ConfigEntry.ResolveServiceConfig", request, read);
  if (settings === undefined) return undefined;
  const implicit = (mergeServiceConfig(withUpstreams, settings).Proxy.Upstreams ?? []).flatMap(
    (upstream) =>
      readUpstream(context, upstream, Token, read) ?? context.previous.reuse(upstream) ?? [],
  );
  return [...explicit.values(), ...implicit].map((upstream) => ({
    upstream,
    instances: instancesOf(upstream.upstream.DestinationName),
  }));
}

/**
 * Returns the services to which the source may connect, or send some requests. Those that an intention names are first, and the usual
 * names of sidecars last.
 */
function readPermittedNames(
  context: SnapshotContext,
  source: string,
  names: readonly string[],
  Token: string,
  read: Read,
): readonly string[] | undefined {
  const match = { ...DEFAULT_QUERY, Token, By: "source", Names: [source] } as const;
  const intentions = readRequiredQuery(context, "Intention.Match", match, read)?.Matches[0];
  if (intentions === undefined) return undefined;
  // Of several for the same destination, the first one decides.
  const decisions = new Map(
    intentions
      .toReversed()
      .map(({ DestinationName, Action, Permissions }) => [
        foldCase(DestinationName),
        Action === "allow" || Boolean(Permissions?.length),
      ]),
  );
  const fallback = decisions.get("*") ?? allowsConnectionsByDefault(context.config());
  const rankOf = (name: string): number =>
    decisions.has(foldCase(name)) ? 0 : name.endsWith("-sidecar-proxy") ? 2 : 1;
  return names
    .filter((name) => decisions.get(foldCase(name)) ?? fallback)
    .toSorted()
    .toSorted((a, b) => rankOf(a) - rankOf(b));
}
