/**
 * The table of configuration keys: name, type, default and effect. To add a key, add a row; if its value is not
 * copied as it is, also add a few lines to derive-config.ts.
 *
 *     copied(key, type, default, path in RuntimeConfig)         derived(key, type, default)
 *     refused(key, type, default, reason)                       unsupported(key, type, default, reason)
 *     ignored(key, type, reason)                                enterprise(key, type)
 *
 * A key that restricts access, selects records or exists for an outage has its effect, or is refused.
 * The table has the keys of Consul 1.8.7, of 1.16.4, and some of later releases. All others are errors.
 */
import { LIMITS } from "../limits/index.ts";
import { struct, type Shape, type StructShape } from "./decode.ts";
import {
  copied,
  derived,
  enterprise,
  group,
  ignored,
  refused,
  TYPES,
  unsupported,
  type KeyRow,
} from "./key-row.ts";

const ONLY_PROMETHEUS = "the web UI reads metrics only from Prometheus";
const NO_KEEPALIVE = "the pings of the gRPC ports have a fixed interval";
const ENTERPRISE = "it needs Consul Enterprise";
const INTERNAL = "Consul does not let users change it either";
const NO_UPDATE_CHECK = "the agent never checks for updates";
const NO_ACL_PROBE = "agents do not ask servers whether ACLs are enabled";

export const KEYS: readonly KeyRow[] = [
  // Identity
  derived("datacenter", "text", "dc1"),
  derived("primary_datacenter", "text"),
  derived("acl_datacenter", "text"),
  derived("node_name", "text"),
  copied("node_id", "text", "", "nodeId"),
  copied("node_meta", "map", {}, "nodeMeta"),
  copied("locality.region", "text", "", "locality.region"),
  copied("locality.zone", "text", "", "locality.zone"),
  copied("disable_host_node_id", "flag", true, "disableHostNodeId"),
  derived("server", "flag", false),
  derived("bootstrap", "flag", false),
  derived("bootstrap_expect", "int", 0),
  derived("read_replica", "flag", false),
  derived("non_voting_server", "flag", false),
  copied("data_dir", "text", "", "dataDir"),

  // Addresses and ports
  derived("bind_addr", "text", "0.0.0.0"),
  derived("client_addr", "text", "127.0.0.1"),
  derived("addresses.dns", "text"),
  derived("addresses.http", "text"),
  derived("addresses.https", "text"),
  derived("addresses.grpc", "text"),
  derived("addresses.grpc_tls", "text"),
  derived("advertise_addr", "text"),
  derived("advertise_addr_ipv4", "text"),
  derived("advertise_addr_ipv6", "text"),
  derived("advertise_addr_wan", "text"),
  derived("advertise_addr_wan_ipv4", "text"),
  derived("advertise_addr_wan_ipv6", "text"),
  derived("tagged_addresses", "map", {}),
  copied("translate_wan_addrs", "flag", false, "translateWanAddrs"),
  derived("serf_lan", "text"),
  derived("serf_wan", "text"),
  copied("serf_lan_allowed_cidrs", "texts", [], "gossip.lan.allowedCidrs"),
  copied("serf_wan_allowed_cidrs", "texts", [], "gossip.wan.allowedCidrs"),
  copied("ports.dns", "port", 8600, "ports.dns"),
  copied("ports.http", "port", 8500, "ports.http"),
  copied("ports.https", "port", -1, "ports.https"),
  copied("ports.grpc", "port", -1, "ports.grpc"),
  copied("ports.grpc_tls", "port", -1, "ports.grpcTls"),
  copied("ports.serf_lan", "port", 8301, "ports.serfLan"),
  copied("ports.serf_wan", "port", 8302, "ports.serfWan"),
  copied("ports.server", "port", 8300, "ports.server"),
  unsupported("ports.proxy_min_port", "port", 20000, "Consul no longer uses it either"),
  unsupported("ports.proxy_max_port", "port", 20255, "Consul no longer uses it either"),
  copied("ports.sidecar_min_port", "port", 21000, "ports.sidecarMin"),
  copied("ports.sidecar_max_port", "port", 21255, "ports.sidecarMax"),
  copied("ports.expose_min_port", "port", 21500, "ports.exposeMin"),
  copied("ports.expose_max_port", "port", 21755, "ports.exposeMax"),
  copied("unix_sockets.user", "text", "", "unixSockets.user"),
  copied("unix_sockets.group", "text", "", "unixSockets.group"),
  copied("unix_sockets.mode", "text", "", "unixSockets.mode"),

  // Joining, gossip, Raft
  ...group("", "start_join start_join_wan retry_join retry_join_wan", (key) =>
    derived(key, "texts", []),
  ),
  copied("retry_interval", "duration", "30s", "gossip.lan.retryIntervalMs"),
  copied("retry_interval_wan", "duration", "30s", "gossip.wan.retryIntervalMs"),
  copied("retry_max", "int", 0, "gossip.lan.retryMax"),
  copied("retry_max_wan", "int", 0, "gossip.wan.retryMax"),
  copied("rejoin_after_leave", "flag", false, "gossip.rejoinAfterLeave"),
  copied("reconnect_timeout", "duration", "72h", "gossip.lan.reconnectTimeoutMs"),
  copied("reconnect_timeout_wan", "duration", "72h", "gossip.wan.reconnectTimeoutMs"),
  copied("advertise_reconnect_timeout", "duration", "0s", "gossip.advertiseReconnectTimeoutMs"),
  copied("primary_gateways", "texts", [], "gatewayFederation.primaryGateways"),
  copied("primary_gateways_interval", "duration", "30s", "gatewayFederation.discoveryIntervalMs"),
  copied("encrypt", "text", "", "gossip.encrypt"),
  copied("encrypt_verify_incoming", "flag", true, "gossip.verifyIncoming"),
  copied("encrypt_verify_outgoing", "flag", true, "gossip.verifyOutgoing"),
  copied("disable_keyring_file", "flag", false, "gossip.disableKeyringFile"),
  copied("gossip_lan.gossip_interval", "duration", "200ms", "gossip.lan.gossipIntervalMs"),
  copied("gossip_lan.gossip_nodes", "int", 3, "gossip.lan.gossipNodes"),
  copied("gossip_lan.probe_interval", "duration", "1s", "gossip.lan.probeIntervalMs"),
  copied("gossip_lan.probe_timeout", "duration", "500ms", "gossip.lan.probeTimeoutMs"),
  copied("gossip_lan.retransmit_mult", "int", 4, "gossip.lan.retransmitMult"),
  copied("gossip_lan.suspicion_mult", "int", 4, "gossip.lan.suspicionMult"),
  copied("gossip_wan.gossip_interval", "duration", "500ms", "gossip.wan.gossipIntervalMs"),
  copied("gossip_wan.gossip_nodes", "int", 3, "gossip.wan.gossipNodes"),
  copied("gossip_wan.probe_interval", "duration", "5s", "gossip.wan.probeIntervalMs"),
  copied("gossip_wan.probe_timeout", "duration", "3s", "gossip.wan.probeTimeoutMs"),
  copied("gossip_wan.retransmit_mult", "int", 4, "gossip.wan.retransmitMult"),
  copied("gossip_wan.suspicion_mult", "int", 6, "gossip.wan.suspicionMult"),
  copied("performance.raft_multiplier", "int", 5, "raft.multiplier"),
  copied("performance.leave_drain_time", "duration", "5s", "leaveDrainTimeMs"),
  copied("rpc.enable_streaming", "flag", true, "enableStreaming"),
  copied("performance.rpc_hold_timeout", "duration", "7s", "rpcHoldTimeoutMs"),
  unsupported(
    "protocol",
    "int",
    2,
    "all agents understand versions 2 and 3; other versions are refused",
  ),
  refused("raft_protocol", "int", 3, "servers use only version 3"),
  copied("raft_snapshot_threshold", "int", 16384, "raft.snapshotThreshold"),
  copied("raft_snapshot_interval", "duration", "30s", "raft.snapshotIntervalMs"),
  copied("raft_trailing_logs", "int", 10240, "raft.trailingLogs"),
  unsupported(
    "raft_logstore",
    "block",
    undefined,
    "there is one log store, which checks its files",
  ),
  ignored("raft_boltdb", "block", "the log is not stored in BoltDB"),
  unsupported("raft_prevote_disabled", "flag", false, "servers always ask for pre-votes"),
  copied("autopilot.cleanup_dead_servers", "flag", true, "autopilot.cleanupDeadServers"),
  unsupported("autopilot.disable_upgrade_migration", "flag", false, ENTERPRISE),
  copied(
    "autopilot.last_contact_threshold",
    "duration",
    "200ms",
    "autopilot.lastContactThresholdMs",
  ),
  copied("autopilot.max_trailing_logs", "int", 250, "autopilot.maxTrailingLogs"),
  copied("autopilot.min_quorum", "uint", 0, "autopilot.minQuorum"),
  unsupported("autopilot.redundancy_zone_tag", "text", "", ENTERPRISE),
  copied(
    "autopilot.server_stabilization_time",
    "duration",
    "10s",
    "autopilot.serverStabilizationTimeMs",
  ),
  unsupported("autopilot.upgrade_version_tag", "text", "", ENTERPRISE),
  derived("replicate", "replications", []),
  // Not in Consul.
  copied("containers.enabled", "flag", false, "containers.isEnabled"),
  copied("containers.host", "text", "", "containers.host"),
  copied("backup.interval", "duration", "1h", "backup.intervalMs"),
  copied("backup.retain", "int", 24, "backup.retain"),
  copied("backup.path", "text", "", "backup.path"),
  copied("backup.s3", "text", "", "backup.s3"),
  copied("disable_coordinates", "flag", false, "disableCoordinates"),
  copied("server_rejoin_age_max", "duration", "168h", "serverRejoinAgeMaxMs"),

  // DNS
  copied("domain", "text", "consul.", "dnsDomain"),
  copied("alt_domain", "text", "", "dnsAltDomain"),
  derived("recursors", "texts", []),
  copied("dns_config.allow_stale", "flag", true, "dns.allowStale"),
  copied("dns_config.a_record_limit", "int", 0, "dns.aRecordLimit"),
  copied("dns_config.disable_compression", "flag", false, "dns.disableCompression"),
  copied("dns_config.enable_truncate", "flag", false, "dns.enableTruncate"),
  copied("dns_config.max_stale", "duration", "87600h", "dns.maxStaleMs"),
  copied("dns_config.node_ttl", "duration", "0s", "dns.nodeTtlS"),
  copied("dns_config.only_passing", "flag", false, "dns.onlyPassing"),
  copied("dns_config.recursor_timeout", "duration", "2s", "dns.recursion.timeoutMs"),
  copied("dns_config.recursor_strategy", "text", "sequential", "dns.recursion.strategy"),
  copied("dns_config.service_ttl", "durations", {}, "dns.serviceTtlS"),
  copied("dns_config.udp_answer_limit", "int", 3, "dns.udpAnswerLimit"),
  copied(
    "dns_config.enable_additional_node_meta_txt",
    "flag",
    true,
    "dns.enableAdditionalNodeMetaTxt",
  ),
  copied("dns_config.soa.refresh", "uint32", 3600, "dns.soa.refreshS"),
  copied("dns_config.soa.retry", "uint32", 600, "dns.soa.retryS"),
  copied("dns_config.soa.expire", "uint32", 86400, "dns.soa.expireS"),
  copied("dns_config.soa.min_ttl", "uint32", 0, "dns.soa.minTtlS"),
  copied("dns_config.use_cache", "flag", false, "dns.useCache"),
  copied("dns_config.cache_max_age", "duration", "0s", "dns.cacheMaxAgeMs"),
  enterprise("dns_config.prefer_namespace", "flag"),

  // HTTP, queries, limits
  copied("http_config.block_endpoints", "texts", [], "http.blockEndpoints"),
  copied("http_config.response_headers", "map", {}, "http.responseHeaders"),
  copied("http_config.allow_write_http_from", "texts", [], "http.allowWriteHttpFrom"),
  // Not in Consul.
  copied("http_config.allowed_hosts", "texts", [], "http.allowedHosts"),
  copied("api_compatibility", "text", "current", "http.apiCompatibility"),
  copied("http_config.use_cache", "flag", true, "http.useCache"),
  copied("http_config.max_header_bytes", "int", 1048576, "http.maxHeaderBytes"),
  copied(
    "disable_http_unprintable_char_filter",
    "flag",
    false,
    "http.disableUnprintableCharFilter",
  ),
  ignored("disable_kv_key_validation", "flag", "all keys are allowed"),
  ...group("http_config.", "read_timeout read_header_timeout write_timeout idle_timeout", (key) =>
    unsupported(key, "duration", undefined, "the time limits of requests are fixed"),
  ),
  copied("default_query_time", "duration", "300s", "defaultQueryTimeMs"),
  copied("max_query_time", "duration", "600s", "maxQueryTimeMs"),
  copied("discovery_max_stale", "duration", "0s", "discoveryMaxStaleMs"),
  copied("session_ttl_min", "duration", "10s", "sessionTtlMinMs"),
  copied("limits.http_max_conns_per_client", "int", 200, "limits.httpMaxConnsPerClient"),
  copied(
    "limits.transparent_proxy_max_services",
    "int",
    LIMITS.transparent_proxy_services.value,
    "limits.transparentProxyMaxServices",
  ),
  copied("limits.kv_max_value_size", "uint64", 524288, "limits.kvMaxValueSizeBytes"),
  copied("limits.kv_versions", "int", 20, "limits.kvVersions"),
  copied("limits.memory_max_bytes", "uint64", 0, "limits.memoryMaxBytes"),
  copied("limits.storage_max_bytes", "uint64", 0, "limits.storageMaxBytes"),
  copied("limits.txn_max_req_len", "uint64", 524288, "limits.txnMaxReqLenBytes"),
  copied("limits.https_handshake_timeout", "duration", "5s", "limits.httpsHandshakeTimeoutMs"),
  copied("limits.rpc_handshake_timeout", "duration", "5s", "limits.rpcHandshakeTimeoutMs"),
  copied("limits.rpc_client_timeout", "duration", "0s", "limits.rpcClientTimeoutMs"),
  copied("limits.rpc_rate", "float", -1, "limits.rpcRate"),
  copied("limits.rpc_max_burst", "int", 1000, "limits.rpcMaxBurst"),
  copied("limits.rpc_max_conns_per_client", "int", 100, "limits.rpcMaxConnsPerClient"),
  copied("limits.request_limits.mode", "text", "disabled", "requestLimits.mode"),
  copied("limits.request_limits.read_rate", "float", -1, "requestLimits.readRate"),
  copied("limits.request_limits.write_rate", "float", -1, "requestLimits.writeRate"),
  copied("cache.entry_fetch_max_burst", "int", 2, "cache.fetchMaxBurst"),
  copied("cache.entry_fetch_rate", "float", -1, "cache.fetchRate"),

  // Services and checks
  derived("service", "service"),
  derived("services", "services", []),
  derived("check", "check"),
  derived("checks", "checks", []),
  copied("watches", "blocks", [], "watches"),
  copied("check_output_max_size", "int", 4096, "checkOutputMaxSizeBytes"),
  copied("check_update_interval", "duration", "5m", "checkUpdateIntervalMs"),
  copied("discard_check_output", "flag", false, "discardCheckOutput"),
  derived("enable_script_checks", "flag", false),
  derived("enable_local_script_checks", "flag"),
  copied("enable_agent_tls_for_checks", "flag", false, "tls.isUsedForChecks"),
  copied("enable_central_service_config", "flag", true, "enableCentralServiceConfig"),
  copied("config_entries.bootstrap", "blocks", [], "bootstrapEntries"),
  copied("disable_remote_exec", "flag", true, "disableRemoteExec"),
  // Not in Consul.
  copied("disable_external_checks", "flag", false, "disableExternalChecks"),

  // Process, logs, user interface
  derived("ui", "flag", false),
  derived("ui_dir", "text"),
  derived("ui_content_path", "text", "/ui/"),
  derived("ui_config.enabled", "flag"),
  derived("ui_config.dir", "text"),
  derived("ui_config.content_path", "text"),
  derived("ui_config.dashboard_url_templates", "map", {}),
  derived("ui_config.metrics_provider", "text"),
  unsupported("ui_config.metrics_provider_options_json", "text", "", ONLY_PROMETHEUS),
  unsupported("ui_config.metrics_provider_files", "texts", [], ONLY_PROMETHEUS),
  derived("ui_config.metrics_proxy.base_url", "text"),
  derived("ui_config.metrics_proxy.add_headers", "blocks", []),
  derived("ui_config.metrics_proxy.path_allowlist", "texts", []),
  derived("log_level", "text", "INFO"),
  copied("log_json", "flag", false, "logJson"),
  copied("log_file", "text", "", "logFile.path"),
  copied("log_rotate_bytes", "int", 0, "logFile.rotateBytes"),
  copied("log_rotate_duration", "duration", "24h", "logFile.rotateDurationMs"),
  copied("log_rotate_max_files", "int", 0, "logFile.rotateMaxFiles"),
  copied("enable_syslog", "flag", false, "syslog.isEnabled"),
  copied("syslog_facility", "text", "LOCAL0", "syslog.facility"),
  copied("pid_file", "text", "", "pidFile"),
  derived("leave_on_terminate", "flag"),
  derived("skip_leave_on_interrupt", "flag"),
  ignored("disable_update_check", "flag", NO_UPDATE_CHECK),
  ignored("disable_anonymous_signature", "flag", NO_UPDATE_CHECK),
  copied("enable_debug", "flag", false, "enableDebug"),
  copied("auto_reload_config", "flag", false, "autoReload"),
  unsupported("experiments", "texts", [], "there are no experimental features"),
  refused(
    "cloud",
    "block",
    undefined,
    "agents get no tokens, keys or certificates from HashiCorp Cloud Platform",
  ),
  copied("telemetry.prefix_filter", "texts", [], "telemetry.prefixFilter"),
  copied("telemetry.disable_hostname", "flag", false, "telemetry.disableHostname"),
  copied("telemetry.filter_default", "flag", true, "telemetry.filterDefault"),
  copied("telemetry.metrics_prefix", "text", "consul", "telemetry.metricsPrefix"),
  copied(
    "telemetry.prometheus_retention_time",
    "duration",
    "0s",
    "telemetry.prometheusRetentionMs",
  ),
  copied("telemetry.dogstatsd_addr", "text", "", "telemetry.dogstatsdAddress"),
  copied("telemetry.dogstatsd_tags", "texts", [], "telemetry.dogstatsdTags"),
  copied("telemetry.statsd_address", "text", "", "telemetry.statsdAddress"),
  copied("telemetry.statsite_address", "text", "", "telemetry.statsiteAddress"),
  unsupported(
    "telemetry.enable_host_metrics",
    "flag",
    false,
    "there are no metrics of the machine, only those of the agent",
  ),
  unsupported(
    "telemetry.certificate",
    "block",
    undefined,
    "the agent always reports the expiry of its certificate",
  ),
  ignored(
    "telemetry.retry_failed_connection",
    "flag",
    "connections to receivers of metrics are always retried",
  ),
  enterprise("telemetry.disable_per_tenancy_usage_metrics", "flag"),
  ...group(
    "telemetry.circonus_",
    "api_app api_token api_url broker_id broker_select_tag check_display_name check_force_metric_activation check_id check_instance_id check_search_tag check_tags submission_interval submission_url",
    (key) => refused(key, "text", "", "metrics are not sent to Circonus"),
  ),

  // TLS
  ...group(
    "",
    "ca_file ca_path cert_file key_file server_name tls_min_version tls_cipher_suites",
    (key) => derived(key, "text", ""),
  ),
  ...group(
    "",
    "verify_incoming verify_incoming_rpc verify_incoming_https verify_outgoing verify_server_hostname",
    (key) => derived(key, "flag", false),
  ),
  derived("tls_prefer_server_cipher_suites", "flag", false),
  ...["defaults", "internal_rpc", "https", "grpc"].flatMap((listener) => [
    ...group(
      `tls.${listener}.`,
      "ca_file ca_path cert_file key_file tls_min_version tls_cipher_suites",
      (key) => derived(key, "text", ""),
    ),
    derived(`tls.${listener}.verify_incoming`, "flag", false),
  ]),
  ...["defaults", "internal_rpc"].flatMap((listener) =>
    group(`tls.${listener}.`, "verify_outgoing verify_server_hostname", (key) =>
      derived(key, "flag", false),
    ),
  ),
  derived("tls.grpc.use_auto_cert", "flag", false),
  ignored("tls.https.verify_outgoing", "flag", "no outgoing connection uses tls.https"),
  ...group(
    "tls.",
    "https.verify_server_hostname grpc.verify_server_hostname grpc.verify_outgoing",
    (key) => refused(key, "flag", false, "it is only valid in tls.internal_rpc"),
  ),
  ...["defaults", "internal_rpc", "https"].map((block) =>
    refused(`tls.${block}.use_auto_cert`, "flag", false, "it is only valid in tls.grpc"),
  ),
  ...group("auto_encrypt.", "tls allow_tls", (key) => derived(key, "flag", false)),
  ...group("auto_encrypt.", "dns_san ip_san", (key) => derived(key, "texts", [])),
  ...group("auto_config.", "enabled authorization.enabled", (key) => derived(key, "flag", false)),
  ...group("auto_config.", "intro_token intro_token_file", (key) => derived(key, "text", "")),
  ...group("auto_config.", "server_addresses dns_sans ip_sans", (key) => derived(key, "texts", [])),
  ...group(
    "auto_config.authorization.static.",
    "jwks_url jwks_ca_cert oidc_discovery_url oidc_discovery_ca_cert bound_issuer",
    (key) => derived(key, "text", ""),
  ),
  ...group(
    "auto_config.authorization.static.",
    "jwt_validation_pub_keys bound_audiences claim_assertions jwt_supported_algs",
    (key) => derived(key, "texts", []),
  ),
  ...group("auto_config.authorization.static.", "claim_mappings list_claim_mappings", (key) =>
    derived(key, "map", {}),
  ),
  ...group(
    "auto_config.authorization.static.",
    "expiration_leeway not_before_leeway clock_skew_leeway",
    (key) => derived(key, "duration", "0s"),
  ),
  ignored(
    "auto_config.authorization.static.allow_reuse",
    "flag",
    "Consul ignores it too: a JWT can be used until it expires",
  ),

  // ACL
  derived("acl.enabled", "flag", false),
  derived("acl.default_policy", "text", "allow"),
  derived("acl.down_policy", "text", "extend-cache"),
  ...group("acl.", "token_ttl policy_ttl role_ttl", (key) => derived(key, "duration", "30s")),
  ignored("acl.disabled_ttl", "duration", NO_ACL_PROBE),
  ...group(
    "acl.",
    "enable_key_list_policy enable_token_persistence enable_token_replication",
    (key) => derived(key, "flag", false),
  ),
  refused("acl.msp_disable_bootstrap", "flag", false, ENTERPRISE),
  ...group(
    "acl.tokens.",
    "default agent agent_master agent_recovery master initial_management replication config_file_service_registration dns",
    (key) => derived(key, "text", ""),
  ),
  refused("acl.tokens.managed_service_provider", "blocks", [], ENTERPRISE),
  ...group("acl_", "token agent_token agent_master_token master_token replication_token", (key) =>
    derived(key, "text", ""),
  ),
  derived("acl_default_policy", "text", "allow"),
  derived("acl_down_policy", "text", "extend-cache"),
  derived("acl_ttl", "duration"),
  ignored("acl_disabled_ttl", "duration", NO_ACL_PROBE),
  derived("acl_enable_key_list_policy", "flag", false),
  derived("enable_acl_replication", "flag", false),
  derived("acl_enforce_version_8", "flag"),
  copied("default_intention_policy", "text", "", "defaultIntentionPolicy"),

  derived("audit.enabled", "flag", false),
  derived("audit.sink", "block"),

  // Mesh and later releases
  derived("connect.enabled", "flag", false),
  derived("connect.ca_provider", "text", "consul"),
  derived("connect.ca_config", "block"),
  copied(
    "connect.enable_mesh_gateway_wan_federation",
    "flag",
    false,
    "gatewayFederation.isEnabled",
  ),
  ...group("connect.", "virtual_ip_cidr_v4 virtual_ip_cidr_v6", (key) =>
    refused(key, "text", "", "the range of virtual IPs is fixed"),
  ),
  ignored("connect.test_ca_leaf_root_change_spread", "duration", INTERNAL),
  copied("peering.enabled", "flag", true, "peeringEnabled"),
  ignored("peering.test_allow_peer_registrations", "flag", INTERNAL),
  refused("performance.grpc_keepalive_interval", "duration", "30s", NO_KEEPALIVE),
  refused("performance.grpc_keepalive_timeout", "duration", "20s", NO_KEEPALIVE),
  unsupported(
    "performance.enable_xds_load_balancing",
    "flag",
    undefined,
    "servers do not move the connections of proxies to each other",
  ),
  ignored("federation_state_anti_entropy_sync_interval", "duration", INTERNAL),
  unsupported(
    "xds.update_max_per_second",
    "float",
    250,
    "the agent paces updates of proxies by the time that they take",
  ),
  ignored("use_streaming_backend", "flag", "blocking queries return the same results"),

  // Consul Enterprise
  enterprise("license_path", "text"),
  refused("partition", "text", "default", "all agents are in the default partition"),
  refused("audit.rpc_enabled", "flag", false, "the audit log has only HTTP requests"),
  enterprise("reporting", "block"),
  ...group("license_", "poll_base_time poll_max_time update_base_time update_max_time", (key) =>
    enterprise(key, "duration"),
  ),
  ignored("snapshot_agent", "block", "it configures another program"),
  derived("segment", "text", ""),
  derived("segments", "blocks", []),

  // Internal settings that Consul does not let users change
  ...group("", "segment_limit segment_name_limit", (key) => ignored(key, "int", INTERNAL)),
  ...group("", "version version_prerelease version_metadata build_date revision", (key) =>
    ignored(key, "text", INTERNAL),
  ),
  ...group(
    "",
    "ae_interval check_deregister_interval_min check_reap_interval sync_coordinate_interval_min",
    (key) => ignored(key, "duration", INTERNAL),
  ),
  ignored("sync_coordinate_rate_target", "float", INTERNAL),
  ...group("consul.coordinate.", "update_batch_size update_max_batches", (key) =>
    ignored(key, "int", INTERNAL),
  ),
  ignored("consul.coordinate.update_period", "duration", INTERNAL),
  ...group("consul.raft.", "election_timeout heartbeat_timeout leader_lease_timeout", (key) =>
    ignored(key, "duration", INTERNAL),
  ),
  ignored("consul.server.health_interval", "duration", INTERNAL),
];

const BY_KEY: ReadonlyMap<string, KeyRow> = new Map(KEYS.map((row) => [row.key, row]));

export const keyRow = (key: string): KeyRow | undefined => BY_KEY.get(key);

/** The shape of a whole configuration document. */
export const CONFIG_SHAPE: StructShape = shapeOf(KEYS.map((row) => [row.key.split("."), row]));

function shapeOf(rows: readonly (readonly [readonly string[], KeyRow])[]): StructShape {
  const below = new Map<string, [readonly string[], KeyRow][]>();
  const fields: Record<string, Shape> = {};
  for (const [[name = "", ...rest], row] of rows) {
    fields[name] ??= TYPES[row.type];
    if (rest.length === 0) continue;
    const inner = below.get(name);
    if (inner === undefined) below.set(name, [[rest, row]]);
    else inner.push([rest, row]);
  }
  for (const [name, inner] of below) fields[name] = shapeOf(inner);
  return struct(fields);
}
