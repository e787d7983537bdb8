/**
 * The descriptions of all metrics, for the reference in the documentation.
 * test/interop/consul-1.16/metrics-reference.test.ts compares them with the metrics of a running
 * agent. Names are Consul's, without `telemetry.metrics_prefix`. `*` is a variable part, such as an
 * endpoint's path.
 */
export interface MetricDescription {
  readonly name: string;
  readonly kind: "gauge" | "counter" | "sample";
  readonly description: string;
}

/** The table of all metrics. Each line has a name, a kind and a description. */
const TABLE = `
autopilot.failure_tolerance gauge Number of servers that can fail without losing quorum.
autopilot.healthy gauge 1 if all servers are healthy, otherwise 0. Only the leader compares their logs; other servers report whether all are alive and have a leader.
server.isLeader gauge 1 on the leader, 0 on other servers. If the sum across all servers is 0, writes fail.
server.condition gauge 1 for this server's \`condition\` (\`current\`, \`behind\`, \`stalled\` or \`damaged\`), and 0 for the others.
raft.state.* counter Number of times this server became a \`leader\`, \`follower\` or \`candidate\`.
raft.apply counter Commands appended to the Raft log by this server.
raft.commitTime sample Time to commit and apply a command, in ms.
raft.fsm.apply sample Time to apply a log entry to the state, in ms.
fsm.* sample Time to apply a log entry, in ms, by command: \`register\`, \`deregister\`, \`kvs\`, \`session\`, \`txn\` and others. The \`op\` label identifies the operation.
raft.leader.dispatchLog sample Time to write entries to the leader's disk, in ms.
raft.leader.lastContact sample Time since the leader last had contact with a follower, in ms. Leader only.
raft.replication.heartbeat sample Time for a follower to respond to a heartbeat, in ms, by \`peer_id\`. Leader only.
raft.replication.heartbeat.* sample Time for a follower to respond to a heartbeat, in ms. The name ends with the follower's ID. Leader only.
raft.replication.appendEntries.rpc sample Time for a follower to store new entries, in ms, by \`peer_id\`. Leader only.
raft.replication.appendEntries.rpc.* sample Time for a follower to store new entries, in ms. The name ends with the follower's ID. Leader only.
raft.replication.appendEntries.logs counter Log entries sent to a follower, by \`peer_id\`. Leader only.
raft.replication.appendEntries.logs.* counter Log entries sent to a follower. The name ends with the follower's ID. Leader only.
raft.replication.installSnapshot sample Time for a follower to install a snapshot, in ms, by \`peer_id\`. Leader only.
raft.replication.installSnapshot.* sample Time for a follower to install a snapshot, in ms. The name ends with the follower's ID. Leader only.
raft.rpc.* sample Time to process a Raft request from another server, in ms: \`processHeartbeat\`, \`appendEntries\` (with \`storeLogs\` for the disk write), \`requestVote\` or \`installSnapshot\`.
raft.thread.*.saturation sample Fraction of time since the last report, from 0 to 1, that the server spent doing any work (\`main\`) or applying log entries (\`fsm\`). A value near 1 means the server is overloaded.
raft.fsm.lastRestoreDuration gauge Duration of the last Raft snapshot restore, in ms.
raft.leader.oldestLogAge gauge Age of the oldest log entry, in ms, capped at the server's uptime. Leader only.
raft.boltdb.* sample Raft log disk writes, using Consul's metric names: duration in ms (\`storeLogs\`), entries per write (\`logsPerBatch\`), and entries per second that the disk could sustain at this speed (\`writeCapacity\`).
raft.boltdb.freelistBytes gauge Always 0, because the write-ahead log has no freelist. Prometheus format only.
raft.wal.pending_write_age gauge Age of the oldest log write still waiting on the disk, in ms.
raft.peers gauge Number of servers in the Raft configuration, including non-voters.
raft.applied_index gauge Index of the last log entry applied to this server's state.
raft.last_index gauge Index of the last entry in this server's log.
leader.* sample Duration of the leader's tasks, in ms: \`barrier\` (applying all earlier log entries), \`reconcile\` and \`reconcileMember\` (updating the catalog from the member list), \`reapTombstones\`.
session_ttl.active gauge Number of sessions with a TTL. Always 0 except on the leader.
session_ttl.invalidate sample Time to invalidate an expired session, in ms.
rpc.request counter RPC requests received from other agents.
rpc.request_error counter Failed RPC requests from other agents.
rpc.server.call sample Duration of each call to this server, in ms, by \`method\`, \`errored\`, \`request_type\`, \`leader\` and other labels. Requires \`+consul.rpc.server.call\` in \`telemetry.prefix_filter\`.
rpc.rate_limit.exceeded counter Calls that exceeded \`limits.request_limits\`, by \`limit_type\`, \`op\` and \`mode\`.
rpc.query counter Read requests served from this server's own state.
rpc.queries_blocking gauge Number of blocking queries waiting on this server.
rpc.cross-dc counter Requests sent to other datacenters. The \`datacenter\` label identifies the destination.
limits.exceeded counter Rejections caused by one of the [limits](../reference/limits.md), identified by the \`limit\` label.
metrics.dropped counter Measurements dropped because their metric has too many label sets, by \`metric\`. Once a metric has more than 64 label sets, any that are idle for \`telemetry.prometheus_retention_time\` are removed.
health.instances gauge Number of instances by \`service\` and \`status\`: \`passing\` (including those without checks), \`warning\`, \`critical\` or \`maintenance\`. Requires \`telemetry.service_health\`. Leader only.
notify.failed_deliveries gauge Number of consecutive [notifications](../operate/notifications.md) that this server failed to deliver, by \`receiver\`. Resets to 0 after a success, and is 0 on servers other than the sender.
state.age gauge Time since this server was last known to have all committed writes, in ms. Omitted if it has never caught up.
state.size_bytes gauge Estimated in-memory size of this server's data, in bytes.
disk.free_bytes gauge Free space on the data directory's disk, in bytes, measured every 30 seconds. Reported only by servers with a data directory.
state.quota_bytes gauge Size at which this server rejects new data when it's the leader.
state.* gauge Number of \`nodes\`, \`services\`, \`service_instances\`, \`billable_service_instances\`, \`kv_entries\` and \`peerings\`, and of \`connect_instances\` and \`config_entries\` by \`kind\`.
members.* gauge Number of live \`servers\` and \`clients\` in the LAN pool. Servers only.
mesh.active-root-ca.expiry gauge Time until the mesh's root certificate expires, in seconds.
mesh.active-signing-ca.expiry gauge Time until this datacenter's signing certificate expires, in seconds.
acl.ResolveToken sample Time to resolve a token's permissions, in ms.
acl.*.upsert sample Time to write a \`token\`, \`policy\`, \`role\`, \`bindingrule\` or \`authmethod\`, in ms. Leader only.
acl.*.delete sample Time to delete a \`token\`, \`policy\`, \`role\`, \`bindingrule\` or \`authmethod\`, in ms. Leader only.
acl.token.clone sample Time to clone a token, in ms. Leader only.
acl.login sample Time to verify an auth method login and create its token, in ms. Leader only.
acl.logout sample Time to delete a login token on logout, in ms. Leader only.
config_entry.* sample Time to write (\`apply\`) or \`delete\` a config entry, in ms. Leader only.
intention.apply sample Time to write or delete an intention, in ms. Leader only.
verify.different gauge Number of servers whose state differed in the last verification and that aren't repairing themselves. Leader only.
verify.unknown gauge Number of servers that the last verification could not compare. Leader only.
history.gaps counter Ranges of changes missing from this server's history, by \`journal\`. Gaps follow a snapshot or a request with too many names.
history.reductions counter Number of times this server's history dropped values, names or changes before the retention period ended, by \`journal\`.
history.disk_errors counter Failed reads and writes of history files. After a failure, a restart can leave a gap.
backup.age gauge Age of the newest verified backup, in ms. With \`backup.s3\`, leader only.
backup.interval gauge Configured time between backups, in ms. With \`backup.s3\`, leader only.
backup.failed gauge 1 if the last backup failed, otherwise 0. With \`backup.s3\`, leader only.
peering.healthy gauge 1 if the peering stream is connected and has no failed resources, otherwise 0, by \`peer_name\` and \`peer_id\`. Leader only.
peering.exported_services gauge Number of services exported to a peer, by \`peer_name\` and \`peer_id\`. Leader only.
leader.replication.*.status gauge 1 if the last replication round from the primary datacenter succeeded, otherwise 0. Reported for \`acl-policies\`, \`acl-roles\`, \`acl-tokens\`, \`config-entries\` (including intentions) and \`federation-state\`. Secondary datacenter leaders only.
leader.replication.*.index gauge The primary datacenter's Raft index up to which replication is complete. The name includes the record type, such as \`acl-policies\`. Secondary datacenter leaders only.
replication.kv.lag gauge Time since the replicated keys were last known to be up to date, in ms.
runtime.loop_delay_ms gauge Longest recent event loop delay, in ms. May read up to 200 ms low. The agent can't serve requests during a delay.
scheduler.queued gauge Jobs waiting for CPU time, by \`priority\`: \`liveness\`, \`watch\`, \`normal\` or \`bulk\`.
scheduler.wait sample Longest time a job waited in each time slice, in ms, by \`priority\`. Rises when the agent needs more than one core.
process_* gauge Process memory and start time. Prometheus format only.
process_cpu_seconds_total counter CPU time used by the process, in seconds. Prometheus format only.
runtime.alloc_bytes gauge JavaScript heap in use, in bytes.
runtime.sys_bytes gauge Resident memory of the process, in bytes.
runtime.gc_pause_ns sample Garbage collection pauses, in ns. Measurement starts with the first report.
runtime.total_gc_* gauge Total duration in ns (\`pause_ns\`) and number (\`runs\`) of garbage collection pauses.
memory.used_bytes gauge Memory used by this agent's clients, in bytes, by \`pool\`.
memory.pool_bytes gauge Memory allotted to each \`pool\`, such as requests or replies, in bytes. Compare it with \`memory.used_bytes\`.
version gauge Always 1. The \`version\` label contains the Consul version that the agent reports.
discovery.fail_open counter Lookups that returned failing instances because the service fails open, by \`service\`.
dns.domain_query sample Time to answer a DNS query for a name, in ms.
dns.ptr_query sample Time to answer a reverse DNS query, in ms.
memberlist.health.score gauge 0 if the agent is healthy. Higher if its own probes fail, which indicates an overloaded agent or network.
members.unsynced gauge Live agents that can't update the catalog, by \`reason\`. Servers count all agents; a client agent counts only itself.
members.indirect gauge Live agents that get no direct response from another live member, by \`pool\`. This indicates a blocked network path. Servers count all agents; a client agent counts only itself.
members.wrong_clock gauge Live servers whose clock differs from the majority by more than a minute. Servers only.
agent.sync.refused gauge This agent's services, checks and node data that the servers refuse to update, for example because a token has expired.
agent.tls.cert.expiry gauge Time until the certificate in \`cert_file\` expires, in seconds.
agent.tls.cert.lifetime gauge Time for which that certificate was issued, in seconds.
api.http sample Time to serve an HTTP request, in ms, by \`method\` and \`path\`.
agent.cache.outdated counter Results served from the [agent cache](../services/agent-cache.md) while no server could confirm them.
client.rpc counter Requests that this agent sent to servers.
client.rpc.exceeded counter Requests to servers that this agent rejected because of \`limits.rpc_rate\`.
client.rpc.failed counter Failed requests to servers. A client agent adds the \`server\` label if the error came from a specific server.
client.api.* counter Catalog and health API requests, by endpoint.
client.api.success.* counter Successful catalog and health API requests, by endpoint.
client.rpc.error.* counter Failed catalog and health API requests, by endpoint.
catalog.register sample Time to process a catalog registration, in ms. Leader only.
catalog.deregister sample Time to process a catalog deregistration, in ms. Leader only.
kvs.apply sample Time to write a key, in ms. Leader only.
txn.* sample Time to run a transaction, in ms: \`apply\`, or \`read\` if it's read-only. Servers only.
session.* sample Time to create or destroy (\`apply\`) or to renew (\`renew\`) a session, in ms. Leader only.
prepared-query.* sample Duration of prepared query operations, in ms: \`apply\`, \`execute\`, \`explain\`. Servers only.
catalog.*.query counter Catalog lookups, by \`service\`.
catalog.*.query-tags counter Catalog lookups that filter on tags, by \`service\` and \`tag\`.
catalog.*.not-found counter Catalog lookups that returned no instances, by \`service\`.
health.*.query counter Health lookups, by \`service\`.
health.*.query-tags counter Health lookups that filter on tags, by \`service\` and \`tag\`.
health.*.not-found counter Health lookups that returned no instances, by \`service\`.
memberlist.msg.* counter Gossip messages about a member's state: \`alive\`, \`suspect\`, \`dead\`.
memberlist.degraded.* counter Probes (\`probe\`) and suspicion timeouts (\`timeout\`) that were extended because this agent is slow.
memberlist.probeNode sample Time to probe whether another member is alive, in ms.
memberlist.pushPullNode sample Duration of a full state exchange (push/pull) with a member, in ms.
memberlist.gossip sample Time to send one round of gossip to other members, in ms.
memberlist.tcp.* counter Gossip over TCP: connections accepted (\`accept\`) and opened (\`connect\`), and bytes \`sent\`.
memberlist.udp.* counter Gossip over UDP: bytes \`sent\` and \`received\`.
serf.member.* counter Members that joined, failed, left, or rejoined shortly after a failure (\`flap\`).
serf.events counter User events received over gossip, such as those sent by \`rollcall event\`.
serf.queries counter Queries received over gossip, such as keyring changes.
serf.query_acks counter Acknowledgments received for this agent's gossip queries.
serf.query_responses counter Responses received to this agent's gossip queries.
serf.msgs.* sample Size of the gossip messages about joins, leaves, events and queries, in bytes: \`sent\` and \`received\`.
serf.queue.* sample Number of gossip messages waiting to be sent. The name ends with the message type.
serf.snapshot.* sample Time to write the file of known members, in ms: \`appendLine\`, \`compact\`.
serf.coordinate.adjustment-ms sample Change in this agent's network coordinate, in ms.
serf.coordinate.rejected counter Invalid network coordinates received from other members.
`;

export const METRIC_DESCRIPTIONS: readonly MetricDescription[] = TABLE.trim()
  .split("\n")
  .map((line) => {
    const [name = "", kind = "", ...words] = line.split(" ");
    return { name, kind: kind as MetricDescription["kind"], description: words.join(" ") };
  });
