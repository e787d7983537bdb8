/** Reads everything that the configuration of a proxy depends on. */
import { allowsConnectionsByDefault } from "../../config/index.ts";
import { isMissingRestriction, type Access, type ProxySnapshot } from "../../mesh/xds/index.ts";
import { enforceableIntentions, exposesServers, type Mesh } from "../../model/index.ts";
import { DEFAULT_QUERY } from "../../rpc/index.ts";
import type { LeafRequest } from "./leaf-certificates.ts";
import type { ServiceEntry } from "../local/local-state.ts";
import { tokenOf } from "../local/registration-context.ts";
import { leafSource, readRequiredQuery, rootsSource } from "./proxy-sources.ts";
import { readApiGateway } from "./read-api-gateway.ts";
import { readDialedServices } from "./read-dialed-services.ts";
import { withPeers } from "./read-gateway-peers.ts";
import { readIngress } from "./read-ingress.ts";
import { readMeshGateway } from "./read-mesh-gateway.ts";
import { readPreparedQuery } from "./read-prepared-query.ts";
import { readTerminating } from "./read-terminating.ts";
import { readClientBundles } from "./read-trust-bundles.ts";
import { readUpstream, type Read, type SnapshotContext } from "./read-upstream.ts";
import {
  extensionsOf,
  isPermissive,
  NO_SETTINGS,
  readDialedDestinations,
  readJwtProviders,
  readServiceSettings,
} from "./service-settings.ts";

const NO_INGRESS = { listeners: [], dnsNames: [] };
const NO_ACCESS = { intentions: [], isAllowedByDefault: false, isPermissive: false };

const MESH = { ...DEFAULT_QUERY, Kind: "mesh", Name: "mesh" };

/** Returns the generation of the connections to a service; see `nextGeneration`. */
export type FindGeneration = (access: Access & Pick<ProxySnapshot, "identity">) => string;

/**
 * Reads the values with the token of the registration, and returns undefined until they are known.
 * An upstream that is not known keeps its last settings, or is left out.
 *
 * @param read follows a value from its first use on
 */
export function readSnapshot(
  context: SnapshotContext,
  entry: Pick<ServiceEntry, "service" | "registered" | "token" | "origin">,
  read: Read,
  generationOf: FindGeneration,
): ProxySnapshot | undefined {
  const { service } = entry;
  const Token = tokenOf(context, entry);
  const proxyReads = { context, service, Token, read, generationOf };
  const identify = (name: string, dnsNames: readonly string[], identity?: string) =>
    readInboundSide(proxyReads, name, dnsNames, identity);

  const name = service.Proxy.DestinationServiceName || service.Service;
  // An extension that restricts access can apply to any listener. If such an extension cannot be
  // applied, the proxy gets only its inbound side, and no upstreams.
  const extensions = extensionsOf(service, readSettings(proxyReads, name) ?? NO_SETTINGS);
  if (extensions.some(isMissingRestriction)) return identify(name, []);
  if (service.Kind === "api-gateway") {
    return readApiGateway(context, { Name: name, Token }, read, (names) => identify(name, names));
  }

  const isIngress = service.Kind === "ingress-gateway";
  const ingress = isIngress ? readIngress(context, service, Token, read) : NO_INGRESS;
  const isTerminating = service.Kind === "terminating-gateway";
  const terminating = isTerminating
    ? readTerminating(context, service, Token, read, (one) => identify(one, [], one))
    : {};
  const proxy = identify(name, ingress?.dnsNames ?? []);
  const { datacenter } = context.config();
  const names = { Token, datacenter, trustDomain: proxy?.trustDomain ?? "" };
  const upstreams = (service.Proxy.Upstreams ?? []).flatMap((upstream) => {
    const current =
      upstream.DestinationType === "prepared_query"
        ? readPreparedQuery(context, upstream, names, read)
        : readUpstream(context, upstream, Token, read);
    return current ?? context.previous.reuse(upstream) ?? [];
  });
  if (proxy === undefined || ingress === undefined || terminating === undefined) return undefined;

  const isTransparent = service.Kind === "connect-proxy" && service.Proxy.Mode === "transparent";
  const dialed = isTransparent
    ? readDialedServices(context, { proxy: entry.registered, Token }, upstreams, read)
    : [];
  if (dialed === undefined) return undefined;

  const gatewayUpstreams = ingress.listeners.flatMap(({ services }) =>
    services.map(({ upstream }) => upstream),
  );
  const snapshot = {
    ...proxy,
    upstreams: [...upstreams, ...gatewayUpstreams],
    ingress: ingress.listeners,
    ...(isTransparent
      ? { dialed, dialedDestinations: readDialedDestinations(context, service, Token, read) }
      : {}),
    ...terminating,
    destinations:
      service.Kind === "mesh-gateway"
        ? readMeshGateway(context, Token, proxy.trustDomain, read, exposesServers(service))
        : [],
  };
  return service.Kind === "mesh-gateway" ? withPeers(context, snapshot, Token, read) : snapshot;
}

/** A proxy, and what all reads for its snapshot need. */
interface ProxyReads {
  readonly context: SnapshotContext;
  readonly service: ServiceEntry["service"];
  /** The token of the proxy's registration. */
  readonly Token: string;
  readonly read: Read;
  readonly generationOf: FindGeneration;
}

/**
 * Reads the snapshot of a proxy that accepts connections for a service, and has no upstreams.
 *
 * @param identity the name of the service, if a terminating gateway represents it
 */
function readInboundSide(
  proxy: ProxyReads,
  name: string,
  dnsNames: readonly string[],
  identity?: string,
) {
  const { context, service, Token, read, generationOf } = proxy;
  const request = { service: name, token: Token, dnsNames };
  const known = readIdentity(context, request, read);
  const settings = readSettings(proxy, name, identity);
  const ofService = { ServiceName: name, Kind: "", Token };
  const hasClients = service.Kind === "connect-proxy" || identity !== undefined;
  const trustBundles = hasClients
    ? readClientBundles(context, ofService, known?.trustDomain, read)
    : [];
  if (known === undefined || settings === undefined) return undefined;

  const extensions = extensionsOf(service, settings);
  const own = {
    ...known,
    trustBundles,
    extensions,
    isPermissive: isPermissive(service, settings, known),
    maxRequestHeadersKb: settings.maxRequestHeadersKb,
    ...(extensions.some(isMissingRestriction) ? NO_ACCESS : {}),
  };
  const access = identity === undefined ? own : { ...own, identity };
  return { ...access, service, upstreams: [], generation: generationOf(access) };
}

/** Reads the settings of a service from its config entries, if they apply to this proxy. */
function readSettings(
  { context, service, Token, read }: ProxyReads,
  Name: string,
  identity?: string,
) {
  if (!context.config().enableCentralServiceConfig && identity === undefined) return NO_SETTINGS;
  const isSidecar = service.Kind === "connect-proxy";
  return readServiceSettings(context, { Name, Token, isSidecar }, read);
}

/** Reads what a service needs to accept connections: its certificate and its intentions. */
function readIdentity(
  context: SnapshotContext,
  request: Required<Pick<LeafRequest, "service" | "token" | "dnsNames">>,
  read: Read,
): Omit<ProxySnapshot, "generation" | "service" | "upstreams"> | undefined {
  const { datacenter } = context.config();
  const { service, token: Token } = request;
  const roots = read("roots", rootsSource(context));
  const leaf = read(JSON.stringify(["leaf", request]), leafSource(context, request));
  const match = { ...DEFAULT_QUERY, Token, By: "destination", Names: [service] } as const;
  const intentions = readRequiredQuery(context, "Intention.Match", match, read);
  const mesh = readRequiredQuery(context, "ConfigEntry.Get", MESH, read);
  if (roots === undefined || leaf === undefined) return undefined;
  if (intentions === undefined || mesh === undefined) return undefined;
  const enforced = enforceableIntentions(intentions.Matches[0] ?? []);
  return {
    datacenter,
    trustDomain: roots.TrustDomain,
    roots: (roots.Roots ?? []).flatMap(({ RootCert, IntermediateCerts }) => [
      RootCert,
      ...(IntermediateCerts ?? []),
    ]),
    leaf,
    intentions: enforced,
    jwtProviders: readJwtProviders(context, enforced, Token, read),
    isAllowedByDefault: allowsConnectionsByDefault(context.config()),
    mesh: mesh.Entry as Mesh | null,
  };
}
