/**
 * The metrics and log events of Consul 1.16 that Rollcall lacks or changes. The rows in
 * src/cli/migrate/differences/telemetry.ts describe them for users.
 */

/** The metrics that Rollcall does not report, without the prefix `consul_`, by the reason. */
export const OMITTED_METRICS: Readonly<Record<string, RegExp>> = {
  "They describe Go": /^(go_|runtime_(free_count|heap_objects|malloc_count|num_goroutines) )/,
  "They describe BoltDB": /^raft_boltdb_(?!logsPerBatch|storeLogs|writeCapacity)/,
  "Consul 1.14 has deprecated the names with a double prefix": /^consul_/,
  "They describe caches that work differently": /^(cache_|acl_token_cache_|leaf_certs_)/,
  "They describe inner steps of hashicorp/raft":
    /^raft_(net_|candidate_|barrier|commitNumLogs|fsm_enqueue|leader_dispatchNumLogs|rpc_appendEntries_processLogs|transition_|verify_leader)/,
  "Connections are not counted; `rpc.request` counts calls":
    /^(grpc_(client|server)_|rpc_(accept_conn|raft_handoff) )/,
  "Reads have no timers; `rpc.server.call` measures each method":
    /^(config_entry_(get|list|resolve)|rpc_consistentRead)/,
  "`status` and `index` describe a replication": /^leader_replication_\w+_(apply|fetch) /,
  "Only a federation through mesh gateways has federation states": /federation_state/,
  "`members.servers`, `members.clients` and `serf.member.*` describe the pool":
    /^memberlist_(node_instances|size_|queue_)/,
  "They describe Datadog's Go client": /^datadog_/,
  "Clients could create any number of metric names": /^serf_events_consul_/,
  "Only Consul Enterprise has these kinds": /^state_config_entries_dc1_(control_plane|sameness)/,
  "A new CA stores its roots with `set-roots`": /^fsm_ca_set_roots_config /,
  "Round trips of zero are not counted": /^serf_coordinate_zero/,
  "It is unlimited": /^process_virtual_memory_max_bytes /,
};
/**
 * Both programs report these only after a delay or a failure, which the workload does not cause on
 * purpose.
 */
export const OCCASIONAL_METRICS =
  /^(memberlist_(degraded|msg_suspect|msg_dead)|client_rpc_(error|failed c$)|rpc_request_error|serf_(queue|member_update)|raft_rpc_requestVote|fsm_coordinate)/;

/** The log events that Rollcall does not report, by the reason. */
export const OMITTED_EVENTS: Readonly<Record<string, RegExp>> = {
  "Except for requests, checks and user events, they trace Consul's internals":
    /^(trace|debug) (?!\S+ (Request finished|request served|Check (status|output)|new event))/,
  "They describe components that Rollcall does not have":
    /^\w+ agent\.(leader|router|cache|leaf-certs|controller-runtime|server\.(cert-manager|peering_metrics))\b|federation state|\[core\]/,
  "They are inner steps of a start":
    /: (initializing acls|started state syncer|Retry join is supported|reconciliation now|updated root certificates)/,
  "They are inner steps of a shutdown":
    /: (shutting down|client starting leave|Stopping server|Waiting for endpoints|Endpoints down|consul \w+ down|serf: Shutdown without)/,
  "They are inner steps of hashicorp/raft":
    /raft: (.*pipelin|added peer|initial configuration|appendEntries rejected|failed to get previous log|unable to get address|duplicate requestVote|rejecting vote|Election timeout)/,
  "Another line reports the same event":
    /: (election won|failed to contact|Handled event for server in area|\(LAN\) couldn't join)/,
  "Only a server's fault is logged, and not an error of the request": /RPC (failed )?to server/,
};

/** Both implementations log these events only with a certain timing. */
export const OCCASIONAL_EVENTS =
  /memberlist: (Marking|Refuting)|(client\.memberlist\.lan|wan): memberlist: Suspect|wan: serf: EventMemberFailed|attempting reconnect|Join cluster failed|Existing Raft peers|failed to (appendEntries|make requestVote|sync)|Coordinate update|leadership lost/;

/** Rollcall's module for the events that Consul logs under another one. */
export const MOVED_EVENTS: readonly (readonly [consul: string, rollcall: string])[] = [
  ["agent.auto_config:", "agent:"],
  ["connect.ca:", "agent.server.connect:"],
  ["agent: error getting server health", "agent.server.autopilot: error getting server health"],
];

/** The log fields and DogStatsD tags that Rollcall omits. Consul has a `backoff time` field. */
export const OMITTED_FIELDS =
  /^(partition|question|backoff|time|op:set-roots-config|kind:(control-plane-request-limit|sameness-group))$/;
