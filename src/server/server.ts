/**
 * A Consul server: the state store, the Raft log that feeds it, the RPC port and the leader's duties.
 * `start` runs the phases of server-base.ts, server-phases.ts and server-delegate.ts in order.
 */
import type { PermissionSource } from "../acl/index.ts";
import type { ServerState } from "../model/index.ts";
import { DisposableScope, type Gauge } from "../platform/index.ts";
import type {
  DatacenterMap,
  Delegate,
  EventFire,
  KeyringRequest,
  KeyringResponse,
  PoolMember,
  Snapshots,
} from "../rpc/index.ts";
import { inMemoryConsensus, type Consensus } from "./consensus.ts";
import { datacenterMaps } from "./routing/datacenter-router.ts";
import { serverGauges } from "./gauges.ts";
import { transferLeadershipAway, waitForRemoval } from "./leave.ts";
import { RaftConsensus } from "./raft-consensus.ts";
import { openRecoveredRaftStorage } from "./raft-storage.ts";
import { connectDatacenters, openStore, type ServerOptions } from "./server-base.ts";
import { bootstrapConfigEntries, createCa, createDelegate, timedApply } from "./server-delegate.ts";
import {
  bootstrapCluster,
  createLeaderLoop,
  createRaftTransport,
  createSnapshots,
  createStoreFsm,
  createVerifier,
  openRpcPort,
  recordLeaders,
  startRaft,
} from "./server-phases.ts";

export interface Server extends AsyncDisposable {
  readonly kind: "server";
  readonly delegate: Delegate;
  readonly consensus: Consensus;
  readonly snapshots: Snapshots;
  /** Resolves tokens from the state store; undefined if access control is disabled. */
  readonly permissions: PermissionSource | undefined;
  readonly gauges: readonly Gauge[];
  /** State of this datacenter's servers; only the leader knows their health. */
  serverStates(): readonly ServerState[];
  readonly knownDatacenterCount: number;
  /** Fires a user event in the datacenter that it names. */
  fireEvent(event: EventFire): Promise<void>;
  datacenterMaps(): Promise<readonly DatacenterMap[]>;
  /** Applies a keyring request in all datacenters. */
  keyring(request: KeyringRequest): Promise<readonly KeyringResponse[]>;
  /** Resolves once there is a leader; on the leader, once the catalog contains the LAN members. */
  readonly leaderEstablished: Promise<void>;
  /** Creates the missing entries of `config_entries.bootstrap`, if this server is the leader. Call it after a reload. */
  bootstrapConfigEntries(): Promise<void>;
  /** Reports a change of a LAN member. */
  memberChanged(member: PoolMember): void;
  /** See `RpcPool.pauseLargeReplies`. */
  pauseLargeReplies(): Disposable;
  /** Transfers leadership to another server, if possible. Call it before leaving the LAN pool. */
  transferLeadership(): Promise<void>;
  /** Asks clients to use other servers, and waits until their calls have ended. Call it before a stop without a leave. */
  drain(): Promise<void>;
  /** Resolves once this server is no longer a Raft peer, or after a timeout. Call it after leaving the LAN pool. */
  waitForRemoval(): Promise<void>;
}

/** @throws {RollcallError} `net/bind`, `disk/failed`; everything that was started is stopped then */
export async function startServer(options: ServerOptions): Promise<Server> {
  const scope = new DisposableScope();
  try {
    return await start(options, scope);
  } catch (error) {
    await scope[Symbol.asyncDispose]();
    throw error;
  }
}

async function start(options: ServerOptions, scope: DisposableScope): Promise<Server> {
  const { platform, config, nodeId, pool } = options;
  const base = openStore(options, scope);
  const { clock, logger, self, store, lookup, metrics, status, later } = base;
  const transport = createRaftTransport(base);
  const port = scope.use(await openRpcPort(base, transport));
  const wan = connectDatacenters(base);
  const fsm = createStoreFsm(base);
  const consensus: Consensus = config.devMode
    ? inMemoryConsensus({ store, self, apply: metrics.timeFsmApply(fsm.applyCommand) })
    : await startRaft(
        base,
        transport,
        fsm,
        await openRecoveredRaftStorage(platform, logger, config.dataDir),
      );
  // No await up to `status.isOpen`: Raft calls the later parts as soon as it has committed entries.
  later.consensus = scope.use(consensus);
  scope.use(metrics.countStateChanges(consensus));
  scope.use(recordLeaders(base, consensus));
  const apply = timedApply(base);
  const ca = createCa(base, apply);
  const delegate = createDelegate(base, wan, apply, ca);
  createSnapshots(base, wan, fsm);
  later.verifier = scope.use(createVerifier(base, wan));
  const leaderEstablished = createLeaderLoop(base, wan, apply, ca);
  const { leaderLoop, routines, snapshots, backups, verifier } = later;
  status.isOpen = true;
  const bootstrap =
    consensus instanceof RaftConsensus
      ? scope.use(await bootstrapCluster(base, wan, consensus))
      : undefined;
  scope.use(
    consensus.subscribe(() => {
      if (!consensus.isLeader && consensus.leader !== undefined) leaderEstablished.resolve();
    }),
  );
  const established = leaderLoop.start();
  // A development agent is the leader at once.
  if (config.devMode) await established;

  return {
    kind: "server",
    delegate,
    consensus,
    snapshots,
    permissions: base.acl?.tokens,
    get gauges() {
      return serverGauges({ consensus, metrics, leaderLoop, routines, backups, verifier });
    },
    serverStates: () => routines.serverStates,
    get knownDatacenterCount() {
      return wan.datacenters.names.length;
    },
    leaderEstablished: leaderEstablished.promise,
    fireEvent: wan.fireEvent,
    datacenterMaps: async () => datacenterMaps(pool.wan.coordinates()),
    keyring: wan.keyring,
    bootstrapConfigEntries: async () => {
      if (leaderLoop.isReady) await bootstrapConfigEntries(base, apply);
    },
    memberChanged: (member) => {
      lookup.update(member);
      bootstrap?.check();
      routines.memberChanged(member);
    },
    pauseLargeReplies: () => wan.rpc.pauseLargeReplies(),
    transferLeadership: () => transferLeadershipAway(consensus, logger),
    drain: () => port.drain(),
    waitForRemoval: () => {
      status.isLeaving = true;
      const drainMs = config.leaveDrainTimeMs;
      return waitForRemoval({ consensus, ownId: nodeId, clock, drainMs });
    },
    async [Symbol.asyncDispose]() {
      status.isLeaving = true;
      await scope[Symbol.asyncDispose]();
    },
  };
}
