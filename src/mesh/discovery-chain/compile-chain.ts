/**
 * Compiles the discovery chain of a service from config entries (Consul:
 * agent/consul/discoverychain/compile.go).
 *
 * A request passes the service's router, then splitters, and ends at the target of a resolver. A
 * resolver follows redirects and default subsets, and has further targets for failover.
 */
import { refused } from "../../errors/index.ts";
import { SECOND } from "../../encoding/go/index.ts";
import {
  hasKeys,
  type ServiceRoute,
  type DiscoveryChain,
  type DiscoveryNode,
  type DiscoveryTarget,
  type ServiceResolver,
  type ServiceRouter,
  type ServiceSplitter,
} from "../../model/index.ts";
import {
  DEFAULT_SCOPE,
  nextDestination,
  redirect,
  sniOf,
  targetId,
  customizationHash,
  type Destination,
  type ChainOverrides,
} from "./destination.ts";
import { GLOBAL, isHttpLike, protocolOf, relatedServices, type FindEntry } from "./entry-lookup.ts";
import {
  ChainSize,
  flattenSplitters,
  reachableFrom,
  requireNoCycle,
  STEP_BYTES,
} from "./node-graph.ts";

export interface ChainRequest {
  readonly service: string;
  /** Datacenter of targets whose config entry names none. */
  readonly datacenter: string;
  readonly trustDomain: string;
  readonly overrides?: ChainOverrides;
}

/**
 * The size that a splitter counts as against the chain's size limit. This limits the depth of the
 * recursion to about 1,000.
 */
const SPLITTER_BYTES = 64 * 1024;
const TARGET_BYTES = 4096;
const DEFAULT_CONNECT_TIMEOUT = 5 * SECOND;

type Resolver = NonNullable<DiscoveryNode["Resolver"]>;
interface Resolved {
  readonly target: DiscoveryTarget;
  readonly entry: ServiceResolver | undefined;
}

/**
 * Compiles the config entries of a service into its discovery chain, the graph by which proxies
 * route its traffic.
 *
 * @throws {RollcallError} `request/refused` with Consul's text if the entries contradict each
 *   other; {LimitError}
 */
export const compileDiscoveryChain = (request: ChainRequest, find: FindEntry): DiscoveryChain =>
  new ChainCompiler(request, find).compile();

class ChainCompiler {
  readonly #request: ChainRequest;
  readonly #find: FindEntry;
  readonly #nodes = new Map<string, DiscoveryNode>();
  readonly #targets = new Map<string, DiscoveryTarget>();
  /**
   * The results of following redirects, by the ID of the destination where the search began. They
   * are cached because thousands of routes can lead through the same redirects.
   */
  readonly #resolved = new Map<string, Resolved>();
  /** Protocol of all services of the chain. */
  #protocol = "";
  /** The overrides that changed something. */
  #effective: ChainOverrides = {};
  readonly #size: ChainSize;
  #related: ReadonlySet<string> | undefined;

  constructor(request: ChainRequest, find: FindEntry) {
    this.#request = request;
    this.#find = find;
    this.#size = new ChainSize(request.service);
  }

  compile(): DiscoveryChain {
    const { service, datacenter, overrides = {} } = this.#request;
    const start = this.#start();
    requireNoCycle(this.#nodes, start);
    const types = new Set([...this.#nodes.values()].map(({ Type }) => Type));
    if ((types.has("router") || types.has("splitter")) && !isHttpLike(this.#protocol)) {
      throw refused(
        `discovery chain "${service}" uses a protocol "${this.#protocol}" that does not permit advanced routing or splitting behavior`,
      );
    }
    const { nodes, targetIds } = reachableFrom(flattenSplitters(this.#nodes, this.#size), start);
    const Targets = Object.fromEntries([...this.#targets].filter(([id]) => targetIds.has(id)));
    // In the configuration of a proxy, each route repeats its next node.
    const repeated = (nodes.get(start)?.Routes ?? []).map(({ NextNode }) => nodes.get(NextNode));
    this.#size.addValue([Targets, [...nodes.values()], repeated]);
    const protocol = overrides.protocol || this.#protocol;
    if (protocol !== this.#protocol) this.#effective = { ...this.#effective, protocol };
    const { Default = false, Target = "" } = nodes.get(start)?.Resolver ?? {};
    const defaults = this.#find("service-defaults", service);
    const extensions = [this.#find("proxy-defaults", GLOBAL), defaults].flatMap(
      (entry) => entry?.EnvoyExtensions ?? [],
    );
    return {
      ServiceName: service,
      Namespace: DEFAULT_SCOPE,
      Partition: DEFAULT_SCOPE,
      Datacenter: datacenter,
      CustomizationHash: customizationHash(this.#effective),
      Default: Default && this.#targets.get(Target)?.Service === service,
      Protocol: protocol,
      ServiceMeta: defaults?.Meta ?? null,
      EnvoyExtensions: extensions.length === 0 ? null : extensions,
      StartNode: start,
      Nodes: Object.fromEntries(nodes),
      Targets,
      AutoVirtualIPs: null,
      ManualVirtualIPs: null,
    };
  }

  /** Adds all nodes, and returns the key of the first one. */
  #start(): string {
    const { service } = this.#request;
    const router = this.#unlessDisabled(this.#find("service-router", service));
    if (router === undefined) return this.#splitterOrResolver(this.#local({ Service: service }));
    this.#requireProtocol(router.Name);
    return this.#router(router);
  }

  /** Counts the step to a destination, and returns its ID. */
  #visit(destination: Destination): string {
    const id = targetId(destination);
    this.#countStep(id);
    return id;
  }

  #countStep(names: string): void {
    this.#size.add(STEP_BYTES + 2 * names.length);
  }

  /**
   * Returns a router or splitter entry unless it is disabled. An override with a protocol that is
   * not HTTP-like disables routers and splitters, which changes the chain.
   */
  #unlessDisabled<E>(entry: E | undefined): E | undefined {
    const { protocol = "" } = this.#request.overrides ?? {};
    if (entry === undefined || protocol === "" || isHttpLike(protocol)) return entry;
    this.#effective = { ...this.#effective, protocol };
    return undefined;
  }

  #router({ Name, Routes }: ServiceRouter): string {
    const { service } = this.#request;
    const node = {
      Type: "router",
      Name: this.#nodeName(Name),
      Splits: null,
      Resolver: null,
      LoadBalancer: null,
    } as const;
    const key = `router:${node.Name}`;
    this.#nodes.set(key, {
      ...node,
      Routes: [...(Routes ?? []), routeToAll(this.#local({ Service: Name }))].map((Definition) => {
        const name = Definition.Destination?.Service || service;
        const destination = this.#local({ ...Definition.Destination, Service: name });
        const NextNode =
          destination.ServiceSubset === ""
            ? this.#splitterOrResolver(destination)
            : this.#resolver(destination);
        this.#countStep(name + NextNode);
        return { Definition, NextNode };
      }),
    });
    return key;
  }

  /**
   * Compiles the splitter of a destination, or else its resolver, and returns the name of that
   * node. The protocol of a service with a splitter is ignored: only that of its destinations
   * counts.
   */
  #splitterOrResolver(destination: Destination): string {
    const splitter = this.#unlessDisabled(this.#find("service-splitter", destination.Service));
    return splitter === undefined
      ? this.#resolver(destination)
      : this.#splitter(destination.Service, splitter);
  }

  #splitter(Name: string, { Splits }: ServiceSplitter): string {
    const node = {
      Type: "splitter",
      Name: this.#nodeName(Name),
      Routes: null,
      Resolver: null,
      LoadBalancer: null,
    } as const;
    const key = `splitter:${node.Name}`;
    if (this.#nodes.has(key)) return key;
    this.#size.add(SPLITTER_BYTES);
    // The node is stored before its splits are compiled, because they can lead back to it.
    this.#nodes.set(key, { ...node, Splits: null });
    this.#nodes.set(key, {
      ...node,
      Splits: (Splits ?? []).map((split) => {
        const { Weight, Service, ServiceSubset } = split;
        const name = Service || Name;
        const destination = this.#local({ Service: name, ServiceSubset });
        const NextNode =
          name !== Name && ServiceSubset === ""
            ? this.#splitterOrResolver(destination)
            : this.#resolver(destination);
        this.#countStep(name + NextNode);
        return { Definition: split, Weight, NextNode };
      }),
    });
    return key;
  }

  #resolver(destination: Destination): string {
    const { target, entry } = this.#resolve(destination);
    const key = `resolver:${target.ID}`;
    if (this.#nodes.has(key)) return key;
    const Resolver: Resolver = {
      Default: entry === undefined || isEmpty(entry),
      ConnectTimeout: target.ConnectTimeout,
      RequestTimeout: entry?.RequestTimeout ?? 0,
      Target: target.ID,
      Failover: this.#failover(target, entry),
    };
    this.#nodes.set(key, {
      Type: "resolver",
      Name: target.ID,
      Routes: null,
      Splits: null,
      Resolver,
      LoadBalancer: entry?.LoadBalancer ?? null,
    });
    return key;
  }

  /** Follows redirects and default subsets, and adds the target where they end. */
  #resolve(from: Destination): Resolved {
    const visited = new Set<string>();
    const start = targetId(from);
    let resolved = this.#resolved.get(start);
    for (let destination = from; resolved === undefined;) {
      const id = this.#visit(destination);
      if (destination.Peer === "") this.#requireProtocol(destination.Service);
      if (visited.has(id)) {
        const path = [...visited, id].join(" -> ");
        throw refused(`detected circular resolver redirect: [${path}]`);
      }
      visited.add(id);
      const entry = this.#findFor("service-resolver", destination);
      const next = nextDestination(destination, entry, this.#request.datacenter);
      if (targetId(next) === id) resolved = { target: this.#target(destination, entry), entry };
      destination = next;
    }
    this.#resolved.set(start, resolved);
    return resolved;
  }

  /**
   * Finds a config entry for a destination. As in Consul, the entries of a local service apply to a
   * peer's service of that name only if the chain refers to the local one too.
   */
  #findFor<K extends "service-resolver" | "service-defaults">(
    kind: K,
    { Service, Peer }: Destination,
  ) {
    if (Peer === "") return this.#find(kind, Service);
    this.#related ??= relatedServices(this.#find, this.#request.service);
    return this.#related.has(Service) ? this.#find(kind, Service) : undefined;
  }

  #target(destination: Destination, entry: ServiceResolver | undefined): DiscoveryTarget {
    const { Service, ServiceSubset, Peer } = destination;
    const ID = targetId(destination);
    const known = this.#targets.get(ID);
    if (known !== undefined) return known;
    const Subset = entry?.Subsets?.[ServiceSubset];
    if (ServiceSubset !== "" && Subset === undefined) {
      throw refused(`service "${Service}" does not have a subset named "${ServiceSubset}"`);
    }
    const defaults = this.#findFor("service-defaults", destination);
    const global = this.#find("proxy-defaults", GLOBAL);
    const External = (defaults?.ExternalSNI ?? "") !== "";
    if (External) requireNoSettings(Service, entry);
    const Name = sniOf(destination, this.#request.trustDomain);
    const mode = defaults?.MeshGateway.Mode || (global?.MeshGateway.Mode ?? "");
    const DialedDirectly =
      !External && [defaults, global].some((one) => one?.TransparentProxy.DialedDirectly);
    const target = {
      ID,
      ...destination,
      MeshGateway: { Mode: External ? "" : this.#meshGatewayMode(mode) },
      Subset: Subset ?? { Filter: "", OnlyPassing: false },
      TransparentProxy: { OutboundListenerPort: 0, DialedDirectly },
      ConnectTimeout: this.#connectTimeout(entry),
      External,
      SNI: defaults?.ExternalSNI || Name,
      Name,
      PrioritizeByLocality:
        Peer === "" ? (entry?.PrioritizeByLocality ?? global?.PrioritizeByLocality ?? null) : null,
    };
    this.#targets.set(ID, target);
    this.#size.add(TARGET_BYTES);
    return target;
  }

  #meshGatewayMode(mode: string): string {
    const { meshGatewayMode = "" } = this.#request.overrides ?? {};
    if (meshGatewayMode === "" || meshGatewayMode === mode) return mode;
    this.#effective = { ...this.#effective, meshGatewayMode };
    return meshGatewayMode;
  }

  #connectTimeout(entry: ServiceResolver | undefined): number {
    const configured = entry?.ConnectTimeout || DEFAULT_CONNECT_TIMEOUT;
    const { connectTimeout = 0 } = this.#request.overrides ?? {};
    if (connectTimeout <= 0 || connectTimeout === configured) return configured;
    this.#effective = { ...this.#effective, connectTimeout };
    return connectTimeout;
  }

  /**
   * Returns the failover of a target; null if it has none. The failover targets get no failover of
   * their own.
   */
  #failover(target: DiscoveryTarget, entry: ServiceResolver | undefined): Resolver["Failover"] {
    const failover = entry?.Failover?.[target.ServiceSubset] ?? entry?.Failover?.["*"];
    if (failover === undefined) return null;
    const datacenters = failover.Datacenters?.length ? failover.Datacenters : [""];
    const destinations: readonly Partial<Destination>[] = failover.Targets?.length
      ? failover.Targets
      : datacenters.map((Datacenter) => ({ ...failover, Datacenter }));
    const Targets = destinations
      .map((destination) => redirect(target, destination, this.#request.datacenter))
      .filter((destination) => this.#visit(destination) !== target.ID)
      .map((destination) => this.#resolve(destination).target.ID);
    const Policy = failover.Policy ?? this.#find("proxy-defaults", GLOBAL)?.FailoverPolicy ?? null;
    return Targets.length === 0 ? null : { Targets, Policy };
  }

  #local = (to: Pick<Destination, "Service"> & Partial<Destination>): Destination => ({
    Service: to.Service,
    ServiceSubset: to.ServiceSubset ?? "",
    Namespace: to.Namespace || DEFAULT_SCOPE,
    Partition: to.Partition || DEFAULT_SCOPE,
    Datacenter: this.#request.datacenter,
    Peer: "",
  });

  #nodeName = (service: string): string =>
    targetId({ ...this.#local({ Service: service }), Datacenter: "" });

  #requireProtocol(service: string): void {
    const protocol = protocolOf(this.#find, service);
    this.#protocol ||= protocol;
    if (protocol === this.#protocol) return;
    throw refused(
      `discovery chain "${this.#request.service}" uses inconsistent protocols; service "${service}" has "${protocol}" which is not "${this.#protocol}"`,
    );
  }
}

/**
 * Returns the last route of a router, which sends all requests that no other route matches to the
 * service itself.
 */
const routeToAll = ({ Service, Namespace, Partition }: Destination): ServiceRoute => ({
  Match: {
    HTTP: {
      PathExact: "",
      PathPrefix: "/",
      PathRegex: "",
      CaseInsensitive: false,
      Header: null,
      QueryParam: null,
      Methods: null,
    },
  },
  Destination: {
    Service,
    ServiceSubset: "",
    Namespace,
    Partition,
    PrefixRewrite: "",
    RequestTimeout: 0,
    NumRetries: 0,
    RetryOnConnectFailure: false,
    RetryOnStatusCodes: null,
    RetryOn: null,
    IdleTimeout: 0,
    RequestHeaders: null,
    ResponseHeaders: null,
  },
});

const isEmpty = (entry: ServiceResolver): boolean =>
  entry.DefaultSubset === "" &&
  entry.ConnectTimeout === 0 &&
  entry.RequestTimeout === 0 &&
  entry.LoadBalancer === null &&
  entry.PrioritizeByLocality === null &&
  entry.Redirect === null &&
  !hasKeys(entry.Subsets) &&
  !hasKeys(entry.Failover);

/**
 * Checks that the resolver of an external service has no settings such as redirects or subsets.
 * Proxies do not resolve services outside the mesh.
 */
function requireNoSettings(service: string, entry: ServiceResolver | undefined): void {
  const settings = {
    redirects: entry?.Redirect ?? {},
    subsets: entry?.Subsets ?? {},
    failover: entry?.Failover ?? {},
  };
  for (const [name, setting] of Object.entries(settings)) {
    if (Object.keys(setting).length === 0) continue;
    throw refused(
      `service "${service}" has an external SNI set; cannot define ${name} for external services`,
    );
  }
}
