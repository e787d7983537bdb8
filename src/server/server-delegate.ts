/** The phases of a server's start that create its writes and its RPC endpoints. */
import { RollcallError } from "../errors/index.ts";
import { NO_BACKUPS, type Command } from "../model/index.ts";
import {
  callAsNewClient,
  isForNewClients,
  outcomeOf,
  type RpcPool,
  type CallOptions,
  type NewClientMethod,
  type RemoteMethods,
  type Delegate,
  type RemoteServer,
} from "../rpc/index.ts";
import { loadLogins } from "./acl-context.ts";
import { createAutoConfigContext } from "./auto-config-context.ts";
import type { Consensus } from "./consensus.ts";
import { datacenterForwardingDelegate, forwardToDatacenter } from "./routing/datacenter-router.ts";
import {
  createBootstrapEntries,
  AgentTasks,
  localDelegate,
  LockQueues,
  migrateIntentions,
} from "./endpoints/index.ts";
import { forwardingDelegate } from "./routing/forwarding.ts";
import { createCaContext } from "./ca-context.ts";
import type { CaContext } from "./endpoints/index.ts";
import { CoordinateBatches } from "./leader/coordinate-batches.ts";
import { limitRequests } from "./routing/request-limits.ts";
import { secondaryDelegate } from "./routing/primary-datacenter.ts";
import { remoteLeader, type Base, type Wan } from "./server-base.ts";
import { runsConsul } from "./feature-gates.ts";
import { noLeaderText } from "./routing/server-lookup.ts";
import { withAppliedPermissions } from "./token-catch-up.ts";

export interface Apply {
  readonly apply: Consensus["apply"];
  /** @throws {RollcallError} the store's error */
  readonly applyOrThrow: (command: Command) => Promise<void>;
}

export function timedApply({ metrics, invalidations, acl, later }: Base): Apply {
  const timed = invalidations.track(metrics.timeApply((command) => later.consensus.apply(command)));
  const apply = acl?.pending.track(timed) ?? timed;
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
    hasLegacyServers: () => !base.gates.isOpen("ID of the CA's key"),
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
    verifyReplicas: async (Token) => {
      const leader = remoteLeader(base);
      if (leader !== undefined && !runsConsul(lookup.byAddress(leader.address))) {
        try {
          // The leader reports the result in autopilot's health.
          return await rpc.call(leader, "Operator.Verify", { Datacenter: datacenter, Token });
        } catch (error) {
          // If the leader has failed, this server compares the others.
          if (outcomeOf(error) === undefined) throw error;
        }
      }
      return later.verifier.verify(Token);
    },
    sessionTimers: { renew: (id) => later.leaderLoop.renewSession(id) },
    coordinates,
    lockDelayMs,
    gates: base.gates,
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
  const here = config.devMode ? local : withAppliedPermissions(forwarding(), base.tokenCatchUp);
  later.delegate = datacenterForwardingDelegate(
    { ...router, callRemote: callOtherDatacenter },
    here,
  );
  return later.delegate;
}

/** Migrates the intentions of a primary datacenter, if the mesh is enabled. */
export async function migrateIntentionsOf(base: Base, { apply }: Apply): Promise<void> {
  const { connect, datacenter, primaryDatacenter } = base.config;
  if (connect.isEnabled && datacenter === primaryDatacenter)
    await migrateIntentions({ ...base, apply });
}

/** Creates the missing entries of `config_entries.bootstrap`. Secondary datacenters replicate theirs from the primary one. */
export async function bootstrapConfigEntries(base: Base, { apply }: Apply): Promise<void> {
  const { bootstrapEntries, datacenter, primaryDatacenter } = base.currentConfig();
  if (datacenter !== primaryDatacenter) return;
  await createBootstrapEntries({ ...base, apply }, bootstrapEntries);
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
