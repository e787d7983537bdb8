/** Reads how proxies reach a service: its discovery chain, and the instances of all targets. */
import type { RuntimeConfig } from "../../config/index.ts";
import { isHttpLike } from "../../mesh/discovery-chain/index.ts";
import { isHealthy, numberIn, protocolIn, type UpstreamSnapshot } from "../../mesh/xds/index.ts";
import { MILLISECOND } from "../../encoding/go/index.ts";
import type { LimitError } from "../../limits/index.ts";
import {
  oncePer,
  type CheckServiceNode,
  type DiscoveryChain,
  type DiscoveryTarget,
} from "../../model/index.ts";
import { DEFAULT_QUERY, type Methods } from "../../rpc/index.ts";
import { peeredTarget, type ReachedTarget } from "./peered-target.ts";
import type { PreviousUpstreams } from "./previous-upstreams.ts";
import { readQuery, type SourceOptions } from "./proxy-sources.ts";
import { readTrustBundle } from "./read-trust-bundles.ts";
import { ONLY_TARGET, singleTargetChain } from "./single-target-chain.ts";
import type { Dependencies } from "./shared-sources.ts";
import { isForeignTarget } from "../calls/unsupported-restrictions.ts";

export interface SnapshotContext extends SourceOptions {
  /**
   * Reports whether the snapshot is beyond the memory budget. Only required values are known from
   * then on.
   */
  readonly isTooLarge: () => boolean;
  /** Marks the snapshot as incomplete, so that the proxy keeps its previous services. */
  readonly refuse: (error: LimitError) => void;
  /** Reports whether a change still waits for the target with this ID, which is not known. */
  readonly waitsFor: (target: string) => boolean;
  /**
   * The upstreams of the last snapshot, which can be reused. Valid only while the new snapshot is
   * read.
   */
  readonly previous: PreviousUpstreams;
  readonly config: () => Pick<
    RuntimeConfig,
    | "acl"
    | "advertiseAddr"
    | "datacenter"
    | "defaultIntentionPolicy"
    | "dnsDomain"
    | "enableCentralServiceConfig"
    | "limits"
    | "peeringEnabled"
    | "tokens"
  >;
}
/** Follows a value from its first use on. */
export type Read = Dependencies["read"];
type Upstream = UpstreamSnapshot["upstream"];

/** Returns an upstream without a listener and without settings. */
export const upstreamNamed = (DestinationName: string): Upstream => ({
  DestinationType: "",
  DestinationNamespace: "",
  DestinationName,
  Datacenter: "",
  LocalBindAddress: "",
  LocalBindPort: 0,
  Config: null,
  MeshGateway: { Mode: "" },
  DestinationPeer: "",
  DestinationPort: "",
  DestinationPartition: "",
  LocalBindSocketPath: "",
  LocalBindSocketMode: "",
  CentrallyConfigured: false,
  IngressHosts: null,
});

const NO_INSTANCES: readonly CheckServiceNode[] = [];

/**
 * Reads how a proxy reaches a service. Returns undefined while the previous upstream stays in use,
 * or there is none.
 */
export function readUpstream(
  context: SnapshotContext,
  upstream: Upstream,
  Token: string,
  read: Read,
): UpstreamSnapshot | undefined {
  const { Config, Datacenter, DestinationName, DestinationPeer: Peer, MeshGateway } = upstream;
  if (Peer !== "") {
    const target = { Service: DestinationName, Peer, MeshGateway };
    const chain = singleTargetChain(upstream, context.config().datacenter, target);
    const found = readTargets(context, upstream, chain, Token, read);
    // The protocol of an imported service is the one that the peer reports.
    const Protocol = found?.peered?.get(ONLY_TARGET)?.protocol;
    return found && Protocol ? { ...found, chain: { ...found.chain, Protocol } } : undefined;
  }
  const timeoutMs = numberIn(Config, "connect_timeout_ms") ?? 0;
  const request = {
    Token,
    Name: DestinationName,
    EvaluateInDatacenter: Datacenter,
    OverrideProtocol: protocolIn(Config),
    OverrideConnectTimeout: timeoutMs * MILLISECOND,
    OverrideMeshGateway: MeshGateway,
  };
  const chain = readChain(context, request, read);
  return chain && readTargets(context, upstream, withOwnProtocol(chain, Config), Token, read);
}

/**
 * Returns a chain with the protocol that the upstream's registration sets in the key `Protocol`.
 * That takes precedence over the key `protocol` from config entries, unless a router or splitter
 * needs HTTP.
 */
function withOwnProtocol(chain: DiscoveryChain, config: Upstream["Config"]): DiscoveryChain {
  const Protocol = protocolIn({ protocol: config?.["Protocol"] });
  const isPossible = isHttpLike(Protocol) || chain.Nodes?.[chain.StartNode]?.Type === "resolver";
  return Protocol !== "" && isPossible ? { ...chain, Protocol } : chain;
}

/**
 * Reads the instances of all targets of a chain. A target that cannot be read affects only itself:
 * it keeps its last instances, or has none. Returns undefined while a changed chain waits for a new
 * target.
 */
export function readTargets(
  context: SnapshotContext,
  upstream: Upstream,
  chain: DiscoveryChain,
  Token: string,
  read: Read,
): UpstreamSnapshot | undefined {
  const targets = Object.values(chain.Targets ?? {});
  const found = targets.map((target) => readTarget(context, target, Token, read));
  if (found.every((one) => one !== undefined)) return upstreamWith(upstream, chain, found);
  if (context.isTooLarge()) return undefined;
  const previous = context.previous.reuse(upstream);
  const added = targets.filter(
    ({ ID }, at) => previous && !found[at] && !previous.chain.Targets?.[ID],
  );
  if (added.filter(({ ID }) => context.waitsFor(ID)).length > 0) return undefined;
  const known = targets.flatMap((target, at) => {
    const last = found[at] ?? (previous && targetIn(previous, target.ID));
    // A target in a peer gets its name from `peeredTarget`.
    const needsName = target.Peer !== "" && upstream.DestinationPeer === "";
    return last ?? (needsName ? peeredTarget(target, null, [], () => []) : []);
  });
  return upstreamWith(upstream, chain, known);
}

function targetIn(upstream: UpstreamSnapshot, id: string): ReachedTarget | undefined {
  const [target, instances] = [upstream.chain.Targets?.[id], upstream.instances.get(id)];
  const peered = upstream.peered?.get(id);
  return target && instances && { target, instances, ...(peered && { peered }) };
}

export function upstreamWith(
  upstream: Upstream,
  chain: DiscoveryChain,
  targets: readonly ReachedTarget[],
): UpstreamSnapshot {
  const instances = new Map(targets.map((one) => [one.target.ID, one.instances]));
  const peered = new Map(
    targets.flatMap((one) => (one.peered ? [[one.target.ID, one.peered]] : [])),
  );
  if (peered.size === 0) return { upstream, chain, instances };
  const Targets = Object.fromEntries(targets.map(({ target }) => [target.ID, target]));
  return {
    upstream,
    chain: { ...chain, Targets: { ...chain.Targets, ...Targets } },
    instances,
    peered,
  };
}

function readTarget(
  context: SnapshotContext,
  target: DiscoveryTarget,
  Token: string,
  read: Read,
): ReachedTarget | undefined {
  if (isForeignTarget(target)) return { target, instances: NO_INSTANCES };
  if (target.Peer !== "") {
    const proxies = readImportedProxies(context, target, Token, read);
    return readPeeredTarget(context, target, proxies, Token, read);
  }
  const instances = readInstances(context, target, Token, read);
  return instances && { target, instances };
}

/** Returns the mesh gateways through which a peer exports a service. */
export function readImportedProxies(
  context: SnapshotContext,
  { Service: ServiceName, Peer: PeerName }: Pick<DiscoveryTarget, "Service" | "Peer">,
  Token: string,
  read: Read,
): readonly CheckServiceNode[] | undefined {
  const request = { ...INSTANCES, Token, ServiceName, PeerName };
  return readQuery(context, "Health.ConnectNodes", request, read)?.Nodes;
}

/**
 * Reads how a target in a peer is reached. Connections to a peer always pass its mesh gateways. In
 * the mode `local`, they first pass those of this datacenter.
 */
export function readPeeredTarget(
  context: SnapshotContext,
  target: DiscoveryTarget,
  proxies: readonly CheckServiceNode[] | undefined,
  Token: string,
  read: Read,
): ReachedTarget | undefined {
  const bundle = readTrustBundle(context, target.Peer, Token, read);
  const isLocal = target.MeshGateway.Mode === "local";
  const gateways = isLocal ? readGateways(context, context.config().datacenter, Token, read) : [];
  if (bundle === undefined || proxies === undefined || gateways === undefined) return undefined;
  return peeredTarget(target, bundle, proxies, (valid) => {
    if (!isLocal) return valid;
    return hasHealthy(valid) ? withoutWanAddresses(gateways) : [];
  });
}

type ChainQuery = Methods["DiscoveryChain.Get"]["args"];

export function readChain(
  context: SnapshotContext,
  given: Pick<ChainQuery, "Name" | "Token"> & Partial<ChainQuery>,
  read: Read,
): DiscoveryChain | undefined {
  const request: ChainQuery = {
    ...DEFAULT_QUERY,
    EvaluateInDatacenter: "",
    EvaluateInNamespace: "default",
    EvaluateInPartition: "default",
    OverrideProtocol: "",
    OverrideConnectTimeout: 0,
    OverrideMeshGateway: { Mode: "" },
    ...given,
  };
  return readQuery(context, "DiscoveryChain.Get", request, read)?.Chain ?? undefined;
}

/**
 * Returns the instances to which the proxy connects: through mesh gateways, if the target requires
 * them.
 */
function readInstances(
  context: SnapshotContext,
  { Service: service, Datacenter: datacenter, Subset, MeshGateway }: DiscoveryTarget,
  Token: string,
  read: Read,
): readonly CheckServiceNode[] | undefined {
  const proxies = readProxies(context, { service, datacenter, Token, Filter: Subset.Filter }, read);
  const own = context.config().datacenter;
  const isLocal = MeshGateway.Mode === "local";
  if (datacenter === own || (!isLocal && MeshGateway.Mode !== "remote")) return proxies;
  const gateways = readGateways(context, isLocal ? own : datacenter, Token, read);
  if (proxies === undefined || gateways === undefined) return undefined;
  // Envoy cannot see the health of instances behind gateways. So the target gets no gateways while
  // no instance is healthy.
  if (!(Subset.OnlyPassing ? hasPassing : hasHealthy)(proxies)) return [];
  return isLocal ? withoutWanAddresses(gateways) : gateways;
}

/** Returns the mesh gateways of a datacenter; undefined until they are known. */
export function readGateways(
  context: SourceOptions,
  Datacenter: string,
  Token: string,
  read: Read,
): readonly CheckServiceNode[] | undefined {
  const query = {
    ...DEFAULT_QUERY,
    Token,
    Datacenter,
    Filter: 'Service.Kind == "mesh-gateway"',
    IsVisit: true,
  };
  return readQuery(context, "Internal.ServiceDump", query, read)?.Nodes;
}

/**
 * Returns whether any instance is healthy. The result is cached for each list, because thousands of
 * targets can have the same instances.
 */
const hasHealthy = oncePer((instances: readonly CheckServiceNode[]) =>
  instances.some((one) => isHealthy(one, { OnlyPassing: false })),
);
const hasPassing = oncePer((instances: readonly CheckServiceNode[]) =>
  instances.some((one) => isHealthy(one, { OnlyPassing: true })),
);

/**
 * Returns the gateways without their tagged addresses, so that those of this datacenter are reached
 * at their LAN address.
 */
const withoutWanAddresses = oncePer((gateways: readonly CheckServiceNode[]) =>
  gateways.map(({ Node, Service, Checks }): CheckServiceNode => ({
    Node: { ...Node, TaggedAddresses: null },
    Service: { ...Service, TaggedAddresses: null },
    Checks,
  })),
);

interface ProxyQuery {
  readonly service: string;
  readonly datacenter: string;
  readonly Token: string;
  readonly Filter: string;
}

/**
 * Returns the proxies of a service, its instances that need none, and the terminating gateways that
 * represent it. If the filter matches none of them, it returns the gateways as long as the filter
 * matches a healthy instance behind them. Consul returns nothing then.
 */
export function readProxies(
  context: SnapshotContext,
  { service: ServiceName, datacenter: Datacenter, Token, Filter }: ProxyQuery,
  read: Read,
): readonly CheckServiceNode[] | undefined {
  const request = { ...INSTANCES, Token, Datacenter, ServiceName, Filter };
  const proxies = readQuery(context, "Health.ConnectNodes", request, read)?.Nodes;
  if (Filter === "" || proxies?.length !== 0) return proxies;
  const ofGateways = { ...request, Filter: 'Service.Kind == "terminating-gateway"' };
  const gateways = readQuery(context, "Health.ConnectNodes", ofGateways, read)?.Nodes;
  if (gateways === undefined || gateways.length === 0) return gateways;
  const instances = readQuery(context, "Health.ServiceNodes", request, read)?.Nodes;
  return instances && (hasHealthy(instances) ? gateways : []);
}

/** The arguments of a query for all instances of a service, without its name. */
export const INSTANCES = {
  ...DEFAULT_QUERY,
  ServiceTags: [],
  NodeMetaFilters: {},
  Status: "any",
} as const;

/** Returns the instances of a service itself, not those of its proxies. */
export function readServices(
  context: SnapshotContext,
  {
    Name,
    ...options
  }: { readonly Name: string; readonly Datacenter?: string; readonly Token: string },
  read: Read,
): readonly CheckServiceNode[] | undefined {
  const request = { ...INSTANCES, ...options, ServiceName: Name };
  return readQuery(context, "Health.ServiceNodes", request, read)?.Nodes;
}
