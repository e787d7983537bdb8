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
autopilot.failure_tolerance gauge Number of servers that can fail without losing the quorum.
autopilot.healthy gauge 1 if all servers are healthy, otherwise 0. Only the leader compares their logs; other servers report whether all are alive and have a leader.
server.isLeader gauge 1 on the leader, 0 on other servers. If the sum over all servers is 0, writes fail.
server.condition gauge 1 for the \`condition\` of this server, otherwise 0: \`current\`, \`behind\`, \`stalled\` or \`damaged\`.
raft.state.* counter Transitions of this server to \`leader\`, \`follower\` or \`candidate\`.
raft.apply counter Commands appended to the Raft log by this server.
raft.commitTime sample Time until a command is committed and applied, in ms.
raft.fsm.apply sample Time to apply a log entry to the state, in ms.
fsm.* sample Time to apply a log entry, in ms, by command: \`register\`, \`deregister\`, \`kvs\`, \`session\`, \`txn\` and others. The label \`op\` is the operation.
raft.leader.dispatchLog sample Time to write entries to the leader's disk, in ms.
raft.leader.lastContact sample Time since the leader last had contact with a follower, in ms. Leader only.
raft.replication.heartbeat sample Time until a follower responds to a heartbeat, in ms, by \`peer_id\`. Leader only.
raft.replication.heartbeat.* sample Time until a follower responds to a heartbeat, in ms. The name ends with the ID of the follower. Leader only.
raft.replication.appendEntries.rpc sample Time until a follower has stored new entries, in ms, by \`peer_id\`. Leader only.
raft.replication.appendEntries.rpc.* sample Time until a follower has stored new entries, in ms. The name ends with the ID of the follower. Leader only.
raft.replication.appendEntries.logs counter Log entries sent to a follower, by \`peer_id\`. Leader only.
raft.replication.appendEntries.logs.* counter Log entries sent to a follower. The name ends with the ID of the follower. Leader only.
raft.replication.installSnapshot sample Time until a follower has installed a snapshot, in ms, by \`peer_id\`. Leader only.
raft.replication.installSnapshot.* sample Time until a follower has installed a snapshot, in ms. The name ends with the ID of the follower. Leader only.
raft.rpc.* sample Time to process a Raft request of another server, in ms: \`processHeartbeat\`, \`appendEntries\` (\`storeLogs\`: the write to disk), \`requestVote\`, \`installSnapshot\`.
raft.thread.*.saturation sample Share of the time since the last report, from 0 to 1, in which the server was busy at all (\`main\`), or was applying log entries (\`fsm\`). A value near 1 means that the server is overloaded.
raft.fsm.lastRestoreDuration gauge Time that the last restore of a Raft snapshot took, in ms.
raft.leader.oldestLogAge gauge Age of the oldest entry in the log, in ms; at most the time since the server started. Leader only.
raft.boltdb.* sample Writes to the Raft log on disk, under the names that Consul uses: their time in ms (\`storeLogs\`), the entries in each write (\`logsPerBatch\`), and the entries that the disk could store in a second at this speed (\`writeCapacity\`).
raft.boltdb.freelistBytes gauge Always 0: the write-ahead log has no list of free pages. Prometheus format only.
raft.wal.pending_write_age gauge Age of the oldest write to the log that the disk has not completed, in ms.
raft.peers gauge Number of servers in the Raft configuration, with or without a vote.
raft.applied_index gauge Index of the last log entry applied to this server's state.
raft.last_index gauge Index of the last entry in this server's log.
leader.* sample Duration of the leader's tasks, in ms: \`barrier\` (applying all earlier log entries), \`reconcile\` and \`reconcileMember\` (updating the catalog from the member list), \`reapTombstones\`.
session_ttl.active gauge Number of sessions with a TTL. 0 on other servers than the leader.
session_ttl.invalidate sample Time to invalidate an expired session, in ms.
rpc.request counter RPC requests received from other agents.
rpc.request_error counter RPC requests from other agents that failed.
rpc.server.call sample Duration of each call that enters this server, in ms, by \`method\`, \`errored\`, \`request_type\`, \`leader\` and other labels. Only with \`+consul.rpc.server.call\` in \`telemetry.prefix_filter\`.
rpc.rate_limit.exceeded counter Calls beyond \`limits.request_limits\`, with the labels \`limit_type\`, \`op\` and \`mode\`.
rpc.query counter Read requests answered from this server's own state.
rpc.queries_blocking gauge Number of blocking queries that are waiting on this server.
rpc.cross-dc counter Requests sent to other datacenters. The label \`datacenter\` is the destination.
limits.exceeded counter Refusals because of one of the [limits](../reference/limits.md). The label \`limit\` is its name.
metrics.dropped counter Measurements that were dropped because their metric has too many label sets. The label \`metric\` has its name. If a metric has more than 64 label sets, those that are idle for \`telemetry.prometheus_retention_time\` are removed.
health.instances gauge Number of instances of a \`service\` with a \`status\`: \`passing\` (also without checks), \`warning\`, \`critical\` or \`maintenance\`. Leader only, and only with \`telemetry.service_health\`.
notify.failed_deliveries gauge Number of [notifications](notifications.md) in a row that this server could not deliver, by \`receiver\`. 0 after a success, and on a server that is not the sender.
state.age gauge Time since this server was last known to have all committed writes, in ms. Absent if it never had them.
state.size_bytes gauge Estimated memory of the data of this server, in bytes.
disk.free_bytes gauge Free space on the disk of the data directory, in bytes, measured every 30 seconds. Only on servers with a data directory.
state.quota_bytes gauge Size of the data at which this server, as the leader, refuses to add more.
state.* gauge Number of \`nodes\`, \`services\`, \`service_instances\`, \`billable_service_instances\`, \`kv_entries\` and \`peerings\`, and of \`connect_instances\` and \`config_entries\` by \`kind\`.
members.* gauge Number of \`servers\` and \`clients\` that are alive in the LAN pool. Servers only.
mesh.active-root-ca.expiry gauge Time until the root certificate of the mesh expires, in seconds.
mesh.active-signing-ca.expiry gauge Time until the certificate that signs in this datacenter expires, in seconds.
acl.ResolveToken sample Time to find the permissions of a token, in ms.
acl.*.upsert sample Time to write a \`token\`, \`policy\`, \`role\`, \`bindingrule\` or \`authmethod\`, in ms. Leader only.
acl.*.delete sample Time to delete a \`token\`, \`policy\`, \`role\`, \`bindingrule\` or \`authmethod\`, in ms. Leader only.
acl.token.clone sample Time to clone a token, in ms. Leader only.
acl.login sample Time to verify a login with an auth method and to create its token, in ms. Leader only.
acl.logout sample Time to delete the token of a login at its logout, in ms. Leader only.
config_entry.* sample Time to write (\`apply\`) or to \`delete\` a config entry, in ms. Leader only.
intention.apply sample Time to write or delete an intention, in ms. Leader only.
verify.different gauge Number of servers whose state differed in the last verification, and that do not repair themselves. Leader only.
verify.unknown gauge Number of servers that the last verification could not compare. Leader only.
history.gaps counter Ranges of changes that the history of this server does not record, by \`journal\`: after a snapshot, or for a request with too many names.
history.reductions counter Times that the history of this server has dropped values, names or changes before the end of the retention, by \`journal\`.
history.disk_errors counter Failed attempts to read or write the files of the history. A restart can then leave a gap.
backup.age gauge Age of the newest verified backup, in ms. Leader only.
backup.interval gauge Configured time between two backups, in ms. Leader only.
backup.failed gauge 1 if the last backup failed, otherwise 0. Leader only.
peering.healthy gauge 1 if the stream of a peering is connected and has no failed resource, otherwise 0, by \`peer_name\` and \`peer_id\`. Leader only.
peering.exported_services gauge Number of services that are exported to a peer, by \`peer_name\` and \`peer_id\`. Leader only.
leader.replication.*.status gauge 1 if the last round of a replication from the primary datacenter succeeded, otherwise 0: \`acl-policies\`, \`acl-roles\`, \`acl-tokens\`, \`config-entries\` (with intentions) or \`federation-state\`. Leader of a secondary datacenter only.
leader.replication.*.index gauge Raft index of the primary datacenter up to which a replication has copied everything. The name contains what is copied, such as \`acl-policies\`. Leader of a secondary datacenter only.
replication.kv.lag gauge Time since the replicated keys were last known to be up to date, in ms.
runtime.loop_delay_ms gauge Longest recent delay of the event loop, in ms; up to 200 ms too low. The agent answers no requests during a delay.
scheduler.queued gauge Jobs that wait for processor time, by \`priority\`: \`liveness\`, \`watch\`, \`normal\` or \`bulk\`.
scheduler.wait sample Longest wait of a job in each time slice, in ms, by \`priority\`. It rises when the agent needs more than one core.
process_* gauge Memory and start time of the process. Prometheus format only.
process_cpu_seconds_total counter CPU time of the process, in seconds. Prometheus format only.
runtime.alloc_bytes gauge Size of the used JavaScript heap, in bytes.
runtime.sys_bytes gauge Resident memory of the process, in bytes.
runtime.gc_pause_ns sample Pauses of the garbage collector, in ns. The measurement starts with the first report.
runtime.total_gc_* gauge Total duration in ns (\`pause_ns\`) and number (\`runs\`) of the pauses of the garbage collector.
memory.used_bytes gauge Memory that the clients of this agent use, by \`pool\`, in bytes.
memory.pool_bytes gauge Memory that the agent allows for each \`pool\` (one purpose, such as requests or replies), in bytes. Compare it with \`memory.used_bytes\`.
version gauge Always 1. The label \`version\` has the Consul version that the agent reports.
discovery.fail_open counter Lookups that returned failing instances, because their service fails open. The label \`service\` has its name.
dns.domain_query sample Time to answer a DNS query for a name, in ms.
dns.ptr_query sample Time to answer a reverse DNS query, in ms.
memberlist.health.score gauge 0 if the agent is healthy. Higher if its own probes fail, which indicates an overloaded agent or network.
members.unsynced gauge Live agents that cannot update the catalog, by \`reason\`. A server counts all agents, a client agent only itself.
members.indirect gauge Number of live agents that get no direct answer from another live member, which indicates a blocked network path, by \`pool\`. A server counts all agents, a client agent only itself.
members.wrong_clock gauge Live servers whose clock differs from those of most servers by more than a minute. Only servers report it.
agent.sync.refused gauge Services, checks and node data of this agent that the servers refuse to update, for example because a token has expired.
agent.tls.cert.expiry gauge Time until the certificate in \`cert_file\` expires, in seconds.
api.http sample Time to answer an HTTP request, in ms, by \`method\` and \`path\`.
agent.cache.outdated counter Results that the [agent cache](../services/agent-cache.md) has returned although no server could confirm them.
client.rpc counter Requests that this agent sent to servers.
client.rpc.exceeded counter Requests to servers that this agent refused because of \`limits.rpc_rate\`.
client.rpc.failed counter Requests to servers that failed. A client agent adds the \`server\` label if the error came from one server.
client.api.* counter Requests to endpoints of the catalog and health API, by endpoint.
client.api.success.* counter Successful requests to endpoints of the catalog and health API, by endpoint.
client.rpc.error.* counter Failed requests to endpoints of the catalog and health API, by endpoint.
catalog.register sample Time to register in the catalog, in ms. Leader only.
catalog.deregister sample Time to deregister from the catalog, in ms. Leader only.
kvs.apply sample Time to write a key, in ms. Leader only.
txn.* sample Time to run a transaction, in ms: \`apply\`, or \`read\` if it only reads. Servers only.
session.* sample Time to create or destroy (\`apply\`) or to renew (\`renew\`) a session, in ms. Leader only.
prepared-query.* sample Time of prepared query operations, in ms: \`apply\`, \`execute\`, \`explain\`. Servers only.
catalog.*.query counter Catalog lookups of a service. The label \`service\` is its name.
catalog.*.query-tags counter Catalog lookups of a service with tags. The labels are \`service\` and \`tag\`.
catalog.*.not-found counter Catalog lookups that returned no instances, by \`service\`.
health.*.query counter Health lookups of a service. The label \`service\` is its name.
health.*.query-tags counter Health lookups of a service with tags. The labels are \`service\` and \`tag\`.
health.*.not-found counter Health lookups that returned no instances, by \`service\`.
memberlist.msg.* counter Gossip messages about a member's state: \`alive\`, \`suspect\`, \`dead\`.
memberlist.degraded.* counter Probes (\`probe\`) and suspicion timeouts (\`timeout\`) that were extended because this agent is slow.
memberlist.probeNode sample Time that one probe takes, which tests whether another member is alive, in ms.
memberlist.pushPullNode sample Time of a full state exchange (push/pull) with a member, in ms.
memberlist.gossip sample Time that one round of sending gossip to other members takes, in ms.
memberlist.tcp.* counter Gossip over TCP: connections accepted (\`accept\`) and opened (\`connect\`), and bytes \`sent\`.
memberlist.udp.* counter Gossip over UDP: bytes \`sent\` and \`received\`.
serf.member.* counter Members that joined, failed, left, or rejoined shortly after a failure (\`flap\`).
serf.events counter User events, such as those of \`rollcall event\`, that this agent has received through gossip.
serf.queries counter Requests that this agent has received through gossip, such as those that change the keyring.
serf.query_acks counter Acknowledgements that this agent has received for the requests that it sent through gossip.
serf.query_responses counter Responses that this agent has received to the requests that it sent through gossip.
serf.msgs.* sample Size of the gossip messages about joins, leaves, events and queries, in bytes: \`sent\` and \`received\`.
serf.queue.* sample Number of gossip messages that wait to be sent. The name ends with their type.
serf.snapshot.* sample Time to write the file of known members, in ms: \`appendLine\`, \`compact\`.
serf.coordinate.adjustment-ms sample Change of this agent's network coordinate, in ms.
serf.coordinate.rejected counter Invalid network coordinates received from other members.
`;

export const METRIC_DESCRIPTIONS: readonly MetricDescription[] = TABLE.trim()
  .split("\n")
  .map((line) => {
    const [name = "", kind = "", ...words] = line.split(" ");
    return { name, kind: kind as MetricDescription["kind"], description: words.join(" ") };
  });
