/**
 * The metrics that Prometheus finds before their first measurement, on the same kinds of agents as
 * in Consul 1.16: its key metrics (Consul docs: "Telemetry"), and those of its published
 * dashboards. A query for a missing metric has no result, so an alert would miss the first event.
 */
import type { DeclaredMetric } from "../../platform/index.ts";

/**
 * A row of the table: the kind of the metrics, their names, and the initial value of gauges. An
 * unknown expiry is NaN, with which no comparison holds.
 */
type Row = readonly [kind: DeclaredMetric["kind"], names: string, value?: number];

const OF_ALL_AGENTS: readonly Row[] = [
  [
    "counter",
    `client.rpc client.rpc.exceeded client.rpc.failed raft.apply raft.state.candidate raft.state.leader
     rpc.request rpc.request_error rpc.query agent.cache.outdated`,
  ],
  [
    "sample",
    `acl.ResolveToken api.http catalog.register catalog.deregister kvs.apply txn.apply runtime.gc_pause_ns
     raft.commitTime raft.leader.lastContact raft.rpc.installSnapshot`,
  ],
  ["gauge", "server.isLeader raft.fsm.lastRestoreDuration raft.leader.oldestLogAge", 0],
  ["gauge", "agent.tls.cert.expiry", NaN],
];

const OF_SERVERS: readonly Row[] = [
  [
    "sample",
    `raft.boltdb.logsPerBatch raft.boltdb.storeLogs raft.boltdb.writeCapacity
     raft.thread.main.saturation raft.thread.fsm.saturation`,
  ],
  // Always 0, because the write-ahead log has no list of free pages.
  ["gauge", "raft.boltdb.freelistBytes", 0],
  ["gauge", "mesh.active-root-ca.expiry mesh.active-signing-ca.expiry", NaN],
];

export const keyMetrics = (isServer: boolean): readonly DeclaredMetric[] =>
  [...OF_ALL_AGENTS, ...(isServer ? OF_SERVERS : [])].flatMap(([kind, names, value = 0]) =>
    names.split(/\s+/).map((name) => ({ kind, name, value })),
  );
