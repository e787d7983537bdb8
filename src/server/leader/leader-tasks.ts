/** The background tasks that a server runs while it is the leader. */
import type { TxnOp } from "../../model/index.ts";
import { raftStatsOf } from "../consensus/consensus.ts";
import { AclReplicator } from "./acl-replicator.ts";
import { controlApiGateways } from "./api-gateway-controller.ts";
import { Autopilot } from "./autopilot.ts";
import { maintainCa } from "./ca-maintenance.ts";
import { maintainFederationStates } from "./federation-states.ts";
import { KeyExpiry } from "./key-expiry.ts";
import { KvReplicator, toReplicationCommand } from "./kv-replicator.ts";
import type { TermContext } from "./leader-context.ts";
import { MemberReconciler } from "./member-reconciler.ts";
import { MeshReplicator } from "./mesh-replicator.ts";
import { hasOtherLog } from "./other-log.ts";
import { RaftPeerReconciler } from "./raft-peer-reconciler.ts";
import type { SourceWatch } from "./replication-rounds.ts";
import { sourceDelegate } from "./replication-source.ts";
import { TokenMaintenance } from "./token-maintenance.ts";
import { maintainVirtualIps } from "./virtual-ips.ts";

/**
 * Starts a task if the configuration needs it, and adds it to the term's scope. If it returns a
 * promise, the later tasks wait for that.
 */
type LeaderTask = (term: TermContext) => Promise<void> | void;

/** The tasks in the order in which they start. They stop in the reverse order. */
export const LEADER_TASKS: readonly LeaderTask[] = [
  leadPeerings,
  reconcileMembers,
  verifyDaily,
  runAutopilot,
  maintainTokens,
  replicateAcls,
  replicateMesh,
  expireKeys,
  maintainMesh,
  federateGateways,
  controlGateways,
  replicateKeys,
  takeBackups,
];

const watchOf = ({ onServerAlive }: TermContext, source: string): SourceWatch => ({
  onSourceAlive: (listener) => onServerAlive(source, listener),
});

/** Returns the options that all replications from another datacenter have. */
const replicationFrom = (term: TermContext, source: string) => ({
  ...term,
  ...watchOf(term, source),
  delegate: sourceDelegate(term, source),
  logger: term.logger.named("replication"),
  token: (): string => term.tokens().replication,
});

function leadPeerings({ scope, peering }: TermContext): void {
  if (peering !== undefined) scope.use(peering.lead());
}

/**
 * Reconciles the catalog and the Raft peers with the LAN pool, and creates autopilot, which removes
 * peers for it. Resolves once the catalog contains the LAN members.
 */
async function reconcileMembers(term: TermContext): Promise<void> {
  const { scope, running, platform, config, lookup, pool, gates } = term;
  const { clock, scheduler } = platform;
  const autopilot = scope.use(createAutopilot(term));
  running.autopilot = autopilot;

  const peers = scope.use(
    new RaftPeerReconciler({
      ...term,
      clock,
      ownId: term.nodeId,
      servers: () => lookup.all,
      remove: (id) => autopilot.changeVoters({ kind: "remove", id }),
      featureMissingOn: (server) => gates.featureMissingOn(server),
      hasOtherLog: (server) => hasOtherLog(term, server),
    }),
  );
  running.reconciler = scope.use(
    new MemberReconciler({
      ...term,
      clock,
      scheduler,
      datacenter: config.datacenter,
      ownName: config.nodeName,
      members: () => pool.members(),
      // A development agent has no Raft peers.
      reconcilePeer: config.devMode ? () => Promise.resolve() : (server) => peers.reconcile(server),
      removeFormerPeer: (client) => peers.removeLater(client),
    }),
  );

  await running.reconciler.start();
}

function createAutopilot(term: TermContext): Autopilot {
  const { platform, logger, config, nodeId, consensus, lookup, pool, rpc, onContact } = term;
  return new Autopilot({
    clock: platform.clock,
    logger: logger.named("autopilot"),
    consensus,
    config: term.autopilotConfig,
    servers: () => lookup.all,
    statsOf: async (server, timeoutMs) =>
      server.id === nodeId
        ? raftStatsOf(consensus, config.isReadReplica, term.quota.excess)
        : rpc.call(server, "Status.RaftStats", {}, { timeoutMs }),
    isWrong: (id) => term.verifier.isWrong(id),
    forceLeave: (name) => pool.forceLeave(name),
    onContact,
  });
}

function verifyDaily({ scope, verifier, tokens }: TermContext): void {
  scope.use(verifier.startDaily(() => tokens().replication));
}

function runAutopilot({ running }: TermContext): void {
  void running.autopilot?.start();
}

function maintainTokens(term: TermContext): void {
  if (term.config.acl.enabled) term.scope.use(new TokenMaintenance(term));
}

function replicateAcls(term: TermContext): void {
  const { acl, primaryDatacenter } = term.config;
  if (!acl.enabled || term.isPrimary) return;

  term.running.aclReplicator = term.scope.use(
    new AclReplicator({
      ...replicationFrom(term, primaryDatacenter),
      primaryDatacenter,
      replicatesTokens: acl.enableTokenReplication,
    }),
  );
}

function replicateMesh(term: TermContext): void {
  const { acl, primaryDatacenter } = term.config;
  if (term.isPrimary) return;

  term.running.meshReplicator = term.scope.use(
    new MeshReplicator({
      ...replicationFrom(term, primaryDatacenter),
      primaryDatacenter,
      needsToken: acl.enabled,
      isMeshEnabled: term.ca !== undefined,
    }),
  );
}

function expireKeys({ scope, platform, logger, config, store, gates, apply }: TermContext): void {
  const { clock } = platform;
  const { datacenter } = config;
  const canUseRanges = (): boolean => gates.isOpen("key TTL");
  scope.use(new KeyExpiry({ clock, logger, store, datacenter, apply, canUseRanges }));
}

/** Maintains the certificate authority and the virtual IPs. */
function maintainMesh(term: TermContext): void {
  const { scope, platform, logger, config, store, ca } = term;
  if (ca === undefined) return;

  // A development agent, and a server whose configuration does not request the service mesh,
  // create the certificate authority only at its first use, so that they start faster.
  const isUsed = (): boolean =>
    (config.connect.isRequested && !config.devMode) ||
    ca.isLoaded() ||
    store.view().ca.configuration() !== undefined;
  scope.use(maintainCa({ clock: platform.clock, logger: logger.named("connect"), ca, isUsed }));
  scope.use(maintainVirtualIps({ ...term, ...platform }));
}

function federateGateways(term: TermContext): void {
  const { gatewayFederation, primaryDatacenter } = term.config;
  if (!gatewayFederation.isEnabled) return;

  const options = { ...term, ...watchOf(term, primaryDatacenter) };
  term.running.federationStates = term.scope.use(maintainFederationStates(options));
}

function controlGateways(term: TermContext): void {
  if (term.ca !== undefined) term.scope.use(controlApiGateways(term));
}

function replicateKeys(term: TermContext): void {
  const { scope, running, platform, config, applyWithinQuota } = term;
  const write = (Ops: readonly TxnOp[]): Promise<void> =>
    applyWithinQuota(toReplicationCommand(config.datacenter, Ops));
  running.kvReplicators = config.replicate.map((rule) =>
    scope.use(new KvReplicator({ ...replicationFrom(term, rule.from), ...platform, rule, write })),
  );
}

function takeBackups({ scope, backups }: TermContext): void {
  if (backups !== undefined) scope.use(backups.lead());
}
