/** The gauges of a server: its Raft log, its queries, and its state as the leader. */
import { failureTolerance } from "../model/index.ts";
import type { Gauge } from "../platform/index.ts";
import type { BackupSchedule } from "./backup/index.ts";
import type { Consensus } from "./consensus.ts";
import type { LeaderLoop } from "./leader/leader-loop.ts";
import type { LeaderRoutines } from "./leader/leader-routines.ts";
import type { ServerMetrics } from "./server-metrics.ts";
import type { StorageQuota } from "./storage-quota.ts";
import type { Verifier } from "./verify/index.ts";

export interface GaugeSources {
  readonly consensus: Pick<Consensus, "appliedIndex" | "lastIndex" | "isLeader">;
  readonly metrics: Pick<ServerMetrics, "blockingQueryCount">;
  readonly leaderLoop: Pick<LeaderLoop, "sessionTimerCount">;
  readonly routines: Pick<LeaderRoutines, "serverStates" | "replicationLagMs">;
  readonly backups: Pick<BackupSchedule, "gauges"> | undefined;
  readonly quota: Pick<StorageQuota, "usage">;
  readonly verifier: Pick<Verifier, "isDifferent" | "unverifiedCount">;
}

export function serverGauges(sources: GaugeSources): readonly Gauge[] {
  const { consensus, metrics, leaderLoop, quota } = sources;
  return [
    { name: "raft.applied_index", value: consensus.appliedIndex },
    { name: "raft.last_index", value: consensus.lastIndex },
    { name: "server.isLeader", value: consensus.isLeader ? 1 : 0 },
    { name: "rpc.queries_blocking", value: metrics.blockingQueryCount },
    { name: "session_ttl.active", value: leaderLoop.sessionTimerCount },
    { name: "state.size_bytes", value: quota.usage.SizeBytes },
    { name: "state.quota_bytes", value: quota.usage.QuotaBytes },
    ...(consensus.isLeader ? leaderGauges(sources) : []),
  ];
}

function leaderGauges({ routines, backups, verifier }: GaugeSources): readonly Gauge[] {
  const { serverStates: states, replicationLagMs: lagMs } = routines;
  return [
    ...(lagMs === undefined ? [] : [{ name: "replication.kv.lag", value: lagMs }]),
    ...(backups?.gauges ?? []),
    { name: "verify.different", value: states.filter(({ ID }) => verifier.isDifferent(ID)).length },
    { name: "verify.unknown", value: verifier.unverifiedCount },
    { name: "autopilot.healthy", value: states.every(({ Healthy }) => Healthy) ? 1 : 0 },
    { name: "autopilot.failure_tolerance", value: failureTolerance(states) },
  ];
}
