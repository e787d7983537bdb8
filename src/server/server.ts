/**
 * A Consul server: the state store, the Raft log that feeds it, the RPC port and the leader's
 * duties. `start` first creates all parts, with the functions in start/. Then it binds the port,
 * and starts Raft.
 */
import type { PermissionSource } from "../acl/index.ts";
import type { GrpcService } from "../grpc/index.ts";
import { SYSTEM_METADATA, type ClusterCreation } from "../model/index.ts";
import { DisposableScope, type Gauge } from "../platform/index.ts";
import { callerOf, knownServer } from "../rpc/index.ts";
import type {
  DatacenterMap,
  Delegate,
  EventFire,
  KeyringRequest,
  KeyringResponse,
  PoolMember,
  Snapshots,
} from "../rpc/index.ts";
import { catalogInstances, type CatalogInstances } from "./start/catalog-instances.ts";
import { ClockComparison } from "./monitoring/clock-comparison.ts";
import type { Bootstrapper } from "./consensus/bootstrapper.ts";
import { ClusterCreator } from "./start/cluster-creator.ts";
import type { Consensus } from "./consensus/consensus.ts";
import { ServerNotifications } from "./reports/notifications.ts";
import type { AnswerDns } from "./dataplane/index.ts";
import { serverGauges, stateGauges } from "./monitoring/gauges.ts";
import { ServiceHealthGauges } from "./monitoring/service-health-gauges.ts";
import {
  requireSafeLeave,
  transferLeadershipAway,
  waitForRemoval,
  type LeaveOptions,
} from "./voters/leave.ts";
import { findReplacedVoter } from "./voters/replaced-voter.ts";
import { RaftConsensus } from "./consensus/raft-consensus.ts";
import { datacenterMaps } from "./routing/datacenter-router.ts";
import { RequestLimits } from "./routing/request-limits.ts";
import type { RpcPort } from "./rpc-port/rpc-port.ts";
import type { ServerSnapshots } from "./rpc-port/snapshot-endpoint.ts";
import { createAclContext, createPermissions, createTokenCatchUp } from "./start/acl-context.ts";
import { createCaContext } from "./start/ca-context.ts";
import { ServiceFeeds } from "./endpoints/index.ts";
import { createCallPath, createEntrances, type CallPath } from "./start/call-path.ts";
import {
  connectDatacenters,
  createDatacenterRouter,
  createRpcPool,
} from "./start/connect-servers.ts";
import { createLeader, type Leader } from "./start/create-leader.ts";
import {
  bootstrapCluster,
  createRaft,
  createWrites,
  startRaft,
  type OnApplied,
} from "./start/create-raft.ts";
import { createRpcPort } from "./start/create-rpc-port.ts";
import { createBackups, createSnapshots, createVerifier } from "./start/create-snapshots.ts";
import { createEndpointContext } from "./start/endpoint-context.ts";
import { loadGrpcServices } from "./start/grpc-services.ts";
import { createPeeringContext, type PeerListener } from "./start/peering-context.ts";
import { recordUsage } from "./start/record-usage.ts";
import { createSetup, createState, type ServerOptions, type ServerSetup } from "./server-setup.ts";

export interface Server extends AsyncDisposable {
  readonly kind: "server";
  readonly delegate: Delegate;
  readonly consensus: Consensus;
  readonly snapshots: Snapshots;
  /** Undefined for a development server. */
  readonly clusterCreation: ClusterCreation | undefined;
  /** Resolves tokens, if possible from the state store; undefined if access control is disabled. */
  readonly permissions: PermissionSource | undefined;
  /**
   * Returns the token with all permissions that each leader creates for the servers. It is "" until
   * a leader has created it.
   */
  readonly serverToken: () => string;
  readonly gauges: readonly Gauge[];
  readonly clockComparison: Pick<ClockComparison, "offsetMs">;
  readonly notifications: ServerNotifications;
  /** Serves the connections from peered clusters. Undefined if cluster peering is disabled. */
  readonly peerListener: PeerListener | undefined;
  readonly knownDatacenterCount: number;
  /** Fires a user event in the datacenter that it names. */
  fireEvent(event: EventFire): Promise<void>;
  datacenterMaps(): Promise<readonly DatacenterMap[]>;
  /** Applies a keyring request in all datacenters. */
  keyring(request: KeyringRequest): Promise<readonly KeyringResponse[]>;
  /** Resolves once there is a leader; on the leader, once the catalog contains the LAN members. */
  readonly leaderEstablished: Promise<void>;
  /**
   * Creates the missing entries of `config_entries.bootstrap`, if this server is the leader. Call
   * it after a reload.
   */
  bootstrapConfigEntries(): Promise<void>;
  /** Creates the services that only servers have on `ports.grpc` and `ports.grpc_tls`. */
  loadGrpcServices(answerDns: AnswerDns | undefined): Promise<readonly GrpcService[]>;
  readonly instances: CatalogInstances;
  /** Reports a change of a LAN member. */
  memberChanged(member: PoolMember): void;
  /** Returns the address of a dead voter that this server replaces under a Consul leader. */
  replacedVoterAddress(): string | undefined;
  /**
   * Checks that the cluster can do without this server.
   *
   * @throws {RollcallError} `request/refused` if a leave would cost the cluster its quorum
   */
  requireSafeLeave(): Promise<void>;
  /** Transfers leadership to another server, if possible. Call it before leaving the LAN pool. */
  transferLeadership(): Promise<void>;
  /**
   * Asks clients to use other servers, and waits until their calls have ended. Call it before a
   * stop without a leave.
   */
  drain(): Promise<void>;
  /**
   * Resolves once the cluster no longer needs this server. Call it after leaving the LAN pool.
   *
   * @throws {RollcallError} `request/refused` if the quorum still needs this server after a timeout
   */
  waitForRemoval(): Promise<void>;
}

/**
 * Starts a server. Disposing the result stops it.
 *
 * @throws {RollcallError} `net/bind`, `disk/failed`; everything that was started is stopped then
 */
export async function startServer(options: ServerOptions): Promise<Server> {
  const scope = new DisposableScope();
  try {
    return await start(createSetup(options, scope));
  } catch (error) {
    await scope[Symbol.asyncDispose]();
    throw error;
  }
}

/** Creates the parts of a server, each from earlier ones. None of them runs yet. */
function createParts(setup: ServerSetup, isLeaving: () => boolean) {
  // These five callbacks refer to parts that are created further below. That is safe, because
  // nothing calls them before Raft starts.
  const onApplied: OnApplied = (index, effects) => leader.loop.onApplied(index, effects);
  const capture = () => snapshots.capture();
  const delegate: Delegate = {
    call: (method, args, options) => path.delegate.call(method, args, options),
  };
  const requestCommits = () => path.requestCommits();
  const onServerAlive = (name: string, listener: () => void): Disposable =>
    wan.datacenters.onServerAlive(name, listener);

  const state = createState(setup);
  const { store, quota } = state;
  const datacenters = createDatacenterRouter(setup);
  const rpc = createRpcPool(setup, store, datacenters);
  const raft = createRaft(setup, state, rpc, onApplied);
  const { consensus } = raft;
  const writes = createWrites(setup, state, raft);
  const ca = createCaContext(setup, { store, raft, writes, delegate });
  const verifier = createVerifier(setup, { store, consensus, rpc });
  const backups = createBackups(setup, { store, consensus }, capture);
  const peering = setup.config.peeringEnabled
    ? createPeeringContext(setup, { store, writes, ca })
    : undefined;
  const duties = { peering, writes, ca, verifier, backups };
  const routeTo = (name: string): string => `${datacenters.selectionIn(name)} ${rpc.closedCount}`;
  const calls = { rpc, delegate, onServerAlive, routeTo };
  const leader: Leader = createLeader(setup, { ...duties, ...calls, store, quota, raft });
  const leaderLoop = leader.loop;
  const tokenCatchUp = createTokenCatchUp(setup, { state, raft, rpc, leader, delegate });
  const acl = createAclContext(setup, { state, raft, rpc, leader, delegate, tokenCatchUp });
  const tokens = acl && createPermissions(setup, { raft, delegate }, acl);
  const wan = connectDatacenters(setup, rpc, datacenters, tokens);
  const snapshots: ServerSnapshots = createSnapshots(setup, {
    raft,
    wan,
    leaderLoop,
    tokens,
    quota,
  });
  const usage = recordUsage(setup, { store, raft, rpc, wan, acl });
  const notifications = new ServerNotifications({ ...setup, store, consensus, rpc });
  const context = { state, raft, rpc, wan, leader, acl, usage, notifications };
  const endpoints = createEndpointContext(setup, { ...duties, ...context });
  const feeds = setup.scope.use(new ServiceFeeds(endpoints, setup.memory, requestCommits));
  feeds.setCurrent(consensus.condition.kind === "current");
  const routing = { raft, rpc, wan, feeds, leaderLoop, tokenCatchUp, delegate, isLeaving };
  const path: CallPath = createCallPath(setup, { ...routing, endpoints });
  return {
    store,
    quota,
    raft,
    rpc,
    wan,
    leader,
    acl,
    tokens,
    snapshots,
    backups,
    verifier,
    peering,
    feeds,
    usage,
    notifications,
    delegate: path.delegate,
  };
}

type Parts = ReturnType<typeof createParts>;

async function start(setup: ServerSetup): Promise<Server> {
  const { scope } = setup;
  let isLeaving = false;
  const parts = createParts(setup, () => isLeaving);
  const { raft, rpc, verifier } = parts;
  const { consensus } = raft;
  const leaderLoop = parts.leader.loop;
  const requestLimits = createRequestLimits(setup, parts);
  const entrances = createEntrances({ ...setup, consensus, requestLimits }, parts.delegate);
  const { external: delegate, rpcPort: rpcDelegate } = entrances;

  const creator =
    consensus instanceof RaftConsensus
      ? scope.use(new ClusterCreator(setup, { ...parts, consensus, gates: raft.gates }))
      : undefined;
  const port = scope.use(
    createRpcPort(setup, { ...parts, delegate, rpcDelegate, leaderLoop, requestLimits, creator }),
  );
  // These stop before the port, so that pending calls get their errors.
  for (const part of [consensus, verifier, leaderLoop]) scope.use(part);

  const hasRaft = consensus instanceof RaftConsensus;
  if (hasRaft) await startRaft(setup, consensus, raft.history);
  scope.use(raft.purger).start();
  await parts.usage.start();
  await port.listen();

  const bootstrap = hasRaft
    ? await bootstrapCluster(setup, consensus, rpc, raft.formerCluster)
    : undefined;
  const established = leaderLoop.start();
  // A development agent is the leader at once.
  if (!hasRaft) await established;
  const clockComparison = scope.use(compareClocks(setup, parts));
  const serviceHealth = setup.config.telemetry.serviceHealth
    ? scope.use(new ServiceHealthGauges({ ...setup, store: parts.store, consensus }))
    : undefined;

  return toServer(setup, parts, {
    requestLimits,
    delegate: entrances.ownAgent,
    port,
    creator,
    bootstrap,
    clockComparison,
    serviceHealth,
    markAsLeaving: () => void (isLeaving = true),
  });
}

function createRequestLimits(setup: ServerSetup, parts: Parts): RequestLimits {
  const { platform, logger } = setup;
  const { consensus } = parts.raft;
  return new RequestLimits({
    clock: platform.clock,
    logger: logger.named("rpc-rate-limit"),
    meter: setup.meter,
    limits: () => setup.currentConfig().requestLimits,
    isLeader: () => consensus.isLeader,
    isUnknownToken: (secret) => parts.acl?.tokens.isUnknown(secret) === true,
  });
}

/** Starts to compare this server's wall clock with the clocks of the other servers. */
function compareClocks(
  { platform, logger, lookup, nodeId }: ServerSetup,
  { rpc }: Parts,
): ClockComparison {
  return new ClockComparison({
    clock: platform.clock,
    logger,
    otherServers: () => lookup.all.filter(({ id }) => id !== nodeId),
    wallMsOf: async (server, timeoutMs) =>
      (await rpc.call(server, "Status.RaftStats", {}, { timeoutMs })).WallMs,
  });
}

/** The parts of a server that `start` adds to those of `createParts`. */
interface StartedParts {
  readonly requestLimits: RequestLimits;
  /** Handles the calls of this server's own agent. */
  readonly delegate: Delegate;
  readonly port: RpcPort;
  readonly creator: ClusterCreator | undefined;
  /**
   * The component that bootstraps a new cluster. It is undefined unless this server is configured
   * to do so.
   */
  readonly bootstrap: Bootstrapper | undefined;
  readonly clockComparison: ClockComparison;
  /** Undefined without `telemetry.service_health`. */
  readonly serviceHealth: ServiceHealthGauges | undefined;
  /** Makes calls fail at once, instead of waiting for a leader. */
  readonly markAsLeaving: () => void;
}

function leaveOptionsOf(setup: ServerSetup, { raft, rpc, leader }: Parts): LeaveOptions {
  const { platform, logger, config, nodeId, lookup } = setup;
  return {
    consensus: raft.consensus,
    lookup,
    rpc,
    clock: platform.clock,
    logger,
    ownId: nodeId,
    policy: () => leader.routines.autopilotConfig,
    drainMs: config.leaveDrainTimeMs,
  };
}

/** Returns the interface through which the agent uses a started server. */
function toServer(setup: ServerSetup, parts: Parts, started: StartedParts): Server {
  const { platform, logger, nodeId, pool, scope, lookup } = setup;
  const { raft, wan, leader } = parts;
  const { requestLimits, delegate, port, bootstrap, clockComparison, markAsLeaving } = started;
  const { consensus } = raft;
  const { loop: leaderLoop, routines } = leader;
  const instances = catalogInstances(parts.store, consensus, platform.scheduler);
  const leaveOptions = leaveOptionsOf(setup, parts);

  return {
    kind: "server",
    clockComparison,
    notifications: parts.notifications,
    delegate,
    consensus,
    snapshots: parts.snapshots,
    clusterCreation: started.creator,
    permissions: parts.tokens,
    serverToken: () => parts.store.view().systemMetadata(SYSTEM_METADATA.managementToken) ?? "",
    get gauges() {
      return [...readGauges(setup, parts), ...(started.serviceHealth?.read() ?? [])];
    },
    peerListener: parts.peering?.createListener(
      { delegate: parts.delegate, requestLimits },
      () => consensus.condition.hasState,
    ),
    get knownDatacenterCount() {
      return wan.datacenters.names.length;
    },
    leaderEstablished: leader.established,
    fireEvent: (event) =>
      requestLimits.run("Internal.EventFire", () => wan.fireEvent(event), callerOf(event)),
    datacenterMaps: () =>
      requestLimits.run("Coordinate.ListDatacenters", async () =>
        datacenterMaps(pool.wan.coordinates()),
      ),
    keyring: (request) =>
      requestLimits.run("Internal.KeyringOperation", () => wan.keyring(request), callerOf(request)),
    bootstrapConfigEntries: async () => {
      if (leaderLoop.isReady) await leader.bootstrapConfigEntries();
    },
    loadGrpcServices: (answerDns) =>
      loadGrpcServices(setup, { ...parts, requestLimits, instances, answerDns }),
    instances,
    memberChanged: (member) => {
      lookup.update(member);
      parts.usage.memberChanged(member);
      if (knownServer(member) !== undefined) void bootstrap?.check();
      routines.memberChanged(member);
    },
    replacedVoterAddress: () => findReplacedVoter(consensus, lookup, nodeId)?.address,
    requireSafeLeave: () => requireSafeLeave(leaveOptions),
    transferLeadership: () => transferLeadershipAway(consensus, logger),
    drain: () => port.drain(),
    waitForRemoval: () => {
      markAsLeaving();
      return waitForRemoval(leaveOptions);
    },
    async [Symbol.asyncDispose]() {
      markAsLeaving();
      await scope[Symbol.asyncDispose]();
    },
  };
}

function readGauges({ platform, config, metrics }: ServerSetup, parts: Parts): readonly Gauge[] {
  const { backups, verifier, quota } = parts;
  const { consensus } = parts.raft;
  const { loop: leaderLoop, routines } = parts.leader;
  const sources = { consensus, metrics, leaderLoop, routines, backups, verifier, quota };
  metrics.sampleSaturation(platform.host.loopBusyMs());
  const state = stateGauges(parts.store, config, platform.clock.wallMs());
  return [
    ...serverGauges(sources),
    ...state,
    ...(parts.peering?.gauges() ?? []),
    ...parts.notifications.gauges(),
  ];
}
