/** Starts the tasks of a leader for each of its terms, and answers questions about their state. */
import type { RuntimeConfig } from "../../config/index.ts";
import { refused, RollcallError } from "../../errors/index.ts";
import { MILLISECOND } from "../../encoding/go/index.ts";
import {
  DEFAULT_AUTOPILOT,
  ZERO_REPLICATION_STATUS,
  type AclReplicationStatus,
  type AutopilotConfig,
  type KvReplicationState,
  type ServerState,
} from "../../model/index.ts";
import type { DisposableScope, Gauge } from "../../platform/index.ts";
import type { PoolMember } from "../../rpc/index.ts";
import { replicationStatus } from "./acl-replicator.ts";
import { statesOf } from "./autopilot.ts";
import { createInitialAcls } from "./initial-acls.ts";
import type { LeaderContext, RunningTasks, TermContext } from "./leader-context.ts";
import { LEADER_TASKS } from "./leader-tasks.ts";

export class LeaderRoutines {
  readonly #context: LeaderContext;
  readonly #isPrimary: boolean;
  #term: TermContext | undefined;

  constructor(context: LeaderContext) {
    this.#context = context;
    this.#isPrimary = context.config.datacenter === context.config.primaryDatacenter;
  }

  /**
   * Starts all tasks; they end with the scope. Resolves once the catalog contains the LAN members.
   */
  async start(scope: DisposableScope): Promise<void> {
    const term: TermContext = {
      ...this.#context,
      scope,
      running: {},
      isPrimary: this.#isPrimary,
      autopilotConfig: () => this.autopilotConfig,
    };
    this.#term = term;
    scope.defer(() => {
      if (this.#term === term) this.#term = undefined;
    });

    for (const startTask of LEADER_TASKS) {
      const started = startTask(term);
      if (started instanceof Promise) await started;
    }
  }

  /** Is empty as soon as the tasks begin to stop. */
  get #running(): RunningTasks {
    return this.#term?.scope.isClosed === false ? this.#term.running : {};
  }

  async createInitialAcls(): Promise<void> {
    const { acl } = this.#context.config;
    const isPrimary = this.#isPrimary;
    if (acl.enabled) await createInitialAcls({ ...this.#context, config: acl, isPrimary });
  }

  memberChanged(member: PoolMember): void {
    void this.#running.reconciler?.memberChanged(member);
  }

  /**
   * Removes a Raft peer for an operator.
   *
   * @throws {RollcallError} `request/refused` if that would cost the quorum; `raft/no-leader`
   */
  async removePeer(id: string): Promise<void> {
    const { autopilot } = this.#running;
    if (autopilot === undefined) throw new RollcallError("raft/no-leader");
    const refusal = await autopilot.changeVoters({ kind: "remove", id });
    if (refusal !== undefined) throw refused(`The peer cannot be removed now: ${refusal}`);
  }

  /** The stored settings of autopilot; before the first leader, those of the configuration. */
  get autopilotConfig(): AutopilotConfig {
    const { store, config } = this.#context;
    return store.view().autopilot() ?? initialAutopilot(config);
  }

  /** State of this datacenter's servers; only the leader knows their health. */
  get serverStates(): readonly ServerState[] {
    const { consensus, lookup, platform } = this.#context;
    return this.#running.autopilot?.states ?? statesOf(consensus, lookup.all, platform.clock);
  }

  /** Aborts once a new leader has checked the health of the servers. */
  get firstHealthCheck(): AbortSignal {
    return this.#running.autopilot?.firstCheck ?? AbortSignal.abort();
  }

  get replications(): readonly KvReplicationState[] {
    const { kvReplicators = [], meshReplicator } = this.#running;
    return [...kvReplicators.map(({ state }) => state), ...(meshReplicator?.states ?? [])];
  }

  get aclReplicationStatus(): AclReplicationStatus {
    const { acl, datacenter, primaryDatacenter } = this.#context.config;
    if (datacenter === primaryDatacenter) return ZERO_REPLICATION_STATUS;
    return (
      this.#running.aclReplicator?.status ??
      replicationStatus(primaryDatacenter, acl.enableTokenReplication)
    );
  }

  /** The status of each replication from the primary datacenter. */
  get replicationGauges(): readonly Gauge[] {
    const { aclReplicator, meshReplicator, federationStates } = this.#running;
    return [aclReplicator, meshReplicator, federationStates].flatMap(
      (replicator) => replicator?.gauges ?? [],
    );
  }

  /** Highest lag of all KV replications; undefined without any. */
  get replicationLagMs(): number | undefined {
    const { kvReplicators = [] } = this.#running;
    if (kvReplicators.length === 0) return undefined;
    return Math.max(...kvReplicators.map(({ lagMs }) => lagMs));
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
