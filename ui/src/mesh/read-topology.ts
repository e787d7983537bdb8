/**
 * Reads the records from which topology.ts derives the edges of a service. Consul's servers provide
 * them too. The requests follow one another, because browsers allow few connections to an agent.
 */
import {
  ApiError,
  type CallOptions,
  type CheckServiceNode,
  type Client,
  type ErrorReason,
  type Troubleshooting,
} from "@rollcall/client";
import { isForbidden } from "../api/errors.ts";
import { ANY, decidingIntention } from "./intentions.ts";
import {
  edgesOf,
  keyOf,
  neighborOf,
  type Edge,
  type Edges,
  type MeshRecords,
  type Neighbor,
} from "./topology.ts";

export interface Topology extends Edges, Pick<MeshRecords, "kind" | "inbound" | "outbound"> {
  /** The proxies and terminating gateways of the service, and its native instances. */
  readonly endpoints: readonly CheckServiceNode[];
  /**
   * The instances of each upstream in another datacenter or a peer, by the key of its edge. It
   * lacks those that cannot be read.
   */
  readonly remote: ReadonlyMap<string, readonly CheckServiceNode[]>;
  /** Whether the token may not read all of it. */
  readonly isPartial: boolean;
}

interface Subject {
  readonly service: string;
  readonly dc: string;
}
interface BoundGateway {
  readonly Name: string;
  readonly Services?: Readonly<Record<string, unknown>> | null;
}

const registered = (name: string): Neighbor => ({ name, isRegistered: true });
const ALL = { source: ANY, destination: ANY };
const REMOTE_TIMEOUT_MS = 2000;

export async function readTopology(
  api: Client,
  options: CallOptions,
  subject: Subject,
): Promise<Topology> {
  const { service, dc } = subject;
  const reader = new TopologyReader(api, options, subject);
  const [first] = await api.health.service(service, options);
  const kind = first?.Service.Kind ?? "";
  const endpoints = await reader.endpoints(service, { "merge-central-config": true });
  const listed = endpoints
    .flatMap(({ Service }) => Service.Proxy.Upstreams ?? [])
    .filter(({ CentrallyConfigured }) => CentrallyConfigured !== true);
  const isGateway = kind.endsWith("-gateway");
  const records: MeshRecords = {
    service,
    kind,
    upstreams: isGateway
      ? await reader.servicesOfGateway(kind)
      : listed.map((one) => neighborOf(one, dc)),
    downstreams: isGateway
      ? []
      : [...(await reader.callers()), ...(endpoints.length > 0 ? [{ name: ANY }] : [])],
    inbound: isGateway ? [] : await reader.intentions("destination"),
    outbound: await reader.intentions("source"),
  };
  const edges = edgesOf({ ...records, isAllowedByDefault: await reader.defaultPolicy(records) });
  const remote = await reader.remoteEndpoints(edges.upstreams);
  return { ...records, ...edges, endpoints, remote, isPartial: reader.isPartial };
}

/**
 * Returns the answers of `/v1/connect/troubleshoot` for the edges that proxies are set up to use,
 * by their side and key. It lacks the edges that the endpoint cannot follow, and those without an
 * answer in time.
 */
export async function readAnswers(
  api: Client,
  options: CallOptions,
  { service }: Subject,
  edges: Edges & Pick<Topology, "kind">,
): Promise<ReadonlyMap<string, Troubleshooting>> {
  const answers = new Map<string, Troubleshooting>();
  const isFollowed = ({ isRegistered, isPreparedQuery, datacenter }: Edge): boolean =>
    isRegistered === true &&
    !isPreparedQuery &&
    !datacenter &&
    edges.kind !== "terminating-gateway";
  for (const side of ["upstreams", "downstreams"] as const) {
    for (const { name, peer = "", key } of edges[side].filter(isFollowed)) {
      const [source, destination] = side === "upstreams" ? [service, name] : [name, service];
      const request = { ...options, source, destination, peer, timeoutMs: REMOTE_TIMEOUT_MS };
      const answer = await api.call("GET /v1/connect/troubleshoot", request).catch(() => undefined);
      if (answer !== undefined) answers.set(side + key, answer.value);
    }
  }
  return answers;
}

/** The reasons for a feature that these servers lack or have disabled. Some errors name none. */
const LACKING: readonly (ErrorReason | undefined)[] = [
  undefined,
  "method-unknown",
  "config-kind-unknown",
  "mesh-disabled",
  "peering-disabled",
];

/** Returns the result of a read, or undefined without the permission or the feature. */
const ifAvailable = <T>(reading: Promise<T>, onForbidden?: () => void): Promise<T | undefined> =>
  reading.catch((error: unknown) => {
    if (isForbidden(error)) onForbidden?.();
    else if (!(error instanceof ApiError) || !LACKING.includes(error.reason)) throw error;
    return undefined;
  });

class TopologyReader {
  isPartial = false;
  readonly #api: Client;
  readonly #options: CallOptions;
  readonly #subject: Subject;

  constructor(api: Client, options: CallOptions, subject: Subject) {
    this.#api = api;
    this.#options = options;
    this.#subject = subject;
  }

  async endpoints(path: string, query: object = {}): Promise<readonly CheckServiceNode[]> {
    const request = { ...this.#options, ...query, path };
    const { value, isPartial } = await this.#api.call("GET /v1/health/connect/:service", request);
    this.isPartial ||= isPartial;
    return (value ?? []) as readonly CheckServiceNode[];
  }

  /** @throws {ApiError} without the permission: the verdicts would be wrong */
  async intentions(by: "source" | "destination") {
    const { service } = this.#subject;
    const request = { ...this.#options, by, name: [service] };
    return (
      (await this.#api.call("GET /v1/connect/intentions/match", request)).value?.[service] ?? []
    );
  }

  /** Asks about a connection that no intention applies to. */
  async defaultPolicy(records: MeshRecords): Promise<boolean | undefined> {
    const { downstreams, upstreams } = edgesOf(records);
    const open = [...downstreams, ...upstreams].find(
      ({ connection, intention, peer }) => connection && !intention && !peer,
    );
    // The check knows no peers. For their edges, only an intention between all services can hide
    // the default.
    if (open === undefined && decidingIntention(records.outbound, ALL) !== undefined) {
      return undefined;
    }
    const { source, destination } = open?.connection ?? ALL;
    const request = { ...this.#options, source, destination };
    return (await ifAvailable(this.#api.call("GET /v1/connect/intentions/check", request)))?.value
      .Allowed;
  }

  async servicesOfGateway(kind: string): Promise<readonly Neighbor[]> {
    const { service } = this.#subject;
    if (kind === "api-gateway") {
      const bound = (await this.#boundGateways()).find(({ Name }) => Name === service);
      return Object.keys(bound?.Services ?? {}).map(registered);
    }
    const request = { ...this.#options, path: service };
    const { value, isPartial } = await this.#api.call(
      "GET /v1/catalog/gateway-services/:gateway",
      request,
    );
    this.isPartial ||= isPartial;
    return (value ?? []).map(({ Service }) => registered(Service.Name));
  }

  /**
   * Returns the services and gateways that are set up to call the service, and the peers that it is
   * exported to.
   */
  async callers(): Promise<readonly Neighbor[]> {
    const [api, options, { service }] = [this.#api, this.#options, this.#subject];
    const listing = await this.#listingServices();
    const ingress = await api.call("GET /v1/health/ingress/:service", {
      ...options,
      path: service,
    });
    const bound = (await this.#boundGateways()).filter(({ Services }) =>
      Object.hasOwn(Services ?? {}, service),
    );
    const exported = await this.#neighbors(api.call("GET /v1/exported-services", options));
    const peers =
      exported?.value?.find(({ Service }) => Service === service)?.Consumers.Peers ?? [];
    return [
      ...listing.map(registered),
      ...((ingress.value ?? []) as readonly CheckServiceNode[]).map(({ Service }) =>
        registered(Service.Service),
      ),
      ...bound.map(({ Name }) => registered(Name)),
      ...peers.map((peer) => ({ name: ANY, peer })),
    ];
  }

  async remoteEndpoints(upstreams: readonly Neighbor[]): Promise<Topology["remote"]> {
    const found = new Map<string, readonly CheckServiceNode[]>();
    const unreachable = new Set<string | undefined>();
    for (const one of upstreams) {
      const { name, peer, datacenter: dc, isPreparedQuery } = one;
      if (isPreparedQuery || !(peer || dc) || unreachable.has(peer || dc)) continue;
      const timeoutMs = REMOTE_TIMEOUT_MS;
      // The proxies that a peer sends stand for its mesh gateways.
      const reading = peer
        ? this.#api.health.service(name, { ...this.#options, peer, timeoutMs })
        : this.endpoints(name, { dc, timeoutMs });
      const endpoints = await reading.catch(() => undefined);
      if (endpoints === undefined) unreachable.add(peer || dc);
      else found.set(keyOf(one), endpoints);
    }
    return found;
  }

  /** Returns the services whose proxies list this one as an upstream. */
  async #listingServices(): Promise<readonly string[]> {
    const { service } = this.#subject;
    const named = `Service.Proxy.Upstreams.DestinationName == ${JSON.stringify(service)}`;
    const names = await this.#servicesOfProxies(named);
    if (names.length === 0) return [];
    // A filter cannot require two fields of one upstream, and the name can be that of a query or of
    // a peer's service.
    const others =
      'Service.Proxy.Upstreams.DestinationType == prepared_query or Service.Proxy.Upstreams.DestinationPeer matches "."';
    const doubtful = await ifAvailable(this.#servicesOfProxies(`${named} and (${others})`));
    const found = new Set(names);
    for (const name of doubtful ?? []) {
      const upstreams = (await this.endpoints(name)).flatMap(
        ({ Service }) => Service.Proxy.Upstreams ?? [],
      );
      const isCaller = upstreams.some(
        (one) =>
          one.DestinationName === service &&
          !one.DestinationPeer &&
          one.DestinationType !== "prepared_query",
      );
      if (!isCaller) found.delete(name);
    }
    return [...found];
  }

  async #servicesOfProxies(filter: string): Promise<readonly string[]> {
    const { value, isPartial } = await this.#api.call("GET /v1/internal/ui/services", {
      ...this.#options,
      filter,
    });
    this.isPartial ||= isPartial;
    return (value ?? []).filter((one) => one.ConnectedWithProxy).map(({ Name }) => Name);
  }

  /** Waits for an optional read of neighbors, without which the topology is partial. */
  #neighbors<T>(reading: Promise<T>): Promise<T | undefined> {
    return ifAvailable(reading, () => void (this.isPartial = true));
  }

  async #boundGateways(): Promise<readonly BoundGateway[]> {
    const request = { ...this.#options, path: "bound-api-gateway" };
    const answer = await this.#neighbors(this.#api.call("GET /v1/config/:kindAndName", request));
    return (answer?.value ?? []) as readonly BoundGateway[];
  }
}
