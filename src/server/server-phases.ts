/** The phases of a server's start that create Raft, port 8300, snapshots and the leader loop. `start` in server.ts runs them. */
import { join } from "node:path";
import { requireAccess } from "../acl/index.ts";
import { MILLISECOND } from "../go/index.ts";
import { StreamTransport } from "../raft/index.ts";
import { dialServer, requestSnapshot, type RpcHandlers } from "../rpc/index.ts";
import { BackupSchedule } from "./backup/index.ts";
import { BootstrapExpect } from "./bootstrap-expect.ts";
import { raftStatsOf, type Consensus } from "./consensus.ts";
import { datacenterMaps, forwardToDatacenter } from "./routing/datacenter-router.ts";
import { createFsm, type Fsm } from "./fsm.ts";
import { signClientAgent } from "./sign-client-agent.ts";
import type { CaContext } from "./endpoints/index.ts";
import { LeaderLoop } from "./leader/leader-loop.ts";
import { initialAutopilot, LeaderRoutines } from "./leader/leader-routines.ts";
import { enableVirtualIps } from "./leader/virtual-ips.ts";
import { startRaftConsensus, type RaftConsensus } from "./raft-consensus.ts";
import type { RaftStorage } from "./raft-storage.ts";
import { listenRpc, type RpcPort } from "./rpc-port.ts";
import { remoteLeader, type Base, type Wan } from "./server-base.ts";
import { bootstrapConfigEntries, migrateIntentionsOf, type Apply } from "./server-delegate.ts";
import { runsConsul, supportsPreVote } from "./feature-gates.ts";
import { timeCommands, timeTransport } from "./server-metrics.ts";
import { diskSpool, memorySpool, ServerSnapshots } from "./snapshots.ts";
import { ReadView } from "./state/index.ts";
import { Verifier } from "./verify/index.ts";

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
      replica: () => later.verifier.hooks,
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
    meter: base.meter,
    handlers,
    snapshots: {
      save: (options) => later.snapshots.save(options),
      restore: (archive, options) => later.snapshots.restore(archive, options),
    },
    loadGrpc: async () => {
      const { createGrpcServer } = await import("./grpc/index.ts");
      return createGrpcServer({ ...base, logger: logger.named("grpc"), tokens: base.acl?.tokens });
    },
    acceptRaft: (stream, connection) => transport.accept(stream, connection),
    isServerAddress: (host) => base.lookup.hasAddress(undefined, host),
    isOpen: () => status.isOpen,
  });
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
    supportsPreVote: (id) => supportsPreVote(lookup.byId(id)),
    onFailure: (error) => onFailure(`raft has failed: ${error.message}`),
  });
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
    requireRestorable: ({ tables }) => base.gates.requireRestorable(new ReadView(tables)),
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

export function createVerifier(base: Base, { rpc }: Wan): Verifier {
  const { platform, clock, logger, config, datacenter, self, store, lookup, tls, later } = base;
  return new Verifier({
    clock,
    random: platform.random.fork("verify"),
    logger: logger.named("verify"),
    store,
    appliedIndex: () => later.consensus.appliedIndex,
    self: { ...self, name: config.nodeName, runsConsul: false },
    otherServers: () =>
      later.consensus.members
        .filter(({ id }) => id !== self.id)
        .map(({ id, address }) => {
          const known = lookup.byId(id);
          const current = lookup.addressOf(id, address) ?? address;
          return { id, address: current, name: known?.name ?? id, runsConsul: runsConsul(known) };
        }),
    call: (server, method, args, options) => rpc.call(server, method, args, options),
    staleSnapshotOf: async ({ address }, token) => {
      const stream = await dialServer({ clock, dial: tls.connect }, address, datacenter);
      return requestSnapshot(stream, { datacenter, consistency: "stale", token }, clock);
    },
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
    gates: base.gates,
    migrateIntentions: () => migrateIntentionsOf(base, writes),
    pool,
    rpc,
    delegate,
    ca,
    verifier: later.verifier,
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
      createInitialAcls: () => routines.createInitialAcls(),
      bootstrapMesh: async () => {
        // A new cluster never writes the table of Consul 1.8. Other migrations do not delay the leader.
        if (store.view().intentions.legacyRecords().length === 0)
          await migrateIntentionsOf(base, writes);
        if (ca !== undefined) await enableVirtualIps({ ...base, apply });
        await bootstrapConfigEntries(base, writes);
      },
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
