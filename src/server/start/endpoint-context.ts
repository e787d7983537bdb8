/** Creates what the handlers of RPC methods use. */
import { NO_BACKUPS, type Verification } from "../../model/index.ts";
import { onThreads, OrderedFailover, pause } from "../../platform/index.ts";
import { outcomeOf, type RpcPool } from "../../rpc/index.ts";
import type { ServerBackups } from "../backup/index.ts";
import {
  AgentTasks,
  MissedRestores,
  LockQueues,
  valueOf,
  type AclContext,
  type CaContext,
  type EndpointContext,
  type Leadership,
  type Locks,
  type Reports,
} from "../endpoints/index.ts";
import { runsConsul } from "../gates/feature-gates.ts";
import { CoordinateBatches } from "../leader/coordinate-batches.ts";
import { ownIdentity } from "../leader/replication-source.ts";
import type { ServerNotifications } from "../reports/notifications.ts";
import { reportServers } from "../reports/report-servers.ts";
import type { ServerUsage } from "../usage/index.ts";
import type { Verifier } from "../verify/index.ts";
import { loadLogins } from "./acl-context.ts";
import { createAutoConfigContext } from "./auto-config-context.ts";
import type { Wan } from "./connect-servers.ts";
import type { Leader } from "./create-leader.ts";
import type { RaftParts, Writes } from "./create-raft.ts";
import { createPurges } from "./purge-keys.ts";
import { purgeServers } from "./record-history.ts";
import type { LocalState, ServerSetup } from "../server-setup.ts";

interface EndpointOptions {
  readonly state: LocalState;
  readonly raft: RaftParts;
  readonly writes: Writes;
  readonly rpc: RpcPool;
  readonly wan: Wan;
  readonly leader: Leader;
  readonly acl: AclContext | undefined;
  readonly ca: CaContext | undefined;
  readonly peering: EndpointContext["peering"];
  readonly usage: ServerUsage;
  readonly notifications: ServerNotifications;
  readonly verifier: Verifier;
  readonly backups: ServerBackups | undefined;
}

export function createEndpointContext(
  setup: ServerSetup,
  options: EndpointOptions,
): EndpointContext {
  const { platform, logger, config, pool, scope } = setup;
  const { state, raft, writes, wan, leader, acl, ca, peering } = options;
  const { consensus } = raft;

  const locks = createLocks(setup, state);
  const missedRestores = new MissedRestores(platform.clock, state.store);
  scope.use(state.store.observe(missedRestores));
  const agentTasks = new AgentTasks({ ...platform, notify: (node) => pool.notifyAgentTask(node) });
  scope.use(
    consensus.subscribe(() => {
      if (consensus.isLeader) return;
      locks.queues.clear();
      agentTasks.clear();
    }),
  );

  return {
    platform,
    memory: setup.memory,
    datacenter: config.datacenter,
    settings: {
      address: config.advertiseAddr,
      defaultQueryTimeMs: config.defaultQueryTimeMs,
      maxQueryTimeMs: config.maxQueryTimeMs,
      sessionTtlMinMs: config.sessionTtlMinMs,
      defaultIntentionPolicy: config.defaultIntentionPolicy,
    },

    store: state.store,
    missedRestores,
    pendingChecks: state.pendingOwners,
    apply: writes.applyWithinQuota,
    gates: raft.gates,
    history: raft.history,
    purges: createPurges(setup, { ...options, store: state.store }),
    locks,
    coordinates: scope.use(
      new CoordinateBatches(platform.clock, logger, async (body) => {
        valueOf(await writes.applyWithinQuota({ type: "CoordinateBatchUpdate", body }));
      }),
    ),
    agentTasks,

    leadership: createLeadership(setup, options),
    datacenters: {
      names: () => wan.datacenters.names,
      execute: (args, signal) =>
        wan.forward(args.Datacenter, (server) =>
          wan.call(server, "PreparedQuery.ExecuteRemote", args, signal && { signal }),
        ),
      failover: new OrderedFailover(platform.clock),
    },
    replication: {
      readOnlyPrefixes: config.replicate.filter(({ writable }) => !writable),
      states: () => leader.routines.replications,
      identity: () =>
        ownIdentity(
          { store: state.store, apply: writes.applyOrThrow },
          { ClusterID: setup.nodeId, ...setup.lookup.byId(setup.nodeId)?.tags },
        ),
    },
    reports: createReports(setup, options),

    acl,
    ca,
    peering,
    autoConfig: createAutoConfigContext({ ...setup, logins: acl?.logins ?? loadLogins(platform) }),
  };
}

function createLocks(
  { platform: { clock }, rules }: ServerSetup,
  { store, lockFences, lockDelays, invalidations }: LocalState,
): Locks {
  const lockDelayMs = (key: string): number => rules.lockDelayMs(lockDelays.remainingMs(key));
  return {
    fences: lockFences,
    queues: new LockQueues({ clock, store, lockDelayMs }),
    delayMs: lockDelayMs,
    pendingDelay: (keys, ops = []) =>
      rules.awaitsInvalidations ? invalidations.wait(keys, ops) : undefined,
  };
}

function createLeadership(setup: ServerSetup, { raft, rpc, leader }: EndpointOptions): Leadership {
  const { consensus } = raft;
  return {
    leader: () => consensus.leader?.address ?? "",
    peers: () => consensus.members.map(({ address }) => address),
    stateAgeMs: () => consensus.stateAgeMs ?? 0,
    servers: () => leader.routines.serverStates,
    serversIndex: () => consensus.membersIndex,
    transferTo: (id) => consensus.transferLeadership(id),
    removePeer: (id) => leader.routines.removePeer(id),
    renewSession: (id) => leader.loop.renewSession(id),
    purgeHistory: (token) => purgeServers(setup, raft, rpc, token),
  };
}

/**
 * A new leader has not yet checked the servers or found a backup, and would report both as failed.
 * So these reports wait this long for it. The check of a dead server takes two seconds.
 */
const NEW_LEADER_MS = 3500;

function createReports(setup: ServerSetup, options: EndpointOptions): Reports {
  const {
    state: { store, quota },
    raft: { consensus },
    rpc,
    acl,
    backups,
    leader,
    usage,
    notifications,
  } = options;
  const { clock } = setup.platform;
  return {
    backups: async () => (await backups?.readStatus(NEW_LEADER_MS)) ?? NO_BACKUPS,
    serverHealth: async () => {
      await pause(clock, NEW_LEADER_MS, leader.routines.firstHealthCheck);
      return leader.routines.serverStates;
    },
    storage: () => quota.usage,
    servers: (args) =>
      reportServers({ ...setup, store, consensus, rpc, usage, notifications, backups }, args),
    testReceivers: (args) => notifications.test(args),
    top: async (query, signal, caller) => {
      const { recordServers } = await onThreads(clock, import("../reports/record-servers.ts"));
      const parts = { store, authorizer: caller?.authorizer, permissions: acl?.tokens };
      return recordServers({ ...setup, ...parts, rpc }, query, signal);
    },
    usage,
    verifyReplicas: (token) => verifyReplicas(setup, options, token),
  };
}

/**
 * Prefers the leader as the coordinator, because it reports the result in its metrics and in
 * autopilot's health.
 */
async function verifyReplicas(
  { config, lookup }: ServerSetup,
  { raft, rpc, verifier }: EndpointOptions,
  Token: string,
): Promise<Verification> {
  const leader = raft.remoteLeader();
  if (leader !== undefined && !runsConsul(lookup.byAddress(leader.address))) {
    try {
      return await rpc.call(leader, "Operator.Verify", { Datacenter: config.datacenter, Token });
    } catch (error) {
      // If the leader is unreachable, this server runs the verification itself. Other errors go to
      // the caller.
      if (outcomeOf(error) === undefined) throw error;
    }
  }
  return verifier.verify(Token);
}
