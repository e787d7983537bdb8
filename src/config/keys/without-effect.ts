/**
 * The configuration keys that the agent refuses, or accepts without an effect. A key is refused
 * only if Consul refuses it too, or if ignoring it would grant access, lose data or select other
 * records.
 */
import {
  derived,
  enterprise,
  group,
  ignored,
  refused,
  unsupported,
  type KeyRow,
} from "./key-row.ts";

const ONLY_PROMETHEUS = "the web UI reads metrics only from Prometheus";
const NO_KEEPALIVE = "gRPC keepalive pings use a fixed interval";
const ENTERPRISE = "it needs Consul Enterprise";
const INTERNAL = "Consul does not let users change it either";
const NO_UPDATE_CHECK = "the agent never checks for updates";
const NO_ACL_PROBE = "agents do not ask servers whether ACLs are enabled";

export const KEYS_WITHOUT_EFFECT: readonly KeyRow[] = [
  unsupported("ports.proxy_min_port", "port", 20000, "Consul no longer uses it either"),
  unsupported("ports.proxy_max_port", "port", 20255, "Consul no longer uses it either"),
  unsupported(
    "protocol",
    "int",
    2,
    "all agents understand versions 2 and 3; other versions are refused",
    "RPCProtocol",
  ),
  refused("raft_protocol", "int", 3, "servers use only version 3", "RaftProtocol"),
  unsupported(
    "raft_logstore",
    "block",
    undefined,
    "there is only one log store, and it verifies its own files",
  ),
  ignored("feature_gates", "block", "there are no feature gates, and enabling one is an error"),
  ignored("raft_boltdb", "block", "the log is not stored in BoltDB"),
  unsupported("raft_prevote_disabled", "flag", false, "servers always ask for pre-votes"),
  unsupported(
    "autopilot.disable_upgrade_migration",
    "flag",
    false,
    ENTERPRISE,
    "AutopilotDisableUpgradeMigration",
  ),
  unsupported(
    "autopilot.redundancy_zone_tag",
    "text",
    "",
    ENTERPRISE,
    "AutopilotRedundancyZoneTag",
  ),
  unsupported(
    "autopilot.upgrade_version_tag",
    "text",
    "",
    ENTERPRISE,
    "AutopilotUpgradeVersionTag",
  ),
  enterprise("dns_config.prefer_namespace", "flag"),
  ignored("disable_kv_key_validation", "flag", "all keys are allowed"),
  ...group("http_config.", "read_timeout read_header_timeout write_timeout idle_timeout", (key) =>
    unsupported(key, "duration", undefined, "request timeouts are fixed"),
  ),
  unsupported("ui_config.metrics_provider_options_json", "text", "", ONLY_PROMETHEUS),
  unsupported("ui_config.metrics_provider_files", "texts", [], ONLY_PROMETHEUS),
  ignored("disable_update_check", "flag", NO_UPDATE_CHECK, "DisableUpdateCheck"),
  ignored("disable_anonymous_signature", "flag", NO_UPDATE_CHECK, "DisableAnonymousSignature"),
  unsupported("experiments", "texts", [], "there are no experimental features"),
  // validations.ts refuses `cloud.resource_id` on a server, which would otherwise run without the
  // tokens, keys and certificates that it expects from the cloud.
  unsupported(
    "cloud",
    "block",
    undefined,
    "agents get no tokens, keys or certificates from HashiCorp Cloud Platform",
  ),
  unsupported(
    "telemetry.enable_host_metrics",
    "flag",
    false,
    "the agent doesn't report host metrics",
  ),
  unsupported(
    "telemetry.certificate",
    "block",
    undefined,
    "the agent always reports its certificate's expiry",
  ),
  ignored(
    "telemetry.retry_failed_connection",
    "flag",
    "connections to metrics sinks are always retried",
  ),
  enterprise("telemetry.disable_per_tenancy_usage_metrics", "flag"),
  ...group(
    "telemetry.circonus_",
    "api_app api_token api_url broker_id broker_select_tag check_display_name check_force_metric_activation check_id check_instance_id check_search_tag check_tags submission_interval submission_url",
    (key) => unsupported(key, "text", "", "metrics are not sent to Circonus"),
  ),
  ignored("tls.https.verify_outgoing", "flag", "no outgoing connection uses tls.https"),
  ...group(
    "tls.",
    "https.verify_server_hostname grpc.verify_server_hostname grpc.verify_outgoing",
    (key) => refused(key, "flag", false, "it is only valid in tls.internal_rpc"),
  ),
  ...["defaults", "internal_rpc", "https"].map((block) =>
    refused(`tls.${block}.use_auto_cert`, "flag", false, "it is only valid in tls.grpc"),
  ),
  ignored(
    "auto_config.authorization.static.allow_reuse",
    "flag",
    "Consul ignores it too: a JWT can be used until it expires",
  ),
  ignored("acl.disabled_ttl", "duration", NO_ACL_PROBE),
  refused(
    "acl.msp_disable_bootstrap",
    "flag",
    false,
    "anyone could create the first management token",
  ),
  enterprise("acl.tokens.managed_service_provider", "blocks"),
  ignored("acl_disabled_ttl", "duration", NO_ACL_PROBE),
  ...group("connect.", "virtual_ip_cidr_v4 virtual_ip_cidr_v6", (key) =>
    refused(key, "text", "", "the servers would assign virtual IPs from a different range"),
  ),
  ignored("connect.test_ca_leaf_root_change_spread", "duration", INTERNAL),
  ignored("peering.test_allow_peer_registrations", "flag", INTERNAL),
  unsupported("performance.grpc_keepalive_interval", "duration", "30s", NO_KEEPALIVE),
  unsupported("performance.grpc_keepalive_timeout", "duration", "20s", NO_KEEPALIVE),
  unsupported(
    "performance.enable_xds_load_balancing",
    "flag",
    undefined,
    "servers don't rebalance proxy connections",
  ),
  ignored("federation_state_anti_entropy_sync_interval", "duration", INTERNAL),
  unsupported(
    "xds.update_max_per_second",
    "float",
    250,
    "the agent paces proxy updates based on how long they take",
    "XDSUpdateRateLimit",
  ),
  ignored(
    "use_streaming_backend",
    "flag",
    "agents use their own feeds or blocking queries, which return the same results",
    "UseStreamingBackend",
  ),

  // Consul Enterprise
  enterprise("license_path", "text"),
  refused(
    "partition",
    "text",
    "default",
    "the agent would read and write records in the default partition",
  ),
  unsupported("audit.rpc_enabled", "flag", false, "the audit log covers only HTTP requests"),
  enterprise("reporting", "block"),
  ...group("license_", "poll_base_time poll_max_time update_base_time update_max_time", (key) =>
    enterprise(key, "duration"),
  ),
  ignored("snapshot_agent", "block", "it configures a separate tool"),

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

/** The keys that only cause an error or a warning with Consul's text. The reference omits them. */
export const UNLISTED_KEYS: readonly KeyRow[] = [
  derived("acl_enforce_version_8", "flag", undefined, ""),
  derived("segment", "text", "", "", { debugName: "SegmentName" }),
  derived("segments", "blocks", [], "", { debugName: "Segments" }),
];
