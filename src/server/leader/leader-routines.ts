/**
 * The routines of a leader: reconciles the catalog and the Raft peers with the LAN pool, runs
 * autopilot and KV replication, replicates ACLs from the primary datacenter, maintains ACL tokens
 * and the mesh's certificate authority.
 */
import type { RuntimeConfig, TokenSlots } from "../../config/index.ts";
import { messageOf, refused, RollcallError } from "../../errors/index.ts";
import { MILLISECOND } from "../../encoding/go/index.ts";
import {
  DEFAULT_AUTOPILOT,
  ZERO_REPLICATION_STATUS,
  type AclReplicationStatus,
  type AutopilotConfig,
  type Command,
  type KvReplicationState,
  type ServerState,
  type TxnOp,
} from "../../model/index.ts";
import {
  every,
  pause,
  type Clock,
  type DisposableScope,
  type Gauge,
  type Logger,
  type Meter,
  type Platform,
} from "../../platform/index.ts";
import type { Delegate, PoolMember, RpcPool } from "../../rpc/index.ts";
import type { Store } from "../state/index.ts";
import { AclReplicator, replicationStatus } from "./acl-replicator.ts";
import { controlApiGateways } from "./api-gateway-controller.ts";
import type { CaContext } from "../endpoints/index.ts";
import { Autopilot, statesOf } from "./autopilot.ts";
import { raftStatsOf, type Consensus } from "../consensus/consensus.ts";
import type { StorageQuota } from "../quota/storage-quota.ts";
import type { FeatureGates } from "../gates/feature-gates.ts";
import { maintainFederationStates, type FederationStateRoutines } from "./federation-states.ts";
import { createInitialAcls } from "./initial-acls.ts";
import { KeyExpiry } from "./key-expiry.ts";
import { toReplicationCommand, KvReplicator } from "./kv-replicator.ts";
import { maintainVirtualIps } from "./virtual-ips.ts";
import { MeshReplicator } from "./mesh-replicator.ts";
import { MemberReconciler } from "./member-reconciler.ts";
import { RaftPeerReconciler } from "./raft-peer-reconciler.ts";
import type { SourceWatch } from "./replication-rounds.ts";
import type { ServerLookup } from "../routing/server-lookup.ts";
import type { ServerPool } from "../routing/server-pool.ts";
import { TokenMaintenance } from "./token-maintenance.ts";
import type { Verifier } from "../verify/index.ts";

/** How often the leader checks whether the last server of Consul 1.8 has left. */
const MIGRATION_INTERVAL_MS = 5000;

export interface MaintainedCa extends CaContext {
  /** Whether a request has needed the authority, also if its creation has failed. */
  readonly isLoaded: () => boolean;
}

export interface LeaderRoutinesOptions {
  readonly platform: Pick<Platform, "clock" | "scheduler" | "random">;
  readonly logger: Logger;
  readonly meter: Meter;
  readonly config: RuntimeConfig;
  readonly tokens: () => TokenSlots;
  readonly nodeId: string;
  readonly store: Store;
  readonly quota: Pick<StorageQuota, "excess">;
  readonly consensus: Consensus;
  readonly lookup: ServerLookup;
  readonly gates: FeatureGates;
  /** See `ServerRules`. */
  readonly temporaryMarksMax: number;
  readonly pool: Pick<ServerPool, "members" | "forceLeave">;
  readonly rpc: Pick<RpcPool, "call">;
  /** Handles calls for all datacenters. */
  readonly delegate: Delegate;
  /** Calls the listener whenever a server of the datacenter becomes alive in the WAN pool. */
  readonly onServerAlive: (datacenter: string, listener: () => void) => Disposable;
  /**
   * The certificate authority that the leader maintains. Undefined if the service mesh is disabled.
   */
  readonly ca: MaintainedCa | undefined;
  /**
   * Moves the intentions of Consul 1.8 into config entries. Does nothing after the migration, and
   * while a server prevents it.
   */
  readonly migrateIntentions: () => Promise<void>;
  readonly verifier: Pick<Verifier, "startDaily" | "isWrong">;
  /**
   * Commits a command through Raft.
   *
   * @throws {RollcallError} the store's error
   */
  readonly apply: (command: Command) => Promise<void>;
  /**
   * Applies a command unless it exceeds the storage quota. Replicated keys need this, because their
   * source can have more than this datacenter can store.
   */
  readonly applyWithinQuota: (command: Command) => Promise<void>;
  /** Receives, for each follower that responds, the time since its last contact to this leader. */
  readonly onContact: (lastContactMs: number) => void;
}

export class LeaderRoutines {
  readonly #options: LeaderRoutinesOptions;
  #reconciler: MemberReconciler | undefined;
  #autopilot: Autopilot | undefined;
  #replicators: readonly KvReplicator[] = [];
  #meshReplicator: MeshReplicator | undefined;
  #aclReplicator: AclReplicator | undefined;
  #federationStates: FederationStateRoutines | undefined;

  constructor(options: LeaderRoutinesOptions) {
    this.#options = options;
  }

  /**
   * Starts all routines; they end with the scope. Resolves once the catalog contains the LAN
   * members.
   */
  async start(scope: DisposableScope): Promise<void> {
    const autopilot = scope.use(this.#newAutopilot());
    this.#autopilot = autopilot;
    scope.defer(() => (this.#autopilot = undefined));
    this.#reconciler = scope.use(this.#newReconciler(scope, autopilot));
    scope.defer(() => (this.#reconciler = undefined));
    await this.#reconciler.start();
    const { verifier, tokens } = this.#options;
    scope.use(verifier.startDaily(() => tokens().replication));
    void autopilot.start();
    this.#startAclRoutines(scope);
    this.#startMeshRoutines(scope);
    const { ca, config, platform, logger, store, apply } = this.#options;
    const { datacenter } = config;
    const canUseRanges = (): boolean => this.#options.gates.isOpen("key TTL");
    const { clock } = platform;
    scope.use(new KeyExpiry({ clock, logger, store, datacenter, apply, canUseRanges }));
    // A development agent, and a server whose configuration does not request the service mesh,
    // create the certificate authority only at its first use, so that they start faster.
    const isUsed = (): boolean =>
      (config.connect.isRequested && !config.devMode) ||
      ca?.isLoaded() === true ||
      store.view().ca.configuration() !== undefined;
    if (ca !== undefined) {
      scope.use(maintainCa({ clock, logger: logger.named("connect"), ca, isUsed }));
    }
    if (ca !== undefined) {
      scope.use(maintainVirtualIps({ ...this.#options, ...this.#options.platform }));
    }
    if (config.gatewayFederation.isEnabled) {
      this.#federationStates = scope.use(
        maintainFederationStates({ ...this.#options, ...this.#watch(config.primaryDatacenter) }),
      );
      scope.defer(() => (this.#federationStates = undefined));
    }
    if (ca !== undefined) scope.use(controlApiGateways(this.#options));
    this.#replicators = this.#newReplicators().map((replicator) => scope.use(replicator));
    scope.defer(() => (this.#replicators = []));
  }

  async createInitialAcls(): Promise<void> {
    const { acl, datacenter, primaryDatacenter } = this.#options.config;
    const isPrimary = datacenter === primaryDatacenter;
    if (acl.enabled) await createInitialAcls({ ...this.#options, config: acl, isPrimary });
  }

  #watch(source: string): SourceWatch {
    return { onSourceAlive: (listener) => this.#options.onServerAlive(source, listener) };
  }

  #startAclRoutines(scope: DisposableScope): void {
    const { platform, logger, config, tokens, store, delegate, apply } = this.#options;
    const { acl, datacenter, primaryDatacenter } = config;
    if (!acl.enabled) return;
    const isPrimary = datacenter === primaryDatacenter;
    scope.use(
      new TokenMaintenance({
        ...this.#options,
        isPrimary,
        createInitialAcls: () => this.createInitialAcls(),
      }),
    );
    if (isPrimary) return;
    this.#aclReplicator = scope.use(
      new AclReplicator({
        ...this.#watch(primaryDatacenter),
        platform,
        logger: logger.named("replication"),
        store,
        gates: this.#options.gates,
        primaryDatacenter,
        replicatesTokens: acl.enableTokenReplication,
        token: () => tokens().replication,
        delegate,
        apply,
      }),
    );
    scope.defer(() => (this.#aclReplicator = undefined));
  }

  #startMeshRoutines(scope: DisposableScope): void {
    const { config, logger, tokens, ca, platform, migrateIntentions } = this.#options;
    const { datacenter, primaryDatacenter } = config;
    if (datacenter === primaryDatacenter) {
      const migrate = (): void =>
        void migrateIntentions().catch((error: unknown) =>
          logger.warn("Cannot migrate the intentions to config entries; retrying", {
            error: messageOf(error),
          }),
        );
      migrate();
      scope.use(every(platform.clock, MIGRATION_INTERVAL_MS, migrate));
      return;
    }
    scope.defer(() => (this.#meshReplicator = undefined));
    this.#meshReplicator = scope.use(
      new MeshReplicator({
        ...this.#options,
        ...this.#watch(primaryDatacenter),
        logger: logger.named("replication"),
        primaryDatacenter,
        token: () => tokens().replication,
        needsToken: config.acl.enabled,
        isMeshEnabled: ca !== undefined,
      }),
    );
  }

  memberChanged(member: PoolMember): void {
    void this.#reconciler?.memberChanged(member);
  }

  /**
   * Removes a Raft peer for an operator.
   *
   * @throws {RollcallError} `request/refused` if that would cost the quorum; `raft/no-leader`
   */
  async removePeer(id: string): Promise<void> {
    if (this.#autopilot === undefined) throw new RollcallError("raft/no-leader");
    const refusal = await this.#autopilot.changeVoters({ kind: "remove", id });
    if (refusal !== undefined) throw refused(`The peer cannot be removed now: ${refusal}`);
  }

  /** The stored settings of autopilot; before the first leader, those of the configuration. */
  get autopilotConfig(): AutopilotConfig {
    const { store, config } = this.#options;
    return store.view().autopilot() ?? initialAutopilot(config);
  }

  /** State of this datacenter's servers; only the leader knows their health. */
  get serverStates(): readonly ServerState[] {
    const { consensus, lookup, platform } = this.#options;
    return this.#autopilot?.states ?? statesOf(consensus, lookup.all, platform.clock);
  }

  /** Aborts once a new leader has checked the health of the servers. */
  get firstHealthCheck(): AbortSignal {
    return this.#autopilot?.firstCheck ?? AbortSignal.abort();
  }

  get replications(): readonly KvReplicationState[] {
    return [
      ...this.#replicators.map(({ state }) => state),
      ...(this.#meshReplicator?.states ?? []),
    ];
  }

  get aclReplicationStatus(): AclReplicationStatus {
    const { acl, datacenter, primaryDatacenter } = this.#options.config;
    if (datacenter === primaryDatacenter) return ZERO_REPLICATION_STATUS;
    return (
      this.#aclReplicator?.status ??
      replicationStatus(primaryDatacenter, acl.enableTokenReplication)
    );
  }

  /** The status of each replication from the primary datacenter. */
  get replicationGauges(): readonly Gauge[] {
    return [this.#aclReplicator, this.#meshReplicator, this.#federationStates].flatMap(
      (replicator) => replicator?.gauges ?? [],
    );
  }

  /** Highest lag of all KV replications; undefined without any. */
  get replicationLagMs(): number | undefined {
    if (this.#replicators.length === 0) return undefined;
    return Math.max(...this.#replicators.map(({ lagMs }) => lagMs));
  }

  #newReconciler(scope: DisposableScope, autopilot: Autopilot): MemberReconciler {
    const { platform, logger, meter, config, store, consensus, lookup } = this.#options;
    const { pool, apply, nodeId: ownId } = this.#options;
    const { datacenter, nodeName: ownName } = config;
    const peers = scope.use(
      new RaftPeerReconciler({
        clock: platform.clock,
        logger,
        consensus,
        ownId,
        servers: () => lookup.all,
        remove: (id) => autopilot.changeVoters({ kind: "remove", id }),
        featureMissingOn: (server) => this.#options.gates.featureMissingOn(server),
      }),
    );
    return new MemberReconciler({
      clock: platform.clock,
      scheduler: platform.scheduler,
      logger,
      meter,
      store,
      datacenter,
      ownName,
      apply,
      members: () => pool.members(),
      // A development agent has no Raft peers.
      reconcilePeer: config.devMode ? () => Promise.resolve() : (server) => peers.reconcile(server),
      removeFormerPeer: (client) => peers.removeLater(client),
    });
  }

  #newAutopilot(): Autopilot {
    const { platform, logger, config, nodeId, consensus } = this.#options;
    const { lookup, pool, rpc, onContact } = this.#options;
    return new Autopilot({
      clock: platform.clock,
      logger: logger.named("autopilot"),
      consensus,
      config: () => this.autopilotConfig,
      servers: () => lookup.all,
      statsOf: async (server, timeoutMs) =>
        server.id === nodeId
          ? raftStatsOf(consensus, config.isReadReplica, this.#options.quota.excess)
          : rpc.call(server, "Status.RaftStats", {}, { timeoutMs }),
      isWrong: (id) => this.#options.verifier.isWrong(id),
      forceLeave: (name) => pool.forceLeave(name),
      onContact,
    });
  }

  #newReplicators(): readonly KvReplicator[] {
    const { platform, config, tokens, store, delegate, applyWithinQuota } = this.#options;
    const { clock, random, scheduler } = platform;
    const logger = this.#options.logger.named("replication");
    const token = (): string => tokens().replication;
    return config.replicate.map((rule) => {
      const write = (Ops: readonly TxnOp[]): Promise<void> =>
        applyWithinQuota(toReplicationCommand(config.datacenter, Ops));
      const options = { clock, random, scheduler, logger, rule, store, delegate, token, write };
      return new KvReplicator({ ...options, ...this.#watch(rule.from) });
    });
  }
}

/** Returns the autopilot configuration of a new cluster. */
export function initialAutopilot({ autopilot }: RuntimeConfig): AutopilotConfig {
  return {
    ...DEFAULT_AUTOPILOT,
    CleanupDeadServers: autopilot.cleanupDeadServers,
    LastContactThreshold: autopilot.lastContactThresholdMs * MILLISECOND,
    MaxTrailingLogs: BigInt(autopilot.maxTrailingLogs),
    MinQuorum: BigInt(autopilot.minQuorum),
    ServerStabilizationTime: autopilot.serverStabilizationTimeMs * MILLISECOND,
  };
}

const CA_RETRY_MS = 5000;

interface CaMaintenanceOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly ca: CaContext;
  /** Whether the certificate authority is in use. Otherwise its code is not even loaded. */
  readonly isUsed: () => boolean;
}

/**
 * Creates the mesh's certificate authority, if no leader has done so, and maintains it until the
 * result is disposed.
 */
function maintainCa({ clock, logger, ca, isUsed }: CaMaintenanceOptions): Disposable {
  const stopped = new AbortController();
  const { signal } = stopped;
  const run = async (): Promise<void> => {
    while (!signal.aborted) {
      try {
        if (isUsed()) await (await ca.authority()).maintain(signal);
        else await pause(clock, CA_RETRY_MS, signal);
      } catch (error) {
        if (signal.aborted) return;
        const text = "failed to maintain the service mesh CA";
        logger.error(text, { error: messageOf(error) });
        await pause(clock, CA_RETRY_MS, signal);
      }
    }
  };
  void run();
  return { [Symbol.dispose]: () => stopped.abort() };
}
