/** The gauges of a server: its Raft log, its queries, its data, and its state as the leader. */
import { X509Certificate } from "node:crypto";
import type { RuntimeConfig } from "../../config/index.ts";
import { wallMsOf } from "../../encoding/go/index.ts";
import { ENTRY_JSON, failureTolerance, isConfigEntryKind, usageOf } from "../../model/index.ts";
import type { Gauge } from "../../platform/index.ts";
import { parseValidity } from "../../tls/index.ts";
import type { ServerBackups } from "../backup/index.ts";
import type { Consensus } from "../consensus/consensus.ts";
import type { LeaderLoop } from "../leader/leader-loop.ts";
import type { LeaderRoutines } from "../leader/leader-routines.ts";
import type { ServerMetrics } from "./server-metrics.ts";
import type { ReadView, Store } from "../state/index.ts";
import type { StorageQuota } from "../quota/storage-quota.ts";
import type { Verifier } from "../verify/index.ts";

export interface GaugeSources {
  readonly consensus: Pick<
    Consensus,
    "appliedIndex" | "lastIndex" | "isLeader" | "leader" | "condition" | "stateAgeMs" | "members"
  >;
  readonly metrics: Pick<
    ServerMetrics,
    "blockingQueryCount" | "lastRestoreMs" | "oldestLogAgeMs" | "pendingWriteAgeMs"
  >;
  readonly leaderLoop: Pick<LeaderLoop, "sessionTimerCount">;
  readonly routines: Pick<
    LeaderRoutines,
    "serverStates" | "replicationLagMs" | "replicationGauges"
  >;
  readonly backups: Pick<ServerBackups, "gauges"> | undefined;
  readonly quota: Pick<StorageQuota, "usage">;
  readonly verifier: Pick<Verifier, "isDifferent" | "unverifiedCount">;
}

export function serverGauges(sources: GaugeSources): readonly Gauge[] {
  const { consensus, metrics, leaderLoop, quota } = sources;
  return [
    { name: "raft.applied_index", value: consensus.appliedIndex },
    { name: "raft.last_index", value: consensus.lastIndex },
    { name: "raft.peers", value: consensus.members.length },
    { name: "raft.fsm.lastRestoreDuration", value: metrics.lastRestoreMs },
    { name: "raft.wal.pending_write_age", value: metrics.pendingWriteAgeMs },
    ...conditionGauges(sources),
    { name: "server.isLeader", value: consensus.isLeader ? 1 : 0 },
    { name: "rpc.queries_blocking", value: metrics.blockingQueryCount },
    { name: "session_ttl.active", value: leaderLoop.sessionTimerCount },
    { name: "state.size_bytes", value: quota.usage.SizeBytes },
    { name: "state.quota_bytes", value: quota.usage.QuotaBytes },
    ...autopilotGauges(sources),
    ...(sources.backups?.gauges ?? []),
    ...(consensus.isLeader ? leaderGauges(sources) : []),
  ];
}

const CONDITIONS = ["current", "behind", "stalled", "damaged"] as const;

function conditionGauges({ consensus: { condition, stateAgeMs } }: GaugeSources): readonly Gauge[] {
  return [
    ...CONDITIONS.map((kind): Gauge => ({
      name: "server.condition",
      value: kind === condition.kind ? 1 : 0,
      labels: [["condition", kind]],
    })),
    ...(stateAgeMs === undefined ? [] : [{ name: "state.age", value: stateAgeMs }]),
  ];
}

function leaderGauges({ routines, verifier, metrics }: GaugeSources): readonly Gauge[] {
  const { serverStates: states, replicationLagMs: lagMs } = routines;
  return [
    ...(lagMs === undefined ? [] : [{ name: "replication.kv.lag", value: lagMs }]),
    ...routines.replicationGauges,
    { name: "raft.leader.oldestLogAge", value: metrics.oldestLogAgeMs },
    { name: "verify.different", value: states.filter(({ ID }) => verifier.isDifferent(ID)).length },
    { name: "verify.unknown", value: verifier.unverifiedCount },
  ];
}

/**
 * Returns the gauges of autopilot. Only the leader checks the logs of the servers. On the others, a
 * server counts as healthy if it is alive and there is a leader.
 */
function autopilotGauges({
  consensus: { isLeader, leader, condition },
  routines,
}: GaugeSources): readonly Gauge[] {
  const states = routines.serverStates.map((state) =>
    isLeader ? state : { ...state, Healthy: leader !== undefined && state.SerfStatus === "alive" },
  );
  const isHealthy =
    condition.kind === "current" && states.length > 0 && states.every(({ Healthy }) => Healthy);
  return [
    { name: "autopilot.healthy", value: isHealthy ? 1 : 0 },
    { name: "autopilot.failure_tolerance", value: failureTolerance(states) },
  ];
}

const ENTRY_KINDS = Object.keys(ENTRY_JSON).filter(isConfigEntryKind);

type Datacenters = Pick<RuntimeConfig, "datacenter" | "primaryDatacenter">;

const readUsage = (view: ReadView) => usageOf(view.nodeCount(), view.instanceGroups());
const countEntries = ({ configEntries }: ReadView) =>
  ENTRY_KINDS.map((kind) => ({ kind, count: configEntries.storedCount(kind) }));

export function stateGauges(store: Store, config: Datacenters, wallMs: number): readonly Gauge[] {
  const view = store.view();
  const usage = store.read("usage of services", readUsage).value;
  const labels = [["datacenter", config.datacenter]] as const;
  return [
    { name: "state.nodes", value: usage.Nodes, labels },
    { name: "state.services", value: usage.Services, labels },
    { name: "state.service_instances", value: usage.ServiceInstances, labels },
    { name: "state.billable_service_instances", value: usage.BillableServiceInstances, labels },
    { name: "state.kv_entries", value: view.keyCount(), labels },
    ...Object.entries(usage.ConnectServiceInstances ?? {}).map(([kind, value]): Gauge => ({
      name: "state.connect_instances",
      value,
      labels: [...labels, ["kind", kind]],
    })),
    ...store.read("counts of config entries", countEntries).value.map(({ kind, count }): Gauge => ({
      name: "state.config_entries",
      value: count,
      labels: [...labels, ["kind", kind]],
    })),
    { name: "state.peerings", value: view.peerings.all().length, labels },
    ...caGauges(store, config, wallMs),
  ];
}

function caGauges(store: Store, config: Datacenters, wallMs: number): readonly Gauge[] {
  const left = meshExpiries(store, config, wallMs);
  if (left === undefined) return [];
  return [
    { name: "mesh.active-root-ca.expiry", value: left.rootS },
    { name: "mesh.active-signing-ca.expiry", value: left.signingS },
  ];
}

/** Returns the seconds until the certificates of the mesh's CA expire; undefined without a CA. */
export function meshExpiries(
  store: Store,
  { datacenter, primaryDatacenter }: Datacenters,
  wallMs: number,
): Readonly<Record<"rootS" | "signingS", number>> | undefined {
  const { ca } = store.view();
  const root = ca.roots().find(({ Active }) => Active);
  if (root === undefined) return undefined;
  const signsItself = datacenter === primaryDatacenter && ca.configuration()?.Provider !== "vault";
  const intermediate = signsItself ? undefined : root.IntermediateCerts?.at(-1);
  const rootEndMs = wallMsOf(root.NotAfter);
  const signingEndMs = intermediate === undefined ? rootEndMs : endOf(intermediate);
  const secondsUntil = (endMs: number): number => Math.floor((endMs - wallMs) / 1000);
  return { rootS: secondsUntil(rootEndMs), signingS: secondsUntil(signingEndMs) };
}

/** Returns when a certificate expires. A damaged certificate counts as expired. */
function endOf(pem: string): number {
  try {
    return parseValidity(new X509Certificate(pem).validTo);
  } catch {
    return 0;
  }
}
