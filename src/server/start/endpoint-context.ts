/** Creates what the handlers of RPC methods use. */
import { NO_BACKUPS, type Verification } from "../../model/index.ts";
import { onThreads } from "../../platform/index.ts";
import { outcomeOf, type RpcPool } from "../../rpc/index.ts";
import type { BackupSchedule } from "../backup/index.ts";
import {
  AgentTasks,
  LockQueues,
  valueOf,
  type AclContext,
  type CaContext,
  type EndpointContext,
} from "../endpoints/index.ts";
import { runsConsul } from "../feature-gates.ts";
import { CoordinateBatches } from "../leader/coordinate-batches.ts";
import { reportServers } from "../monitoring/report-servers.ts";
import type { Verifier } from "../verify/index.ts";
import { loadLogins } from "./acl-context.ts";
import { createAutoConfigContext } from "./auto-config-context.ts";
import type { Wan } from "./connect-servers.ts";
import type { Leader } from "./create-leader.ts";
import type { RaftParts, Writes } from "./create-raft.ts";
import { purgeServers } from "./record-history.ts";
import type { LocalState, ServerSetup } from "./server-setup.ts";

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
  readonly usage: EndpointContext["usage"];
  readonly verifier: Verifier;
  readonly backups: BackupSchedule | undefined;
}

export function createEndpointContext(
  setup: ServerSetup,
  options: EndpointOptions,
): EndpointContext {
  const { platform, logger, config, rules, pool, scope } = setup;
  const { state, raft, writes, wan, leader, acl, ca, backups } = options;
  const { store, lockDelays, invalidations } = state;
  const { consensus } = raft;
  const { clock } = platform;
  const lockDelayMs = (key: string): number => rules.lockDelayMs(lockDelays.remainingMs(key));
  const lockQueues = new LockQueues({ clock, store, lockDelayMs });
  const agentTasks = new AgentTasks({ ...platform, notify: (node) => pool.notifyAgentTask(node) });
  scope.use(
    consensus.subscribe(() => {
      if (consensus.isLeader) return;
      lockQueues.clear();
      agentTasks.clear();
    }),
  );
  return {
    platform,
    memory: setup.memory,
    store,
    datacenter: config.datacenter,
    address: config.advertiseAddr,
    limits: config,
    apply: writes.applyWithinQuota,
    leadership: {
      leader: () => consensus.leader?.address ?? "",
      peers: () => consensus.members.map(({ address }) => address),
      stateAgeMs: () => consensus.stateAgeMs ?? 0,
      servers: () => leader.routines.serverStates,
      serversIndex: () => consensus.membersIndex,
      transferTo: (id) => consensus.transferLeadership(id),
      removePeer: (id) => leader.routines.removePeer(id),
    },
    datacenters: {
      names: () => wan.datacenters.names,
      execute: (args) =>
        wan.forward(args.Datacenter, (server) =>
          wan.call(server, "PreparedQuery.ExecuteRemote", args),
        ),
    },
    history: raft.history,
    purgeServers: (token) => purgeServers(setup, raft, options.rpc, token),
    replicatedPrefixes: config.replicate.filter(({ writable }) => !writable),
    replicationStates: () => leader.routines.replications,
    backupStatus: () => backups?.status ?? NO_BACKUPS,
    storageUsage: () => state.quota.usage,
    verifyReplicas: (token) => verifyReplicas(setup, options, token),
    reportServers: (args) => reportServers({ ...setup, store, consensus, rpc: options.rpc }, args),
    recordServers: async (query, signal, caller) => {
      const { recordServers } = await onThreads(clock, import("../monitoring/record-servers.ts"));
      const parts = { store, authorizer: caller?.authorizer, permissions: acl?.tokens };
      return recordServers({ ...setup, ...parts, rpc: options.rpc }, query, signal);
    },
    usage: options.usage,
    sessionTimers: { renew: (id) => leader.loop.renewSession(id) },
    coordinates: scope.use(
      new CoordinateBatches(clock, logger, async (body) => {
        valueOf(await writes.applyWithinQuota({ type: "CoordinateBatchUpdate", body }));
      }),
    ),
    lockDelayMs,
    gates: raft.gates,
    isLegacyApi: config.http.apiCompatibility === "1.8",
    defaultIntentionPolicy: config.defaultIntentionPolicy,
    lockFences: state.lockFences,
    lockQueues,
    agentTasks,
    pendingLockDelay: (keys, ops = []) =>
      rules.awaitsInvalidations ? invalidations.wait(keys, ops) : undefined,
    acl,
    ca,
    peering: options.peering,
    autoConfig: createAutoConfigContext({ ...setup, logins: acl?.logins ?? loadLogins(platform) }),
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
      // If the leader has failed, this server compares the others.
      if (outcomeOf(error) === undefined) throw error;
    }
  }
  return verifier.verify(Token);
}
