/**
 * Tracks the servers of all datacenters, as the WAN pool reports them, and forwards requests for
 * another datacenter to one of its servers (Consul: agent/router, `forwardDC` in
 * agent/consul/rpc.go).
 */
import { getOrCreate, groupBy } from "../../collections/index.ts";
import {
  distanceNs,
  latestEpoch,
  replacesEpoch,
  type NetworkCoordinate,
  type NodeCoordinate,
} from "../../model/index.ts";
import type { Logger, Meter, Random } from "../../platform/index.ts";
import {
  isNoLeader,
  isRepeatable,
  outdatedMetaOf,
  returningEarly,
  serverFaultOf,
  knownServer,
  METHODS,
  type CallOptions,
  type DatacenterMap,
  type Delegate,
  type KeyringRequest,
  type KeyringResponse,
  type KnownServer,
  type MethodName,
  type Methods,
  type PoolMember,
  type RemoteServer,
} from "../../rpc/index.ts";
import { messageOf, refused, RollcallError } from "../../errors/index.ts";

interface DatacenterRouterOptions {
  /** This server's datacenter. */
  readonly own: string;
  /**
   * Whether calls to other datacenters go through mesh gateways, which select a server by its name.
   * The servers' addresses then do not matter.
   */
  readonly isRoutedByName?: boolean;
  readonly random: Random;
  /** Members of the WAN pool, in any status. */
  readonly members: () => readonly PoolMember[];
  /** Calls the listener after each change of the members. */
  readonly subscribe: (listener: () => void) => Disposable;
  /** Coordinates of the WAN members, including this server, by name. */
  readonly coordinates: () => ReadonlyMap<string, NetworkCoordinate>;
  /** This server's name in the WAN pool. */
  readonly ownName: string;
}

export class DatacenterRouter implements Disposable {
  readonly #options: DatacenterRouterOptions;
  readonly #subscription: Disposable;
  /**
   * The servers of each datacenter, except servers that left. Computed on demand, and discarded
   * when the pool changes.
   */
  #servers: ReadonlyMap<string, DatacenterServers> | undefined;
  /**
   * For each datacenter, the position of the server to call in its list of servers. The position
   * advances when that server fails.
   */
  readonly #offsets = new Map<string, number>();

  constructor(options: DatacenterRouterOptions) {
    this.#options = options;
    this.#subscription = options.subscribe(() => (this.#servers = undefined));
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
  }

  /**
   * The names of all datacenters: this server's first, then the others by the median round-trip
   * time to their servers (estimated from network coordinates), then by name.
   */
  get names(): readonly string[] {
    const { own, coordinates } = this.#options;
    const known = coordinates();
    const local = known.get(this.#options.ownName);
    const distances = [...this.#byName()]
      .filter(([name]) => name !== own)
      .map(([name, { all }]) => {
        return {
          name,
          distance: median(all.map((server) => distanceNs(local, known.get(server)))),
        };
      });
    const sorted = distances.sort(
      (a, b) => compare(a.distance, b.distance) || compare(a.name, b.name),
    );
    return [own, ...sorted.map(({ name }) => name)];
  }

  /** Returns the server to call in a datacenter; undefined if none is alive. */
  serverIn(datacenter: string): KnownServer | undefined {
    const alive = this.#byName().get(datacenter)?.alive ?? [];
    // Clients can send any datacenter name. Returning here keeps invented names from growing
    // `#offsets` without a bound.
    if (alive.length === 0) return undefined;
    return alive[this.#offsetOf(datacenter) % alive.length];
  }

  /** Returns a text that changes whenever calls to a datacenter go to another server or cluster. */
  selectionIn(datacenter: string): string {
    const server = this.serverIn(datacenter);
    const { id, address, tags } = server ?? {};
    return [this.#offsets.get(datacenter), id, address, tags?.ClusterID, tags?.Epoch].join();
  }

  aliveCount(datacenter: string): number {
    return this.#byName().get(datacenter)?.alive.length ?? 0;
  }

  isKnown(datacenter: string): boolean {
    return this.#byName().has(datacenter);
  }

  /** Calls the listener whenever a server of the datacenter becomes alive. */
  onServerAlive(datacenter: string, listener: () => void): Disposable {
    const aliveNames = (): readonly string[] =>
      this.#byName()
        .get(datacenter)
        ?.alive.map(({ name }) => name) ?? [];
    let names = aliveNames();
    // The constructor subscribed first, so its listener has already discarded the outdated
    // `#servers` when this listener runs.
    return this.#options.subscribe(() => {
      const before = names;
      names = aliveNames();
      if (names.some((name) => !before.includes(name))) listener();
    });
  }

  /**
   * Switches to the datacenter's next server, but only if the failed server is still the selected
   * server. Many calls can fail together, and would otherwise each skip one more server.
   */
  markFailed(datacenter: string, { name }: RemoteServer): void {
    if (this.serverIn(datacenter)?.name !== name) return;
    this.#offsets.set(datacenter, this.#offsetOf(datacenter) + 1);
  }

  #offsetOf(datacenter: string): number {
    const { random } = this.#options;
    // The first position is random, so that the servers of this datacenter do not all call the same
    // remote server.
    return getOrCreate(this.#offsets, datacenter, () => Math.floor(random.float() * 2 ** 16));
  }

  #byName(): ReadonlyMap<string, DatacenterServers> {
    this.#servers ??= groupByDatacenter(this.#options);
    return this.#servers;
  }
}

interface DatacenterServers {
  /** Names of all servers in the WAN pool. */
  readonly all: string[];
  alive: KnownServer[];
}

/**
 * Groups the servers of the WAN pool by datacenter. If a server of another datacenter has the
 * address of a server in this datacenter, requests for it would come back here in an endless loop.
 * It therefore does not count as alive.
 */
function groupByDatacenter({
  members,
  own,
  isRoutedByName = false,
}: DatacenterRouterOptions): ReadonlyMap<string, DatacenterServers> {
  const known = new Map<string, DatacenterServers>();
  const present = members()
    .toSorted((a, b) => compare(a.name, b.name))
    .flatMap((member) => knownServer(member) ?? [])
    .filter(({ status }) => !DEPARTED.has(status));
  const isAlive = ({ status }: KnownServer): boolean => status === "alive";
  const ownAddresses = new Set(
    present
      .filter((one) => one.tags.Datacenter === own && isAlive(one))
      .map(({ address }) => address),
  );
  for (const server of present) {
    const { Datacenter } = server.tags;
    const servers = known.get(Datacenter) ?? { all: [], alive: [] };
    known.set(Datacenter, servers);
    servers.all.push(server.name);
    const hasOwnAddress = !isRoutedByName && Datacenter !== own && ownAddresses.has(server.address);
    if (isAlive(server) && !hasOwnAddress) servers.alive.push(server);
  }
  for (const servers of known.values()) servers.alive = selectCluster(servers.alive);
  return known;
}

/**
 * Returns the servers of one cluster, if a datacenter has several. A restored cluster goes before
 * those that it replaces. Then the largest does, and then the earliest, because a server that has
 * lost its data starts a later one. Servers without a cluster ID can belong to any.
 */
function selectCluster(servers: readonly KnownServer[]): KnownServer[] {
  const identified = servers.filter(({ tags }) => tags.ClusterID !== undefined);
  const clusters = [...groupBy(identified, ({ tags }) => tags.ClusterID)].map(([id, own]) => {
    return { id, size: own.length, epoch: latestEpoch(own.map(({ tags }) => tags.Epoch ?? "")) };
  });
  const [selected] = clusters
    .filter(({ epoch }) => !clusters.some((other) => replacesEpoch(other.epoch, epoch)))
    .toSorted((a, b) => b.size - a.size || compare(a.epoch, b.epoch));
  return servers.filter(({ tags }) => [undefined, selected?.id].includes(tags.ClusterID));
}

/**
 * Returns the coordinates of each datacenter's servers, without the datacenter in their names:
 * `server1.dc2` becomes `server1`.
 */
export function datacenterMaps(
  coordinates: ReadonlyMap<string, NetworkCoordinate>,
): readonly DatacenterMap[] {
  const byDatacenter = new Map<string, NodeCoordinate[]>();
  for (const [name, Coord] of coordinates) {
    const dot = name.lastIndexOf(".");
    const datacenter = name.slice(dot + 1);
    const known = getOrCreate(byDatacenter, datacenter, () => []);
    known.push({ Node: name.slice(0, dot), Segment: "", Coord });
  }
  return [...byDatacenter].map(([Datacenter, Coordinates]) => {
    return { Datacenter, AreaID: "wan", Coordinates };
  });
}

const DEPARTED: ReadonlySet<PoolMember["status"]> = new Set(["left", "reaped"]);

function median(values: readonly number[]): number {
  return values.toSorted(compare)[Math.floor(values.length / 2)] ?? Number.POSITIVE_INFINITY;
}

function compare<T extends number | string>(a: T, b: T): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

interface ForwardingContext {
  readonly logger: Logger;
  readonly meter: Meter;
  readonly datacenter: string;
  readonly datacenters: DatacenterRouter;
}
interface DatacenterForwardingOptions extends ForwardingContext {
  readonly callRemote: <M extends MethodName>(
    server: RemoteServer,
    method: M,
    args: Methods[M]["args"],
    options: CallOptions,
  ) => Promise<Methods[M]["reply"]>;
}

const UNREACHABLE = "Remote DC has no server currently reachable";

/**
 * Forwards calls for another datacenter to one of its servers.
 *
 * @param local handles calls for this datacenter
 */
export function datacenterForwardingDelegate(
  forwarding: DatacenterForwardingOptions,
  local: Delegate,
): Delegate {
  return {
    call: (method, given, options = {}) => {
      // Agents of Consul pass the name on as a user has typed it.
      const Datacenter = given.Datacenter?.toLowerCase() ?? "";
      const args = Datacenter === (given.Datacenter ?? "") ? given : { ...given, Datacenter };
      const isHere = Datacenter === "" || Datacenter === forwarding.datacenter;
      if (isHere) return local.call(method, args, options);
      let attemptCount = 0;
      const call = async (server: RemoteServer, isLast: boolean) => {
        const current = attemptCount++ === 0 ? args : returningEarly(args);
        const own = { ...options, isLastResort: isLast && !METHODS[method].failsFast };
        const reply = await forwarding.callRemote(server, method, current, own);
        if (outdatedMetaOf(args, reply) !== undefined) {
          forwarding.datacenters.markFailed(Datacenter, server);
        }
        return reply;
      };
      const repetition = isRepeatable(method) ? "harmless" : "harmful";
      return forwardToDatacenter(forwarding, Datacenter, call, repetition);
    },
  };
}

/**
 * Calls the datacenter's servers one after the other, each once, until one of them handles the
 * request.
 *
 * @param call makes one attempt; `isLast` says that no other server remains
 * @param repetition whether it is harmless to send the request again if the outcome of an attempt
 *   is unknown
 * @throws {RollcallError} `dc/unknown`; `request/refused` if no server is reachable; the error of
 *   the server that responded
 */
export async function forwardToDatacenter<R>(
  { logger, meter, datacenters }: ForwardingContext,
  datacenter: string,
  call: (server: RemoteServer, isLast: boolean) => Promise<R>,
  repetition: "harmless" | "harmful" = "harmful",
): Promise<R> {
  for (let attemptsLeft = datacenters.aliveCount(datacenter); ; attemptsLeft -= 1) {
    const server = datacenters.serverIn(datacenter);
    if (server === undefined) {
      logger.warn("RPC request for DC is currently failing as no path was found", { datacenter });
      if (!datacenters.isKnown(datacenter)) throw new RollcallError("dc/unknown");
      throw refused(UNREACHABLE);
    }
    meter.count("rpc.cross-dc", 1, [["datacenter", datacenter]]);
    try {
      return await call(server, attemptsLeft <= 1);
    } catch (error) {
      const outcome = serverFaultOf(error, "own");
      if (outcome === undefined) throw error;
      logger.error("RPC failed to server in DC", {
        datacenter,
        server: server.address,
        error: messageOf(error),
      });
      datacenters.markFailed(datacenter, server);
      const mayRepeat = outcome === "not sent" || repetition === "harmless";
      // If the datacenter has no leader, no other server is tried, because each server would wait
      // for a leader again.
      if (!mayRepeat || isNoLeader(error) || attemptsLeft <= 1) throw error;
    }
  }
}

interface KeyringForwardingOptions extends ForwardingContext {
  /**
   * Applies a keyring request, such as installing a gossip key, to the gossip pools that this
   * server is a member of.
   */
  readonly callLocal: (request: KeyringRequest) => Promise<readonly KeyringResponse[]>;
  readonly callRemote: (
    server: RemoteServer,
    request: KeyringRequest,
    isLast: boolean,
  ) => Promise<readonly KeyringResponse[]>;
}

/**
 * Applies a keyring request in all datacenters, even if the request names only one (Consul:
 * `Internal.KeyringOperation`). An unreachable datacenter is reported as an error, because it would
 * be cut off if only the other datacenters changed their gossip key.
 */
export async function forwardKeyringRequest(
  forwarding: KeyringForwardingOptions,
  request: KeyringRequest,
): Promise<readonly KeyringResponse[]> {
  const { datacenters, datacenter, callLocal, callRemote } = forwarding;
  const own = callLocal(request);
  if (request.LocalOnly || request.Forwarded) return own;
  const others = datacenters.names.filter((name) => name !== datacenter);
  const remote = others.map(async (Datacenter): Promise<readonly KeyringResponse[]> => {
    const forwarded = { ...request, Datacenter, Forwarded: true };
    try {
      return await forwardToDatacenter(forwarding, Datacenter, (server, isLast) =>
        callRemote(server, forwarded, isLast),
      );
    } catch (error) {
      return [{ ...NO_KEYS, Datacenter, Error: messageOf(error) }];
    }
  });
  return (await Promise.all([own, ...remote])).flat();
}
const NO_KEYS = { WAN: false, Segment: "", Messages: {}, Keys: {}, PrimaryKeys: {}, NumNodes: 0 };
