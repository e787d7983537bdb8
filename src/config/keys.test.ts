/**
 * Checks the key table: each key with an effect has a test that mentions it, and each other key has a reason. Add new keys
 * to one of the two lists.
 */
import { existsSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { KEY_MEANINGS } from "./key-meanings.ts";
import type { KeyRow } from "./key-row.ts";
import { KEYS } from "./keys.ts";

const words = (text: string): readonly string[] => text.trim().split(/\s+/);
const below = (parent: string, names: string): readonly string[] =>
  words(names).map((name) => `${parent}.${name}`);

/** Keys with an effect, by the test of this effect. */
const TESTED_IN: Readonly<Record<string, readonly string[]>> = {
  "src/agent/mesh/grpc-listeners.test.ts": words(
    "ports.grpc ports.grpc_tls addresses.grpc addresses.grpc_tls",
  ),
  "src/agent/containers/watch-containers.test.ts": below("containers", "enabled host"),
  "src/agent/settings.test.ts": [
    ...words(`datacenter primary_datacenter acl_datacenter node_name node_id node_meta
      server bootstrap bootstrap_expect data_dir
      bind_addr client_addr addresses.http addresses.dns advertise_addr advertise_addr_wan
      advertise_addr_ipv4 advertise_addr_ipv6 advertise_addr_wan_ipv4 advertise_addr_wan_ipv6
      tagged_addresses translate_wan_addrs default_query_time max_query_time discovery_max_stale
      session_ttl_min service services check checks check_output_max_size check_update_interval
      disable_external_checks discard_check_output enable_script_checks enable_local_script_checks disable_coordinates
      auto_reload_config locality.region locality.zone disable_http_unprintable_char_filter log_level log_json acl_enforce_version_8`),
    ...below("ports", "http dns serf_lan serf_wan server"),
    ...below("unix_sockets", "user group mode"),
    ...below(
      "http_config",
      "block_endpoints response_headers allow_write_http_from allowed_hosts max_header_bytes use_cache",
    ),
    ...below("limits", "http_max_conns_per_client kv_max_value_size txn_max_req_len"),
    ...below(
      "telemetry",
      `metrics_prefix prometheus_retention_time prefix_filter filter_default disable_hostname
       statsd_address statsite_address dogstatsd_addr dogstatsd_tags`,
    ),
  ],
  "src/agent/auto-config/auto-encrypt.test.ts": below("auto_encrypt", "tls dns_san ip_san"),
  "src/config/derive-auto-config.test.ts": [
    ...below(
      "auto_config",
      "enabled intro_token intro_token_file server_addresses dns_sans ip_sans authorization.enabled",
    ),
    ...below(
      "auto_config.authorization.static",
      `jwks_url jwks_ca_cert oidc_discovery_url oidc_discovery_ca_cert bound_issuer jwt_validation_pub_keys
       bound_audiences claim_assertions jwt_supported_algs claim_mappings list_claim_mappings
       expiration_leeway not_before_leeway clock_skew_leeway`,
    ),
  ],
  "src/agent/gossip-settings.test.ts": [
    ...words(`serf_lan serf_wan serf_lan_allowed_cidrs serf_wan_allowed_cidrs start_join start_join_wan retry_join retry_join_wan retry_interval
      retry_interval_wan retry_max retry_max_wan rejoin_after_leave reconnect_timeout
      reconnect_timeout_wan advertise_reconnect_timeout encrypt encrypt_verify_incoming encrypt_verify_outgoing
      disable_keyring_file`),
    ...["gossip_lan", "gossip_wan"].flatMap((pool) =>
      below(
        pool,
        "gossip_interval gossip_nodes probe_interval probe_timeout retransmit_mult suspicion_mult",
      ),
    ),
  ],
  "src/agent/server-settings.test.ts": [
    ...words("raft_snapshot_threshold raft_snapshot_interval raft_trailing_logs replicate"),
    ...below("backup", "interval retain path s3"),
    ...below("performance", "raft_multiplier leave_drain_time rpc_hold_timeout"),
    ...below("limits", "rpc_handshake_timeout rpc_max_conns_per_client kv_versions"),
    ...below("limits.request_limits", "mode read_rate write_rate"),
    ...below(
      "autopilot",
      `cleanup_dead_servers last_contact_threshold max_trailing_logs min_quorum
       server_stabilization_time`,
    ),
  ],
  "src/dns/settings.test.ts": [
    ...words("domain alt_domain"),
    ...below(
      "dns_config",
      `allow_stale max_stale node_ttl service_ttl only_passing a_record_limit udp_answer_limit
       enable_truncate disable_compression enable_additional_node_meta_txt recursor_timeout
       soa.refresh soa.retry soa.expire soa.min_ttl`,
    ),
  ],
  "src/config/derive-tls.test.ts": [
    ...words(`ca_file ca_path cert_file key_file tls_min_version tls_cipher_suites tls_prefer_server_cipher_suites
      verify_incoming verify_incoming_rpc verify_incoming_https verify_outgoing verify_server_hostname server_name
      enable_agent_tls_for_checks addresses.https ports.https`),
    ...["defaults", "internal_rpc", "https"].flatMap((block) =>
      below(
        `tls.${block}`,
        "ca_file ca_path cert_file key_file tls_min_version tls_cipher_suites verify_incoming",
      ),
    ),
    ...["defaults", "internal_rpc"].flatMap((block) =>
      below(`tls.${block}`, "verify_outgoing verify_server_hostname"),
    ),
  ],
  "src/agent/tls-settings.test.ts": below(
    "tls.grpc",
    "ca_file ca_path cert_file key_file tls_min_version tls_cipher_suites verify_incoming use_auto_cert",
  ),
  "src/tls/tls-configurator.test.ts": ["limits.https_handshake_timeout"],
  "src/http/api-changes.test.ts": ["api_compatibility"],
  "src/http/routes/debug-pprof.test.ts": ["enable_debug"],
  "src/agent/outage.test.ts": below("dns_config", "use_cache cache_max_age"),
  "src/rpc/agent-cache.test.ts": below("cache", "entry_fetch_rate entry_fetch_max_burst"),
  "src/dns/recursors.test.ts": ["recursors", "dns_config.recursor_strategy"],
  "src/http/web-ui.test.ts": [
    ...words("ui ui_dir ui_content_path"),
    ...below("ui_config", "enabled dir content_path dashboard_url_templates"),
  ],
  "src/agent/mesh/bootstrap-entries.test.ts": ["config_entries.bootstrap"],
  "src/agent/watches/watches.test.ts": ["watches"],
  "src/agent/local/sidecars.test.ts": below("ports", "sidecar_min_port sidecar_max_port"),
  "src/agent/local/exposed-checks.test.ts": below("ports", "expose_min_port expose_max_port"),
  "src/agent/local/proxy-settings.test.ts": ["enable_central_service_config"],
  "src/agent/mesh/default-intention-policy.test.ts": ["default_intention_policy"],
  "src/agent/remote-exec.test.ts": ["disable_remote_exec"],
  "src/agent/tokens.test.ts": [
    ...below(
      "acl.tokens",
      `default agent agent_master agent_recovery master initial_management replication
       config_file_service_registration dns`,
    ),
    ...words(`acl_token acl_agent_token acl_agent_master_token acl_master_token acl_replication_token
      acl.enable_token_persistence`),
  ],
  "src/config/derive-connect.test.ts": below("connect", "enabled ca_provider ca_config").concat(
    "auto_encrypt.allow_tls",
  ),
  "src/agent/audit-log.test.ts": ["audit.enabled", "audit.sink"],
  "src/server/primary-datacenter.test.ts": words(
    "acl.enable_token_replication enable_acl_replication",
  ),
  "src/rpc/acl-client.test.ts": words(`acl.enabled acl.default_policy acl.down_policy acl.token_ttl
    acl.policy_ttl acl.role_ttl acl.enable_key_list_policy acl_default_policy acl_down_policy acl_ttl
    acl_enable_key_list_policy`),
  "src/cli/agent-command.test.ts": words(
    "leave_on_terminate skip_leave_on_interrupt pid_file log_file enable_syslog syslog_facility",
  ),
  "src/platform/log-file.test.ts": words(
    "log_rotate_bytes log_rotate_duration log_rotate_max_files",
  ),
  // An error, like in Consul without Enterprise.
  "src/config/testdata/consul-validate.json": words("segment segments"),
};

/** Keys without an effect, by reason. `parent.*` matches all keys below `parent`. */
const WITHOUT_EFFECT: Readonly<Record<string, readonly string[]>> = {
  "the default behavior cannot be changed": words(`
    disable_update_check disable_anonymous_signature use_streaming_backend rpc.enable_streaming
    snapshot_agent disable_kv_key_validation telemetry.retry_failed_connection raft_prevote_disabled
    http_config.read_timeout http_config.read_header_timeout http_config.write_timeout http_config.idle_timeout`),
  "internal settings of Consul":
    words(`segment_limit segment_name_limit version version_prerelease version_metadata build_date revision
    ae_interval check_deregister_interval_min check_reap_interval sync_coordinate_interval_min
    sync_coordinate_rate_target consul.*
    connect.test_ca_leaf_root_change_spread peering.test_allow_peer_registrations
    federation_state_anti_entropy_sync_interval`),
  "only in Consul Enterprise": words(`dns_config.prefer_namespace acl.msp_disable_bootstrap
    acl.tokens.managed_service_provider non_voting_server read_replica license_path partition audit.rpc_enabled
    reporting license_poll_base_time license_poll_max_time license_update_base_time license_update_max_time
    telemetry.disable_per_tenancy_usage_metrics`),
  "specific to Consul's log storage": words("raft_logstore raft_boltdb"),
  "there is only one protocol version": words("protocol raft_protocol"),
  "only used by Consul Enterprise": words(`autopilot.disable_upgrade_migration
    autopilot.redundancy_zone_tag autopilot.upgrade_version_tag`),
  "clients do not limit RPCs": words(
    "limits.rpc_client_timeout limits.rpc_rate limits.rpc_max_burst",
  ),
  "not implemented": words(`server_rejoin_age_max disable_host_node_id telemetry.enable_host_metrics
    telemetry.certificate`),
  "there are no such features": words("experiments cloud"),
  "Consul ignores it too": words("auto_config.authorization.static.allow_reuse"),
  "only gRPC listeners need it": words(
    "tls.defaults.use_auto_cert tls.internal_rpc.use_auto_cert tls.https.use_auto_cert",
  ),
  "calls to other agents use tls.internal_rpc": words(
    "tls.https.verify_outgoing tls.https.verify_server_hostname",
  ),
  "agents do not ask servers whether ACLs are enabled": words("acl.disabled_ttl acl_disabled_ttl"),
  "needs the service mesh": words(`
    ports.proxy_min_port ports.proxy_max_port
    tls.grpc.* primary_gateways primary_gateways_interval
    connect.enable_mesh_gateway_wan_federation peering.enabled
    xds.update_max_per_second connect.virtual_ip_cidr_v4 connect.virtual_ip_cidr_v6
    performance.grpc_keepalive_interval performance.grpc_keepalive_timeout performance.enable_xds_load_balancing`),
  "the web UI shows no metrics": words(
    "ui_config.metrics_provider ui_config.metrics_proxy ui_config.metrics_provider_options_json ui_config.metrics_provider_files",
  ),
  "vendor-specific": ["telemetry.circonus_*"],
};

const matches = (pattern: string, key: string): boolean =>
  pattern.endsWith("*") ? key.startsWith(pattern.slice(0, -1)) : pattern === key;
const hasEffect = ({ effect }: KeyRow): boolean =>
  effect.kind === "copied" || effect.kind === "derived";

test.each(KEYS.filter(hasEffect).map(({ key }) => key))("%s has a test of its effect", (key) => {
  const files = Object.keys(TESTED_IN).filter((file) => TESTED_IN[file]?.includes(key));
  expect(files).toHaveLength(1);
});

test.each(Object.entries(TESTED_IN))("%s mentions its keys", (file, keys) => {
  const path = new URL(`../../${file}`, import.meta.url);
  expect(existsSync(path)).toBe(true);
  const text = readFileSync(path, "utf8");
  const known = new Set(KEYS.filter(hasEffect).map(({ key }) => key));
  for (const key of keys) {
    expect(known.has(key), `${key} has an effect`).toBe(true);
    const named = new RegExp(`(?<![\\w.])${key.replaceAll(".", "\\.")}(?![\\w.]*\\w)`);
    expect(text, key).toMatch(named);
  }
});

test.each(KEYS.filter((row) => !hasEffect(row)).map(({ key }) => key))(
  "%s has a reason for no effect",
  (key) => {
    const exact = Object.entries(WITHOUT_EFFECT).filter(([, patterns]) =>
      patterns.some((pattern) => pattern === key),
    );
    const byPattern = Object.entries(WITHOUT_EFFECT).filter(([, patterns]) =>
      patterns.some((pattern) => matches(pattern, key)),
    );
    expect(exact.length === 1 || byPattern.length === 1, key).toBe(true);
  },
);

test("each reason matches a key", () => {
  const keys = KEYS.filter((row) => !hasEffect(row)).map(({ key }) => key);
  for (const pattern of Object.values(WITHOUT_EFFECT).flat()) {
    expect(
      keys.some((key) => matches(pattern, key)),
      pattern,
    ).toBe(true);
  }
});

const WITHOUT_MEANING = new Set(["segment", "segments", "acl_enforce_version_8"]);

test("describes exactly the keys that have an effect", () => {
  const effective = KEYS.filter((row) => {
    return hasEffect(row) && !WITHOUT_MEANING.has(row.key);
  });
  const described = Object.values(KEY_MEANINGS).flatMap((keys) => Object.keys(keys));
  expect(described.toSorted()).toEqual(effective.map(({ key }) => key).toSorted());
});
