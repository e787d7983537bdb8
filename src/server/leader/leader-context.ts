/** What a task of the leader receives, and what it shows to the rest of the server. */
import type { RuntimeConfig, TokenSlots } from "../../config/index.ts";
import type { AutopilotConfig, Command } from "../../model/index.ts";
import type { DisposableScope, Logger, Meter, Platform } from "../../platform/index.ts";
import type { Delegate, RpcPool } from "../../rpc/index.ts";
import type { ServerBackups } from "../backup/index.ts";
import type { Consensus } from "../consensus/consensus.ts";
import type { CaContext } from "../endpoints/index.ts";
import type { FeatureGates } from "../gates/feature-gates.ts";
import type { StorageQuota } from "../quota/storage-quota.ts";
import type { ServerLookup } from "../routing/server-lookup.ts";
import type { ServerPool } from "../routing/server-pool.ts";
import type { Store } from "../state/index.ts";
import type { Verifier } from "../verify/index.ts";
import type { AclReplicator } from "./acl-replicator.ts";
import type { Autopilot } from "./autopilot.ts";
import type { FederationStateRoutines } from "./federation-states.ts";
import type { KvReplicator } from "./kv-replicator.ts";
import type { MemberReconciler } from "./member-reconciler.ts";
import type { MeshReplicator } from "./mesh-replicator.ts";

export interface MaintainedCa extends CaContext {
  /** Whether a request has needed the authority, also if its creation has failed. */
  readonly isLoaded: () => boolean;
}

/** The parts of the server that the tasks can use. */
export interface LeaderContext {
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
  /** Returns a text that stays the same while one process answers the calls to a datacenter. */
  readonly routeTo: (datacenter: string) => string;
  /**
   * The certificate authority that the leader maintains. Undefined if the service mesh is disabled.
   */
  readonly ca: MaintainedCa | undefined;
  readonly verifier: Pick<Verifier, "startDaily" | "isWrong">;
  /** Undefined if peering is disabled. */
  readonly peering: { lead(): Disposable } | undefined;
  /** Undefined if no backups are configured. */
  readonly backups: Pick<ServerBackups, "lead"> | undefined;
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

/** The running tasks that endpoints and gauges ask for their state. */
export interface RunningTasks {
  autopilot?: Autopilot;
  reconciler?: MemberReconciler;
  aclReplicator?: AclReplicator;
  meshReplicator?: MeshReplicator;
  federationStates?: FederationStateRoutines;
  kvReplicators?: readonly KvReplicator[];
}

/** The context of one term in which this server leads. */
export interface TermContext extends LeaderContext {
  /** Disposes of the tasks when the leadership ends. */
  readonly scope: DisposableScope;
  readonly running: RunningTasks;
  readonly isPrimary: boolean;
  readonly autopilotConfig: () => AutopilotConfig;
}
