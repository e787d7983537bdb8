/**
 * A client agent: finds the servers of its datacenter in the LAN pool, and forwards every request
 * to one of them.
 */
import { AccessRecorder, type PermissionSource } from "../../acl/index.ts";
import type { RuntimeConfig } from "../../config/index.ts";
import type { MemoryBudget } from "../../limits/index.ts";
import { DisposableScope, type Logger, type Platform } from "../../platform/index.ts";
import {
  AclClient,
  chainWrappers,
  clientDelegate,
  DEFAULT_QUERY,
  dialServer,
  FeedLookups,
  isOutdated,
  knownServer,
  LeaderRoute,
  localFeedServers,
  noServers,
  requestRestore,
  requireResponse,
  RpcPool,
  requestSnapshot,
  ServerList,
  serverLogName,
  withOutageDeadline,
  type DatacenterMap,
  type Delegate,
  type EventFire,
  type KeyringRequest,
  type KeyringResponse,
  type PoolMember,
  type RemoteServer,
  type RpcTls,
  type SnapshotOptions,
  type Snapshots,
} from "../../rpc/index.ts";
import { AGENT_CALL_PATH } from "../calls/call-path.ts";
import type { RpcRate } from "../calls/rpc-rate.ts";

export interface ClientOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly memory: MemoryBudget;
  readonly config: RuntimeConfig;
  readonly currentConfig: () => RuntimeConfig;
  readonly memberCount: () => number;
  readonly tls: RpcTls;
  readonly rpcRate: RpcRate;
}
export interface Client extends AsyncDisposable {
  readonly kind: "client";
  readonly delegate: Delegate;
  /** Answers repeated DNS lookups without a call. */
  readonly lookups: FeedLookups;
  readonly snapshots: Snapshots;
  /** Resolves tokens with the help of a server; undefined if access control is disabled. */
  readonly permissions: PermissionSource | undefined;
  fireEvent(event: EventFire): Promise<void>;
  datacenterMaps(): Promise<readonly DatacenterMap[]>;
  /** Passes the request to a server, which checks its token and applies it in all pools. */
  keyring(request: KeyringRequest): Promise<readonly KeyringResponse[]>;
  /**
   * Wraps a delegate so that its calls fail quickly while no server responds at all. See
   * rpc/outage-deadline.ts.
   */
  withOutageDeadline(delegate: Delegate, deadlineMs?: number): Delegate;
  readonly knownServerCount: number;
  /** Returns for how long all servers have been silent, or 0. See `RpcPool.outageMs`. */
  readonly outageMs: () => number;
  /** Adds, updates or removes a server after a change of a LAN member. */
  memberChanged(member: PoolMember): void;
  /**
   * Tells the list of servers that the agent is joining a pool, until the result is disposed. See
   * `ServerList.markAsJoining`.
   */
  markAsJoining(): Disposable;
  transferLeadership(): Promise<void>;
  drain(): Promise<void>;
  waitForRemoval(): Promise<void>;
}

/** Starts a client, which knows no server until `memberChanged` reports one. */
export function startClient(options: ClientOptions): Client {
  const { config, memory } = options;
  const { datacenter } = config;
  const { clock, scheduler } = options.platform;
  const scope = new DisposableScope();
  const logger = options.logger.named("client");
  let isLeaving = false;

  const connections = connectServers(options, logger, scope);
  const { pool, servers } = connections;
  const delegate = createDelegate({ ...options, logger }, scope, connections, () => isLeaving);
  const feeds = { clock, scheduler, memory, config, pool };
  const lookups = new FeedLookups({ ...feeds, servers: localFeedServers(datacenter, servers) });
  const current = () => findRespondingServer(connections);

  return {
    kind: "client",
    delegate,
    lookups: scope.use(lookups),
    permissions: createPermissions(options, logger, delegate),
    snapshots: forwardSnapshots(options, current),
    withOutageDeadline: (inner, deadlineMs) =>
      withOutageDeadline(
        inner,
        clock,
        () =>
          servers.all.map(
            (server) => () => pool.call(server, "Status.Ping", {}, { timeoutMs: PROBE_TIMEOUT_MS }),
          ),
        deadlineMs,
      ),
    markAsJoining: () => servers.markAsJoining(),
    fireEvent: async (event) => pool.call(await current(), "Internal.EventFire", event),
    datacenterMaps: async () => pool.call(await current(), "Coordinate.ListDatacenters", {}),
    keyring: async (request) => pool.call(await current(), "Internal.KeyringOperation", request),
    get knownServerCount() {
      return servers.count;
    },
    outageMs: () => pool.outageMs,
    memberChanged: (member) => {
      const server = knownServer(member);
      if (server === undefined || server.tags.Datacenter !== datacenter) {
        servers.remove(member.name);
      } else if (server.status === "alive") {
        logger.info("adding server", { server: serverLogName(server) });
        servers.add(server);
      } else {
        logger.info("removing server", { server: serverLogName(server) });
        servers.remove(server.name);
      }
    },
    transferLeadership: () => Promise.resolve(),
    drain: () => Promise.resolve(),
    waitForRemoval: () => Promise.resolve(),
    async [Symbol.asyncDispose]() {
      isLeaving = true;
      await scope[Symbol.asyncDispose]();
    },
  };
}

/** The servers that a client agent knows, and its connections to them. */
interface ServerConnections {
  readonly servers: ServerList;
  readonly pool: RpcPool;
}

function connectServers(
  { platform, memory, config, currentConfig, memberCount, tls }: ClientOptions,
  logger: Logger,
  scope: DisposableScope,
): ServerConnections {
  const { clock, scheduler, random } = platform;
  const { datacenter, rpcHoldTimeoutMs: holdTimeoutMs } = config;

  const pool: RpcPool = scope.use(
    new RpcPool({
      memory,
      clock,
      scheduler,
      logger,
      datacenter,
      dial: tls.connect,
      blocking: config,
      memberCount,
      onUnavailable: (server) => servers.demote(server),
      onRefused: tls.refused,
      timeoutMs: () => currentConfig().limits.rpcClientTimeoutMs,
    }),
  );
  scope.use(tls.onChange("dialer", () => pool.replaceConnections()));

  const servers: ServerList = scope.use(
    new ServerList({
      clock,
      random: random.fork("servers"),
      memberCount,
      holdTimeoutMs,
      isCurrent: (server) =>
        pool.call(server, "Session.Get", PROBE, { timeoutMs: PROBE_TIMEOUT_MS }).then(
          ({ meta }) => !isOutdated(meta),
          () => false,
        ),
      findLeader: (server) => findLeader(pool, server),
      interrupt: (server, reason) => pool.interrupt(server, reason),
    }),
  );
  return { servers, pool };
}

const findLeader = (pool: RpcPool, server: RemoteServer): Promise<string> =>
  pool
    .call(server, "Status.Leader", { Datacenter: "" }, { timeoutMs: PROBE_TIMEOUT_MS })
    .catch(() => "");

function createLeaderRoute({ clock }: Platform, { servers, pool }: ServerConnections): LeaderRoute {
  const read = { ...PROBE, Consistency: "default" } as const;
  return new LeaderRoute({
    clock,
    servers,
    findLeader: (server) => findLeader(pool, server),
    waitForLeader: async (server) => {
      await pool.call(server, "Session.Get", read, { timeoutMs: PROBE_TIMEOUT_MS }).catch(() => {});
    },
    closeIfSilent: (server) => {
      pool.interrupt(server, "the leader is not responding");
      pool.closeIfSilent(server);
    },
    closeIfIdle: (server) => pool.closeIfIdle(server),
  });
}

/**
 * Returns the server for a request that is sent only once. While there is a choice, the server must
 * first respond to a ping, so that the request is not lost on a server that has failed.
 *
 * @throws {RollcallError} if the agent knows no server
 */
async function findRespondingServer({ servers, pool }: ServerConnections): Promise<RemoteServer> {
  for (let leftCount = servers.count; ; leftCount -= 1) {
    const server = servers.current;
    if (server === undefined) throw noServers();
    if (leftCount <= 1) return server;
    try {
      await requireResponse(pool, server);
      return server;
    } catch {
      servers.demote(server);
    }
  }
}

/** Returns the delegate that takes a call to a server. */
function createDelegate(
  { platform, logger, memory, config }: ClientOptions,
  scope: DisposableScope,
  { servers, pool }: ServerConnections,
  isLeaving: () => boolean,
): Delegate {
  const { clock, random } = platform;
  const { datacenter, rpcHoldTimeoutMs: holdTimeoutMs } = config;
  const sending = { clock, random, logger, datacenter, holdTimeoutMs, servers, pool, isLeaving };
  const parts = { platform, scope, memory, config, servers, pool };
  const leaderRoute = scope.use(createLeaderRoute(platform, { servers, pool }));
  return chainWrappers(AGENT_CALL_PATH.client, parts, clientDelegate({ ...sending, leaderRoute }));
}

/**
 * Creates the component that resolves tokens on a client agent. Returns undefined if access control
 * is disabled.
 */
function createPermissions(
  { platform: { clock, scheduler }, memory, config, currentConfig, rpcRate }: ClientOptions,
  logger: Logger,
  delegate: Delegate,
): PermissionSource | undefined {
  if (!config.acl.enabled) return undefined;
  return new AclClient({
    memory,
    clock,
    scheduler,
    logger: logger.named("acl"),
    config: currentConfig,
    delegate: rpcRate.limitDelegate(delegate),
    recorder: new AccessRecorder(() => clock.now()),
  });
}

/** Saves and restores snapshots through the current server, each on a connection of its own. */
function forwardSnapshots(
  { platform: { clock }, config: { datacenter }, tls }: ClientOptions,
  current: () => Promise<RemoteServer>,
): Snapshots {
  // A server treats an empty datacenter as an unknown one, so name the agent's own.
  const withDatacenter = (request: SnapshotOptions): SnapshotOptions => ({
    ...request,
    datacenter: request.datacenter === "" ? datacenter : request.datacenter,
  });
  const dial = async (): ReturnType<typeof dialServer> =>
    dialServer({ clock, dial: tls.connect }, (await current()).address, datacenter);
  return {
    save: async (request) => requestSnapshot(await dial(), withDatacenter(request), clock),
    restore: async (archive, request) =>
      requestRestore(await dial(), withDatacenter(request), archive, clock),
  };
}

/**
 * A query that all servers answer without a permission, and at no cost. Its reply has the age of
 * their state.
 */
const PROBE = {
  ...DEFAULT_QUERY,
  Consistency: "stale",
  SessionID: "00000000-0000-0000-0000-000000000000",
} as const;
const PROBE_TIMEOUT_MS = 10_000;
