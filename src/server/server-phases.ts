/** The phases of a server's start, in the order in which `start` in server.ts runs them. */
import { join } from "node:path";
import type { RuntimeConfig } from "../config/index.ts";
import { requireAccess } from "../acl/index.ts";
import { messageOf, refused, RollcallError } from "../errors/index.ts";
import { MILLISECOND, NO_BACKUPS, type Command } from "../model/index.ts";
import {
  type DisposableScope,
  hostPort,
  type Logger,
  type Meter,
  type Platform,
} from "../platform/index.ts";
import { StreamTransport, type Peer } from "../raft/index.ts";
import {
  callAsNewClient,
  dialServer,
  isForNewClients,
  plaintextRpc,
  RpcPool,
  type CallOptions,
  type NewClientMethod,
  type RemoteMethods,
  type RpcHandlers,
  type Delegate,
  type EventFire,
  type KeyringRequest,
  type KeyringResponse,
  type RemoteServer,
  type RpcTls,
  type Snapshots,
} from "../rpc/index.ts";
import { createAclContext, loadLogins } from "./acl-context.ts";
import { BackupSchedule } from "./backup/index.ts";
import { createAutoConfigContext } from "./auto-config-context.ts";
import { ChangeLog } from "./change-log.ts";
import { KeyVersions } from "./key-versions.ts";
import { BootstrapExpect } from "./bootstrap-expect.ts";
import { raftStatsOf, type Consensus } from "./consensus.ts";
import {
  datacenterForwardingDelegate,
  datacenterMaps,
  DatacenterRouter,
  forwardKeyringRequest,
  forwardToDatacenter,
} from "./datacenter-router.ts";
import {
  createBootstrapEntries,
  AgentTasks,
  localDelegate,
  LockFences,
  LockQueues,
} from "./endpoints/index.ts";
import { forwardingDelegate } from "./forwarding.ts";
import { createFsm, type Fsm } from "./fsm.ts";
import { createCaContext } from "./ca-context.ts";
import { signClientAgent } from "./sign-client-agent.ts";
import type { CaContext } from "./endpoints/index.ts";
import { CoordinateBatches } from "./leader/coordinate-batches.ts";
import { createInitialAcls } from "./leader/initial-acls.ts";
import { LeaderLoop } from "./leader/leader-loop.ts";
import { initialAutopilot, LeaderRoutines } from "./leader/leader-routines.ts";
import { LockDelays } from "./leader/session-timers.ts";
import { startRaftConsensus, type RaftConsensus } from "./raft-consensus.ts";
import type { RaftStorage } from "./raft-storage.ts";
import { limitRequests } from "./request-limits.ts";
import { PendingInvalidations } from "./pending-invalidations.ts";
import { secondaryDelegate } from "./primary-datacenter.ts";
import { listenRpc, type RpcPort } from "./rpc-port.ts";
import { noLeaderText, ServerLookup } from "./server-lookup.ts";
import { ServerMetrics, timeCommands, timeTransport } from "./server-metrics.ts";
import type { ServerPool } from "./server-pool.ts";
import { SERVER_RULES, type ServerRules } from "./server-rules.ts";
import { diskSpool, memorySpool, ServerSnapshots } from "./snapshots.ts";

export interface ServerOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly meter: Meter;
  readonly config: RuntimeConfig;
  /** Returns the configuration since the last reload; default: `config`. */
  readonly currentConfig?: () => RuntimeConfig;
  readonly nodeId: string;
  readonly pool: ServerPool;
  /** Default: no TLS. */
  readonly tls?: RpcTls;
  /** Called when the server cannot continue. */
  readonly onFailure: (message: string) => void;
  /** Replaces rules of `SERVER_RULES`, in tests only. */
  readonly rules?: Partial<ServerRules> | undefined;
}
/** Parts that later phases create. Callbacks of earlier phases read them, at the earliest when Raft runs. */
interface LaterParts {
  wan: Wan;
  consensus: Consensus;
  delegate: Delegate;
  snapshots: Snapshots;
  /** Undefined if no backups are configured. */
  backups: BackupSchedule | undefined;
  leaderLoop: LeaderLoop;
  routines: LeaderRoutines;
}

export type Base = ReturnType<typeof openStore>;

/** Opens the state store and collects what every other phase uses. */
export function openStore(serverOptions: ServerOptions, scope: DisposableScope) {
  const { platform, config, nodeId, pool, meter, currentConfig = () => config } = serverOptions;
  const { clock } = platform;
  const self: Peer = {
    id: nodeId,
    address: hostPort({ host: config.advertiseAddr, port: config.ports.server }),
  };
  const lookup = new ServerLookup(clock, config.datacenter, pool.members());
  const metrics = new ServerMetrics({ clock, meter });
  const rules = { ...SERVER_RULES, ...serverOptions.rules };
  const store = rules.newStore();
  const changes = new ChangeLog({ clock, server: config.nodeName });
  const keyVersions = new KeyVersions({
    maxPerKey: config.limits.kvVersions,
    timeOf: (index) => changes.timeOf(index),
  });
  const logFailure = (error: unknown): void =>
    logger.error("failed to record the history of a change", { error: messageOf(error) });
  store.observe(changes, logFailure);
  store.observe(keyVersions, logFailure);
  const lockFences = new LockFences(rules.acceptsFence);
  store.observe(lockFences);
  const logger = serverOptions.logger.named("server");
  const later = {} as LaterParts;
  /** Handles calls for all datacenters. */
  const delegate: Delegate = {
    call: (method, args, options) => later.delegate.call(method, args, options),
  };
  const callServer: RpcPool["call"] = (server, method, args, options) =>
    later.wan.rpc.call(server, method, args, options);
  return {
    ...serverOptions,
    currentConfig,
    tls: serverOptions.tls ?? plaintextRpc(platform.network),
    logger,
    scope,
    clock,
    timing: { clock, meter },
    datacenter: config.datacenter,
    self,
    lookup,
    metrics,
    rules,
    store,
    changes,
    keyVersions,
    lockFences,
    acl: createAclContext({
      platform,
      logger: logger.named("acl"),
      store,
      config,
      currentConfig,
      delegate,
      replicationStatus: () => later.routines.aclReplicationStatus,
      servers: () => lookup.all,
      callServer,
    }),
    lockDelays: scope.use(new LockDelays(clock)),
    invalidations: new PendingInvalidations(store),
    status: { isOpen: false, isLeaving: false },
    delegate,
    later,
  };
}

export function createRaftTransport(base: Base): StreamTransport {
  const { scope, clock, logger, self, config, tls, datacenter, lookup, later } = base;
  const isMember = (id: string): boolean =>
    later.consensus.members.some((member) => member.id === id);
  const transport = scope.use(
    new StreamTransport({
      clock,
      logger: logger.named("raft"),
      self,
      shortTimeoutMs: 1000 * config.raft.multiplier,
      dial: (to, signal) => tls.connect(to.address, datacenter, signal),
      idAt: (address) =>
        lookup.byAddress(address)?.id ??
        later.consensus.members.find((member) => member.address === address)?.id,
      // Any host can join an open gossip pool as a new server.
      hasAddress: (id, host) => lookup.hasAddress(id, host) && (id === undefined || isMember(id)),
      isKnown: (id) => lookup.isKnown(id) || isMember(id),
    }),
  );
  scope.use(tls.onChange("dialer", () => transport.replaceConnections()));
  return transport;
}

/** Binds port 8300. Connections are accepted once `status.isOpen` is set. */
export function openRpcPort(base: Base, transport: StreamTransport): Promise<RpcPort> {
  const { platform, logger, config, tls, pool, metrics, status, later } = base;
  const handlers: RpcHandlers = {
    call: metrics.countRequests((method, args, options) =>
      later.delegate.call(method, args, options),
    ),
    hooks: {
      raftStats: () => raftStatsOf(later.consensus),
      fireEvent: (event) => later.wan.fireEvent(event),
      keyring: (request) => later.wan.keyring(request),
      datacenterMaps: () => datacenterMaps(pool.wan.coordinates()),
      signClientAgent: (request, signal) =>
        signClientAgent({ config, tls, delegate: base.delegate }, request, signal),
    },
  };
  return listenRpc({
    platform,
    logger,
    config,
    tls,
    handlers,
    snapshots: {
      save: (options) => later.snapshots.save(options),
      restore: (archive, options) => later.snapshots.restore(archive, options),
    },
    acceptRaft: (stream, connection) => transport.accept(stream, connection),
    isServerAddress: (host) => base.lookup.hasAddress(undefined, host),
    isOpen: () => status.isOpen,
  });
}

type Wan = ReturnType<typeof connectDatacenters>;

/** Creates the connection pool to other servers, and the calls to other datacenters. */
export function connectDatacenters(base: Base) {
  const { scope, platform, clock, logger, meter, datacenter, tls, pool, acl, later } = base;
  const rpc = scope.use(
    new RpcPool({
      clock,
      logger: logger.named("rpc"),
      datacenter,
      dial: tls.connect,
      onRefused: tls.refused,
    }),
  );
  scope.use(tls.onChange("dialer", () => rpc.replaceConnections()));
  const datacenters = scope.use(
    new DatacenterRouter({
      own: datacenter,
      ownName: pool.wan.ownName,
      random: platform.random.fork("datacenters"),
      members: () => pool.wan.members(),
      subscribe: (listener) => pool.wan.subscribe(listener),
      coordinates: () => pool.wan.coordinates(),
    }),
  );
  const router = { logger, meter, datacenter, datacenters };
  const tokenForOtherDatacenter = (token: string): string =>
    acl?.tokens.tokenForOtherDatacenter(token) ?? token;
  /** Calls a server of another datacenter. */
  const callOtherDatacenter: RpcPool["call"] = (server, method, args, options) => {
    const { Token = "" } = args as { readonly Token?: string };
    if (Token === "") return rpc.call(server, method, args, options);
    const forwarded = { ...(args as object), Token: tokenForOtherDatacenter(Token) } as typeof args;
    return rpc.call(server, method, forwarded, options);
  };
  const wan = {
    rpc,
    tokenForOtherDatacenter,
    callOtherDatacenter,
    datacenters,
    router,
    keyring: async (request: KeyringRequest): Promise<readonly KeyringResponse[]> => {
      await requireKeyringAccess(acl, request);
      return forwardKeyringRequest(
        {
          ...router,
          callLocal: (own) => pool.keyring(own),
          callRemote: (server, args) =>
            callOtherDatacenter(server, "Internal.KeyringOperation", args),
        },
        request,
      );
    },
    fireEvent: async (event: EventFire): Promise<void> => {
      const { Datacenter, Name, Payload, Token } = event;
      if (Datacenter === "" || Datacenter === datacenter) {
        if (acl !== undefined) {
          requireAccess(await acl.tokens.resolve(Token), "event", Name, "write");
        }
        pool.fireConsulEvent(Name, Payload ?? NO_BYTES);
        return;
      }
      await forwardToDatacenter(router, Datacenter, (server) =>
        callOtherDatacenter(server, "Internal.EventFire", event),
      );
    },
  };
  later.wan = wan;
  return wan;
}
const NO_BYTES = new Uint8Array(0);

/** @throws {RollcallError} with Consul's text and status 500 */
async function requireKeyringAccess(
  acl: Base["acl"],
  { Operation, Token }: KeyringRequest,
): Promise<void> {
  if (acl === undefined) return;
  const { authorizer } = await acl.tokens.resolve(Token);
  const isRead = Operation === "list";
  if (authorizer.allows("keyring", "", isRead ? "read" : "write")) return;
  throw refused(isRead ? "Reading keyring denied by ACLs" : "Modifying keyring denied due to ACLs");
}

/** Creates the Raft state machine: commands change the store, and their effects reach the leader's timers. */
export function createStoreFsm(base: Base): Fsm {
  const { store, platform, logger, timing, lockDelays, later } = base;
  const apply = timeCommands((index, command) => {
    const result = store.apply(index, command);
    if (result.kind === "refused") return result;
    const { effects } = result;
    for (const { key, delayNs } of effects.lockDelays) lockDelays.start(key, delayNs / MILLISECOND);
    later.leaderLoop.onApplied(index, effects);
    return result;
  }, timing);
  return createFsm({ store, random: platform.random, clock: platform.clock, logger, apply });
}

/** Starts Raft over the state machine. Commands are applied only after the caller has created all later parts. */
export function startRaft(
  base: Base,
  transport: StreamTransport,
  fsm: Fsm,
  storage: RaftStorage,
): Promise<RaftConsensus> {
  const { platform, logger, config, self, lookup, metrics, timing, onFailure } = base;
  return startRaftConsensus({
    platform,
    logger,
    storage: metrics.timeLogWrites(storage),
    self,
    transport: timeTransport(transport, timing),
    entriesOf: fsm.entriesOf,
    stateMachine: {
      ...fsm.stateMachine,
      apply: metrics.timeFsmApply((entry) => fsm.stateMachine.apply(entry)),
    },
    settings: config.raft,
    addressOf: (id, configured) => lookup.addressOf(id, configured),
    supportsPreVote: (id) => lookup.byId(id)?.tags.Features["pv"] !== undefined,
    onFailure: (error) => onFailure(`raft has failed: ${error.message}`),
  });
}

interface Apply {
  readonly apply: Consensus["apply"];
  /** @throws {RollcallError} the store's error */
  readonly applyOrThrow: (command: Command) => Promise<void>;
}

export function timedApply({ metrics, invalidations, later }: Base): Apply {
  const apply = invalidations.track(metrics.timeApply((command) => later.consensus.apply(command)));
  const applyOrThrow = async (command: Command): Promise<void> => {
    const result = await apply(command);
    if (result.kind === "refused") throw result.error;
  };
  return { apply, applyOrThrow };
}

/** @returns undefined if the service mesh is disabled */
export function createCa(base: Base, { apply }: Apply): CaContext | undefined {
  return createCaContext({
    ...base,
    apply,
    isLeader: () => base.later.consensus.isLeader,
    replicationToken: () => base.currentConfig().tokens.replication,
  });
}

/** Creates the RPC endpoints, behind forwarding to the leader and to other datacenters. */
export function createDelegate(
  base: Base,
  wan: Wan,
  { apply, applyOrThrow }: Apply,
  ca: CaContext | undefined,
): Delegate {
  const { scope, platform, clock, logger, config, datacenter, store, rules, status } = base;
  const { lookup, metrics, lockDelays, invalidations, later, pool } = base;
  const { consensus } = later;
  const { rpc, router, datacenters, callOtherDatacenter } = wan;
  const coordinates = scope.use(
    new CoordinateBatches(clock, logger, (body) =>
      applyOrThrow({ type: "CoordinateBatchUpdate", body }),
    ),
  );
  const lockDelayMs = (key: string): number => rules.lockDelayMs(lockDelays.remainingMs(key));
  const lockQueues = new LockQueues({ clock, store, lockDelayMs });
  const agentTasks = new AgentTasks({
    ...platform,
    notify: (node) => pool.notifyAgentTask(node),
  });
  const endWaits = (): void => {
    lockQueues.clear();
    agentTasks.clear();
  };
  scope.use(consensus.subscribe(() => consensus.isLeader || endWaits()));
  const endpoints = localDelegate({
    platform,
    store,
    datacenter,
    limits: config,
    apply,
    leadership: {
      leader: () => consensus.leader?.address ?? "",
      peers: () => consensus.members.map(({ address }) => address),
      lastContactMs: () => consensus.lastContactMs ?? 0,
      servers: () => later.routines.serverStates,
      serversIndex: () => consensus.membersIndex,
      transferTo: (id) => consensus.transferLeadership(id),
      removePeer: async (id) => consensus.change({ kind: "remove", id }),
    },
    datacenters: {
      names: () => datacenters.names,
      execute: (args) =>
        forwardToDatacenter(router, args.Datacenter, (server) =>
          callOtherDatacenter(server, "PreparedQuery.ExecuteRemote", args),
        ),
    },
    changesAfter: (index) => base.changes.after(index),
    keyVersions: (key) => base.keyVersions.of(key),
    replicatedPrefixes: config.replicate.filter(({ writable }) => !writable),
    replicationStates: () => later.routines.replications,
    backupStatus: () => later.backups?.status ?? NO_BACKUPS,
    sessionTimers: { renew: (id) => later.leaderLoop.renewSession(id) },
    coordinates,
    lockDelayMs,
    consulServer: () => consulServerOf(base),
    hasVirtualIps: config.http.apiCompatibility === "current",
    defaultIntentionPolicy: config.defaultIntentionPolicy,
    lockFences: base.lockFences,
    lockQueues,
    agentTasks,
    pendingLockDelay: (keys, ops = []) =>
      rules.awaitsInvalidations ? invalidations.wait(keys, ops) : undefined,
    acl: base.acl,
    ca,
    autoConfig: createAutoConfigContext({
      ...base,
      logins: base.acl?.logins ?? loadLogins(platform),
    }),
  });
  const local = limitRequests(metrics.countQueries(withPrimaryDatacenter(base, endpoints)), {
    clock,
    logger,
    limits: config.requestLimits,
  });
  const callRemote: RpcPool["call"] = (server, method, args, options) =>
    isForNewClients(method)
      ? callLeaderAsNewClient(base, server, method, args as never, options)
      : rpc.call(server, method, args, options);
  const forwarding = (): Delegate =>
    forwardingDelegate({
      clock,
      random: platform.random,
      holdTimeoutMs: config.rpcHoldTimeoutMs,
      maxQueryTimeMs: config.maxQueryTimeMs,
      consensus,
      answersLocally: rules.answersLocally,
      local,
      leader: () => remoteLeader(base),
      callRemote,
      isReady: () => later.leaderLoop.isReady,
      waitUntilReady: (signal) => later.leaderLoop.waitUntilReady(signal, config.rpcHoldTimeoutMs),
      isLeaving: () => status.isLeaving,
      noLeader: () => {
        const text = noLeaderText(consensus.members, lookup, clock.now());
        return new RollcallError("raft/no-leader", text);
      },
    });
  // A development agent is always the leader.
  const here = config.devMode ? local : forwarding();
  later.delegate = datacenterForwardingDelegate(
    { ...router, callRemote: callOtherDatacenter },
    here,
  );
  return later.delegate;
}

/** Returns the name of a server of this datacenter that runs Consul; undefined if there is none. */
const consulServerOf = ({ lookup, self }: Base): string | undefined =>
  lookup.all.find(({ id, tags }) => id !== self.id && tags.Features["pv"] === undefined)?.name;

/** Creates the missing entries of `config_entries.bootstrap`. Secondary datacenters replicate theirs from the primary one. */
export async function bootstrapConfigEntries(base: Base, { apply }: Apply): Promise<void> {
  const { bootstrapEntries, datacenter, primaryDatacenter } = base.currentConfig();
  if (datacenter !== primaryDatacenter) return;
  const consulServer = (): string | undefined => consulServerOf(base);
  await createBootstrapEntries({ ...base, apply, consulServer }, bootstrapEntries);
}

/** Forwards the call of a new client agent: as in Consul, the leader accepts it only on a connection for such agents. */
function callLeaderAsNewClient<M extends NewClientMethod>(
  { clock, tls }: Base,
  { address }: RemoteServer,
  method: M,
  args: RemoteMethods[M]["args"],
  { signal = new AbortController().signal }: CallOptions = {},
): Promise<RemoteMethods[M]["reply"]> {
  const dial = (dialing: AbortSignal) => tls.connectAsNewClient(address, dialing);
  return callAsNewClient({ clock, dial, signal }, method, args);
}

/** Forwards some methods if this is a secondary datacenter. */
function withPrimaryDatacenter({ acl, config, store, delegate }: Base, local: Delegate): Delegate {
  const { primaryDatacenter, datacenter } = config;
  if (datacenter === primaryDatacenter) return local;
  return secondaryDelegate(
    { primaryDatacenter, config: config.acl, store, tokens: acl?.tokens, primary: delegate },
    local,
  );
}

export function createSnapshots(
  base: Base,
  { router, tokenForOtherDatacenter }: Wan,
  { content, install }: Fsm,
): void {
  const { platform, clock, logger, datacenter, config, tls, acl, later } = base;
  const snapshots = new ServerSnapshots({
    clock,
    authorize: async (token) => {
      if (acl !== undefined) requireAccess(await acl.tokens.resolve(token), "acl", "", "write");
    },
    tokenForOtherDatacenter,
    logger: logger.named("snapshot"),
    datacenter,
    consensus: later.consensus,
    content,
    install,
    openSpool: async () =>
      config.devMode
        ? memorySpool()
        : diskSpool(platform.disk, join(config.dataDir, "raft", "restoring.tmp")),
    leader: () => remoteLeader(base),
    forward: (name, call) => forwardToDatacenter(router, name, call),
    dial: (server) =>
      dialServer({ clock, dial: tls.connect }, server.address, server.datacenter ?? datacenter),
    waitUntilReady: () => later.leaderLoop.waitUntilReady(undefined, config.rpcHoldTimeoutMs),
    onRestored: () => later.leaderLoop.reestablish(),
  });
  later.snapshots = snapshots;
  const { path, s3, ...schedule } = config.backup;
  if (path === "" && s3 === "") return;
  later.backups = new BackupSchedule({
    ...schedule,
    platform,
    logger: logger.named("backup"),
    datacenter,
    location: path || s3,
    ownId: base.nodeId,
    serverIds: () => later.consensus.members.map(({ id }) => id),
    capture: () => snapshots.capture(),
  });
}

/**
 * Creates the leader loop, which starts the leader routines when this server is elected.
 * @returns a promise that resolves once a leader is established
 */
export function createLeaderLoop(
  base: Base,
  { rpc }: Wan,
  writes: Apply,
  ca: CaContext | undefined,
) {
  const { applyOrThrow: apply } = writes;
  const { scope, platform, logger, meter, config, currentConfig } = base;
  const { nodeId, store, lookup, pool, later } = base;
  const { consensus, delegate } = later;
  const routines = new LeaderRoutines({
    platform,
    logger,
    meter,
    config,
    tokens: () => currentConfig().tokens,
    nodeId,
    store,
    consensus,
    lookup,
    pool,
    rpc,
    delegate,
    ca,
    apply,
    onContact: (lastContactMs) => base.metrics.sampleLastContact(lastContactMs),
  });
  later.routines = routines;
  let resolve = (): void => {};
  const promise = new Promise<void>((resolved) => (resolve = resolved));
  later.leaderLoop = scope.use(
    new LeaderLoop({
      ...base.timing,
      logger,
      store,
      consensus,
      datacenter: config.datacenter,
      initialAutopilot: initialAutopilot(config),
      createInitialAcls: async () => {
        const { acl, datacenter, primaryDatacenter } = config;
        if (!acl.enabled || datacenter !== primaryDatacenter) return;
        await createInitialAcls({ platform, logger, store, config: acl, apply });
      },
      bootstrapConfigEntries: () => bootstrapConfigEntries(base, writes),
      apply,
      onElected: () => pool.announceLeader(),
      startRoutines: async (termScope) => {
        await routines.start(termScope);
        if (later.backups !== undefined) termScope.use(later.backups.start());
        resolve();
      },
    }),
  );
  return { promise, resolve };
}

/** Bootstraps a new cluster: at once with `bootstrap`, else when `bootstrap_expect` servers are known. */
export async function bootstrapCluster(
  { clock, logger, config, self, lookup }: Base,
  { rpc }: Wan,
  consensus: RaftConsensus,
): Promise<BootstrapExpect> {
  const { bootstrap, bootstrapExpect, datacenter } = config;
  const expect = new BootstrapExpect({
    clock,
    logger,
    expect: bootstrapExpect,
    consensus,
    servers: () => lookup.all,
    peersOf: (server) => rpc.call(server, "Status.Peers", { Datacenter: datacenter }, {}),
  });
  if (bootstrap || bootstrapExpect === 1) await consensus.bootstrap([self]);
  if (bootstrap || bootstrapExpect <= 1) expect[Symbol.dispose]();
  else expect.check();
  return expect;
}

/** Tells the list of recent changes about each new leader. */
export function recordLeaders({ changes, lookup, self }: Base, consensus: Consensus): Disposable {
  const record = (): void => {
    const { leader, lastIndex } = consensus;
    const name = leader && (lookup.byId(leader.id)?.name ?? leader.id);
    const known = name === undefined ? undefined : { name, isSelf: leader?.id === self.id };
    changes.leaderChanged(known, lastIndex);
  };
  record();
  return consensus.subscribe(record);
}

/** Returns the leader's RPC address; undefined if this server is the leader or knows none. */
function remoteLeader({ later, self, lookup }: Base): RemoteServer | undefined {
  const { leader } = later.consensus;
  if (leader === undefined || leader.id === self.id) return undefined;
  const name = lookup.byId(leader.id)?.name ?? leader.id;
  return { name, address: leader.address };
}
